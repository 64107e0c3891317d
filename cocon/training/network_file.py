"""Reads and writes networks: safetensors files with metadata on content and training.

A file records its kind: an encoder, one file per view, or a classifier
(:mod:`cocon.evaluation.classifier`); the normalisation of its view; and a checksum of its content.
"""

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, TypeVar

import numpy as np
import torch
from pydantic import BaseModel, ValidationError
from safetensors import safe_open
from safetensors.torch import save
from torch import Tensor, nn

from cocon.config.problems import name_missing_part
from cocon.config.schema import Clip, Network
from cocon.config.schema.clip import STORED
from cocon.errors import CheckpointError
from cocon.files import atomic_path
from cocon.files.checked import CHECKSUM, as_type, checksum, in_short, parse_object, reading
from cocon.migrations.networks import upgraded_network
from cocon.models.encoder import encoder_class
from cocon.models.foreign import Conventions, ForeignEncoder
from cocon.models.network import ViewNetwork, build_network
from cocon.models.plugin import PluginEncoder, rebuilding
from cocon.models.tcn import Tcn
from cocon.registry.parts import PARTS, missing_part
from cocon.registry.plugins import load_plugins
from cocon.registry.views import view_named
from cocon.text.words import listed
from cocon.training.source_code import plugin_code, warn_of_changed_plugins

AGAIN = "give a file that CoCon wrote; if this is one, delete it and run the command that wrote it again"
"""What to do about a file that cannot be used."""
#: how the epoch of an encoder was chosen, by pretraining.best_by; recorded in files and model cards
CHOSEN_BY = {
    "validation_loss": "the loss on training videos held out",
    "probe": "k-NN on labelled training videos",
}
#: The entry of the metadata with the ``code`` of a plugin's encoder, and what it has ``saved``.
PLUGIN = "plugin"
#: The entry of the metadata with the conventions of an encoder that another code base has trained.
_FOREIGN = "foreign"
_ENCODER = "encoder"
_METADATA = "cocon"
_FORMAT = 2
_SHOWN = 5
SectionT = TypeVar("SectionT", bound=BaseModel)
ModuleT = TypeVar("ModuleT", bound=nn.Module)


@dataclass(frozen=True)
class EncoderInfo:
    """The metadata of a checkpoint.

    Attributes:
        view: the view that the network sees.
        network: its architecture.
        clip: the clips that it was trained on.
        pretraining: ``random``, ``stage1`` or the name of a preset.
        extra: other stored values (seed, epochs, ...).
    """

    view: str
    network: Network
    clip: Clip
    pretraining: str
    extra: dict[str, Any]


def save_encoder(
    path: Path, model: ViewNetwork, view: str, clip: Clip, pretraining: str, **extra: Any
) -> None:
    """Write one view's network atomically.

    Args:
        path: final name, by convention ``<pretraining>/<view>.safetensors``.
        model: the network; it may be on any device.
        view: name of the view.
        clip: what it was trained on.
        pretraining: how it was trained.
        **extra: JSON-like values to keep with it.
    """
    document = {
        "view": view,
        "network": model.settings.model_dump(mode="json"),
        "clip": clip.model_dump(mode="json"),
        "pretraining": pretraining,
        **extra,
    }
    write_network(path, model, _ENCODER, document)


def load_network(
    path: Path, device: str | torch.device = "cpu", *, view: str | None = None, network: Network | None = None
) -> tuple[ViewNetwork, EncoderInfo]:
    """Build the network that a checkpoint describes and load its weights.

    Args:
        path: a file of :func:`save_encoder`.
        device: the device to load onto.
        view: the expected view; None: any.
        network: the expected architecture; None: any.

    Raises:
        CheckpointError: as :func:`read_network`, and for another view or architecture than expected.
    """
    document, tensors = read_network(path, _ENCODER, "run `cocon init` or `cocon pretrain` first")
    stored = settings_in(document, path, "network", Network)
    clip = settings_in(document, path, "clip", Clip)
    stored_view = document["view"]
    pretraining = document.pop("pretraining", None)
    if not isinstance(pretraining, str) or not isinstance(document.get("extraction", {}), dict):
        raise CheckpointError(f"{path} does not record how it was trained", AGAIN)
    extra = {key: value for key, value in document.items() if key != "view"}
    info = EncoderInfo(stored_view, stored.of(stored_view), clip, pretraining, extra)
    if view is not None and info.view != view:
        raise CheckpointError(f"{path} is an encoder of the view '{info.view}', not of '{view}'")
    if network is not None and _FOREIGN in document:
        raise CheckpointError(f"{path} comes from `checkpoints`, and can only be evaluated")
    if network is not None and info.network != network.of(info.view):
        theirs = info.network.model_dump()
        ours = network.of(info.view).model_dump()
        differences = ", ".join(
            f"{key} {theirs[key]} (not {ours[key]})"
            for key in ours
            if key in theirs and theirs[key] != ours[key]
        )
        raise CheckpointError(
            f"{path} contains another network: {differences}",
            "use the network settings that it was trained with",
        )
    model = built_with(path, tensors, info.network, lambda: build_network(info.view, info.network), document)
    return model.to(device), info


