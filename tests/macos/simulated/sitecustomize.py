"""With this folder on ``PYTHONPATH``, our own code sees a Mac with Apple silicon. Libraries still see Linux.

Simulated are the names of the system and the processor, the lack of Linux's special folders and functions,
processes that are spawned, torch without oneDNN, the limit of 256 open files, and a crash when scikit-learn
starts threads of OpenMP beside torch. Not simulated are Arm, the file system and the tools of BSD.
"""

import errno
import importlib.util
import multiprocessing
import os
import platform
import resource
import sys
import types

_OURS = ("cocon", "view_extractors", "snakemake.workflow")  # the rules run in the last
_HELPERS = ("pathlib", "genericpath", "glob", __name__)
_ONLY_ON_LINUX = ("/proc", "/sys/", "/dev/shm")
_FUNCTIONS_OF_LINUX = (
    "sched_getaffinity",
    "sched_setaffinity",
    "posix_fadvise",
    "posix_fallocate",
    "fdatasync",
)


def is_asked_by_us() -> bool:
    frame = sys._getframe()
    while frame and frame.f_globals.get("__name__", "").partition(".")[0] in _HELPERS:
        frame = frame.f_back
    return bool(frame) and frame.f_globals.get("__name__", "").startswith(_OURS)


class System(types.ModuleType):
    @property
    def platform(self) -> str:
        return "darwin" if is_asked_by_us() else "linux"


def machine(real=platform.machine) -> str:
    return "arm64" if is_asked_by_us() else real()


def hide(path: object) -> None:
    if isinstance(path, str | os.PathLike) and str(path).startswith(_ONLY_ON_LINUX) and is_asked_by_us():
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(path))


def audit(event: str, arguments: tuple) -> None:
    if event in ("open", "os.listdir", "os.scandir"):
        hide(arguments[0])


def stat(path, *, real=os.stat, **options):
    hide(path)
    return real(path, **options)


def without_onednn(torch: types.ModuleType) -> None:
    torch._C._set_mkldnn_enabled(False)
    torch._C._has_mkldnn = False


def crashing_with_threads(module: types.ModuleType) -> None:
    """The module asks this function for its threads, just before it starts them."""
    real = module._openmp_effective_n_threads

    def threads(*arguments, **options) -> int:
        number = real(*arguments, **options)
        if number > 1 and "torch" in sys.modules:
            raise SystemExit("simulated crash: two copies of OpenMP have threads")
        return number

    module._openmp_effective_n_threads = threads


class AfterImport:
    """A finder that changes some modules as soon as they are imported."""

    def __init__(self, changes: dict) -> None:
        self._changes = changes

    def find_spec(self, name: str, *_):
        if name not in self._changes:
            return None
        change = self._changes.pop(name)
        spec = importlib.util.find_spec(name)  # by the other finders
        self._changes[name] = change
        execute = spec.loader.exec_module

        def exec_module(module: types.ModuleType) -> None:
            execute(module)
            change(module)

        spec.loader.exec_module = exec_module
        return spec


sys.__class__ = System
platform.machine = machine
sys.addaudithook(audit)
for abilities in (os.supports_follow_symlinks, os.supports_dir_fd, os.supports_fd):
    abilities.add(stat)
os.stat = stat
for function in _FUNCTIONS_OF_LINUX:
    delattr(os, function)
multiprocessing.context._default_context._default_context = multiprocessing.get_context("spawn")
resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
sys.meta_path.insert(
    0,
    AfterImport(
        {
            "torch": without_onednn,
            "sklearn.cluster._kmeans": crashing_with_threads,
            "sklearn.manifold._t_sne": crashing_with_threads,
        }
    ),
)
