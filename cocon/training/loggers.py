"""Loggers for training curves: ``log.jsonl`` and TensorBoard; W&B and MLflow on request.

How to add one: a function like :func:`_wandb`, a line in :data:`LOGGERS`, its name in the key ``loggers``.
"""

import importlib
import logging
import os
import secrets
import socket
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from cocon.config.sweeps import without_variant
from cocon.datasets.manifest import dataset_name
from cocon.errors import ConfigError
from cocon.files import full_disk_named
from cocon.installation import failed_import, how_to_install
from cocon.training.log import Row, running_log, write_log

log = logging.getLogger(__name__)
_PROJECT = "cocon"
_FORMAT = "brain.Event:2"  # the first record of every file of TensorBoard
#: a logger: takes a point of each of some curves, and their step
Send = Callable[[dict[str, float], int], object]


@dataclass(frozen=True)
class Run:
    """The description of a run for loggers.

    Attributes:
        name: display name, see :func:`run_name`.
        key: identifies its settings and data. :class:`Loggers` appends what tells repetitions apart.
        file: the file of one JSON object per epoch, ``log.jsonl`` or ``<name>.log.jsonl``; written when the
            run is done, so that a former one stays with its weights.
        settings: the settings, as a JSON-like document.
    """

    name: str
    key: str
    file: Path
    settings: Mapping[str, Any]


def run_name(training: str, manifest: Path, file: Path, seed: int) -> str:
    """Return a name that tells a training from all others of a project.

    Args:
        training: what is trained, such as ``cocon rgb+flow split 1``.
        manifest: the table of videos, in the folder of its data set.
        file: the log. That of a sweep's variant lies in the folder ``<data set>+<variant>``.
        seed: the seed of the training.
    """
    dataset = without_variant(dataset_name(manifest))
    variants = (folder for folder in file.parts if folder.startswith(f"{dataset}+"))
    return f"{next(variants, dataset)} {training} seed {seed}"


def _tensorboard(run: Run, first_step: int, stack: ExitStack) -> Send:
    """Start logging to TensorBoard, in ``tensorboard/<name>`` next to the log.

    A new file voids later steps of earlier files; a run that starts over removes them. The records are
    written synchronously, not by the thread of ``SummaryWriter``, which prints a traceback of its own on a
    full disk.
    """
    from tensorboard.compat.proto.event_pb2 import Event, SessionLog
    from tensorboard.compat.proto.summary_pb2 import Summary
    from tensorboard.summary.writer.record_writer import RecordWriter

    folder = run.file.parent / "tensorboard" / run.file.name.removesuffix("log.jsonl").rstrip(".")
    if first_step == 0:
        for former in folder.glob("events.out.tfevents.*." + "[0-9]" * 9 + ".*"):  # only we name them so
            former.unlink(missing_ok=True)
    folder.mkdir(parents=True, exist_ok=True)
    now = time.time_ns()  # TensorBoard reads the files in the order of their names
    name = f"events.out.tfevents.{now // 10**9}.{now % 10**9:09}.{socket.gethostname()}"
    records = RecordWriter(stack.enter_context((folder / name).open("xb")))

    def write(**content: Any) -> None:
        records.write(Event(wall_time=time.time(), **content).SerializeToString())

    def send(values: dict[str, float], step: int) -> None:
        points = [Summary.Value(tag=tag, simple_value=value) for tag, value in values.items()]
        with full_disk_named(folder / name):
            write(step=step, summary=Summary(value=points))
            records.flush()

    write(file_version=_FORMAT)
    # TensorBoard ignores the first start that it reads; a later one voids the steps from there on.
    write(step=first_step + 1 if first_step else 0, session_log=SessionLog(status=SessionLog.START))
    return send


