"""What earlier releases stored gives the answers that it gave them."""

import csv
import json
import runpy
import subprocess
from pathlib import Path

import numpy as np
import pytest

from cocon.inference.in_memory import write_losslessly
from cocon.video.borders import without_borders
from tests import warm
from tests.releases.archives import PAIRED, oldest_and_newest, unpacked

pytestmark = pytest.mark.usefixtures("warm_python")

#: of scores; extraction and networks round differently on another processor
TOLERANCE = 0.005
#: of the score of a single time step, which no mean over windows steadies
OF_A_STEP = 0.015
#: of the times at which scores cross a threshold, in seconds: less than half a frame
SECONDS = 0.04
WITH_RECORDINGS = oldest_and_newest(["0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0", "0.12.0", "0.19.0"])
_TIMES = ("start", "end", "total_duration", "mean_duration", "latency")


def cocon(folder: Path, command: str) -> None:
    done = subprocess.run(
        [warm.folder() / "cocon", *command.split()], cwd=folder, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr


def assert_the_same_table(
    today: Path, then: Path, *scores: str, but: str = "", seconds: float = SECONDS
) -> None:
    """The same rows in the same order, and the same columns in the same places; new ones may follow.

    The cells of the column ``but`` may differ.
    """
    rows, expected = (list(csv.DictReader(path.read_text().splitlines())) for path in (today, then))
    columns = list(expected[0])
    assert list(rows[0])[: len(columns)] == columns
    for column in set(columns) - {but}:
        found, wanted = ([row[column] for row in table] for table in (rows, expected))
        if column in (*scores, *_TIMES):
            tolerance = TOLERANCE if column in scores else seconds
            now, before = ([float(cell or "nan") for cell in cells] for cells in (found, wanted))
            assert now == pytest.approx(before, abs=tolerance, nan_ok=True), column
        else:
            assert found == wanted


@pytest.mark.thorough
def test_exported_encoders_give_the_same_embeddings(tmp_path: Path) -> None:
    folder = unpacked("0.4.0", tmp_path)
    cocon(
        folder, "embed clips/a/0.mp4 clips/b/0.mp4 --encoder results/clips/export/cmc_sync --output today.npz"
    )
    with np.load(folder / "today.npz") as today, np.load(folder / "embedded.npz") as then:
        for name, expected in then.items():
            if name == "end":  # 0.4.0 counted stored frames, at 10 a second: 1.9 s for 1.917
                np.testing.assert_allclose(today[name], expected, atol=0.05)
            elif name == "encoder":  # its settings, which gain the keys of later releases
                assert json.loads(today[name].item()).keys() >= json.loads(expected.item()).keys()
            elif expected.dtype.kind == "f":
                np.testing.assert_allclose(today[name], expected, atol=TOLERANCE, err_msg=name)
            else:
                assert today[name].tolist() == expected.tolist(), name


def test_fine_tuned_classifiers_give_the_same_labels(tmp_path: Path) -> None:
    folder = unpacked("0.4.0", tmp_path)
    classifier = "results/clips/evaluation/cmc_sync/rgb/finetune_split1.safetensors"
    cocon(folder, f"predict --classifiers rgb={classifier} --shards new --output today.csv")
    assert_the_same_table(folder / "today.csv", folder / "labels.csv", "probability", "p_a", "p_b")


@pytest.mark.parametrize(
    ("release", "command", "then"),
    oldest_and_newest(
        [
            ("0.5.0", "predict clips/ --model results/clips/model", "labels.csv"),
            ("0.5.0", "search clips/wave/1.mp4 --in results/clips -k 3", "found.csv"),
            ("0.6.0", "predict flat/ --model results/flat/model", "predicted.csv"),
            ("0.6.0", "predict scores.npz --timeline", "timeline.csv"),
            ("0.7.0", "predict scores.npz --timeline", "timeline.csv"),
            ("0.8.0", "predict scores.npz --timeline", "timeline.csv"),
            ("0.9.0", "predict scores.npz --timeline", "timeline.csv"),
            ("0.10.0", "predict scores.npz --timeline", "timeline.csv"),
            ("0.12.0", "predict scores.npz --timeline", "timeline.csv"),
            ("0.12.0", "predict unmarked/ --model results/unmarked/model --timeline", "motifs.csv"),
            ("0.13.0", "predict clips/ --model results/clips/model", "labels.csv"),
            ("0.14.0", "predict clips/squat clips/wave/1.mp4 --model results/clips/model", "labels.csv"),
            ("0.15.0", "predict clips/ --model results/clips/model", "labels.csv"),
            ("0.16.0", "predict clips/ --model results/clips/model", "labels.csv"),
            ("0.17.0", "predict clips/ --model results/clips/model", "labels.csv"),
            ("0.18.0", "predict clips/ --model results/clips/model", "labels.csv"),
            ("0.18.0", "predict several/ --model results/several/model", "several_predicted.csv"),
            ("0.18.0", "predict several_scores.npz", "several_predicted.csv"),
            ("0.19.0", "predict scores.npz --timeline", "timeline.csv"),
            ("0.19.0", "predict unmarked/ --model results/unmarked/model --timeline", "motifs.csv"),
            ("0.20.0", "predict clips/ --model results/clips/model", "labels.csv"),
            ("0.20.0", "predict several/ --model results/several/model", "several_predicted.csv"),
            ("0.21.0", "predict clips/ --model results/clips/model", "labels.csv"),
        ]
    ),
)
def test_a_model_gives_the_same_table(tmp_path: Path, release: str, command: str, then: str) -> None:
    folder = unpacked(release, tmp_path)
    cocon(folder, f"{command} --output today.csv")
    assert_the_same_table(folder / "today.csv", folder / then, "score")


def test_an_adapted_model_gives_the_same_labels(tmp_path: Path) -> None:
    """One clip is only just unlike the others, so its warning may depend on the processor."""
    folder = unpacked("0.17.0", tmp_path)
    cocon(folder, "predict there/ --model adapted --output today.csv")
    assert_the_same_table(folder / "today.csv", folder / "adapted.csv", "score", but="reason")


def test_a_model_of_paired_clips_with_a_plugin_gives_the_same_labels(tmp_path: Path) -> None:
    """One clip's sensor has a stuck channel, which 0.12.0 did not point out."""
    folder = unpacked("0.12.0", tmp_path)
    cocon(folder, f"predict {PAIRED} --model results/paired/model --plugin mine.py --output today.csv")
    assert_the_same_table(folder / "today.csv", folder / "predicted.csv", "score", but="reason")


@pytest.mark.hub
def test_a_model_of_ranges_gives_the_same_timeline(tmp_path: Path) -> None:
    folder = unpacked("0.5.0", tmp_path)
    cocon(folder, "predict new/day5.mp4 --model results/rec/model --timeline --output today.csv")
    assert_the_same_table(folder / "today.csv", folder / "timeline.csv", "score")


@pytest.mark.parametrize("release", WITH_RECORDINGS)
def test_a_model_of_recordings_gives_the_same_scores_timeline_and_bouts(tmp_path: Path, release: str) -> None:
    folder = unpacked(release, tmp_path)
    video = "new/day5.mp4" if release == "0.6.0" else "new/day.mp4"
    outputs = "--output today.csv --output today.npz --summary summary.csv"
    cocon(folder, f"predict {video} --model results/rec/model --timeline {outputs}")
    with np.load(folder / "today.npz") as today, np.load(folder / "scores.npz") as then:
        np.testing.assert_allclose(today["0.times"], then["0.times"], atol=1e-6)
        np.testing.assert_allclose(today["0.probabilities"], then["0.probabilities"], atol=OF_A_STEP)
    # The scores of 0.12.0 cross their thresholds slowly, so rounding moves its boundaries further.
    seconds = 0.1 if release == "0.12.0" else SECONDS
    assert_the_same_table(folder / "today.csv", folder / "timeline.csv", "score", seconds=seconds)
    if release != "0.7.0":
        assert_the_same_table(folder / "summary.csv", folder / "bouts.csv", "share", seconds=seconds)


@pytest.mark.parametrize("release", WITH_RECORDINGS)
@pytest.mark.thorough
def test_a_program_that_annotates_recordings_prints_the_same(release: str, tmp_path: Path) -> None:
    """It has a process of its own, since it may load a plugin."""
    folder = unpacked(release, tmp_path)
    printed = subprocess.check_output(warm.python("use.py"), cwd=folder)
    assert json.loads(printed) == json.loads((folder / "used.json").read_text())


@pytest.mark.thorough
def test_a_program_that_loads_a_model_prints_the_same(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(unpacked("0.5.0", tmp_path))
    program = Path("use.py")
    program.write_text(program.read_text().replace("cocon.model.timeline", "cocon.inference.timeline"))
    runpy.run_path("use.py", run_name="__main__")
    today, then = json.loads(capsys.readouterr().out), json.loads(Path("used.json").read_text())
    np.testing.assert_allclose(today.pop("probabilities"), then.pop("probabilities"), atol=TOLERANCE)
    assert today == then


def test_a_model_of_0_17_no_longer_cuts_a_person_off(tmp_path: Path) -> None:
    """Two recordings show a bright doorway between dark walls. In one, somebody briefly passes a wall."""
    folder = unpacked("0.17.0", tmp_path)
    frames = np.full((120, 96, 160, 3), 4, np.uint8)
    doorway = np.random.default_rng(0).integers(60, 200, (6, 4, 3), np.uint8)
    frames[:, :, 48:112] = doorway.repeat(16, axis=0).repeat(16, axis=1)
    write_losslessly(folder / "empty.mov", frames, 10)
    for step, frame in enumerate(frames[56:59]):
        frame[28:88, 125 + step : 139 + step] = (200, 90, 60)
    write_losslessly(folder / "person.mov", frames, 10)
    assert without_borders(folder / "person.mov", check_all=False).name != "person.mov", "as 0.17.0 cut it"

    cocon(folder, "predict empty.mov person.mov --model results/clips/model --timeline --output today.npz")
    with np.load(folder / "today.npz") as scores:
        assert np.abs(scores["0.probabilities"] - scores["1.probabilities"]).max() > TOLERANCE
