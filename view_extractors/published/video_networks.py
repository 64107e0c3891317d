"""The video encoders of transformers, cut after one of their layers and pooled over space.

Axes: B clips, T frames, S time steps of one token each, P places, N tokens, D features.
"""

import functools
import logging
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from safetensors import safe_open
from torch import Tensor, nn

from cocon.config.schema.published import NetworkVariant
from cocon.files.hub import ModelFiles
from cocon.machine.gpu.check import Precision
from view_extractors.base import Resources
from view_extractors.networks.devices import is_gpu, stacked_on, torch_device
from view_extractors.published.int8 import EXACT_LAYERS
from view_extractors.published.int8_linear import has_int8, quantise_linear_layers
from view_extractors.published.networks import finite_vectors, load_config, load_model
from view_extractors.published.video_inputs import VideoInputs, as_pair

log = logging.getLogger(__name__)

#: On training folds, this power gains about 5 points over the plain mean on JHMDB, and 8 on UT-Interaction.
_SALIENCE_POWER = 8


class ClipEncoder(nn.Module):
    """Maps normalised clips (B, T, 3, H, W) to the mean token of each time step, (B, S, D).

    Layers after ``inputs.layer`` are neither loaded nor computed. The model's last layer norm still follows.
    That of a fine-tuned VideoMAE belongs to its classifier, and follows only with ``has_pooled_norm``.

    Raises:
        AssetError: the model cannot be loaded.
    """

    def __init__(self, files: ModelFiles, inputs: VideoInputs, *, has_pooled_norm: bool = True) -> None:
        super().__init__()
        self.inputs = inputs
        config = load_config(files)
        if inputs.architecture == "vjepa2":
            self.model = _load_vjepa2(files, config, inputs)
        elif inputs.architecture == "videoprism":
            self.model = _load_videoprism(files, config, inputs)
        elif inputs.architecture == "timesformer":
            self.model = _load_timesformer(files, config, inputs)
        else:
            self.model = _load_with_resized_positions(files, config, inputs)
        is_videomae = inputs.architecture == "videomae"
        self.pooled_norm = _classifiers_norm(files) if is_videomae and has_pooled_norm else nn.Identity()

    def first_layers(self, count: int) -> list[nn.Module]:
        """Return up to ``count`` of the transformer's first layers."""
        layers = next(module for module in self.model.modules() if isinstance(module, nn.ModuleList))
        return list(layers)[:count]

    def forward(self, clips_BTCHW: Tensor) -> Tensor:
        """Encode clips of the size and the number of frames that the encoder was loaded for."""
        architecture = self.inputs.architecture
        clips, frames = clips_BTCHW.shape[:2]
        steps = frames // self.inputs.tubelet[0]
        options = {"interpolate_pos_encoding": True} if architecture == "videoprism" else {}
        tokens_BND: Tensor = self.model(clips_BTCHW, **options).last_hidden_state.float()
        features = tokens_BND.shape[-1]
        if architecture in ("timesformer", "vivit"):
            tokens_BND = tokens_BND[:, 1:]  # the class token belongs to no time
        if architecture == "timesformer" and self.model.config.attention_type != "space_only":
            tokens_BPSD = tokens_BND.reshape(clips, -1, steps, features)
            return tokens_BPSD.mean(1)
        tokens_BSPD = tokens_BND.reshape(clips, steps, -1, features)
        if architecture == "vjepa2":
            return salient_mean(tokens_BSPD)
        pooled_BSD: Tensor = self.pooled_norm(tokens_BSPD.mean(2))
        return pooled_BSD


def salient_mean(tokens_BSPD: Tensor) -> Tensor:
    """Average tokens over space, (B, S, D), weighted by a power of their distance from the clip's mean token.

    Most tokens show the background and lie near that mean, so they would drown the few that show the action.
    """
    centre_B11D = tokens_BSPD.mean((1, 2), keepdim=True)
    distance_BSP1 = (tokens_BSPD - centre_B11D).norm(dim=3, keepdim=True)
    weight_BSP1 = torch.softmax(_SALIENCE_POWER * distance_BSP1.clamp_min(1e-12).log(), dim=2)
    return (weight_BSP1 * tokens_BSPD).sum(2)


