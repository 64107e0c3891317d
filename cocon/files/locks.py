"""Advisory locks that end with their process, with a fallback for file systems without locks.

filelock takes the locks, but the files are opened here. Its ``FileLock`` fails on NFS without lockd, waits
forever on Lustre once a job was killed on another node, and cannot lock a file that another user has made.
"""

import contextlib
import errno
import hashlib
import logging
import os
import stat
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from cocon import system

log = logging.getLogger(__name__)

_LOCAL = "cocon-locks"
_warned: set[int] = set()


class _NoLocksError(OSError):
    """A file system has refused a lock. Lustre, NFS, FUSE and Cray's DVS each have their own errno for it."""


@dataclass(frozen=True)
class Lock:
    """A lock that this process holds, until :meth:`release` or its end.

    Attributes:
        path: the locked file. It is a local substitute if the requested file system has no locks.
        descriptor: the open file. Closing it releases the lock.
        works: False if no local folder supports locks either, so that other processes are not excluded.
    """

    path: Path
    descriptor: int
    works: bool = True

    def release(self, *, remove: bool = False) -> None:
        """Release the lock. With ``remove``, also delete the file."""
        from filelock import unlock_descriptor

        if remove and system.CAN_DELETE_OPEN_FILES:
            self.path.unlink(missing_ok=True)  # while it is ours, and so never under its next holder
        if self.works:
            unlock_descriptor(self.descriptor)
        os.close(self.descriptor)
        if remove and not system.CAN_DELETE_OPEN_FILES:
            with contextlib.suppress(OSError):  # the next holder has opened it, or is done with it
                self.path.unlink()


def hold(path: Path, *, wait: bool) -> Lock | None:
    """Take an exclusive lock on a file, which is made if need be.

    If the file system has no locks, a corresponding file in a local folder is locked instead, with a warning,
    once: processes on other machines are not excluded.

    Args:
        path: the lock file, whose folder must exist.
        wait: whether to block while another process holds the lock.

    Returns:
        The lock; None when another process holds it and ``wait`` is false.
    """
    try:
        return _hold(path, wait)
    except _NoLocksError as error:
        reason = error.strerror
    name = hashlib.sha256(os.fsencode(os.path.realpath(path))).hexdigest()[:32]
    for folder in _local_folders():
        with contextlib.suppress(OSError):
            lock = _hold(shared(folder / _LOCAL) / name, wait)
            _warn(path, reason, f"only processes on this machine are locked out, by {folder / _LOCAL}")
            return lock
    _warn(path, reason, "concurrent runs are not prevented: start only one")
    return Lock(path, _open(path), works=False)


def _hold(path: Path, wait: bool) -> Lock | None:
    from filelock import lock_descriptor  # not at the top: it adds an audit hook to the whole process

    while True:
        descriptor = _open(path)
        try:
            is_ours = lock_descriptor(descriptor, blocking=wait)
        except BaseException as error:
            os.close(descriptor)
            if isinstance(error, OSError):
                raise _NoLocksError(error.errno, error.strerror) from error
            raise
        if not is_ours:
            os.close(descriptor)
            return None
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            if os.path.samestat(os.stat(path), os.fstat(descriptor)):
                return Lock(path, descriptor)
        # The previous holder removed the file when it was done: the lock would be on a deleted file.
        os.close(descriptor)


def _open(path: Path) -> int:
    """Open or create a lock file that may belong to another user, and return its descriptor.

    An existing file is opened without ``O_CREAT``, which the kernel forbids for another user's file in a
    shared folder. It is opened for writing if possible, because NFS requires that for an exclusive lock.
    """
    for flags in (os.O_RDWR, os.O_RDONLY):
        with contextlib.suppress(FileNotFoundError, PermissionError):
            return os.open(path, flags | system.NO_LINK)
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT | system.NO_LINK, 0o666)
    # In a shared folder, a umask of 077 would keep the other users out.
    if os.stat(path.parent).st_mode & stat.S_ISVTX:
        with contextlib.suppress(PermissionError):
            os.chmod(descriptor, 0o644)
    return descriptor


def _local_folders() -> list[Path]:
    return [Path(name) for name in dict.fromkeys((tempfile.gettempdir(), "/tmp", "/dev/shm"))]


def shared(folder: Path) -> Path:
    """Create a folder in which all users can make lock files, and return it."""
    folder.mkdir(exist_ok=True)
    with contextlib.suppress(PermissionError):  # it belongs to another user, who has set the mode
        folder.chmod(0o1777)
    return folder


def _warn(path: Path, reason: str | None, consequence: str) -> None:
    """Warn that locks do not work, once per file system."""
    device = os.stat(path.parent).st_dev
    if device not in _warned:
        _warned.add(device)
        log.warning("the file system of %s has no locks (%s); %s", path.parent, reason, consequence)


@contextlib.contextmanager
def file_lock(path: Path, *, blocking: bool = True) -> Iterator[None]:
    """Hold an exclusive advisory lock; it is released when its process dies.

    On a file system without locks it keeps processes of this machine apart, see :func:`hold`.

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
