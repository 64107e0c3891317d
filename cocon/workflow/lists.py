"""The videos of the data sets, shard by shard, and what identifies them.

A shard depends on the ids of its videos and on the size and time of each file; labels, splits and groups
belong to the tables that training and evaluation read. Times count in whole seconds: archives keep no more.
"""

import contextlib
import gc
import hashlib
import logging
import os
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from operator import lt
from pathlib import Path
from typing import Any

from cocon.config.schema import Config, Dataset, Pretraining
from cocon.config.schema.extraction import DECODING, Extraction
from cocon.data.training_videos import check_batches
from cocon.datasets.findings import check_videos
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.datasets.registry import Listing, listing_of
from cocon.datasets.splits import (
    ANY,
    check_labels,
    evaluated_splits,
    limited_to,
    pretraining_splits,
    pretraining_videos,
    role_in,
    seen_in_pretraining,
    stand_apart,
    with_labels_to_choose_by,
)
from cocon.errors import CoConError
from cocon.shards import Shard
from cocon.shards.format import FileState
from cocon.video import Footage
from cocon.workflow.rounds import as_pretrained

log = logging.getLogger(__name__)

_NAMED = 3  # of changed files
Identity = dict[str, Any]
"""What identifies some videos: their number, and fingerprints of their rows and of their files."""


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
        self._with_current_roles: set[str] = set()
        self.listing = cache(self._listing)
        self.pretrained = cache(self._pretrained)
        self.shards = cache(self._shards)
        self.members = cache(self._members)
        self._tables = cache(self._table)
        self.training = cache(self._training)
        self.splits = cache(self._splits)
        self.splits_independent = cache(self._splits_independent)
        self.seen = cache(self._seen)
        self.check_labels = cache(self._check_labels)
        self.check_batches = cache(self._check_batches)
        self.files = cache(self._states)

    def videos(self, dataset: str) -> list[Video]:
        """All videos of a data set, in the order of their ids; errors as of its listing."""
        return self.listing(dataset).videos

    def _listing(self, dataset: str) -> Listing:
        """The lists of a data set.

        Raises:
            CoConError: the list is missing or contradicts itself, or too many files are missing.
        """
        if dataset in self.config.variants:
            return self.listing(self.config.original_of(dataset))
        settings = self.config.datasets[dataset]
        with _named(dataset):
            listing = listing_of(settings)
            if not settings.rendered and self.look:
                check_videos(dataset, settings, listing.videos, self.config.max_failed_fraction(dataset))
        # They stay until the end: the garbage collector need not scan them while jobs are planned.
        gc.freeze()
        return listing

    def use_current_roles(self, dataset: str) -> None:
        """Pretrain on today's training videos, even where :mod:`cocon.workflow.rounds` keeps former ones."""
        self._with_current_roles.add(dataset)

    def _pretrained(self, dataset: str) -> list[Video]:
        """The same videos, with the roles that count for the pretraining."""
        if dataset in self.config.variants and not self.config.recipe_of(dataset).pretraining.reads_labels:
            return self.pretrained(self.config.original_of(dataset))
        videos = self.listing(dataset).pretrained
        if dataset in self._with_current_roles:
            return videos
        if self.splits_independent(dataset) or self.listing(dataset).untrimmed:
            return videos
        return as_pretrained(
            self.config, dataset, videos, lambda kept: table_of(kept, self.files(dataset), labels=False)
        )

    def _shards(self, dataset: str) -> list[list[Video]]:
        """The videos of every shard of a data set."""
        shards: list[list[Video]] = [[] for _ in range(self.config.datasets[dataset].shards)]
        for video in self.listing(dataset).stored:
            shards[video.shard(len(shards))].append(video)
        return shards

    def _states(self, dataset: str) -> dict[str, FileState] | None:
        """The state of each file, unless it does not count."""
        if dataset in self.config.variants:
            return self.files(self.config.original_of(dataset))
        videos, _, pretrained, untrimmed = self.listing(dataset)
        listed = [*videos, *pretrained] if untrimmed else videos
        return states_of(listed) if tracked(self.config.datasets[dataset]) else None

    def restore_times(self, dataset: str) -> None:
        """Give videos that were copied together with the results the times that the results know.

        Videos that stayed behind, or are somebody else's, are left to the targets that need them.
        """
        with contextlib.suppress(OSError):
            for path, then, now in self._changes(dataset):
                for file in Footage.of(path).files if now.size == then.size else ():
                    os.utime(file, ns=(then.modified, then.modified))
        self.files.cache_clear()

    def assume_original_times(self, dataset: str) -> None:
        """Identify the videos as after :meth:`restore_times`, without touching their files."""
        original = {
            path: then.modified for path, then, now in self._changes(dataset) if now.size == then.size
        }
        if not original:
            return
        states = self.files(dataset) or {}
        for video in [*self.videos(dataset), *self.listing(dataset).pretrained]:
            if video.path in original:
                states[video.id] = states[video.id]._replace(modified=original[video.path])

    def _changes(self, dataset: str) -> Iterator[tuple[Path, FileState, FileState]]:
        """The files whose state is not the one in the written table, with that and the present one."""
        if not tracked(self.config.datasets[dataset]):
            return
        with contextlib.suppress(CoConError, OSError):
            table = read_manifest(self.config.results / dataset / "manifest.csv")
            known = {video.id: video.source for video in table}
            files = self.files(dataset) or {}
            for video in self.videos(dataset):
                now, then = files[video.id], known.get(video.id, FileState())
                if then.known and not now.same_state(then):
                    yield video.path, then, now

    def changed_files(self, dataset: str) -> str:
        """Which videos have another size or time than in the written table, in words; empty: none."""
        changes = [f"{path} {_difference(then, now)}" for path, then, now in self._changes(dataset)]
        more = [f"and {len(changes) - _NAMED:,} more"] if len(changes) > _NAMED else []
        return ", ".join(changes[:_NAMED] + more)

    def _members(self, dataset: str, shard: int) -> Identity:
        """Identifies the videos of a shard."""
        return members_of(self.shards(dataset)[shard], self.files(dataset))

    def _splits(self, dataset: str) -> tuple[str, ...]:
        """The splits that a data set is evaluated on."""
        return evaluated_splits(self.config.datasets[dataset], self.videos(dataset))

    def compared_splits(self, ablation: str) -> tuple[str, ...]:
        """The splits of an ablation: those of its section, or all that its data set is evaluated on.

        Raises:
            CoConError: the data set is not evaluated on one of them.
        """
        settings = self.config.ablations[ablation]
        known = self.splits(settings.dataset)
        if strange := [split for split in settings.splits if split not in known]:
            raise CoConError(
                f"ablations.{ablation}.splits: {settings.dataset} is not evaluated on a split '{strange[0]}'",
                f"its splits are: {', '.join(known)}",
            )
        return settings.splits or known

    def _splits_independent(self, dataset: str) -> bool:
        """Whether a change of one split leaves the results of the others alone."""
        listed = {name for video in self.videos(dataset) for name in video.splits}
        return stand_apart(self.config.datasets[dataset], len(listed))

    def table(self, dataset: str, *, labels: bool, split: str = "") -> Identity:
        """Identifies the table of a data set's videos: groups, roles, files, and labels on request.

        With a split (or ``common``, ``all``, ``any``) the roles are those in it only.
        """
        return self._tables(dataset, labels, split)

    def _table(self, dataset: str, labels: bool, split: str) -> Identity:
        # The features of marked ranges change with their times, and the pretraining does not.
        marked = split == ANY and self.listing(dataset).untrimmed
        videos = self.videos(dataset) if labels or marked else self.pretrained(dataset)
        return table_of(videos, self.files(dataset), labels=labels, split=split)

    def _training(self, dataset: str, split: str) -> Identity:
        """Identifies the videos that are pretrained on (a split, ``common`` or ``all``), and no others."""
        return training_of(self.pretrained(dataset), self.files(dataset), split)

    def events(self, dataset: str) -> str:
        """Identifies the annotated time of untrimmed recordings."""
        untrimmed = self.listing(dataset).untrimmed
        return _digest(map(repr, untrimmed.events if untrimmed else ()))

    def training_labels(self, dataset: str, split: str) -> str:
        """Identifies the labels that choose encoders: those of training videos that are tested nowhere."""
        return _digest(
            f"{video.id}\t{video.label}"
            for video in self._for_pretraining(dataset, split)
            if video.label and TRAIN in video.splits.values() and TEST not in video.splits.values()
        )

    def _for_pretraining(self, dataset: str, split: str) -> list[Video]:
        """The table that pretraining reads, limited to a split or not."""
        settings, videos = self.config.datasets[dataset], self.pretrained(dataset)
        return limited_to(with_labels_to_choose_by(settings, videos), split) if split else videos

    def _seen(self, dataset: str) -> dict[str, tuple[int, int]]:
        """How many test videos the evaluated encoders were pretrained on, and of how many, by split.

        Encoders of another data set have seen none, unless it is of the same kind and has the same files.
        """
        config, splits = self.config, self.splits(dataset)
        source = config.trained_on(dataset)
        if config.datasets[source].encoders:  # it is not known, as the summary says
            return {}
        if config.datasets[source].kind != config.datasets[dataset].kind:
            return {}
        section, videos = config.datasets[source], self.pretrained(source)
        own = source == dataset
        learned = [
            pretraining_videos(videos, section.pretrained_on(split if own else section.first_split))
            for split in splits
        ]
        return seen_in_pretraining(self.videos(dataset), splits, learned)

    def _check_labels(self, dataset: str) -> None:
        """Check that the labels allow an evaluation.

        Raises:
            CoConError: a split has no labelled videos to train or to test with, or a class lacks one of them.
        """
        videos = self.videos(dataset)
        with _named(dataset):
            if self.listing(dataset).untrimmed and not self.listing(dataset).has_events:
                raise CoConError(
                    "its table has no event to learn from", "add rows with video, start, end and label"
                )
            check_labels(self.config.datasets[dataset], videos)

    def _check_batches(self, dataset: str) -> Pretraining:
        """Check that the videos of a data set fill the batches of its trainings, with the labels they need.

        Returns:
            The settings to train with. They lack the default global batch if the videos do not fill it.

        Raises:
            CoConError: there are too few of them.
        """
        pretraining = self.config.recipe_of(dataset).pretraining
        try:
            self._check_pretraining(dataset, pretraining)
        except CoConError as error:
            pretraining = pretraining.without_default_global_batch()
            self._check_pretraining(dataset, pretraining)
            log.warning(f"{error.message}, so each process contributes only batch_size clips")
        return pretraining

    def _check_pretraining(self, dataset: str, pretraining: Pretraining) -> None:
        settings, jobs = self.config.datasets[dataset], self.config.jobs
        processes = {"stage1": jobs.pretrain_stage1.processes, "stage2": jobs.pretrain_stage2.processes}
        videos = self.videos(dataset)
        with _named(dataset):
            for split in pretraining_splits(settings, videos):
                table = self._for_pretraining(dataset, split if self.splits_independent(dataset) else "")
                check_batches(table, split, pretraining, self.config.seed, processes)


