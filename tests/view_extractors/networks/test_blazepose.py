import numpy as np
import pytest

from cocon.registry.views import COCO_KEYPOINTS
from tests.view_extractors.networks.helpers import stored
from view_extractors.base import Resources
from view_extractors.mask.blazepose import BlazePoseMask
from view_extractors.networks import blazepose
from view_extractors.networks.blazepose import CROP_PX, BlazePose, Person, crop_around, pixel_centres, refine
from view_extractors.pose.blazepose import BlazePosePose

# The 33 landmarks in the order that MediaPipe documents.
LANDMARK_NAMES = """
nose left_eye_inner left_eye left_eye_outer right_eye_inner right_eye right_eye_outer left_ear right_ear
mouth_left mouth_right left_shoulder right_shoulder left_elbow right_elbow left_wrist right_wrist left_pinky
right_pinky left_index right_index left_thumb right_thumb left_hip right_hip left_knee right_knee left_ankle
right_ankle left_heel right_heel left_foot_index right_foot_index
"""


def person(to_frame):
    """One who fills the crop, with all keypoints at (50, 90) px."""
    keypoints = np.tile(np.float32([50, 90, 0.5]), (17, 1))
    return Person(keypoints, np.full((CROP_PX, CROP_PX), 20, np.float32), to_frame)


def test_landmarks_are_mapped_to_coco_by_name():
    names = LANDMARK_NAMES.split()
    assert tuple(names[index] for index in blazepose.COCO_LANDMARKS) == COCO_KEYPOINTS


@pytest.mark.parametrize(
    ("head", "corners"),
    [([100, 40], [[50, 30], [150, 130]]), ([140, 80], [[150, 30], [50, 130]])],
    ids=["upright: scaled and shifted", "lying: up in the crop is right in the frame"],
)
def test_the_crop_shows_the_body_upright_with_a_margin(head, corners):
    crop = crop_around(np.array([100.0, 80.0]), np.array(head))
    np.testing.assert_allclose([[0, 0, 1], [CROP_PX, CROP_PX, 1]] @ crop.T, corners)


@pytest.mark.parametrize("edge", [[100.0, 80.0], [np.nan, 0.0]])
def test_circle_without_a_size_gives_no_crop(edge):
    assert crop_around(np.array([100.0, 80.0]), np.array(edge)) is None


def test_refinement_by_a_heatmap():
    heatmaps = np.full((64, 64, 4), -20.0, np.float32)
    heatmaps[30, 22, 0] = 20  # two cells right of and one above the landmark
    heatmaps[31, 20, 1] = -0.1  # less than .5: not seen
    heatmaps[0, 1, 2] = 20  # at the border of the heatmap
    heatmaps[5, 5, 3] = 20  # the landmark lies outside of the heatmap
    points = np.array([[81.0, 125.0], [81.0, 125.0], [2.0, 2.0], [-9.0, 20.0]])
    expected = [[88, 120], [81, 125], [4, 0], [-9, 20]]
    np.testing.assert_allclose(refine(points, heatmaps), expected, atol=1e-3)


def test_refinement_agrees_with_a_slow_one():
    rng = np.random.default_rng(0)
    heatmaps = rng.normal(0, 4, (64, 64, 19)).astype(np.float32)
    points = rng.uniform(-10, 266, (19, 2))
    expected = points.copy()
    for j, (x, y) in enumerate(points):
        column, row = int(np.floor(x / 4)), int(np.floor(y / 4))
        if not (0 <= column < 64 and 0 <= row < 64):
            continue
        cells = [
            (c, r)
            for r in range(max(0, row - 3), min(64, row + 4))
            for c in range(max(0, column - 3), min(64, column + 4))
        ]
        weights = [1 / (1 + np.exp(-heatmaps[r, c, j])) for c, r in cells]
        if max(weights) >= 0.5:
            expected[j] = 4 * np.average(cells, axis=0, weights=weights)
    np.testing.assert_allclose(refine(points, heatmaps), expected, rtol=1e-5)


def test_keypoints_are_fractions_of_the_frame():
    found, nobody = stored(BlazePosePose, [person(np.eye(2, 3)), None], (120, 200))
    assert found.shape == (1, 17, 3)
    np.testing.assert_allclose(found[0, 0], [0.25, 0.75, 0.5])
    assert nobody.shape == (0, 17, 3)


def test_mask_is_placed_where_the_crop_is():
    # The crop is the square from (40, 20) to (104, 84) of the frame: (20, 10) to (52, 42) as stored.
    persons = [person(np.array([[0.25, 0, 40], [0, 0.25, 20]])), None]
    mask, nobody = stored(BlazePoseMask, persons, (100, 160), short_side=50)
    expected = np.zeros((50, 80))
    expected[10:42, 20:52] = 255
    assert np.abs(mask - expected).mean() < 2
    assert mask[12:40, 22:50].min() > 250
    assert np.abs(mask.mean(axis=0)[[20, 51]] - mask.mean(axis=0)[[51, 20]]).max() < 4, "placed symmetrically"
    assert nobody.max() == 0


def test_pixel_centres_of_a_doubling():
    np.testing.assert_allclose(pixel_centres(2 * np.eye(2, 3)) @ [0, 0, 1], [0.5, 0.5])


def test_nobody_in_an_empty_scene(blazepose_weights, moving):
    network = BlazePose(None, Resources())
    network.start()
    assert network.infer([np.zeros((47, 63, 3), np.uint8), moving(1)[0]]) == [None, None]
