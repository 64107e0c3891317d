"""What is wrong with the files of a data set, one sentence for each kind of fault."""

import contextlib
import math
import os
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from cocon.datasets import registry
from cocon.datasets.list_checks import same_files, with_likely_file
from cocon.datasets.manifest import TEST, TRAIN, Facts, Video, splits_of
from cocon.datasets.source import Official
from cocon.datasets.splits import evaluated_splits, pretraining_splits, pretraining_videos
from cocon.datasets.video_facts import MISSING, REPAIRED, SKIPPED
from cocon.errors import DatasetError
from cocon.files import VIDEO_SUFFIXES
from cocon.text.words import look_alike
from cocon.video.decoder import share_kept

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


def find(
    settings: Any, videos: Sequence[Video], facts: Mapping[str, Facts], min_frames: int, fps: float = 0
) -> Iterator[Finding]:
    """All faults of a data set.

    Args:
        settings: its section of the configuration.
        videos: those of its lists.
        facts: of their files, by id; files that were not read are not checked.
        min_frames: a shorter video is reported.
        fps: frames per second that are stored, and so counted; 0: all.
    """
    published = registry.source(settings.kind).official
    yield from against_official(videos, published)
    yield from labels(settings, videos)
    yield from spellings(videos)
    if settings.own:
        yield from pretrained(settings, videos)
        yield from divided_groups(settings, videos)
    if getattr(settings, "folds", None):
        yield from untested_classes(settings, videos)
    yield from unusable(videos, facts, published.may_lack)
    by_content = defaultdict(list)
    for video in videos:
        if facts[video.id].checksum:
            by_content[facts[video.id].checksum].append(video)
    twins = [group for group in by_content.values() if len(group) > 1] or same_files(videos)
    yield from leaks(twins)
    yield from several_names(twins)
    stored = {name: math.ceil(of.frames * share_kept(of.fps, fps)) for name, of in facts.items()}
    if short := [video for video in videos if 0 < stored[video.id] < min_frames]:
        named = _named(f"{video.id} ({stored[video.id]})" for video in short)
        rate = f" at {fps:g} a second" if fps else ""
        yield Finding(f"{_count(short)} fewer than {min_frames} frames{rate}: {named}", serious=False)
    folder = settings.root / "videos" if settings.rendered else settings.videos
    yield from in_the_folder(videos, folder)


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
            yield Finding(f"split {split} has not {train} train and {test} test videos of {_named(odd)}")


