"""Scores extracted views against the ground truth of the demo's renderer.

A truth has the arrays of :class:`cocon.renderer.truth.Truth`.

Of several persons, one counts in a frame if at least half of the 17 joints are in sight: inside the picture
and not behind another person. The smaller person of a video is the one whose torso is smallest in the mean
over its frames.
"""

import math
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from zipfile import ZipFile

import cv2
import numpy as np

from cocon.errors import CoConError
from cocon.files.checked import read_npz, reading
from cocon.registry.views import COCO_KEYPOINTS
from cocon.shards import Shard, ShardSet, VideoInfo
from cocon.video.decoder import period_of
from view_extractors.flow.base import bytes_to_flow, rescale_flow

Figures = dict[str, float]
Truth = dict[str, np.ndarray]

JOINTS = len(COCO_KEYPOINTS)
PCK_RADIUS = 0.2
"""A keypoint is correct if it is nearer than this to its joint, in torsos."""
MATCH_RADIUS = 0.5
"""A person is found if the mean distance of the keypoints from the joints is smaller, in torsos."""
COVERED = 0.5
"""A mask has found a person if it covers this part of the person's visible part."""
_SHOULDERS = [COCO_KEYPOINTS.index("left_shoulder"), COCO_KEYPOINTS.index("right_shoulder")]
_HIPS = [COCO_KEYPOINTS.index("left_hip"), COCO_KEYPOINTS.index("right_hip")]
_NOT_BY_FRAME = ("size", "flow", "flow_index")
_AGAIN = "render the videos again"
_reading = partial(reading, what="file of the truth", error=CoConError, missing=_AGAIN, damaged=_AGAIN)
_EXCHANGE = {"left": "right", "right": "left"}
#: For each joint, the index of its counterpart on the other side of the body.
OTHER_SIDE = [
    COCO_KEYPOINTS.index("_".join(_EXCHANGE.get(word, word) for word in name.split("_")))
    for name in COCO_KEYPOINTS
]


def score(shards: Path, truth: Path, shard_count: int | None = None) -> dict[str, Figures]:
    """Score every view of ``shards/<view>/*.h5`` that has a truth: pose, mask and flow.

    The truth of a video is ``truth/<id>.npz``; videos without one are left out. ``shard_count`` is the number
    of shards of a view; None: all that are there.

    Returns:
        Figures by view; each has ``videos`` next to what the view's function in this module measures. Poses
        and masks of videos whose truth has several persons are listed separately, see :func:`of_several`.

    Raises:
        CoConError: there is nothing to compare.
    """
    figures = {}
    for view, measure in MEASURES.items():
        if (Path(shards) / view).is_dir():
            shard_set = ShardSet.of_folder(Path(shards) / view, shard_count)
            files = [(info, Path(truth) / f"{info.id}.npz") for info in shard_set.videos.values()]
            pairs = [(info, path) for info, path in files if info.usable and path.is_file()]
            several = [
                pair for pair in pairs if view in MEASURES_OF_SEVERAL and _has_several_persons(pair[1])
            ]
            alone = [pair for pair in pairs if pair not in several]
            if alone:
                figures[view] = {"videos": float(len(alone)), **measure(shard_set, alone)}
            if several:
                measured = MEASURES_OF_SEVERAL[view](shard_set, several)
                figures[of_several(view)] = {"videos": float(len(several)), **measured}
    if not figures:
        raise CoConError(
            f"no video of the folders {', '.join(MEASURES)} in {shards} has ground truth in {truth}",
            "only videos of `cocon render` have ground truth: pass its folder, for example data/demo/truth",
        )
    return figures


def of_several(view: str) -> str:
    """Return the key of the figures of videos with several persons."""
    return f"{view}, several persons"


def _has_several_persons(path: Path) -> bool:
    """Return whether a file of the truth has an axis of persons.

    Raises:
        CoConError: it is not a truth file.
    """
    with _reading(path), ZipFile(path) as members:
        return "persons_packed.npy" in members.namelist()


