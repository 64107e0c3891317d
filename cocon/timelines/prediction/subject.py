"""Measures the subject's size and shape in stored masks or keypoints.

A model remembers these measures from its training, and new recordings are compared with them. An outline is a
row of three numbers: the size (0 without a subject), the elongation, and how horizontal the subject lies.
"""

from collections.abc import Mapping

import cv2
import numpy as np

from cocon.config.schema import Clip
from cocon.data.framing import prominence
from cocon.registry.views import PHOTOGRAPH
from cocon.shards import ShardSet
from cocon.timelines.features.frames import step_frames
from cocon.video.subject import Outline, Subject

#: About this many frames of the training are measured.
_SAMPLE = 600
#: At least this many of them must show the subject.
_FEWEST = 20
#: The quantiles that stand for small, usual and large values.
_QUANTILES = 0.05, 0.5, 0.95
#: Below this mean score of the keypoints, a detection is more likely furniture than a person.
_CERTAIN = 0.2
#: Measuring a stretch of the picture takes this many horizontal outlines, and as many vertical ones.
_EACH_WAY = 25
#: A rigid body's elongation has a smaller standard deviation. A person's says nothing about the picture.
_RIGID = 0.35


def subject_of(shards: Mapping[str, ShardSet], clip: Clip) -> Subject | None:
    """Describe the subject in the training shards of each view, or return None if they rarely show one."""
    subject_shards = showing_subject(shards)
    if subject_shards is None:
        return None
    videos = [info for info in subject_shards.videos.values() if info.usable]
    total_frames = sum(info.frames for info in videos)
    outlines = []
    contrasts = []
    rgb_shards = shards.get(PHOTOGRAPH) if clip.follows == subject_shards.view == "mask" else None
    for info in videos[:: 1 + len(videos) // _SAMPLE]:
        count = 1 + _SAMPLE * info.frames // total_frames
        frames = (np.arange(0.5, count) * info.frames / count).astype(int)
        outlines_F3 = outlines_of(subject_shards, info.id, frames)
        outlines.append(outlines_F3)
        if rgb_shards and info.id in rgb_shards.videos and rgb_shards.videos[info.id].usable:
            for frame in frames[outlines_F3[:, 0] > 0][::4]:
                picture_HWC = rgb_shards.read(info.id, [frame])[0]
                mask_HW1 = subject_shards.read(info.id, [frame])[0]
                contrasts.append(_contrast(picture_HWC, mask_HW1))
    seen_N3 = seen(np.concatenate(outlines))
    if len(seen_N3) < _FEWEST:
        return None
    sizes, elongations, _ = map(tuple, np.quantile(seen_N3, _QUANTILES, axis=0).T.round(4).tolist())
    contrast = tuple(np.median(contrasts, axis=0).round().tolist()) if contrasts else None
    return Subject(sizes, elongations, stretch_of(seen_N3), contrast)


def showing_subject(shards: Mapping[str, ShardSet]) -> ShardSet | None:
    """Return the shards in which the subject is measured: the motion masks, else the poses, else None."""
    by_motion = "mask" in shards and shards["mask"].shards[0].parameters.get("backend") == "motion"
    return shards["mask"] if by_motion else shards.get("pose")


def outlines_of(shards: ShardSet, video_id: str, frames: np.ndarray | None = None) -> np.ndarray:
    """Return the subject's :class:`Outline` in frames of a video, float32 (F, 3).

    Args:
        shards: masks or poses.
        video_id: the video.
        frames: the frame indices; by default five per second.
    """
    if frames is None:
        frames = step_frames(shards.times(video_id))
    info = shards.videos[video_id]
    if shards.view == "mask":
        batches = (shards.read(video_id, batch) for batch in np.array_split(frames, 1 + len(frames) // 64))
        outlines = [Outline.of_mask(mask_HW) for masks in batches for mask_HW in masks[..., 0]]
    else:
        outlines = [
            _person_outline(points_PJ3, info.width, info.height)
            for points_PJ3 in shards.keypoints(video_id, frames)
        ]
    return np.array(outlines, np.float32)


def seen(outlines_N3: np.ndarray) -> np.ndarray:
    """Return the outlines that show a subject."""
    return np.asarray(outlines_N3[outlines_N3[:, 0] > 0])


def stretch_of(outlines_N3: np.ndarray) -> float | None:
    """Return the logarithm of the factor by which the picture seems too wide.

    It is None unless a rigid subject is seen both horizontally and vertically.
    """
    _, elongations_N, across_N = outlines_N3.T
    groups = across_N > 0.5, across_N < -0.5
    if min(map(np.count_nonzero, groups)) < _EACH_WAY or elongations_N.std() > _RIGID:
        return None
    # Postures only shorten a body, so its most slender outlines are compared.
    lying, upright = (np.quantile(elongations_N[in_group_N], 0.9) for in_group_N in groups)
    return round(float(lying - upright) / 1.7, 4)  # those have an `across` of about 1 and -0.7


def _person_outline(points_PJ3: np.ndarray, width: int, height: int) -> Outline:
    """Return the outline of the most prominent confidently detected person, or an empty one."""
    certain_PJ3 = points_PJ3[points_PJ3[:, :, 2].mean(1) > _CERTAIN] * [width, height, 1]
    if not len(certain_PJ3):
        return Outline()
    return Outline.of_points(certain_PJ3[prominence(certain_PJ3).argmax(), :, :2], min(width, height))


def _contrast(picture_HWC: np.ndarray, mask_HW1: np.ndarray) -> np.ndarray:
    """Return the mean colour inside a mask minus that around it, (3,)."""
    picture_HWC = cv2.resize(picture_HWC, mask_HW1.shape[1::-1])
    inside_HW = (mask_HW1 > 127).view(np.uint8)
    around_HW = cv2.dilate(inside_HW, np.ones((9, 9), np.uint8)) & (mask_HW1[..., 0] == 0)
    return np.subtract(cv2.mean(picture_HWC, inside_HW), cv2.mean(picture_HWC, around_HW))[:3]
