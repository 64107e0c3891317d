"""The skeleton view: statistics of the keypoints of a clip, which need no training.

Positions are relative to the main person's torso, in units of that person's size; distances between joints
as in DD-Net (Yang et al. 2019, arXiv 1907.09658). Stored features and models depend on every number here.

Axes: T frames, P persons (or pairs and parts of a body), J joints, L limbs, F measurements of a frame.
"""

from collections.abc import Sequence
from itertools import pairwise

import numpy as np

from cocon.data.framing import prominence
from cocon.registry.views import VIEWS

# Indices of COCO's keypoints.
_NOSE = [0]
_EARS = [3, 4]
_SHOULDERS = [5, 6]
_WRISTS = [9, 10]
_HIPS = [11, 12]
_KNEES = [13, 14]
_ANKLES = [15, 16]
_BODY = [*_NOSE, *range(5, 17)]
#: The joints at the start of each limb, and those at its end.
_LIMBS = np.array(
    [[5, 7, 6, 8, 11, 13, 12, 14, 5, 11, 5, 6, 0, 0], [7, 9, 8, 10, 13, 15, 14, 16, 6, 12, 11, 12, 5, 6]]
)
#: Angles are measured at elbows, knees, shoulders and hips (middle row), between their two neighbours.
_ANGLES = np.array(
    [[5, 6, 11, 12, 7, 8, 5, 6], [7, 8, 13, 14, 5, 6, 11, 12], [9, 10, 15, 16, 11, 12, 13, 14]]
)
_PAIRS = np.triu_indices(len(_BODY), 1)
#: The parts of the body whose distances to those of a second person are measured.
_PARTS = (_NOSE, _SHOULDERS, _WRISTS, _HIPS, _ANKLES)
#: A standing person with scores of 0. It is used if nobody is detected, since zeros resemble no posture.
_NOBODY_J3 = np.c_[
    np.array([0, 1, -1, 2, -2, 6, -6, 8, -8, 8, -8, 4, -4, 4, -4, 4, -4]) / 100,
    np.array([0, -1, -1, 0, 0, 6, 6, 16, 16, 25, 25, 27, 27, 42, 42, 56, 56]) / 100,
    np.zeros(17),
]
#: Random Fourier features (Rahimi and Recht 2007) of a frame's posture and velocity. Their mean over a clip
#: says which postures occur. numpy keeps the numbers of RandomState the same for ever.
_FREQUENCIES = 0.3 * np.random.RandomState(0).normal(size=(80, 768))
_PHASES = np.random.RandomState(1).uniform(0, 2 * np.pi, 768)


def describe(keypoints: Sequence[np.ndarray], aspect: float, mirror: bool) -> np.ndarray:
    """Return features (D,) that describe a clip's main person and the distances to a second one.

    Args:
        keypoints: per frame (P, 17, 3): x and y as fractions of the frame, and the score.
        aspect: width / height of the frames.
        mirror: whether a mirrored clip has the same features.
    """
    frames = [points_PJ3 * [aspect, 1, 1] for points_PJ3 in keypoints if len(points_PJ3)]
    detection_rate = len(frames) / len(keypoints)
    if not frames:
        frames = [_NOBODY_J3[None]]
    if len(frames) == 1:  # velocities need two frames
        frames = 2 * frames
    main_rows = _main_person(frames)
    person_TJ3 = _smoothed(
        np.stack([points_PJ3[row] for points_PJ3, row in zip(frames, main_rows, strict=True)])
    )
    others = [np.delete(points_PJ3, row, 0) for points_PJ3, row in zip(frames, main_rows, strict=True)]
    versions = [person_TJ3]
    if mirror:
        versions.append(person_TJ3[:, VIEWS["pose"].mirrored] * [-1, 1, 1])
        versions.sort(key=_facing, reverse=True)
    series, postures = zip(*map(_series, versions), strict=True)
    return np.concatenate(
        [_statistics(series[0]), np.mean(postures, 0), [detection_rate], _interaction(person_TJ3, others)]
    )


def _main_person(frames: Sequence[np.ndarray]) -> list[int]:
    """Return the main person's row in each frame, by a Viterbi search for prominence and few jumps."""
    if all(len(points_PJ3) == 1 for points_PJ3 in frames):
        return [0] * len(frames)
    gains = [prominence(points_PJ3) for points_PJ3 in frames]
    gains = [gain_P / max(gain_P.max(), 1e-9) for gain_P in gains]
    total_P = gains[0]
    origins = []
    for (before, now), gain_P in zip(pairwise(frames), gains[1:], strict=True):
        jumps_PP = np.linalg.norm(before[:, None, :, :2].mean(2) - now[None, :, :, :2].mean(2), axis=2)
        totals_PP = total_P[:, None] - np.minimum(jumps_PP / _sizes(before)[:, None], 3)
        origins.append(totals_PP.argmax(0))
        total_P = totals_PP.max(0) + gain_P
    rows = [int(total_P.argmax())]
    for origin_P in reversed(origins):
        rows.append(int(origin_P[rows[-1]]))
    return rows[::-1]


def _sizes(points_NJ3: np.ndarray) -> np.ndarray:
    """Return the root mean square distance of each skeleton's joints from their centre, (N,)."""
    return np.asarray(np.linalg.norm(points_NJ3[:, _BODY, :2].std(1), axis=1) + 1e-3)


