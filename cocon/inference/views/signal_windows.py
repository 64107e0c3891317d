"""The tracks and sensors of recordings as windows, which search and embeddings compare."""

import math
from collections.abc import Generator, Iterator, Sequence
from dataclasses import replace
from itertools import groupby

import numpy as np

from cocon.config.schema import Clip
from cocon.data.windows import eval_windows
from cocon.datasets.manifest import OK, SKIPPED, Video
from cocon.errors import DatasetError
from cocon.inference.views.observed import MeasuredSignal, ObservedModel, about_file
from cocon.inference.views.reference import Reference
from cocon.inference.views.times import frame_times, window_times
from cocon.inference.views.windows import Windows
from cocon.registry.views import view_named
from cocon.shards.ranges import range_of
from cocon.shards.signals import SignalShard
from cocon.text.words import joined_clauses
from cocon.timelines.features.observed import observed_features, times_of_steps
from cocon.video import Span

#: The time steps of so many windows are encoded together. Those of a whole day would fill the memory.
_WINDOWS_AT_ONCE = 1000


def windows_of_files(
    model: ObservedModel, videos: Sequence[Video], views: Sequence[str], clip: Clip, reference: Reference
) -> Generator[Windows, None, None]:
    """Yield the windows of new recordings, or of ranges of them. An unreadable file gets a reason.

    Args:
        model: the measures and the encoders of one tracker or sensor.
        videos: the recordings or ranges, which all have a file of it.
        views: some of its views, such as ``imu.static``.
        clip: the length of a window, in which time steps count as frames.
        reference: the training data, with which the files are compared.
    """
    name = view_named(views[0]).origin
    for file, ranges in groupby(videos, lambda video: video.signals[name]):
        try:
            measured = MeasuredSignal(model, file.read(), file.path)
        except DatasetError as error:
            yield from (Windows(video.id, SKIPPED, error.message) for video in ranges)
            continue
        doubts = list(about_file(name, file, model.measures))
        doubts += measured.differences(name, reference)
        for video in ranges:
            windows = _windows(measured, video.id, video.span or Span(0, math.inf), views, clip)
            yield replace(windows, reason=joined_clauses(windows.reason, *doubts))


def windows_of_shard(
    model: ObservedModel, shard: SignalShard, ids: Sequence[str], views: Sequence[str], clip: Clip
) -> Iterator[Windows]:
    """Yield the windows of stored recordings or ranges, as :func:`windows_of_files` does.

    A recording is measured as a whole, so its ranges should follow each other among the ``ids``.
    """
    for recording, ranges in groupby(ids, lambda video: range_of(video)[0]):
        if recording not in shard.videos:
            yield from (Windows(video, SKIPPED, "it has no file") for video in ranges)
            continue
        measured = MeasuredSignal(model, shard.signal(recording), shard.path)
        for video in ranges:
            _, start, end = range_of(video)
            yield _windows(measured, video, Span(start, end), views, clip)


def _windows(
    measured: MeasuredSignal, video_id: str, wanted: Span, views: Sequence[str], clip: Clip
) -> Windows:
    """Return the windows of those wanted seconds that the samples cover."""
    first_sample, last_sample = np.asarray(measured.signal.times_N)[[0, -1]]
    covered = Span(max(wanted.start, first_sample), min(wanted.end, last_sample))
    absent = Windows(video_id, SKIPPED, "it has no values in that time")
    if covered.end <= covered.start:
        return absent
    step = measured.model.measures.step
    frames_F2 = frame_times(times_of_steps(covered, step))
    steps_F = np.rint(frames_F2[:, 0] / step).astype(int)
    ends_W2 = np.array([steps_F[window[[0, -1]]] for window in eval_windows(len(steps_F), clip)])
    batches = np.array_split(ends_W2, math.ceil(len(ends_W2) / _WINDOWS_AT_ONCE))
    features = {view: np.concatenate([_means(measured, view, batch) for batch in batches]) for view in views}
    if np.isnan(features[views[0]]).all():
        return absent
    return Windows(video_id, OK, "", frames_F2, window_times(frames_F2, clip), features)


def _means(measured: MeasuredSignal, view: str, ends_W2: np.ndarray) -> np.ndarray:
    """Return the mean features from each first to each last time step, (W, D); NaN if all are absent."""
    steps_T = np.arange(ends_W2.min(), ends_W2.max() + 1)
    x_TD = observed_features(view, measured.parts, steps_T, measured.model.encoders.get(view, ()))
    means_WD = np.full((len(ends_W2), x_TD.shape[1]), np.nan, np.float32)
    for window, (first, last) in enumerate(ends_W2 - steps_T[0]):
        x_SD = x_TD[first : last + 1]
        is_present_S = ~np.isnan(x_SD[:, 0])
        if is_present_S.any():
            means_WD[window] = x_SD[is_present_S].mean(0)
    return means_WD
