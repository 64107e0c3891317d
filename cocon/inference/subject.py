"""Measures the subject in stored masks or keypoints: of a training, and of a recording to compare with it."""

from collections.abc import Mapping

import cv2
import numpy as np

from cocon.config.schema import Clip
from cocon.data.framing import prominence
from cocon.features.steps.frames import step_frames
from cocon.registry.views import PHOTOGRAPH
from cocon.shards import ShardSet
from cocon.video.subject import Outline, Subject

#: frames of a training that are measured, and the fewest of them that must show the subject
_SAMPLE, _FEWEST = 600, 20
#: of the small, the usual and the large values
_QUANTILES = 0.05, 0.5, 0.95
#: mean score of keypoints below which the detector has rather found furniture than a person
_CERTAIN = 0.2
#: outlines across the picture, and as many upright ones, that tell a stretch
_EACH_WAY = 25
#: the elongation of a rigid body varies less; that of a person says nothing about the picture
_RIGID = 0.35


def subject_of(shards: Mapping[str, ShardSet], clip: Clip) -> Subject | None:
    """The subject in the shards of a training, by view; None if they hardly show one."""
    if (shown := showing_subject(shards)) is None:
        return None
    videos = [info for info in shown.videos.values() if info.usable]
    total, outlines, contrasts = sum(info.frames for info in videos), [], []
    photographs = shards.get(PHOTOGRAPH) if clip.follows == shown.view == "mask" else None
    for info in videos[:: 1 + len(videos) // _SAMPLE]:
        count = 1 + _SAMPLE * info.frames // total
        frames = (np.arange(0.5, count) * info.frames / count).astype(int)
        outlines.append(own_F3 := outlines_of(shown, info.id, frames))
        if photographs and info.id in photographs.videos and photographs.videos[info.id].usable:
            for frame in frames[own_F3[:, 0] > 0][::4]:
                contrasts.append(
                    _contrast(*(each.read(info.id, [frame])[0] for each in (photographs, shown)))
                )
    if len(seen_N3 := seen(np.concatenate(outlines))) < _FEWEST:
        return None
    sizes, elongations, _ = map(tuple, np.quantile(seen_N3, _QUANTILES, axis=0).T.round(4).tolist())
    contrast = tuple(np.median(contrasts, axis=0).round().tolist()) if contrasts else None
    return Subject(sizes, elongations, stretch_of(seen_N3), contrast)


def showing_subject(shards: Mapping[str, ShardSet]) -> ShardSet | None:
    """Of shards by view, those in which the subject is measured: of its mask of motion, or its keypoints."""
    by_motion = "mask" in shards and shards["mask"].shards[0].parameters.get("backend") == "motion"
    return shards["mask"] if by_motion else shards.get("pose")


def outlines_of(shards: ShardSet, video_id: str, frames: np.ndarray | None = None) -> np.ndarray:
    """The :class:`Outline` in some frames of a video, by default five per second; float32 (F, 3)."""
    frames, info = step_frames(shards.times(video_id)) if frames is None else frames, shards.videos[video_id]
    if shards.view == "mask":
        batches = (shards.read(video_id, some) for some in np.array_split(frames, 1 + len(frames) // 64))
        outlines = [Outline.of_mask(mask_HW) for masks in batches for mask_HW in masks[..., 0]]
    else:
        outlines = [_of_person(each, info.width, info.height) for each in shards.keypoints(video_id, frames)]
    return np.array(outlines, np.float32)


def seen(outlines_N3: np.ndarray) -> np.ndarray:
    """Those that show a subject."""
    return np.asarray(outlines_N3[outlines_N3[:, 0] > 0])


def stretch_of(outlines_N3: np.ndarray) -> float | None:
    """The logarithm of the factor by which the picture seems too wide, if a rigid subject turns in it."""
    _, elongations_N, across_N = outlines_N3.T
    groups = across_N > 0.5, across_N < -0.5
    if min(map(np.count_nonzero, groups)) < _EACH_WAY or elongations_N.std() > _RIGID:
        return None
    # Postures only shorten a body, so its most slender outlines are compared.
    lying, upright = (np.quantile(elongations_N[own_N], 0.9) for own_N in groups)
    return round(float(lying - upright) / 1.7, 4)  # those have an `across` of about 1 and -0.7


def _of_person(points_PJ3: np.ndarray, width: int, height: int) -> Outline:
    certain_PJ3 = points_PJ3[points_PJ3[:, :, 2].mean(1) > _CERTAIN] * [width, height, 1]
    if not len(certain_PJ3):
        return Outline()
    return Outline.of_points(certain_PJ3[prominence(certain_PJ3).argmax(), :, :2], min(width, height))


def _contrast(picture_HWC: np.ndarray, mask_HW1: np.ndarray) -> np.ndarray:
    """The colour in a mask less that around it, (3,)."""
    picture_HWC, inside_HW = cv2.resize(picture_HWC, mask_HW1.shape[1::-1]), (mask_HW1 > 127).view(np.uint8)
    around_HW = cv2.dilate(inside_HW, np.ones((9, 9), np.uint8)) & (mask_HW1[..., 0] == 0)
    return np.subtract(cv2.mean(picture_HWC, inside_HW), cv2.mean(picture_HWC, around_HW))[:3]
