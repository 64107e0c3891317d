"""Every change that the workflow makes to Snakemake's internals, each with its reason.

* ``planning``: hooks around the planning, and reruns by our records and times in the place of Snakemake's.
* ``options``: command-line options that would otherwise fail before a download, or leave files behind.
* ``outputs``: finished results stay while their jobs are repeated.
* ``scheduler``: a hook around all jobs, the order of local ones, and those that turn out to be needless.
* ``benchmarks``: the time and memory of jobs that are forked from a server.
* ``conda``: environments from their own channels alone.
* ``cluster``: options and resources of a cluster's jobs.
* ``submissions``: SLURM jobs that sbatch refuses, for the moment or for good.
* ``dry_run``: what the jobs of a dry run would ask of a cluster.
* ``job_ends``: SLURM jobs that the executor would await for ever, or leave in the queue.
* ``rule_names``: rules that another workflow has renamed, and rules that share the resources of others.

Any release of Snakemake may drop an internal, so patches reach them through :func:`internal` and
:func:`replace`. A patch that is marked :func:`optional` is then left out. The others stop a command that
needs them, with one sentence.
"""

import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import metadata
from operator import attrgetter
from typing import Any

from snakemake_interface_common.exceptions import WorkflowError

from cocon.errors import ConfigError

#: the version of Snakemake in requirements.txt, with which all tests run
TESTED_VERSION = "9.27.1"


class MissingInternalError(ConfigError):
    """The installed Snakemake lacks something that a patch uses."""


@contextmanager
def optional() -> Iterator[None]:
    """Leave out the rest of a block, or of a decorated function, if Snakemake lacks one of its internals."""
    with suppress(MissingInternalError):
        yield


def internal(owner: object, name: str) -> Any:
    """Return an attribute of one of Snakemake's objects; the name may contain dots.

    Raises:
        MissingInternalError: there is no such attribute.
    """
    try:
        return attrgetter(name)(owner)
    except (AttributeError, WorkflowError):  # a Snakefile's `rules` raises the latter
        raise MissingInternalError(
            f"this command does not work with Snakemake {metadata.version('snakemake')}, which has no {name}",
            shlex.join([sys.executable, "-m", "pip", "install", f"snakemake=={TESTED_VERSION}"]),
        ) from None


def replace(owner: object, name: str, value: object) -> Any:
    """Replace an attribute of one of Snakemake's objects, and return the former one.

    Raises:
        MissingInternalError: there is no such attribute. A new one would silently have no effect.
    """
    former = internal(owner, name)
    setattr(owner, name, value)
    return former
