"""Reads the skeletons of NTU RGB+D (Shahroudy et al. 2016; github.com/shahroudy/NTURGB-D).

A file begins with its number of frames, and each frame with its number of bodies. A body has a line that
begins with its id, the number of its joints, and a line for each: x, y and z in metres, eight other numbers,
and how well the Kinect has tracked it.
"""

from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import numpy as np

from cocon.errors import DatasetError
from cocon.signals.formats.fragments import joined_tracks
from cocon.signals.formats.limits import check_shape
from cocon.signals.formats.points import keypoints
from cocon.signals.signal import Signal
from cocon.text.decoding import read_lines

_SIDES = ("left", "right")
_JOINTS = (
    *("spine_base", "spine_middle", "neck", "head"),
    *(f"{side}_{part}" for side in _SIDES for part in ("shoulder", "elbow", "wrist", "hand")),
    *(f"{side}_{part}" for side in _SIDES for part in ("hip", "knee", "ankle", "foot")),
    "spine_shoulder",
    *(f"{side}_{part}" for side in _SIDES for part in ("hand_tip", "thumb")),
)
_NUMBERS_PER_JOINT = 12
#: The state of a joint that is seen. It is 1 for one that is inferred, and 0 for a lost one.
_TRACKED = 2
#: No action has more people. Further bodies are furniture that the Kinect has taken for one.
_ACTORS = 2
#: The authors' FAQ tells seats and tables from people by their width against their height. The two limits are
#: those of the usual preparation of this data set (get_raw_denoised_data.py in SGN and CTR-GCN): a body that
#: is wider than the first times its height, in at least the second share of its frames, is furniture.
_WIDEST_PERSON = 0.8
_WIDE_SHARE = 0.7

_Bodies = dict[str, np.ndarray]
"""The numbers of the joints in one frame, (25, 12), by the id of their body."""


def read_skeleton(path: Path) -> Signal:
    """Return the joints of the one or two bodies that move most, with a sample per frame.

    Bodies in the shape of furniture are left out.

    Raises:
        DatasetError: the file is cut short, or is of another format.
    """
    lines = (line for line in read_lines(path) if line.strip())
    try:
        frames = [_read_frame(lines) for _ in range(int(next(lines, "0")))]
    except (ValueError, StopIteration):
        raise DatasetError(f"{path} is not a complete NTU RGB+D skeleton file", "unpack it again") from None
    frames = _without_furniture(frames)
    # A body that the Kinect has lost comes back under another id.
    return _actors(joined_tracks(_tracks(path, frames or [{}])))


def _read_frame(lines: Iterator[str]) -> _Bodies:
    bodies = {}
    for _ in range(int(next(lines))):
        body = next(lines).split()[0]
        joints = [next(lines).split() for _ in range(int(next(lines)))]
        bodies[body] = np.array(joints, np.float32).reshape(len(_JOINTS), _NUMBERS_PER_JOINT)
    return bodies


def _without_furniture(frames: list[_Bodies]) -> list[_Bodies]:
    """Leave out the bodies that are mostly too wide for a person, and stay beside a narrower one.

    A person who lies, or spreads both arms, is wide too. So a wide body stays if it is mostly alone.
    """
    wide_frames: dict[str, list[bool]] = defaultdict(list)
    for bodies in frames:
        for body, numbers_JC in bodies.items():
            width, height = np.ptp(numbers_JC[:, :2], axis=0)
            wide_frames[body].append(width > _WIDEST_PERSON * height)
    persons = {body for body, flags in wide_frames.items() if np.mean(flags) < _WIDE_SHARE}

    def is_furniture(body: str) -> bool:
        is_accompanied = [not persons.isdisjoint(bodies) for bodies in frames if body in bodies]
        return body not in persons and bool(np.mean(is_accompanied) > 0.5)

    furniture = set(filter(is_furniture, wide_frames))
    return [{body: joints for body, joints in bodies.items() if body not in furniture} for bodies in frames]


def _tracks(path: Path, frames: list[_Bodies]) -> Signal:
    """Return a track for each id. A file without any body has one track whose values are all missing."""
    ids = sorted({body for bodies in frames for body in bodies}) or [""]
    shape = len(frames), len(ids), len(_JOINTS), _NUMBERS_PER_JOINT
    check_shape(path, *shape)
    numbers_NBJC = np.zeros(shape, np.float32)
    for frame, bodies in enumerate(frames):
        for body, numbers_JC in bodies.items():
            numbers_NBJC[frame, ids.index(body)] = numbers_JC
    numbers_NPC = numbers_NBJC.reshape(len(frames), -1, _NUMBERS_PER_JOINT)
    confidence_NP = numbers_NPC[..., -1] / np.float32(_TRACKED)
    return keypoints(numbers_NPC[..., :3], _keys(len(ids)), confidence_NP)


def _actors(signal: Signal) -> Signal:
    def movement(points: list[int]) -> float:
        return float(np.nansum(np.abs(np.diff(signal.values_NPD[:, points], axis=0))))

    bodies = [list(points.values()) for points in signal.points_by_individual().values()]
    actors = sorted(bodies, key=movement, reverse=True)[:_ACTORS]
    kept_P = np.concatenate(actors)
    confidence_NP = np.asarray(signal.confidence_NP)[:, kept_P]
    return keypoints(signal.values_NPD[:, kept_P], _keys(len(actors)), confidence_NP)


def _keys(bodies: int) -> list[tuple[str, str]]:
    return [(f"track_{body}", joint) for body in range(bodies) for joint in _JOINTS]
