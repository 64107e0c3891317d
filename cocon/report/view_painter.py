"""Paints the stored views of one video as rgb pictures, for contact sheets and videos."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import cv2
import numpy as np

from cocon.errors import ShardError
from cocon.registry.views import COCO_KEYPOINTS, PHOTOGRAPH, VIEWS, by_origin, view_named
from cocon.report.flow_colour import colour_of_stored
from cocon.report.pictures import PERSONS, draw_skeleton, grey_to_rgb, numbers_of_persons, spaced
from cocon.shards import Shard
from cocon.shards.codecs import render_heatmaps

#: white px between two pictures
GAP = 2
_BAR = 16
_PERSON = np.array([255, 80, 60], np.float32)


class ViewPainter:
    """Paints those views of a video that have the same frames.

    Flow is painted by its direction and speed (the fastest motion is the purest colour); masks are laid over
    rgb in red; of poses, the heatmaps and the keypoints' skeletons are laid over rgb; other views are grey.
    Where a frame of the video has several persons, each has a colour, which stays with the person from frame
    to frame.

    Args:
        shards: by view; all have frames of the video.
        video_id: the video.
        height: of a picture, px.
        samples: the number of evenly spaced frames in which the fastest motion is looked for.

    Attributes:
        length: the number of frames.
        fps: the stored frames per second; 0: unknown.
        times: when each frame begins and the last one ends, in seconds.
        width: of a picture, px.
    """

    def __init__(self, shards: Mapping[str, Shard], video_id: str, height: int, samples: int) -> None:
        by_kind = {view_named(view).like: shard for view, shard in shards.items()}
        self._shards = {kind: by_kind[kind] for kind in VIEWS if kind in by_kind}
        self._video_id = video_id
        first = next(iter(shards.values()))
        info = first.videos[video_id]
        self.length = min(shard.videos[video_id].frames for shard in shards.values())
        self.fps = info.fps
        self.times = first.times(video_id)[: self.length + 1]
        self.width = max(1, round(height * info.width / info.height))
        self._height = height
        self._speeds = {}
        self._persons = {}
        for view, shard in shards.items():
            if view_named(view).content == "vectors":
                sampled_THW2 = shard.read(video_id, spaced(range(self.length), samples))
                _, self._speeds[view] = colour_of_stored(sampled_THW2, float(shard.parameters["bound"]))
            elif view_named(view).content == "heatmaps":
                persons = shard.keypoints(video_id)
                self._persons[view] = (persons, numbers_of_persons(persons))

    def paint(self, frames: list[int]) -> Iterator[tuple[str, list[np.ndarray]]]:
        """Yield the name of each view with its pictures of these frames, ``uint8`` (height, width, 3)."""
        size = (self.width, self._height)
        if PHOTOGRAPH in self._shards:
            below = [_scaled(frame, size) for frame in self._shards[PHOTOGRAPH].read(self._video_id, frames)]
        else:
            below = [np.full((self._height, self.width, 3), 60, np.uint8)] * len(frames)
        for kind, shard in self._shards.items():
            yield shard.view, below if kind == PHOTOGRAPH else self._painted(shard, frames, below)

    def _painted(self, shard: Shard, frames: list[int], below: list[np.ndarray]) -> list[np.ndarray]:
        """Return the frames of a view as rgb pictures; masks and poses are laid over those ``below``."""
        size = (self.width, self._height)
        stored_THWC = shard.read(self._video_id, frames)
        content = view_named(shard.view).content
        if content == "vectors":
            bound = float(shard.parameters["bound"])
            painted_THW3, _ = colour_of_stored(stored_THWC, bound, self._speeds[shard.view])
            return [_scaled(picture, size) for picture in painted_THW3]
        if content == "silhouette":
            return [
                _mixed(rgb, _PERSON, _scaled(mask, size)[..., None])
                for rgb, mask in zip(below, stored_THWC, strict=True)
            ]
        if content != "heatmaps":
            return [_scaled(grey_to_rgb(frame), size) for frame in stored_THWC]
        persons, numbers = self._persons[shard.view]
        if numbers:
            height, width = stored_THWC.shape[1:3]
            sigma = float(shard.parameters["sigma"])
            heats = [
                _heat_of_persons(persons[frame], numbers[frame], height, width, sigma) for frame in frames
            ]
            colours = np.array(PERSONS, np.uint8)
        else:
            heats = list(stored_THWC)
            colours = _colours_of_joints()
        return [
            draw_skeleton(
                _heated(rgb // 2 + 30, heat, colours, size),
                persons[frame],
                numbers[frame] if numbers else None,
            )
            for rgb, heat, frame in zip(below, heats, frames, strict=True)
        ]


def painters_of(paths: Sequence[Path], video_id: str, height: int, samples: int) -> list[ViewPainter]:
    """Return a painter of a video's own views in these shards, and then one for each second video.

    Raises:
        ShardError: when no shard has frames of the video.
    """
    shards = _shards_of(paths, video_id)
    return [
        ViewPainter({view: shards[view] for view in views}, video_id, height, samples)
        for views in by_origin(shards).values()
    ]


def widened(picture: np.ndarray, width: int) -> np.ndarray:
    """Return a picture with white columns to its right, up to a width in px."""
    return np.pad(picture, ((0, 0), (0, width - picture.shape[1]), (0, 0)), constant_values=255)


def bar(texts: list[str], width: int) -> np.ndarray:
    """Return a white strip with a text every ``width`` px."""
    strip = np.full((_BAR, len(texts) * width, 3), 255, np.uint8)
    for column, text in enumerate(texts):
        at = (column * width + 2, _BAR - 4)
        cv2.putText(strip, text, at, cv2.FONT_HERSHEY_SIMPLEX, 0.4, (20, 20, 20), 1, cv2.LINE_AA)
    return strip


def _shards_of(paths: Sequence[Path], video_id: str) -> dict[str, Shard]:
    """Return the shards that have frames of a video, by view; raises ShardError if none has."""
    shards = {}
    reasons = []
    for path in paths:
        shard = Shard(path)
        row = shard.videos.get(video_id)
        if row is not None and row.usable:
            shards[shard.view] = shard
        elif row is not None:
            reasons.append(row.reason)
    if not shards:
        why = f"no shard of {len(paths)} has it"
        if reasons:
            why = f"it was skipped ({'; '.join(dict.fromkeys(reasons))})"
        raise ShardError(f"video '{video_id}' cannot be shown: {why}", "--status lists all videos")
    return shards


def _colours_of_joints() -> np.ndarray:
    """Return a colour for each joint, (17, 3), with evenly spaced hues."""
    hsv = np.full((1, len(COCO_KEYPOINTS), 3), 255, np.uint8)
    hsv[0, :, 0] = np.linspace(0, 180, len(COCO_KEYPOINTS), endpoint=False)
    result: np.ndarray = cv2.cvtColor(hsv, cv2.COLOR_HSV2RGB)[0]
    return result


def _heat_of_persons(
    persons_PJ3: np.ndarray, numbers_P: np.ndarray, height: int, width: int, sigma: float
) -> np.ndarray:
    """Return one heatmap for each colour, (H, W, C): the maximum over its persons and their joints."""
    heat_HWC = np.zeros((height, width, len(PERSONS)), np.uint8)
    heat_PHWJ = render_heatmaps(persons_PJ3, [1] * len(persons_PJ3), height, width, sigma)
    for number, heat_HWJ in zip(numbers_P, heat_PHWJ, strict=True):
        of_colour_HW = heat_HWC[..., number % len(PERSONS)]
        np.maximum(of_colour_HW, heat_HWJ.max(axis=2), out=of_colour_HW)
    return heat_HWC


def _heated(
    rgb: np.ndarray, heat_HWC: np.ndarray, colours_C3: np.ndarray, size: tuple[int, int]
) -> np.ndarray:
    """Tint each pixel with the colour of its strongest heatmap."""
    colour_HW3 = colours_C3[heat_HWC.argmax(axis=2)]
    colour = cv2.resize(colour_HW3, size, interpolation=cv2.INTER_NEAREST)
    return _mixed(rgb, colour.astype(np.float32), _scaled(heat_HWC.max(axis=2), size)[..., None])


def _mixed(rgb: np.ndarray, colour: np.ndarray, weight_HW1: np.ndarray) -> np.ndarray:
    """Blend a colour into a picture; a weight of 255 gives it 60 %."""
    part = weight_HW1.astype(np.float32) * (0.6 / 255)
    result: np.ndarray = np.rint(rgb * (1 - part) + colour * part).astype(np.uint8)
    return result


def _scaled(picture: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    shrinks = size[1] < picture.shape[0]
    return cv2.resize(picture, size, interpolation=cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR)