def _load(path: Path, shards: ShardSet, info: VideoInfo, names: tuple[str, ...]) -> Truth:
    """Load arrays of a video's ground truth, reduced to the frames that are stored.

    Args:
        path: the file of the ground truth.
        shards: the shards of one view.
        info: the video's entry in these shards.
        names: the names of the arrays.

    Raises:
        CoConError: it is not a truth file, or belongs to another rendering.
    """
    with _reading(path):
        arrays = read_npz(path)
        truth = {name: arrays[name] for name in names}
        frames = len(arrays["joints" if "joints" in names else "mask_packed"])
        _check(truth, frames, arrays["joints"].shape[1:2] if "persons_packed" in arrays else ())
    parameters = shards.shards[0].parameters
    rate = info.fps * frames / info.frames
    if "flow" in truth and parameters.get("reference_fps"):
        # The true flow is that of one frame, and the stored one that of 1 / reference_fps s.
        truth["flow"] = truth["flow"] * (rate / parameters["reference_fps"])
    if fps := parameters.get("fps"):
        stored_S = np.unique([period_of(frame / rate, fps) for frame in range(frames)], return_index=True)[1]
        truth = {name: array if name in _NOT_BY_FRAME else array[stored_S] for name, array in truth.items()}
        if "flow" in truth:
            _, index_F, rows_F = np.intersect1d(stored_S, truth["flow_index"], return_indices=True)
            truth |= {"flow_index": index_F, "flow": truth["flow"][rows_F]}
        frames = len(stored_S)
    if frames != info.frames:
        raise CoConError(
            f"{path} has {frames} frames, the shard {info.frames}",
            "the videos were rendered again: extract their views again",
        )
    return truth


def _check(truth: Truth, frames: int, persons: tuple[int, ...]) -> None:
    """Raise a ValueError for an array of another kind of number or shape; ``persons`` is (P,), or empty."""
    height, width = map(int, truth.get("size", (0, 0)))
    flow_index = truth.get("flow_index", np.zeros(0))
    bits = (height, math.ceil(width / 8))
    expected = {
        "joints": ("f", (frames, *persons, JOINTS, 2)),
        "joints_visible": ("b", (frames, *persons, JOINTS)),
        "joints_inside": ("b", (frames, *persons, JOINTS)),
        "size": ("iu", (2,)),
        "mask_packed": ("u", (frames, *bits)),
        "persons_packed": ("u", (frames, *persons, *bits)),
        "flow_index": ("iu", (len(flow_index),)),
        "flow": ("i", (len(flow_index), height, width, 2)),
    }
    for name, array in truth.items():
        kinds, shape = expected[name]
        if array.dtype.kind not in kinds or array.shape != shape:
            raise ValueError(f"'{name}' is {array.dtype} {array.shape}, not {shape} of kind {kinds}")
    if not np.isin(flow_index, range(frames)).all():
        raise ValueError(f"'flow_index' has frames outside of 0 to {frames - 1}")


def _true_masks(packed_HB: np.ndarray, truth: Truth, info: VideoInfo) -> np.ndarray:
    """Return the true masks at the stored size; a pixel is set if the person covers most of it.

    Args:
        packed_HB: ``mask_packed`` or ``persons_packed``, (..., H, W / 8).
        truth: the ground truth, whose ``size`` is read.
        info: the video's entry, which has the stored size.

    Returns:
        Bool (..., h, w).
    """
    height, width = truth["size"].tolist()
    masks_NHW = np.unpackbits(packed_HB, axis=-1, count=width).reshape(-1, height, width)
    size = (info.width, info.height)
    stored_NHW = [
        cv2.resize(mask.astype(np.float32), size, interpolation=cv2.INTER_AREA) > 0.5 for mask in masks_NHW
    ]
    return np.reshape(stored_NHW, (*packed_HB.shape[:-2], info.height, info.width))


def torso(joints_J2: np.ndarray) -> float:
    """Return the size of the torso, in the units of the joints."""
    left, right = joints_J2[_SHOULDERS]
    left_hip, right_hip = joints_J2[_HIPS]
    lines = ((left + right - left_hip - right_hip) / 2, left - right_hip, right - left_hip)
    return float(max(np.linalg.norm(line) for line in lines))


def score_pose(shards: ShardSet, pairs: list[tuple[VideoInfo, Path]]) -> Figures:
    """Return the detection rate, and the best person's PCK@0.2 over the joints inside the frame.

    A joint is correct within 0.2 of the torso's size, the largest of the two diagonals from shoulder to hip
    and the line between the middles of shoulders and hips. Frames without a person count in the detection
    rate only.
    """
    detected = []
    correct = []
    for info, path in pairs:
        truth = _load(path, shards, info, ("joints", "joints_visible"))
        poses = shards.keypoints(info.id)
        for persons, joints, visible in zip(poses, truth["joints"], truth["joints_visible"], strict=True):
            detected.append(len(persons) > 0)
            if len(persons):
                best = persons[persons[:, :, 2].mean(axis=1).argmax()]
                correct += list(_near(_in_pixels(best, info), joints)[visible])
    return {"frames": float(len(detected)), "detection rate": _mean(detected), "PCK@0.2": _mean(correct)}


def _near(found_J2: np.ndarray, joints_J2: np.ndarray) -> np.ndarray:
    """Return which keypoints are correct, bool (17,)."""
    return np.asarray(np.linalg.norm(found_J2 - joints_J2, axis=1) < PCK_RADIUS * torso(joints_J2))


