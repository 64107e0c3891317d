"""Every change that the workflow makes to Snakemake's internals, each with its reason.

* ``planning``: hooks around the planning, and reruns by our records in the place of Snakemake's.
* ``options``: command-line options that would otherwise fail before a download, or leave files behind.
* ``scheduler``: the speed of local runs.
* ``cluster``: options, time limits and errors of SLURM jobs.
* ``rule_names``: former names of rules, and rules that share the resources of others.

Patches go through :func:`internal` and :func:`replace`, so a version of Snakemake that lacks a name stops the
run with one sentence. Only ``rule_names`` is optional, and does nothing in that case.
"""

import re
import shlex
import sys
from importlib import metadata
from operator import attrgetter
from typing import Any

from cocon.errors import ConfigError

#: The versions of Snakemake that the tests run with: that of requirements.txt, and that of environment.yml.
OLDEST_VERSION = "9.27.1"
NEWEST_VERSION = "9.27.2"
_INSTALL = shlex.join([sys.executable, "-m", "pip", "install", f"snakemake=={NEWEST_VERSION}"])


def check_version() -> None:
    """Raise a ``ConfigError`` unless the patches are known to fit the installed Snakemake."""
    installed = metadata.version("snakemake")
    if not _numbers(OLDEST_VERSION) <= _numbers(installed) <= _numbers(NEWEST_VERSION):
        raise ConfigError(
            f"CoCon needs Snakemake {OLDEST_VERSION} to {NEWEST_VERSION}, and this is {installed}", _INSTALL
        )


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]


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
            _INSTALL,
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
