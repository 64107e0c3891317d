"""Small pictures for the page: frames of every view, as data URIs."""

import base64
from collections.abc import Mapping, Sequence
from typing import TypeVar

import cv2
import numpy as np

from cocon.registry.views import view_named
from cocon.shards import ShardSet
from cocon.video.tracks import Tracks

Colour = tuple[int, int, int]
Item = TypeVar("Item")

TRUNK = ((5, 6), (11, 12), (5, 11), (6, 12))
LIMBS = (
    *((0, 1), (0, 2), (1, 3), (2, 4)),
    *((5, 7), (7, 9), (11, 13), (13, 15)),
    *((6, 8), (8, 10), (12, 14), (14, 16)),
)
"""Pairs of COCO keypoints that are joined by a line: the trunk, and the head, arms and legs."""

_OUTLINE = (20, 20, 20)
_SIDES = (250, 250, 250), (51, 187, 238), (238, 119, 51)  # the trunk, the left and the right side
PERSONS = (
    *((255, 190, 30), (70, 170, 255), (240, 80, 170)),
    *((90, 210, 90), (175, 130, 255), (255, 120, 60)),
)
"""Colours of persons, where there are several; those beyond begin again with the first."""
_AROUND = 0.02
"""Between the joints and the box around a person, as a fraction of the frame."""
SEEN = 0.3
"""Keypoints with a lower score are not drawn."""


def spaced(items: Sequence[Item], count: int) -> list[Item]:
    """Return ``count`` evenly spaced items from the first to the last, or all if there are fewer."""
    if len(items) <= count:
        return list(items)
    return [items[round(index * (len(items) - 1) / max(count - 1, 1))] for index in range(count)]


def first_of_classes(labels: Mapping[str, str], count: int) -> list[str]:
    """Return the first video of up to ``count`` evenly spaced classes; ``labels`` are by video id."""
    first = {label: video_id for video_id, label in reversed(list(labels.items()))}
    return [first[label] for label in spaced(sorted(first), count)]


def fit(image_HWC: np.ndarray, height: int) -> np.ndarray:
    """Scale a picture to ``height`` pixels, keeping its proportions; ``uint8`` (height, W, C)."""
    width = max(1, round(image_HWC.shape[1] * height / image_HWC.shape[0]))
    interpolation = cv2.INTER_AREA if height < image_HWC.shape[0] else cv2.INTER_CUBIC
    scaled = cv2.resize(np.ascontiguousarray(image_HWC), (width, height), interpolation=interpolation)
    return scaled.reshape(height, width, image_HWC.shape[2])  # OpenCV drops the axis of a single channel


def with_long_side(image_HW3: np.ndarray, pixels: int) -> np.ndarray:
    """Scale a picture so that its longer side has this length, keeping its proportions."""
    scale = pixels / max(image_HW3.shape[:2])
    size = [max(1, round(side * scale)) for side in image_HW3.shape[1::-1]]
    return cv2.resize(image_HW3, size, interpolation=cv2.INTER_AREA)


def grey_to_rgb(image_HWC: np.ndarray) -> np.ndarray:
    """Return a picture of three equal channels, each the mean of the given ones."""
    return np.repeat(image_HWC.mean(axis=2, keepdims=True).round().astype(np.uint8), 3, axis=2)


def shown_by(shards: Mapping[str, ShardSet]) -> ShardSet | None:
    """Return the shards that show a video best, or None if no view is a plain picture."""
    kinds = ("photograph", "silhouette", "grey")
    return next((shards[view] for kind in kinds for view in shards if view_named(view).content == kind), None)


def numbers_of_persons(persons: Sequence[np.ndarray]) -> list[np.ndarray] | None:
    """Number the persons of a video so that each keeps its number from frame to frame.

    Args:
        persons: those of each frame, (persons, 17, 3).

    Returns:
        The numbers of each frame's persons; None if no frame has more than one.
    """
    if all(len(persons_PJ3) <= 1 for persons_PJ3 in persons):
        return None
    tracks = Tracks()
    points = [np.asarray(persons_PJ3, float)[:, :, :2] for persons_PJ3 in persons]
    return [
        tracks.follow(np.concatenate([xy_PJ2.min(axis=1) - _AROUND, xy_PJ2.max(axis=1) + _AROUND], axis=1))
        for xy_PJ2 in points
    ]