def _load_vjepa2(files: ModelFiles, config: Any, inputs: VideoInputs) -> Any:
    config.num_hidden_layers = inputs.layer
    config.pred_num_hidden_layers = 0
    # The positions of the tokens follow this key, and not the frames. Another size would raise no error.
    config.crop_size = inputs.size[0]
    encoder = load_model(files, config=config).encoder
    rotation = _CachedRotation(encoder.layer[0].attention.apply_rotary_embeddings)
    for layer in encoder.layer:
        layer.attention.apply_rotary_embeddings = rotation
    return encoder


def _load_videoprism(files: ModelFiles, config: Any, inputs: VideoInputs) -> Any:
    """Load the backbone, whose temporal layers follow the spatial ones. A text encoder is dropped."""
    vision = getattr(config, "vision_config", config)
    vision.num_spatial_layers = min(vision.num_spatial_layers, inputs.layer)
    vision.num_temporal_layers = inputs.layer - vision.num_spatial_layers
    model = load_model(files, config=config)
    return model if vision is config else model.video_model.vision_model


def _load_timesformer(files: ModelFiles, config: Any, inputs: VideoInputs) -> Any:
    config.num_hidden_layers = inputs.layer
    model = load_model(files, config=config)
    # It resizes its positions by itself, but its layers sort the tokens by these keys.
    model.config.num_frames = inputs.frames
    model.config.image_size = inputs.size[1]
    return model


def _load_with_resized_positions(files: ModelFiles, config: Any, inputs: VideoInputs) -> Any:
    """Load VideoMAE or ViViT, and interpolate its table of positions to the frames that it will see."""
    config.num_hidden_layers = inputs.layer
    model = load_model(files, config=config)
    embeddings = model.embeddings
    trained_grid = np.array([config.num_frames, *as_pair(config.image_size)]) // inputs.tubelet
    grid = np.array([inputs.frames, *inputs.size]) // inputs.tubelet
    table_1ND = embeddings.position_embeddings
    class_tokens = table_1ND.shape[1] - int(trained_grid.prod())
    table_1DSHW = table_1ND[:, class_tokens:].mT.unflatten(2, trained_grid.tolist())
    resized_1ND = F.interpolate(table_1DSHW, grid.tolist(), mode="trilinear").flatten(2).mT
    table_1ND = torch.cat([table_1ND[:, :class_tokens], resized_1ND], 1)
    embeddings.position_embeddings = nn.Parameter(table_1ND, requires_grad=False)
    embeddings.image_size = inputs.size
    embeddings.patch_embeddings.image_size = inputs.size
    return model


def _classifiers_norm(files: ModelFiles) -> nn.Module:
    """Return the norm of a fine-tuned VideoMAE's mean token, or the identity if the weights have none.

    With ``use_mean_pooling``, this norm is a part of the classifier, and the encoder has none.
    """
    weights: dict[str, Tensor] = {}
    for name in files.files:
        if name.endswith(".safetensors"):
            with safe_open(Path(files.folder, name), "pt") as file:
                keys = {"fc_norm.weight", "fc_norm.bias"}.intersection(file.keys())
                weights |= {key.removeprefix("fc_norm."): file.get_tensor(key) for key in keys}
    if len(weights) < 2:
        return nn.Identity()
    norm = nn.LayerNorm(len(weights["weight"]))
    norm.load_state_dict(weights)
    return norm.requires_grad_(False)