def _in_pixels(keypoints: np.ndarray, info: VideoInfo) -> np.ndarray:
    """Convert stored x and y to the px of the ground truth, which has pixel centres at integers."""
    return np.asarray(
        keypoints[..., :2] * np.array([info.source_width, info.source_height]) + info.borders - 0.5
    )


def score_mask(shards: ShardSet, pairs: list[tuple[VideoInfo, Path]]) -> Figures:
    """Return the mean IoU over frames with a person, at the stored size and with masks cut at 0.5."""
    ratios = []
    for info, path in pairs:
        truth = _load(path, shards, info, ("mask_packed", "size"))
        ratios += _overlaps(shards.read(info.id, np.arange(info.frames))[..., 0] > 127, truth, info)
    return {"frames": float(len(ratios)), "IoU": _mean(ratios)}


def _overlaps(found_THW: np.ndarray, truth: Truth, info: VideoInfo) -> list[float]:
    """Return the intersection over union of each frame that has a person."""
    masks = zip(_true_masks(truth["mask_packed"], truth, info), found_THW, strict=True)
    return [(true & predicted).sum() / (true | predicted).sum() for true, predicted in masks if true.any()]


def score_flow(shards: ShardSet, pairs: list[tuple[VideoInfo, Path]]) -> Figures:
    """Return the mean end-point error in px of the stored size, everywhere and on the person.

    ``still`` is the error of a flow that is zero everywhere, i.e. the mean true motion.
    """
    bounds = {video_id: _bound(shard) for shard in shards.shards for video_id in shard.videos}
    sums = np.zeros(6)
    for info, path in pairs:
        truth = _load(path, shards, info, ("flow_index", "flow", "mask_packed", "size"))
        person_THW = _true_masks(truth["mask_packed"], truth, info)[truth["flow_index"]]
        predicted_FHW2 = bytes_to_flow(shards.read(info.id, truth["flow_index"]), bounds[info.id])
        for predicted, raw, person in zip(predicted_FHW2, truth["flow"], person_THW, strict=True):
            true = rescale_flow(raw.astype(np.float32) / 64, (info.height, info.width))
            error = np.linalg.norm(predicted - true, axis=2)
            still = np.linalg.norm(true, axis=2)
            sums[:3] += error.size, error.sum(), still.sum()
            sums[3:] += person.sum(), error[person].sum(), still[person].sum()
    everywhere = sums[:3] / max(sums[0], 1)
    on_person = sums[3:] / max(sums[3], 1)
    return {
        "end-point error": float(everywhere[1]),
        "end-point error, still": float(everywhere[2]),
        "end-point error on the person": float(on_person[1]),
        "end-point error on the person, still": float(on_person[2]),
    }


def _bound(shard: Shard) -> float:
    bound = shard.parameters.get("bound")
    if not isinstance(bound, int | float) or not 0 < bound < math.inf:
        raise CoConError(f"{shard.path} does not record the bound of its flow", "extract it again")
    return bound


def score_poses_of_several(shards: ShardSet, pairs: list[tuple[VideoInfo, Path]]) -> Figures:
    """Return how many persons are found, and PCK@0.2 of those.

    In each frame, true and found persons are matched (see :func:`match`); a found person without a match is a
    false positive. PCK@0.2 is taken over all joints inside the picture, whether another person hides them or
    not; ``in sight`` leaves hidden ones out. ``lost persons as wrong`` counts the joints of persons who are
    not found, too, as wrong.
    """
    false_positives = []  # per frame
    # These have one entry per true person and frame.
    is_matched = []
    smaller_found = []
    # These have one entry per joint.
    correct = []
    in_sight = []
    smaller_correct = []
    with_lost = []
    for info, path in pairs:
        truth = _load(path, shards, info, ("joints", "joints_inside", "joints_visible"))
        smallest = _smallest(truth)
        for t, detected_FJ3 in enumerate(shards.keypoints(info.id)):
            joints_PJ2 = truth["joints"][t]
            inside_PJ = truth["joints_inside"][t]
            detected_FJ2 = _in_pixels(detected_FJ3, info)
            matches = match(joints_PJ2, inside_PJ, detected_FJ2)
            false_positives.append(len(detected_FJ2) - len(matches))
            for person in _visible_persons(truth, t):
                is_matched.append(person in matches)
                near_J = np.zeros(JOINTS, bool)
                if person in matches:
                    near_J = _near(detected_FJ2[matches[person]], joints_PJ2[person])
                    correct += list(near_J[inside_PJ[person]])
                    in_sight += list(near_J[truth["joints_visible"][t, person]])
                with_lost += list(near_J[inside_PJ[person]])
                if person == smallest:
                    smaller_found.append(person in matches)
                    if person in matches:
                        smaller_correct += list(near_J[inside_PJ[person]])
    return {
        "frames": float(len(false_positives)),
        "persons": float(len(is_matched)),
        "persons found": _mean(is_matched),
        "persons found, the smaller": _mean(smaller_found),
        "false persons per frame": _mean(false_positives),
        "PCK@0.2": _mean(correct),
        "PCK@0.2, in sight": _mean(in_sight),
        "PCK@0.2, the smaller": _mean(smaller_correct),
        "PCK@0.2, lost persons as wrong": _mean(with_lost),
    }


