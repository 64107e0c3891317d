from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Clip
from cocon.data.framing import Box, _quantile, bounds, box_around, box_around_masks, cut_frames
from cocon.data.reader import ClipReader, read_windows
from cocon.errors import ShardError
from cocon.shards import ShardSet, ShardWriter, VideoRecord
from cocon.shards.codecs import encode

NOBODY = np.zeros((0, 17, 3), np.float32)
#: The side of a box, as a multiple of the longer side of its subject.
MARGIN = 1.4
#: The box around a person of half the frame's height, in heights. It spans the quantiles 0.02 to 0.98.
PERSON_BOX = MARGIN * 0.5 * (0.98 - 0.02)


def person(x: float, height: float) -> np.ndarray:
    """An upright line of keypoints, (1, 17, 3)."""
    return np.c_[np.full(17, x), 0.5 + height * np.linspace(-0.5, 0.5, 17), np.ones(17)][None].astype("f4")


def write(root: Path, view: str, **content: list) -> ShardSet:
    path, codec = root / view / "00000.h5", "keypoints" if view == "pose" else "jpeg"
    with ShardWriter(path, view=view, video_ids=["a"], parameters={"sigma": 1.0}, codec=codec) as writer:
        writer.add(VideoRecord("a", 48, 144, 48, 144, 10.0, **content))
        writer.finish(0)
    return ShardSet([path])


def test_the_box_is_a_square_around_the_main_persons_inside_the_frame() -> None:
    width = PERSON_BOX / 2  # the frame is twice as wide as high
    centred = Box(0.25 - width / 2, 0.5 - PERSON_BOX / 2, width, PERSON_BOX)
    assert box_around([person(0.25, 0.5)], 2) == pytest.approx(centred)
    assert box_around([person(0.0, 0.5)], 2).left == 0
    with_bystander = np.concatenate([person(0.25, 0.5), person(0.9, 0.1)])
    assert box_around([with_bystander], 2) == box_around([person(0.25, 0.5)], 2)
    pair = box_around([np.concatenate([person(0.25, 0.5), person(0.75, 0.5)])], 2)
    pair_width = MARGIN * (0.75 - 0.25)  # this square is higher than the frame, and is cut to it
    assert pair == pytest.approx(Box(0.5 - pair_width / 2, 0, pair_width, 1))
    assert box_around([NOBODY] * 9 + [person(0.25, 0.5)], 2) == Box()


@pytest.mark.parametrize("count", [1, 2, 17, 221])
def test_quantiles_are_those_of_numpy(count: int) -> None:
    x_N2 = np.random.default_rng(0).uniform(size=(count, 2)).round(1)
    for share in (0.02, 0.25, 0.98):
        np.testing.assert_allclose(_quantile(x_N2, share), np.quantile(x_N2, share, axis=0), atol=1e-15)


def test_flow_grows_with_the_zoom() -> None:
    """128 means no motion. The zoom is relative to a square of the frame's height, 40 px."""
    flow_THWC = np.full((1, 40, 80, 2), 128 + 10, np.uint8)
    assert (cut_frames(flow_THWC, "flow", Box(0, 0, 0.25, 0.5), 8) == 128 + 10 * 40 / 20).all()
    assert (cut_frames(flow_THWC, "flow", Box(), 8) == (128 + 10 * 40 / 80, 128 + 10)).all()


@pytest.mark.parametrize(
    ("framing", "found", "share"),
    [
        ("centre", True, 0),
        ("whole", True, 16**2 / (48 * 144)),
        ("persons", False, 16**2 / (48 * 144)),
        ("persons", True, (16 / (MARGIN * 0.5 * 48)) ** 2),
    ],
)
def test_what_happens_at_the_side_of_a_wide_video_is_seen(tmp_path: Path, framing, found, share) -> None:
    """``share`` is the part of the crop that a white square of 16 px fills."""
    frame_HWC = np.zeros((48, 144, 1), np.uint8)
    frame_HWC[16:32, 8:24] = 255
    masks = write(tmp_path, "mask", frames=[encode(frame_HWC, 95)] * 4)
    clip = Clip(
        blocks=2, frames_per_block=2, stride=1, predicted_blocks=1, crop={"mask": 16}, framing=framing
    )
    if framing == "persons":
        with pytest.raises(ShardError, match="need their keypoints"):
            read_windows(masks, "a", clip, "mask")
    write(tmp_path, "pose", keypoints=[person(16 / 144, 0.5) if found else NOBODY] * 4)
    assert read_windows(masks, "a", clip, "mask").mean() / 255 == pytest.approx(share, abs=0.01)


