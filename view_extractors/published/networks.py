"""Pretrained models as transformers loads them: safetensors only, and no remote code."""

import contextlib
import logging
import math
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import huggingface_hub.constants
import numpy as np
import torch
import transformers

from cocon.errors import AssetError
from cocon.files.hub import ModelFiles
from cocon.files.model_config import READABLE, check_config
from view_extractors.base import Resources
from view_extractors.networks.devices import half_precision, torch_device
from view_extractors.published.inputs import Inputs, Pixels

log = logging.getLogger(__name__)

#: packages that transformers needs for some models only
_OPTIONAL = ("sentencepiece", "protobuf", "torchvision", "pillow", "timm")


@contextlib.contextmanager
def _offline() -> Iterator[None]:
    """Block the hub, since ``local_files_only`` misses the backbones and kernels that a model names."""
    before = huggingface_hub.constants.HF_HUB_OFFLINE
    huggingface_hub.constants.HF_HUB_OFFLINE = True
    try:
        yield
    finally:
        huggingface_hub.constants.HF_HUB_OFFLINE = before


def _load(loader: Any, files: ModelFiles, **options: Any) -> Any:
    """Call ``loader.from_pretrained`` on local files, and turn its failures into an AssetError."""
    transformers.logging.set_verbosity_error()
    transformers.logging.disable_progress_bar()
    check_config(files.source, files.document("config.json"))
    if "adapter_config.json" in files.files:  # transformers would load the model that it names instead
        raise AssetError(
            f"the model {files.source} has an adapter", "merge it into the weights and save them"
        )
    try:
        with _offline():
            return loader.from_pretrained(
                files.folder, local_files_only=True, trust_remote_code=False, **options
            )
    except Exception as error:  # each architecture, and safetensors, has errors of its own
        reason = str(error).strip().partition("\n")[0]
        if isinstance(error, ImportError):
            named = [name for name in _OPTIONAL if name in str(error).lower()]
            raise AssetError(
                f"the model {files.source} needs a package that is not installed: {reason}",
                f"pip install {' '.join(named)}" if named else "install it",
            ) from error
        raise AssetError(
            f"transformers cannot load the model {files.source}: {reason}",
            "give an undamaged model of an architecture that is part of transformers",
        ) from error


def load_config(files: ModelFiles) -> Any:
    """Load the model's configuration; raises AssetError."""
    return _load(transformers.AutoConfig, files)


def load_model(files: ModelFiles, **options: Any) -> Any:
    """Load the model for inference in float32, with options of ``from_pretrained``; raises AssetError."""
    model, loading = _load(
        transformers.AutoModel,
        files,
        use_safetensors=True,
        dtype=torch.float32,
        output_loading_info=True,
        **options,
    )
    # Classifiers are saved without the pooler, which is not read.
    if missing := sorted(name for name in loading["missing_keys"] if not name.startswith("pooler.")):
        # Some releases, such as 5.16.1, do not know the names of the biases in a sound VideoMAE.
        raise AssetError(
            f"the model {files.source} lacks weights, such as {missing[0]}",
            f"transformers {transformers.__version__} may not know their names: try `pip install --upgrade "
            "transformers`, or else get the model again",
        )
    if hasattr(model.config, "mask_ratio"):
        model.config.mask_ratio = 0.0  # a masked autoencoder would drop random patches
    return model.eval().requires_grad_(False)


class FrameEncoder(torch.nn.Module):
    """Maps normalised frames (T, 3, H, W) to one vector each, (T, D).

    The vector is the projected class token for models with a text encoder, the class token and the mean of
    the patches for other vision transformers, and the mean over all positions for the rest.

    Raises:
        AssetError: the model cannot be loaded, or is no image encoder.
    """

    def __init__(self, files: ModelFiles) -> None:
        super().__init__()
        self.model = model = load_model(files)
        self.class_token = any(
            name.endswith(("cls_token", "class_embedding")) for name, _ in model.named_parameters()
        )
        if model.config.model_type == "xclip":
            # Only the class token is read, so the last MLP skips the patches.
            model.vision_model.encoder.layers[-1].mlp.register_forward_pre_hook(lambda _, x: x[0][:, :1])
        elif not hasattr(model, "get_image_features") and (
            model.main_input_name != "pixel_values" or hasattr(model.config, "num_frames")
        ):
            raise AssetError(
                f"the model {files.source} ({model.config.model_type}) is not an image encoder",
                READABLE,
            )

    def forward(self, frames_TCHW: torch.Tensor) -> Any:
        """Encode frames; for X-CLIP those of one clip, of any length."""
        model = self.model
        if model.config.model_type == "xclip":
            for layer in model.vision_model.encoder.layers:
                layer.num_frames = frames_TCHW.shape[0]
            return model.visual_projection(model.vision_model(pixel_values=frames_TCHW).pooler_output)
        if hasattr(model, "get_text_features"):
            return model.get_image_features(pixel_values=frames_TCHW).pooler_output
        hidden = model(pixel_values=frames_TCHW).last_hidden_state
        if hidden.ndim == 4:
            return hidden.mean((2, 3))
        if not self.class_token:
            return hidden.mean(1)
        first_patch = 1 + getattr(model.config, "num_register_tokens", 0)
        return torch.cat([hidden[:, 0], hidden[:, first_patch:].mean(1)], 1)