@contextlib.contextmanager
def _named(dataset: str) -> Iterator[None]:
    """Name the data set in errors, and in the targets that their hints advise."""
    try:
        yield
    except CoConError as error:
        hint = error.hint.replace("get_NAME", f"get_{dataset}")
        raise CoConError(f"data set '{dataset}': {error.message}", hint) from error


def _difference(then: FileState, now: FileState) -> str:
    if not now.known:
        return "is missing"
    return "has another time" if now.size == then.size else "has another size"


def tracked(settings: Dataset) -> bool:
    """Whether sizes and times of a data set's files count. Those of the demo follow from its settings."""
    return settings.track_videos and not settings.rendered


def states_of(videos: Iterable[Video]) -> dict[str, FileState]:
    """The state of each video's file, by its id."""
    return {video.id: FileState.of(video.path) for video in videos}


def members_of(videos: Iterable[Video], files: Mapping[str, FileState] | None) -> Identity:
    """Identifies the videos of a shard by their ids and, if they count, by their files."""
    return _members_named([video.id for video in videos], files)


def _members_named(ids: Iterable[str], files: Mapping[str, FileState] | None) -> Identity:
    ids = sorted(dict.fromkeys(ids))
    return _identity(ids, [f"{name}\t" for name in ids], files)


def table_of(
    videos: Iterable[Video], files: Mapping[str, FileState] | None, *, labels: bool, split: str = ""
) -> Identity:
    """Identifies a table of videos: groups, roles in all splits or in one, files, and labels on request.

    Of one split and without labels, it only covers which videos are trained on.
    """
    written: dict[tuple[tuple[str, str], ...], str] = {}  # a table has few combinations of roles

    def roles(video: Video) -> str:
        if (key := tuple(video.splits.items())) not in written:
            found = video.splits if not split else {split: role_in(video, split)}
            every = labels or not split
            written[key] = str(
                sorted((n, role) for n, role in found.items() if role == TRAIN or (role and every))
            )
        return written[key]

    ids, videos = _by_id(videos)
    rows, splits, text = [], None, ""
    for video in videos:
        if video.splits != splits:  # most have the roles of the one before
            splits, text = video.splits, roles(video)
        rows.append(f"{video.id}\t{video.group}\t{text}\t{video.label if labels else ''}")
    return _identity(ids, rows, files)


