"""Test videos that are copies of training videos or show the same scene, side by side with these."""

from cocon.evaluation.audit import MOST_SCENES
from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.pictures import filmstrip

_PICTURED = 6
_LISTED = 500


def section(inputs: Inputs, missing: Missing) -> Values:
    """The pairs of ``audit.json``, of all splits, each once; nothing for results without an audit."""
    if (audit := inputs.audit()) is None:
        return {}
    splits = audit.duplicates.values()
    copies = {video: other for found in splits for video, other in found.copies.items()}
    scenes = {v: other for found in splits for v, other in found.same_scene.items() if v in found.confirmed}
    colours = {v: other for found in splits for v, other in found.same_scene.items() if v not in scenes}
    kinds = {"copies": [*copies.items()], "same_scene": [*scenes.items()], "colours": [*colours.items()]}
    films = {}
    for video in {video: None for pairs in kinds.values() for pair in pairs[:_PICTURED] for video in pair}:
        with missing.on_failure(f"The video {video} cannot be shown"):
            films[video] = filmstrip(inputs.shards, video)
    return {"kinds": kinds, "films": films, "pictured": _PICTURED, "listed": _LISTED, "sample": MOST_SCENES}