def _smoothed(person_TJ3: np.ndarray) -> np.ndarray:
    """Smooth the positions along time with the kernel (1, 2, 1), weighted by the keypoints' scores."""
    padded_TJ3 = np.pad(person_TJ3, ((1, 1), (0, 0), (0, 0)), "edge")
    weights_TJ1 = np.maximum(padded_TJ3[:, :, 2:], 0) + 1e-3
    sums, weights = (x[:-2] + 2 * x[1:-1] + x[2:] for x in (padded_TJ3[:, :, :2] * weights_TJ1, weights_TJ1))
    return np.concatenate([sums / weights, person_TJ3[:, :, 2:]], axis=2)


def _facing(person_TJ3: np.ndarray) -> float:
    """Return a number that is positive if nose, hands and knees point to the right."""
    x_J = person_TJ3[:, :, 0].mean(0)
    head = x_J[_NOSE].mean() - x_J[_EARS].mean()
    return float(2 * head + x_J[_WRISTS + _KNEES].mean() - x_J[_SHOULDERS + _HIPS].mean())


def _series(person_TJ3: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the measurements of each frame, (T, F), and the mean of the frames' Fourier features."""
    xy_TJ2 = person_TJ3[:, :, :2]
    scores_TJ = person_TJ3[:, :, 2]
    sizes_T = _sizes(person_TJ3)
    xy_TJ2 = xy_TJ2 / np.median(sizes_T)
    torso_T12 = xy_TJ2[:, _SHOULDERS + _HIPS].mean(1, keepdims=True)
    joints_TJ2 = (xy_TJ2 - torso_T12)[:, _BODY]
    velocities_TJ2 = np.gradient(xy_TJ2[:, _BODY], axis=0)

    def directions(starts: np.ndarray, ends: np.ndarray) -> np.ndarray:
        vectors_TL2 = xy_TJ2[:, ends] - xy_TJ2[:, starts]
        return np.asarray(vectors_TL2 / (np.linalg.norm(vectors_TL2, axis=2, keepdims=True) + 0.05))

    limbs_TL2 = directions(*_LIMBS)
    cosines_TA = (directions(_ANGLES[1], _ANGLES[0]) * directions(_ANGLES[1], _ANGLES[2])).sum(2)
    distances_TP = np.linalg.norm(joints_TJ2[:, _PAIRS[0]] - joints_TJ2[:, _PAIRS[1]], axis=2)
    path_T12 = torso_T12 - torso_T12.mean(0)
    series = [
        joints_TJ2,
        distances_TP,
        path_T12,
        np.log(sizes_T),
        scores_TJ,
        limbs_TL2,
        cosines_TA,
        velocities_TJ2,
    ]
    certainty_TL1 = np.sqrt(scores_TJ[:, _LIMBS].min(1).clip(0))[:, :, None]
    posture = [1.5 * certainty_TL1 * limbs_TL2, joints_TJ2 / 2, 2 * velocities_TJ2.clip(-0.5, 0.5)]
    series_TF = _join_columns(series)
    posture_TF = _join_columns(posture)
    return series_TF, np.cos(posture_TF @ _FREQUENCIES + _PHASES).mean(0)


def _join_columns(arrays: Sequence[np.ndarray]) -> np.ndarray:
    """Flatten arrays of shape (T, ...) and concatenate them into (T, F)."""
    return np.hstack([array.reshape(len(array), -1) for array in arrays])


def _interaction(person_TJ3: np.ndarray, others: Sequence[np.ndarray]) -> np.ndarray:
    """Describe how near the body parts of the most prominent other person come, ignoring who is who."""
    shared_frames = [frame for frame, points_PJ3 in enumerate(others) if len(points_PJ3)]
    shared_fraction = len(shared_frames) / len(others)
    (first, second) = np.triu_indices(len(_PARTS))
    if len(shared_frames) < 2:
        return np.append(shared_fraction, _statistics(np.zeros((2, 2 * len(first) + 1))))
    other_TJ3 = np.stack([others[frame][prominence(others[frame]).argmax()] for frame in shared_frames])
    distances_TJJ = np.linalg.norm(person_TJ3[shared_frames, :, None, :2] - other_TJ3[:, None, :, :2], axis=3)
    distances_PPT = np.array([[distances_TJJ[:, a][:, :, b].min((1, 2)) for b in _PARTS] for a in _PARTS])
    near_PPT = np.exp(-distances_PPT / (2 * np.median(_sizes(person_TJ3))))
    both_2PT = np.sort([near_PPT[first, second], near_PPT[second, first]], axis=0)
    series_TF = np.c_[both_2PT.reshape(-1, len(shared_frames)).T, other_TJ3[:, :, 2].mean(1)]
    return np.append(shared_fraction, shared_fraction * _statistics(series_TF))


def _statistics(x_TF: np.ndarray) -> np.ndarray:
    """Return mean, deviation, trend, speed, minimum and maximum over at least two frames, (6 F,)."""
    ramp_T = np.cos(np.pi * (np.arange(len(x_TF)) + 0.5) / len(x_TF)) / len(x_TF)
    speed_F = np.abs(np.diff(x_TF, axis=0)).mean(0)
    return np.concatenate([x_TF.mean(0), x_TF.std(0), ramp_T @ x_TF, speed_F, x_TF.min(0), x_TF.max(0)])
