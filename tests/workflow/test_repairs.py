"""A damaged result is rebuilt or named, and the fault is gone once a user has done what the hint says."""

import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from tests import warm
from tests.releases.test_projects import project_of
from tests.workflow.conftest import started_jobs

pytestmark = pytest.mark.thorough

RESULTS = Path("results/clips")
SHARD = RESULTS / "shards/rgb/00000.h5"
COMMAND = "run clips/ --cores 1 --configfile short.yaml"


def cocon(command: str, *, fails: bool = False) -> str:
    done = subprocess.run([warm.folder() / "cocon", *shlex.split(command)], capture_output=True, text=True)
    output = done.stdout + done.stderr
    assert bool(done.returncode) == fails, output
    assert "Traceback" not in output
    return output + started_jobs()


def follow_hint(output: str) -> str:
    return cocon(re.findall(r"hint: .*?`cocon (.*?)`", output)[0])


def jobs_done(output: str) -> list[str]:
    """The first word of each job that has run."""
    return re.findall(r"^Job \d+: (\w+)", output, re.M)


def cut_short(file: Path) -> None:
    os.truncate(file, file.stat().st_size // 2)


def assert_all_is_well() -> None:
    output = cocon(f"{COMMAND} --dry-run")
    assert "Nothing to be done" in output
    assert "hint:" not in output


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Its results are made anew, since only this version on this machine rebuilds them byte for byte."""
    project = project_of("0.16.0", tmp_path_factory.mktemp("finished"))
    shutil.rmtree(project.folder / "results")
    project.run("clips/")
    return project.folder


@pytest.fixture(autouse=True)
def _in_a_copy(finished: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(finished, tmp_path / "copy", symlinks=True))


@pytest.mark.parametrize(
    ("name", "job"),
    [
        ("shards/rgb/00000.h5", "Extracting"),
        ("pretrain/cmc_sync/rgb.safetensors", "Saving"),
        ("pretrain/random/rgb.safetensors", "Initialising"),
        ("model/classifier.npz", "Fitting"),
        ("made/model.json", "Fitting"),
        ("test_predictions.csv", "Summarising"),
    ],
)
def test_only_what_is_cut_short_is_rebuilt(name: str, job: str) -> None:
    cut_short(RESULTS / name)
    assert set(jobs_done(cocon(COMMAND))) == {job}
    assert_all_is_well()


@pytest.mark.parametrize(
    ("name", "reader", "deleted"),
    [
        ("model/classifier.npz", "predict clips/left/0.mp4 --model results/clips/model", "model"),
        (
            "features/cmc_sync/rgb.h5",
            "evaluate --protocol linear --features {} --manifest results/clips/manifest.csv "
            "--split 1 --output new.json",
            "",
        ),
        (
            "evaluation/cmc_sync/rgb/linear_split1.json",
            "summary --output new.json --csv new.csv --metrics {}",
            "",
        ),
        (
            "evaluation/cmc_sync/rgb/linear_split1.npz",
            "ensemble --protocol linear --inputs rgb={} "
            "flow=results/clips/evaluation/cmc_sync/flow/linear_split1.npz --output new.json",
            "",
        ),
        (
            "audit.json",
            "summary --output new.json --csv new.csv --audit {} "
            "--metrics results/clips/evaluation/cmc_sync/rgb/linear_split1.json",
            "",
        ),
        (
            "pretrain/cmc_sync/rgb.safetensors",
            "export --encoders {} --shards results/clips/shards --output new",
            "",
        ),
    ],
)
def test_deleting_a_damaged_result_and_running_again_mends_it(name: str, reader: str, deleted: str) -> None:
    reader = reader.format(RESULTS / name)
    cut_short(RESULTS / name)
    assert "delete it" in cocon(reader, fails=True)
    if deleted:
        shutil.rmtree(RESULTS / deleted)
    else:
        (RESULTS / name).unlink()
    assert "Pretraining" not in jobs_done(cocon(COMMAND))
    cocon(reader)
    assert_all_is_well()


def test_a_shard_with_a_damaged_frame_is_deleted_and_extracted_again() -> None:
    content = SHARD.read_bytes()
    SHARD.write_bytes(content.replace(b"\xff\xd8\xff", b"bad", 1))
    assert "with the target extract_clips" in cocon(f"shards verify {SHARD}", fails=True)
    SHARD.unlink()
    cocon(COMMAND.replace("clips/", "extract_clips"))
    assert SHARD.read_bytes() == content
    assert_all_is_well()


def test_results_that_were_deleted_for_their_space_are_only_named() -> None:
    shutil.rmtree(RESULTS / "shards")
    shutil.rmtree(RESULTS / "evaluation")
    output = cocon(COMMAND)
    assert not jobs_done(output)
    assert set(jobs_done(follow_hint(output))) == {"Extracting", "Evaluating"}
    assert "Pretraining" not in jobs_done(cocon(COMMAND))
    assert_all_is_well()


def test_a_damaged_training_is_neither_read_nor_repeated_unasked() -> None:
    cut_short(RESULTS / "pretrain/cmc_sync/together/rgb.safetensors")
    output = cocon(COMMAND)
    assert "together is incomplete" in output
    assert not jobs_done(output)
    assert "Pretraining" in jobs_done(follow_hint(cocon(f"{COMMAND} --forcerun encoder", fails=True)))
    cocon(COMMAND)
    assert_all_is_well()


def test_a_damaged_table_of_the_pretraining_trains_nothing() -> None:
    os.truncate(RESULTS / "pretraining.csv", 10)
    output = cocon(COMMAND)
    assert "pretraining.csv is incomplete" in output
    assert "differ from their records" in output
    assert "up to date" not in output
    assert "Pretraining" not in jobs_done(output + follow_hint(output) + cocon(COMMAND))
    assert_all_is_well()


def test_a_manifest_that_is_cut_at_a_line_end_is_listed_again_without_a_training() -> None:
    manifest = RESULTS / "manifest.csv"
    lines = manifest.read_text().splitlines(keepends=True)
    manifest.write_text("".join(lines[:-1]))
    assert "add `--forcerun index`" in cocon(COMMAND, fails=True)
    assert {"Extracting", "Pretraining"}.isdisjoint(jobs_done(cocon(f"{COMMAND} --forcerun index")))
    assert_all_is_well()


def test_a_damaged_record_is_the_reason_that_a_run_gives() -> None:
    cut_short(RESULTS / "made/model.json")
    assert "its record is damaged" in cocon(f"{COMMAND} --dry-run")


def test_the_predictions_of_an_earlier_run_are_written_again() -> None:
    predictions = RESULTS / "test_predictions.csv"
    former = predictions.read_bytes()
    table = Path("clips.csv")
    table.write_text(table.read_text().replace(",test,", ",train,", 1))
    cocon(COMMAND)
    assert_all_is_well()
    current = predictions.read_bytes()
    predictions.write_bytes(former)
    assert set(jobs_done(cocon(COMMAND))) == {"Summarising"}
    assert predictions.read_bytes() == current != former


def test_an_edit_stays_and_touch_accepts_it() -> None:
    card = RESULTS / "model/README.md"
    card.write_text("Our model.")
    assert "kept as your edit" in cocon(COMMAND)
    cocon(f"{COMMAND} --touch")
    assert_all_is_well()
    assert card.read_text() == "Our model."


@pytest.mark.parametrize(
    ("file", "option"), [(".clips.csv.json", "--follow-folders"), ("results/clips/defaults.yaml", "")]
)
def test_a_run_goes_on_once_a_damaged_file_of_metadata_is_deleted(file: str, option: str) -> None:
    Path(file).write_text("[")
    assert "delete it" in cocon(COMMAND, fails=True)
    Path(file).unlink()
    assert not jobs_done(cocon(f"{COMMAND} {option}"))
