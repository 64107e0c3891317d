"""Detects the persons in frames, and describes the colours of each for the tracker.

MoveNet misses small persons in a coarse input. In a fine one, it loses large persons or finds parts of them.
So it sees every frame coarsely, and also finely while somebody is far away.

Axes: T frames, P and Q candidates in a frame, B bins of a colour histogram.
"""

import math
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

import numpy as np

from cocon.datasets.manifest import Video
from cocon.inference.persons.person import region_of
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.kept_chunks import EncodedChunk
from cocon.text.progress import Progress
from cocon.video import Footage, Instant, Region, VideoError, open_video
from cocon.video.borders import without_borders
from cocon.video.halving import resized

#: The detector looks at so many frames per second.
DETECTION_FPS = 5.0
#: A candidate with this score is probably a person.
CONFIDENT = 0.2
#: The network sees about so many pixels whatever the frame's shape, so that persons in a wide one do not
#: shrink. The fine input takes four times as long.
_COARSE_PIXELS = 320 * 180
_FINE_PIXELS = 640 * 360
#: It is added if somebody would be smaller than so many px in the coarse one, as one in so many frames tells.
_SMALL_PX = 48
_FRAMES_PER_CHOICE = 16
#: From so many px in the coarse input, a person's box there is better than that in the fine one.
_LARGE_PX = 96
#: Boxes of the two inputs show the same person if they share this much of the smaller one.
_SAME_PERSON = 0.5
#: Frames are decoded to this shorter side, px.
_DECODED_SIDE = 480
#: The network pads its input to a multiple of so many px.
_STRIDE = 32
#: The levels of red, green and blue in a histogram.
_LEVELS = 4


class Detections(NamedTuple):
    """The candidates for persons in one frame.

    Attributes:
        boxes_P4: x1, y1, x2, y2, px.
        scores_P: the detector's confidence, from 0 to 1.
        colours_PB: unit vectors, whose dot product is the Bhattacharyya coefficient of two persons' colours.
    """

    boxes_P4: np.ndarray
    scores_P: np.ndarray
    colours_PB: np.ndarray

    def where(self, is_kept_P: np.ndarray) -> "Detections":
        """Return some of the candidates."""
        return Detections(*(field[is_kept_P] for field in self))


