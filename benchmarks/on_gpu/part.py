"""One part of the report, in a process of its own: a fault on the GPU ends that process and no other.

    python -m benchmarks.on_gpu.part NAME TASK

``TASK`` is JSON, see :class:`benchmarks.on_gpu.rows.Task`. Every row is a line on the standard output.
"""

import contextlib
import importlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path

from benchmarks.on_gpu.rows import Row, Task, measured

REPOSITORY = Path(__file__).resolve().parents[2]
_MARK = "row of benchmarks.gpu_report: "
#: The modules that measure the table, the most important first.
PARTS = ("card", "steps", "tvl1", "switches", "exchange", "extraction", "features")
#: The report shows so many of the last lines of a command.
_SHOWN_LINES = 60


def rows_of(name: str, task: Task) -> Iterator[tuple[str, Row]]:
    """Measure a part in this process and yield its rows."""
    module = importlib.import_module(f"benchmarks.on_gpu.{name}")
    yield from measured(task, name, module.measurements(task))


def in_a_process(name: str, task: Task) -> Iterator[tuple[str, Row]]:
    """Yield the rows of a part from a new process. If that fails or is stopped, a last row says so."""
    command = [sys.executable, "-m", "benchmarks.on_gpu.part", name, json.dumps(asdict(task))]
    lines, ending = _run(command, task, REPOSITORY, {})
    for text in lines:
        if text.startswith(_MARK):
            row_name, row = json.loads(text.removeprefix(_MARK))
            yield row_name, row
    if "rate" not in ending:
        yield name, ending


def outcome_of(
    name: str,
    command: Sequence[str],
    task: Task,
    folder: Path = REPOSITORY,
    environment: Mapping[str, str] = {},
) -> Iterator[str | tuple[str, Row]]:
    """Run a command, and yield the end of its output, and a row with its seconds or its failure."""
    lines, ending = _run(command, task, folder, environment)
    yield from lines[-_SHOWN_LINES:]
    yield name, ending


def _run(
    command: Sequence[str], task: Task, folder: Path, environment: Mapping[str, str]
) -> tuple[list[str], Row]:
    """Return the lines that a command prints until the time is up, and a row that says how it has ended."""
    began = time.perf_counter()
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        process = subprocess.Popen(
            command,
            cwd=folder,
            env={**os.environ, **environment},
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
        try:
            status = process.wait(max(0, task.left()))
        except subprocess.TimeoutExpired:
            status = None
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        output.seek(0)
        lines = [text.rstrip() for text in output if text.strip()]
    if status is None:
        return lines, {"skipped": "the minutes are over"}
    if status:
        return lines, {"failed": f"exit status {status}: {''.join(lines[-1:])[:200]}"}
    return lines, {"rate": round(time.perf_counter() - began, 1), "unit": "s"}


def main() -> None:
    name, task = sys.argv[1:]
    for row in rows_of(name, Task(**json.loads(task))):
        print(_MARK + json.dumps(row), flush=True)


if __name__ == "__main__":
    main()