def identity_of_table(path: Path | str, *, labels: bool, split: str = "") -> Identity:
    """:func:`table_of` of a table that was written, as far as it says; nothing if there is none."""
    if not Path(path).is_file():
        return {}
    videos = read_manifest(Path(path))
    files = {video.id: video.source for video in videos}
    return table_of(videos, _if_known(files), labels=labels, split=split)


def training_of(videos: Iterable[Video], files: Mapping[str, FileState] | None, split: str) -> Identity:
    """Identifies the videos that are pretrained on by their ids, groups and, if they count, files."""
    ids, trained = _by_id(video for video in videos if role_in(video, split) == TRAIN)
    return _identity(ids, [f"{video.id}\t{video.group}" for video in trained], files)


def identity_of_training(path: Path | str, split: str) -> Identity:
    """:func:`training_of` of a table that was written; nothing if there is none."""
    if not Path(path).is_file():
        return {}
    videos = read_manifest(Path(path))
    return training_of(videos, _if_known({video.id: video.source for video in videos}), split)


def said_by_shard(path: Path | str) -> dict[str, Any]:
    """Settings and videos of a shard, by itself: as the record of its extraction has them; nothing if there
    is none."""
    if not Path(path).is_file():
        return {}
    shard = Shard(Path(path))
    files = {name: info.source for name, info in shard.videos.items()}
    videos = _members_named(shard.videos, _if_known(files))
    decoding = {key: shard.parameters.get(key, Extraction.model_fields[key].default) for key in DECODING}
    return {"extraction": decoding | {shard.view: shard.parameters}, "videos": videos}


