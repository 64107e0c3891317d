"""Reads the checkpoints of torchvision's video networks, of DPC, of MemDPC and of CoCon's authors.

No code of a file is run. The facts on their files and inputs come from ``torchvision.models.video`` and from
the repositories TengdaHan/DPC, TengdaHan/MemDPC and nishantrai18/cocon on GitHub.
"""

import argparse
import pickle
import zipfile
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
import torch
from safetensors.torch import load_file
from torch import Tensor

from cocon.config.schema import Network
from cocon.config.schema.checkpoints import Checkpoint
from cocon.errors import CheckpointError
from cocon.files.checked import check_zip_sums, reading
from cocon.models.foreign import Conventions, ForeignEncoder
from cocon.models.network import ViewNetwork
from cocon.models.published import KINETICS_MEAN, KINETICS_STD
from cocon.models.tensor_names import DPC_AGGREGATOR, DPC_ENCODER, TORCHVISION, TORCHVISION_HEADS
from cocon.registry.views import view_named
from cocon.training.network_file import check_weights

_SUPPORTED = (
    "`checkpoints` takes torchvision's r3d_18, mc3_18, r2plus1d_18 and s3d (not its MViT or Swin), and the "
    "ResNet-18 and ResNet-34 of DPC, MemDPC and CoCon's authors; for CoCon's own files there is `encoders`"
)
_GET_AGAIN = "give a file that torch.save or safetensors wrote; if this is one, get it again"
_NUMPY_SCALAR = np.float64().__reduce__()[0]
#: Training scripts save their options, and their best accuracy as a number of NumPy 1 or 2.
_PLAIN_DATA: list[Any] = [
    argparse.Namespace,
    (_NUMPY_SCALAR, "numpy.core.multiarray.scalar"),
    (_NUMPY_SCALAR, "numpy._core.multiarray.scalar"),
    np.dtype,
    *(type(np.dtype(name)) for name in ("float32", "float64", "int64")),
]
_IMAGENET = Conventions((0.485, 0.456, 0.406), (0.229, 0.224, 0.225), size=128, frames_per_block=5)
_OF_COCON = replace(_IMAGENET, final_relu=False, unit_length=True)
#: By code base, the views that it has.
_CONVENTIONS = {
    "torchvision": {"rgb": Conventions(KINETICS_MEAN, KINETICS_STD, size=112, frames_per_block=16)},
    "DPC": {"rgb": _IMAGENET},
    "MemDPC": {"rgb": _IMAGENET, "flow": replace(_IMAGENET, flow_as_image=True)},
    "CoCon's authors": {
        "rgb": _OF_COCON,
        "flow": replace(_OF_COCON, mean=(0.5, 0.5), std=(1.0, 1.0)),
        "mask": replace(_OF_COCON, mean=(0.0,), std=(1.0,), size=64),
        "pose": replace(_OF_COCON, mean=17 * (0.0,), std=17 * (1.0,), size=64),
    },
}
#: The view of each ``mode`` that a checkpoint of CoCon's authors names.
_VIEW_OF_MODE = {"imgs": "rgb", "flow": "flow", "farne": "flow", "seg": "mask", "kphm": "pose"}
_RESNET34 = (3, 4, 6, 3)
_DPC_HEADS = ("final_bn.", "final_fc.")
#: The predictor, MemDPC's memory and backward aggregator, and the second name of the aggregator's cell.
_DPC_UNUSED = ("network_pred.", "mb.", "agg_b.", "agg.cell_list.0.", "agg_f.cell_list.0.")
_STATISTICS = ("running_mean", "running_var")


@dataclass(frozen=True)
class ForeignNetwork:
    """What a checkpoint holds.

    Attributes:
        network: its encoder, and its aggregator if it has one. The rest is newly initialised.
        source: the code base that has saved it.
        had_classifier: whether a classifier was dropped, so that it was trained with labels.
        has_statistics: whether it has the running statistics of batch norm, which DPC does not keep.
    """

    network: ViewNetwork
    source: str
    had_classifier: bool
    has_statistics: bool


