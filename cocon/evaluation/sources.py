"""Finds a source of clips, such as a camera, that has only one class while the others have several.

A classifier then learns to answer that class for whatever this camera shows.
"""

import math
from collections import Counter
from collections.abc import Hashable, Iterator, Mapping

import cv2
import numpy as np

from cocon.grouping import grouped

#: Backgrounds are compared at this width and height (px), without the light that varies over so many px.
_SIZE = (32, 24)
_LIGHT_SIGMA = 3
#: Two clips are of one fixed camera if their backgrounds have this correlation.
_SAME_CAMERA = 0.5
#: A source counts from so many clips on, if they are this share of their class.
_FEWEST_CLIPS = 5
_SHARE_OF_CLASS = 0.1
#: Among footage from all over, a few clips of one film are normal, so a source must be larger.
_FEWEST_AMONG_MANY = 15
#: Footage is of a few cameras if so many times more clips are in mixed sources than in tiny ones.
_FEW_CAMERAS = 4
#: The probability below which it is no chance that all clips of a source have one class.
_CHANCE = 0.02


def background_of(frames_THWC: np.ndarray) -> np.ndarray:
    """Return a unit vector of what stays in place in ``uint8`` frames; it is shorter if they are blank."""
    small_THW = [
        cv2.resize(frame_HW, _SIZE, interpolation=cv2.INTER_AREA) for frame_HW in frames_THWC.mean(3)
    ]
    background_HW = np.median(small_THW, axis=0)
    details_HW = background_HW - cv2.GaussianBlur(background_HW, (0, 0), _LIGHT_SIGMA)
    # The root keeps a dark figure on a light floor from outweighing the room.
    details_D = (np.sign(details_HW) * np.sqrt(np.abs(details_HW))).ravel()
    return np.asarray(details_D / max(1.0, float(np.linalg.norm(details_D))))


def cameras_of(backgrounds: Mapping[str, np.ndarray]) -> dict[str, int]:
    """Return a number for each clip, which those of one fixed camera share; see :func:`background_of`."""
    from scipy.sparse.csgraph import connected_components  # not at the top: the help needs no extra

    backgrounds_ND = np.stack(list(backgrounds.values()))
    _, cameras_N = connected_components(backgrounds_ND @ backgrounds_ND.T >= _SAME_CAMERA, directed=False)
    return dict(zip(backgrounds, cameras_N.tolist(), strict=True))


def sources_of_one_class(sources: Mapping[str, Hashable], labels: Mapping[str, str]) -> Iterator[list[str]]:
    """Yield the clips of each source that stands out by having a single class, the largest first.

    Args:
        sources: the source of each clip, by id.
        labels: the class of each of these clips.
    """
    clips_by_source = grouped(sources, lambda clip: sources[clip])
    of_one_class = [clips for clips in clips_by_source.values() if len({labels[clip] for clip in clips}) == 1]
    in_mixed_sources = len(sources) - sum(map(len, of_one_class))
    in_small_sources = sum(len(clips) for clips in of_one_class if len(clips) < _FEWEST_CLIPS)
    fewest = _FEWEST_CLIPS if in_mixed_sources > _FEW_CAMERAS * in_small_sources else _FEWEST_AMONG_MANY
    class_sizes = Counter(labels[clip] for clip in sources)
    for clips in sorted(of_one_class, key=len, reverse=True):
        class_size = class_sizes[labels[clips[0]]]
        is_large = len(clips) >= max(fewest, _SHARE_OF_CLASS * class_size)
        chance = math.comb(class_size, len(clips)) / math.comb(len(sources), len(clips))
        # Where every class has a look of its own, that look may be its action.
        stands_out = in_mixed_sources + in_small_sources >= (len(sources) - class_size) / 2
        if is_large and stands_out and chance < _CHANCE:
            yield clips
