"""Adds ``cocon suggest`` to the table of commands."""

from cocon.registry.commands import COMMANDS, DAILY_USE, Command

COMMANDS["suggest"] = Command(
    "cocon.labelling.commands.suggest",
    DAILY_USE,
    "choose the videos to label next, and write a page to label them",
)
