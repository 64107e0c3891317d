"""All that differs between Linux, macOS and Windows. No other module asks which system it runs on.

Linux and macOS run everything. Windows uses models and extracts views. It does not run the workflow, whose
rules need a POSIX shell, nor :mod:`cocon.machine.preloader` and the other modules that only serve it.
"""

import contextlib
import ctypes
import errno
import glob
import importlib.util
import io
import os
import re
import select
import shlex
import shutil
import signal
import stat
import sys
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TextIO
from urllib.parse import quote

from cocon.errors import CoConError

#: Whether a fork may go on computing. Windows has no forks, and the system libraries of macOS crash in one.
CAN_FORK = sys.platform == "linux"
#: Whether a file can be deleted or replaced while it is open.
CAN_DELETE_OPEN_FILES = sys.platform != "win32"
#: Whether the workflow runs here.
CAN_TRAIN = sys.platform != "win32"
#: Whether the GPU is one that torch calls ``mps``.
HAS_APPLE_GPU = sys.platform == "darwin"
#: Whether the first attempt to open a camera fails, while the system asks the user to allow it.
ASKS_FOR_CAMERA = sys.platform == "darwin"
#: The folders in which systems, file servers and tools keep deleted files, former states and previews, in
#: lower case. Any drive may have them. Other names with such signs, as #dance or @anna, can be classes.
SYSTEM_FOLDERS = {
    *("#recycle", "#snapshot", "@eadir", "@tmp", "@sharebin"),  # Synology
    *("@recycle", "@recently-snapshot", "@transcode", "@__thumb", "~snapshot"),  # QNAP and NetApp
    *("$recycle.bin", "system volume information", "found.000", "dfsrprivate", "lost+found", "lost.dir"),
    *("__macosx", "network trash folder", "temporary items", "adobe premiere pro video previews"),
}

if sys.platform == "win32":
    #: Flags of ``os.open`` for the bytes of a file. They do not wait for the writer of a pipe.
    READ_BYTES = os.O_RDONLY | os.O_BINARY
    #: The flag of ``os.open`` that refuses a symbolic link.
    NO_LINK = 0
    #: The signals that end a process whose native code has failed.
    CRASH_SIGNALS: tuple[signal.Signals, ...] = ()
    #: The signals that announce the end of a job's time. SLURM can send SIGUSR1.
    WARNING_SIGNALS: tuple[signal.Signals, ...] = ()
else:
    READ_BYTES = os.O_RDONLY | os.O_NONBLOCK
    NO_LINK = os.O_NOFOLLOW
    CRASH_SIGNALS = (signal.SIGSEGV, signal.SIGABRT, signal.SIGBUS, signal.SIGILL, signal.SIGFPE)
    WARNING_SIGNALS = (signal.SIGUSR1,)

#: A word that neither cmd.exe nor PowerShell takes apart.
_PLAIN_ON_WINDOWS = re.compile(r"[\w+:./\\-]+")
#: Options of Linux's prctl(2) and of glibc's mallopt(3).
_PR_SET_PDEATHSIG = 1
_M_TRIM_THRESHOLD = -1
_M_MMAP_MAX = -4
_M_ARENA_MAX = -8
#: Arguments of Linux's renameat2(2). The flag is also RENAME_SWAP of renamex_np(2) on macOS.
_AT_FDCWD = -100
_RENAME_EXCHANGE = 2

#: What Windows shares, exFAT and FUSE answer to a call that they lack.
_UNSUPPORTED = {errno.EPERM, errno.EINVAL, errno.ENOSYS, errno.ENOTSUP, errno.EOPNOTSUPP}

_seeking = threading.Lock()


def require_posix(what: str) -> None:
    """Raise a CoConError on Windows, which says that ``what`` needs WSL."""
    if not CAN_TRAIN:
        raise CoConError(f"on Windows, {what} needs WSL, which `wsl --install` sets up")


# Files


def read_at(descriptor: int, size: int, position: int) -> bytes:
    """Read up to ``size`` bytes at a position of a file that threads and forks may share."""
    if sys.platform == "win32":
        with _seeking:
            os.lseek(descriptor, position, os.SEEK_SET)
            return os.read(descriptor, size)
    else:
        return os.pread(descriptor, size, position)


