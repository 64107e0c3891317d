"""Helpers for reading files and for writing them atomically.

File names are bytes on Linux: names that are not UTF-8 are preserved in text files (surrogateescape).
"""

import codecs
import contextlib
import csv
import errno
import hashlib
import json
import logging
import os
import re
import stat
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, TextIO

from cocon.errors import CoConError, OutputError
from cocon.files.locks import hold
from cocon.files.videos import VIDEO_SUFFIXES as VIDEO_SUFFIXES
from cocon.files.videos import video_id as video_id
from cocon.files.videos import videos_below as videos_below
from cocon.system import ignore_unsupported, is_held_open, sync_file
from cocon.system import sync_folder as sync_folder

log = logging.getLogger(__name__)

#: The disk is full, the quota is used up, or the file has reached the size limit.
_DISK_FULL_ERRNOS = {errno.ENOSPC, errno.EDQUOT, errno.EFBIG}
#: Matches the errno in error messages of HDF5 and safetensors.
_ERRNO_IN_MESSAGE = re.compile(r"\berrno = (\d+)|\(os error (\d+)\)")
#: Matches the error of torch.save when the file is shorter than expected.
_TORCH_FULL = re.compile(r"inline_container.*unexpected pos|PytorchStreamWriter failed writing", re.DOTALL)
#: File systems allow names of 255 bytes. We reserve 16 for the suffixes of temporary files and locks.
_LONGEST_NAME = 255 - 16
#: Matches text that a spreadsheet takes for a formula, also behind apostrophes, but no negative number.
_FORMULA = re.compile(r"'*(?:[=+@\t\r]|-(?![\d.]+$))")
_FILE_TYPES = {
    stat.S_IFDIR: "a folder",
    stat.S_IFCHR: "a device",
    stat.S_IFBLK: "a device",
    stat.S_IFIFO: "a pipe",
    stat.S_IFSOCK: "a socket",
    stat.S_IFLNK: "a link that leads to itself",
}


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
    temporary = final.with_name(f".{final.stem}.{os.getpid()}.tmp{final.suffix}")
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
        temporary.replace(final)
        sync_folder(final.parent)
        log.debug("wrote %s", path)
    finally:
        temporary.unlink(missing_ok=True)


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


@contextlib.contextmanager
def file_lock(path: Path, *, blocking: bool = True) -> Iterator[None]:
    """Hold an exclusive advisory lock; it is released when its process dies.

    On a file system without locks it keeps processes of this machine apart, see
    :func:`cocon.files.locks.hold`.

    Raises:
        BlockingIOError: when another process holds it and ``blocking`` is false.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    lock = hold(path, wait=False)
    if lock is None and blocking:
        log.info("waiting for another process, which holds %s", path)
        lock = hold(path, wait=True)
    if lock is None:
        raise BlockingIOError(errno.EWOULDBLOCK, "another process holds the lock", str(path))
    try:
        yield
    finally:
        lock.release(remove=True)
        if lock.path != path:  # a local file stood in for it
            path.unlink(missing_ok=True)


def write_text(path: Path, text: str) -> None:
    """Write ``text`` atomically."""
    with atomic_text(path) as handle:
        handle.write(text)


def write_json(path: Path, value: Any) -> None:
    """Write ``value`` as indented JSON, atomically. NaN is refused: it is not valid JSON."""
    write_text(path, json.dumps(value, indent=2, ensure_ascii=False, allow_nan=False) + "\n")


def read_json(path: Path) -> Any:
    """Read a JSON file."""
    return json.loads(Path(path).read_text(encoding="utf-8", errors="surrogateescape"))


def write_csv(path: Path, rows: Iterable[Mapping[str, Any]], columns: list[str]) -> None:
    """Write ``rows`` as CSV with the given columns, atomically; missing values stay empty."""
    with atomic_text(path) as handle:
        writer = csv.DictWriter(handle, columns, restval="", extrasaction="ignore")
        writer.writeheader()
        writer.writerows(rows)


def spreadsheet_cell(text: str) -> str:
    """Escape a text that spreadsheets would run as a formula, by putting an apostrophe in front."""
    # Genotypes are harmless as formulas, and R would show the apostrophe.
    is_genotype = text in ("+/+", "+/-", "-/+", "-/-")
    return f"'{text}" if _FORMULA.match(text) and not is_genotype else text


def from_spreadsheet_cell(cell: str) -> str:
    """Undo the escaping of :func:`spreadsheet_cell`."""
    return cell[1:] if cell.startswith("'") and _FORMULA.match(cell) else cell


def prepare_for_spreadsheets(path: Path) -> None:
    """Rewrite a CSV file in place so that spreadsheets show its text unchanged.

    Cells that look like formulas are escaped, and the encoding is marked as by :func:`add_byte_order_mark`.
    """
    with path.open(newline="", encoding="utf-8", errors="surrogateescape") as handle:
        rows = [list(map(spreadsheet_cell, row)) for row in csv.reader(handle)]
    with atomic_text(path) as handle:
        csv.writer(handle).writerows(rows)
    add_byte_order_mark(path)


def add_byte_order_mark(path: Path) -> None:
    """Mark a file as UTF-8 if it has characters outside ASCII; Excel would assume another encoding."""
    content = path.read_bytes()
    if not content.isascii():
        with atomic_path(path) as temporary:
            temporary.write_bytes(codecs.BOM_UTF8 + content)


def fingerprint(value: Any) -> str:
    """Return a hash of a JSON-like value: the first 16 hex digits of the sha256 of its canonical JSON."""
    canonical = json.dumps(value, sort_keys=True, separators=(",", ":"), default=str)
    return hashlib.sha256(canonical.encode()).hexdigest()[:16]


def sha256_of(path: Path) -> str:
    """Return the hexadecimal sha256 of a file. For an image sequence, hash the digests of its images."""
    if os.path.isdir(path):
        from cocon.video.series import numbered_pictures

        if pictures := numbered_pictures(Path(path)):
            return hashlib.sha256("".join(map(sha256_of, pictures)).encode()).hexdigest()
    with Path(path).open("rb") as handle:
        return hashlib.file_digest(handle, "sha256").hexdigest()