def load_layers(path: Path, view: str) -> list[np.ndarray]:
    """Load the encoder of tracks or a sensor as NumPy arrays; it raises as :func:`load_network` does."""
    encoder = load_network(path, view=view)[0].encoder
    assert isinstance(encoder, Tcn), view
    return encoder.arrays()


def write_network(path: Path, model: nn.Module, kind: str, document: dict[str, Any]) -> None:
    """Write a network with its metadata and a checksum, atomically.

    Args:
        path: the safetensors file.
        model: the network, on any device.
        kind: ``encoder`` or ``classifier``.
        document: JSON-like metadata, with at least the ``view``.

    Raises:
        CheckpointError: when weights are not finite; nothing is written then.
    """
    normalisation = _normalisation(document["view"])
    document = {"format": _FORMAT, "kind": kind, "normalisation": normalisation, **document}
    if isinstance(encoder := getattr(model, "encoder", None), PluginEncoder):
        document[PLUGIN] = {"code": _code_of(encoder), "saved": encoder.saved}
    if isinstance(encoder, ForeignEncoder):
        document[_FOREIGN] = asdict(encoder.conventions)
    tensors = {name: tensor.detach().cpu().contiguous() for name, tensor in model.state_dict().items()}
    check_weights(f"the {kind} of the view {document['view']}", tensors)
    with atomic_path(path) as temporary:
        temporary.write_bytes(to_bytes(tensors, document))


def _code_of(encoder: PluginEncoder) -> dict[str, str]:
    """Return the version of what builds it again. One that has saved something needs no files for that."""
    return plugin_code([PARTS["encoder", encoder.name]], None if encoder.saved else encoder.settings)


def _normalisation(view: str) -> dict[str, list[float]]:
    return {"mean": list(view_named(view).mean), "std": list(view_named(view).std)}


def normalisations(views: Iterable[str]) -> dict[str, Any]:
    """Return the entry of a run's description that has the normalisation of each view."""
    return {"normalisation": {view: _normalisation(view) for view in views}}


