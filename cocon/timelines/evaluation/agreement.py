"""How well observers agree: a second opinion is scored against the first as a model's timeline is."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from cocon.config.schema import FolderDataset
from cocon.own.partners.observed import with_own_files
from cocon.text.words import look_alike
from cocon.timelines.annotations.read import Reading
from cocon.timelines.classifier.annotated import Annotated, Stretch
from cocon.timelines.classifier.intervals import are_points, holding, merged, within
from cocon.timelines.evaluation.metrics import FRAME, figures_of, frames_in
from cocon.timelines.evaluation.result import Agreement
from cocon.timelines.recordings.background import events_of, watched_parts
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.readings import annotations_of
from cocon.timelines.recordings.recording import recordings_of
from cocon.timelines.recordings.rows import read_table

_Pair = tuple[list[Event], list[Event]]
"""The rows of one recording: those that are learned from, and a second opinion."""


def agreement_of(settings: FolderDataset, frame: float) -> Agreement | None:
    """Return how well the observers of a data set's table agree; None if no time was watched twice.

    ``frame`` is the seconds from one frame of the videos to the next.

    Raises:
        DatasetError: the table has a fault, with its line.
    """
    with with_own_files(settings):
        reading = annotations_of(settings)
        if not reading:
            return None
        pairs = list(_pairs(settings, reading))
    if not pairs:
        return None
    truth, found = _on_one_clock(pairs)
    if not (truth.stretches and truth.classes):
        return None
    frames_N = frames_in(truth.known_K2)
    return Agreement(
        references=tuple(dict.fromkeys(opinion.reference for opinion in reading.second_opinions)),
        observers=tuple(dict.fromkeys(opinion.observer for opinion in reading.second_opinions)),
        recordings=len({learned[0].recording for learned, _ in pairs}),
        figures=figures_of(truth, found, np.zeros((len(frames_N), len(found))), frame),
        kappa=tuple(
            None if point else _kappa(holding(true_E2, frames_N) >= 0, holding(found_F2, frames_N) >= 0)
            for point, true_E2, found_F2 in zip(truth.points, truth.events, found, strict=True)
        ),
    )


def _pairs(settings: FolderDataset, reading: Reading) -> Iterator[_Pair]:
    """Yield both opinions on each recording that two observers have scored."""
    # A second observer often scores only a part. Within it, what is not marked was missed.
    second_settings = settings.model_copy(update={"unmarked": "auto"})
    unwatched = [row for row in reading.annotations if not (row.label or row.observer)]
    for opinion in reading.second_opinions:
        learned = _watched(settings, replace(reading, annotations=[*opinion.learned, *unwatched]))
        compared = _watched(second_settings, replace(reading, annotations=opinion.compared))
        yield from ((rows, compared[name]) for name, rows in learned.items() if rows and compared.get(name))


def _watched(settings: FolderDataset, reading: Reading) -> dict[str, list[Event]]:
    """Return the events and the background of some annotations, by recording."""
    recordings = recordings_of(settings, read_table(settings, reading=reading).rows)
    parts = watched_parts(settings, recordings)
    return {name: events_of(recordings[name], part, [], settings.first_split) for name, part in parts.items()}


def _on_one_clock(pairs: Sequence[_Pair]) -> tuple[Annotated, list[np.ndarray]]:
    """Return the first opinions where both have watched, and the second's events (E, 2) by class."""
    spellings: dict[str, str] = {}

    def renamed(row: Event, pair: int) -> Event:
        """Make each pair a recording of its own, and give each class the first spelling that was seen."""
        label = spellings.setdefault(look_alike(row.label), row.label)
        return row._replace(recording=str(pair), label=label)

    learned = [renamed(row, number) for number, (rows, _) in enumerate(pairs) for row in rows]
    compared = [renamed(row, number) for number, (_, rows) in enumerate(pairs) for row in rows]
    classes = sorted(set(spellings.values()) - {NONE})
    clock = Annotated.of([*learned, *compared], {}, classes, folds=False)

    def times(rows: Sequence[Event], gap: float = 1e-6) -> np.ndarray:
        return merged(
            np.array([np.add((row.start, row.end), clock.offsets[row.recording]) for row in rows]), gap
        )

    def by_class(rows: Sequence[Event]) -> list[np.ndarray]:
        return [times([row for row in rows if row.label == label]) for label in classes]

    true = by_class(learned)
    found = by_class(compared)
    both_K2 = within(times(learned, FRAME), times(compared, FRAME))
    points = tuple(are_points(t_E2 if len(t_E2) else f_F2) for t_E2, f_F2 in zip(true, found, strict=True))
    stretches = [Stretch(start, end, 0) for start, end in both_K2 if end > start]
    return replace(clock, events=true, points=points).part(stretches), found


def _kappa(one_N: np.ndarray, other_N: np.ndarray) -> float | None:
    """Return Cohen's kappa (1960) of two rows of flags; None if they could not disagree by chance."""
    by_chance = one_N.mean() * (1 - other_N.mean()) + other_N.mean() * (1 - one_N.mean())
    return float(1 - (one_N != other_N).mean() / by_chance) if by_chance else None