def test_the_box_is_a_square_around_the_path_of_a_mask() -> None:
    def square(x: float, y: float, side: float) -> Box:
        return Box((x - side / 2) / 400, (y - side / 2) / 200, side / 400, side / 200)

    masks_THW = np.zeros((24, 200, 400), np.uint8)
    assert box_around_masks(bounds(masks_THW), 400, 200) == Box()
    masks_THW[:12, 96:104, 100:110] = 255
    masks_THW[:, 150:, 300:] = 100  # a shadow
    resting = box_around_masks(bounds(masks_THW), 400, 200)
    assert resting == pytest.approx(square(x=105, y=100, side=36))  # the smallest side of a box
    masks_THW[12, :5, :5] = 255  # a flash in one frame
    assert box_around_masks(bounds(masks_THW), 400, 200) == resting
    masks_THW[13:, 96:104, 140:150] = 255  # the path now runs from x = 100 to 150
    moving = box_around_masks(bounds(masks_THW), 400, 200)
    assert moving == pytest.approx(square(x=125, y=100, side=MARGIN * 50))


def test_crops_of_other_views_follow_the_mask_from_clip_to_clip(tmp_path: Path) -> None:
    masks_THWC = np.zeros((4, 48, 144, 1), np.uint8)
    masks_THWC[:2, 16:32, 8:24] = masks_THWC[2:, 16:32, 104:120] = 255
    rgb = write(tmp_path, "rgb", frames=[encode(mask.repeat(3, axis=2), 95) for mask in masks_THWC])
    reader = ClipReader({"rgb": rgb}, Clip(crop={"rgb": 22}, framing="mask"))
    with pytest.raises(ShardError, match="need its masks"):
        reader.read("a", np.arange(2), slack=False)
    write(tmp_path, "mask", frames=[encode(mask, 95) for mask in masks_THWC])
    box_side = round(MARGIN * 16)
    for indices in ([0, 1], [2, 3], [1, 1]):
        crops_THWC, _ = reader.read("a", np.array(indices), slack=False)["rgb"]
        assert crops_THWC.mean() / 255 == pytest.approx((16 / box_side) ** 2, abs=0.01)
    elsewhere_THWC, _ = reader.read("a", np.arange(2), slack=False, framed=np.array([2, 3]))["rgb"]
    assert elsewhere_THWC.max() < 8


@pytest.mark.parametrize(("spare_bytes", "is_kept"), [(3 * 22 * 22, True), (3 * 22 * 22 - 1, False)])
def test_clips_of_a_short_video_are_kept_in_the_room_that_decoded_frames_leave(
    tmp_path: Path, spare_bytes: int, is_kept: bool
) -> None:
    """The clip has three distinct frames, whose crops take 22 x 22 bytes each."""
    masks_THWC = np.zeros((4, 48, 144, 1), np.uint8)
    for frame in range(4):
        masks_THWC[frame, 16:32, 8 * frame**2 : 8 * frame**2 + 16] = 255
    shards = {"mask": write(tmp_path, "mask", frames=[encode(mask, 95) for mask in masks_THWC])}
    clip = Clip(crop={"mask": 22}, framing="mask")
    reader = ClipReader(shards, clip, masks_THWC.nbytes + spare_bytes)
    early = np.array([0, 1, 1, 2])
    first, second, third = (reader.read("a", early, slack=False) for _ in range(3))
    assert second is not first
    assert (third is second) == is_kept

    for indices, slack in [(early, False), (early, True), (early + 1, False)]:
        np.testing.assert_equal(
            reader.read("a", indices, slack), ClipReader(shards, clip).read("a", indices, slack)
        )
