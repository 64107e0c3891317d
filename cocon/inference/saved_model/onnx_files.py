"""``onnx.json``: which encoders a model of recordings also has as ONNX, and their checksums.

They are derived from its other files. So ``model.json`` does not list them, and a model that gains them stays
the same model for its search index and its embeddings.
"""

from pathlib import Path

from cocon.errors import CheckpointError
from cocon.files import fingerprint, sha256_of
from cocon.files.checked import read_object, reading
from cocon.inference.saved_model.config import ModelConfig, encoder_file
from cocon.registry.views import view_named

INDEX = "onnx.json"


def onnx_file(view: str) -> str:
    """Return the name of the ONNX file of a trained view."""
    return f"{view}.onnx"


def source_checksum(config: ModelConfig) -> str:
    """Return a hash of all that a model's ONNX files depend on; labels are no part of it."""
    views = {
        view: [config.files[encoder_file(view)], config.clip.crop_of(view)]
        for view in config.views
        if view_named(view).is_encoded
    }
    return fingerprint([views, config.clip.frames_per_block, config.mirror])


def verified_onnx(folder: Path, config: ModelConfig) -> dict[str, Path]:
    """Return this model's ONNX files by view; none if the folder's index is absent or of other encoders.

    Raises:
        CheckpointError: a file is missing or changed.
    """
    if not (folder / INDEX).exists():
        return {}
    again = "copy the whole folder again, or run `cocon model --output FOLDER` on it"
    with reading(folder / INDEX, "part of a model", CheckpointError, missing=again, damaged=again):
        index = read_object(folder / INDEX)
        if index["source"] != source_checksum(config):
            return {}
        paths = {view: folder / onnx_file(view) for view in config.views if view_named(view).is_encoded}
        for path in paths.values():
            if not path.is_file() or sha256_of(path) != index["files"][path.name]:
                raise CheckpointError(f"{path} is missing or damaged", again)
    return paths
