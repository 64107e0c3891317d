"""Merges the annotations of several files, and refuses conflicts."""

from collections import defaultdict
from collections.abc import Sequence
from itertools import combinations

from cocon.errors import DatasetError
from cocon.own.tables.columns import to_type
from cocon.text.words import look_alike
from cocon.timelines.annotations.annotation import NONE, Annotation, Export, without_events
from cocon.timelines.annotations.event_table import TABLE
from cocon.timelines.annotations.label_studio import LABEL_STUDIO
from cocon.timelines.annotations.observers import interleave


def joined(exports: Sequence[Export]) -> list[Annotation]:
    """Return all annotations, with one more for each recording in which nothing happens.

    Raises:
        DatasetError: two files or coders mark one behaviour in the same stretch of a recording.
    """
    _check_one_opinion(exports)
    watched = {video: where for export in exports for video, where in export.watched.items()}
    merged: list[Annotation] = []
    for export in exports:
        # A task may be open in one export and done in another.
        done_elsewhere = watched.keys() - export.watched.keys() if export.form == LABEL_STUDIO else set()
        events = [event for event in export.annotations if event.video not in done_elsewhere]
        if export.form != TABLE:  # two tiers or subjects may say the same
            unique = {(event.video, event.start, event.end, event.label): event for event in reversed(events)}
            events = [unique[key] for key in sorted(unique)]
        merged += events
    return merged + without_events(watched, merged)


def _check_one_opinion(exports: Sequence[Export]) -> None:
    """Raise DatasetError if two files or coders mark one behaviour of one subject in the same stretch."""
    opinions: dict[tuple[str, str], dict[tuple[int, str], list[Annotation]]] = defaultdict(dict)
    for number, export in enumerate(exports):
        for event in export.annotations:
            if event.label not in ("", NONE):
                source = number, event.observation or event.observer
                opinions[event.video, event.label].setdefault(source, []).append(event)
    for (video, label), by_source in opinions.items():
        for ((file, coder), one), ((other_file, other_coder), other) in combinations(by_source.items(), 2):
            # One table may have begun as a copy of the other.
            if TABLE in (exports[file].form, exports[other_file].form) and not (
                one[0].observer or other[0].observer
            ):
                rest_of_one = _without_copies(one, other)
                other = _without_copies(other, one)
                one = rest_of_one
            if not _collide(one, other):
                continue
            who = f", by '{other_coder}' and by '{coder}'" if file == other_file else ""
            raise DatasetError(
                f"{other[0].origin}: '{label}' in {video} is also marked in {one[0].origin}{who}",
                _way_out(one[0], other[0], exports[file].form, same_file=file == other_file),
            )


def _without_copies(events: Sequence[Annotation], originals: Sequence[Annotation]) -> list[Annotation]:
    known = {event[:4] for event in originals}
    return [event for event in events if event[:4] not in known]


def _way_out(one: Annotation, other: Annotation, form: str, *, same_file: bool) -> str:
    """Return the hint for two conflicting annotations."""
    if one.observer and look_alike(one.observer) == look_alike(other.observer):
        return f"keep one of the two: both are by '{one.observer}'"
    if one.observer and other.observer:
        return f"remove the overlap, or use only one of them there: {to_type('reference', one.observer)}"
    keep = "keep one of the two; if they are from two observers, "
    if not same_file:
        return keep + "put them into the folders observer_1 and observer_2"
    if form.startswith("BORIS"):
        return keep + f"add {to_type('observer', 'Observation id')}"
    return keep + "name both" if form == TABLE else "keep the annotations of one of the two"


def _collide(one: Sequence[Annotation], other: Sequence[Annotation]) -> bool:
    """Return whether two lists of events may be about the same subject at the same time."""
    subjects = [{event.subject for event in events} for events in (one, other)]
    if subjects[0].isdisjoint(subjects[1]) and "" not in subjects[0] | subjects[1]:
        return False
    return bool(one and other) and interleave(one, other)