def load_foreign(checkpoint: Checkpoint, view: str) -> ForeignNetwork:
    """Recognise a checkpoint of a view by the names of its tensors, and load it.

    Raises:
        CheckpointError: it cannot be read without running code, is of another network or view, or has tensors
            that are missing, left over, of another shape, not finite or all zero.
    """
    path = checkpoint.file
    tensors, mode = _read(path)
    source = _source_of(path, tensors, mode, view)
    settings = _torchvision_network(tensors) if source == "torchvision" else _dpc_network(path, tensors)
    network = ViewNetwork(view_named(view).channels, settings)
    encoder = ForeignEncoder(view, settings, _conventions(checkpoint, view, source, settings))
    network.encoder = encoder
    heads = TORCHVISION_HEADS if source == "torchvision" else _DPC_HEADS
    kept = {name: tensor for name, tensor in tensors.items() if not name.startswith(heads)}
    has_statistics = source != "DPC" or any(name.endswith(_STATISTICS) for name in kept)
    try:
        if source == "torchvision":
            TORCHVISION[settings.encoder].load(encoder.network, kept)
        else:
            aggregator = "agg_f" if source == "MemDPC" else "agg"
            _load_dpc(network, kept, aggregator, has_statistics)
    except ValueError as error:
        raise CheckpointError(
            f"{path} is not the {settings.title} of {source}; {error}", _SUPPORTED
        ) from error
    check_weights(str(path), kept)
    # Safetensors has no checksum, but an interrupted download leaves zeros, which no training does.
    if empty := [name for name, tensor in kept.items() if tensor.ndim > 1 and not tensor.any()]:
        raise CheckpointError(f"{path} is damaged: all weights of {empty[0]} are zero", "get it again")
    return ForeignNetwork(network, source, len(kept) < len(tensors), has_statistics)


def _read(path: Path) -> tuple[dict[str, Tensor], str]:
    """Return the weights in a file, without the prefixes of wrappers, and its ``mode`` if it has one."""
    with reading(path, "checkpoint", CheckpointError, missing="correct `checkpoints`", damaged=_GET_AGAIN):
        content = load_file(path) if path.suffix == ".safetensors" else _unpickled(path)
        if not isinstance(content, Mapping):
            raise TypeError("it has no named tensors")
        state: Any = content.get("state_dict", content.get("model", content))
        if others := [name for name, value in state.items() if not isinstance(value, Tensor)]:
            raise TypeError(f"its entry {others[0]} is not a tensor, and it has no state_dict or model")
        # DataParallel and torch.compile add these.
        tensors = {name.removeprefix("_orig_mod.").removeprefix("module."): x for name, x in state.items()}
        return _without_common_prefix(tensors), str(content.get("mode", ""))


def _without_common_prefix(tensors: dict[str, Tensor]) -> dict[str, Tensor]:
    """Remove the names of the modules that wrap a whole network, as in ``model.backbone.stem.0.weight``."""
    while len({name.partition(".")[0] for name in tensors}) == 1 and all("." in name for name in tensors):
        if next(iter(tensors)).startswith(("stem.", "features.")):  # these are torchvision's own
            break
        tensors = {name.partition(".")[2]: tensor for name, tensor in tensors.items()}
    return tensors


def _unpickled(path: Path) -> Any:
    try:
        with torch.serialization.safe_globals(_PLAIN_DATA):
            content = torch.load(path, map_location="cpu", weights_only=True)
    except pickle.UnpicklingError as error:
        raise CheckpointError(
            f"{path} is not a checkpoint of tensors and plain data, and no code of a file is run",
            "check its download; if it holds a whole model, let its authors' code save model.state_dict()",
        ) from error
    if zipfile.is_zipfile(path):  # torch before 1.6 wrote another format
        check_zip_sums(path)
    return content


