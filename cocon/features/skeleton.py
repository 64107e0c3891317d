"""The view skeleton: statistics of the keypoints of a clip, without training.

Positions are relative to the main person's torso, in units of that person's size; distances between joints
as in DD-Net (Yang et al. 2019, arXiv 1907.09658). Stored features and models depend on every number here.
"""

from collections.abc import Sequence
from itertools import pairwise

import numpy as np

from cocon.data.framing import prominence
from cocon.registry.views import VIEWS

# Numbers of COCO's keypoints.
_NOSE, _EARS, _SHOULDERS, _WRISTS, _HIPS, _KNEES, _ANKLES = (
    [0],
    [3, 4],
    [5, 6],
    [9, 10],
    [11, 12],
    [13, 14],
    [15, 16],
)
_BODY = [*_NOSE, *range(5, 17)]
_LIMBS = np.array(
    [[5, 7, 6, 8, 11, 13, 12, 14, 5, 11, 5, 6, 0, 0], [7, 9, 8, 10, 13, 15, 14, 16, 6, 12, 11, 12, 5, 6]]
)
#: elbows, knees, shoulders and hips, between their two neighbours
_ANGLES = np.array(
    [[5, 6, 11, 12, 7, 8, 5, 6], [7, 8, 13, 14, 5, 6, 11, 12], [9, 10, 15, 16, 11, 12, 13, 14]]
)
_PAIRS = np.triu_indices(len(_BODY), 1)
#: parts of the body whose distances to those of a second person are measured
_PARTS = (_NOSE, _SHOULDERS, _WRISTS, _HIPS, _ANKLES)
#: stands in for nobody, since zeros are far from every posture: a person who stands still, with the score 0
_NOBODY_J3 = np.c_[
    np.array([0, 1, -1, 2, -2, 6, -6, 8, -8, 8, -8, 4, -4, 4, -4, 4, -4]) / 100,
    np.array([0, -1, -1, 0, 0, 6, 6, 16, 16, 25, 25, 27, 27, 42, 42, 56, 56]) / 100,
    np.zeros(17),
]
#: random Fourier features (Rahimi and Recht 2007) of a frame's posture and velocity. Their mean over a clip
#: says which postures occur. numpy keeps the numbers of RandomState the same for ever.
_FREQUENCIES = 0.3 * np.random.RandomState(0).normal(size=(80, 768))
_PHASES = np.random.RandomState(1).uniform(0, 2 * np.pi, 768)


def describe(keypoints: Sequence[np.ndarray], aspect: float, mirror: bool) -> np.ndarray:
    """The features (D,) of a clip: of its main person, and of the distances to a second one.

    Args:
        keypoints: per frame (P, 17, 3): x and y as fractions of the frame, and the score.
        aspect: width / height of the frames.
        mirror: whether a mirrored clip has the same features.
    """
    frames = [points_PJ3 * [aspect, 1, 1] for points_PJ3 in keypoints if len(points_PJ3)]
    found = len(frames) / len(keypoints)
    if len(frames) < 2:
        frames = 2 * (frames or [_NOBODY_J3[None]])
    main = _main_person(frames)
    person_TJ3 = _smoothed(np.stack([points_PJ3[row] for points_PJ3, row in zip(frames, main, strict=True)]))
    others = [np.delete(points_PJ3, row, 0) for points_PJ3, row in zip(frames, main, strict=True)]
    versions = [person_TJ3]
    if mirror:
        versions.append(person_TJ3[:, VIEWS["pose"].mirrored] * [-1, 1, 1])
        versions.sort(key=_facing, reverse=True)
    series, postures = zip(*map(_series, versions), strict=True)
    return np.concatenate(
        [_statistics(series[0]), np.mean(postures, 0), [found], _interaction(person_TJ3, others)]
    )


