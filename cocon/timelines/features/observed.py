"""The features of every time step of tracks or of a sensor. They need no torch."""

import math
from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby

import numpy as np

from cocon.data.observed import encoder_input
from cocon.errors import ConfigError
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.views import SWAY
from cocon.shards.ranges import chunk_of
from cocon.shards.signals import SignalShard
from cocon.signals.measures import Measures
from cocon.signals.sampling import Parts
from cocon.signals.sway import sway
from cocon.timelines.features.components import Projection, StepFeatures
from cocon.video import Span

#: The weights of the static, dynamic and particular measures. Places should count where the labels select
#: them, and hardly in the principal components: at full weight they cost mice in 3D 0.7 points of accuracy.
_WEIGHTS = 1, 1, 0.2

Layers = Sequence[np.ndarray]
"""An encoder, see :meth:`cocon.models.tcn.Tcn.arrays`; none for the view of the measures themselves."""


def features_of_view(
    view: str, measures: Measures, parts: Parts, steps_N: np.ndarray, layers: Layers
) -> np.ndarray:
    """Return the features of any view of a source, float32 (N, D); see :func:`observed_features`.

    Args:
        view: its name, as ``imu.static`` or ``imu.sway``.
        measures: how the source is measured.
        parts: the measures of the whole recording.
        steps_N: the numbers of consecutive time steps.
        layers: the weights of the view's encoder, if it has one.

    Raises:
        ConfigError: the view is the sway of keypoints.
    """
    if not view.endswith(SWAY):
        return observed_features(view, parts, steps_N, layers)
    if measures.layout.dimensions > 1:
        raise ConfigError(
            f"{view} needs a sensor, and these files have keypoints", "remove it from extra_views"
        )
    return sway(measures, parts.static, steps_N)


def observed_features(view: str, parts: Parts, steps_N: np.ndarray, layers: Layers) -> np.ndarray:
    """Return the features of consecutive time steps, float32 (N, D); NaN where the view is absent.

    Args:
        view: its name, as ``tracks.static``.
        parts: the measures of the whole recording, which are continued by their last step.
        steps_N: the numbers of the steps.
        layers: the weights of the view's encoder, each with its bias as the last row.
    """
    if not layers:
        return np.hstack([x_TC.take(steps_N, 0, mode="clip") for x_TC in parts], dtype=np.float32)
    near_L = np.arange(steps_N[0], steps_N[-1] + TCN_STEPS) - TCN_STEPS // 2
    near = Parts(*(x_TC.take(near_L, 0, mode="clip") for x_TC in parts))
    x_LC = encoder_input(near, view).astype(np.float32)
    for number, weight in enumerate(layers):
        dilation = 1 << number
        x_LC = np.hstack([x_LC[: -2 * dilation], x_LC[dilation:-dilation], x_LC[2 * dilation :]])
        x_LC = (x_LC @ weight[:-1] + weight[-1]).clip(0)
    absent_N1 = np.isnan(parts.static[:, :1].take(steps_N, 0, mode="clip"))
    return np.where(absent_N1, np.nan, x_LC[steps_N - steps_N[0]])


def times_of_steps(span: Span, step: float) -> np.ndarray:
    """Return the seconds at which the T >= 1 time steps of a span begin, and its end, (T + 1,)."""
    first, stop = (math.ceil(time / step - 0.01) for time in span)
    return np.append(step * np.arange(first, stop), span.end) if stop > first else np.array(span)


def stored_features(
    view: str, shard: SignalShard, chunks: Sequence[str], fit_on: Sequence[str], layers: Layers
) -> StepFeatures:
    """Return the projected features of chunks of stored recordings.

    Args:
        view: its name, such as ``tracks.static``.
        shard: holds the samples.
        chunks: the ids of the chunks.
        fit_on: the chunks on which the principal components are fitted.
        layers: the weights of the view's encoder; none for the measures themselves.
    """
    step = shard.measures.step
    times = {}
    features = {}
    for recording, recording_chunks in groupby(
        sorted(chunks, key=chunk_of), lambda chunk: chunk_of(chunk)[0]
    ):
        parts = shard.measures(shard.signal(recording))
        recording_end = shard.times(recording)[-1]
        for chunk in recording_chunks:
            _, start, end = chunk_of(chunk)
            times[chunk] = times_of_steps(Span(start, max(start, min(end, recording_end))), step)
            steps_T = np.rint(times[chunk][:-1] / step).astype(int)
            x_TD = features_of_view(view, shard.measures, parts, steps_T, layers)
            features[chunk] = x_TD.astype(np.float16)

    def of_chunk(chunk: str) -> np.ndarray:
        return features[chunk].astype(np.float32)

    if layers or view.endswith(SWAY):
        return replace(
            StepFeatures.compute(times, of_chunk, fit_on, standardise=False, may_lack=True), step=step
        )
    projection = Projection.keeping(np.repeat(_WEIGHTS, [*map(len, shard.measures.means)]))
    return StepFeatures(times, {chunk: projection(of_chunk(chunk)) for chunk in times}, projection, step=step)
