"""Finds faults in the lists and files of a data set, and describes each kind in one sentence."""

import contextlib
import logging
import math
import os
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import filterfalse
from operator import attrgetter
from pathlib import Path
from typing import Any, TypeVar

from cocon.datasets.frame_folders import reading_of
from cocon.datasets.label_sets import every_label
from cocon.datasets.likely_files import with_likely_file
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import LAYOUTS, MISSING, REPAIRED, SKIPPED, TEST, TRAIN, Facts, Video, splits_of
from cocon.datasets.public.other_names import hint_on_other_names
from cocon.datasets.published import archive_folder
from cocon.datasets.ranges import check_ends, overlapping
from cocon.datasets.registry import is_part, source
from cocon.datasets.split_checks import check_labels, divided_groups, untested_classes
from cocon.datasets.splits import evaluated_splits
from cocon.datasets.unlabelled import is_untrimmed, why_no_accuracy
from cocon.errors import DatasetError
from cocon.files.videos import exists, is_elsewhere, left_out_in_words, videos_below
from cocon.grouping import grouped
from cocon.registry.forms import CLIPS
from cocon.shards.ranges import chunk_of
from cocon.text.words import listed, look_alike
from cocon.video import Footage
from cocon.video.decoder import share_kept

log = logging.getLogger(__name__)
T = TypeVar("T")

#: The number of examples in a sentence.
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


def check_videos(
    name: str,
    settings: Any,
    videos: Sequence[Video],
    max_failed_fraction: float,
    is_stored: Callable[[Video], bool] = lambda video: False,
) -> list[Video]:
    """Check, before anything runs, that enough files exist, and that no video is trained on and tested.

    A public data set may lack what it is known to lack, any other ``max_failed_fraction`` of its videos. What
    is odd about the lists is logged as a warning.

    Args:
        name: the data set's name in the configuration.
        settings: its section of the configuration.
        videos: its listed videos.
        max_failed_fraction: the fraction of videos whose extraction may fail.
        is_stored: tells whether a video without a file goes on with its stored frames.

    Returns:
        The videos that do so.

    Raises:
        DatasetError: with the first files that are missing, or that are in train and test, or with the
            line of a range beyond the end of its file.
    """
    duplicates = _same_files(videos) if settings.own else []
    findings = [
        *against_official(settings, videos),
        *_spelling_faults(_labels_of(settings, videos)),
        *_table_notes(settings, videos),
    ]
    if not (settings.observed and is_untrimmed(settings)):  # their ranges are not used as clips
        findings += _divided_recordings(duplicates)
    if settings.kind == "folder":
        findings += _divided_groups(settings, [video for video in videos if video.label])
        is_dealt = settings.form == CLIPS and (settings.folds or settings.auto_split)
        if is_dealt and not why_no_accuracy(settings, videos):
            findings += _classes_without_test(settings, videos)
    for finding in findings:
        log.warning(f"dataset '{name}': {finding.sentence}")
    fileless = without_file([video for video in videos if not video.there])  # the listing saw the others
    gone = list(filter(is_stored, fileless))
    missing = list(filterfalse(is_stored, fileless))
    if are_too_many(settings, len(missing), len(videos), max_failed_fraction):
        files = list(dict.fromkeys(video.location for video in missing))
        total = len({video.location for video in videos})
        examples = "\n".join(f"    {with_likely_file(Path(file))}" for file in files[:_EXAMPLES])
        hint = ""
        if settings.published:
            present = {file for _, _, names in os.walk(settings.videos) for file in names}
            hint = hint_on_other_names(map(Path, files), present - {video.path.name for video in videos})
        raise DatasetError(
            f"{len(files):,} of {total:,} videos are missing, the first of them:\n{examples}",
            hint or advice_on_missing(name, settings),
        )
    for finding in _classes_without_files(settings, videos, missing):
        log.warning(f"dataset '{name}': {finding.sentence}")
    if not (
        is_untrimmed(settings) or settings.in_place_of_videos
    ):  # these were checked when they were listed
        check_ends(videos)
    for leak in _leaks(duplicates):
        raise DatasetError(leak.sentence, "leave out one of each pair")
    return gone


