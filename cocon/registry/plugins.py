"""Loads plugins: modules whose import adds entries to the tables.

A table may therefore grow after it was imported. Read it when it is needed, and keep no copy of it.
"""

import importlib
import importlib.util
import logging
import os
import sys
import traceback
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from importlib import metadata
from pathlib import Path
from types import ModuleType

from cocon.errors import CoConError, ConfigError

log = logging.getLogger(__name__)

#: The group of the entry points by which installed packages name their plugins.
GROUP = "cocon.plugins"
#: The environment variable with the files of plugins. It hands them on to jobs and other child processes.
VARIABLE = "COCON_PLUGINS"
#: The modules of the files that this process has run.
LOADED_FILES: dict[Path, ModuleType] = {}

#: Our own plugins. The pipeline also works if their packages have been deleted.
BUILT_IN = ("cocon.own.plugin", "cocon.timelines.plugin", "cocon.inference.plugin", "cocon.labelling.plugin")


def load_built_in() -> None:
    """Import those of our own plugins that are present."""
    for name in BUILT_IN:
        package = name.rpartition(".")[0]
        if name in sys.modules or (importlib.util.find_spec(package) and importlib.util.find_spec(name)):
            importlib.import_module(name)


def load_plugins(files: Iterable[str | os.PathLike[str]] = (), *, lenient: bool = False) -> None:
    """Load, once each, our own plugins, the installed ones, those of :data:`VARIABLE`, and further files.

    Args:
        files: files that the user has named. No stored result may be their source.
        lenient: whether to skip a plugin that imports a missing package, as in a backend's own environment.

    Raises:
        ConfigError: a file is missing, or a plugin raises an error.
    """
    load_built_in()
    loaders = [partial(_load_installed, entry) for entry in installed_plugins()]
    loaders += [partial(_load_file, Path(file).expanduser()) for file in (*_inherited_files(), *files)]
    for load in loaders:
        try:
            load()
        except ConfigError as error:
            if not (lenient and isinstance(error.__cause__, ImportError)):
                raise
            log.warning("%s; its parts are left out", error.message)


@cache
def installed_plugins() -> list[metadata.EntryPoint]:
    """Return the entry points of the installed plugins, by name."""
    return sorted(metadata.entry_points(group=GROUP), key=lambda entry: entry.name)


@contextmanager
def blamed_on(file: Path | None, fault: str, hint: str = "") -> Iterator[None]:
    """Turn an exception in a user's code into a ``ConfigError`` of one sentence.

    Args:
        file: the user's file, whose last line in the traceback is named; None names the very last line.
        fault: begins the sentence.
        hint: what to do.
    """
    try:
        yield
    except Exception as error:
        log.debug("%s", fault, exc_info=True)
        frames = traceback.extract_tb(error.__traceback__)
        frames_of_user = [frame for frame in frames if file in (None, Path(frame.filename).resolve())]
        if frames_of_user:
            fault += f" ({Path(frames_of_user[-1].filename).name}, line {frames_of_user[-1].lineno})"
        if not isinstance(error, CoConError):
            raise ConfigError(f"{fault}: {type(error).__name__}: {error}", hint) from error
        if frames_of_user:
            raise ConfigError(f"{fault}: {error.message}", error.hint) from error
        raise


def _inherited_files() -> list[str]:
    return [file for file in os.environ.get(VARIABLE, "").split(os.pathsep) if file]


def _load_installed(entry: metadata.EntryPoint) -> None:
    with blamed_on(None, f"the installed plugin {entry.name} cannot be loaded", "fix or uninstall it"):
        entry.load()


def _load_file(file: Path) -> None:
    path = file.resolve()
    if path in LOADED_FILES:
        return
    if not path.is_file():
        raise ConfigError(f"there is no plugin {file}", "give a Python file, relative to the working folder")
    if os.pathsep in str(path):
        raise ConfigError(f"the path of the plugin {path} must not contain '{os.pathsep}'")
    # The name cannot hide a package, whatever the file is called.
    module = ModuleType(f"cocon_plugin_{len(LOADED_FILES)}")
    module.__file__ = str(path)
    sys.modules[module.__name__] = LOADED_FILES[path] = module
    sys.path.append(str(path.parent))  # it may import the files beside it
    try:
        with blamed_on(path, f"the plugin {file} cannot be loaded"):
            # Unlike an import, this caches no byte code, which could hide a quick edit.
            exec(compile(path.read_bytes(), path, "exec"), vars(module))
    except BaseException:
        del LOADED_FILES[path]
        raise
    files = [os.path.realpath(os.path.expanduser(name)) for name in _inherited_files()]
    os.environ[VARIABLE] = os.pathsep.join(dict.fromkeys([*files, str(path)]))
