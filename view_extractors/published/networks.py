"""Published models in torch and float32, as transformers loads them: safetensors only, and no remote code."""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
import torch
import transformers

from cocon.errors import AssetError
from cocon.files.hub import ModelFiles
from view_extractors.base import Resources
from view_extractors.networks.devices import torch_device


def _load(loader: Any, files: ModelFiles, **options: Any) -> Any:
    transformers.logging.set_verbosity_error()
    transformers.logging.disable_progress_bar()
    try:
        return loader.from_pretrained(files.folder, local_files_only=True, trust_remote_code=False, **options)
    except Exception as error:  # each architecture, and safetensors, has errors of its own
        reason = str(error).strip().partition("\n")[0]
        raise AssetError(
            f"transformers cannot load the model {files.source}: {reason}",
            "give an undamaged model of an architecture that is part of transformers",
        ) from error


def load_model(files: ModelFiles) -> Any:
    """The whole model, for inference; raises AssetError."""
    model, loading = _load(
        transformers.AutoModel, files, use_safetensors=True, dtype=torch.float32, output_loading_info=True
    )
    # Classifiers are saved without the pooler, which is not read.
    if missing := sorted(name for name in loading["missing_keys"] if not name.startswith("pooler.")):
        raise AssetError(f"the model {files.source} lacks weights, such as {missing[0]}", "get it again")
    if hasattr(model.config, "mask_ratio"):
        model.config.mask_ratio = 0.0  # a masked autoencoder would drop random patches
    return model.eval().requires_grad_(False)


class FrameEncoder(torch.nn.Module):
    """From normalised frames (T, 3, H, W) to a vector each, (T, D).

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
                "give an image encoder, such as a ViT, a ResNet or CLIP, or X-CLIP",
            )

    def forward(self, frames_TCHW: torch.Tensor) -> Any:
        """Encode frames; for X-CLIP exactly those of one clip."""
        model = self.model
        if model.config.model_type == "xclip":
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


def float32_encoder(files: ModelFiles, resources: Resources) -> Callable[[np.ndarray], np.ndarray]:
    """:class:`FrameEncoder` on the CPU or a GPU, as a function of arrays."""
    device = torch_device(resources)
    encoder = FrameEncoder(files).to(device)
    return lambda frames_TCHW: encoder(torch.from_numpy(frames_TCHW).to(device)).cpu().numpy()


def embed_texts(files: ModelFiles, texts: Sequence[str]) -> np.ndarray:
    """The vectors of texts in the space of the frames' vectors, (N, D); long texts are truncated."""
    model, tokenizer = load_model(files), _load(transformers.AutoTokenizer, files)
    length = model.config.text_config.max_position_embeddings
    # SigLIP reads the last position and was trained with padding; CLIP's causal attention never sees it.
    padding = "max_length" if model.config.model_type.startswith("siglip") else False
    tokens = (
        tokenizer(text, padding=padding, truncation=True, max_length=length, return_tensors="pt")["input_ids"]
        for text in texts
    )
    return torch.cat([model.get_text_features(input_ids=ids).pooler_output for ids in tokens]).numpy()
