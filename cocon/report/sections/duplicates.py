"""Test videos that are copies of training videos or show the same scene, side by side with these."""

from cocon.evaluation.audit import MOST_SCENES, Duplicates
from cocon.report.inputs import Inputs, Missing, Values
from cocon.report.pictures import filmstrip

_PICTURED = 6
_LISTED = 500


def section(inputs: Inputs, missing: Missing) -> Values:
    """The pairs of ``audit.json``, of all splits, each once; nothing for results without an audit."""
    if (audit := inputs.audit()) is None:
        return {}
    found = Duplicates()
    for of_split in audit.duplicates.values():
        found = Duplicates(found.copies | of_split.copies, found.same_scene | of_split.same_scene)
    kinds = {"copies": list(found.copies.items()), "same_scene": list(found.same_scene.items())}
    films = {}
    for video in {video: None for pairs in kinds.values() for pair in pairs[:_PICTURED] for video in pair}:
        with missing.on_failure(f"The video {video} cannot be shown"):
            films[video] = filmstrip(inputs.shards, video)
    return {"kinds": kinds, "films": films, "pictured": _PICTURED, "listed": _LISTED, "sample": MOST_SCENES}
