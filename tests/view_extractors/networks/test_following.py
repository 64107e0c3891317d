import numpy as np
import pytest

from cocon.config.schema import MaskExtraction, MovenetParameters, PoseExtraction
from view_extractors.base import Resources
from view_extractors.networks.following import Region
from view_extractors.networks.movenet import MoveNet

WHOLE = Region.whole(np.zeros((240, 320, 3)), 256)


@pytest.mark.parametrize(
    ("boxes", "region"),
    [
        ([[150, 100, 170, 140]], Region(100, 60, 220, 180, (96, 96))),  # as large as in the whole frame
        ([[0, 0, 20, 40]], Region(0, 0, 120, 120, (96, 96))),
        ([[130, 8, 190, 232]], Region(64, 0, 256, 240, (120, 96))),  # a large person is scaled down
        ([[0, 0, 20, 40], [300, 200, 320, 240]], WHOLE),
        ([[5, 5, 5, 5]], WHOLE),
        ([], WHOLE),
    ],
)
def test_the_region_around_persons(boxes, region):
    assert WHOLE.around(np.reshape(boxes, (-1, 4))) == region


def test_somebody_is_lost_at_an_edge_of_the_region_but_not_at_one_of_the_frame():
    region = Region(0, 0, 120, 120, (96, 96))
    assert not region.has_lost(np.array([[0, 0, 20, 40]]), WHOLE)
    assert region.has_lost(np.array([[100, 0, 119, 40]]), WHOLE)
    assert region.has_lost(np.zeros((0, 4)), WHOLE)
    assert not WHOLE.has_lost(np.zeros((0, 4)), WHOLE)


def white_boxes(pictures, seen):
    """Stands in for the network: a person is what is white, with all keypoints at its centre."""
    for picture in pictures:
        seen.append(picture.shape[:2])
        rows_P56, points_N2 = np.zeros((1, 56), np.float32), np.argwhere(picture[..., 0] > 127)
        if len(points_N2):
            low_2, high_2 = np.array([points_N2.min(0), points_N2.max(0) + 1]) / picture.shape[:2]
            rows_P56[0] = [*[*(low_2 + high_2) / 2, 1] * 17, *low_2, *high_2, 1]
        yield rows_P56


@pytest.mark.usefixtures("movenet_weights")
@pytest.mark.parametrize("cuts", [[], [1, 2, 7], [5]])
def test_a_followed_person_has_the_places_of_the_frame_also_after_a_jump(cuts):
    lefts = [40, 45, 50, 55, 60, 65, 70, 250, 255, 260, 265, 270]
    frames = np.zeros((len(lefts), 240, 320, 3), np.uint8)
    for frame, left in zip(frames, lefts, strict=True):
        frame[100:140, left : left + 20] = 255
    network, seen = MoveNet(MovenetParameters(follow=True), Resources(1)), []
    network._rows = lambda pictures: list(white_boxes(pictures, seen))
    found = [persons for part in np.split(frames, cuts) for persons in network.infer(part)]
    for persons, left in zip(found, lefts, strict=True):
        np.testing.assert_allclose(persons.boxes_P4, [[left, 100, left + 20, 140]], atol=1)
        np.testing.assert_allclose(persons.keypoints_PJ3[0, 0], [left + 10, 120, 1], atol=1)
    assert (seen.count((192, 256)), seen.count((96, 96))) == (3 + 3, 9)


def test_shards_name_the_option_only_if_it_is_on():
    movenet = {"movenet": {"follow": True}}
    assert PoseExtraction(**movenet).in_use()["movenet"]["follow"]
    assert MaskExtraction(selfie=movenet).in_use()["selfie"]["movenet"]["follow"]
    assert "follow" not in str([PoseExtraction().in_use(), MaskExtraction().in_use()])
