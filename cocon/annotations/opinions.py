"""Joins what several files and coders say: each once, a person before a model, and never two opinions."""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations

from cocon.annotations.annotation import NONE, Annotation, Export
from cocon.annotations.columns import to_type
from cocon.annotations.event_table import TABLE
from cocon.annotations.label_studio import LABEL_STUDIO
from cocon.annotations.observers import interleave
from cocon.errors import DatasetError
from cocon.text.words import listed, look_alike


def drop_predictions(exports: Sequence[Export]) -> Iterator[str]:
    """Empty uncorrected predictions of the recordings that another file is about; yields a sentence on each.

    Tasks that were imported into Label Studio go as a whole: its export lacks those that are still open.
    """
    about: dict[str, Export] = {}
    for export in sorted(exports, key=lambda export: (export.predicted, export.form == LABEL_STUDIO)):
        known = [video for video in export.watched if video in about] if export.predicted else []
        if known:
            other = about[known[0]]
            if export.form == other.form == LABEL_STUDIO and not other.predicted:
                known = list(export.watched)
            yield f"{export.place} has only predictions of {listed(known)}, and {other.place} takes its place"
            export.annotations = [each for each in export.annotations if each.video not in known]
            export.watched = {video: where for video, where in export.watched.items() if video not in known}
        about = dict.fromkeys(export.watched, export) | about


def joined(exports: Sequence[Export]) -> list[Annotation]:
    """All annotations, and one for each recording in which nothing happens.

    Raises:
        DatasetError: two files or coders mark one behaviour in the same stretch of a recording.
    """
    _check_one_opinion(exports)
    watched = {video: where for export in exports for video, where in export.watched.items()}
    found: list[Annotation] = []
    for export in exports:
        # A task may be open in one export and done in another.
        done = watched.keys() - export.watched.keys() if export.form == LABEL_STUDIO else set()
        own = [each for each in export.annotations if each.video not in done]
        if export.form != TABLE:  # two tiers or subjects may say the same
            own = sorted({each[:4]: each for each in reversed(own)}.values(), key=lambda each: each[:4])
        found += own
    told = {each.video for each in found if each.label or each[1:3] == (0, math.inf)}
    quiet = [
        Annotation(video, 0.0, math.inf, NONE, where) for video, where in watched.items() if video not in told
    ]
    return [*found, *quiet]


def _check_one_opinion(exports: Sequence[Export]) -> None:
    """Files and coders may share the behaviours, the subjects or the time of a recording."""
    opinions: dict[tuple[str, str], dict[tuple[int, str], list[Annotation]]] = defaultdict(dict)
    for number, export in enumerate(exports):
        for each in export.annotations:
            if each.label not in ("", NONE):
                opinions[each.video, each.label].setdefault(
                    (number, each.observation or each.observer), []
                ).append(each)
    for (video, label), by_source in opinions.items():
        for ((file, coder), one), ((other_file, other_coder), other) in combinations(by_source.items(), 2):
            if not _collide(one, other):
                continue
            who = f", by '{other_coder}' and by '{coder}'" * (file == other_file)
            raise DatasetError(
                f"{other[0].origin}: '{label}' in {video} is also marked in {one[0].origin}{who}",
                _way_out(one[0], other[0], exports[file].form, same_file=file == other_file),
            )


def _way_out(one: Annotation, other: Annotation, form: str, *, same_file: bool) -> str:
    if one.observer and look_alike(one.observer) == look_alike(other.observer):
        return f"keep one of the two: both are by '{one.observer}'"
    if one.observer and other.observer:
        return f"remove the overlap, or use only one of them there: {to_type('reference', one.observer)}"
    keep = "keep one of the two; if they are of two observers, "
    if not same_file:
        return keep + "put them into the folders observer_1 and observer_2"
    if form.startswith("BORIS"):
        return keep + f"add {to_type('observer', 'Observation id')}"
    return keep + "name both" if form == TABLE else "keep the annotations of one of the two"


def _collide(one: Sequence[Annotation], other: Sequence[Annotation]) -> bool:
    subjects = [{each.subject for each in events} for events in (one, other)]
    if subjects[0].isdisjoint(subjects[1]) and "" not in subjects[0] | subjects[1]:
        return False
    return interleave(one, other)
