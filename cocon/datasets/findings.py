"""What is wrong with the lists and files of a data set, one sentence for each kind of fault."""

import contextlib
import logging
import math
import os
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from operator import attrgetter
from pathlib import Path
from typing import Any, TypeVar

from cocon.datasets.manifest import MISSING, REPAIRED, SKIPPED, TEST, TRAIN, Facts, Video, splits_of
from cocon.datasets.own.folder import unread_columns
from cocon.datasets.own.labels import doubtful_labels
from cocon.datasets.own.likely_files import with_likely_file
from cocon.datasets.own.ranges import check_ends, overlapping
from cocon.datasets.own.unlabelled import is_untrimmed, why_no_accuracy
from cocon.datasets.published import Official, archive_folder
from cocon.datasets.registry import source
from cocon.datasets.splits import (
    check_labels,
    evaluated_splits,
    pretraining_splits,
    pretraining_videos,
    untested_classes,
)
from cocon.errors import DatasetError
from cocon.files.videos import left_out_in_words, videos_below
from cocon.shards.format import FileState
from cocon.text.words import look_alike
from cocon.video import Footage
from cocon.video.decoder import share_kept

log = logging.getLogger(__name__)
T = TypeVar("T")

#: as many examples stand in a sentence
_EXAMPLES = 3


@dataclass(frozen=True)
class Finding:
    """One fault.

    Attributes:
        sentence: says what is wrong, with examples.
        serious: whether accuracies would be wrong, or incomplete beyond what the data set is known to lack.
    """

    sentence: str
    serious: bool = True


def check_videos(name: str, settings: Any, videos: Sequence[Video], max_failed_fraction: float) -> None:
    """Check, before anything runs, that enough files exist, and that no video is trained on and tested.

    A public data set may lack what it is known to lack, any other ``max_failed_fraction`` of its videos. What
    is odd about the lists is logged as a warning.

    Args:
        name: of the data set in the configuration.
        settings: its section.
        videos: those of its lists.
        max_failed_fraction: of the extraction.

    Raises:
        DatasetError: with the first files that are missing, or that are in train and test, or with the
            line of a range beyond the end of its file.
    """
    known = source(settings.kind)
    twins = _same_files(videos) if settings.own else []
    for finding in (
        *against_official(videos, known.official),
        *_spellings(videos),
        *_of_the_table(settings, videos),
        *(() if getattr(settings, "observed", None) else _divided_recordings(twins)),  # ranges are no clips
    ):
        log.warning(f"data set '{name}': {finding.sentence}")
    missing = without_file([video for video in videos if not video.there])  # the listing saw the others
    if len(missing) > max(max_failed_fraction, known.official.may_lack) * len(videos):
        files = list(dict.fromkeys(video.location for video in missing))[:_EXAMPLES]
        examples = "\n".join(f"    {with_likely_file(Path(file))}" for file in files)
        archives = archive_folder(settings) if hasattr(settings, "archives") else ""
        raise DatasetError(
            f"{len(missing):,} of {len(videos):,} videos are missing, the first of them:\n{examples}",
            known.advice.format(name=name, videos=settings.videos, archives=archives),
        )
    for finding in _classes_without_files(videos, missing):
        log.warning(f"data set '{name}': {finding.sentence}")
    if not is_untrimmed(settings):  # their listing has done it
        check_ends(videos)
    for leak in _leaks(twins):
        raise DatasetError(leak.sentence, "leave out one of each pair")


def find(
    settings: Any,
    videos: Sequence[Video],
    facts: Mapping[str, Facts],
    min_frames: int,
    fps: float = 0,
    copies: Sequence[tuple[Video, Video]] = (),
) -> Iterator[Finding]:
    """All faults of a data set.

    Args:
        settings: its section of the configuration.
        videos: those of its lists.
        facts: of their files, by id; files that were not read are not checked.
        min_frames: a shorter video is reported.
        fps: frames per second that are stored, and so counted; 0: all.
        copies: pairs of videos that show the same, in files that may differ.
    """
    published = source(settings.kind).official
    yield from against_official(videos, published)
    yield from _labels(settings, videos)
    yield from _spellings(videos)
    yield from _of_the_table(settings, videos)
    if settings.own:
        yield from _pretrained(settings, videos)
        yield from _divided_groups(settings, videos)
    if getattr(settings, "folds", None):
        yield from _untested_classes(settings, videos)
    yield from _unusable(videos, facts, published.may_lack)
    twins = _alike(videos, lambda video: facts[video.id].checksum) or _same_files(videos)
    yield from _leaks(twins)
    yield from _divided_recordings(twins)
    yield from _several_names(twins)
    yield from _recoded([(a, b) for a, b in copies if facts[a.id].checksum != facts[b.id].checksum])
    stored = {name: math.ceil(of.frames * share_kept(of.fps, fps)) for name, of in facts.items()}
    if short := [video for video in videos if 0 < stored[video.id] < min_frames]:
        which = named(f"{video.id} ({stored[video.id]})" for video in short)
        rate = f" at {fps:g} a second" if fps else ""
        yield Finding(f"{_count(short)} fewer than {min_frames} frames{rate}: {which}", serious=False)
    folder = settings.root / "videos" if settings.rendered else settings.videos
    yield from _in_the_folder(videos, folder)


