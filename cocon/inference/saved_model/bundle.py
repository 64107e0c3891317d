"""Copies a model with all networks that it runs, so that the copy needs no download and no cache."""

import logging
import shutil
from collections.abc import Mapping, Sequence
from importlib import metadata
from pathlib import Path
from typing import Any

from cocon.errors import AssetError, CheckpointError, ConfigError
from cocon.export.parameters import settings_of
from cocon.features.text import prepare
from cocon.files import write_json, write_text
from cocon.files.checked import read_object
from cocon.files.folders import replaced_folder, unmixed
from cocon.files.held import HeldFiles
from cocon.files.hub import LEFT_OUT, model_files
from cocon.files.ownership import written_names
from cocon.files.written import old_name
from cocon.inference.saved_model.config import CARD, FOLDER, NAME, STUDENT, ModelConfig, read_config
from cocon.inference.saved_model.networks import (
    LICENCES,
    NETWORKS,
    Network,
    fetch_file,
    is_bundle,
    networks_of,
    place_of,
)
from cocon.inference.saved_model.onnx_files import kinds_of, onnx_names, verified_onnx
from cocon.registry.backends import BACKENDS
from cocon.registry.published_models import PINNED
from cocon.registry.views import view_named
from cocon.text.words import listed

log = logging.getLogger(__name__)

#: The files of a pretrained model that say how frames are prepared for it.
_SETTINGS = ("config.json", "preprocessor_config.json")
_OF_STUDENT = f"MobileNetV3 lies beside this folder as {STUDENT}, written as ONNX without its classifier."
#: The terms of the MIT licence, as SPDX lists them. They ask to be passed on with each copy.
_MIT = """\
MIT License

Copyright (c) the publishers of each network that is listed under this licence in LICENCES.md

Permission is hereby granted, free of charge, to any person obtaining a copy of this software and associated
documentation files (the "Software"), to deal in the Software without restriction, including without
limitation the rights to use, copy, modify, merge, publish, distribute, sublicense, and/or sell copies of the
Software, and to permit persons to whom the Software is furnished to do so, subject to the following
conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial portions
of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT LIMITED
TO THE WARRANTIES OF MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL
THE AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER IN AN ACTION OF
CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER
DEALINGS IN THE SOFTWARE.
"""


def write_bundle(model: Path, output: Path) -> list[Network]:
    """Write the copy, and return the networks in it. Those that are missing are downloaded and converted.

    Args:
        model: the folder of a model. It is only read.
        output: the folder to write; an earlier bundle of the same project is replaced.

    Raises:
        CoConError: the model is damaged, a network is out of reach, or ``output`` is something else.
    """
    config, files = _opened(model)
    FOLDER.check_replaceable(output)
    undoes_adaptation = _check_same_project(config, output)
    _warn_of_plugins(config)
    with replaced_folder(output) as folder:
        for name, path in files.items():
            shutil.copyfile(path, folder / name)
        try:
            _add_missing_onnx(folder, config)
        except CheckpointError as error:
            log.warning("%s; the copy will need torch for it", error.message)
        (folder / NETWORKS).mkdir()
        networks = [
            _copy(network, config.extraction[network.view], model.absolute(), folder / NETWORKS)
            for network in networks_of(config.extraction, config.extraction)
        ]
        _write_licences(folder / NETWORKS, networks)
        if undoes_adaptation:
            _keep_adapted_copy(output)
    return networks


def _add_missing_onnx(folder: Path, config: ModelConfig) -> None:
    """Convert the encoders that have no ONNX file. Only that needs torch, so a bundle is copied without."""
    for kind in kinds_of(config):
        if kind.files(folder, config) and not verified_onnx(folder, config, kind):
            from cocon.inference.saved_model.onnx_export import write_onnx

            write_onnx(folder, config, folder, kind)


@unmixed
def _opened(model: Path) -> tuple[ModelConfig, Mapping[str, Path]]:
    """Verify a model. Return its settings, and its files by name, which outlast a new model in its place."""
    config = read_config(model)
    listed_names = (*config.files, *onnx_names(model, config), NAME, CARD)
    names = {name: name for name in listed_names if (model / name).is_file()}
    return config, HeldFiles(model, names).paths(names)


