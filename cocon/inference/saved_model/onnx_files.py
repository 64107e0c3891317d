"""Which encoders a model also has as ONNX, and their checksums.

They are derived from its other files. So ``model.json`` does not list them, and a model that gains them stays
the same model for its search index and its embeddings.
"""

from enum import Enum
from pathlib import Path

from cocon.errors import CheckpointError
from cocon.files import fingerprint, sha256_of
from cocon.files.checked import read_object, reading
from cocon.inference.saved_model.config import CLASSIFIER, ModelConfig, classifier_file, encoder_file
from cocon.registry.views import view_named
from cocon.timelines.classifier.files import EVENTS


class Encodes(Enum):
    """What an ONNX file computes: the features of time steps or of windows, or a window's logits."""

    STEPS = ""
    WINDOWS = ".windows"
    CLASSES = ".classifier"

    @property
    def index(self) -> str:
        """The name of the file with the checksums."""
        return f"onnx{self.value}.json"

    def source(self, view: str) -> str:
        """Return the name of the file that a view's ONNX file is converted from."""
        return classifier_file(view) if self is Encodes.CLASSES else encoder_file(view)

    def files(self, folder: Path, config: ModelConfig) -> dict[str, Path]:
        """Return the paths that the ONNX files of a model have in a folder, by view."""
        views = [view for view in config.views if view_named(view).is_encoded]
        return {view: folder / f"{view}{self.value}.onnx" for view in views}


def kinds_of(config: ModelConfig) -> list[Encodes]:
    """Return the kinds of ONNX files that a model can use."""
    if config.finetuned:
        return [Encodes.CLASSES, Encodes.WINDOWS]
    return [Encodes.STEPS, Encodes.WINDOWS] if EVENTS in config.files else [Encodes.WINDOWS]


def needed_to_predict(config: ModelConfig) -> list[Encodes]:
    """Return the kinds that are written with a model. Most of recordings need windows only to search."""
    if EVENTS in config.files and CLASSIFIER not in config.files:
        return [Encodes.STEPS]
    return kinds_of(config)


def source_checksum(config: ModelConfig, kind: Encodes) -> str:
    """Return a hash of all that a model's ONNX files depend on; labels are no part of it."""
    views = {
        view: [config.files.get(kind.source(view)), config.clip.crop_of(view)]
        for view in config.views
        if view_named(view).is_encoded
    }
    settings = [views, config.clip.frames_per_block, config.mirror]
    if kind is not Encodes.STEPS:
        settings += [config.clip.blocks, config.clip.pooling]
    return fingerprint(settings)


def verified_onnx(folder: Path, config: ModelConfig, kind: Encodes = Encodes.STEPS) -> dict[str, Path]:
    """Return this model's ONNX files by view; none if the folder's index is absent or of other encoders.

    Raises:
        CheckpointError: a file is missing or changed.
    """
    if not (folder / kind.index).exists():
        return {}
    again = "copy the whole folder again, or run `cocon model --output FOLDER` on it"
    with reading(folder / kind.index, "part of a model", CheckpointError, missing=again, damaged=again):
        index = read_object(folder / kind.index)
        if index["source"] != source_checksum(config, kind):
            return {}
        paths = kind.files(folder, config)
        for path in paths.values():
            if not path.is_file() or sha256_of(path) != index["files"][path.name]:
                raise CheckpointError(f"{path} is missing or damaged", again)
    return paths


def onnx_names(folder: Path, config: ModelConfig) -> list[str]:
    """Return the names of a model's verified ONNX files of all kinds, and of their indices."""
    names = []
    for kind in Encodes:
        if paths := verified_onnx(folder, config, kind):
            names += [kind.index, *(path.name for path in paths.values())]
    return names
