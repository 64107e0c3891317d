"""Lets a file that is listed under several names have the same labels under all, and count once.

The manifest marks such copies, and keeps their roles. Classifiers and tests leave them out.
Videos that only look the same are a matter of the audit, see :mod:`cocon.datasets.copies`.
"""

import logging
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace

from cocon.datasets.identity import fingerprint_of
from cocon.datasets.label_sets import NONE, cell_of, labels_in
from cocon.datasets.manifest import TEST, TRAIN, Facts, Video, glance
from cocon.grouping import grouped
from cocon.text.terminal import printable
from cocon.text.words import counted, listed
from cocon.video import Footage

log = logging.getLogger(__name__)

_NAMED = 3


def with_copies_marked(
    videos: Sequence[Video], facts: Mapping[str, Facts], *, several: bool = False
) -> list[Video]:
    """Return the videos with their ``copy_of``. Only files that share their size in ``facts`` are read.

    If a clip may have ``several`` labels, each copy gets those of all.
    """
    size_counts = Counter(fact.size for fact in facts.values() if fact.size)
    first_by_content: dict[object, str] = {}
    marked = []
    for video in videos:
        size = facts.get(video.id, Facts()).size
        first = video.id
        if size_counts[size] > 1:
            content = size, fingerprint_of(video.path), Footage.of(video.path).region, video.span
            first = first_by_content.setdefault(content, video.id)
        marked.append(video if first == video.id else replace(video, copy_of=first))
    return _with_labels_of_copies(marked) if several else marked


def _with_labels_of_copies(videos: Sequence[Video]) -> list[Video]:
    joined: dict[str, str] = {}
    for copies in _contradicted(videos).values():
        cells = [video.label for video in copies]
        if NONE not in cells:  # that remains a contradiction
            joined |= dict.fromkeys((video.id for video in copies), cell_of(labels_in(*cells)))
    return [replace(video, label=joined[video.id]) if video.id in joined else video for video in videos]


def original_of(video: Video) -> str:
    """Return the id that a video of a manifest shares with its copies."""
    return video.copy_of or video.id


def counted_once(chosen: Sequence[Video], manifest: Sequence[Video]) -> list[Video]:
    """Return the first video of each file among the ``chosen``, unless the manifest gives it several labels.

    If that would leave no two classes to tell apart, all are returned, and :func:`notes_on_copies` says so.
    """
    if not any(video.copy_of for video in manifest) or _needs_contradicted(manifest):
        return list(chosen)
    contradicted = _contradicted(manifest)
    return [
        copies[0] for original, copies in grouped(chosen, original_of).items() if original not in contradicted
    ]


def labels_counted_once(
    videos: Sequence[Video], labels: Sequence[str | None], *, several: bool
) -> list[str | None]:
    """Return the true labels of new videos, with None for the copies that :func:`counted_once` leaves out.

    If a clip may have ``several`` labels, the first of equal files gets those of all.
    """
    labelled = [
        replace(video, id=str(number), label=label, splits={"1": TEST})
        for number, (video, label) in enumerate(zip(videos, labels, strict=True))
        if label
    ]
    marked = with_copies_marked(
        labelled, {video.id: glance(video.path) for video in labelled}, several=several
    )
    kept = {int(video.id): video.label for video in counted_once(marked, marked)}
    if left_out := [videos[int(video.id)].id for video in marked if int(video.id) not in kept]:
        names = printable(listed(left_out, _NAMED))
        log.info("equal files count once, or not at all if their labels differ, which leaves out %s", names)
    return [kept.get(number) for number in range(len(videos))]


def left_out_copies(manifest: Sequence[Video]) -> tuple[list[Video], list[Video]]:
    """Return the videos that are left out for their different labels, and those that repeat another one."""
    if _needs_contradicted(manifest):
        return [], []
    contradicted = _contradicted(manifest)
    repeated = []
    for original, copies in grouped(_used(manifest), original_of).items():
        roles = [video.splits for video in copies]
        if original not in contradicted:
            repeated += [video for number, video in enumerate(copies) if video.splits in roles[:number]]
    return [video for copies in contradicted.values() for video in copies], repeated


def notes_on_copies(manifest: Sequence[Video]) -> list[str]:
    """Return a sentence on the files that have several labels, and one on other labelled copies, if any."""
    notes = []
    contradicted = _contradicted(manifest)
    if contradicted:
        examples = [" = ".join(video.id for video in copies[:_NAMED]) for copies in contradicted.values()]
        consequence = "They are used for neither training nor testing."
        if _needs_contradicted(manifest):
            consequence = "Too few other clips are left to do without them, so the result means little."
        advice = "Keep one copy; or, if a clip may have several labels, add --column 'separator=;'."
        if any(video.label == NONE for copies in contradicted.values() for video in copies):
            advice = "Keep the copy whose label is right."
        notes.append(
            f"Copies of {counted(len(contradicted), 'file')} have different labels: "
            f"{listed(examples, _NAMED, quoted=False)}. {consequence} {advice}"
        )
    _, repeated = left_out_copies(manifest)
    if repeated:
        notes.append(
            f"Copies count once, which leaves out {counted(len(repeated), 'clip')}: "
            f"{listed((video.id for video in repeated), _NAMED, quoted=False)}."
        )
    if notes:
        notes[-1] += " The column copy_of in manifest.csv marks all copies."
    return list(map(printable, notes))


def _used(manifest: Sequence[Video]) -> list[Video]:
    return [video for video in manifest if video.label and any(video.splits.values())]


def _contradicted(manifest: Sequence[Video]) -> dict[str, list[Video]]:
    """Return the videos of each file that has several labels."""
    return {
        original: copies
        for original, copies in grouped(_used(manifest), original_of).items()
        if len({video.label for video in copies}) > 1
    }


def _needs_contradicted(manifest: Sequence[Video]) -> bool:
    """Return whether a split would lose its test, or all classes but one, with the contradicted files."""
    contradicted = _contradicted(manifest)
    classes_left: dict[tuple[str, str], set[str]] = {}
    for video in _used(manifest) if contradicted else ():
        for split_and_role in video.splits.items():
            classes = classes_left.setdefault(split_and_role, set())
            if original_of(video) not in contradicted:
                classes.add(video.label)
    needed = {TRAIN: 2, TEST: 1}
    return any(len(classes) < needed.get(role, 0) for (_, role), classes in classes_left.items())
