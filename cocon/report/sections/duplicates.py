"""Test videos that are copies of training videos or show the same scene, side by side with these."""

from cocon.evaluation.audit import MOST_SCENES
from cocon.report.inputs import Inputs, Missing, Values

_PICTURED = 6
_LISTED = 500


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return the duplicate pairs of all splits in ``audit.json``; nothing for results without an audit."""
    if (audit := inputs.audit()) is None:
        return {}
    copies: dict[str, str] = {}
    suspects: dict[str, str] = {}
    scenes: dict[str, str] = {}
    for duplicates in audit.duplicates.values():
        copies.update(duplicates.copies)
        suspects.update(duplicates.same_scene)
        for video, other in duplicates.same_scene.items():
            if video in duplicates.confirmed:
                scenes[video] = other
    colours = {video: other for video, other in suspects.items() if video not in scenes}
    kinds = {"copies": [*copies.items()], "same_scene": [*scenes.items()], "colours": [*colours.items()]}
    films = {}
    pictured_pairs = [pair for pairs in kinds.values() for pair in pairs[:_PICTURED]]
    for video in dict.fromkeys(video for pair in pictured_pairs for video in pair):
        with missing.on_failure(f"The video {video} cannot be shown"):
            films[video] = inputs.filmstrip(video)
    return {"kinds": kinds, "films": films, "pictured": _PICTURED, "listed": _LISTED, "sample": MOST_SCENES}
