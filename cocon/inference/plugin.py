"""Adds the commands that write and use a model to the table of commands."""

from cocon.registry.commands import COMMANDS, DAILY_USE, DATA_AND_HARDWARE, Command

COMMANDS["predict"] = Command(
    "cocon.inference.commands.predict", DAILY_USE, "label new videos; with --timeline, what happens when"
)
COMMANDS["adapt"] = Command(
    "cocon.inference.commands.adapt", DAILY_USE, "adapt a model to another camera or place, without labels"
)
COMMANDS["search"] = Command(
    "cocon.inference.commands.search", DAILY_USE, "find moments in videos by an example or a text"
)
COMMANDS["embed"] = Command(
    "cocon.inference.commands.embed", DATA_AND_HARDWARE, "compute embeddings of videos"
)
COMMANDS["model"] = Command(
    "cocon.inference.commands.model", DAILY_USE, "bundle a model with its networks, for another machine"
)
