"""A model that does not depend on the folder that it came from."""

import os
import threading
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, Self

from cocon.files import full_disk_named
from cocon.files.folders import unmixed
from cocon.files.held import temporary_folder_of
from cocon.inference.saved_model.config import CARD, NAME, read_config
from cocon.inference.saved_model.load import Model
from cocon.inference.saved_model.onnx_files import onnx_names
from cocon.inference.views.extraction import Machine


class ModelCopy:
    """Holds the files of a model in memory, and pickles as them.

    Another fit may replace the model's folder, and a pickle may travel without it. So the networks are read
    from a temporary folder of its own, which is written again if a cleaner has removed it.

    Args:
        files: their contents, by name.
    """

    def __init__(self, files: Mapping[str, bytes]) -> None:
        self.files = files
        self._model: Model | None = None
        self._remove_folder: Callable[[], object] = lambda: None
        self._lent: Path | None = None
        self._locks: dict[int, AbstractContextManager[Any]] = {}

    @property
    def lock(self) -> AbstractContextManager[Any]:
        """Held while the model is used, so that threads take turns. A forked process gets a free one."""
        return self._locks.setdefault(os.getpid(), threading.RLock())

    @classmethod
    def of(cls, folder: Path) -> Self:
        """Read a folder; raises CheckpointError if it is no model, of a later release, or damaged."""
        return cls(_contents(folder))

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.files,)

    def is_in(self, folder: Path) -> bool:
        """Return whether a folder holds this model."""
        try:
            return (folder / NAME).read_bytes() == self.files[NAME]
        except OSError:
            return False

    def open(self, machine: Machine, origin: Path) -> Model:
        """Return the model that came from ``origin``. While the machine is the same, its networks stay."""
        with self.lock:
            model = self._model
            if model and model.features.machine == machine and {*self.files} <= _names_in(model.folder):
                return model
            self.close()
            folder, self._remove_folder = self._written()
            self._model = Model(folder, machine, origin=origin)
            return self._model

    def folder(self) -> Path:
        """Return a folder with the model that stays as long as this object, also after :meth:`close`."""
        with self.lock:
            if self._lent is None or not {*self.files} <= _names_in(self._lent):
                self._lent, _ = self._written()
            return self._lent

    def close(self) -> None:
        """Wait for a call that is running, end the processes, and remove the temporary files."""
        with self.lock:
            if self._model:
                self._model.close()
            self._model = None
            self._remove_folder()

    def _written(self) -> tuple[Path, Callable[[], object]]:
        """Write a temporary folder. Return it, and a function that removes it before this object ends."""
        folder, remove = temporary_folder_of(self, "cocon-model-")
        for name, content in self.files.items():
            with full_disk_named(folder / name):
                (folder / name).write_bytes(content)
        return folder, remove


@unmixed
def _contents(folder: Path) -> dict[str, bytes]:
    config = read_config(folder)
    names = {*config.files, *onnx_names(folder, config), NAME, CARD}
    return {path.name: path.read_bytes() for path in folder.iterdir() if path.name in names}


def _names_in(folder: Path) -> set[str]:
    return {path.name for path in folder.glob("*")}
