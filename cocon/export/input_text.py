"""Tells how to prepare the input of an exported network, for those who run it without CoCon."""

from cocon.export.config import NAME, EncoderConfig
from cocon.registry.views import FLOW_ZERO, view_named

_VALUES = {
    "photograph": "red, green and blue from 0 to 255",
    "vectors": "the motion {span} to the right and downwards, as {zero} + 127 * px / {bound}, from 1 to 255",
    "silhouette": "0 on the background and up to 255 on the subject",
    "heatmaps": "a heatmap from 0 to 255 for each of COCO's keypoints",
    "grey": "the pictures of its plugin, from 0 to 255",
}
_CROPS = {
    "centre": "Scale the shorter side to {short_side} px, and cut {crop} x {crop} px from the middle.",
    "whole": "Scale the whole frame to {crop} x {crop} px.",
    "persons": "Cut one square around the persons of the whole clip, and scale it to {crop} x {crop} px.",
    "mask": "Cut one square around the subject of the whole clip, and scale it to {crop} x {crop} px.",
}


def input_shape(config: EncoderConfig, view: str) -> tuple[int, ...]:
    """Return the shape (N, C, K, H, W) of one clip of a view: N blocks of K frames."""
    crop = config.clip.crop_of(view_named(view).like)
    return config.clip.blocks, view_named(view).channels, config.clip.frames_per_block, crop, crop


def frame_rate(config: EncoderConfig) -> str:
    """Return which frames of a video a clip has, such as "one in 3 frames"."""
    stride = config.clip.stride
    if fps := next(iter(config.views.values())).extraction.get("fps"):
        return f"{fps / stride:g} frames a second"
    return "every frame" if stride == 1 else f"one in {stride} frames"


def describe_input(config: EncoderConfig, view: str) -> str:
    """Return sentences on the shape, values, frames and crop of a view's input; the view has pictures."""
    shape = input_shape(config, view)
    extraction = config.views[view].extraction
    short_side = extraction["short_side"]
    reference_fps = extraction.get("reference_fps")
    span = f"in 1/{reference_fps:g} s" if reference_fps else "until the video's next frame"
    values = _VALUES[view_named(view).content].format(
        span=span, zero=FLOW_ZERO, bound=extraction.get("bound")
    )
    crop = _CROPS[config.clip.framing].format(short_side=short_side, crop=shape[-1])
    made = ""
    if view_named(view).content != "photograph":
        backend = extraction.get("backend", "its extractor")
        made = f" The view was made by {backend}, at a shorter side of {short_side} px; {NAME} has the rest."
    return (
        f"The input is uint8 (B, {', '.join(map(str, shape))}): clips, blocks, channels, frames of a block, "
        f"height, width. Its channels are {values}. Take {frame_rate(config)} of the video; the blocks "
        f"follow each other. {crop}{made}"
    )
