"""Clears away the temporary files and folders of processes that were killed while they wrote.

They lie beside their final places, and are called ``.NAME.PROCESS.tmp``; a file also has its suffix.
Scratch folders lie in ``$TMPDIR``, and are called ``cocon-PURPOSE-MACHINE-PROCESS-RANDOM``.
"""

import contextlib
import os
import platform
import re
import shutil
import tempfile
from pathlib import Path

from cocon import system
from cocon.files import ownership
from cocon.files.hashes import fingerprint

#: The suffix of a folder that has given up its name, which its successor is about to take.
REPLACED = ".old"
_LEFTOVER = re.compile(r"\.(?P<name>.+)\.(?P<process>\d{1,9})(?:\.tmp(?:\.[^.]+)?|\.old)")
_SCRATCH = re.compile(r"cocon-[a-z]+-(?P<machine>[0-9a-f]{8})-(?P<process>\d{1,9})-\w+")


def scratch_prefix(purpose: str, process: int = 0) -> str:
    """Return the prefix of a folder that :func:`clear_scratch` removes after this process, or another."""
    return f"cocon-{purpose}-{_machine()}-{process or os.getpid()}-"


def clear_scratch(folder: Path | None = None) -> None:
    """Remove the scratch folders of ended processes. Other machines may share ``$TMPDIR``, so theirs stay."""
    for path in Path(folder or tempfile.gettempdir()).glob("cocon-*"):
        match = _SCRATCH.fullmatch(path.name)
        if match and match["machine"] == _machine() and not system.is_running(int(match["process"])):
            shutil.rmtree(path, ignore_errors=True)


def _machine() -> str:
    """Identify the processes that this one can see: those of its host or, on Linux, of its container."""
    namespace = ""
    with contextlib.suppress(OSError):
        namespace = os.readlink("/proc/self/ns/pid")
    return fingerprint([platform.node(), namespace])[:8]


def clear_below(folder: Path) -> None:
    """Clear away what ended processes have left in a folder and its subfolders.

    Those of other machines count as ended, so none of them may be writing there.
    """
    for parent, folders, files in os.walk(folder):
        for name in (*folders, *files):
            match = _LEFTOVER.fullmatch(name)
            if match and not system.is_running(int(match["process"])):
                _clear(Path(parent, name), Path(parent, match["name"]))


def clear_beside(final: Path) -> None:
    """Clear away what this process, or one that has ended, has left in replacing the folder ``final``."""
    for path in list(final.parent.glob(".*")):
        match = _LEFTOVER.fullmatch(path.name)
        if not match or match["name"] != final.name:
            continue
        process = int(match["process"])
        if process == os.getpid() or not system.is_running(process):
            _clear(path, final)


def _clear(leftover: Path, final: Path) -> None:
    """Delete what is ours of a leftover. A replaced folder whose successor never came gets its name back."""
    is_replaced = leftover.suffix == REPLACED
    with contextlib.suppress(OSError):  # it belongs to another user
        if not os.path.isdir(leftover):
            if not is_replaced:  # we give that suffix only to folders
                leftover.unlink()
        elif is_replaced and not os.path.lexists(final):
            leftover.rename(final)
        elif leftover.is_symlink():
            leftover.unlink()
        elif is_replaced or (leftover / ownership.LIST).exists():
            ownership.hand_over(leftover, final)
        else:  # it is half written, and has never had the final name
            shutil.rmtree(leftover)
