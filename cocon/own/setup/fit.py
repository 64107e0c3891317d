"""The project of :meth:`cocon.VideoClassifier.fit`: starts it as ``cocon run`` does, and runs it."""

import contextlib
import json
import logging
import os
import subprocess
import sys
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat, merged
from cocon.config.advised_commands import CALLED_BY_FIT
from cocon.config.load import load_settings
from cocon.datasets.manifest import Video
from cocon.errors import CoConError, ConfigError
from cocon.files import file_lock, fingerprint, write_text
from cocon.machine.exit_status import stops_postponed
from cocon.own.partners.given_views import GivenViews
from cocon.own.setup.new_project import start_project
from cocon.text.messages import report

log = logging.getLogger(__name__)

NAME = "videos"
SETTINGS = "fit.yaml"
#: begins the comment by which a repeated call knows its settings, and so makes no choice a second time
_ARGUMENTS = "# arguments: "


@contextlib.contextmanager
def trained(
    workdir: Path,
    videos: Path | Sequence[Video],
    table: Path | None,
    *,
    columns: Mapping[str, Any] | None,
    recipe: str | None,
    published_models: Sequence[str] | None,
    overrides: Mapping[str, Any],
    cores: int | None,
    verbose: bool,
    views: GivenViews | None = None,
    model_views: Sequence[str] | None = None,
) -> Iterator[tuple[Path, dict[str, Path]]]:
    """Train, and keep other fits out of ``workdir`` until the block ends: they wait.

    The arguments are those of :func:`~cocon.own.setup.new_project.start_project`, and
    ``model_views`` is the data set's key of that name.

    Yields:
        The folder of the model, and the project's interpreters by backend.

    Raises:
        CoConError: the videos or settings cannot be used, or a step failed.
    """

    def tell(text: str) -> None:
        if verbose:
            report(log, text)

    config = load_settings(workdir, changes=overrides)
    if model_views:
        overrides = merged(overrides, {"datasets": {NAME: {"model_views": list(model_views)}}})
    sources = published_models and [
        os.path.abspath(source) if os.path.isdir(source) else source for source in published_models
    ]
    with file_lock(workdir / ".fit.lock"):
        if (workdir / config.results / NAME).exists() and not (workdir / SETTINGS).exists():
            raise ConfigError(f"{workdir} has results of another run", "choose another workdir")
        arguments = fingerprint(json.dumps([recipe, sources, overrides], sort_keys=True, default=str))
        is_repeated = _arguments_in(workdir / SETTINGS) == arguments
        targets = start_project(
            config,
            NAME,
            videos,
            workdir / SETTINGS,
            tell,
            table=table,
            columns=columns,
            recipe=recipe,
            published_models=sources,
            overrides=overrides,
            overwrite=True,
            views=views,
            group_by=flat(overrides).get(f"datasets.{NAME}.group_by"),
            is_repeated=is_repeated,
        )
        _note_arguments(workdir / SETTINGS, arguments)
        if f"eval_{NAME}" not in targets:
            log.warning("no accuracy is measured: no labelled video can be held out")
        _run(["run", *targets, "--configfile", SETTINGS, "--cores", str(cores or "all")], workdir, tell)
        interpreters = {str(name): workdir / python for name, python in config.interpreters.items()}
        model = workdir / config.results / NAME / "model"
        tell(f"\nRelative paths in these messages start in {workdir}.")
        tell(f"In Python, cocon.load({str(model)!r}) opens the model.")
        yield model, interpreters


def origin_of(model: Path, dataset: str) -> dict[str, Any]:
    """Return parameters such as ``recipe`` and ``workdir``, if a model is still in its project."""
    if len(model.parents) < 3:
        return {}
    workdir = model.parents[2]  # <workdir>/results/<dataset>/model
    if "recipe" in (section := _section(workdir / SETTINGS, dataset)):
        return {"recipe": section["recipe"], "workdir": workdir}
    if "recipe" in (section := _section(workdir / f"{dataset}.yaml", dataset)):
        return {key: section[key] for key in ("recipe", "model_views") if key in section}
    return {}


def _arguments_in(settings: Path) -> str:
    """Return the fingerprint of the arguments that a file of settings was written for, or ""."""
    lines = settings.read_text(encoding="utf-8").splitlines() if settings.exists() else []
    return next((line.removeprefix(_ARGUMENTS) for line in lines if line.startswith(_ARGUMENTS)), "")


def _note_arguments(settings: Path, arguments: str) -> None:
    if not _arguments_in(settings):
        write_text(settings, f"{_ARGUMENTS}{arguments}\n{settings.read_text(encoding='utf-8')}")


def _section(settings: Path, dataset: str) -> dict[str, Any]:
    """Return the keys of a data set in a file; nothing if the file is missing or is something else."""
    with contextlib.suppress(OSError, yaml.YAMLError, LookupError, TypeError, ValueError):
        return dict(yaml.safe_load(settings.read_bytes())["datasets"][dataset])
    return {}


def _run(arguments: Sequence[str], workdir: Path, tell: Callable[[str], None]) -> None:
    """Run ``cocon`` in a process of its own: the workflow changes its folder, signals and logging."""
    last: deque[str] = deque(maxlen=20)
    with contextlib.ExitStack() as stack:
        with stops_postponed():
            process = stack.enter_context(_started(arguments, workdir))
        for line in process.stdout or ():
            last.append(line)
            tell(line.removesuffix("\n"))
    if process.returncode:
        raise CoConError(f"the training in {workdir} failed:\n{''.join(last).rstrip()}")


@contextlib.contextmanager
def _started(arguments: Sequence[str], workdir: Path) -> Iterator[subprocess.Popen[str]]:
    """Start ``cocon``, and wait for it after the block. If the block fails, it is stopped first."""
    with subprocess.Popen(
        [sys.executable, "-P", "-m", "cocon", *arguments],
        cwd=workdir,
        env=os.environ | {CALLED_BY_FIT: "1"},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
    ) as process:
        try:
            yield process
        except BaseException:
            process.terminate()  # not kill: it has to stop its jobs
            process.communicate()
            raise
