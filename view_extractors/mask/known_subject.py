"""Improves the motion mask with the contrast and size of the subject that a model was trained on.

In a short file an animal may never leave its place, so that no frame shows the floor under it. It is then the
thing in the scene that has the subject's contrast and size, and at which all movement takes place.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from cocon.video.subject import Outline, Subject
from view_extractors.mask.scene import Scene

#: Posture alone can make the subject this factor smaller or larger than in the training.
_POSTURE_FACTOR = 1.08
#: The largest change of size that is attributed to another camera distance.
_MAX_ZOOM = 2.2
#: The subject's size is only trusted if this many sample frames show it.
_MIN_SAMPLES = 3
#: The largest ratio between the quartiles of those sizes; fragments of a subject vary more.
_MAX_SIZE_SPREAD = 1.3
#: A resting subject has at least this share of the contrast that it had in the training.
_MIN_CONTRAST = 0.4
#: Pixels with this share of the subject's contrast belong to its body.
_BODY_CONTRAST = 0.75
#: Pixels with this share of it may be its tail, limbs or shadow.
_FRINGE_CONTRAST = 0.3
#: The resting body has this share of the contrast of its moving parts, unlike a stone beside it.
_RESTING_CONTRAST = 0.85
#: An object below this share of the moving area is a remnant of the subject in the scene, however faint.
_REMNANT_AREA = 0.2
#: The floor may differ from its inpainted estimate by this many grey levels.
_FLOOR_TOLERANCE = 16


def zoom_to(subject: Subject, masks: Sequence[np.ndarray]) -> float:
    """Return the zoom that gives the subject in a file's masks its usual size, or 1 if in doubt."""
    sizes = [size for mask_HW in masks if (size := Outline.of_mask(mask_HW).size)]
    if len(sizes) < _MIN_SAMPLES:
        return 1.0
    small, usual, large = subject.sizes
    lower, size, upper = np.quantile(sizes, [0.25, 0.5, 0.75])
    has_usual_size = small / _POSTURE_FACTOR <= size <= large * _POSTURE_FACTOR
    is_plausible = 1 / _MAX_ZOOM < usual / size < _MAX_ZOOM
    is_steady = upper < _MAX_SIZE_SPREAD * lower
    if is_plausible and is_steady and not has_usual_size:
        return float(usual / size)
    return 1.0


def remove_subject(scene: Scene, samples: Sequence[np.ndarray], subject: Subject) -> None:
    """If the subject has become a part of the scene, paint floor over it (Telea 2004).

    Args:
        scene: the background, whose picture is changed in place.
        samples: the frames that the scene was computed from.
        subject: the subject's known size and contrast.
    """
    samples_SHWC = np.array([scene.matched(sample) for sample in samples])
    moving_SHW = np.array([scene.mask(sample) > 0 for sample in samples_SHWC])
    has_motion_S = moving_SHW.any((1, 2))
    if not has_motion_S.any():
        return
    covered_HW = _find_resting_subject(
        scene.picture_HWC, samples_SHWC[has_motion_S], moving_SHW[has_motion_S], subject
    )
    if covered_HW is None:
        return
    seen_SNC = samples_SHWC[:, covered_HW]
    floor_NC = cv2.inpaint(scene.picture_HWC, covered_HW.view(np.uint8), 3, cv2.INPAINT_TELEA)[covered_HW]
    # Where head or tail have uncovered the true floor for a moment, that is taken.
    deviation_SN = np.abs(seen_SNC.astype(int) - floor_NC).max(2)
    nearest_NC = seen_SNC[deviation_SN.argmin(0), np.arange(len(floor_NC))]
    scene.picture_HWC[covered_HW] = np.where(
        deviation_SN.min(0)[:, None] < _FLOOR_TOLERANCE, nearest_NC, floor_NC
    )


def _find_resting_subject(
    scene_HWC: np.ndarray, samples_SHWC: np.ndarray, moving_SHW: np.ndarray, subject: Subject
) -> np.ndarray | None:
    """Return the pixels of the scene that show the subject or its shadow, bool (H, W), or None."""
    size = subject.sizes[1] * min(scene_HWC.shape[:2])
    contrast_C = np.array(subject.contrast, np.float32)
    floor_HWC = cv2.medianBlur(scene_HWC, min(round(5 * size) | 1, 255)).astype(np.float32)

    def likeness(picture_HWC: np.ndarray) -> np.ndarray:
        """Return a map that is 0 on the floor, and about 1 on the subject."""
        return cv2.blur((picture_HWC - floor_HWC) @ contrast_C / (contrast_C @ contrast_C + 1), (3, 3))

    likeness_HW = likeness(scene_HWC)
    motion_frequency_HW = cv2.GaussianBlur(moving_SHW.mean(0, np.float32), (0, 0), size)
    centre = int((likeness_HW * _dilate(moving_SHW.max(0), size / 3) * motion_frequency_HW**0.5).argmax())
    if (contrast := likeness_HW.flat[centre]) < _MIN_CONTRAST:
        return None
    body_HW = _region(likeness_HW > _BODY_CONTRAST * contrast, centre)
    reach = max(size, 1.3 * body_HW.sum() ** 0.5)
    if reach > _MAX_ZOOM * size or moving_SHW[:, _dilate(body_HW, reach)].any(1).mean() < 0.5:
        return None
    moving_contrasts = [
        likeness(sample)[where].max() for sample, where in zip(samples_SHWC, moving_SHW, strict=True)
    ]
    areas_S = moving_SHW.sum((1, 2))
    elsewhere_S = ~moving_SHW[:, _dilate(body_HW, reach / 2)].any(1)
    is_fainter = contrast < _RESTING_CONTRAST * np.median(moving_contrasts)
    larger_moves_elsewhere = (areas_S[elsewhere_S] > body_HW.sum()).any()
    if (is_fainter or larger_moves_elsewhere) and body_HW.sum() > _REMNANT_AREA * np.median(areas_S):
        return None
    # Tail, limbs and shadow are thin. What is thick beside the body is a thing that it leans on.
    fringe_HW = likeness_HW > _FRINGE_CONTRAST * contrast
    things_HW = _dilate(~_dilate(~fringe_HW | _dilate(body_HW, 1), reach / 3), reach / 2) & ~body_HW
    return _dilate(_region(fringe_HW & _dilate(body_HW, reach) & ~things_HW, centre), reach / 5)


def _dilate(where_HW: np.ndarray, pixels: float) -> np.ndarray:
    """Grow a boolean mask by a distance, of at least one pixel."""
    return cv2.distanceTransform((~where_HW).view(np.uint8), cv2.DIST_L2, 3) <= max(pixels, 1)


def _region(where_HW: np.ndarray, pixel: int) -> np.ndarray:
    """Return the connected component that contains a pixel, which is given by its flat index."""
    regions_HW = cv2.connectedComponents(where_HW.view(np.uint8))[1]
    return np.asarray(regions_HW == regions_HW.flat[pixel])
