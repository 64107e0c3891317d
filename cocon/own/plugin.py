"""Adds a user's own data to the tables of the pipeline.

Every process imports this module, so it only names the code.
"""

from cocon.registry.commands import COMMANDS
from cocon.registry.forms import CLIPS, FORMS, Form

FORMS[CLIPS] = Form(
    listing="cocon.own.clips:list_clips",
    lists="cocon.own.workflow.lists:OwnLists",
    follower="cocon.own.workflow.own_folders:OwnFolders",
    relatives="cocon.own.split.seen:Relatives",
    corrections="cocon.own.corrections:CORRECTIONS",
)

COMMANDS["run"] = COMMANDS["run"]._replace(
    module="cocon.own.commands.run", summary="train on a folder of videos: writes a model and a report"
)
