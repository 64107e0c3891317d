"""Lists the videos of the data sets, and gives each job the identity of those that it reads.

A shard depends on the ids of its videos and on the size and time of each file; labels, splits and groups
belong to the tables that training and evaluation read.
"""

import contextlib
import gc
import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from cocon.config.advised_commands import run_command
from cocon.config.schema import Config, Dataset
from cocon.config.schema.extraction import DECODING, Extraction
from cocon.datasets.findings import check_videos
from cocon.datasets.frame_folders import reading_of, review_frame_folders, review_numbering
from cocon.datasets.identity import (
    Identity,
    digest_of,
    if_known,
    members_named,
    members_of,
    states_of,
    table_of,
    tracked,
    training_of,
)
from cocon.datasets.known.comparison import Comparison
from cocon.datasets.known.refusals import refuse_former_names
from cocon.datasets.known.store import knows_its_files, read_known_files
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.datasets.precomputed import review_precomputed, with_precomputed
from cocon.datasets.registry import listing_of
from cocon.datasets.splits import (
    ANY,
    evaluated_splits,
    limited_to,
    pretraining_videos,
    seen_in_pretraining,
    stand_apart,
    with_labels_to_choose_by,
)
from cocon.errors import CoConError
from cocon.registry.forms import CLIPS
from cocon.registry.views import view_named
from cocon.shards import Shard
from cocon.shards.format import FileState
from cocon.text.messages import report
from cocon.text.terminal import printable
from cocon.video.reading import READING, Reading
from cocon.workflow.records.rounds import as_pretrained

log = logging.getLogger(__name__)

#: how many changed files a message names
_NAMED = 3


