"""The options with which the files of tracks and sensors were read, as shards, encoders and models hold them.

Up to 0.19.0 they were ``[roles, literal, region, corrects_skeletons]``. A project that was begun before
0.14.0 lacks the last, and the results of 0.9.0 have no options at all.
"""

from collections.abc import Mapping
from typing import Any


def upgraded_options(stored: Any) -> Any:
    """Return stored options without the two switches that kept former readers."""
    match stored:
        case [roles, bool(), *rest]:
            return [roles, *rest[:1]]
    return stored


def has_furniture(parameters: Mapping[str, Any]) -> bool:
    """Return whether the stored parameters of a view are those of NTU RGB+D, read with its furniture."""
    return "spine_shoulder" in _points_of_former_reader(parameters)


def has_unjoined_hands(parameters: Mapping[str, Any]) -> bool:
    """Return whether they are those of MediaPipe's pose and hands, each with a depth of its own."""
    if not {"pose_0", "left_hand_0"} <= _points_of_former_reader(parameters):
        return False
    _, dimensions = parameters["layout"]
    return bool(dimensions > 2)


def _points_of_former_reader(parameters: Mapping[str, Any]) -> set[str]:
    """Return the names of a view's points if its skeletons were read as by 0.13.0, and else none."""
    match parameters:
        case {"options": [_, bool()] | [_, bool(), _], "layout": [[*columns], _]}:
            return {point for _, point in columns}
    return set()