class _CachedRotation:
    """Applies the rotary positions of V-JEPA 2, whose angles transformers computes anew in every layer.

    The rotation is linear, and mixes only the two features of a pair. So its results for two inputs, with
    ones in all first or in all second features, are its complete table.

    Args:
        rotate: the model's own function of queries or keys (B, heads, N, D) and the tokens' positions.
    """

    def __init__(self, rotate: Callable[[Tensor, Any], Tensor]) -> None:
        self._rotate = rotate
        self._tables: dict[int, tuple[Tensor, Tensor]] = {}

    def __call__(self, x_BHND: Tensor, positions: Any) -> Tensor:
        tokens, features = x_BHND.shape[2:]
        if tokens not in self._tables:
            is_second_11ND = (torch.arange(features, device=x_BHND.device) % 2).expand(1, 1, tokens, -1) == 1
            of_first_11ND = self._rotate((~is_second_11ND).float(), positions).to(x_BHND.dtype)
            of_second_11ND = self._rotate(is_second_11ND.float(), positions).to(x_BHND.dtype)
            diagonal_11ND = torch.where(is_second_11ND, of_second_11ND, of_first_11ND)
            off_diagonal_11ND = torch.where(is_second_11ND, of_first_11ND, of_second_11ND)
            self._tables[tokens] = diagonal_11ND, off_diagonal_11ND
        diagonal_11ND, off_diagonal_11ND = self._tables[tokens]
        swapped_BHND = torch.empty_like(x_BHND)
        swapped_BHND[..., 0::2] = x_BHND[..., 1::2]
        swapped_BHND[..., 1::2] = x_BHND[..., 0::2]
        return swapped_BHND.mul_(off_diagonal_11ND).addcmul_(x_BHND, diagonal_11ND)


def arithmetic_of(precision: str, device: torch.device) -> torch.dtype:
    """Return the type of the matrix products for a ``precision``; ``auto`` is the device's fastest."""
    if precision == "float32":
        return torch.float32
    if is_gpu(device):
        return torch.float16 if Precision.half else torch.float32
    if precision == "auto" and _has_amx():  # there, bfloat16 speeds up the attention too
        return torch.bfloat16
    return torch.int8 if has_int8() else torch.float32


@functools.cache
def _has_amx() -> bool:
    """Return whether the processor has Intel's matrix units, and the system lets this process use them."""
    return torch.cpu._is_amx_tile_supported() and torch.cpu._init_amx()


class VideoNetwork:
    """Runs a :class:`ClipEncoder` on a device, from bytes to arrays.

    Args:
        files: the model's downloaded files.
        inputs: what it is shown, and how deep it runs.
        precision: ``auto``, ``int8`` (on the CPU) or ``float32``.
        resources: the device, and the threads of a CPU.
        variant: how it computes; None: as for new shards.

    Raises:
        CoConError: the model cannot be loaded, or a GPU is requested and cannot be used.
    """

    def __init__(
        self,
        files: ModelFiles,
        inputs: VideoInputs,
        precision: str,
        resources: Resources,
        variant: NetworkVariant | None = None,
    ) -> None:
        variant = variant or NetworkVariant()
        if precision == "int8":
            resources = Resources(resources.threads, "cpu")
        self.device = torch_device(resources, "published")
        self.arithmetic = arithmetic_of(precision, self.device)
        log.debug("%s runs on %s in %s", files.source, self.device, self.arithmetic)
        self._source = files.source
        self._mean_C11 = 255 * torch.tensor(inputs.mean).view(3, 1, 1).to(self.device)
        self._std_C11 = 255 * torch.tensor(inputs.std).view(3, 1, 1).to(self.device)
        encoder = ClipEncoder(files, inputs, has_pooled_norm=variant.pooled_norm)
        if self.arithmetic == torch.int8:
            exact_layers = EXACT_LAYERS if variant.exact_first_layers else 0
            quantise_linear_layers(encoder, spared=encoder.first_layers(exact_layers))
        else:
            for module in encoder.modules():
                if isinstance(module, nn.Linear):  # autocast would convert frozen weights at every call
                    module.to(self.arithmetic)
        self._encoder = encoder.to(self.device)

    @torch.no_grad()
    def __call__(self, clips: Sequence[np.ndarray]) -> np.ndarray:
        """Map ``uint8`` RGB clips of one shape (T, H, W, 3) to vectors, ``float32`` (B, S, D).

        Raises:
            CoConError: the vectors are not finite.
        """
        bytes_BTCHW = stacked_on(clips, self.device).permute(0, 1, 4, 2, 3)
        clips_BTCHW = (bytes_BTCHW - self._mean_C11) / self._std_C11
        is_half = self.arithmetic in (torch.float16, torch.bfloat16)
        with torch.autocast(self.device.type, self.arithmetic if is_half else None, enabled=is_half):
            return finite_vectors(self._encoder(clips_BTCHW), self._source)