class VideoLists:
    """Lists every data set once, on first use.

    Args:
        config: the configuration.
        look: whether to check that the files exist. A job on a cluster reads the configuration again; the
            files were checked when the run was started.
    """

    def __init__(self, config: Config, look: bool = True) -> None:
        self.config = config
        self.look = look
        #: the data sets whose files have been identified by their sizes and times
        self.identified: set[str] = set()
        #: for each listed data set that has noted its files, how these have changed since its last run
        self.comparisons: dict[str, Comparison] = {}
        self._with_current_roles: set[str] = set()
        self.listing = cache(self._listing)
        self.pretrained = cache(self._pretrained)
        self.shards = cache(self._shards)
        self._precomputed = cache(self._find_precomputed)
        self._state_of_pictures = cache(FileState.of_pictures)
        self.members = cache(self._members)
        self._tables = cache(self._table)
        self.training = cache(self._training)
        self.splits = cache(self._splits)
        self.splits_independent = cache(self._splits_independent)
        self.check_labels = cache(self._check_labels)
        self.files = cache(self._states)

    def videos(self, dataset: str) -> list[Video]:
        """Return all videos of a data set, sorted by id; a faulty list raises a ``CoConError``."""
        return self.listing(dataset).videos

    def _listing(self, dataset: str) -> Listing:
        """Read and check the lists of a data set.

        Raises:
            CoConError: the list is missing or contradicts itself, or too many files are missing.
        """
        if dataset in self.config.variants:
            return self.listing(self.config.original_of(dataset))
        settings = self.config.datasets[dataset]
        with _named(dataset), reading_of(settings).applied():
            listing = listing_of(settings)
            if self.look:
                self._compare(dataset, listing)
            if not settings.rendered and self.look:
                check_videos(dataset, settings, listing.videos, self.config.max_failed_fraction(dataset))
            if settings.own and self.look:
                review_frame_folders(settings, [video.location for video in listing.stored])
            for view, files in listing.second_videos.items() if self.look else ():
                review_numbering(settings, list(files.values()), view)
            if settings.observed and settings.form == CLIPS and self.look:
                _review_observed_views(settings, listing)
            if settings.legacy_pairing and self.look:
                _warn_of_misreading(self.config.results / dataset, settings, listing)
        # They stay until the end: the garbage collector need not scan them while jobs are planned.
        gc.freeze()
        return listing

    def _compare(self, dataset: str, listing: Listing) -> None:
        settings = self.config.datasets[dataset]
        if knows_its_files(settings) and read_known_files(settings).last:  # a first dry run reads no file
            comparison = Comparison.of(settings, listing)
            refuse_former_names(comparison)
            self.comparisons[dataset] = comparison

    def use_current_roles(self, dataset: str) -> None:
        """Pretrain on today's training videos, even where a round of labelling keeps former ones."""
        self._with_current_roles.add(dataset)

    def _pretrained(self, dataset: str) -> list[Video]:
        """Return the videos with the roles (train, test) that count for the pretraining."""
        if dataset in self.config.variants and not self.config.recipe_of(dataset).pretraining.reads_labels:
            return self.pretrained(self.config.original_of(dataset))
        videos = self.listing(dataset).pretrained
        if dataset in self._with_current_roles:
            return videos
        if self.splits_independent(dataset):
            return videos
        return as_pretrained(
            self.config, dataset, videos, lambda kept: table_of(kept, self.files(dataset), labels=False)
        )

    def _shards(self, dataset: str) -> list[list[Video]]:
        """Return the videos of every shard of a data set."""
        shards: list[list[Video]] = [[] for _ in range(self.config.datasets[dataset].shards)]
        for video in self.listing(dataset).stored:
            shards[video.shard(len(shards))].append(video)
        return shards

    def _states(self, dataset: str) -> dict[str, FileState] | None:
        """Return the size and time of each video's file, or None if these are not tracked."""
        if dataset in self.config.variants:
            return self.files(self.config.original_of(dataset))
        listing = self.listing(dataset)
        listed = (
            [*listing.videos, *listing.pretrained] if listing.has_own_pretraining_list else listing.videos
        )
        settings = self.config.datasets[dataset]
        if not tracked(settings):
            return None
        self.identified.add(dataset)
        return states_of(listed, reading_of(settings))

    def _changes(self, dataset: str) -> Iterator[tuple[Path, FileState, FileState]]:
        """Yield the path, recorded state and current state of each video that differs from the manifest."""
        if not tracked(self.config.datasets[dataset]):
            return
        with contextlib.suppress(CoConError, OSError):
            table = read_manifest(self.config.results / dataset / "manifest.csv")
            known = {video.id: video.source for video in table}
            files = self.files(dataset) or {}
            for video in self.videos(dataset):
                now = files[video.id]
                then = known.get(video.id, FileState())
                if then.known and not now.same_state(then):
                    yield video.path, then, now

    def changed_files(self, dataset: str) -> str:
        """Describe the videos whose size or time differs from the manifest; "" if there are none."""
        by_file = {path: _difference(then, now) for path, then, now in self._changes(dataset)}
        changes = [f"{path} {difference}" for path, difference in by_file.items()]
        more = [f"and {len(changes) - _NAMED:,} more"] if len(changes) > _NAMED else []
        return ", ".join(changes[:_NAMED] + more)

    def _members(self, dataset: str, shard: int, origin: str = "") -> Identity:
        """Return the identity of a shard's videos, or of their second videos of the name ``origin``."""
        videos = self.shards(dataset)[shard]
        if origin:
            return self.second_videos(dataset, origin, videos)
        return members_of(videos, self.files(dataset))

    def second_videos(self, dataset: str, origin: str, videos: Iterable[Video]) -> Identity:
        """Return the identity of the files that some videos have in the observed view ``origin``."""
        seconds = self.listing(dataset).second_videos_of(origin, videos)
        settings = self.config.datasets[dataset]
        states = states_of(seconds, reading_of(settings, origin)) if tracked(settings) else None
        return members_of(seconds, states)

    def precomputed(self, dataset: str, views: Iterable[str], videos: list[Video]) -> dict[str, Identity]:
        """Return, for a record, the identity of some videos' pictures in each view that is precomputed."""
        settings = self.config.datasets[dataset]
        identities = {}
        for view in sorted(settings.precomputed.keys() & views):
            ids = [video.id for video in videos if self._pictures_of(dataset, view, video)]
            states = self.states_of_pictures(dataset, view, videos) if settings.track_videos else None
            identities[f"pictures of {view}"] = members_named(ids, states)
        return identities

    def states_of_pictures(self, dataset: str, view: str, videos: Iterable[Video]) -> dict[str, FileState]:
        """Return the size and time of the precomputed pictures of a view, by the id of their video."""
        folders = {video.id: self._pictures_of(dataset, view, video) for video in videos}
        return {name: self._state_of_pictures(view, folder) for name, folder in folders.items() if folder}

    def _pictures_of(self, dataset: str, view: str, video: Video) -> Path | None:
        return self._precomputed(self.config.original_of(dataset)).get(video.path, {}).get(view)

    def _find_precomputed(self, dataset: str) -> dict[Path, Mapping[str, Path | None]]:
        roots = self.config.datasets[dataset].precomputed
        videos = with_precomputed(self.listing(dataset).stored, roots)
        for view in roots if self.look else ():
            review_precomputed(videos, view)
        return {video.path: video.precomputed for video in videos}

    def _splits(self, dataset: str) -> tuple[str, ...]:
        """Return the splits that a data set is evaluated on."""
        return evaluated_splits(self.config.datasets[dataset], self.videos(dataset))

    def compared_splits(self, ablation: str) -> tuple[str, ...]:
        """Return the splits that an ablation names, or else all splits of its data set.

        Raises:
            CoConError: the data set is not evaluated on one of them.
        """
        settings = self.config.ablations[ablation]
        known = self.splits(settings.dataset)
        if unknown := [split for split in settings.splits if split not in known]:
            raise CoConError(
                f"ablations.{ablation}.splits: {settings.dataset} is not evaluated on a split '{unknown[0]}'",
                f"its splits are: {', '.join(known)}",
            )
        return settings.splits or known

    def _splits_independent(self, dataset: str) -> bool:
        """Return whether a change of one split leaves the results of the others alone."""
        listed = {name for video in self.videos(dataset) for name in video.splits}
        return stand_apart(self.config.datasets[dataset], len(listed))

    def table(self, dataset: str, *, labels: bool, split: str = "") -> Identity:
        """Return the identity of a data set's table: its groups, roles, files, and optionally labels.

        With a split (or ``common``, ``all``, ``any``) the roles are those in it only.
        """
        return self._tables(dataset, labels, split)

    def _table(self, dataset: str, labels: bool, split: str) -> Identity:
        # The features of marked ranges change with their times, and the pretraining does not.
        marked = split == ANY and self.listing(dataset).has_own_pretraining_list
        videos = self.videos(dataset) if labels or marked else self.pretrained(dataset)
        return table_of(videos, self.files(dataset), labels=labels, split=split)

    def _training(self, dataset: str, split: str) -> Identity:
        """Return the identity of the videos to pretrain on, for a split, ``common`` or ``all``."""
        return training_of(self.pretrained(dataset), self.files(dataset), split)

    def training_labels(self, dataset: str, split: str) -> str:
        """Return a fingerprint of the labels that choose the best epoch; no split tests their videos."""
        return digest_of(
            f"{video.id}\t{video.label}"
            for video in self._for_pretraining(dataset, split)
            if video.label and TRAIN in video.splits.values() and TEST not in video.splits.values()
        )

    def _for_pretraining(self, dataset: str, split: str) -> list[Video]:
        """Return the rows of the table for pretraining, for one split or for all."""
        settings = self.config.datasets[dataset]
        videos = self.pretrained(dataset)
        return limited_to(with_labels_to_choose_by(settings, videos), split) if split else videos

    def seen(self, dataset: str, formerly: Sequence[Video] = ()) -> dict[str, tuple[int, int]]:
        """Count, by split, the test videos that the pretraining has seen and all test videos.

        Encoders of another data set have seen none, unless it is of the same kind and has the same files.
        ``formerly`` are further videos that the encoders have learned from, before the list changed.
        """
        config = self.config
        splits = self.splits(dataset)
        source = config.trained_on(dataset)
        if config.datasets[source].encoders:  # it is not known, as the summary says
            return {}
        if config.datasets[source].kind != config.datasets[dataset].kind:
            return {}
        section = config.datasets[source]
        videos = self.pretrained(source)
        is_same_dataset = source == dataset
        learned = [
            pretraining_videos(
                videos, section.pretrained_on(split if is_same_dataset else section.first_split)
            )
            for split in splits
        ]
        learned = [
            list({video.id: video for video in (*of_split, *formerly)}.values()) for of_split in learned
        ]
        return seen_in_pretraining(self.videos(dataset), splits, learned)

    def _check_labels(self, dataset: str) -> None:
        """Check that the labels allow an evaluation.

        Raises:
            CoConError: a split has no labelled videos to train or to test with, or a class lacks one of them.
        """
        listing = self.listing(dataset)
        with _named(dataset):
            listing.check_labels(self.config.datasets[dataset])