def draw_skeleton(
    image_HW3: np.ndarray, persons_PJ3: np.ndarray, numbers_P: np.ndarray | None = None
) -> np.ndarray:
    """Draw persons over a picture.

    Args:
        image_HW3: ``uint8`` rgb.
        persons_PJ3: (persons, 17, 3), x and y as fractions of width and height, score in [0, 1].
        numbers_P: of the persons; each number has a colour. None: colours distinguish the sides.

    Returns:
        A new picture; limbs of the left side are blue, of the right side orange, the trunk is white. With
        numbers, the left side has a lighter shade of the person's colour.
    """
    canvas = np.ascontiguousarray(image_HW3).copy()
    height, width = canvas.shape[:2]
    line_width = max(1, round(height / 110))
    scale = np.array([width, height], np.float32)
    shift = 3  # OpenCV takes fixed-point coordinates with this many fractional bits
    for index, person_J3 in enumerate(np.asarray(persons_PJ3, np.float32)):
        middle, left, right = _SIDES if numbers_P is None else _colours_of_person(numbers_P[index])
        joints = [tuple(int(c) for c in np.round((xy * scale - 0.5) * 2**shift)) for xy in person_J3[:, :2]]
        seen = person_J3[:, 2] >= SEEN
        lines = [(a, b, middle) for a, b in TRUNK]
        lines += [(a, b, left if b % 2 else right) for a, b in LIMBS]
        lines = [line for line in lines if seen[line[0]] and seen[line[1]]]
        for a, b, _ in lines:
            cv2.line(canvas, joints[a], joints[b], _OUTLINE, 3 * line_width, cv2.LINE_AA, shift)
        for a, b, colour in lines:
            cv2.line(canvas, joints[a], joints[b], colour, line_width + 1, cv2.LINE_AA, shift)
        for joint in np.flatnonzero(seen).tolist():
            cv2.circle(canvas, joints[joint], (2 * line_width) << shift, _OUTLINE, -1, cv2.LINE_AA, shift)
            colour = middle if joint == 0 else left if joint % 2 else right
            cv2.circle(canvas, joints[joint], (line_width << shift) + 4, colour, -1, cv2.LINE_AA, shift)
    return canvas


def _colours_of_person(number: int) -> tuple[Colour, Colour, Colour]:
    """Return the colours of a person's trunk, left side and right side."""
    person = PERSONS[number % len(PERSONS)]
    red, green, blue = ((channel + 255) // 2 for channel in person)
    return person, (red, green, blue), person


def encoded(image_HWC: np.ndarray, kind: str, *options: int) -> bytes:
    """Encode an rgb or rgba picture as ``jpeg`` or ``png``; ``options`` are those of OpenCV."""
    in_order_HWC = image_HWC[..., [2, 1, 0, 3][: image_HWC.shape[2]]]
    ok, data = cv2.imencode(f".{kind}", np.ascontiguousarray(in_order_HWC), options)
    assert ok, f"OpenCV cannot write {kind}"
    return data.tobytes()


def jpeg_uri(image_HW3: np.ndarray, quality: int = 82) -> str:
    """Return an rgb picture as a JPEG data URI."""
    data = encoded(image_HW3, "jpeg", cv2.IMWRITE_JPEG_QUALITY, quality)
    return f"data:image/jpeg;base64,{base64.b64encode(data).decode()}"


def png_uri(image_HW4: np.ndarray) -> str:
    """Return an rgba picture as a PNG data URI."""
    return f"data:image/png;base64,{base64.b64encode(encoded(image_HW4, 'png')).decode()}"


def thumbnail(frame_HWC: np.ndarray, height: int) -> str:
    """Return a stored frame as a JPEG data URI, ``height`` pixels high."""
    return jpeg_uri(fit(frame_HWC if frame_HWC.shape[2] == 3 else grey_to_rgb(frame_HWC), height), 80)


def filmstrip(shards: Mapping[str, ShardSet], video_id: str, count: int = 4, height: int = 96) -> list[str]:
    """Return evenly spaced frames of a video as data URIs; none if no view is a plain picture.

    Args:
        shards: the stored frames by view.
        video_id: the id of the video.
        count: the number of frames, at most.
        height: their height, px.
    """
    if (shown := shown_by(shards)) is None:
        return []
    frames = spaced(range(shown.videos[video_id].frames), count)
    return [thumbnail(frame, height) for frame in shown.read(video_id, frames)]
