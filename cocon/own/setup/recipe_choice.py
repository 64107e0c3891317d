"""The usual recipe of a new project, and the views and crops that suit a subject that is no person."""

from collections.abc import Sequence
from typing import Any

from cocon.config import merged
from cocon.config.schema import Config, Recipe
from cocon.config.usual_recipes import OF_MANY_CLIPS
from cocon.datasets.manifest import Video
from cocon.own.setup.subjects import short_side

PUBLISHED_MODELS = ("xclip", "mobilenet")
#: It joins them on a machine with a GPU. On a CPU it costs more than all other views together.
VIDEO_MODEL = "vjepa2"
#: The shorter side of the stored frame, px. An animal of a twentieth of its width is a dozen pixels long.
_SHORT_SIDE = 192

Choice = tuple[str, dict[str, Any]]
"""A reason in whole sentences, and the settings that follow from it."""


def without_persons(config: Config, name: str, recipe: str, videos: Sequence[Video]) -> Choice:
    """Adapt the views and crops of a recipe to videos whose subject is whatever moves.

    Args:
        config: the configuration.
        name: the name of the data set.
        recipe: the name of its recipe.
        videos: its videos, whose size limits that of the stored frames.
    """
    reason = "Without persons there is no pose, and what moves is the subject."
    usual = config.recipes[recipe]
    if not (views := [view for view in config.views if view != "pose"]):
        return reason, {}
    if usual.clip.framing == "whole" and usual.extraction.mask.backend != "motion":
        # Nothing is cropped, and flow shows what moves.
        return reason, {"datasets": {name: {"views": [view for view in views if view != "mask"] or views}}}
    keys: dict[str, Any] = {"extraction": {"mask": {"backend": "motion"}}}
    if recipe == OF_MANY_CLIPS:  # its crops and its pooling were only tried on persons
        keys["clip"] = {"framing": "centre", "pooling": "plain"}
    elif usual.clip.framing == "persons":
        keys = merged(keys, keys_of_crops(usual, videos, ("rgb", "flow", "mask")))
        keys["clip"] = {"framing": "mask"}
    return reason, {"datasets": {name: {"views": views}}, "recipes": {recipe: keys}}


def keys_of_crops(recipe: Recipe, videos: Sequence[Video], views: Sequence[str]) -> dict[str, Any]:
    """Return the changes of a recipe that store these views large enough to crop a small subject."""
    side = max(recipe.extraction.rgb.short_side, min(_SHORT_SIDE, short_side(videos)))
    extraction = {view: {"short_side": side} for view in views}
    extraction["flow"]["compute_short_side"] = side
    return {"extraction": extraction}