@contextlib.contextmanager
def ignore_unsupported() -> Iterator[None]:
    """Go on if the file system refuses a call that we can do without, such as a change of permissions."""
    try:
        yield
    except OSError as error:
        if error.errno not in _UNSUPPORTED:
            raise


def copy_file(source: Path | str, target: Path | str) -> None:
    """Copy a file, with its times and permissions as far as the file system takes them."""
    shutil.copyfile(source, target)
    with ignore_unsupported():
        shutil.copystat(source, target)


def sync_file(path: Path) -> None:
    """Wait until the content of a file is on its disk."""
    with path.open("r+b" if sys.platform == "win32" else "rb") as file:
        os.fsync(file.fileno())


def sync_folder(path: Path) -> None:
    """Sync a folder to disk: without it, a rename may be lost in a power cut. Windows has no such call."""
    if sys.platform != "win32":
        descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            with ignore_unsupported():
                os.fsync(descriptor)
        finally:
            os.close(descriptor)


def exchange(first: Path, second: Path) -> bool:
    """Let two existing folders swap their names in one step. Return False where that is not possible.

    Windows, NFS and older C libraries cannot.
    """
    names = os.fsencode(first), os.fsencode(second)
    with contextlib.suppress(OSError, AttributeError):
        if sys.platform == "linux":
            status = ctypes.CDLL(None).renameat2(_AT_FDCWD, names[0], _AT_FDCWD, names[1], _RENAME_EXCHANGE)
            return bool(status == 0)
        if sys.platform == "darwin":
            return bool(ctypes.CDLL(None).renamex_np(*names, _RENAME_EXCHANGE) == 0)
    return False


def is_held_open(path: Path) -> bool:
    """Return whether a program keeps others from writing a file, as Excel does on Windows."""
    if CAN_DELETE_OPEN_FILES or not os.access(path, os.W_OK):
        return False
    try:
        path.open("r+b").close()
    except PermissionError:
        return True
    return False


def mirror_folder(folder: Path, mirror: Path) -> None:
    """Let a folder appear in another place: by a link, or on Windows, where that needs a right, as a copy."""
    if sys.platform == "win32":
        if not mirror.exists():
            shutil.copytree(folder, mirror)
    elif not mirror.exists() or not mirror.samefile(folder):
        mirror.unlink(missing_ok=True)
        mirror.symlink_to(folder)


def python_of(environment: Path) -> Path:
    """Return the interpreter of a virtual environment."""
    return environment / ("Scripts/python.exe" if sys.platform == "win32" else "bin/python")


# Paths in documents


def relative_path(path: Path | str, folder: Path | str = os.curdir) -> str:
    """Return a path as seen from a folder, with forward slashes. One on another drive stays absolute."""
    try:
        return Path(os.path.relpath(path, folder)).as_posix()
    except ValueError:
        return Path(os.path.abspath(path)).as_posix()


def link_to(file: Path | str, folder: Path, *, prefix: str = "") -> str:
    """Return the URL of a file for a document in a folder: relative, after ``prefix``, if there is a way."""
    relative = relative_path(file, folder)
    return Path(relative).as_uri() if os.path.isabs(relative) else prefix + quote(os.fsencode(relative))


# The terminal


def command_line(words: Iterable[str]) -> str:
    """Join words into a line that a user can paste into the system's shells."""
    if sys.platform == "win32":
        return " ".join(word if _PLAIN_ON_WINDOWS.fullmatch(word) else f'"{word}"' for word in words)
    else:
        return shlex.join(words)


def typed_arguments() -> list[str]:
    """Return the arguments of this program. The shells of Windows leave ``*.mp4`` to it."""
    if sys.platform == "win32":
        return [name for word in sys.argv[1:] for name in _matching_files(word) or [word]]
    else:
        return sys.argv[1:]


def _matching_files(word: str) -> list[str]:
    if "*" not in word:
        return []
    return sorted(glob.glob("*".join(map(glob.escape, word.split("*")))))


