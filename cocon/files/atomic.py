"""Writes a file whole or not at all, and says why a path cannot be written."""

import contextlib
import errno
import logging
import os
import re
import stat
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from pathlib import Path
from typing import TextIO

from cocon.errors import CoConError, OutputError
from cocon.files.hashes import fingerprint
from cocon.system import ignore_unsupported, is_held_open, sync_file, sync_folder

log = logging.getLogger(__name__)

#: The disk is full, the quota is used up, or the file has reached the size limit.
_DISK_FULL_ERRNOS = {errno.ENOSPC, errno.EDQUOT, errno.EFBIG}
#: Matches the errno in error messages of HDF5 and safetensors.
_ERRNO_IN_MESSAGE = re.compile(r"\berrno = (\d+)|\(os error (\d+)\)")
#: Matches the error of torch.save when the file is shorter than expected.
_TORCH_FULL = re.compile(r"inline_container.*unexpected pos|PytorchStreamWriter failed writing", re.DOTALL)
#: File systems allow names of 255 bytes. We reserve 16 for the suffixes of temporary files and locks.
_LONGEST_NAME = 255 - 16
_FILE_TYPES = {
    stat.S_IFDIR: "a folder",
    stat.S_IFCHR: "a device",
    stat.S_IFBLK: "a device",
    stat.S_IFIFO: "a pipe",
    stat.S_IFSOCK: "a socket",
    stat.S_IFLNK: "a link that leads to itself",
}
#: Is entered with a file's final name while the file gets it, see :func:`cocon.files.written.replacing_in`.
GUARD: ContextVar[Callable[[Path], contextlib.AbstractContextManager[object]]] = ContextVar(
    "guard", default=contextlib.nullcontext
)


@contextlib.contextmanager
def atomic_path(path: Path) -> Iterator[Path]:
    """Yield a temporary name next to ``path``; rename it into place when the block succeeds.

    The file reaches the disk before it gets its name, so neither a reader nor a power cut ever
    meets a half-written file under the final name. On an error the temporary file is removed. The
    file has the mode that the umask gives to new files. If ``path`` is a link, its target is written.

    Raises:
        OutputError: ``path`` is not writable, see :func:`check_output`.
        OSError: the disk is full, even if a library in the block hides that. It names ``path``.
    """
    check_output(path)
    final = Path(os.path.realpath(path))
    final.parent.mkdir(parents=True, exist_ok=True)
    # The suffix stays last: some libraries choose the format, or add a suffix, by it.
    temporary = hidden_beside(final.with_suffix(""), f".{os.getpid()}.tmp{final.suffix}")
    try:
        with full_disk_named(path, temporary):
            temporary.unlink(missing_ok=True)
            temporary.touch(exist_ok=False)
            mode = stat.S_IMODE(temporary.stat().st_mode)  # the permissions of a new file here
            yield temporary
            if stat.S_IMODE(temporary.stat().st_mode) != mode:  # safetensors makes it 0600
                with ignore_unsupported():
                    temporary.chmod(mode)
            sync_file(temporary)
        with GUARD.get()(final):
            temporary.replace(final)
        sync_folder(final.parent)
        log.debug("wrote %s", path)
    finally:
        temporary.unlink(missing_ok=True)


def hidden_beside(path: Path, suffix: str) -> Path:
    """Return the path ``.<name><suffix>``. If that is too long to be written, a hash replaces much of it."""
    name = path.name
    if len(os.fsencode(f".{name}{suffix}")) > _LONGEST_NAME:
        name = min(name, f"{name[:30]}-{fingerprint(name)}", key=len)
    return path.with_name(f".{name}{suffix}")


@contextlib.contextmanager
def atomic_text(path: Path, encoding: str = "utf-8") -> Iterator[TextIO]:
    """Open a text file that is written as by :func:`atomic_path`; line ends stay as they are given."""
    with (
        atomic_path(path) as temporary,
        temporary.open("w", newline="", encoding=encoding, errors="surrogateescape") as handle,
    ):
        yield handle