def _check_same_project(config: ModelConfig, output: Path) -> bool:
    """Raise ConfigError if a folder has another model, unless that is a bundle of an earlier training.

    Many data sets are called ``videos``, so an earlier training must also share most of its classes.

    Returns:
        Whether the folder has a model that was adapted to footage, and the new one was not adapted to that.
    """
    try:
        former = read_object(output / NAME)
    except (OSError, ValueError, TypeError):  # there is none, or it is damaged
        return False
    if former.get("checksum") == config.checksum:
        return False
    classes = former.get("classes", [])
    shares_classes = not classes or 2 * len(set(classes) & set(config.classes)) > len(classes)
    if not (is_bundle(output) and former.get("dataset") == config.dataset and shares_classes):
        of_classes = f", with the classes {listed(classes, 3)}" if classes else ""
        raise ConfigError(
            f"{output} has another model, of the dataset {former.get('dataset')}{of_classes}",
            "give another --output",
        )
    if adaptation := former.get("adaptation"):
        footage = adaptation.get("footage")
        log.info("%s has a model that was adapted to %s, which is replaced", output, footage)
        return not config.adaptation or config.adaptation.footage != footage
    log.info("%s has an earlier bundle of %s, which is replaced", output, config.dataset)
    return False


def _keep_adapted_copy(bundle: Path) -> None:
    """Copy an adapted bundle to a folder beside it, since its footage may be gone."""
    kept = old_name(bundle.resolve())
    with replaced_folder(kept) as folder:
        for name in written_names(bundle):
            if (bundle / name).is_file():
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(bundle / name, folder / name)
    log.info("the adapted model is kept as %s", kept)


def _warn_of_plugins(config: ModelConfig) -> None:
    for view, parameters in config.extraction.items():
        backend = BACKENDS.get(view_named(view).like, {}).get(parameters.get("backend", ""))
        if backend and backend.part:
            log.warning("%s extracts %s: neither it nor its weights are copied", backend.part, view)


def _copy(network: Network, parameters: Mapping[str, Any], model: Path, folder: Path) -> Network:
    """Copy a network into ``folder``, and return it with the licence that its source states."""
    if network.kind == "student":  # it is a file of the model
        return network
    if network.kind == "published":
        return _copy_published(network, parameters, model, folder / network.view)
    path = fetch_file(network.kind, network.name, model)  # the model may be such a copy itself
    shutil.copyfile(path, folder / path.name)
    return network


def _copy_published(network: Network, parameters: Mapping[str, Any], model: Path, folder: Path) -> Network:
    """Copy a pretrained model. Of a pinned one that runs in int8, the converted network is enough."""
    source = place_of(network.view, parameters, model)
    if Path(source) == model / NETWORKS / network.view:
        shutil.copytree(source, folder, copy_function=shutil.copyfile)
        return network
    files = model_files(source)
    if files.checksum != parameters["weights"]:
        raise AssetError(
            f"{source} has different weights from those the model was trained with", "put those back"
        )
    folder.mkdir()
    names = list(files.files)
    if network.name in PINNED and not network.needs_torch:
        write_json(folder / LEFT_OUT, {name: files.files[name] for name in names if ".safetensors" in name})
        names = [name for name in names if name in _SETTINGS]
    notices = [path.name for path in Path(files.folder).glob("*") if path.stem in ("LICENSE", "NOTICE")]
    for name in (*names, *notices):
        shutil.copyfile(Path(files.folder, name), folder / name)
    if not files.is_video_encoder:  # those are converted each time that they are loaded
        prepare(settings_of(network.view, {**parameters, "model": source}), copy_to=folder)
    return network if network.name in PINNED else network._replace(licence=files.licence)


def _write_licences(folder: Path, networks: Sequence[Network]) -> None:
    """Write the list of the networks, and the terms of the licences that we know."""
    rows = [
        f"| {network.title} | {network.licence} | {network.origin or 'a folder of the trainer'} |"
        for network in networks
    ]
    lines = [
        "# The networks in this folder",
        "",
        "They are the work of others, and stay under their own licences. A file with `int8` in its name is",
        "changed: most weights are rounded to 8 bits and written as ONNX. All other weights are unchanged.",
        *([_OF_STUDENT] if any(network.kind == "student" for network in networks) else []),
        "",
        "| network | licence | source |",
        "| --- | --- | --- |",
        *dict.fromkeys(rows),
    ]
    write_text(folder / LICENCES, "\n".join(lines) + "\n")
    licences = {network.licence.lower() for network in networks}
    if "mit" in licences:
        write_text(folder / "MIT.txt", _MIT)
    if "apache-2.0" in licences:
        write_text(folder / "Apache-2.0.txt", _own_licence())


def _own_licence() -> str:
    """Return the terms of Apache-2.0, which this project is under as well."""
    in_clone = Path(__file__).parents[3] / "LICENSE"
    if in_clone.with_name("pyproject.toml").is_file():
        return in_clone.read_text(encoding="utf-8")
    return metadata.distribution("cocon").read_text("licenses/LICENSE") or ""
