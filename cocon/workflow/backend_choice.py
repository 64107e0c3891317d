"""Choose Detectron2 and MMPose for a new project of a public data set, where they can run.

:mod:`cocon.config.backends` stores the choice.
"""

import functools
import os
import re
import subprocess
from importlib.util import find_spec
from pathlib import Path

from cocon.config.advised_commands import run_command
from cocon.config.backends import GPU_BACKENDS, LIGHT_BACKENDS, stored_backends, unconfigured_views
from cocon.config.schema import Config
from cocon.config.under_snakemake import configfile_option
from cocon.registry.backends import backend_named

#: The oldest conda that Snakemake accepts.
_MIN_CONDA = (24, 7, 1)


def choose_backends(config: Config, *, has_gpu: bool) -> None:
    """Set ``config.chosen_backends`` for the data sets that have no stored choice; nothing is written.

    This concerns public data sets, and others that are evaluated with the encoders of a public one.
    """
    for dataset in config.datasets:
        if not config.datasets[config.trained_on(dataset)].published:
            continue
        views = unconfigured_views(config, dataset)
        if not views or stored_backends(config, dataset) is not None:
            continue
        chosen = {view: LIGHT_BACKENDS[view] for view in views}
        for view in views:
            if has_gpu and (is_installed(config, view, GPU_BACKENDS[view]) or _can_use_conda(config)):
                chosen[view] = GPU_BACKENDS[view]
        config.chosen_backends[dataset] = chosen


def uses_conda(config: Config, dataset: str) -> bool:
    """Return whether a data set's extraction runs in conda environments even without ``--sdm conda``."""
    chosen = config.chosen_backends.get(config.original_of(dataset), {})
    is_missing = any(not is_installed(config, view, backend) for view, backend in chosen.items())
    return is_missing and _can_use_conda(config)


def explain_choice(config: Config, dataset: str, target: str, *, has_gpu: bool) -> list[str]:
    """Return lines that name the chosen backends and, for light ones, how to get the others.

    Args:
        config: the configuration, after :func:`choose_backends`.
        dataset: the name of the data set; if its recipe names all backends, there are no lines.
        target: the target of the run, for the suggested command.
        has_gpu: whether the jobs of the run can have a GPU.
    """
    extraction = config.recipe_of(dataset).extraction
    views = [
        view for view in unconfigured_views(config, dataset) if view in config.views_of(dataset).of_video
    ]
    backends = {view: getattr(extraction, view).backend for view in views}
    if not backends:
        return []
    names = " and ".join(f"{view}s from {backend}" for view, backend in backends.items())
    if backends.items() <= GPU_BACKENDS.items():
        return [f"{names}; for the light backends, add `{configfile_option('light_backends.yaml')}`"]
    if stored_backends(config, dataset) is not None:
        reason = "the project began with these"
    elif not has_gpu:
        reason = "there is no GPU to use"
    elif config.container:
        reason = "the container has no conda"
    else:
        reason = f"conda {'.'.join(map(str, _MIN_CONDA))} or newer is not on the path"
    command = run_command(f"{target} --sdm conda {configfile_option('detectron2_mmpose.yaml')}")
    return [f"{names}, because {reason}. With conda, this gets Detectron2 and MMPose:", command]


def is_installed(config: Config, view: str, name: str) -> bool:
    """Return whether a backend can run without a conda environment.

    One that is listed under ``interpreters`` counts as installed.
    """
    backend = backend_named(view, name)
    if not backend.environment or backend.part or name in config.interpreters:
        return True
    return not config.container and find_spec(backend.package) is not None


def conda_python(package: str, prefix: Path = Path(".snakemake/conda")) -> Path | None:
    """Return the Python of an environment with this package that Snakemake has created, if there is one."""
    for installed in sorted(prefix.glob(f"*/lib/*/site-packages/{package}")):
        return installed.parents[3] / "bin" / "python"
    return None


def _can_use_conda(config: Config) -> bool:
    return not config.container and _conda_version(os.environ.get("PATH", "")) >= _MIN_CONDA


@functools.cache
def _conda_version(search_path: str) -> tuple[int, ...]:
    """Return the version of the ``conda`` on a search path, or an empty tuple if there is none that works."""
    environment = os.environ | {"PATH": search_path}
    try:
        answer = subprocess.run(["conda", "--version"], env=environment, capture_output=True, text=True)
    except OSError:
        return ()
    version = re.match(r"conda (\d+)\.(\d+)\.(\d+)", answer.stdout)
    return tuple(map(int, version.groups())) if version else ()
