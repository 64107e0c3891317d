"""Every kind of model of earlier releases is adapted, or is told why not."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from cocon import load
from cocon.datasets.manifest import Video
from cocon.inference.in_memory import write_losslessly
from cocon.inference.saved_model.config import read_config
from cocon.inference.saved_model.load import Model
from tests.inference.project import cocon
from tests.releases.archives import unpacked
from tests.releases.test_answers import cocon as in_folder
from tests.tables import read_csv

pytestmark = pytest.mark.usefixtures("warm_python")


def write_negatives(source: str) -> None:
    """Write a folder's videos into ``negatives`` as another camera: in inverted colours, upside down."""
    for path in Path(source).rglob("*.mp4"):
        capture = cv2.VideoCapture(str(path))
        frames = []
        while (frame := capture.read()[1]) is not None:
            frames.append(255 - frame[::-1])
        negative = "negatives" / path.relative_to(source).with_suffix(".mov")
        negative.parent.mkdir(parents=True, exist_ok=True)
        write_losslessly(negative, np.array(frames), capture.get(cv2.CAP_PROP_FPS))


@pytest.mark.parametrize("release", ["0.5.0", "0.13.0", "0.15.0", "0.17.0", "0.19.0", "0.21.0"])
@pytest.mark.thorough
def test_a_model_of_clips_learns_the_labels_of_another_camera(
    release: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(unpacked(release, tmp_path))
    write_negatives("clips")
    assert cocon("adapt", "negatives", "--model", "results/clips", "--output", "adapted", "--threads", 1) == 0
    assert read_config(Path("adapted")).adaptation.labelled_clips >= 8
    with load("adapted") as adapted:
        results = adapted.annotate("negatives")
    assert [result.label for result in results] == [result.path.parent.name for result in results]


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["0.7.0", "0.12.0"])
def test_a_model_of_recordings_is_centred_on_another_camera_and_not_on_its_own(
    release: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(unpacked(release, tmp_path))
    write_negatives("rec")
    video = min(Path("negatives").glob("*.mov"))
    with load("results/rec") as model, model.adapt("negatives") as adapted, adapted.adapt("rec") as back:
        first_scores = model.annotate(video, timeline=True)[0].over_time
        adapted_scores = adapted.annotate(video, timeline=True)[0].over_time
        assert np.abs(first_scores.probabilities - adapted_scores.probabilities).max() > 0.05
        assert not read_config(back.folder_).adaptation.is_new_place
        with np.load(back.folder_ / "events.npz") as now, np.load(model.folder_ / "events.npz") as then:
            np.testing.assert_equal(dict(now), dict(then))


@pytest.mark.thorough
def test_a_model_of_paired_clips_is_adapted_to_exchanged_cameras(tmp_path: Path) -> None:
    """The commands have processes of their own, since they load a plugin."""
    folder = unpacked("0.12.0", tmp_path)
    clips = "side/ --view side=paired/ --view imu=imu/ --plugin mine.py"
    in_folder(folder, f"adapt {clips} --model results/paired/model --output adapted")
    in_folder(folder, f"predict {clips} --model adapted --output today.csv")
    rows = read_csv(folder / "today.csv")
    assert len(rows) == 8
    assert [row["label"] for row in rows] == [Path(row["video"]).parent.name for row in rows]


def test_a_model_of_tracks_is_told_to_train_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(unpacked("0.12.0", tmp_path))
    assert cocon("adapt", "tracks", "--model", "results/tracks", "--output", "adapted") != 0
    assert "cannot be adapted, since it reads only tracks, sensors" in capfd.readouterr().err


@pytest.mark.thorough
def test_a_model_of_recordings_knows_what_it_was_centred_on(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(unpacked("0.19.0", tmp_path))
    write_negatives("rec")
    videos = [Video(path.name, path, "", "", {}) for path in Path("negatives").glob("*.mov")]
    with load("results/rec") as model:
        model.adapt("negatives", output="adapted").close()
    assert not any(Model("results/rec").learned.among(videos))
    assert all(Model("adapted").learned.among(videos))