def write_utf8() -> None:
    """Make output into files and pipes UTF-8 on Windows too, whose code pages lack most letters."""
    if sys.platform == "win32" and "PYTHONIOENCODING" not in os.environ:
        for stream in (sys.stdout, sys.stderr):
            if isinstance(stream, io.TextIOWrapper):
                stream.reconfigure(encoding="utf-8", errors=stream.errors)


def has_lost_reader(stream: TextIO, error: OSError) -> bool:
    """Return whether a failed write can have come from a stream that is a pipe without a reader."""
    try:
        if sys.platform == "win32":  # there, it is an "invalid argument"
            is_pipe = stat.S_ISFIFO(os.fstat(stream.fileno()).st_mode)
            return is_pipe and error.errno in (errno.EPIPE, errno.EINVAL)
        else:
            poll = select.poll()
            poll.register(stream.fileno(), select.POLLOUT)
            is_broken = any(event & (select.POLLERR | select.POLLHUP) for _, event in poll.poll(0))
            return is_broken and isinstance(error, BrokenPipeError)
    except (OSError, ValueError):
        return False


# Memory


def peak_memory() -> float:
    """Return the most memory that this process has had so far, in MiB. Windows does not tell, and gives 0."""
    if sys.platform == "win32":
        return 0.0
    else:
        import resource

        units_per_mib = 2**20 if sys.platform == "darwin" else 2**10
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / units_per_mib


def keep_freed_memory() -> None:
    """Make malloc reuse large blocks instead of returning them to the system after every use.

    A training step frees and takes hundreds of megabytes, and each time the kernel clears the pages again.
    On a CPU this cost nearly half of the time of a step (measured: 0.75 s against 0.42 s).
    """
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):  # another C library than glibc
            libc = ctypes.CDLL(None)
            libc.mallopt(_M_MMAP_MAX, 0)
            libc.mallopt(_M_TRIM_THRESHOLD, -1)
            libc.mallopt(_M_ARENA_MAX, 1)  # the arenas of further threads return memory regardless


# Processes and threads


def block_signals(numbers: Iterable[int], *, blocked: bool) -> None:
    """Hold signals back from this thread and from its forks, or let them through again."""
    if sys.platform != "win32":
        signal.pthread_sigmask(signal.SIG_BLOCK if blocked else signal.SIG_UNBLOCK, numbers)


def is_running(process: int) -> bool:
    """Return whether a process with this number runs on this machine. On Windows, any is taken to."""
    if sys.platform == "win32":
        return True
    else:
        try:
            os.kill(process, 0)
        except ProcessLookupError:
            return False
        except PermissionError:  # it is another user's
            return True
        with contextlib.suppress(OSError):  # in a container, nothing may collect an ended orphan
            state = Path(f"/proc/{process}/stat").read_bytes().rpartition(b") ")[2]
            return not state.startswith(b"Z")
        return True


def end_with_parent() -> None:
    """Have the kernel send SIGTERM to this process when its parent dies. Only Linux can."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGTERM)


def load_openmp_of_torch() -> None:
    """On macOS, load torch's copy of OpenMP before that of scikit-learn, without importing torch.

    Their wheels each bring one. The copy that is loaded second calls into the first, and crashes if it has
    started threads (https://github.com/pytorch/pytorch/issues/121101). Training needs its threads, so the
    second must be scikit-learn's; see :func:`without_second_openmp`.
    """
    if sys.platform == "darwin" and (torch := importlib.util.find_spec("torch")) and torch.origin:
        with contextlib.suppress(OSError):  # conda's builds share one copy
            ctypes.CDLL(str(Path(torch.origin).with_name("lib") / "libomp.dylib"))


@contextlib.contextmanager
def without_second_openmp() -> Iterator[None]:
    """On macOS, keep scikit-learn from starting threads within the block. It must have been imported."""
    with contextlib.ExitStack() as stack:
        if sys.platform == "darwin":
            from threadpoolctl import threadpool_limits

            stack.enter_context(threadpool_limits(1, "openmp"))
        yield