def torch_encoder(
    files: ModelFiles, precision: str, resources: Resources
) -> Callable[[np.ndarray], np.ndarray]:
    """Return a :class:`FrameEncoder` that takes and returns arrays. A CPU always computes in float32."""
    device = torch_device(resources, "published")
    encoder = FrameEncoder(files).to(device)

    def encode(frames_TCHW: np.ndarray) -> np.ndarray:
        with half_precision(device) if precision == "float16" else contextlib.nullcontext():
            return finite_vectors(encoder(torch.from_numpy(frames_TCHW).to(device)), files.source)

    return encode


def finite_vectors(vectors: torch.Tensor, source: str) -> np.ndarray:
    """Return the output of the model ``source`` as a ``float32`` array. Raise AssetError if it overflowed."""
    array = vectors.float().cpu().numpy()
    if not np.isfinite(array).all():
        raise AssetError(
            f"the model {source} gives numbers that are not finite",
            "set extraction.published.precision to float32, or check its weights",
        )
    return array


def processor_of(files: ModelFiles, inputs: Inputs) -> Pixels:
    """Return the model's own image processor, for frames that have the size of its input already.

    A model that comes without one gets ImageNet's normalisation, with a warning.

    Raises:
        AssetError: the processor cannot be loaded, or does not give whole images.
    """
    if not files.image_processor:
        log.warning(
            "the model %s comes without its image processor, so it gets ImageNet's normalisation; "
            "save the processor beside it",
            files.source,
        )
        return inputs.normalised
    # transformers' own name for this class asks for torchvision, which few processors need.
    from transformers.models.auto.image_processing_auto import AutoImageProcessor

    try:
        processor = _load(AutoImageProcessor, files)
    except AssetError:
        if _only_normalises(files.image_processor):  # as that of DINOv3, which needs torchvision
            return inputs.normalised
        raise
    options = {"do_resize": False, "do_center_crop": False, "input_data_format": "channels_last"}

    def pixels(frames: Sequence[np.ndarray]) -> np.ndarray:
        values = np.asarray(processor(list(frames), **options)["pixel_values"], np.float32)
        if values.shape[-3:] != (3, *inputs.size) or values.size != len(frames) * frames[0].size:
            raise AssetError(f"the processor of the model {files.source} cuts up its images", READABLE)
        return values.reshape(-1, 3, *inputs.size)

    pixels([np.zeros((*inputs.size, 3), np.uint8)])  # fails before the first video
    return pixels


def _only_normalises(settings: Mapping[str, Any]) -> bool:
    """Return whether a processor changes pixel values only by a stated mean and standard deviation."""
    further = any(value for key, value in settings.items() if re.search("flip|offset|include_top", key))
    to_unit = settings.get("do_rescale", True) and math.isclose(
        settings.get("rescale_factor", 1 / 255), 1 / 255
    )
    return bool(settings.get("image_mean") and settings.get("image_std") and to_unit and not further)


def embed_texts(files: ModelFiles, texts: Sequence[str]) -> tuple[np.ndarray, list[str]]:
    """Embed texts in the space of the frames' vectors.

    Returns the vectors (N, D) and, for each text, the end that was too long for the model to read.
    """
    model = load_model(files)
    tokenizer = _load(transformers.AutoTokenizer, files)
    length = model.config.text_config.max_position_embeddings
    # SigLIP was trained on lower case, and with padding: it reads the last position. CLIP's causal attention
    # never sees padding.
    siglip = model.config.model_type.startswith("siglip")
    options = {"padding": "max_length" if siglip else False, "truncation": True, "max_length": length}
    tokenizer.truncation_side = "right"
    room = length - tokenizer.num_special_tokens_to_add()
    vectors = []
    unread = []
    for text in (text.lower() if siglip else text for text in texts):
        ids = tokenizer(text, return_tensors="pt", **options)["input_ids"]
        vectors.append(model.get_text_features(input_ids=ids).pooler_output)
        unread.append(tokenizer.decode(tokenizer(text, add_special_tokens=False)["input_ids"][room:]))
    return torch.cat(vectors).numpy(), unread
