"""The skeletons of NTU RGB+D, and MediaPipe's landmarks in NumPy files."""

import numpy as np
import pytest
from numpy.testing import assert_allclose

from cocon.errors import DatasetError
from cocon.signals.outline import outline_of
from cocon.signals.read import read_signal
from cocon.signals.recordings import files_in


def write_ntu(path, frames):
    """Write frames, each of which has the x of its bodies by their ids. A joint's number is its y."""
    lines = [len(frames)]
    for bodies in frames:
        lines.append(len(bodies))
        for body, x in bodies.items():
            lines += [f"7205759403793110{body} 0 1 1 1 1 0 0.02 0.05 2", 25]
            lines += [f"{x} {joint} 3 277 191 NaN NaN 0 0 0 0 {min(joint, 2)}" for joint in range(25)]
    path.write_text("\r\n".join(map(str, lines)))
    return path


def test_the_actors_are_followed_across_ids_and_a_chair_is_left_out(tmp_path):
    frames = [{1: 9, 2: 5.0, 3: 0}, {3: 1, 2: 5.1, 1: 9}, {}, {4: 2, 1: 9, 2: 5.2}]
    signal = read_signal(write_ntu(tmp_path / "a.skeleton", frames))
    heads = [points["head"] for points in signal.points_by_individual().values()]
    assert_allclose(signal.values_NPD[:, heads, 0].T, [[0, 1, np.nan, 2], [5, 5.1, np.nan, 5.2]])
    assert signal.values_NPD[0, signal.names.index("right_wrist")].tolist() == [0, 10, 3]
    assert signal.confidence_NP[0, :3].tolist() == [0, 0.5, 1]


def write_bodies(path, frames):
    """Write frames, each of which has the width and the height of its bodies by their ids."""
    lines = [len(frames)]
    for bodies in frames:
        lines.append(len(bodies))
        for body, (width, height) in bodies.items():
            lines += [f"{body} 0 1 1 1 1 0 0.02 0.05 2", 25]
            lines += [f"{body + width * x} {height * x} 3 0 0 0 0 0 0 0 0 2" for x in np.linspace(0, 1, 25)]
    path.write_text("\n".join(map(str, lines)))
    return path


UPRIGHT, WIDE = (0.5, 1.7), (1.5, 0.5)


@pytest.mark.parametrize(
    ("frames", "actors"),
    [
        pytest.param([{1: UPRIGHT, 2: WIDE}] * 10, 1, id="a table"),
        pytest.param([{1: UPRIGHT, 2: UPRIGHT}] * 10, 2, id="a person who stands still"),
        pytest.param([{1: UPRIGHT, 2: UPRIGHT}] * 4 + [{1: UPRIGHT, 2: WIDE}] * 6, 2, id="one who falls"),
        pytest.param([{1: UPRIGHT}] * 4 + [{2: WIDE}] * 6, 1, id="one who lies, under a new id"),
        pytest.param([{1: WIDE}] * 10, 1, id="one who lies alone"),
    ],
)
def test_furniture_is_no_actor(tmp_path, frames, actors):
    signal = read_signal(write_bodies(tmp_path / "a.skeleton", frames))
    assert len(signal.points_by_individual()) == actors
    assert np.isfinite(signal.values_NPD).all()


def test_hands_get_the_depth_of_the_wrists(tmp_path):
    rows = np.random.default_rng(0).uniform(0.1, 1, (5, 258)).astype(np.float32)
    rows[1, 132:195] = 0  # no left hand
    rows[3, :132] = 0  # no pose
    np.save(tmp_path / "a.npy", rows)
    signal = read_signal(tmp_path / "a.npy")
    depths = dict(zip(signal.names, signal.values_NPD[..., 2].T, strict=True))
    assert_allclose(depths["left_hand_0"][[0, 2, 4]], depths["pose_15"][[0, 2, 4]], atol=1e-6)
    assert np.isnan(depths["left_hand_0"][1])
    assert depths["right_hand_0"][3] == pytest.approx(depths["pose_16"][[2, 4]].mean())
    assert_allclose(depths["right_hand_20"] - depths["right_hand_0"], rows[:, -1] - rows[:, -61], atol=1e-6)


@pytest.mark.parametrize("frames", [[], [{}, {}]])
def test_a_skeleton_file_without_a_body_is_blank(tmp_path, frames):
    assert outline_of(write_ntu(tmp_path / "a.skeleton", frames)).is_blank


def test_a_skeleton_file_that_is_cut_short_is_refused(tmp_path):
    path = write_ntu(tmp_path / "a.skeleton", [{1: 0}] * 2)
    path.write_bytes(path.read_bytes()[:-200])
    with pytest.raises(DatasetError, match="not a complete NTU RGB\\+D skeleton file"):
        read_signal(path)


@pytest.mark.parametrize("width", [1662, 1692], ids=["face", "face with irises"])
def test_landmarks_are_the_same_in_a_file_per_frame_and_per_clip(tmp_path, width):
    rows = np.random.default_rng(0).random((12, width), np.float32)
    rows[5] = 0
    np.save(tmp_path / "1.npy", rows)
    (tmp_path / "0").mkdir()
    for frame in set(range(12)) - {5}:
        np.save(tmp_path / f"0/{frame}.npy", rows[frame])
    paths = [file.path for file in files_in(tmp_path, 30)]
    assert [path.name for path in paths] == ["0", "1.npy"]
    for signal in map(read_signal, paths):
        assert_allclose(signal.values_NPD[10, signal.names.index("right_hand_20"), :2], rows[10, -3:-1])
        assert signal.confidence_NP[10, 1] == rows[10, 7]
        assert np.isnan(signal.values_NPD[5]).all()

    before = outline_of(paths[0])
    np.save(tmp_path / "0/3.npy", rows[4].astype(float))
    assert outline_of(paths[0]).checksum != before.checksum
    (tmp_path / "0/3.npy").write_bytes(b"")
    with pytest.raises(DatasetError, match=r"3\.npy is damaged"):
        read_signal(paths[0])


def test_other_arrays_need_an_export_or_a_plugin(tmp_path):
    (tmp_path / "take").mkdir()
    for frame in range(3):
        np.save(tmp_path / f"take/{frame}.npy", np.zeros(7))
    (file,) = files_in(tmp_path, 30)
    with pytest.raises(DatasetError) as refusal:
        read_signal(file.path)
    assert "export it as CSV" in refusal.value.hint
    assert "cocon.plugins.reader" in refusal.value.hint