def _if_known(files: Mapping[str, FileState]) -> Mapping[str, FileState] | None:
    """The states of files, unless the version that wrote them did not note any."""
    return files if any(state.known for state in files.values()) else None


def _by_id(videos: Iterable[Video]) -> tuple[list[str], list[Video]]:
    """Their ids in order, each once, and the videos of these."""
    videos = list(videos)
    ids = [video.id for video in videos]
    if all(map(lt, ids, ids[1:])):  # as listings are; to look up 240,000 ids takes longer than their digest
        return ids, videos
    named = dict(zip(ids, videos, strict=True))
    ids = sorted(named)
    return ids, [named[name] for name in ids]


def _identity(ids: list[str], rows: list[str], files: Mapping[str, FileState] | None) -> Identity:
    """Identifies videos by their rows, in the order of their ids, and by the size and time of their files."""
    found: Identity = {"number": len(ids), "rows": _digest(rows)}
    if files is not None:
        states = ((name, files[name]) for name in ids)
        found["files"] = _digest(f"{n}\t{state.size}\t{state.modified // 10**9}" for n, state in states)
    return found


def as_text(identity: Identity) -> str:
    """An identity as one word."""
    return "-".join(str(part) for part in identity.values())


def _digest(lines: Iterable[str]) -> str:
    """16 hexadecimal digits that identify some lines."""
    text = "\n".join([*lines, ""])
    return hashlib.sha256(text.encode("utf-8", "surrogateescape")).hexdigest()[:16]