def to_bytes(tensors: Mapping[str, Tensor], document: Mapping[str, Any]) -> bytes:
    """Return the bytes of a safetensors file with these tensors, a document and their checksum.

    Equal arguments give equal bytes. (The library writes its metadata in any order.)
    """
    text = json.dumps(document, sort_keys=True)
    separate = {name: x.clone() for name, x in tensors.items()}  # the library refuses tied weights
    data = save(separate, {_METADATA: text, CHECKSUM: _checksum(text, tensors)})
    begin = 8 + int.from_bytes(data[:8], "little")
    header = json.dumps(json.loads(data[8:begin]), sort_keys=True, separators=(",", ":")).encode()
    header = header.ljust(-(-len(header) // 8) * 8)  # tensors begin at a multiple of eight bytes
    return b"".join([len(header).to_bytes(8, "little"), header, memoryview(data)[begin:]])


def check_weights(whose: str, tensors: Mapping[str, Tensor]) -> None:
    """Refuse weights that are not finite.

    Raises:
        CheckpointError: it names the first few.
    """
    bad = [name for name, x in tensors.items() if x.is_floating_point() and _has_diverged(name, x)]
    if bad:
        raise CheckpointError(
            f"{whose} has weights that are not finite numbers: {listed(bad, _SHOWN, quoted=False)}",
            "its training diverged: lower the learning rate and train it again",
        )


def _has_diverged(name: str, x: Tensor) -> bool:
    """Return whether a tensor is not finite. A plugin's buffers may be infinite, as attention masks are."""
    may_be_infinite = name.startswith("encoder.module.") and not name.endswith(("weight", "running_var"))
    return bool(x.isnan().any() if may_be_infinite else not x.isfinite().all())


def read_network(path: Path, kind: str, hint: str) -> tuple[dict[str, Any], dict[str, Tensor]]:
    """Return the document and the weights that :func:`write_network` has written.

    Args:
        path: the file.
        kind: the expected kind.
        hint: what to do if there is no such file.

    Raises:
        CheckpointError: when it is missing, damaged, not from this project, of another kind, of an unknown
            view or another normalisation, or has non-finite weights.
    """
    load_plugins()
    text, tensors = read_tensors(path, hint)
    with reading(path, f"readable {kind}", CheckpointError, missing="", damaged=AGAIN):
        document = upgraded_network(parse_object(text))
    stored_kind = document.pop("kind", "file of an unknown kind")
    version = document.pop("format", 0)
    if stored_kind != kind:
        raise CheckpointError(
            f"{path} is {_with_article(str(stored_kind)[:40])} ({document.get('view')}), "
            f"not {_with_article(kind)}",
            "encoders are in pretrain/<pretraining>/, classifiers in evaluation/<pretraining>/<view>/",
        )
    if not isinstance(version, int) or version > _FORMAT:
        raise CheckpointError(
            f"{path} is not {_with_article(kind)} that this version can read", "use a later version"
        )
    view = document.get("view")
    if not isinstance(view, str) or not view_named(view).channels:
        raise missing_part(path, "view", view)
    ours = _normalisation(view)
    theirs = document.pop("normalisation", ours)
    if theirs != ours:
        raise CheckpointError(
            f"{path} was trained with another normalisation of the view '{view}' than "
            f"cocon/registry/views.py has: {str(theirs)[:200]}, not {str(ours)[:200]}",
            "restore mean and std there, or train it again",
        )
    check_weights(str(path), tensors)
    return document, tensors


def read_tensors(path: Path, hint: str) -> tuple[str, dict[str, Tensor]]:
    """Return the metadata, as text, and the tensors of a safetensors file of this project.

    The checksum is compared, if the file has one.

    Raises:
        CheckpointError: when the file is missing, damaged, or from another program.
    """
    with reading(path, "readable safetensors file", CheckpointError, missing=hint, damaged=AGAIN):
        if not Path(path).is_file():
            raise CheckpointError(f"there is no checkpoint {path}", hint)
        with safe_open(path, framework="pt") as file:
            metadata = file.metadata() or {}
            tensors = {name: file.get_tensor(name) for name in file.keys()}  # noqa: SIM118 (no dict)
        if _METADATA not in metadata:
            raise CheckpointError(f"{path} is a safetensors file of another program", hint)
        text = metadata[_METADATA]
        computed = _checksum(text, tensors)
        if metadata.get(CHECKSUM, computed) != computed:
            raise CheckpointError(f"{path} is damaged: its checksum is wrong", AGAIN)
        return text, tensors


def _checksum(text: str, tensors: Mapping[str, Tensor]) -> str:
    parts = (
        (name, str(x.dtype), x.shape, x.contiguous().reshape(-1).view(torch.uint8).numpy())
        for name, x in sorted(tensors.items())
    )
    return checksum(text, parts)


def settings_in(document: dict[str, Any], path: Path, key: str, section: type[SectionT]) -> SectionT:
    """Remove a section of settings from a file's metadata, and return it validated.

    Args:
        document: the metadata.
        path: the file, for messages.
        key: the name of the section.
        section: its class.

    Raises:
        CheckpointError: when this version cannot parse it.
    """
    try:
        return section.model_validate(document.pop(key, None), context=STORED)
    except ValidationError as error:
        name_missing_part(path, error)
        raise CheckpointError(
            f"{path} has settings that this version does not support: {key}: {in_short(error)}",
            "use the version of cocon that wrote it, or a later one",
        ) from error


def built_with(
    path: Path,
    tensors: Mapping[str, Tensor],
    network: Network,
    build: Callable[[], ModuleT],
    document: Mapping[str, Any],
) -> ModuleT:
    """Build a module and load the weights of a file into it; warn if its plugin has changed since.

    Args:
        path: where the weights come from.
        tensors: the weights.
        network: settings of the network, from the file; checked against its size before anything is built.
        build: builds the module.
        document: the metadata of the file.

    Raises:
        CheckpointError: when the weights have other names, shapes or types than those of the module.
    """
    mismatch = f"{path} does not match the network it describes"
    fewest = encoder_class(network.encoder).fewest_weights(network)
    if fewest > sum(tensor.numel() for tensor in tensors.values()):
        raise CheckpointError(f"{mismatch}: it has too few weights", AGAIN)
    with reading(path, "readable network", CheckpointError, missing="", damaged=AGAIN):
        plugin = as_type(dict[str, dict[str, Any]], document.get(PLUGIN, {}))
        conventions = as_type(Conventions, document[_FOREIGN]) if _FOREIGN in document else None
    with rebuilding(plugin.get("saved", {})):
        model = build()
    if conventions:
        model.encoder = ForeignEncoder(document["view"], network, conventions)
    if isinstance(model.encoder, PluginEncoder):
        warn_of_changed_plugins(path, plugin.get("code", {}), _code_of(model.encoder))
    ours = {(name, x.shape, x.dtype) for name, x in model.state_dict().items()}
    theirs = {(name, x.shape, x.dtype) for name, x in tensors.items()}
    if wrong := {name for name, _, _ in ours ^ theirs}:
        raise CheckpointError(f"{mismatch}: {listed(sorted(wrong), _SHOWN, quoted=False)}", AGAIN)
    model.load_state_dict(dict(tensors))
    return model


def _with_article(kind: str) -> str:
    return f"{'an' if kind[:1] in tuple('aeiou') else 'a'} {kind}"
