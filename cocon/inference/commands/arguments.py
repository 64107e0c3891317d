"""Reads the options that the commands for new videos share."""

from __future__ import annotations

import argparse
import os
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.commands.arguments import positive_number
from cocon.errors import CoConError

if TYPE_CHECKING:
    from cocon.datasets.manifest import Video
    from cocon.inference.views.extraction import Machine


class IncompleteError(CoConError):
    """Some videos cannot be read; the results of the others are written."""

    exit_code = 3


def add_jobs(parser: argparse.ArgumentParser) -> None:
    """Declare the options that divide the videos among jobs; see :mod:`cocon.inference.archive`."""
    add = parser.add_argument
    about = "divide the videos among jobs on N cores of this machine"
    add("--cores", type=positive_number, metavar="N", help=about)
    add("--workflow-profile", metavar="NAME", help="or on a cluster: slurm, or a profile folder")
    add("--part", type=Path, help=argparse.SUPPRESS)  # makes the command one of these jobs


def wants_jobs(args: argparse.Namespace) -> bool:
    """Return whether the command hands its videos to jobs, and is not one of them."""
    return bool(args.cores or args.workflow_profile) and not args.part


def machine_of(args: argparse.Namespace) -> Machine:
    """Return the choices of ``--device``, ``--threads`` and ``--interpreter``."""
    from cocon.inference.views.extraction import Machine

    interpreters = {name: Path(python) for name, python in args.interpreter}
    return Machine(args.device, args.threads, interpreters, quiet=False)


def machine_beside_jobs(args: argparse.Namespace) -> Machine:
    """Return :func:`machine_of` for a command with :func:`add_jobs`, which leaves the GPUs to its jobs."""
    machine = machine_of(args)
    return replace(machine, device="cpu") if wants_jobs(args) else machine


def without_outputs(recordings: Sequence[Video], outputs: Iterable[Path]) -> list[Video]:
    """Leave out a command's own files, which would pass for tracks or channels in the folder of these."""
    written = set(map(os.path.abspath, outputs))
    return [recording for recording in recordings if os.path.abspath(recording.path) not in written]
