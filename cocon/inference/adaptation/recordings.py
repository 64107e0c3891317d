"""Adapts a model of recordings: the features of each view are centred on those of the new camera.

Axes: N time steps, D features, K principal components.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cocon.classifiers.clips.domain_shift import recentred
from cocon.classifiers.clips.novelty import MAX_Z_SCORE
from cocon.classifiers.clips.scaling import Scaler
from cocon.datasets.chunks import chunks_of, extent_of
from cocon.datasets.manifest import Video
from cocon.files import fingerprint
from cocon.inference.events import EventSegmenter
from cocon.inference.views.chunked_windows import concatenated
from cocon.inference.views.kept_chunks import CHUNKS_AT_ONCE, KeptChunks
from cocon.timelines.features.components import COMPONENTS, Projection
from cocon.timelines.features.sources import VIDEO, by_source
from cocon.training.class_similarity import unit_rows

#: Of more footage, a sample of so many chunks is read, and about so many of their time steps are kept.
_MAX_CHUNKS = 50
_MAX_STEPS = 4000
#: New persons at UR Fall's side camera have a :func:`shift_of_place` of 0.06, and the one above 0.26 or more.
SHIFT_AT_HOME = 0.2


@dataclass(frozen=True)
class NewSteps:
    """A sample of the time steps that a model is adapted to.

    Attributes:
        features: float32 (N, D) by view.
        chunks: the chunks that were read.
        seconds: how long a subject is seen in them.
        reasons: what is wrong with each of these chunks, by id.
        unreadable: why each of the others cannot be read, by id.
    """

    features: dict[str, np.ndarray]
    chunks: list[Video]
    seconds: float
    reasons: dict[str, str]
    unreadable: dict[str, str]


def adaptable(projections: Mapping[str, Projection]) -> dict[str, Projection]:
    """Return the projections of the video's views, without those of measurements whose level matters."""
    views = by_source(projections).get(VIDEO, ())
    return {view: projections[view] for view in views if len(projections[view].axes_DK) >= COMPONENTS}


def read_steps(segmenter: EventSegmenter, videos: Sequence[Video], kept: KeptChunks) -> NewSteps:
    """Return the time steps of some recordings that show a subject. Finished chunks stay in ``kept``."""
    chunks = [chunk for video in videos for chunk in chunks_of(video, extent_of(video.path))]
    chunks = sorted(chunks, key=lambda chunk: fingerprint([chunk.path.name, chunk.span]))[:_MAX_CHUNKS]
    pending = [chunk for chunk in chunks if chunk not in kept]
    unreadable = {}
    for chunk, encoded in zip(pending, segmenter.features_of_subject(pending, CHUNKS_AT_ONCE), strict=True):
        if encoded.arrays:
            kept[chunk] = encoded
        else:
            unreadable[chunk.id] = encoded.reason

    samples = []
    reasons = {}
    seconds = 0.0
    readable = [chunk for chunk in chunks if chunk.id not in unreadable]
    for chunk in readable:
        features, reasons[chunk.id] = kept[chunk]
        step_count = len(next(iter(features.values())))
        seconds += step_count * segmenter.classifier.step
        stride = max(1, math.ceil(step_count * len(chunks) / _MAX_STEPS))
        samples.append({view: x_ND[::stride].copy() for view, x_ND in features.items()})
    return NewSteps(concatenated(*samples), readable, seconds, reasons, unreadable)


def shift_of_place(projection: Projection, x_ND: np.ndarray) -> float:
    """Return the mean squared shift of a feature, in the training's variances, outside its principal axes.

    Another mix of behaviours moves the mean along these axes, and another place also across them.
    """
    z_ND = Scaler(projection.mean_D, projection.scale_D).standard(x_ND)
    shift_D = z_ND.clip(-MAX_Z_SCORE, MAX_Z_SCORE).mean(0)
    axes_KD = unit_rows(projection.axes_DK.T)
    return float(np.square(shift_D - (axes_KD @ shift_D) @ axes_KD).mean())


def recentred_arrays(arrays: Mapping[str, np.ndarray], x: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    """Return the arrays of a classifier's file, centred on some views' features (N, D)."""
    changed = dict(arrays)
    for view, x_ND in x.items():
        mean_key = f"{view}.mean_D"
        scale_key = f"{view}.scale_D"
        if mean_key in arrays:
            scaler = recentred(Scaler(arrays[mean_key], arrays[scale_key]), x_ND, np.ones(len(x_ND)))
            changed[mean_key] = scaler.mean_D.astype(np.float32)
            changed[scale_key] = scaler.scale_D.astype(np.float32)
    return changed