def _main_person(frames: Sequence[np.ndarray]) -> list[int]:
    """The row of one person in each frame: prominent, and with few jumps between frames (Viterbi)."""
    if all(len(points_PJ3) == 1 for points_PJ3 in frames):
        return [0] * len(frames)
    gains = [prominence(points_PJ3) for points_PJ3 in frames]
    gains = [gain_P / max(gain_P.max(), 1e-9) for gain_P in gains]
    total_P, origins = gains[0], []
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
    """The root mean square distance of the joints from their centre, (N,)."""
    return np.asarray(np.linalg.norm(points_NJ3[:, _BODY, :2].std(1), axis=1) + 1e-3)


def _smoothed(person_TJ3: np.ndarray) -> np.ndarray:
    """Positions filtered with (1, 2, 1) along time; an uncertain one counts less."""
    padded_TJ3 = np.pad(person_TJ3, ((1, 1), (0, 0), (0, 0)), "edge")
    weights_TJ1 = np.maximum(padded_TJ3[:, :, 2:], 0) + 1e-3
    sums, weights = (x[:-2] + 2 * x[1:-1] + x[2:] for x in (padded_TJ3[:, :, :2] * weights_TJ1, weights_TJ1))
    return np.concatenate([sums / weights, person_TJ3[:, :, 2:]], axis=2)


def _facing(person_TJ3: np.ndarray) -> float:
    """Positive if nose, hands and knees point to the right."""
    x_J = person_TJ3[:, :, 0].mean(0)
    head = x_J[_NOSE].mean() - x_J[_EARS].mean()
    return float(2 * head + x_J[_WRISTS + _KNEES].mean() - x_J[_SHOULDERS + _HIPS].mean())


def _series(person_TJ3: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """What is measured in each frame (T, F), and the mean of the frames' Fourier features."""
    xy_TJ2, scores_TJ, sizes_T = person_TJ3[:, :, :2], person_TJ3[:, :, 2], _sizes(person_TJ3)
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
    series_TF, posture_TF = (np.hstack([x.reshape(len(x), -1) for x in parts]) for parts in (series, posture))
    return series_TF, np.cos(posture_TF @ _FREQUENCIES + _PHASES).mean(0)


def _interaction(person_TJ3: np.ndarray, others: Sequence[np.ndarray]) -> np.ndarray:
    """How near the parts of the most prominent other person come, whichever of the two has which role."""
    shared = [frame for frame, points_PJ3 in enumerate(others) if len(points_PJ3)]
    share, (first, second) = len(shared) / len(others), np.triu_indices(len(_PARTS))
    if len(shared) < 2:
        return np.append(share, _statistics(np.zeros((2, 2 * len(first) + 1))))
    other_TJ3 = np.stack([others[frame][prominence(others[frame]).argmax()] for frame in shared])
    apart_TJJ = np.linalg.norm(person_TJ3[shared, :, None, :2] - other_TJ3[:, None, :, :2], axis=3)
    apart_PPT = np.array([[apart_TJJ[:, a][:, :, b].min((1, 2)) for b in _PARTS] for a in _PARTS])
    near_PPT = np.exp(-apart_PPT / (2 * np.median(_sizes(person_TJ3))))
    both_2PT = np.sort([near_PPT[first, second], near_PPT[second, first]], axis=0)
    series_TF = np.c_[both_2PT.reshape(-1, len(shared)).T, other_TJ3[:, :, 2].mean(1)]
    return np.append(share, share * _statistics(series_TF))


def _statistics(x_TF: np.ndarray) -> np.ndarray:
    """Mean, deviation, trend, speed, minimum and maximum over two frames or more, (6 F,)."""
    ramp_T = np.cos(np.pi * (np.arange(len(x_TF)) + 0.5) / len(x_TF)) / len(x_TF)
    speed_F = np.abs(np.diff(x_TF, axis=0)).mean(0)
    return np.concatenate([x_TF.mean(0), x_TF.std(0), ramp_T @ x_TF, speed_F, x_TF.min(0), x_TF.max(0)])
