"""Reads the options that the commands for new videos share."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from cocon.inference.views.extraction import Machine


def machine_of(args: argparse.Namespace) -> Machine:
    """Return the choices of ``--device``, ``--threads`` and ``--interpreter``."""
    from cocon.inference.views.extraction import Machine

    interpreters = {name: Path(python) for name, python in args.interpreter}
    return Machine(args.device, args.threads, interpreters, quiet=False)
