"""Lists the videos of the data sets, and gives each job the identity of those that it reads.

A shard depends on the ids of its videos and on the size and the :mod:`original time
<cocon.datasets.known.notes>` of each file; labels, splits and groups belong to the tables that training and
evaluation read.
"""

import contextlib
import gc
import logging
import os
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from cocon.config.advised_commands import run_command
from cocon.config.schema import Config, FolderDataset
from cocon.config.schema.extraction import decoding_of
from cocon.datasets.findings import check_videos, named
from cocon.datasets.frame_folders import reading_of, review_frame_folders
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
from cocon.datasets.known.ledger import update_ledger
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.datasets.precomputed import review_precomputed, with_precomputed
from cocon.datasets.registry import listing_of
from cocon.datasets.split_checks import seen_in_pretraining
from cocon.datasets.splits import (
    ANY,
    evaluated_splits,
    limited_to,
    pretraining_videos,
    stand_apart,
    with_labels_to_choose_by,
)
from cocon.errors import CoConError
from cocon.files.videos import is_elsewhere
from cocon.grouping import grouped
from cocon.registry.views import view_named
from cocon.shards import Shard
from cocon.shards.format import UNKNOWN, FileState
from cocon.text.terminal import printable
from cocon.text.words import counted
from cocon.video.reading import READING, Reading
from cocon.workflow.records.fingerprints import PICTURES, Fingerprints
from cocon.workflow.records.rounds import as_pretrained
from cocon.workflow.records.times import ResultTimes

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
        self._with_current_roles: set[str] = set()
        self._gone: dict[str, list[Video]] = {}
        self.listing = cache(self._listing)
        self.pretrained = cache(self._pretrained)
        self.shards = cache(self._shards)
        self._precomputed = cache(self._find_precomputed)
        self._fingerprints = cache(self._open_fingerprints)
        self._states_by_path = cache(self._recognise)
        self._gone_by_shard = cache(self._group_gone)
        self.members = cache(self._members)
        self._tables = cache(self._table)
        self.training = cache(self._training)
        self.splits = cache(self._splits)
        self.splits_independent = cache(self._splits_independent)
        self.check_labels = cache(self._check_labels)
        self.files = cache(self._states)
        self.held_out = cache(self._held_out)
        self.seen_clips = cache(self._seen_clips)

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
        with errors_named(dataset), reading_of(settings).applied():
            listing = listing_of(settings)
            if self.look:
                self._review(dataset, listing)
        # They stay until the end: the garbage collector need not scan them while jobs are planned.
        gc.freeze()
        return listing

    def _review(self, dataset: str, listing: Listing) -> None:
        """Compare the lists of a data set with its files, and say what is doubtful."""
        settings = self.config.datasets[dataset]
        if not settings.rendered:
            self._check_files(dataset, listing)
        if settings.own:
            review_frame_folders(settings, [video.location for video in listing.stored])

    def _check_files(self, dataset: str, listing: Listing) -> None:
        """Refuse a data set that lacks too many videos, and name those whose stored frames stand in."""
        settings = self.config.datasets[dataset]
        is_extracted = (self.config.results / self.config.owner_of_shards(dataset) / "shards").is_dir()

        def is_stored(video: Video) -> bool:
            if not settings.published:
                return False
            return self._fingerprints(dataset).knows(video) if tracked(settings) else is_extracted

        tolerance = self.config.jobs.extract.max_failed_fraction
        self._gone[dataset] = check_videos(dataset, settings, listing.videos, tolerance, is_stored)
        if isinstance(settings, FolderDataset) and is_elsewhere(settings.videos):
            self._gone[dataset] = listing.stored
            notice = f"{settings.videos} has no videos, so the frames that are stored of them are used"
        elif gone := self._gone[dataset]:
            files = named(str(video.location) for video in gone)
            notice = f"stored frames stand in for {counted(len(gone), 'missing video')}: {files}"
        else:
            return
        log.warning("%s", printable(f"dataset '{dataset}': {notice}"))

    def gone(self, dataset: str) -> list[Video]:
        """Return the videos of a data set that have no file, and count with their stored frames."""
        dataset = self.config.original_of(dataset)
        stored = self.listing(dataset).stored
        if dataset not in self._gone:
            is_tracked = tracked(self.config.datasets[dataset])
            self._gone[dataset] = (
                list(filter(self._fingerprints(dataset).was_gone, stored)) if is_tracked else []
            )
        return self._gone[dataset]

    def gone_from(self, dataset: str, shard: int, origin: str) -> list[str]:
        """Return the ids of those among a shard's videos, or of their second videos of this origin."""
        videos = self._gone_by_shard(dataset).get(shard, [])
        if origin and videos:
            videos = self.listing(dataset).second_videos_of(origin, videos)
        return [video.id for video in videos]

    def _group_gone(self, dataset: str) -> dict[int, list[Video]]:
        return grouped(self.gone(dataset), lambda video: video.shard(self.config.datasets[dataset].shards))

    def use_current_roles(self, dataset: str) -> None:
        """Pretrain on today's training videos, even where a round of labelling keeps former ones."""
        self._with_current_roles.add(dataset)

    def _pretrained(self, dataset: str) -> list[Video]:
        """Return the videos with the roles (train, test) that count for the pretraining."""
        if dataset in self.config.variants and not self.config.recipe_of(dataset).pretraining.reads_labels:
            return self.pretrained(self.config.original_of(dataset))
        listing = self.listing(dataset)
        videos = listing.without_set_aside(listing.pretrained)
        if dataset in self._with_current_roles:
            return videos
        if self.splits_independent(dataset):
            return videos
        return as_pretrained(
            self.config,
            dataset,
            videos,
            identify=lambda kept: table_of(kept, self.files(dataset), labels=False),
            held_out=lambda: self.held_out(dataset, ANY),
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
        return self.states(dataset, listed)

    def states(self, dataset: str, videos: Iterable[Video], origin: str = "") -> dict[str, FileState]:
        """Return the size and the original time of some videos by id, or of second videos of this origin."""
        settings = self.config.datasets[dataset]
        if not tracked(settings):
            return states_of(videos, reading_of(settings, origin))
        by_path = self._states_by_path(self.config.original_of(dataset), origin)
        return {video.id: by_path.get(os.fspath(video.location), UNKNOWN) for video in videos}

    def _open_fingerprints(self, dataset: str) -> Fingerprints:
        results = self.config.results
        owner = self.config.owner_of_shards(dataset)
        return Fingerprints(self.config.datasets[dataset], results / dataset, results / owner)

    def _recognise(self, dataset: str, origin: str) -> dict[str, FileState]:
        """Return the size and the original time of all files of an origin, by their paths."""
        listing = self.listing(dataset)
        videos: Sequence[Video] = listing.videos
        if listing.has_own_pretraining_list:
            videos = [*listing.rows, *listing.stored, *listing.videos]
        if origin.startswith(PICTURES):
            view = origin.removeprefix(PICTURES)
            folders = {video.id: self._pictures_of(dataset, view, video) for video in listing.stored}
            paths = {name: os.fspath(folder) for name, folder in folders.items() if folder}
        elif origin:
            seconds = listing.second_videos_of(origin, [*listing.stored, *listing.videos])
            paths = {video.id: os.fspath(video.location) for video in seconds}
        else:
            paths = {video.id: os.fspath(video.location) for video in videos}
        return self._fingerprints(dataset).recognise(origin, paths)

    def note_files(self, dataset: str, times: ResultTimes) -> None:
        """Store what the jobs and later runs need to recognise the videos of a data set."""
        original = self.config.original_of(dataset)
        settings = self.config.datasets[original]
        listing = self.listing(original)
        for origin in ("", *listing.second_videos):
            self._states_by_path(original, origin)
        notes = self._fingerprints(original).notes_of_today()
        update_ledger(settings, self.config.results / dataset, notes=notes)

    def changed_files(self, dataset: str, table: str = "") -> str:
        """Name the videos that have other content than in the manifest; "" if there are none.

        With the ``table`` that a training has read, also those that are new, gone or have another split.
        """
        try:
            rows = read_manifest(Path(table) if table else self.config.results / dataset / "manifest.csv")
        except CoConError:
            return ""
        former = {video.id: video for video in rows}
        files = self.files(dataset) or {}
        changes: dict[Path, str] = {}
        for video in self.pretrained(dataset) if table else self.videos(dataset):
            then = former.pop(video.id, None)
            now = files.get(video.id)
            if then and now is not None and then.source.known and not now.same_state(then.source):
                changes[video.path] = _difference(then.source, now)
            elif table and not then:
                changes.setdefault(video.path, "is new")
            elif table and then and _has_other_role(then, video):
                changes.setdefault(video.path, "has another split or group")
        for video in former.values() if table else ():
            changes.setdefault(video.path, "has left the list")
        phrases = [f"{path} {change}" for path, change in changes.items()]
        more = [f"and {len(phrases) - _NAMED:,} more"] if len(phrases) > _NAMED else []
        return ", ".join(phrases[:_NAMED] + more)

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
        states = self.states(dataset, seconds, origin) if tracked(settings) else None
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
        by_path = self._states_by_path(self.config.original_of(dataset), PICTURES + view)
        return {name: by_path.get(os.fspath(folder), UNKNOWN) for name, folder in folders.items() if folder}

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

    def _held_out(self, dataset: str, split: str) -> set[str]:
        """Return the ids of the test clips. A pseudo-split has those of all splits."""
        splits = [split] if split in self.splits(dataset) else self.splits(dataset)
        videos = self.videos(dataset)
        return {video.id for video in videos if video.label and TEST in map(video.splits.get, splits)}

    def _seen_clips(self, dataset: str, *, pretrained: bool) -> dict[str, set[str]]:
        """Return, by split, the ids of the test clips that are left out. Official splits stay whole."""
        return {split: set() for split in self.splits(dataset)}

    def copies_of_training(self, dataset: str, split: str) -> set[str]:
        """Return the ids of the other clips that copy or share a file with those that are pretrained on."""
        return set()

    def digests(self, dataset: str) -> dict[str, str]:
        """Return, by id, a text by which the copies of each clip are recognised after its file has gone."""
        return {}

    def copies_of_digests(self, dataset: str, digests: Sequence[str], ids: Collection[str]) -> set[str]:
        """Return those of some ids whose clip is a copy of one with any of these :meth:`digests`."""
        return set()

    def seen(self, dataset: str) -> dict[str, tuple[int, int]]:
        """Count, for splits that stay whole, the test videos that were pretrained on and all test videos.

        Encoders of another data set have seen none, unless it is of the same kind and has the same files.
        """
        config = self.config
        if config.datasets[config.trained_on(dataset)].kind != config.datasets[dataset].kind:
            return {}
        splits = self.splits(dataset)
        learned = [self._pretrained_for(dataset, split) for split in splits]
        return seen_in_pretraining(self.videos(dataset), splits, learned)

    def _pretrained_for(self, dataset: str, split: str) -> list[Video]:
        """Return the videos behind the encoders that a split is evaluated with."""
        source = self.config.trained_on(dataset)
        section = self.config.datasets[source]
        if section.encoders:  # they are not known, as the summary says
            return []
        pretrained_on = section.pretrained_on(split if source == dataset else section.first_split)
        # Kept encoders of its own have seen no test clip, whatever the roles were: they would run again.
        videos = self.listing(source).pretrained if source == dataset else self.pretrained(source)
        return pretraining_videos(videos, pretrained_on)

    def _check_labels(self, dataset: str) -> None:
        """Check that the labels allow an evaluation.

        Raises:
            CoConError: a split has no labelled videos to train or to test with, or a class lacks one of them.
        """
        listing = self.listing(dataset)
        with errors_named(dataset):
            listing.check_labels(self.config.datasets[dataset])


@contextlib.contextmanager
def errors_named(dataset: str) -> Iterator[None]:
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
    return "has different content" if now.size == then.size else "has a different size"


def _has_other_role(then: Video, now: Video) -> bool:
    """Return whether a video has another group, or another role in a split that both rows have."""
    splits = then.splits.keys() & now.splits.keys()
    return then.group != now.group or any(then.splits[split] != now.splits[split] for split in splits)


def said_by_shard(path: Path | str) -> dict[str, Any]:
    """Read a shard's settings and videos, in the form of its record; {} if it is missing."""
    if not Path(path).is_file():
        return {}
    shard = Shard(Path(path))
    files = {name: info.source for name, info in shard.videos.items()}
    videos = members_named(shard.videos, if_known(files))
    decoding = decoding_of(shard.parameters)
    if READING in shard.parameters:
        decoding |= reading_in_record(Reading.of(shard.parameters), view_named(shard.view).origin)
    return {"extraction": decoding | {view_named(shard.view).like: shard.parameters}, "videos": videos}


def reading_in_record(reading: Reading, origin: str) -> dict[str, Any]:
    """Return what a record notes under ``extraction`` about the reading of the videos, or of second ones."""
    keys = dict.fromkeys(vars(reading)) | reading.parameters().get(READING, {})
    return {f"{READING} of {origin or 'video'}": keys}
