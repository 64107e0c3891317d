"""The protocol ``segmentation``: compares features by the frame accuracy of a quick classifier of timelines.

The probe is the model's classifier with fewer time steps, landmarks and components.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cocon.datasets.chunks import CHUNK, range_id
from cocon.evaluation.intervals import PART
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.fit import PROBE
from cocon.timelines.classifier.intervals import holding
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.metrics import FRAME, frames_in
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.recordings.events import NONE, Event
from cocon.video import Span

#: one frame in so many is kept, two a second: neighbours say the same
_EVERY = 5


@dataclass(frozen=True)
class FrameScores(ClassScores):
    """Scores with a row for each frame. Its class is all that happens at once, and a score is 0 or 1.

    Attributes:
        groups: the group of each frame, by id. If there is only one, its recordings or chunks stand in.
    """

    groups: Mapping[str, str]


def evaluate(task: Task, rows: Sequence[Event], features: Mapping[str, StepFeatures]) -> FrameScores:
    """Predict the table's test rows; without an event among them, each fold from the others.

    Args:
        task: names the result.
        rows: all annotated time.
        features: the features of all time steps, by view.

    Raises:
        DatasetError: there is no event to learn from.
    """
    held_out = HeldOut.of(rows, features)
    tested = held_out.tested
    prediction = held_out.predicted(PROBE)
    frames_N = frames_in(tested.known_K2)[::_EVERY]
    true = _happening(tested, tested.events, frames_N)
    predicted = _happening(tested, prediction.events, frames_N)
    classes_C, numbers_M = np.unique(true + predicted, return_inverse=True)
    labels_N, predicted_N = np.split(numbers_M, 2)
    recordings = [tested.recording_at(time) for time in frames_N]
    starts_N = frames_N - [tested.offsets[recording] for recording in recordings]
    chunks = [f"{name}@{start // CHUNK}" for name, start in zip(recordings, starts_N, strict=True)]
    group_of = {row.recording: row.group for row in rows}
    groups = [group_of[name] for name in recordings]
    if len(set(groups)) == 1:
        # Neighbouring frames are far from independent, so the interval takes the largest parts instead.
        parts = recordings if len(set(recordings)) > 1 else chunks
        groups = [f"{PART}{part}" for part in parts]
    ids = [
        range_id(name, Span(at, at + _EVERY * FRAME)) for name, at in zip(recordings, starts_N, strict=True)
    ]
    return FrameScores(
        task,
        ids,
        tuple(classes_C.tolist()),
        labels_N,
        np.eye(len(classes_C), dtype=np.float32)[predicted_N],
        listed=len(frames_N),
        chance=float(np.bincount(labels_N).max() / len(labels_N)),
        groups=dict(zip(ids, groups, strict=True)),
    )


def _happening(data: Annotated, events: Sequence[np.ndarray], frames_N: np.ndarray) -> list[str]:
    """Return the classes at each frame, joined as in a table's cell; a point lasts one frame."""
    margins_C2 = np.outer(data.points, [-0.5, 0.5]) * _EVERY * FRAME
    active_CN = [holding(e_E2 + m_2, frames_N) >= 0 for e_E2, m_2 in zip(events, margins_C2, strict=True)]
    return [";".join(np.array(data.classes)[active_C]) or NONE for active_C in np.transpose(active_CN)]
