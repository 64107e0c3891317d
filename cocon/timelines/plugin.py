"""Adds timelines to the tables of the pipeline, which knows them in no other way.

Every process imports this module, so it only names the code.
"""

from cocon.registry.commands import COMMANDS, Command

COMMANDS["instants"] = Command("cocon.timelines.commands.instants")
COMMANDS["motifs"] = Command("cocon.timelines.commands.motifs")
COMMANDS["events"] = Command(
    "cocon.timelines.commands.events",
    slow_imports=("sklearn.model_selection",),
    followed_by=("segmentation", "model", "report"),
)
COMMANDS["segmentation"] = Command(
    "cocon.timelines.commands.segmentation",
    slow_imports=("sklearn.model_selection", "cocon.timelines.evaluation.probe"),
)
