"""Describes a clip in one view by a few plain numbers, which a mistake changes more than an action does."""

import math
import warnings
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from cocon.data.framing import main_persons
from cocon.shards import ShardSet
from cocon.shards.codecs import without_numba
from cocon.signals.body import length, sure_points
from cocon.signals.keypoints import Keypoints
from cocon.signals.layout import Layout
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal
from cocon.signals.trajectory import vectors_of
from cocon.student.features import Pictures
from cocon.text.words import listed
from cocon.video.borders import picture_in

#: A video is described by so many frames, and its signature has so many pixels on a side.
_FRAMES = 3
_THUMBNAIL = 4
#: Movement is measured among so many frames, at a side (px) that is small enough to average noise away.
_MOVEMENT_FRAMES = 6
_MOVEMENT_SIDE = 32
#: Persons are counted at this quantile of the frames, since the detector often misses a second one.
_PERSON_QUANTILE = 0.85
#: A longer signal is described by excerpts of about so many seconds, and by at most so many of them.
_EXCERPT_SECONDS = 10.0
_EXCERPTS = 50


class Traits(NamedTuple):
    """The description of a clip, or of an excerpt of a recording, in one view.

    Attributes:
        values: by kind and subject, such as ``("magnitude", "'acc_x'")``. NaN if one cannot be measured.
        signature: a vector by which the camera or the sensor is told from others of its kind.
    """

    values: dict[tuple[str, str], float]
    signature: np.ndarray


@without_numba()
def picture_traits(pictures: Pictures) -> Traits:
    """Return the traits of a video's stored frames.

    Brightness, contrast, colour and hues are in levels from 0 to 255; hues are the colour without a tint of
    the whole frame. Bars and side bars are the shares of the area and of the width that borders cover.
    """
    middles_T = (np.arange(_FRAMES) + 0.5) * pictures.frames / _FRAMES
    frames_THWC = pictures.read(middles_T.astype(int))
    x_THWC = frames_THWC.astype(np.float32)
    _, height, width, channels = x_THWC.shape
    grey_THW1 = np.einsum("thwc->thw", x_THWC)[..., None] / channels  # several times as fast as mean(3)
    colour_THWC = x_THWC - grey_THW1
    picture = picture_in(frames_THWC, check_all=False) if channels == 3 else None
    values = {
        ("brightness", ""): float(grey_THW1.mean()),
        ("contrast", ""): float(grey_THW1.std((1, 2, 3)).max()),
        ("colour", ""): float(colour_THWC.std()),
        ("hues", ""): float(colour_THWC[:, ::2, ::2].std((1, 2)).mean()),
        ("bars", ""): 1 - picture.width * picture.height / (width * height) if picture else 0.0,
        ("side bars", ""): 1 - picture.width / width if picture else 0.0,
    }
    thumbnail_HWC = cv2.resize(x_THWC.mean(0), (_THUMBNAIL, _THUMBNAIL), interpolation=cv2.INTER_AREA)
    return Traits(values, thumbnail_HWC.ravel())


@without_numba()
def clip_traits(pictures: Pictures, aspect: float) -> Traits:
    """Return :func:`picture_traits`, and those that only matter for a clip that is labelled as a whole.

    Args:
        pictures: its stored frames. Their movement is the largest change at any place, from 0 to 255.
        aspect: the width of the video over its height.
    """
    traits = picture_traits(pictures)
    if not traits.values["bars", ""]:  # with them, the frame has another shape than the picture
        traits.values["aspect", ""] = aspect
    if pictures.frames > 1:
        numbers_T = np.linspace(0, pictures.frames - 1, _MOVEMENT_FRAMES).astype(int)
        size = (_MOVEMENT_SIDE, _MOVEMENT_SIDE)
        small = [cv2.resize(frame, size, interpolation=cv2.INTER_AREA) for frame in pictures.read(numbers_T)]
        traits.values["movement", ""] = float(np.ptp(np.stack(small), axis=0).max())
    return traits


def person_count(poses: ShardSet, video_id: str) -> int:
    """Return how many persons a video shows at once, without the bystanders that crops ignore."""
    row = poses.videos[video_id]
    counts = [
        len(main_persons(points_PJ3, row.width / row.height)) for points_PJ3 in poses.keypoints(video_id)
    ]
    return int(np.quantile(counts, _PERSON_QUANTILE, method="lower"))


def signal_traits(signal: Signal, measures: Measures) -> list[Traits]:
    """Return the traits of excerpts of a signal in the layout of the measures. A clip is one excerpt."""
    times_N = np.asarray(signal.times_N)
    x_NPD = sure_points(signal, measures.least_confidence)
    count = int(np.clip(np.ptp(times_N) // _EXCERPT_SECONDS, 1, len(times_N)))
    excerpts = np.array_split(x_NPD, count)[:: math.ceil(count / _EXCERPTS)]
    traits = []
    with warnings.catch_warnings(action="ignore", category=RuntimeWarning):  # about what is never seen
        for excerpt_SPD in excerpts:
            x_SPD = excerpt_SPD.astype(float)
            if isinstance(measures.subject, Keypoints):
                values = {("magnitude", "the body"): _body_size(x_SPD, measures.subject)}
            else:
                values = _of_channels(x_SPD[..., 0], measures.layout)
            signature = np.r_[np.nanmean(x_SPD, 0).ravel(), np.nanstd(x_SPD, 0).ravel()]
            traits.append(Traits(values, np.nan_to_num(signature)))
    return traits


def oddness(signal: Signal, measures: Measures, static_TC: np.ndarray | None = None) -> float:
    """Return by how many of the training's standard deviations a signal's posture or level is off on average.

    Args:
        signal: the samples, in the layout of the measures.
        measures: those of the training.
        static_TC: the signal's static measures, if they are already taken.
    """
    if static_TC is None:
        times_N = np.asarray(signal.times_N)
        static_TC = measures(replace(signal, times_N=times_N - times_N[0])).static
    sample_SC = static_TC[::5]
    shown_SC = sample_SC[np.isfinite(sample_SC[:, 0])]
    return float(np.abs(shown_SC).mean(dtype=float)) if len(shown_SC) else 0.0


def _body_size(p_SPD: np.ndarray, body: Keypoints) -> float:
    front_A, back_A = np.array(body.animals)[:, body.axis].T
    return float(np.nanmedian(length(p_SPD[:, front_A] - p_SPD[:, back_A])))


def _of_channels(x_SP: np.ndarray, layout: Layout) -> dict[tuple[str, str], float]:
    names = [name for _, name in layout.columns]
    values = {}
    for channels in _quantities(layout):
        subject = listed([names[channel] for channel in channels], 3)
        values["magnitude", subject] = float(np.linalg.norm(np.nanmean(np.abs(x_SP[:, channels]), 0)))
    for name, x_S in zip(names, x_SP.T, strict=True):
        values["range", listed([name])] = float(np.nanmax(x_S) - np.nanmin(x_S))
    return values


def _quantities(layout: Layout) -> Iterator[list[int]]:
    """Yield the channels that are measured together. A vector's size hardly depends on how it is worn."""
    vectors_V3 = vectors_of(layout)
    yield from vectors_V3.tolist()
    others = [channel for channel in range(len(layout.columns)) if channel not in vectors_V3]
    yield from ([channel] for channel in others)
    if len(others) > 1:  # they may be axes whose names do not say so
        yield others