class Detector:
    """Detects the persons in the successive frames of one video, at the resolutions that they need.

    Args:
        features: runs the network.
    """

    def __init__(self, features: FeatureExtractor) -> None:
        self._features = features
        self._needs_detail = False
        self._frames_until_choice = 0

    def __call__(self, frames: Sequence[np.ndarray], scene: Region) -> list[Detections]:
        """Return the candidates in each of the next frames.

        Args:
            frames: ``uint8`` RGB (H, W, 3), at any scale.
            scene: the part of the whole frame that they show. Boxes are in px of the whole frame.
        """
        if self._frames_until_choice <= 0:
            self._needs_detail = self._shows_small_person(frames[len(frames) // 2], scene)
            self._frames_until_choice = _FRAMES_PER_CHOICE
        self._frames_until_choice -= len(frames)
        coarse = self._detect(frames, scene, _COARSE_PIXELS)
        if not self._needs_detail:
            return coarse
        fine = self._detect(frames, scene, _FINE_PIXELS)
        return [_merged(*of_frame, scene) for of_frame in zip(coarse, fine, strict=True)]

    def _shows_small_person(self, frame: np.ndarray, scene: Region) -> bool:
        if scene.width * scene.height < _FINE_PIXELS:
            return False
        (fine,) = self._detect([frame], scene, _FINE_PIXELS)
        is_small_P = _coarse_sizes(fine, scene) < _SMALL_PX
        return bool(is_small_P[fine.scores_P >= CONFIDENT].any())

    def _detect(self, frames: Sequence[np.ndarray], scene: Region, input_pixels: int) -> list[Detections]:
        size = _input_size(scene, input_pixels)
        inputs_THWC = np.stack([Instant(resized(frame, *size)).brightened().frame for frame in frames])
        candidates_TP5 = self._features.detect_persons(inputs_THWC)
        scale_4 = np.tile(np.divide(scene[2:], size), 2)
        corner_4 = np.tile(scene[:2], 2)
        detections = []
        for input_HWC, candidates_P5 in zip(inputs_THWC, candidates_TP5, strict=True):
            boxes_P4 = candidates_P5[:, :4].clip(0, np.tile(size, 2))
            colours_PB = np.array([_colours(input_HWC, region_of(box_4)) for box_4 in boxes_P4])
            detections.append(Detections(corner_4 + scale_4 * boxes_P4, candidates_P5[:, 4], colours_PB))
        return detections


def _merged(coarse: Detections, fine: Detections, scene: Region) -> Detections:
    """Join the candidates of one frame's two inputs, so that each person comes from only one of them."""
    is_near_P = (coarse.scores_P >= CONFIDENT) & (_coarse_sizes(coarse, scene) >= _LARGE_PX)
    # A small box within a near person's is somebody behind them, and a larger one is a part of them.
    is_small_Q = _coarse_sizes(fine, scene) < _SMALL_PX
    fine = fine.where(is_small_Q | ~_is_among(fine, coarse.where(is_near_P)))
    is_found_finely_P = _is_among(coarse, fine.where(fine.scores_P >= CONFIDENT))
    coarse = coarse.where(is_near_P | ~is_found_finely_P)
    return Detections(*map(np.concatenate, zip(coarse, fine, strict=True)))


def _coarse_sizes(detections: Detections, scene: Region) -> np.ndarray:
    """Return the longer side that each box has in the coarse input, px (P,)."""
    sides_P2 = detections.boxes_P4[:, 2:] - detections.boxes_P4[:, :2]
    return np.asarray(sides_P2.max(1) * math.sqrt(_COARSE_PIXELS / (scene.width * scene.height)))


def _is_among(candidates: Detections, persons: Detections) -> np.ndarray:
    """Return which candidates show one of these persons, or a part of one, (P,)."""
    boxes_P14 = candidates.boxes_P4[:, None]
    boxes_Q4 = persons.boxes_P4
    starts_PQ2 = np.maximum(boxes_P14[..., :2], boxes_Q4[:, :2])
    ends_PQ2 = np.minimum(boxes_P14[..., 2:], boxes_Q4[:, 2:])
    shared_PQ = (ends_PQ2 - starts_PQ2).clip(0).prod(-1)
    areas_P1 = (boxes_P14[..., 2:] - boxes_P14[..., :2]).prod(-1)
    areas_Q = (boxes_Q4[:, 2:] - boxes_Q4[:, :2]).prod(-1)
    return np.asarray((shared_PQ > _SAME_PERSON * np.minimum(areas_P1, areas_Q)).any(1))


def detect_in_chunks(features: FeatureExtractor, chunks: Sequence[Video]) -> Iterator[EncodedChunk]:
    """Yield the detections of each video or chunk, as arrays that can be cached; none if it is unreadable.

    They are the stacked fields of :class:`Detections`, the ``times`` of these frames, the ``end`` of the
    chunk in seconds, and the ``scene``: its arena, or its frame without black borders.
    """
    progress = Progress(len(chunks), quiet=features.machine.quiet)
    try:
        for count, chunk in enumerate(chunks, 1):
            try:
                detected = _detect_in_chunk(features, chunk)
            except VideoError as error:
                detected = EncodedChunk({}, str(error))
            progress.show(count)
            yield detected
    finally:
        progress.close()


def _detect_in_chunk(features: FeatureExtractor, chunk: Video) -> EncodedChunk:
    path = chunk.path if Footage.of(chunk.path).region else without_borders(chunk.path)
    detect = Detector(features)
    times = []
    detections = []
    with open_video(path, chunk.span, as_displayed=True) as video:
        instants = video.instants(DETECTION_FPS, short_side=_DECODED_SIDE)
        while batch := list(islice(instants, _FRAMES_PER_CHOICE)):
            scene = Footage.of(path).region or Region(0, 0, video.width, video.height)
            times += [instant.time for instant in batch]
            detections += detect([instant.frame for instant in batch], scene)
    arrays = {"times": np.array(times), "end": np.array(video.end), "scene": np.array(scene)}
    for name in Detections._fields:
        arrays[name] = _stacked([getattr(in_frame, name) for in_frame in detections])
    return EncodedChunk(arrays, video.reason)


def _stacked(fields: Sequence[np.ndarray]) -> np.ndarray:
    """Stack a field of each frame's candidates. Frames with fewer are filled with zeros, which are nobody."""
    longest = max(fields, key=len)
    stacked = np.zeros((len(fields), *longest.shape), longest.dtype)
    for row, field in zip(stacked, fields, strict=True):
        row[: len(field)] = field
    return stacked


def _input_size(scene: Region, input_pixels: int) -> tuple[int, int]:
    """Return the width and height, px, at which the detector sees a scene."""
    long_side = max(scene.width, scene.height)
    scale = math.sqrt(input_pixels / (scene.width * scene.height))
    scale = _STRIDE * round(scale * long_side / _STRIDE) / long_side
    return max(1, round(scene.width * scale)), max(1, round(scene.height * scale))


def _colours(frame_HWC: np.ndarray, box: Region) -> np.ndarray:
    """Describe the upper and the lower half of a person, (B,). The sides of a box are mostly background."""
    margin = box.width // 4
    body_HWC = frame_HWC[box.y : box.y + box.height, box.x + margin : box.x + box.width - margin]
    bins_HW = (body_HWC // (256 // _LEVELS)) @ _LEVELS ** np.arange(3)
    histograms = [np.bincount(half.ravel(), minlength=_LEVELS**3) for half in np.array_split(bins_HW, 2)]
    counts_B = np.concatenate(histograms)
    return np.asarray(np.sqrt(counts_B / max(counts_B.sum(), 1)), np.float32)
