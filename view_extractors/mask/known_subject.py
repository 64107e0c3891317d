"""What the mask of motion gains by knowing the subject of a model: its contrast, and its size.

In a short file an animal may never leave its place, so that no frame shows the floor under it. It is then the
thing in the scene that has the subject's contrast and size, and at which all movement takes place.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from cocon.video.subject import Outline, Subject
from view_extractors.mask.scene import Scene

#: factor beyond the sizes of the training that a posture explains, and the largest that a distance does
_POSTURE, _MOST_ZOOM = 1.08, 2.2
#: samples that must show it, and the factor between the quartiles of their sizes: fragments vary more
_FEWEST, _STEADY = 3, 1.3
#: shares of its contrast: in this file, of that in the training; of its body, and of its tail and shadow
_FAINTEST, _BODY, _FRINGE = 0.4, 0.75, 0.3
#: share of the contrast of what moves that the resting body has too, unlike a stone beside it
_SAME_FUR = 0.85
#: share of the area of what moves below which a thing is what remains of a ghost, however faint
_REMNANT = 0.2
#: levels of 255 by which the floor may differ from its estimate
_FLOOR = 16


def zoom_to(subject: Subject, masks: Sequence[np.ndarray]) -> float:
    """The factor that gives the subject in a file's masks its usual size; 1 if it has it, or in doubt."""
    sizes = [size for mask_HW in masks if (size := Outline.of_mask(mask_HW).size)]
    if len(sizes) < _FEWEST:
        return 1.0
    (small, usual, large), (lower, size, upper) = subject.sizes, np.quantile(sizes, [0.25, 0.5, 0.75])
    is_other = not small / _POSTURE <= size <= large * _POSTURE and 1 / _MOST_ZOOM < usual / size < _MOST_ZOOM
    return float(usual / size) if is_other and upper < _STEADY * lower else 1.0


def remove_subject(scene: Scene, samples: Sequence[np.ndarray], subject: Subject) -> None:
    """If the subject has become a part of the scene, paint floor over it (Telea 2004).

    Args:
        scene: its picture is replaced.
        samples: that it was made of.
        subject: with a contrast.
    """
    samples_SHWC = np.array([scene.matched(sample) for sample in samples])
    moving_SHW = np.array([scene.mask(sample) > 0 for sample in samples_SHWC])
    if not (some_S := moving_SHW.any((1, 2))).any():
        return
    if (covered_HW := _covered(scene.picture_HWC, samples_SHWC[some_S], moving_SHW[some_S], subject)) is None:
        return
    seen_SNC = samples_SHWC[:, covered_HW]
    floor_NC = cv2.inpaint(scene.picture_HWC, covered_HW.view(np.uint8), 3, cv2.INPAINT_TELEA)[covered_HW]
    # Where head or tail have uncovered the true floor for a moment, that is taken.
    off_SN = np.abs(seen_SNC.astype(int) - floor_NC).max(2)
    nearest_NC = seen_SNC[off_SN.argmin(0), np.arange(len(floor_NC))]
    scene.picture_HWC[covered_HW] = np.where(off_SN.min(0)[:, None] < _FLOOR, nearest_NC, floor_NC)


def _covered(
    scene_HWC: np.ndarray, samples_SHWC: np.ndarray, moving_SHW: np.ndarray, subject: Subject
) -> np.ndarray | None:
    """Where the subject lies in the scene, with its shadow, bool (H, W); None if it is not in it."""
    size, contrast_C = subject.sizes[1] * min(scene_HWC.shape[:2]), np.array(subject.contrast, np.float32)
    floor_HWC = cv2.medianBlur(scene_HWC, min(round(5 * size) | 1, 255)).astype(np.float32)

    def likeness(picture_HWC: np.ndarray) -> np.ndarray:
        """0 on the floor, and about 1 on the subject."""
        return cv2.blur((picture_HWC - floor_HWC) @ contrast_C / (contrast_C @ contrast_C + 1), (3, 3))

    like_HW, often_HW = likeness(scene_HWC), cv2.GaussianBlur(moving_SHW.mean(0, np.float32), (0, 0), size)
    centre = int((like_HW * _grown(moving_SHW.max(0), size / 3) * often_HW**0.5).argmax())
    if (contrast := like_HW.flat[centre]) < _FAINTEST:
        return None
    body_HW = _region(like_HW > _BODY * contrast, centre)
    reach = max(size, 1.3 * body_HW.sum() ** 0.5)
    if reach > _MOST_ZOOM * size or moving_SHW[:, _grown(body_HW, reach)].any(1).mean() < 0.5:
        return None
    of_moving = [likeness(each)[where].max() for each, where in zip(samples_SHWC, moving_SHW, strict=True)]
    areas_S, elsewhere_S = moving_SHW.sum((1, 2)), ~moving_SHW[:, _grown(body_HW, reach / 2)].any(1)
    is_another = contrast < _SAME_FUR * np.median(of_moving) or (areas_S[elsewhere_S] > body_HW.sum()).any()
    if is_another and body_HW.sum() > _REMNANT * np.median(areas_S):
        return None
    # Tail, limbs and shadow are thin. What is thick beside the body is a thing that it leans on.
    fringe_HW = like_HW > _FRINGE * contrast
    things_HW = _grown(~_grown(~fringe_HW | _grown(body_HW, 1), reach / 3), reach / 2) & ~body_HW
    return _grown(_region(fringe_HW & _grown(body_HW, reach) & ~things_HW, centre), reach / 5)


def _grown(where_HW: np.ndarray, pixels: float) -> np.ndarray:
    return cv2.distanceTransform((~where_HW).view(np.uint8), cv2.DIST_L2, 3) <= max(pixels, 1)


def _region(where_HW: np.ndarray, pixel: int) -> np.ndarray:
    """The connected part that has a pixel, which is given by its flat index."""
    regions_HW = cv2.connectedComponents(where_HW.view(np.uint8))[1]
    return np.asarray(regions_HW == regions_HW.flat[pixel])