def _wandb(run: Run, first_step: int, stack: ExitStack) -> Send:
    """Start logging to Weights & Biases (https://docs.wandb.ai); its environment variables apply."""
    session = _optional("wandb").init(
        project=os.environ.get("WANDB_PROJECT") or _PROJECT,
        name=run.name,
        id=run.key,
        resume="allow",
        config=dict(run.settings),
        dir=os.environ.get("WANDB_DIR") or str(run.file.parent),
    )
    stack.callback(session.finish)
    return lambda values, step: session.log(values, step=step)


def _mlflow(run: Run, first_step: int, stack: ExitStack) -> Send:
    """Start logging epochs to MLflow (https://mlflow.org); its environment variables apply."""
    mlflow = _optional("mlflow")
    if not (os.environ.get("MLFLOW_EXPERIMENT_NAME") or os.environ.get("MLFLOW_EXPERIMENT_ID")):
        mlflow.set_experiment(_PROJECT)
    same_key = f"tags.cocon_key = '{run.key}'"
    if past := mlflow.search_runs(filter_string=same_key, output_format="list", max_results=1):
        mlflow.start_run(run_id=past[0].info.run_id)
    else:
        mlflow.start_run(run_name=run.name, tags={"cocon_key": run.key})
        mlflow.log_dict(dict(run.settings), "settings.json")
    stack.callback(mlflow.end_run)
    return lambda values, step: mlflow.log_metrics(values, step=step) if "epoch" in values else None


LOGGERS = {"tensorboard": _tensorboard, "wandb": _wandb, "mlflow": _mlflow}
"""Each starts a run, or resumes the one of the same key after so many steps, and lets the stack close it."""


class Loggers:
    """Writes the rows of a run to its file, and sends them to TensorBoard and to the loggers requested.

    Without the package tensorboard its curves are left out, with a message.

    Args:
        run: what is logged; None: log nothing (every process but the first).
        names: further loggers, of :data:`LOGGERS`.

    Attributes:
        attempt: tells this training from others with the same settings. A checkpoint keeps it, so that a
            resumed training continues its curves, while one that starts over gets new ones.

    Raises:
        ConfigError: when the package of a logger is not installed.
    """

    def __init__(self, run: Run | None, names: Sequence[str] = ()) -> None:
        for name in names:
            _optional(name)  # now, not after hours
        self.attempt = secrets.token_hex(4)
        self._run = run
        self._names = ["tensorboard", *names] if run and _has_tensorboard() else names
        self._open: list[Send] = []

    @contextmanager
    def opened(self, step: int) -> Iterator[None]:
        """Keep the loggers open for a run that starts, or resumes, after ``step`` steps."""
        with ExitStack() as stack:
            if self._run:
                if step == 0:  # the rows of an abandoned run
                    running_log(self._run.file).unlink(missing_ok=True)
                run = replace(self._run, key=self._run.key + self.attempt)
                self._open = [LOGGERS[name](run, step, stack) for name in self._names]
            yield

    def step(self, row: Row) -> None:
        """Log a step of the optimiser (about one a second); its curves are named ``step/...``."""
        self._send(row, "step/")

    def epoch(self, rows: list[Row]) -> None:
        """Log the last of the epochs so far; the file is complete after each."""
        if self._run:
            write_log(running_log(self._run.file), rows)
        self._send(rows[-1], "")

    def _send(self, row: Row, prefix: str) -> None:
        for send in self._open:
            send({prefix + name: value for name, value in row.items() if name != "step"}, row["step"])


def _has_tensorboard() -> bool:
    try:
        for module in ("tensorboard", "tensorboard.summary.writer.record_writer"):
            importlib.import_module(module)
    except ImportError as error:
        missing, hint = failed_import(
            "tensorboard/", "tensorboard", error, f"to have it: {how_to_install('tensorboard')}"
        )
        log.warning("no curves for TensorBoard: %s; %s", missing, hint)
        return False
    return True


def _optional(package: str) -> Any:
    try:
        return importlib.import_module(package)
    except ImportError as error:
        install = f"{how_to_install(package)}, or take it out of the key loggers"
        raise ConfigError(*failed_import(f"the logger '{package}'", package, error, install)) from error
