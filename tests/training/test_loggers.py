import sys
from pathlib import Path
from types import SimpleNamespace
from typing import get_args
from unittest.mock import ANY, Mock, call

import pytest
from tensorboard.backend.event_processing import plugin_event_accumulator
from tensorboard.backend.event_processing.event_accumulator import EventAccumulator

from cocon.config.schema import Training
from cocon.errors import ConfigError
from cocon.training.loggers import LOGGERS, Loggers, Run, run_name
from tests.training.small import interrupt, job_of, read_log
from tests.training.small import run as train

PAST = {"epoch": 0, "step": 0, "loss": 3.0}
STEP = {"step": 3, "loss": 2.0}
EPOCH = {"epoch": 1, "step": 4, "loss": 1.5}


@pytest.fixture(autouse=True)
def no_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("WANDB_PROJECT", "WANDB_DIR", "MLFLOW_EXPERIMENT_NAME", "MLFLOW_EXPERIMENT_ID"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def run(tmp_path: Path) -> Run:
    return Run("cocon rgb", "0123456789abcdef", tmp_path / "rgb.log.jsonl", {"seed": 0})


def log_all(loggers: Loggers, step: int = 0) -> None:
    with loggers.opened(step):
        loggers.step(STEP)
        loggers.epoch([PAST, EPOCH])


def curves(run: Run) -> dict[str, list[tuple[int, float]]]:
    """What TensorBoard itself reads: the points (step, value) of every curve."""
    reader = EventAccumulator(str(run.file.parent / "tensorboard" / "rgb")).Reload()
    names = reader.Tags()["scalars"]
    return {name: [(point.step, point.value) for point in reader.Scalars(name)] for name in names}


def test_rows_and_curves_can_be_read_while_the_run_is_under_way(run: Run) -> None:
    loggers = Loggers(run)
    with loggers.opened(0):
        loggers.step(STEP)
        loggers.epoch([PAST, EPOCH])
        assert curves(run) == {"step/loss": [(3, 2.0)], "epoch": [(4, 1.0)], "loss": [(4, 1.5)]}
        assert read_log(run.file.with_name("rgb.log.running.jsonl")) == [PAST, EPOCH]
    assert not run.file.exists(), "its name is for a run that is done"


def test_a_run_that_starts_over_does_not_show_the_rows_of_an_abandoned_one(run: Run) -> None:
    running = run.file.with_name("rgb.log.running.jsonl")
    log_all(Loggers(run))
    with Loggers(run).opened(4):
        assert read_log(running) == [PAST, EPOCH]
    with Loggers(run).opened(0):
        assert not running.exists()


def test_curves_of_a_resumed_run_do_not_appear_twice(run: Run) -> None:
    """The checkpoint was written after step 4; what followed it was lost, and is computed again."""
    for first, last, loss in ((0, 9, 1.0), (4, 7, 2.0), (6, 8, 3.0)):
        loggers = Loggers(run)
        with loggers.opened(first):
            for step in range(first + 1, last + 1):
                loggers.step({"step": step, "loss": loss})
    expected = [1.0, 1.0, 1.0, 1.0, 2.0, 2.0, 3.0, 3.0]
    assert curves(run) == {"step/loss": list(enumerate(expected, start=1))}
    notes = run.file.parent / "tensorboard/rgb/notes.txt"
    notes.touch()
    log_all(Loggers(run))
    assert curves(run)["step/loss"] == [(3, 2.0)], "a run that starts over has none of them"
    assert notes.exists()


@pytest.mark.parametrize("missing", ["tensorboard", "tensorboard.summary.writer.record_writer"])
def test_without_tensorboard_a_line_says_so_and_the_rest_is_logged(
    run: Run, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture, missing: str
) -> None:
    monkeypatch.setitem(sys.modules, missing, None)
    log_all(Loggers(run))
    (record,) = caplog.records
    assert record.levelname == "WARNING"
    line = record.getMessage()
    assert line.startswith("no curves for TensorBoard: tensorboard/ needs the package tensorboard, ")
    assert line.endswith("; to have it: pip install -e '.[tensorboard]' in your clone of this project")
    assert read_log(run.file.with_name("rgb.log.running.jsonl")) == [PAST, EPOCH]
    assert not (run.file.parent / "tensorboard").exists()


def test_processes_that_do_not_lead_write_nothing(run: Run) -> None:
    log_all(Loggers(None))
    assert not list(run.file.parent.iterdir())


def test_wandb(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    fake = Mock()
    monkeypatch.setitem(sys.modules, "wandb", fake)
    loggers = Loggers(run, ["wandb"])
    log_all(loggers)
    key = run.key + loggers.attempt
    assert fake.mock_calls == [
        call.init(project="cocon", name=run.name, id=key, resume="allow", config={"seed": 0}, dir=ANY),
        call.init().log({"step/loss": 2.0}, step=3),
        call.init().log({"epoch": 1, "loss": 1.5}, step=4),
        call.init().finish(),
    ]


@pytest.mark.parametrize("known", [False, True])
def test_mlflow_goes_on_with_the_run_of_the_same_key(
    run: Run, monkeypatch: pytest.MonkeyPatch, known: bool
) -> None:
    past = [SimpleNamespace(info=SimpleNamespace(run_id="7"))] if known else []
    fake = Mock(search_runs=Mock(return_value=past))
    monkeypatch.setitem(sys.modules, "mlflow", fake)
    loggers = Loggers(run, ["mlflow"])
    log_all(loggers)
    fake.set_experiment.assert_called_once_with("cocon")
    key = run.key + loggers.attempt
    start = {"run_id": "7"} if known else {"run_name": run.name, "tags": {"cocon_key": key}}
    fake.start_run.assert_called_once_with(**start)
    fake.log_metrics.assert_called_once_with({"epoch": 1, "loss": 1.5}, step=4)
    assert fake.mock_calls[-1] == call.end_run()


@pytest.mark.s3
def test_mlflow_itself_stores_a_run_once(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    mlflow = pytest.importorskip("mlflow", reason="needs MLflow: make test-s3")
    monkeypatch.chdir(tmp_path)
    mlflow.set_tracking_uri(f"sqlite:///{tmp_path}/runs.db")
    loggers = Loggers(run, ["mlflow"])
    for step in (0, 2):
        log_all(loggers, step)
    (found,) = mlflow.search_runs(search_all_experiments=True, output_format="list")
    assert found.data.metrics == {"epoch": 1, "loss": 1.5}
    assert found.info.status == "FINISHED"
    log_all(Loggers(run, ["mlflow"]))
    assert len(mlflow.search_runs(search_all_experiments=True, output_format="list")) == 2


@pytest.mark.parametrize("experiment", ["MLFLOW_EXPERIMENT_NAME", "MLFLOW_EXPERIMENT_ID"])
def test_the_variables_of_the_services_apply(
    run: Run, monkeypatch: pytest.MonkeyPatch, experiment: str
) -> None:
    wandb = Mock()
    mlflow = Mock(search_runs=Mock(return_value=[]))
    monkeypatch.setitem(sys.modules, "wandb", wandb)
    monkeypatch.setitem(sys.modules, "mlflow", mlflow)
    monkeypatch.setenv("WANDB_PROJECT", "thesis")
    monkeypatch.setenv("WANDB_DIR", "scratch")
    monkeypatch.setenv(experiment, "7")
    log_all(Loggers(run, ["wandb", "mlflow"]))
    assert wandb.init.call_args.kwargs["project"] == "thesis"
    assert wandb.init.call_args.kwargs["dir"] == "scratch"
    mlflow.set_experiment.assert_not_called()


def test_a_stopped_training_resumes_its_run_and_a_repeated_one_starts_another(
    dataset: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    wandb = Mock()
    monkeypatch.setitem(sys.modules, "wandb", wandb)
    job = job_of(dataset, tmp_path, loggers=["wandb"], seed=3)
    interrupt(job, 1)
    train(job)
    train(job)
    stopped, resumed, repeated = (started.kwargs for started in wandb.init.call_args_list)
    assert stopped["id"] == resumed["id"] != repeated["id"]
    assert repeated["name"] == f"{dataset.name} stage1 rgb split 1 seed 3"


def test_an_open_tensorboard_forgets_the_steps_that_are_repeated(run: Run) -> None:
    loggers = Loggers(run)
    with loggers.opened(0):
        for step in range(1, 6):
            loggers.step({"step": step, "loss": 1.0})
    reader = plugin_event_accumulator.EventAccumulator(str(run.file.parent / "tensorboard/rgb"))
    reader.Reload()
    log_all(Loggers(run), 2)
    reader.Reload()
    assert [point.step for point in reader.Tensors("step/loss")] == [1, 2, 3]


@pytest.mark.parametrize(
    ("table", "folder"), [("ucf", "ucf"), ("ucf", "ucf+stride-2_ab"), ("ucf+fps-9_cd", "ucf+stride-2_ab")]
)
def test_a_name_has_data_set_variant_and_seed(table: str, folder: str) -> None:
    file = Path("results", folder, "seed1/pretrain/cocon/log.jsonl")
    assert (
        run_name("cocon rgb", Path("results", table, "pretraining.csv"), file, 1)
        == f"{folder} cocon rgb seed 1"
    )


def test_a_missing_package_is_told_at_once(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "wandb", None)
    with pytest.raises(ConfigError, match="needs the package wandb") as error:
        Loggers(run, ["wandb"])
    assert "pip install -e '.[wandb]'" in error.value.hint


def test_the_key_names_all_that_there_are() -> None:
    field = Training.model_fields["loggers"].annotation
    assert set(get_args(get_args(field)[0])) == LOGGERS.keys() - {"tensorboard"}
