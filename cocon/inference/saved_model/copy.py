"""A model that does not depend on the folder that it came from."""

import os
import shutil
import tempfile
import weakref
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Self

from cocon.files import full_disk_named
from cocon.inference.saved_model.config import CARD, NAME, read_config
from cocon.inference.saved_model.load import Model
from cocon.inference.saved_model.onnx_files import INDEX, verified_onnx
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

    @classmethod
    def of(cls, folder: Path) -> Self:
        """Read a folder; raises CheckpointError if it is no model, of a later release, or damaged."""
        config = read_config(folder)
        onnx = [INDEX, *(path.name for path in verified_onnx(folder, config).values())]
        names = {*config.files, *onnx, NAME, CARD}
        return cls({path.name: path.read_bytes() for path in folder.iterdir() if path.name in names})

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.files,)

    def is_in(self, folder: Path) -> bool:
        """Return whether a folder holds this model."""
        try:
            return (folder / NAME).read_bytes() == self.files[NAME]
        except OSError:
            return False

    def open(self, machine: Machine) -> Model:
        """Return the model. As long as the machine is the same, its networks stay loaded."""
        model = self._model
        if model and model.features.machine == machine and {*self.files} <= _names_in(model.folder):
            return model
        self.close()
        folder = Path(tempfile.mkdtemp(prefix="cocon-model-"))
        weakref.finalize(self, _remove, folder, os.getpid())
        for name, content in self.files.items():
            with full_disk_named(folder / name):
                (folder / name).write_bytes(content)
        self._model = Model(folder, machine)
        return self._model

    def close(self) -> None:
        """End the processes of the extraction."""
        if self._model:
            self._model.close()


def _names_in(folder: Path) -> set[str]:
    return {path.name for path in folder.glob("*")}


def _remove(folder: Path, process: int) -> None:
    if process == os.getpid():  # a forked process shares its parent's
        shutil.rmtree(folder, ignore_errors=True)