def are_too_many(settings: Any, missing: int, listed: int, max_failed_fraction: float) -> bool:
    """Return whether more of a data set's listed videos are missing than an extraction may lack."""
    if settings.in_place_of_videos:  # a table of videos may be used for a sensor that some of them lack
        max_failed_fraction = max(max_failed_fraction, 0.5)
    return missing > max(max_failed_fraction, source(settings.kind).official.may_lack) * listed


def advice_on_missing(name: str, settings: Any) -> str:
    """Return the hint on how the data set of this name gets its missing videos."""
    archives = archive_folder(settings) if hasattr(settings, "archives") else ""
    return source(settings.kind).advice.format(name=name, videos=settings.videos, archives=archives)


def find(
    settings: Any,
    videos: Sequence[Video],
    facts: Mapping[str, Facts],
    min_frames: int,
    fps: float = 0,
    copies: Sequence[tuple[Video, Video]] = (),
    second_files: Sequence[Path] = (),
) -> Iterator[Finding]:
    """Yield all faults of a data set.

    Args:
        settings: its section of the configuration.
        videos: its listed videos.
        facts: the facts of their files, by id. Files that were not read are not checked.
        min_frames: a video with fewer frames is reported.
        fps: the frame rate at which videos will be stored and frames are counted, or 0 for all frames.
        copies: pairs of a test and a training video that show the same footage.
        second_files: the videos of other cameras, which may lie in the same folder.
    """
    official = source(settings.kind).official
    yield from against_official(settings, videos)
    yield from _label_faults(settings, videos)
    yield from _spelling_faults(_labels_of(settings, videos))
    yield from _table_notes(settings, videos)
    if settings.own:
        yield from _divided_groups(settings, videos)
    yield from _unusable_files(videos, facts, official.may_lack)
    duplicates = _groups_with_same_key(videos, lambda video: facts[video.id].checksum) or _same_files(videos)
    yield from _leaks(duplicates)
    yield from _divided_recordings(duplicates)
    yield from _several_names(duplicates, settings.is_multi_label)
    yield from _reencoded_leaks(
        [
            (tested, trained)
            for tested, trained in copies
            if facts[tested.id].checksum != facts[trained.id].checksum
        ]
    )
    stored_frames = {name: math.ceil(fact.frames * share_kept(fact.fps, fps)) for name, fact in facts.items()}
    if short := [video for video in videos if 0 < stored_frames[video.id] < min_frames]:
        examples = named(f"{video.id} ({stored_frames[video.id]})" for video in short)
        rate = f" at {fps:g} a second" if fps else ""
        yield Finding(
            f"{_videos_have(short)} fewer than {min_frames} frames{rate}: {examples}", serious=False
        )
    folder = settings.root / "videos" if settings.rendered else settings.videos
    second_videos = [Video("", file, "", "", {}) for file in second_files]
    yield from _stray_files([*videos, *second_videos], folder, settings)


def _files_of_other_classes(settings: Any) -> set[str]:
    """Return the names of the listed files that the key ``classes`` leaves out."""
    chosen = settings.chosen_classes
    whole = source(settings.kind).list_videos(settings) if chosen else []
    return {video.path.name for video in whole if video.label not in chosen}


def about_observed_views(
    settings: Any, listing: Listing, inspect: Callable[[Sequence[Video]], Mapping[str, Facts]]
) -> Iterator[Finding]:
    """Yield the faults of second videos, and a note on each observed view that some videos lack.

    Args:
        settings: the data set's section of the configuration.
        listing: its videos and their files.
        inspect: returns the facts of some videos, by id.
    """
    for name in settings.observed:
        if name in listing.observed:
            having = set(listing.observed[name].files)
        else:
            second_videos = listing.second_videos_of(name, listing.stored)
            with reading_of(settings, name).applied():
                facts = inspect(second_videos)
            yield from _unusable_files(second_videos, facts, may_lack=0)
            having = set(facts)
        lacking = [video for video in listing.stored if having.isdisjoint([video.id, chunk_of(video.id)[0]])]
        if lacking:
            examples = named(video.id for video in lacking)
            yield Finding(f"{_videos_have(lacking)} no view {name}: {examples}", serious=False)


