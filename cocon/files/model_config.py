"""Refuses pretrained models by their ``config.json``, before their weights are downloaded or read."""

from collections.abc import Iterator, Mapping
from typing import Any

from cocon.errors import AssetError

IMAGE_ENCODERS = "give an image encoder of transformers, such as a ViT, a ResNet or CLIP, or X-CLIP"
#: The implementations that are part of torch. transformers downloads any other from the hub.
_BUILT_IN = ("eager", "sdpa", "flex_attention", "batched_mm", "grouped_mm")
#: These keys make transformers download kernels (for quantised models) or read further files.
_INDIRECT = ("quantization_config", "configuration_files", "transformers_weights")


def check_config(source: str, config: Mapping[str, Any]) -> None:
    """Raise AssetError if a model would fetch code, or is known not to encode single images."""
    for keys, value in _leaves(config):
        if value and (_names_kernel(keys, value) or any(key in _INDIRECT for key in keys)):
            raise AssetError(
                f"config.json of the model {source} sets {'.'.join(keys)!r}, which can make transformers "
                "fetch code or read other files",
                "copy the model into a folder, remove that key, and give the folder",
            )
    kind = config.get("model_type")
    if kind == "timm_wrapper" or (kind is None and "architecture" in config):
        raise AssetError(f"the model {source} has the layout of timm, which is not read", IMAGE_ENCODERS)
    if kind in ("siglip2", "siglip2_vision_model"):  # the models of one size have the type siglip
        raise AssetError(
            f"the model {source} takes patches of any number (NaFlex), not images",
            "give a SigLIP 2 of a fixed size, such as google/siglip2-base-patch16-224",
        )
    if "vision_config" not in config and {"num_frames", "frames_per_clip"} & config.keys():
        raise AssetError(f"the model {source} ({kind}) is not an image encoder", IMAGE_ENCODERS)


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
