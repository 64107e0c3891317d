import json

import numpy as np
import pytest

from cocon.errors import CoConError
from cocon.shards.codecs import encode
from tests.shards.written import write_shard
from tests.view_extractors.scoring.truths import save_truth
from view_extractors.cli import main
from view_extractors.flow.base import flow_to_bytes, rescale_flow
from view_extractors.scoring.score import OTHER_SIDE, match, score, torso

FRAMES, SIZE, STORED = 4, 160, 80
STILL = encode(np.full((STORED, STORED, 2), 128, np.uint8), 100)
MOTION = np.float32([3.0, -4.0])
FACE = [0, 1, 2, 3, 4]


def standing(x, height=80.0):
    """Joints of a person around ``x``, from the head at y = 20 downwards: torso 1 / 2, 1 / 4 wide."""
    joints = np.tile(np.float32([x, 20]), (17, 1))
    out = [0.125, 0.2, 0.2, 0.125, 0.125, 0.125]  # of shoulders, elbows, wrists, hips, knees, ankles
    down = [0.1, 0.3, 0.5, 0.6, 0.8, 1]
    joints[5::2] += np.float32(height) * np.float32([out, down]).T
    joints[6::2] += np.float32(height) * np.float32([np.negative(out), down]).T
    return joints


LEFT, RIGHT = standing(40), standing(120, 60)


@pytest.fixture(autouse=True)
def truth(tmp_path):
    """The file of "walk/a", who is ``LEFT`` with one joint outside; "pair" is ``LEFT`` and ``RIGHT``."""
    mask = np.zeros((FRAMES, SIZE, SIZE), bool)
    mask[:, 40:120, 60:100] = True
    flow = np.zeros((2, SIZE, SIZE, 2), np.int16)
    flow[:, 40:120, 60:100] = 64 * MOTION
    joints, visible = np.stack([LEFT] * FRAMES), np.tile(np.arange(17) < 16, (FRAMES, 1))
    path = tmp_path / "truth" / "walk" / "a.npz"
    save_truth(path, mask, joints=joints, joints_visible=visible, flow_index=np.int32([0, 2]), flow=flow)
    save_pair(tmp_path)
    return path


def save_pair(folder, **arrays):
    masks = np.zeros((FRAMES, 2, SIZE, SIZE), bool)
    masks[:, 0, 20:100, 20:60], masks[:, 1, 20:80, 100:140] = True, True
    save_truth(folder / "truth" / "pair.npz", masks, joints=np.array([[LEFT, RIGHT]] * FRAMES), **arrays)


def scored(folder, view, frames, ids=("walk/a", "unknown/b"), **parameters):
    """The figures of a shard in which every video has these frames."""
    path, codec = folder / "shards" / view / "00000.h5", "keypoints" if view == "pose" else "jpeg"
    write_shard(path, view, codec, dict.fromkeys(ids, frames), (STORED, STORED), 16.0, parameters=parameters)
    return score(folder / "shards", folder / "truth")


def found(*persons):
    """The stored keypoints of persons with these joints."""
    keypoints = np.ones((len(persons), 17, 3), np.float32)
    keypoints[:, :, :2] = (np.reshape(persons, (-1, 17, 2)) + 0.5) / SIZE
    return keypoints


def scored_poses(folder, *persons):
    """The figures of the pair when these persons are found in every frame."""
    return scored(folder, "pose", [found(*persons)] * FRAMES, ["pair"])["pose, several persons"]


def test_torso_is_the_longest_of_three_lines():
    assert torso(LEFT) == pytest.approx(np.hypot(40, 20))


def test_pose(tmp_path):
    near, far = LEFT + np.array([0.15 * torso(LEFT), 0]), LEFT.copy()
    far[:4, 1] += 0.3 * torso(LEFT)
    far[16] += 100  # not visible in the truth: does not count
    both = found(LEFT + 50, LEFT)
    both[0, :, 2] = 0.3  # the best scored person counts
    figures = scored(tmp_path, "pose", [found(near), found(far), found(), both])["pose"]
    assert (figures["videos"], figures["detection rate"]) == (1, 0.75)
    assert figures["PCK@0.2"] == pytest.approx(1 - 4 / (3 * 16))


def test_mask(tmp_path):
    mask = np.zeros((STORED, STORED, 1), np.uint8)
    mask[20:60, 30:40] = 255  # half of the person
    assert scored(tmp_path, "mask", [encode(mask, 100)] * FRAMES)["mask"]["IoU"] == pytest.approx(0.5)