def against_official(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Yield the differences between the lists and the published counts, which a chosen part need not have."""
    if is_part(settings):
        return
    official = source(settings.kind).official
    labels = sorted({video.label for video in videos})
    if official.classes and len(labels) != official.classes:
        yield Finding(f"the lists have {len(labels)} classes, but the published number is {official.classes}")
    if official.videos and len(videos) != official.videos:
        yield Finding(
            f"the lists have {len(videos):,} videos, but the published number is {official.videos:,}"
        )
    for split in sorted(official.splits.keys() & splits_of(videos)):
        published = official.splits[split]
        counted = Counter((video.label, video.splits.get(split)) for video in videos)
        train_count = sum(counted[label, TRAIN] for label in labels)
        test_count = sum(counted[label, TEST] for label in labels)
        if (train_count, test_count) != published:
            yield Finding(
                f"split {split} has {train_count:,} train and {test_count:,} test videos, "
                f"but the published numbers are {published[0]:,} and {published[1]:,}"
            )
        deviating = [
            label for label in labels if (counted[label, TRAIN], counted[label, TEST]) != official.per_class
        ]
        if official.per_class and deviating:
            train, test = official.per_class
            yield Finding(
                f"split {split} does not have {train} train and {test} test videos of {named(deviating)}"
            )


def _label_faults(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Report the labels that an evaluation lacks. A data set without any is meant for pretraining."""
    if not any(video.label for video in videos):
        yield Finding("no video has a label: the dataset can be pretrained on, not evaluated", serious=False)
        return
    try:
        check_labels(settings, videos)
    except DatasetError as error:
        yield Finding(f"{error.message}; {error.hint}")
    else:
        if reason := why_no_accuracy(settings, videos):
            yield Finding(reason, serious=False)
        else:
            yield from _classes_without_test(settings, videos)


def _classes_without_test(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    if not settings.is_multi_label and (untested := untested_classes(videos)):
        yield Finding(f"trained on but not tested, for lack of test videos: {named(untested)}", serious=False)


def _labels_of(settings: Any, videos: Sequence[Video]) -> list[str]:
    """Return every label of every video."""
    return every_label((video.label for video in videos), several=settings.is_multi_label)


def _spelling_faults(given: Sequence[str]) -> Iterator[Finding]:
    """Report labels that look like spellings of one class."""
    labels = sorted(set(given))
    if several := [" = ".join(map(repr, group)) for group in _groups_with_same_key(labels, look_alike)]:
        yield Finding(f"these classes may be different spellings of one class: {named(several)}")


def _table_notes(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Report unread columns of a user's table, and labels that may stand for no class or for several."""
    for sentence in source(settings.kind).notes(settings, videos):
        yield Finding(sentence, serious=False)


def _divided_groups(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Report groups, such as a person or a scene, that have both training and test videos."""
    for split in evaluated_splits(settings, videos):
        if both := divided_groups(videos, split):
            examples = named(
                f"'{group}' ({train} train, {test} test)" for group, (train, test) in both.items()
            )
            yield Finding(
                f"split {split}: {len(both):,} group{'s are' if len(both) > 1 else ' is'} in train and test, "
                f"{examples}",
                serious=False,
            )


def _unusable_files(
    videos: Sequence[Video], facts: Mapping[str, Facts], may_lack: float
) -> Iterator[Finding]:
    """Report videos whose file is missing, cannot be decoded, or is partly damaged."""
    missing = [video for video in videos if facts[video.id].status == MISSING]
    if missing:
        names = [str(video.path) for video in missing]
        names[:_EXAMPLES] = [with_likely_file(video.path) for video in missing[:_EXAMPLES]]
        yield Finding(
            f"{_videos_have(missing)} no file: {named(names)}", serious=len(missing) > may_lack * len(videos)
        )
    for status in (SKIPPED, REPAIRED):
        bad = [video for video in videos if facts[video.id].status.startswith(status)]
        if bad:
            reasons = named(f"{video.path} ({facts[video.id].status.partition(': ')[2]})" for video in bad)
            yield Finding(
                f"{len(bad):,} video{'s' if len(bad) > 1 else ''} will be {status}: {reasons}",
                serious=status == SKIPPED,
            )


def _classes_without_files(
    settings: Any, videos: Sequence[Video], missing: Sequence[Video]
) -> Iterator[Finding]:
    """Report classes whose videos are all missing, which is hardly chance even if they are few."""
    listed = Counter(_labels_of(settings, videos))
    for label, count in Counter(_labels_of(settings, missing)).items():
        if count == listed[label]:
            first = next(video.path for video in missing if label in _labels_of(settings, [video]))
            yield Finding(
                f"the class '{label}' has no video in {first.parent} ({count:,} listed), so it cannot be "
                f"learned; the first that is missing: {with_likely_file(first)}"
            )


def _leaks(duplicates: Sequence[Sequence[Video]]) -> Iterator[Finding]:
    """Report splits that train and test on the same content, given the groups of identical files."""
    for split in splits_of(video for group in duplicates for video in group):
        leaks = []
        for group in duplicates:
            test_videos = _with_role(group, split, TEST)
            train_videos = _with_role(group, split, TRAIN)
            for tested, trained in overlapping(test_videos, train_videos):
                relation = "is" if trained.span == tested.span else "overlaps"
                leaks.append(f"{trained.id} (train) {relation} {tested.id} (test)")
        if leaks:
            yield Finding(f"split {split} leaks: the same content is in train and test, {named(leaks)}")


def _with_role(videos: Sequence[Video], split: str, role: str) -> list[Video]:
    return [video for video in videos if video.splits.get(split) == role]


def _divided_recordings(duplicates: Sequence[Sequence[Video]]) -> Iterator[Finding]:
    """Report splits that train on some ranges of a recording and test others."""
    recordings = [
        group for group in duplicates if any(video.span for video in group) and not any(_leaks([group]))
    ]
    for split in splits_of(video for group in recordings for video in group):
        both = [
            ranges[0].path.name
            for ranges in recordings
            if _with_role(ranges, split, TRAIN) and _with_role(ranges, split, TEST)
        ]
        if both:
            yield Finding(
                f"split {split}: {len(both):,} recording{'s have' if len(both) > 1 else ' has'} ranges in "
                f"train and test ({named(both)}), so accuracies may be higher than on new recordings",
                serious=False,
            )


def _reencoded_leaks(copies: Sequence[tuple[Video, Video]]) -> Iterator[Finding]:
    """Report splits whose test videos are re-encoded copies of training videos."""
    for split in splits_of(video for pair in copies for video in pair):
        leaks = {
            tested.id: f"{trained.id} (train) and {tested.id} (test)"
            for tested, trained in copies
            if (tested.splits.get(split), trained.splits.get(split)) == (TEST, TRAIN)
        }
        if leaks:
            yield Finding(
                f"split {split} leaks: {len(leaks):,} test video{'s are' if len(leaks) > 1 else ' is'} "
                f"nearly the same as a training video, {named(leaks.values())}"
            )


def _several_names(duplicates: Sequence[Sequence[Video]], multi_label: bool) -> Iterator[Finding]:
    """Report identical videos that cause no leak. This is serious only if a clip gets two classes."""
    same = []
    for group in duplicates:
        # Whole files get the key True, since an empty key would exclude them.
        same += _groups_with_same_key(group, lambda video: video.span or True)
    without_leak = [group for group in same if not any(_leaks([group]))]
    if without_leak:
        examples = named(" = ".join(video.id for video in group) for group in without_leak)
        labels_conflict = any(len({video.label for video in group}) > 1 for group in without_leak)
        also = ", some of them under two labels" if labels_conflict else ""
        yield Finding(
            f"the same content has several names{also}: {examples}",
            serious=labels_conflict and not multi_label,
        )


def _stray_files(videos: Sequence[Video], folder: Path, settings: Any) -> Iterator[Finding]:
    """Report the files that no list names."""
    unused_names = _files_of_other_classes(settings)
    real_path = cache(os.path.realpath)

    def real_location(path: Path | str) -> tuple[str, str]:
        parent, name = os.path.split(path)
        return real_path(parent), name

    listed = {real_location(video.location) for video in videos}
    for parent, name in list(listed):
        if "#" in name:  # a region, or a recording of several files
            listed.update(real_location(file) for file in Footage.of(Path(parent, name)).files)
    left_out: list[Path] = []
    paths = videos_below(folder, left_out=left_out) if folder.is_dir() else ()
    unlisted = [
        str(path) for path in paths if real_location(path) not in listed and path.name not in unused_names
    ]
    listed.update(real_location(folder / name) for name in LAYOUTS)
    if line := left_out_in_words([path for path in left_out if real_location(path) not in listed]):
        yield Finding(line, serious=False)
    if unlisted:
        yield Finding(f"{len(unlisted):,} files are in no list: {named(sorted(unlisted))}", serious=False)


def _videos_have(videos: Sequence[object]) -> str:
    return f"{len(videos):,} video{'s have' if len(videos) > 1 else ' has'}"


def named(examples: Iterable[str], most: int = _EXAMPLES) -> str:
    """Join the first ``most`` examples for a message, and say how many more there are."""
    return listed(examples, most, quoted=False)


def without_file(videos: Sequence[Video]) -> list[Video]:
    """Return the videos whose files are missing, unless their whole folder is on another machine."""
    unfound = (video for video, inode in _inodes(videos) if inode is None)
    return [video for video in unfound if not _has_its_files(str(video.location))]


def _has_its_files(location: str) -> bool:
    """Return whether a path that no folder lists is a region or several files that exist, or is elsewhere."""
    return ("#" in location or is_elsewhere(location)) and all(map(exists, Footage.of(location).files))


def _same_files(videos: Sequence[Video]) -> list[list[Video]]:
    """Return the groups of videos that are one file, through links or paths like ``a/../a/b.mp4``."""
    inodes = {video.id: inode for video, inode in _inodes(videos) if inode is not None}
    shared_inodes = {inode for inode, count in Counter(inodes.values()).items() if count > 1}
    # Files on different disks can have the same inode, so compare the devices too.
    suspects = [video for video in videos if inodes.get(video.id) in shared_inodes]
    return _groups_with_same_key(
        suspects, lambda video: attrgetter("st_dev", "st_ino")(os.stat(video.location))
    )


def _groups_with_same_key(items: Iterable[T], key: Callable[[T], Hashable]) -> list[list[T]]:
    """Group items by a key, and return the groups of two or more. Items with an empty key are ignored."""
    return [group for value, group in grouped(items, key).items() if value and len(group) > 1]


def _inodes(videos: Sequence[Video]) -> Iterator[tuple[Video, int | None]]:
    """Yield each video with the inode of its file, or with None if the file is missing.

    Every folder is read once: over a network that is far faster than a look at every file.
    """
    files_in = cache(_inodes_by_name)
    for video in videos:
        folder, slash, name = str(video.location).rpartition(os.sep)  # far quicker than os.path.split
        yield video, files_in(folder or slash or os.curdir).get(name)


def _inodes_by_name(folder: str) -> dict[str, int]:
    """Return the inodes of a folder's entries by name, following links."""
    inodes = {}
    with contextlib.suppress(OSError, ValueError), os.scandir(folder) as entries:
        for entry in entries:
            try:
                if entry.is_file() or entry.is_dir():
                    inodes[entry.name] = entry.stat().st_ino if entry.is_symlink() else entry.inode()
            except OSError:  # a link that leads to itself
                continue
    return inodes
