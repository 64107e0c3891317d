"""Keeps files readable for a program that needs them later, when their folder may have been replaced."""

import contextlib
import os
import shutil
import tempfile
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path

from cocon import system
from cocon.files import atomic_path

_BLOCK_BYTES = 2**20


class HeldFiles:
    """Holds files of a folder open for as long as this object lives, which takes neither time nor space.

    On Windows, where that would keep others from replacing the folder, it holds nothing.

    Args:
        folder: where the files are now.
        names: their names. Those that cannot be opened are left out.
    """

    def __init__(self, folder: Path, names: Iterable[str]) -> None:
        self.names = sorted(set(names))
        self._folder = folder.absolute()
        self._descriptors: dict[str, int] = {}
        self._copies: dict[str, Path] = {}
        for name in self.names if system.CAN_DELETE_OPEN_FILES else ():
            with contextlib.suppress(OSError):
                self._descriptors[name] = os.open(self._folder / name, system.READ_BYTES)
                weakref.finalize(self, os.close, self._descriptors[name])

    def path(self, name: str) -> Path:
        """Return a path to read at once: the file's own, or that of a copy if its folder was replaced."""
        path = self._folder / name
        if name not in self._descriptors:
            return path
        with contextlib.suppress(OSError):
            if os.path.samestat(os.fstat(self._descriptors[name]), path.stat()):
                return path
        if name not in self._copies:
            self._copies[name] = self._copied(name)
        return self._copies[name]

    def paths(self, names: Mapping[str, str]) -> Mapping[str, Path]:
        """Return a mapping with the same keys, which asks for the :meth:`path` of a name at each lookup."""
        return _Paths(self, names)

    def _copied(self, name: str) -> Path:
        folder, _ = temporary_folder_of(self, "cocon-held-")
        copy = folder / Path(name).name
        with atomic_path(copy) as temporary, temporary.open("wb") as file:
            while block := system.read_at(self._descriptors[name], _BLOCK_BYTES, file.tell()):
                file.write(block)
        return copy


class _Paths(Mapping[str, Path]):
    def __init__(self, files: HeldFiles, names: Mapping[str, str]) -> None:
        self._files = files
        self._names = names

    def __getitem__(self, key: str) -> Path:
        return self._files.path(self._names[key])

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)


def temporary_folder_of(owner: object, prefix: str) -> tuple[Path, Callable[[], object]]:
    """Return a new folder that is removed with its owner, and a function that removes it earlier."""
    folder = Path(tempfile.mkdtemp(prefix=prefix))
    return folder, weakref.finalize(owner, _remove, folder, os.getpid())


def _remove(folder: Path, process: int) -> None:
    if process == os.getpid():  # a forked process shares its parent's
        shutil.rmtree(folder, ignore_errors=True)
