"""A model watches a camera: from the command line, from Python and in the example."""

import csv
import runpy
import signal
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import count, islice
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest

import cocon
from cocon.cli import main
from cocon.errors import ConfigError, DatasetError
from cocon.inference.live import WindowLabeller, answers, window_settings
from cocon.inference.outputs.result import Result
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.streams.stream import Source, Window, WindowSettings
from cocon.inference.views.given_frames import FrameCache, GivenFrames, stored_pictures
from cocon.video import open_video
from tests.inference.project import CLASSES, FPS, Project, write_video
from tests.inference.streams.camera_server import SECRET, Camera, coloured, running_camera
from tests.releases.archives import unpacked

#: A program that is not forked, so that a kill reaches it.
COCON = Path(sys.executable).with_name("cocon")


@pytest.fixture
def camera(monkeypatch: pytest.MonkeyPatch) -> Iterator[Camera]:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with running_camera() as running:
        yield running


@pytest.fixture(scope="module")
def loaded(folder: Path) -> Iterator[cocon.VideoClassifier]:
    with cocon.load(folder, "cpu").set_params(verbose=False) as model:
        yield model


@pytest.mark.thorough
def test_the_table_is_whole_after_a_kill_and_a_second_start(
    folder: Path, camera: Camera, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    table = tmp_path / "seen.csv"

    def first_answer(stop: int, status: int, *options: str) -> str:
        command = [COCON, "predict", camera.address, "--model", folder, "--output", table, "-v", *options]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            line = process.stdout.readline()
            process.send_signal(stop)
            output = line + "".join(process.communicate())
        assert process.returncode == status, output
        assert SECRET not in output
        return line

    assert f" s: {CLASSES[0]} " in first_answer(signal.SIGKILL, -9, "--top-k", "3", "--fast")
    assert " s: none of the classes " in first_answer(signal.SIGTERM, 143, "--threshold", "1")
    rows = list(csv.DictReader(table.read_text("utf-8-sig").splitlines()))
    assert {row["video"] for row in rows} == {f"http://***@127.0.0.1:{camera.server_port}/***0cab?***"}
    assert {row["label"] for row in rows[:3]} == {CLASSES[0], "'=green", CLASSES[2]}
    assert sum(float(row["score"]) for row in rows[:3]) == pytest.approx(1, abs=1e-3)
    assert rows[-1]["label"] == "none of the classes"
    assert datetime.fromisoformat(rows[0]["time"]) < datetime.fromisoformat(rows[-1]["time"])


def test_python_follows_the_camera_until_the_iterator_is_closed(
    loaded: cocon.VideoClassifier, camera: Camera
) -> None:
    watching = loaded.watch(camera.address)
    red = next(watching)
    assert (red.label, red.score) == (CLASSES[0], red.scores[CLASSES[0]])
    camera.frame = coloured(2)
    loaded.close()
    assert CLASSES[2] in (answer.label for answer in islice(watching, 100))
    watching.close()
    assert camera.has_lost_client.wait(60)


def test_the_example_plays_a_file_to_its_end(
    loaded: cocon.VideoClassifier, repository: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    video = write_video(tmp_path / "camera.mp4", [0] * FPS + [2] * FPS, seed=99)
    runpy.run_path(str(repository / "examples/camera.py"))["watch"](loaded, str(video), fast=True)
    assert capsys.readouterr().out.splitlines()[-1] == f"1.9 s: {CLASSES[2]}"


@pytest.mark.thorough
def test_zero_shot_labels(
    project: Project, camera: Camera, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    lines = []

    def interrupt(line: str) -> None:
        lines.append(line)
        raise KeyboardInterrupt

    monkeypatch.setattr("cocon.inference.commands.stream.say", interrupt)
    folder = project.model(tmp_path / "model", ["rgb", "tiny"])
    assert main(["predict", camera.address, "--model", str(folder), "--labels", "red,blue", "-k", "2"]) == 130
    assert {"red", "blue"} < set(lines[0].split())


def test_a_window_is_as_long_as_the_training_clips(model: Model) -> None:
    assert window_settings(Predictor.of_model(model)).seconds == pytest.approx(0.95, abs=0.051), (
        "they have 8 to 11 frames"
    )


def test_a_model_that_reads_more_than_video_is_refused(model: Model, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(model.config.extraction, "flow", {"backend": "files"})
    with pytest.raises(ConfigError, match="reads files of 'flow', which a stream does not have"):
        window_settings(Predictor.of_model(model))


@pytest.mark.thorough
def test_a_model_of_recordings_answers_for_the_end_of_a_window(tmp_path: Path) -> None:
    project = unpacked("0.9.0", tmp_path)
    with Model(project / "results/rec") as model, open_video(project / "rec/arena_1.mp4") as video:
        predictor = Predictor.of_model(model, timeline=True)
        settings = window_settings(predictor)
        assert (settings.seconds, settings.max_rate) == (15, 5)
        frames = [instant.frame for instant in video.instants(5)]
        size = (video.width, video.height)
        windows = [Window(frames[: 5 * end], 5, 0, end, datetime.now(UTC), size) for end in (4, 12)]
        results = [result for window in windows for result in WindowLabeller(predictor)(window)]
    assert [result.label for result in results] == [None, "freeze"], "as in the project's events.csv"


def test_windows_that_share_a_cache_get_their_own_frames() -> None:
    parameters = {"side": 8, "jpeg_quality": 95}
    cache = FrameCache()
    frames = []
    for level in range(0, 200, 10):  # new arrays take the addresses of freed ones
        frames = [*frames[-2:], np.full((8, 8, 3), level, np.uint8)]
        video = GivenFrames("a", "", "", "", {}, pictures=frames, fps=10, cache=cache)
        pictures, _ = stored_pictures(video, parameters)
        np.testing.assert_allclose(pictures.read(np.arange(len(frames))), frames, atol=1)
    assert len(cache._stored) == 3


def test_a_remark_is_in_every_row_and_logged_once(camera: Camera, caplog: pytest.LogCaptureFixture) -> None:
    remarks = ["it is 2 times as dark", "it is 2.5 times as dark"]
    results = (Result("", Path(), remark, {"a": 1.0}) for remark in remarks)
    watching = answers(Source.of(camera.address), WindowSettings(0.2), lambda *_: [next(results)])
    assert [answer.rows()[0]["reason"] for answer in islice(watching, 2)] == remarks
    assert caplog.text.count("times as dark") == 1


def test_a_slow_model_is_named_once(
    camera: Camera, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.inference.live.time", Mock(monotonic=count(step=40).__next__))
    result = Result("", Path(), "", {"a": 1.0})
    list(islice(answers(Source.of(camera.address), WindowSettings(0.2), lambda _: [result]), 2))
    assert caplog.text.count("the model has needed 40 s") == 1


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("predict ADDRESS", "nothing to predict with"),
        ("predict ADDRESS --model MODEL --timeline", "--timeline does not apply"),
        ("predict ADDRESS --model MODEL --output a.npz", "use .csv"),
        ("predict ADDRESS a.mp4 --model MODEL", "watched alone"),
        ("predict a.mp4 --source ADDRESS", "unrecognized arguments"),
        ("predict -k ADDRESS", "invalid int"),
        ("predcit ADDRESS", "invalid choice"),
        ("predict table.csv --model MODEL", "is a URL"),
        ("embed ADDRESS --model MODEL --output a.npz", "is a URL"),
        pytest.param("run ADDRESS", "***@127.0.0.1", marks=pytest.mark.thorough),
    ],
)
def test_refusals_neither_connect_nor_show_the_password(
    command: str,
    message: str,
    folder: Path,
    camera: Camera,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("table.csv").write_text(f"video\n{camera.address}\n")
    words = {"ADDRESS": camera.address, "MODEL": str(folder)}
    with pytest.raises(SystemExit, match="2"):
        sys.exit(main(["-v", *(words.get(word, word) for word in command.split())]))
    output = "".join(capfd.readouterr())
    assert message in output
    assert SECRET not in output
    assert not camera.connections


def test_predict_in_python_refuses_an_address(loaded: cocon.VideoClassifier, camera: Camera) -> None:
    with pytest.raises(DatasetError, match=r"\*\*\*@127.0.0.1:\d+/\*\*\*\w{4}\?\*\*\* is a URL"):
        loaded.predict(camera.address)
    assert not camera.connections