def test_flow(tmp_path):
    true = np.zeros((SIZE, SIZE, 2), np.float32)
    true[40:120, 60:100] = MOTION
    perfect = encode(flow_to_bytes(rescale_flow(true, (STORED, STORED)), 4), 100)
    figures = scored(tmp_path, "flow", [perfect, STILL, STILL, STILL], bound=4)["flow"]
    # On the person the true motion is 2.5 px at the stored size, found in one of the two frames.
    assert figures["end-point error on the person"] == pytest.approx(1.25, abs=0.05)
    assert figures["end-point error on the person, still"] == pytest.approx(2.5)
    assert figures["end-point error"] == pytest.approx(1.25 * 40 * 20 / 80**2, abs=0.03)
    assert figures["end-point error, still"] == pytest.approx(2.5 * 40 * 20 / 80**2)


def test_flow_of_a_reference_rate_is_compared_with_the_motion_of_that_time(tmp_path, truth):
    half = rescale_flow(np.load(truth)["flow"][0] / np.float32(128), (STORED, STORED))
    frames = [encode(flow_to_bytes(half, 4), 100)] * FRAMES
    figures = scored(tmp_path, "flow", frames, bound=4, reference_fps=32)["flow"]
    assert figures["end-point error on the person"] < 0.05
    assert figures["end-point error on the person, still"] == pytest.approx(1.25)


def test_some_frames_are_compared_with_their_own_truth(tmp_path, truth):
    """Of four frames at 32 a second, 0 and 2 are stored."""
    arrays = dict(np.load(truth))
    arrays["joints"] += np.float32([0, 20, 40, 60])[:, None, None]
    arrays["flow_index"][0], arrays["flow"][0] = 1, 640
    np.savez(truth, **arrays)
    assert scored(tmp_path, "pose", list(map(found, arrays["joints"][::2])), fps=16)["pose"]["PCK@0.2"] == 1
    flow = rescale_flow(arrays["flow"][1] / np.float32(64), (STORED, STORED))
    frames = [encode(flow_to_bytes(each, 4), 100) for each in (0 * flow, flow)]
    figures = scored(tmp_path, "flow", frames, bound=4, fps=16)["flow"]
    assert figures["end-point error on the person"] < 0.05
    assert figures["end-point error on the person, still"] == pytest.approx(2.5)


@pytest.mark.parametrize(
    ("persons", "of_persons", "of_joints"),
    [
        ([RIGHT, LEFT], (1, 1, 0), (1, 1, 1)),
        ([LEFT], (0.5, 0, 0), (1, 0, 0.5)),
        ([], (0, 0, 0), (0, 0, 0)),
        ([LEFT, RIGHT, LEFT + 1, standing(80)], (1, 1, 2), (1, 1, 1)),
        ([LEFT[OTHER_SIDE], RIGHT[OTHER_SIDE]], (1, 1, 0), (5 / 17,) * 3),  # the face lies in one point
    ],
    ids=["in any order", "the smaller is lost", "nobody", "false persons", "exchanged sides"],
)
def test_poses_of_several(tmp_path, persons, of_persons, of_joints):
    figures = scored_poses(tmp_path, *persons)
    assert (figures["videos"], figures["frames"], figures["persons"]) == (1, FRAMES, 2 * FRAMES)
    names = ("persons found", "persons found, the smaller", "false persons per frame")
    names += ("PCK@0.2", "PCK@0.2, the smaller", "PCK@0.2, lost persons as wrong")
    assert [figures[name] for name in names] == pytest.approx([*of_persons, *of_joints])


def test_wrong_joints_are_counted_over_the_picture_and_over_what_is_in_sight(tmp_path):
    visible, inside = np.ones((FRAMES, 2, 17), bool), np.ones((FRAMES, 2, 17), bool)
    visible[:, 1, FACE] = False  # behind the other
    visible[:, 1, 16] = inside[:, 1, 16] = False  # outside of the picture
    save_pair(tmp_path, joints_visible=visible, joints_inside=inside)
    off = RIGHT.copy()
    off[FACE] += [0.3 * torso(RIGHT), 0]
    off[16] += 50
    figures = scored_poses(tmp_path, LEFT, off)
    assert figures["persons found"] == 1
    assert figures["PCK@0.2, the smaller"] == pytest.approx(11 / 16)
    assert figures["PCK@0.2"] == pytest.approx((17 + 11) / (17 + 16))
    assert figures["PCK@0.2, in sight"] == 1


def test_a_person_with_few_joints_in_sight_does_not_count(tmp_path):
    visible = np.ones((FRAMES, 2, 17), bool)
    visible[0, 1, :9] = False  # 8 of 17 are left
    visible[1, 1, :8] = False  # 9 of 17 are left
    save_pair(tmp_path, joints_visible=visible)
    figures = scored_poses(tmp_path, LEFT, RIGHT)
    assert figures["persons"] == 2 * FRAMES - 1
    assert figures["false persons per frame"] == 0  # found, though not asked for


