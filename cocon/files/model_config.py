"""Refuses pretrained models by their ``config.json``, before their weights are downloaded or read."""

import importlib.util
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from cocon.errors import AssetError

READABLE = (
    "give an image encoder of transformers, such as a ViT, a ResNet or CLIP, or one of its video encoders "
    "V-JEPA 2, VideoMAE, TimeSformer, ViViT, VideoPrism and X-CLIP"
)
#: The architectures that turn a clip into tokens of space and time, by their ``model_type``.
VIDEO_ENCODERS = {
    "vjepa2": "vjepa2",
    "videomae": "videomae",
    "timesformer": "timesformer",
    "vivit": "vivit",
    "videoprism": "videoprism",
    "videoprism_vision_model": "videoprism",
}
#: Keys that only models of videos have, and keys that show a model to take pictures at all.
_OF_VIDEOS = {"num_frames", "frames_per_clip", "tubelet_size", "video_token_id", "video_token_index"}
_OF_PICTURES = {"vision_config", "image_size", "num_channels", "patch_size"}
#: The implementations that are part of torch. transformers downloads any other from the hub.
_BUILT_IN = ("eager", "sdpa", "flex_attention", "batched_mm", "grouped_mm")
#: These keys make transformers download kernels (for quantised models) or read further files.
_INDIRECT = ("quantization_config", "configuration_files", "transformers_weights")


def check_config(source: str, config: Mapping[str, Any]) -> None:
    """Raise AssetError if a model would fetch code, or is known not to encode images or clips as we need."""
    for keys, value in _leaves(config):
        if value and (_names_kernel(keys, value) or any(key in _INDIRECT for key in keys)):
            raise AssetError(
                f"config.json of the model {source} sets {'.'.join(keys)!r}, which can make transformers "
                "fetch code or read other files",
                "copy the model into a folder, remove that key, and give the folder",
            )
    kind = config.get("model_type")
    if kind == "timm_wrapper" or (kind is None and "architecture" in config):
        raise AssetError(f"the model {source} has the layout of timm, which is not supported", READABLE)
    if kind in ("siglip2", "siglip2_vision_model"):  # the models of one size have the type siglip
        raise AssetError(
            f"the model {source} takes patches of any number (NaFlex), not images",
            "give a SigLIP 2 of a fixed size, such as google/siglip2-base-patch16-224",
        )
    if kind in VIDEO_ENCODERS:
        if not _is_in_transformers(kind):
            raise AssetError(
                f"the model {source} ({kind}) needs a later transformers",
                "pip install --upgrade transformers",
            )
    elif "auto_map" in config and not _is_in_transformers(str(kind)):
        raise AssetError(f"transformers cannot load the model {source} without running its code", READABLE)
    elif kind != "xclip" and _OF_VIDEOS & config.keys():
        raise AssetError(
            f"the model {source} ({kind}) is a kind of video model that is not supported", READABLE
        )
    elif "vocab_size" in config and not _OF_PICTURES & config.keys():
        raise AssetError(f"the model {source} ({kind}) takes neither images nor videos", READABLE)


def _is_in_transformers(model_type: str) -> bool:
    """Return whether transformers has a folder for this type of model, without importing it and torch."""
    spec = importlib.util.find_spec("transformers")
    if not spec or not spec.origin:  # its absence has a message of its own
        return True
    folders = (Path(spec.origin).parent / "models").iterdir()
    name = model_type.replace("-", "_")
    return any(f"{name}_".startswith(f"{folder.name}_") for folder in folders)


def _names_kernel(keys: tuple[str, ...], value: Any) -> bool:
    """Return whether a configuration value selects an implementation that would be downloaded."""
    implementation_keys = [key for key in keys if "_implementation" in key]
    if not implementation_keys or not isinstance(value, str):
        return False
    # Private keys are left over from training, and transformers ignores them.
    if implementation_keys[0].startswith("_"):
        return "/" in value
    return value not in _BUILT_IN


def _leaves(value: Any, keys: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield every scalar of a JSON document, with the keys that lead to it."""
    if isinstance(value, Mapping):
        for key, child in value.items():
            yield from _leaves(child, (*keys, key))
    elif isinstance(value, list):
        for child in value:
            yield from _leaves(child, keys)
    else:
        yield keys, value
