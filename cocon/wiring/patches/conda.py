"""Lets conda create an environment from its file's channels alone, whatever conda is configured with."""

import re
import shlex
from pathlib import Path
from typing import Any

import yaml
from snakemake.shell import shell

from cocon.wiring.patches import optional, replace

_ENV_CREATE = re.compile(r'conda env create .*--file "(?P<file>[^"]+)" --prefix "(?P<prefix>[^"]+)"')
_NO_DEFAULTS = "nodefaults"


@optional()
def override_channels() -> None:
    """Replace Snakemake's ``conda env create`` by :func:`without_other_channels`.

    Miniconda and Anaconda refuse that command until the terms of their own channels are accepted, even if the
    file says ``nodefaults``. No variable can take a configured channel away; only ``conda create`` can.
    """

    def check_replaced_output(command: str, **options: Any) -> Any:
        return check_output(without_other_channels(command), **options)

    check_output = replace(shell, "check_output", staticmethod(check_replaced_output))


def without_other_channels(command: str) -> str:
    """Return the ``conda create`` that equals the creation of an environment with ``nodefaults``.

    Any other command stays as it is, and so does that for a file with more than a list of conda's packages.
    """
    match = _ENV_CREATE.fullmatch(command)
    if not match:
        return command
    try:
        environment = yaml.safe_load(Path(match["file"]).read_bytes())
        channels = list(environment["channels"])
        packages = list(environment["dependencies"])
    except (yaml.YAMLError, KeyError, TypeError):
        return command
    is_plain = "variables" not in environment and all(isinstance(package, str) for package in packages)
    if _NO_DEFAULTS not in channels or not is_plain:
        return command
    words = ["conda", "create", "--quiet", "--yes", "--no-default-packages", "--override-channels"]
    for channel in channels:
        if channel != _NO_DEFAULTS:
            words += ["--channel", channel]
    return shlex.join([*words, "--prefix", match["prefix"], *packages])
