"""The project's programs as clients of its fork server, :mod:`cocon.machine.preloader`; one serves all tests.

A command spends seconds on its imports, more than a test gives it to do. :func:`programs` makes a folder with
``cocon``, ``view-extractors``, ``snakemake`` and ``python``. Snakemake finds the others beside itself, so the
jobs of a workflow are forked as well. conftest.py makes the folder for all tests::

    subprocess.run([warm.folder() / "snakemake", "--cores", "2", "eval_mine"], ...)
"""

import contextlib
import gc
import importlib
import os
import shlex
import socket
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from cocon.machine import preloader

#: names the folder of this run of the tests
FOLDER = "COCON_TESTS_WARM"
_MODULES = {
    "cocon": "cocon",
    "view-extractors": "view_extractors",
    "snakemake": "snakemake",
    "serve": "view_extractors.serve",
    "published": "view_extractors.published",
}
#: what Snakemake imports for a workflow
_WORKFLOW = (
    "snakemake.cli",
    "snakemake.report.html_reporter",
    "snakemake.executors.local",
    "snakemake.executors.dryrun",
    "cocon.commands.summary",
    "cocon.workflow.former",
    "cocon.workflow.tables",
)


def folder() -> Path:
    """The folder of programs for all tests; without one, that of the real programs."""
    return Path(os.environ.get(FOLDER, Path(sys.executable).parent))


@contextlib.contextmanager
def programs(project: Path) -> Iterator[Path]:
    """A folder of programs that run the code of a clone, until the block ends."""
    with preloader.server([__file__], _MODULES, PYTHONPATH=str(project)) as found:
        lines = ["#!/bin/sh", 'case "$1 $2 $3" in']
        for name, module in _MODULES.items():
            client = shlex.quote(str(found / name))
            lines.append(f'"-m {module} "*) shift 2; exec {client} "$@";;')
            lines.append(f'"-P -m {module}") shift 3; exec {client} "$@";;')
        lines += ["esac", f'exec {shlex.quote(sys.executable)} "$@"', ""]
        (found / "python").write_text("\n".join(lines))
        (found / "python").chmod(0o700)
        yield found


def _prepare(command: Sequence[str]) -> None:
    if command[0].startswith("view_extractors"):
        importlib.import_module("view_extractors.cli")
    if command[0] == "snakemake" or command[1:2] == ["run"]:
        for name in _WORKFLOW:
            importlib.import_module(name)
    if command[0] == "cocon":
        preloader.import_command(command)


if __name__ == "__main__":
    with socket.fromfd(int(sys.argv[-1]), socket.AF_UNIX, socket.SOCK_STREAM) as listener:
        sys.executable = str(Path(listener.getsockname()).with_name("python"))
    gc.set_threshold(50_000)  # the commands of tests are short-lived
    preloader.serve(_prepare)