def match(joints_PJ2: np.ndarray, inside_PJ: np.ndarray, found_FJ2: np.ndarray) -> dict[int, int]:
    """Match detected persons to true ones greedily, nearest first, up to :data:`MATCH_RADIUS`.

    Near is the mean distance of the keypoints over the joints inside the picture, in units of the true torso,
    with left and right exchanged if that is nearer.

    Args:
        joints_PJ2: the joints of the true persons.
        inside_PJ: joints inside the picture; a person without any has no match.
        found_FJ2: the keypoints of the detected persons, in the same units.

    Returns:
        Index of the found person by that of the true one.
    """
    distance_PF = np.full((len(joints_PJ2), len(found_FJ2)), np.inf)
    for person, (joints_J2, inside_J) in enumerate(zip(joints_PJ2, inside_PJ, strict=True)):
        if inside_J.any() and len(found_FJ2):
            distances = [
                np.linalg.norm(found_FJ2[:, order][:, inside_J] - joints_J2[inside_J], axis=2).mean(axis=1)
                for order in (list(range(JOINTS)), OTHER_SIDE)
            ]
            distance_PF[person] = np.min(distances, axis=0) / torso(joints_J2)
    matches: dict[int, int] = {}
    while distance_PF.size and distance_PF.min() < MATCH_RADIUS:
        person, detection = divmod(int(distance_PF.argmin()), len(found_FJ2))
        matches[person] = detection
        distance_PF[person] = np.inf
        distance_PF[:, detection] = np.inf
    return matches


def score_masks_of_several(shards: ShardSet, pairs: list[tuple[VideoInfo, Path]]) -> Figures:
    """Return how much of the persons is covered, at the stored size and with masks cut at 0.5.

    ``IoU`` is that of the union of all persons, mean over frames with a person. ``persons covered`` is the
    part of what is in sight of a person that the found mask covers, mean over persons; a person is found if
    that is at least :data:`COVERED`.
    """
    ratios: list[float] = []
    covered: list[float] = []
    smaller_covered: list[float] = []
    for info, path in pairs:
        names = ("mask_packed", "size", "persons_packed", "joints", "joints_visible")
        truth = _load(path, shards, info, names)
        persons_TPHW = _true_masks(truth["persons_packed"], truth, info)
        predicted_THW = shards.read(info.id, np.arange(info.frames))[..., 0] > 127
        smallest = _smallest(truth)
        ratios += _overlaps(predicted_THW, truth, info)
        for t, predicted_HW in enumerate(predicted_THW):
            for person in _visible_persons(truth, t):
                in_sight_HW = persons_TPHW[t, person]
                if in_sight_HW.any():
                    covered.append(float(predicted_HW[in_sight_HW].mean()))
                    if person == smallest:
                        smaller_covered.append(covered[-1])
    return {
        "frames": float(len(ratios)),
        "persons": float(len(covered)),
        "IoU": _mean(ratios),
        "persons covered": _mean(covered),
        "persons covered, the smaller": _mean(smaller_covered),
        "persons found": _mean([part >= COVERED for part in covered]),
    }


def _visible_persons(truth: Truth, t: int) -> list[int]:
    """Return the persons of whom at least half of the joints are visible in frame ``t``."""
    return [person for person, seen_J in enumerate(truth["joints_visible"][t]) if 2 * seen_J.sum() >= JOINTS]


def _smallest(truth: Truth) -> int:
    """Return the index of the person with the smallest mean torso."""
    sizes_PT = [[torso(joints) for joints in joints_TJ2] for joints_TJ2 in truth["joints"].swapaxes(0, 1)]
    return int(np.mean(sizes_PT, axis=1).argmin())


def _mean(values: Sequence[float]) -> float:
    return float(np.mean(values)) if len(values) else 0.0


Measure = Callable[[ShardSet, list[tuple[VideoInfo, Path]]], Figures]
MEASURES: dict[str, Measure] = {"pose": score_pose, "mask": score_mask, "flow": score_flow}
MEASURES_OF_SEVERAL: dict[str, Measure] = {"pose": score_poses_of_several, "mask": score_masks_of_several}
