"""The project's programs as clients of its fork server, :mod:`cocon.machine.preloader`; all tests share it.

A command spends seconds on its imports, more than a test gives it to do. :func:`programs` makes a folder with
``cocon``, ``view-extractors``, ``snakemake`` and ``python``. Snakemake finds the others beside itself, so the
jobs of a workflow are forked as well. conftest.py makes the folder for all tests::

    subprocess.run([warm.folder() / "snakemake", "--cores", "2", "eval_mine"], ...)

Its ``python`` forks only our own modules. :func:`python` forks any code, which finds torch imported.
"""

import contextlib
import functools
import gc
import importlib
import os
import shlex
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from unittest import mock

from cocon.machine import preloader
from tests import once

#: names the folder of this run of the tests
FOLDER = "COCON_TESTS_WARM"
#: the folder of the packages that `make test-newest` puts before the pinned ones
_NEWEST = os.environ.get("COCON_TESTS_NEWEST", "")
_MODULES = {
    "cocon": "cocon",
    "view-extractors": "view_extractors",
    "snakemake": "snakemake",
    "program": "tests.program",
    "ask-torch": "cocon.machine.gpu.choice",
}
#: What a model starts to extract views and to embed texts. These have a server of their own: it imports
#: transformers, and with it the hub's client, which would not see the ``HF_`` variables of a test.
_WORKERS = {"serve": "view_extractors.serve", "published": "view_extractors.published"}
_OF_WORKERS = (
    "view_extractors.serve",
    "view_extractors.published.networks",
    "transformers.models.auto.modeling_auto",
    "transformers.models.auto.tokenization_auto",
    "transformers.models.x_clip.modeling_x_clip",
)
#: what Snakemake imports for a workflow
_WORKFLOW = (
    "snakemake.benchmark",
    "snakemake.cli",
    "snakemake.report.html_reporter",
    "snakemake.executors.local",
    "snakemake.executors.dryrun",
    "smart_open",
    "cocon.commands.summary",
    "cocon.timelines.workflow.events",
    "cocon.wiring.targets",
)


def folder() -> Path:
    """The folder of programs for all tests; without one, that of the real programs."""
    return Path(os.environ.get(FOLDER, Path(sys.executable).parent))


def python(*arguments: object) -> list[str]:
    """The command for these arguments of Python: ``-c CODE``, ``-m MODULE`` or a script, and theirs."""
    return [str(folder() / "program") if FOLDER in os.environ else sys.executable, *map(str, arguments)]


def as_ranks(worker: Callable[[int, str], None], count: int, where: Path) -> None:
    """Call ``worker(rank, where)`` in so many processes at once."""
    code = f"from {worker.__module__} import {worker.__name__} as work; work({{}}, sys.argv[1])"
    ranks = [subprocess.Popen(python("-c", f"import sys; {code.format(n)}", where)) for n in range(count)]
    try:
        # The others would wait for one that has failed.
        while None in (statuses := [rank.poll() for rank in ranks]) and not any(statuses):
            time.sleep(0.02)
        assert statuses == [0] * count
    finally:
        for rank in ranks:
            rank.kill()


@contextlib.contextmanager
def server_in(
    interpreter: str | Path, program: Sequence[str], clients: Mapping[str, str], **environment: str
) -> Iterator[Path]:
    """As :func:`cocon.machine.preloader.server`, with the Python of any environment."""
    with contextlib.ExitStack() as stack:
        with mock.patch("sys.executable", str(interpreter)):
            found = stack.enter_context(preloader.server(program, clients, **environment))
        yield found


@contextlib.contextmanager
def programs(project: Path, interpreter: str | Path = sys.executable) -> Iterator[Path]:
    """A folder of programs that run the code in a clone or a folder of packages, until the block ends."""
    path = os.pathsep.join(filter(None, [str(project), str(Path(__file__).parent.parent), _NEWEST]))
    with (
        server_in(interpreter, [__file__], _MODULES, PYTHONPATH=path) as found,
        server_in(interpreter, [__file__, "workers"], _WORKERS, PYTHONPATH=path) as of_workers,
    ):
        lines = ["#!/bin/sh", 'case "$1 $2 $3" in']
        for name, module in (_MODULES | _WORKERS).items():
            client = shlex.quote(str((of_workers if name in _WORKERS else found) / name))
            lines.append(f'"-m {module} "*) shift 2; exec {client} "$@";;')
            lines.append(f'"-P -m {module}") shift 3; exec {client} "$@";;')
        lines += ["esac", f'exec {shlex.quote(str(interpreter))} "$@"', ""]
        (found / "python").write_text("\n".join(lines))
        (found / "python").chmod(0o700)
        yield found


@functools.cache
def _prepare_workflows() -> None:
    for name in _WORKFLOW:
        importlib.import_module(name)
    sys.modules["snakemake.cli"].get_argument_parser()  # searches all installed packages for plugins, once
    # It would search all processes twice a second, only to measure the client of a forked job.
    sys.modules["snakemake.benchmark"].BENCHMARK_INTERVAL_SHORT = 30
    once.translate_rules_once()
    once.parse_yaml_once()
    _read_configuration()


def _read_configuration() -> None:
    """Jobs then find the shipped file parsed."""
    from cocon.config import PROGRAM
    from cocon.config.load import load_config
    from cocon.config.under_snakemake import as_snakemake_reads

    load_config(PROGRAM / "config.yaml", overrides=as_snakemake_reads(PROGRAM / "config.yaml"))


def _prepare(command: Sequence[str]) -> None:
    if command[0] == "snakemake" or command[1:2] == ["run"]:
        _prepare_workflows()
    if command[0] in ("cocon", "view_extractors"):
        preloader.import_command(command)
    if command[0] in ("tests.program", "cocon.machine.gpu.choice"):
        preloader.import_command(["cocon", "pretrain"])


@functools.cache
def _prepare_workers() -> None:
    preloader.import_command(["view_extractors"])
    once.run_litert_once()
    for name in _OF_WORKERS:
        importlib.import_module(name)


if __name__ == "__main__":
    gc.set_threshold(50_000)  # the commands of tests are short-lived
    with socket.fromfd(int(sys.argv[-1]), socket.AF_UNIX, socket.SOCK_STREAM) as listener:
        once.FOLDER = Path(listener.getsockname()).parent
    if sys.argv[1] == "workers":
        preloader.serve(lambda _: _prepare_workers())
    sys.executable = str(once.FOLDER / "python")
    preloader.serve(_prepare)
