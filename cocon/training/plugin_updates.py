"""Lets the loss terms of plugins update their teachers or prototypes after each step."""

from collections.abc import Iterable
from typing import Any

from cocon.losses.plugin import PluginTerm
from cocon.training.loop import Callback, Loop


class PluginUpdates(Callback):
    """Calls the method ``after_step`` of each term, with the same random numbers in all processes."""

    def __init__(self, terms: Iterable[PluginTerm]) -> None:
        self._terms = list(terms)

    def on_step_end(self, loop: Loop[Any]) -> None:
        """Update the terms, and tell them the finished share of all steps."""
        progress = (loop.global_step + 1) / (loop.epochs * loop.steps)
        for term in self._terms:
            loop.seed_globally("after step", term.part.name, loop.epoch, loop.step)
            term.after_step(progress)