def _source_of(path: Path, tensors: Mapping[str, Tensor], mode: str, view: str) -> str:
    """Return the code base of a checkpoint, if it is a known one and the checkpoint is of this view."""
    parts = {name.partition(".")[0] for name in tensors}
    if "backbone" in parts and parts & {"agg_f", "agg_b"}:
        source = "MemDPC"
    elif "backbone" in parts and parts & {"agg", "network_pred"}:
        # The tensors of rgb have the same names in both, and DPC has no other view.
        source = "CoCon's authors" if mode or view != "rgb" else "DPC"
    elif "stem" in parts or any(name.startswith("features.5.branch") for name in tensors):
        source = "torchvision"
    else:
        raise CheckpointError(f"{path} holds a network that is not supported", _SUPPORTED)
    views = [_VIEW_OF_MODE[mode]] if mode in _VIEW_OF_MODE else list(_CONVENTIONS[source])
    if view not in views or view not in _CONVENTIONS[source]:
        raise CheckpointError(
            f"{path} is a network of {' or '.join(views)}, not of {view}", "correct its view in `checkpoints`"
        )
    return source


def _torchvision_network(tensors: Mapping[str, Tensor]) -> Network:
    if any(name.startswith("features.") for name in tensors):
        return Network(encoder="s3d", features=1024)
    if any(name.endswith(".conv1.0.0.weight") for name in tensors):
        return Network(encoder="r2plus1d_18", features=512)
    is_per_frame = any(tensor.shape[2:] == (1, 3, 3) for tensor in tensors.values())
    return Network(encoder="mc3_18" if is_per_frame else "r3d_18", features=512)


def _dpc_network(path: Path, tensors: Mapping[str, Tensor]) -> Network:
    if any(".conv3." in name for name in tensors):
        raise CheckpointError(f"{path} holds a ResNet-50 or a deeper one, which is not supported", _SUPPORTED)
    is_resnet34 = any(name.startswith("backbone.layer3.5.") for name in tensors)
    return Network(layers=_RESNET34) if is_resnet34 else Network()


def _conventions(checkpoint: Checkpoint, view: str, source: str, settings: Network) -> Conventions:
    """Return the conventions of the published files of this kind, with the values that the user has given."""
    published = _CONVENTIONS[source][view]
    if settings.encoder == "s3d" or (settings.layers == _RESNET34 and source in ("DPC", "MemDPC")):
        published = replace(published, size=224)
    conventions = replace(published, **checkpoint.model_dump(exclude={"file"}, exclude_defaults=True))
    channels = len(published.mean)
    if not channels == len(conventions.mean) == len(conventions.std):
        raise CheckpointError(
            f"the mean and the std of {checkpoint.file} need a value for each of its {channels} channels",
            "correct them in `checkpoints`",
        )
    return conventions


def _load_dpc(
    network: ViewNetwork, tensors: Mapping[str, Tensor], aggregator: str, has_statistics: bool
) -> None:
    """Load the encoder and the aggregator; without statistics, those of a new batch norm stay."""
    encoder = network.encoder.get_submodule("network")
    encoder_naming = DPC_ENCODER.below("backbone.")
    cell = f"{aggregator}.ConvGRUCell_00."
    used = {name: tensor for name, tensor in tensors.items() if not f"{name}.".startswith(_DPC_UNUSED)}
    of_aggregator = {name: tensor for name, tensor in used.items() if name.startswith(cell)}
    of_encoder = {name: tensor for name, tensor in used.items() if name not in of_aggregator}
    if not has_statistics:
        initial = encoder_naming.their_state(encoder)
        of_encoder |= {name: tensor for name, tensor in initial.items() if name.endswith(_STATISTICS)}
    encoder_naming.load(encoder, of_encoder)
    DPC_AGGREGATOR.below(cell).load(network.aggregator, of_aggregator)