def test_the_nearest_two_are_matched_first():
    truth = np.stack([standing(40), standing(60)])
    inside = np.ones((2, 17), bool)
    # The first found person is nearest to the second true one, the other one is left for the first.
    assert match(truth, inside, np.stack([standing(57), standing(52)])) == {1: 0, 0: 1}
    assert match(truth, inside, np.stack([standing(40 - 0.6 * torso(truth[0]))])) == {}
    inside[0] = False
    assert match(truth, inside, truth) == {1: 1}
    assert match(truth, inside, np.zeros((0, 17, 2))) == {}


def test_masks_of_several(tmp_path):
    mask = np.zeros((STORED, STORED, 1), np.uint8)
    mask[10:50, 10:30] = 255  # all of the first
    mask[10:20, 50:70] = 255  # a third of the second
    (figures,) = scored(tmp_path, "mask", [encode(mask, 100)] * FRAMES, ["pair"]).values()
    assert figures["IoU"] == pytest.approx((800 + 200) / (800 + 600))
    assert figures["persons covered"] == pytest.approx((1 + 1 / 3) / 2)
    assert figures["persons covered, the smaller"] == pytest.approx(1 / 3)
    assert figures["persons found"] == 0.5


def test_command_prints_and_writes_one_person_and_several_apart(tmp_path, monkeypatch, capsys):
    scored(tmp_path, "pose", [found(LEFT)] * FRAMES, ["walk/a", "pair"])
    monkeypatch.chdir(tmp_path)
    assert main(["score", "--shards", "shards", "--truth", "truth", "--output", "score.json"]) == 0
    figures = json.loads((tmp_path / "score.json").read_text())
    assert figures["pose"] == {"videos": 1, "frames": FRAMES, "detection rate": 1, "PCK@0.2": 1}
    assert figures["pose, several persons"]["persons found"] == 0.5
    assert main(["score", "--shards", "shards", "--truth", "truth"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[3].split() == ["pose", "PCK@0.2", "1"]
    assert len({len(line) for line in lines}) == 1


@pytest.mark.parametrize(
    ("frames", "options", "message"),
    [
        (FRAMES, {"ids": ["unknown/b"]}, "has ground truth in"),
        (FRAMES - 1, {"bound": 4}, "rendered again"),
        (FRAMES, {}, "does not record the bound of its flow"),
        (FRAMES, {"bound": "x"}, "does not record the bound of its flow"),
        (FRAMES, {"bound": 0}, "does not record the bound of its flow"),
    ],
)
def test_a_shard_that_cannot_be_scored_is_a_sentence(tmp_path, frames, options, message):
    with pytest.raises(CoConError, match=message):
        scored(tmp_path, "flow", [STILL] * frames, **options)


@pytest.mark.parametrize("content", [b"", b"text", b"PK\x05\x06" + bytes(18)])
def test_a_file_that_is_no_truth_is_a_sentence(tmp_path, truth, content):
    truth.write_bytes(content)
    with pytest.raises(CoConError, match=r"a\.npz is not a file of the truth") as error:
        scored(tmp_path, "pose", [found(LEFT)] * FRAMES)
    assert "render the videos again" in error.value.hint


@pytest.mark.parametrize(
    ("view", "video", "name", "array"),
    [
        ("pose", "walk/a", "joints", np.zeros((FRAMES, 16, 2))),
        ("pose", "walk/a", "joints_visible", np.ones((FRAMES - 1, 17), bool)),
        ("pose", "walk/a", "joints_visible", np.ones((FRAMES, 17), np.uint8)),
        ("pose", "pair", "joints_inside", np.ones((FRAMES, 17), bool)),
        ("mask", "walk/a", "mask_packed", np.zeros((FRAMES, SIZE, SIZE), np.uint8)),
        ("mask", "pair", "persons_packed", np.zeros((FRAMES, 3, SIZE, SIZE // 8), np.uint8)),
        ("flow", "walk/a", "flow", np.zeros((2, 2, SIZE, SIZE), np.int16)),
        ("flow", "walk/a", "flow_index", np.int32([0, FRAMES])),
    ],
)
def test_an_array_that_does_not_fit_is_named(tmp_path, view, video, name, array):
    path = tmp_path / "truth" / f"{video}.npz"
    np.savez(path, **dict(np.load(path)) | {name: array})
    with pytest.raises(CoConError, match=rf"is not a file of the truth \('{name}' "):
        scored(tmp_path, view, [found(LEFT) if view == "pose" else STILL] * FRAMES, [video], bound=4)