def labels(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """What is missing for an evaluation; without any label, the data set is meant for pretraining."""
    if not any(video.label for video in videos):
        yield Finding("no video has a label: the data set can be pretrained on, not evaluated", serious=False)
        return
    try:
        registry.check_labels(settings, videos)
    except DatasetError as error:
        yield Finding(f"{error.message}; {error.hint}")


def spellings(videos: Sequence[Video]) -> Iterator[Finding]:
    """Labels that look like one class, or like text in the wrong encoding."""
    alike = defaultdict(list)
    for label in sorted({video.label for video in videos if video.label}):
        alike[look_alike(label)].append(label)
        if label.isascii():
            continue
        with contextlib.suppress(UnicodeError):
            meant = label.encode("cp1252").decode()
            yield Finding(
                f"the label '{label}' was '{meant}' before its encoding was mistaken", serious=False
            )
        if "\N{REPLACEMENT CHARACTER}" in label:
            yield Finding(f"the label '{label}' has lost letters by a wrong encoding", serious=False)
    several = [" = ".join(map(repr, labels)) for labels in alike.values() if len(labels) > 1]
    if several:
        yield Finding(f"classes may be one in several spellings: {_named(several)}")


def pretrained(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Whether there are videos to pretrain on, by ``pretrain_split``."""
    for split in () if settings.pretrain_on else pretraining_splits(settings, videos):
        try:
            pretraining_videos(videos, split)
        except DatasetError as error:
            yield Finding(f"pretrain_split: {error.message}; {error.hint}")


def divided_groups(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Groups with videos on both sides of a split: the same person or scene is trained on and tested."""
    for split in evaluated_splits(settings, videos):
        trained = Counter(video.group for video in videos if video.splits.get(split) == TRAIN)
        tested = Counter(video.group for video in videos if video.splits.get(split) == TEST)
        both = sorted(trained.keys() & tested.keys())
        if both:
            named = _named(f"'{group}' ({trained[group]} train, {tested[group]} test)" for group in both)
            yield Finding(
                f"split {split}: {len(both):,} group{'s are' if len(both) > 1 else ' is'} in train and test, "
                f"{named}",
                serious=False,
            )


def untested_classes(settings: Any, videos: Sequence[Video]) -> Iterator[Finding]:
    """Folds that test some of the classes only: their accuracies cannot be compared with those of others."""
    labels = {video.label for video in videos if TEST in video.splits.values()}
    lacking = []
    for split in evaluated_splits(settings, videos):
        tested = {video.label for video in videos if video.splits.get(split) == TEST}
        if len(tested) < len(labels):
            lacking.append(f"{split} ({len(tested)} of {len(labels)})")
    if lacking:
        count = f"{len(lacking):,} fold{'s do' if len(lacking) > 1 else ' does'}"
        yield Finding(f"{count} not test every class: {_named(lacking)}", serious=False)


def unusable(videos: Sequence[Video], facts: Mapping[str, Facts], may_lack: float) -> Iterator[Finding]:
    """Videos without a file, or with one that cannot be decoded, or not whole."""
    missing = [video for video in videos if facts[video.id].status == MISSING]
    if missing:
        names = [str(video.path) for video in missing]
        names[:_EXAMPLES] = [with_likely_file(video.path) for video in missing[:_EXAMPLES]]
        yield Finding(
            f"{_count(missing)} no file: {_named(names)}", serious=len(missing) > may_lack * len(videos)
        )
    for word in (SKIPPED, REPAIRED):
        bad = [video for video in videos if facts[video.id].status.startswith(word)]
        if bad:
            reasons = _named(f"{v.path} ({facts[v.id].status.partition(': ')[2]})" for v in bad)
            yield Finding(
                f"{len(bad):,} video{'s' if len(bad) > 1 else ''} will be {word}: {reasons}", word == SKIPPED
            )


def leaks(twins: Sequence[Sequence[Video]]) -> Iterator[Finding]:
    """Splits that train on a video and test it.

    Args:
        twins: videos with the same content.
    """
    for split in splits_of(video for group in twins for video in group):
        found = []
        for group in twins:
            first = {video.splits.get(split): video.id for video in reversed(group)}
            if TRAIN in first and TEST in first:
                found.append(f"{first[TRAIN]} (train) is {first[TEST]} (test)")
        if found:
            yield Finding(f"split {split} leaks: the same content is in train and test, {_named(found)}")


def several_names(twins: Sequence[Sequence[Video]]) -> Iterator[Finding]:
    """Videos with the same content that leak nothing; worst where they have two labels."""
    rest = [group for group in twins if not any(leaks([group]))]
    if rest:
        named = _named(" = ".join(video.id for video in group) for group in rest)
        torn = any(len({video.label for video in group}) > 1 for group in rest)
        also = ", some of them under two labels" if torn else ""
        yield Finding(f"the same content has several names{also}: {named}", serious=torn)


def in_the_folder(videos: Sequence[Video], folder: Path) -> Iterator[Finding]:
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
    misplaced, unlisted = [], []
    for where, _, names in os.walk(folder):
        inside = _plain(os.path.basename(where))
        for name in names:
            path, owners = os.path.join(where, name), by_name.get(name, [])
            there = place(path) in listed
            # A file beside those of the list may have the name of one that is in its place.
            is_owned = len(owners) == 1 and (there or not os.path.lexists(owners[0].location))
            if is_owned and inside in labels and inside != _plain(owners[0].label):
                misplaced.append(f"{path} belongs to {owners[0].label}")
            elif not there and name.lower().endswith(VIDEO_SUFFIXES):
                unlisted.append(path)
    if misplaced:
        yield Finding(f"{len(misplaced):,} in the folder of another class: {_named(sorted(misplaced))}")
    if unlisted:
        yield Finding(f"{len(unlisted):,} files are in no list: {_named(sorted(unlisted))}", serious=False)


def _plain(label: str) -> str:
    return unicodedata.normalize("NFC", label).replace(" ", "_").lower()


def _count(videos: Sequence[object]) -> str:
    return f"{len(videos):,} video{'s have' if len(videos) > 1 else ' has'}"


def _named(examples: Iterable[str]) -> str:
    found = list(examples)
    more = f" and {len(found) - _EXAMPLES:,} more" if len(found) > _EXAMPLES else ""
    return ", ".join(found[:_EXAMPLES]) + more