@contextlib.contextmanager
def full_disk_named(path: Path, temporary: Path | None = None) -> Iterator[None]:
    """Add the name of the file being written to a "disk full" error raised in the block.

    Args:
        path: the final name of a file or folder.
        temporary: its name while it is written.

    Raises:
        OSError: the disk is full, even if a library in the block hides that.
    """
    try:
        yield
    except Exception as error:
        number = no_room(error)
        if not number or isinstance(error, CoConError):
            raise
        name = getattr(error, "filename", None)
        if name is not None and not (temporary and str(name).startswith(str(temporary))):
            raise  # it is about another file
        raise OSError(number, os.strerror(number), str(path)) from error


def no_room(error: BaseException | None) -> int:
    """Return the errno if an error or one of its causes means "disk full", and otherwise 0.

    An exceeded quota or file size limit counts too. Libraries hide the errno: HDF5 and safetensors put it
    into their messages, and torch raises another error.
    """
    torch_failed_to_write = False
    while error is not None:
        if isinstance(error, OSError) and error.errno in _DISK_FULL_ERRNOS:
            return int(error.errno)
        if match := _ERRNO_IN_MESSAGE.search(str(error)):
            number = int(match[1] or match[2])
            if number in _DISK_FULL_ERRNOS:
                return number
        torch_failed_to_write |= isinstance(error, RuntimeError) and bool(_TORCH_FULL.search(str(error)))
        error = error.__cause__ or error.__context__
    return errno.ENOSPC if torch_failed_to_write else 0


def check_output(path: Path) -> None:
    """Refuse a path that cannot be written; call it before long computations.

    Only a regular file is ever replaced, never a folder, a device, a pipe or a socket. A link stands for its
    target.

    Raises:
        OutputError: saying what is in the way.
    """
    final = Path(os.path.realpath(path))
    with _as_output_error(path):
        check_folder(final.parent)
        _check_length(path, final.name)
        try:
            kind = stat.S_IFMT(final.lstat().st_mode)
        except FileNotFoundError:
            return
        if kind != stat.S_IFREG:
            description = _FILE_TYPES.get(kind, "not a regular file")
            raise OutputError(f"{path} cannot be written: it is {description}", "give a file name")
        if is_held_open(final):
            raise OutputError(f"{path} cannot be written: another program has it open", "close it there")


def check_folder(path: Path) -> None:
    """Refuse a folder that cannot be made, or in which nothing can be written.

    Raises:
        OutputError: saying what is in the way.
    """
    with _as_output_error(path):
        existing = Path(os.path.realpath(path))
        while not os.path.lexists(existing) and existing != existing.parent:
            _check_length(path, existing.name)
            existing = existing.parent
        if not existing.is_dir():
            raise OutputError(
                f"{path} cannot be written: {existing} is not a folder", "choose another folder"
            )
        if not os.access(existing, os.W_OK | os.X_OK):
            raise OutputError(
                f"{path} cannot be written: {existing} is not writable",
                "choose another folder, or change its permissions",
            )


def output_file(text: str) -> Path:
    """Parse a command-line argument as the path of a writable file; see :func:`check_output`."""
    check_output(Path(text))
    return Path(text)


def output_folder(text: str) -> Path:
    """Parse a command-line argument as the path of a writable folder; see :func:`check_folder`."""
    check_folder(Path(text))
    return Path(text)


def _check_length(path: Path, name: str) -> None:
    if len(os.fsencode(name)) > _LONGEST_NAME:
        raise OutputError(
            f"{path} cannot be written: its name is too long", f"use at most {_LONGEST_NAME} bytes"
        )


@contextlib.contextmanager
def _as_output_error(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise OutputError(f"{path} cannot be written: {error.strerror}", "choose another folder") from error
