"""What a run needs to know of its machine and its process: cores, nodes and commands."""

import os
import platform
import sys
from pathlib import Path

from cocon import system
from cocon.files import write_text

_IMPORTED_IN = os.getpid()
#: among the flags of a process in Linux's ``/proc/<pid>/stat``
_PF_FORKNOEXEC = 0x40
#: Stands for a link to a package on a drive without links. Unlike a copy, it follows an upgrade.
_FORWARDER = """\
import importlib.util
import sys

spec = importlib.util.spec_from_file_location(__name__, {file!r})
sys.modules[__name__] = importlib.util.module_from_spec(spec)
spec.loader.exec_module(sys.modules[__name__])
"""


def is_forked() -> bool:
    """Return whether this process is a fork, and so lacks the threads that its libraries had started.

    Linux also knows of a fork that came before the import of this module.
    """
    if os.getpid() != _IMPORTED_IN:
        return True
    try:
        after_name = Path("/proc/self/stat").read_bytes().rpartition(b")")[2]
    except OSError:
        return False
    return bool(int(after_name.split()[6]) & _PF_FORKNOEXEC)


def available_cores() -> int:
    """Return the number of CPU cores that this process may use; outside Linux, these are all cores."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def processor() -> str:
    """Return the model of this machine's processor."""
    info = Path("/proc/cpuinfo")
    lines = info.read_text(errors="replace").splitlines() if info.exists() else []
    names = [line.split(":", 1)[1].strip() for line in lines if line.startswith("model name")]
    return names[0] if names else platform.machine()


def allocated_nodes() -> int:
    """Return the number of nodes of the SLURM allocation that this process runs in, or else 1."""
    return int(os.environ.get("SLURM_JOB_NUM_NODES", "1"))


def put_commands_on_path() -> None:
    """Put the commands next to this Python on the jobs' path, also when its environment is not activated."""
    folder = str(Path(sys.executable).parent)
    os.environ["PATH"] = os.pathsep.join([folder, os.environ.get("PATH", os.defpath)])


def code_for_others(scratch: Path = Path(".snakemake")) -> str:
    """Return a folder from which another Python can import this project, and no other package.

    In a clone that is the clone. An installation has packages for its own Python beside the code, so
    ``scratch`` gets links to the code alone.
    """
    code = Path(__file__).resolve().parents[2]
    if (code / "pyproject.toml").exists():
        return system.relative_path(code)
    folder = scratch / "code"
    folder.mkdir(parents=True, exist_ok=True)
    for package in ("cocon", "view_extractors"):
        mirror = folder / package
        try:
            system.mirror_folder(code / package, mirror)
        except OSError:
            if mirror.is_symlink():  # writing through it would change an installation
                raise
            write_text(mirror / "__init__.py", _FORWARDER.format(file=str(code / package / "__init__.py")))
    return str(folder)


def environment_for_others(scratch: Path) -> dict[str, str]:
    """Return this process's environment, with :func:`code_for_others` on ``PYTHONPATH``."""
    path = filter(None, [os.path.abspath(code_for_others(scratch)), os.environ.get("PYTHONPATH")])
    return os.environ | {"PYTHONPATH": os.pathsep.join(path)}
