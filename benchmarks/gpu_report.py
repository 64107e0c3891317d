"""What does this machine's GPU do with CoCon? The answer is one file, gpu-report.txt, to send to us.

    make gpu-report
    python -m benchmarks.gpu_report [--minutes 10] [--cores 8] [--parts checks benchmarks run tests]

It needs no network. Each part has its share of the minutes, and gets what the earlier ones have left:

- checks: `cocon gpu`;
- benchmarks: the card's peaks, TV-L1, the paper's trainings from shards, features, an extraction, an
  exchange between cards, and stage 2 with float16 and with `cudnn.benchmark`;
- run: `snakemake eval_hmdb51` with the paper's networks, for two epochs on rendered videos, and the estimate
  of the whole experiment that follows from its smoke test;
- tests: those with the mark `gpu`.

A benchmark's row has a rate, its share of the card's peak (arithmetic, or bytes for flow), the peak memory
and, where there is a CPU's answer, whether they agree. The file names no user and no folder of this machine.
Its last line is one JSON object, name to figure. The exit status is 1 if anything has failed.
"""

import argparse
import contextlib
import getpass
import json
import os
import re
import socket
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from benchmarks.on_gpu import small_run
from benchmarks.on_gpu.part import PARTS, REPOSITORY, in_a_process, outcome_of
from benchmarks.on_gpu.rows import Row, Task, figures, header, line, reason_of
from cocon.errors import CoConError
from cocon.machine.gpu.choice import find_gpus
from cocon.machine.host import processor, put_commands_on_path

#: The lines of the report. A row of the table is also one of its figures.
Findings = Iterator[str | tuple[str, Row]]


def checks(task: Task) -> Findings:
    """Compare each part of the program with the CPU."""
    yield from outcome_of("checks", ["cocon", "gpu"], task)


def benchmarks(task: Task) -> Findings:
    """Measure the parts of the table, each in a process of its own."""
    yield header()
    for part in PARTS:
        for name, row in in_a_process(part, task):
            yield name, row
            if name.startswith("card ") and "rate" in row:
                task.peaks[name.removeprefix("card ")] = row["rate"]


def tests(task: Task) -> Findings:
    """Run the tests for a GPU. Only their files are named, since collecting all takes half a minute."""
    files = [
        str(path)
        for path in sorted(REPOSITORY.glob("tests/**/test_*.py"))
        if re.search(r"mark\.gpu|needs_gpu", path.read_text()) and "simulated_gpu" not in path.parts
    ]
    choice = ["-k", "test_a_gpu_computes_the_same"] if task.quick else ["-n", str(min(4, task.cores))]
    command = [sys.executable, "-m", "pytest", "-m", "gpu", "-q", "--tb=short", "-rfE", *choice, *files]
    yield from outcome_of("tests", command, task, environment={"OMP_NUM_THREADS": "1"})


#: Each part, and the share of the minutes after which it must have ended.
SECTIONS = {
    "checks": (checks, 0.15),
    "benchmarks": (benchmarks, 0.55),
    "run": (small_run.findings, 0.85),
    "tests": (tests, 1.0),
}


def findings_of(name: str, task: Task) -> Findings:
    """Yield the findings of a part. If it raises an error, a last row says so."""
    try:
        yield from SECTIONS[name][0](task)
    except Exception as error:
        yield f"rest of {name}", {"failed": reason_of(error)}


def anonymous(text: str) -> str:
    """Replace the folders of this machine, and the names of the machine and its user wherever they stand."""
    folders = {
        sys.prefix: "<python>",
        REPOSITORY: "<clone>",
        tempfile.gettempdir(): "<tmp>",
        Path.home(): "~",
    }
    for folder, name in folders.items():
        if Path(folder).name:  # in a container, the home may be /
            text = re.sub(rf"{re.escape(str(folder))}(?![\w-])", name, text)
    names = {socket.gethostname(): "<host>"}
    with contextlib.suppress(KeyError, OSError):  # and its user may have no name
        names[getpass.getuser()] = "<user>"
    for private, name in names.items():
        text = re.sub(rf"(?<![A-Za-z0-9]){re.escape(private)}(?![A-Za-z0-9])", name, text)
    return text


def main() -> int:
    """Print and write the report, and return 1 if a part has failed or differs from the CPU."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--minutes", type=float, default=10, help="it ends within these (default 10)")
    parser.add_argument("--cores", type=int, default=8, help="it uses at most so many (default 8)")
    parser.add_argument("--parts", nargs="+", choices=SECTIONS, default=list(SECTIONS), help="default: all")
    parser.add_argument("--output", type=Path, default=Path("gpu-report.txt"), help="default: %(default)s")
    parser.add_argument(
        "--quick", action="store_true", help="tiny sizes, to rehearse; the figures mean nothing"
    )
    options = parser.parse_args()
    began = time.time()
    seconds = 60 * options.minutes - 5  # a process needs a moment to end
    try:
        find_gpus().require()
    except CoConError as error:
        print(f"{error.message}, so there is nothing to report; `cocon gpu` says more", file=sys.stderr)
        return 1
    cores = sorted(os.sched_getaffinity(0))[: options.cores]
    os.sched_setaffinity(0, cores)
    put_commands_on_path()
    task = Task("cuda", options.quick, began, len(cores))
    rows: dict[str, Row] = {}
    with options.output.open("w", encoding="utf-8", buffering=1) as file:

        def report(text: str) -> None:
            print(text, flush=True)
            print(anonymous(text), file=file)

        report(f"{find_gpus()}; {len(cores)} cores of {processor()}")
        for name in filter(options.parts.__contains__, SECTIONS):
            _, share = SECTIONS[name]
            report(f"\n==== {name}, after {time.time() - began:.0f} s")
            for finding in findings_of(name, replace(task, end=began + share * seconds)):
                if isinstance(finding, tuple):
                    rows[finding[0]] = finding[1]
                report(finding if isinstance(finding, str) else line(*finding))
        report(f"\n{json.dumps({'seconds': round(time.time() - began), **figures(rows)})}")
    print(f"The report is {options.output}", file=sys.stderr)
    return int(any("failed" in row or row.get("agrees") is False for row in rows.values()))


if __name__ == "__main__":
    sys.exit(main())
