"""Recognises our files where no list names them: in folders of releases up to 0.17.0, and in partial copies.

A file that is not recognised counts as a user's, and is kept. So does the card, which may have been edited.
"""

import re
from pathlib import Path, PurePosixPath
from typing import Any

from cocon.files import read_json
from cocon.registry.pretrainings import STAGE2_FOLDER
from cocon.registry.views import view_named

_ONNX_INDICES = ("onnx.json", "onnx.windows.json", "onnx.classifier.json")
_LICENCES = ("LICENCES.md", "MIT.txt", "Apache-2.0.txt")
#: The files of transformers' format that a bundle has of a pretrained model, and its converted network.
_OF_PRETRAINED = re.compile(
    r"model(-\d+-of-\d+)?\.safetensors(\.index\.json)?|(LICENSE|NOTICE)(\.\w+)?|.+\.int8-\d+"
    r"|((video_)?(pre)?processor_|tokenizer_)?config\.json|vocab\.(json|txt)|merges\.txt|spiece\.model"
    r"|(left_out|tokenizer|special_tokens_map|added_tokens)\.json|tokenizer\.model"
)


def described_files(folder: Path) -> list[str]:
    """Return the names of the files that the description of a model or an export vouches for."""
    if (model := _description(folder / "model.json", "cocon-model")) is not None:
        names = ["model.json", *_entry(model, "files")]
        for index in _ONNX_INDICES:  # they may have been added later
            if converted := _entry(_document(folder / index), "files"):
                names += [index, *converted]
        return names
    if (export := _description(folder / "config.json", "cocon-encoder")) is not None:
        return ["config.json", *(f"{view}.safetensors" for view in _entry(export, "views"))]
    if folder.name == STAGE2_FOLDER:
        return [path.name for path in folder.glob("*.safetensors") if view_named(path.stem).is_encoded]
    return []


def bundled_networks(folder: Path) -> list[str]:
    """Return the paths within a bundle of its networks and their licences; none for another folder."""
    networks = folder / "networks"
    if not (networks / _LICENCES[0]).is_file():
        return []
    from cocon.files.assets import ASSETS  # not at the top: they bring the code for downloads
    from cocon.files.weights import WEIGHTS

    names = [*_LICENCES, *(weights.filename for weights in WEIGHTS.values())]
    names += [PurePosixPath(asset.members[0]).name for asset in ASSETS.values()]
    for view in _entry(_document(folder / "model.json"), "extraction"):
        files = (networks / view).glob("*")
        names += [f"{view}/{path.name}" for path in files if _OF_PRETRAINED.fullmatch(path.name)]
    return [f"{networks.name}/{name}" for name in names]


def _description(path: Path, format_name: str) -> dict[str, Any] | None:
    """Return a JSON file if it has this format. One that is cut short is empty."""
    try:
        has_format = f'"format": "{format_name}"'.encode() in path.read_bytes()
    except OSError:
        return None
    return _document(path) if has_format else None


def _document(path: Path) -> dict[str, Any]:
    try:
        return dict(read_json(path))
    except (OSError, ValueError, TypeError):
        return {}


def _entry(document: dict[str, Any], key: str) -> list[str]:
    """Return the keys of a dictionary within a document, which may be damaged."""
    entry = document.get(key)
    return list(entry) if isinstance(entry, dict) else []