def _review_observed_views(settings: Dataset, listing: Listing) -> None:
    from cocon.datasets.partners.review import describe_pairing, doubts_about_pairing  # it loads all readers

    for name in settings.observed:
        for line in describe_pairing(name, settings, listing):
            report(log, printable(line))
        for doubt in doubts_about_pairing(name, settings, listing):
            log.warning("%s", printable(doubt))


def _warn_of_misreading(results: Path, settings: Dataset, listing: Listing) -> None:
    from cocon.datasets.partners.misread import first_misreading  # it loads all readers

    if fault := first_misreading(settings, listing):
        notice = (
            f"{results.name} was misread by the release that made it: {fault}. Its results stay as they are; "
            f"move {results} away to reread the files and retrain"
        )
        log.warning("%s", printable(notice))


@contextlib.contextmanager
def _named(dataset: str) -> Iterator[None]:
    """Name the data set in errors, and in the targets that their hints advise."""
    try:
        yield
    except CoConError as error:
        hint = error.hint.replace("get_NAME", f"get_{dataset}")
        hint = hint.replace(f"`cocon run get_{dataset}`", f"`{run_command(f'get_{dataset}')}`")
        raise CoConError(f"dataset '{dataset}': {error.message}", hint) from error


def _difference(then: FileState, now: FileState) -> str:
    if not now.known:
        return "is missing"
    return "has a different modification time" if now.size == then.size else "has a different size"


def said_by_shard(path: Path | str) -> dict[str, Any]:
    """Read a shard's settings and videos, in the form of its record; {} if it is missing."""
    if not Path(path).is_file():
        return {}
    shard = Shard(Path(path))
    files = {name: info.source for name, info in shard.videos.items()}
    videos = members_named(shard.videos, if_known(files))
    decoding = {key: shard.parameters.get(key, Extraction.model_fields[key].default) for key in DECODING}
    if READING in shard.parameters:
        decoding |= reading_in_record(Reading.of(shard.parameters), view_named(shard.view).origin)
    return {"extraction": decoding | {view_named(shard.view).like: shard.parameters}, "videos": videos}


def reading_in_record(reading: Reading, origin: str) -> dict[str, Any]:
    """Return what a record notes under ``extraction`` about the reading of the videos, or of second ones."""
    keys = dict.fromkeys(vars(reading)) | reading.parameters().get(READING, {})
    return {f"{READING} of {origin or 'video'}": keys}
