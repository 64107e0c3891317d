"""Every change that the workflow makes to Snakemake's internals, each with its reason.

* ``planning``: hooks around the planning, and reruns by our records in the place of Snakemake's.
* ``options``: command-line options that would otherwise fail before a download, or leave files behind.
* ``scheduler``: the speed of local runs.
* ``cluster``: options, time limits and errors of SLURM jobs.
* ``rule_names``: former names of rules.

Patches go through :func:`internal` and :func:`replace`, so a version of Snakemake that lacks a name stops the
run with one sentence. Only ``rule_names`` is optional, and does nothing in that case.
"""

from importlib import metadata
from operator import attrgetter
from typing import Any

from cocon.errors import ConfigError

#: the newest version of Snakemake that the patches were tested with
TESTED_VERSION = "9.27.1"


def internal(owner: object, name: str) -> Any:
    """Return an attribute of one of Snakemake's objects; the name may contain dots.

    Raises:
        ConfigError: the installed Snakemake has no such attribute.
    """
    try:
        return attrgetter(name)(owner)
    except AttributeError:
        raise ConfigError(
            f"CoCon does not work with Snakemake {metadata.version('snakemake')}, "
            f"which has no {type(owner).__name__}.{name}",
            f"pip install snakemake=={TESTED_VERSION}",
        ) from None


def replace(owner: object, name: str, value: object) -> None:
    """Replace an attribute of one of Snakemake's objects.

    Args:
        owner: the object.
        name: the attribute, which must exist: a new one would silently have no effect.
        value: its new value.

    Raises:
        ConfigError: the installed Snakemake has no such attribute.
    """
    internal(owner, name)
    setattr(owner, name, value)
