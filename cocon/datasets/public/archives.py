"""Reads zip, tar and rar archives one member at a time; nothing in an archive ever becomes a path."""

import lzma
import os
import shutil
import stat
import struct
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import IO, TypeVar

from cocon.errors import DatasetError
from cocon.files import no_room
from cocon.installation import how_to_install

SUFFIXES = (".rar", ".zip", ".tar", ".tar.gz", ".tgz")
_RAR_MAGIC = b"Rar!\x1a\x07"
_BLOCK = 1 << 20
_ENCRYPTED = 1  # bit of a zip member's flags
_MAX_NESTING = 4  # archives in archives; some zip files hold themselves
_LIBRARY = "`apt install libarchive13`, or `conda install libarchive`"
_MANUAL_HINT = (
    "or unpack the archive with unrar or 7-Zip and give the folder to `cocon data get NAME --from FOLDER`"
)
#: The errors that the libraries raise for damaged, encrypted and unknown kinds of archives.
_DAMAGED = (
    *(OSError, EOFError, ValueError, LookupError, RuntimeError, MemoryError, OverflowError),
    *(zlib.error, lzma.LZMAError, struct.error, zipfile.BadZipFile, tarfile.TarError),
)

T = TypeVar("T")


@dataclass(frozen=True)
class Member:
    """One regular file of an archive; its blocks can be read until the next member is requested."""

    name: PurePosixPath
    size: int
    blocks: Iterable[bytes]

    def write(self, target: Path) -> None:
        """Write it under a temporary name, then rename it. Files are not synced to disk one by one."""
        target.parent.mkdir(parents=True, exist_ok=True)
        temporary = target.with_name(f".{os.getpid()}.unpacking")
        try:
            with temporary.open("wb") as sink:
                sink.writelines(self.blocks)
                if sink.tell() != self.size:
                    raise ValueError(f"{self.name} ends after {sink.tell():,} of {self.size:,} bytes")
            temporary.replace(target)
        finally:
            temporary.unlink(missing_ok=True)


def is_archive(name: str) -> bool:
    """Return whether a file name has the suffix of an archive."""
    return name.lower().endswith(SUFFIXES)


def check_reader(name: str) -> None:
    """Make sure that an archive of this name can be read here, before it is downloaded.

    Raises:
        DatasetError: it is a rar archive, and libarchive is missing.
    """
    if not name.lower().endswith(".rar"):
        return
    try:
        import libarchive  # noqa: F401
    except ModuleNotFoundError as error:
        raise DatasetError(
            "reading rar archives needs the Python package of libarchive, which is not installed",
            f"{how_to_install('libarchive')}, and the library itself ({_LIBRARY}), {_MANUAL_HINT}",
        ) from error
    except (ImportError, TypeError, AttributeError, OSError) as error:
        # The Python package is installed, but it does not find a working library.
        raise DatasetError(
            "reading rar archives needs libarchive, which is not installed",
            f"install it ({_LIBRARY}), {_MANUAL_HINT}",
        ) from error


def unpack(archive: Path, take: Callable[[Member], bool], scratch: Path) -> int:
    """Pass each member of an archive, and of the archives inside it, to a callback.

    Args:
        archive: zip, tar or rar.
        take: returns whether a member is wanted. It may write it, but not to a path built from its name.
        scratch: a folder into which inner archives are copied, one at a time. It is removed afterwards.

    Returns:
        How many wanted members the archive has.

    Raises:
        DatasetError: the archive is damaged, or this kind of archive cannot be read here.
    """
    try:
        return _unpack(archive, take, scratch)
    except _DAMAGED as error:
        if no_room(error):
            raise DatasetError(
                f"the disk is full; {archive} is unpacked only partly",
                "free some space and run it again; it resumes",
            ) from error
        raise DatasetError(
            f"{archive} cannot be unpacked: {error}",
            "if it is damaged, delete it and download it again; otherwise unpack it with another tool, "
            "and give the folder to `cocon data get NAME --from FOLDER`",
        ) from error
    finally:
        shutil.rmtree(scratch, ignore_errors=True)


def read_members(archive: Path) -> Iterator[Member]:
    """Yield the regular files of an archive, without links, devices and folders.

    Raises:
        DatasetError: libarchive is needed and missing.
        Exception: one of :data:`_DAMAGED`: the archive is damaged or encrypted.
    """
    with archive.open("rb") as handle:
        start = handle.read(len(_RAR_MAGIC))
    if start == _RAR_MAGIC:
        check_reader(".rar")
        return _with_value_errors(_read_rar(archive))
    return _read_zip(archive) if zipfile.is_zipfile(archive) else _read_tar(archive)


def _unpack(archive: Path, take: Callable[[Member], bool], scratch: Path, depth: int = 0) -> int:
    if depth > _MAX_NESTING:
        raise ValueError(f"there are more than {_MAX_NESTING} nested archives")
    count = 0
    for member in read_members(archive):
        if take(member):
            count += 1
        elif is_archive(member.name.name):
            inner = scratch / str(depth)  # the member's own name is not trusted as a path
            member.write(inner)
            count += _unpack(inner, take, scratch, depth + 1)
    return count


def _read_zip(path: Path) -> Iterator[Member]:
    with zipfile.ZipFile(path) as archive:
        for info in archive.infolist():
            # Unix writes the kind of a file into the upper half; others leave that 0.
            kind = stat.S_IFMT(info.external_attr >> 16)
            if info.flag_bits & _ENCRYPTED:
                raise ValueError(f"{info.filename} is encrypted")
            if not info.is_dir() and kind in (0, stat.S_IFREG):
                with archive.open(info) as handle:
                    yield Member(PurePosixPath(info.filename), info.file_size, _blocks(handle))


def _read_tar(path: Path) -> Iterator[Member]:
    """Yield the members of a tar file, after a first pass has verified gzip's checksum at its end."""
    with tarfile.open(path) as archive:
        members = archive.getmembers()
        stream = archive.fileobj
        assert stream is not None
        # tarfile takes a missing or damaged header for the end; a whole archive ends with blocks of zeros.
        has_end = stream.tell() == archive.offset + tarfile.BLOCKSIZE
        if not has_end or any(block.strip(b"\0") for block in iter(lambda: stream.read(_BLOCK), b"")):
            raise ValueError(f"it is cut off or damaged after {len(members):,} members")
        for info in members:
            if info.isreg() and (handle := archive.extractfile(info)):
                yield Member(PurePosixPath(info.name), info.size, _blocks(handle))


def _read_rar(path: Path) -> Iterator[Member]:
    import libarchive

    with libarchive.file_reader(str(path)) as archive:
        for entry in archive:
            if entry.isreg:
                blocks = _with_value_errors(entry.get_blocks(_BLOCK))
                yield Member(PurePosixPath(entry.pathname), entry.size or 0, blocks)


def _with_value_errors(items: Iterable[T]) -> Iterator[T]:
    """Yield the items, and convert libarchive's errors to ValueError, which needs no import to catch."""
    import libarchive

    try:
        yield from items
    except libarchive.ArchiveError as fault:
        raise ValueError(fault.msg or fault) from fault


def _blocks(handle: IO[bytes]) -> Iterator[bytes]:
    return iter(lambda: handle.read(_BLOCK), b"")