def against_official(videos: Sequence[Video], official: Official) -> Iterator[Finding]:
    """The lists against the figures of the data set's authors."""
    labels = sorted({video.label for video in videos})
    if official.classes and len(labels) != official.classes:
        yield Finding(f"the lists have {len(labels)} classes, published are {official.classes}")
    if official.videos and len(videos) != official.videos:
        yield Finding(f"the lists have {len(videos):,} videos, published are {official.videos:,}")
    for split, published in official.splits.items():
        counted = Counter((video.label, video.splits.get(split)) for video in videos)
        found = tuple(sum(n for (_, which), n in counted.items() if which == role) for role in (TRAIN, TEST))
        if found != published:
            yield Finding(
                f"split {split} has {found[0]:,} train and {found[1]:,} test videos, "
                f"published are {published[0]:,} and {published[1]:,}"
            )
        odd = [each for each in labels if (counted[each, TRAIN], counted[each, TEST]) != official.per_class]
        if official.per_class and odd:
            train, test = official.per_class
            yield Finding(f"split {split} has not {train} train and {test} test videos of {named(odd)}")


def _labels(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """What is missing for an evaluation; without any label, the data set is meant for pretraining."""
    if not any(video.label for video in videos):
        yield Finding("no video has a label: the data set can be pretrained on, not evaluated", serious=False)
        return
    try:
        check_labels(settings, videos)
    except DatasetError as error:
        yield Finding(f"{error.message}; {error.hint}")
    else:
        if reason := why_no_accuracy(settings, videos):
            yield Finding(reason, serious=False)
        elif untested := untested_classes(videos):
            yield Finding(
                f"learned but not tested, for lack of test videos: {named(untested)}", serious=False
            )


def _spellings(videos: Sequence[Video]) -> Iterator[Finding]:
    """Labels that look like one class, or like text in the wrong encoding."""
    labels = sorted({video.label for video in videos if video.label})
    for label in (label for label in labels if not label.isascii()):
        with contextlib.suppress(UnicodeError):
            meant = label.encode("cp1252").decode()
            yield Finding(
                f"the label '{label}' was '{meant}' before its encoding was mistaken", serious=False
            )
        if "\N{REPLACEMENT CHARACTER}" in label:
            yield Finding(f"the label '{label}' has lost letters by a wrong encoding", serious=False)
    if several := [" = ".join(map(repr, group)) for group in _alike(labels, look_alike)]:
        yield Finding(f"classes may be one in several spellings: {named(several)}")


def _of_the_table(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Columns of one's own table that are not read, and labels that may be none or several."""
    if settings.kind == "folder":
        sentences = unread_columns(settings), *doubtful_labels({video.label for video in videos})
        yield from (Finding(sentence, serious=False) for sentence in sentences if sentence)


def _pretrained(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Whether there are videos to pretrain on, by ``pretrain_split``."""
    for split in () if settings.pretrain_on else pretraining_splits(settings, videos):
        try:
            pretraining_videos(videos, split)
        except DatasetError as error:
            yield Finding(f"pretrain_split: {error.message}; {error.hint}")


def _divided_groups(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Groups with videos on both sides of a split: the same person or scene is trained on and tested."""
    for split in evaluated_splits(settings, videos):
        trained = Counter(video.group for video in videos if video.splits.get(split) == TRAIN)
        tested = Counter(video.group for video in videos if video.splits.get(split) == TEST)
        recordings = {
            video.id.rpartition("@")[0] for video in videos if video.span
        }  # have a line of their own
        if both := sorted((trained.keys() & tested.keys()) - recordings):
            which = named(f"'{group}' ({trained[group]} train, {tested[group]} test)" for group in both)
            yield Finding(
                f"split {split}: {len(both):,} group{'s are' if len(both) > 1 else ' is'} in train and test, "
                f"{which}",
                serious=False,
            )


def _untested_classes(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Folds that test some of the classes only: their accuracies cannot be compared with those of others."""
    labels = {video.label for video in videos if TEST in video.splits.values()}
    lacking = []
    for split in evaluated_splits(settings, videos):
        tested = {video.label for video in videos if video.splits.get(split) == TEST}
        if len(tested) < len(labels):
            lacking.append(f"{split} ({len(tested)} of {len(labels)})")
    if lacking:
        count = f"{len(lacking):,} fold{'s do' if len(lacking) > 1 else ' does'}"
        yield Finding(f"{count} not test every class: {named(lacking)}", serious=False)


def _unusable(videos: Sequence[Video], facts: Mapping[str, Facts], may_lack: float) -> Iterator[Finding]:
    """Videos without a file, or with one that cannot be decoded, or not whole."""
    missing = [video for video in videos if facts[video.id].status == MISSING]
    if missing:
        names = [str(video.path) for video in missing]
        names[:_EXAMPLES] = [with_likely_file(video.path) for video in missing[:_EXAMPLES]]
        yield Finding(
            f"{_count(missing)} no file: {named(names)}", serious=len(missing) > may_lack * len(videos)
        )
    for word in (SKIPPED, REPAIRED):
        bad = [video for video in videos if facts[video.id].status.startswith(word)]
        if bad:
            reasons = named(f"{v.path} ({facts[v.id].status.partition(': ')[2]})" for v in bad)
            yield Finding(
                f"{len(bad):,} video{'s' if len(bad) > 1 else ''} will be {word}: {reasons}", word == SKIPPED
            )


def _classes_without_files(videos: Sequence[Video], missing: Sequence[Video]) -> Iterator[Finding]:
    """Classes of which every video is missing: few enough to be tolerated, but hardly by chance."""
    listed = Counter(video.label for video in videos)
    for label, count in Counter(video.label for video in missing if video.label).items():
        if count == listed[label]:
            first = next(video.path for video in missing if video.label == label)
            yield Finding(
                f"the class '{label}' has no video in {first.parent} ({count:,} listed), so it cannot be "
                f"learned; the first that is missing: {with_likely_file(first)}"
            )


def _leaks(twins: Sequence[Sequence[Video]]) -> Iterator[Finding]:
    """Splits that train on a video and test it.

    Args:
        twins: videos with the same content.
    """
    for split in splits_of(video for group in twins for video in group):
        found = [
            f"{trained.id} (train) {'is' if trained.span == tested.span else 'overlaps'} {tested.id} (test)"
            for group in twins
            for tested, trained in overlapping(
                _with_role(group, split, TEST), _with_role(group, split, TRAIN)
            )
        ]
        if found:
            yield Finding(f"split {split} leaks: the same content is in train and test, {named(found)}")


def _with_role(videos: Sequence[Video], split: str, role: str) -> list[Video]:
    return [video for video in videos if video.splits.get(split) == role]


def _divided_recordings(twins: Sequence[Sequence[Video]]) -> Iterator[Finding]:
    """Splits that train on some ranges of a recording and test others."""
    cut = [group for group in twins if any(video.span for video in group) and not any(_leaks([group]))]
    for split in splits_of(video for group in cut for video in group):
        both = [g[0].path.name for g in cut if _with_role(g, split, TRAIN) and _with_role(g, split, TEST)]
        if both:
            yield Finding(
                f"split {split}: {len(both):,} recording{'s have' if len(both) > 1 else ' has'} ranges in "
                f"train and test ({named(both)}), so accuracies may be higher than on new recordings",
                serious=False,
            )


def _recoded(copies: Sequence[tuple[Video, Video]]) -> Iterator[Finding]:
    """Splits that test copies of their training videos, in files that differ."""
    for split in splits_of(video for pair in copies for video in pair):
        found = {
            tested.id: f"{trained.id} (train) and {tested.id} (test)"
            for tested, trained in copies
            if (tested.splits.get(split), trained.splits.get(split)) == (TEST, TRAIN)
        }
        if found:
            yield Finding(
                f"split {split} leaks: {len(found):,} test video{'s are' if len(found) > 1 else ' is'} "
                f"nearly the same as a training video, {named(found.values())}"
            )


def _several_names(twins: Sequence[Sequence[Video]]) -> Iterator[Finding]:
    """Videos with the same content that leak nothing; worst where they have two labels."""
    same = (each for group in twins for each in _alike(group, lambda video: video.span or True))
    rest = [group for group in same if not any(_leaks([group]))]
    if rest:
        which = named(" = ".join(video.id for video in group) for group in rest)
        torn = any(len({video.label for video in group}) > 1 for group in rest)
        also = ", some of them under two labels" if torn else ""
        yield Finding(f"the same content has several names{also}: {which}", serious=torn)


def _in_the_folder(videos: Sequence[Video], folder: Path) -> Iterator[Finding]:
    """Files in the folder of another class, and files that no list names."""
    by_name: dict[str, list[Video]] = defaultdict(list)
    for video in videos:
        by_name[video.path.name].append(video)
    labels = {_plain(video.label) for video in videos}
    real = cache(os.path.realpath)

    def place(path: Path | str) -> tuple[str, str]:
        where, name = os.path.split(path)
        return real(where), name

    listed = {place(video.location) for video in videos}
    listed |= {place(file) for each in listed if "#" in each[1] for file in Footage.of(Path(*each)).files}
    left_out: list[Path] = []
    misplaced, unlisted = [], []
    for path in videos_below(folder, left_out=left_out) if folder.is_dir() else ():
        inside, owners, there = _plain(path.parent.name), by_name.get(path.name, []), place(path) in listed
        # A file beside those of the list may have the name of one that is in its place.
        is_owned = (
            len(owners) == 1 and not owners[0].span and (there or not os.path.lexists(owners[0].location))
        )
        if is_owned and inside in labels and inside != _plain(owners[0].label):
            misplaced.append(f"{path} belongs to {owners[0].label}")
        elif not there:
            unlisted.append(str(path))
    if line := left_out_in_words([path for path in left_out if place(path) not in listed]):
        yield Finding(line, serious=False)
    if misplaced:
        yield Finding(f"{len(misplaced):,} in the folder of another class: {named(sorted(misplaced))}")
    if unlisted:
        yield Finding(f"{len(unlisted):,} files are in no list: {named(sorted(unlisted))}", serious=False)


def _plain(label: str) -> str:
    return unicodedata.normalize("NFC", label).replace(" ", "_").lower()


def _count(videos: Sequence[object]) -> str:
    return f"{len(videos):,} video{'s have' if len(videos) > 1 else ' has'}"


def named(examples: Iterable[str], most: int = _EXAMPLES) -> str:
    """The first examples, and how many more there are."""
    found = list(examples)
    return ", ".join(found[:most]) + (f" and {len(found) - most:,} more" if len(found) > most else "")


def without_file(videos: Sequence[Video]) -> list[Video]:
    """Those whose file is missing."""
    return [
        video for video, inode in _inodes(videos) if inode is None and not _has_its_files(str(video.location))
    ]


def _has_its_files(location: str) -> bool:
    """Whether it is a region or several files, and all are there."""
    return "#" in location and FileState.of(Path(location)).known


def _same_files(videos: Sequence[Video]) -> list[list[Video]]:
    """Videos that are one file under several paths, by links or as ``a/../a/b.mp4``."""
    inodes = {video.id: inode for video, inode in _inodes(videos) if inode is not None}
    several = {inode for inode, count in Counter(inodes.values()).items() if count > 1}
    suspects = [video for video in videos if inodes.get(video.id) in several]  # perhaps on two disks
    return _alike(suspects, lambda video: attrgetter("st_dev", "st_ino")(os.stat(video.location)))


def _alike(items: Iterable[T], key: Callable[[T], Hashable]) -> list[list[T]]:
    """The groups of several items with one key; items with an empty key are in none."""
    groups = defaultdict(list)
    for item in items:
        groups[key(item)].append(item)
    return [group for value, group in groups.items() if value and len(group) > 1]


def _inodes(videos: Sequence[Video]) -> Iterator[tuple[Video, int | None]]:
    """Each with the inode of its file; None if it has none.

    Every folder is read once: over a network that is far faster than a look at every file.
    """
    files_in = cache(_files_in)
    for video in videos:
        folder, slash, name = str(video.location).rpartition(os.sep)  # far quicker than os.path.split
        yield video, files_in(folder or slash or os.curdir).get(name)


def _files_in(folder: str) -> dict[str, int]:
    """The inodes of files and folders, or of those that links lead to, by name."""
    found = {}
    with contextlib.suppress(OSError, ValueError), os.scandir(folder) as entries:
        for entry in entries:
            try:
                if entry.is_file() or entry.is_dir():
                    found[entry.name] = entry.stat().st_ino if entry.is_symlink() else entry.inode()
            except OSError:  # a link that leads to itself
                continue
    return found
