"""Reads MediaPipe's landmarks from NumPy files, as programs for sign language save them.

A frame is one flat vector: the pose, the face, the left and the right hand, or some of these. A part that was
not found is all zeros. A clip is one file with a row per frame, or a folder with a numbered file per frame.
"""

from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.errors import DatasetError
from cocon.signals.formats.limits import check_shape
from cocon.signals.formats.points import keypoints
from cocon.signals.signal import Signal


class _Part(NamedTuple):
    """A part of the body, whose points each have x, y, z and perhaps their visibility."""

    name: str
    points: int
    numbers_per_point: int = 3

    @property
    def width(self) -> int:
        return self.points * self.numbers_per_point


_POSE = _Part("pose", 33, 4)
#: The second has the irises, which MediaPipe adds with ``refine_face_landmarks``.
_FACES = _Part("face", 468), _Part("face", 478)
_HANDS = _Part("left_hand", 21), _Part("right_hand", 21)
#: The point of the pose that is the point 0 of each hand.
_WRISTS = {_HANDS[0]: 15, _HANDS[1]: 16}
_LAYOUTS = (
    (_Part("hand", 21),),
    _HANDS,
    (_POSE,),
    (_POSE, *_HANDS),
    *((_POSE, face, *_HANDS) for face in _FACES),
)
#: The parts of a frame, by the length of its vector.
_PARTS = {sum(part.width for part in parts): parts for parts in _LAYOUTS}


def frame_files(folder: Path) -> list[Path]:
    """Return the numbered NumPy files of a folder in their order."""
    files = [path for path in folder.glob("*.npy") if path.stem.isdecimal()]
    return sorted(files, key=lambda path: int(path.stem))


def has_file_per_frame(folder: Path) -> bool:
    """Return whether the numbered NumPy files of a folder are the frames of one clip, and not clips."""
    return len(_shape_of_frames(folder)) == 1


def holds_landmarks(path: Path) -> bool:
    """Return whether a file or a folder has the landmarks of one clip."""
    if path.is_dir():
        return has_file_per_frame(path) and _shape_of_frames(path)[0] in _PARTS
    shape = _shape(path) if path.suffix.lower() == ".npy" else ()
    return len(shape) == 2 and shape[0] > 0 and shape[1] in _PARTS


def read_landmarks(path: Path) -> Signal:
    """Return the points of pose and hands, for a path that :func:`holds_landmarks`.

    Those of the face are left out, since they would outnumber all others by six to one. The hands move to
    the depth of the pose's wrists, since MediaPipe counts the z of the pose from the hips, and that of a hand
    from its own wrist.

    Raises:
        DatasetError: the file of a frame is damaged, or unlike the others.
    """
    rows_NC = _stacked_frames(path) if path.is_dir() else np.load(path).astype(np.float32)
    parts = _PARTS[rows_NC.shape[1]]
    ends = np.cumsum([part.width for part in parts])
    points = {
        part: columns_NC.reshape(len(rows_NC), part.points, -1)
        for part, columns_NC in zip(parts, np.hsplit(rows_NC, ends[:-1]), strict=True)
        if part not in _FACES
    }
    keys = []
    positions = []
    confidences = []
    for part, points_NPC in points.items():
        keys += [("", f"{part.name}_{point}") for point in range(part.points)]
        positions_NP3 = points_NPC[..., :3]
        if part in _WRISTS and _POSE in points:
            positions_NP3 = _at_depth_of(points[_POSE][:, _WRISTS[part], :3], positions_NP3)
        positions.append(positions_NP3)
        confidences.append(points_NPC[..., 3] if part == _POSE else np.ones_like(points_NPC[..., 0]))
    signal = keypoints(np.hstack(positions), keys, np.hstack(confidences))
    signal.details.left_out.extend(part.name for part in parts if part in _FACES)
    return signal


def _at_depth_of(wrist_N3: np.ndarray, hand_NP3: np.ndarray) -> np.ndarray:
    """Move a hand along z until its first point has the depth of the pose's wrist.

    Where the pose is missing, the wrist's depth is interpolated. A missing hand stays all zeros.
    """
    frames_N = np.arange(len(wrist_N3))
    has_wrist_N = np.nan_to_num(wrist_N3).any(axis=1)
    if not has_wrist_N.any():
        return hand_NP3
    depth_N = np.interp(frames_N, frames_N[has_wrist_N], wrist_N3[has_wrist_N, 2])
    has_hand_N = hand_NP3.any(axis=(1, 2))
    moved_NP3 = hand_NP3.copy()
    moved_NP3[has_hand_N, :, 2] += (depth_N - hand_NP3[:, 0, 2])[has_hand_N, None]
    return moved_NP3


def _stacked_frames(folder: Path) -> np.ndarray:
    """Return a row for each number from the first to the last, with NaN where there is no file."""
    files = frame_files(folder)
    shape = _shape_of_frames(folder)
    first = int(files[0].stem)
    count = int(files[-1].stem) - first + 1
    check_shape(folder, count, *shape)
    rows_NC = np.full((count, *shape), np.nan, np.float32)
    for file in files:
        if _shape(file) != shape:
            raise DatasetError(f"{file} is damaged, or unlike the other frames", "export it again")
        rows_NC[int(file.stem) - first] = np.load(file)
    return rows_NC


def _shape_of_frames(folder: Path) -> tuple[int, ...]:
    shapes = map(_shape, frame_files(folder))
    return next(filter(None, shapes), ())


def _shape(path: Path) -> tuple[int, ...]:
    """Return the shape of an array of floats without reading it, and () for any other file."""
    try:
        array = np.lib.format.open_memmap(path, mode="r")
    except (OSError, ValueError):
        return ()
    return tuple(array.shape) if array.dtype.kind == "f" else ()
