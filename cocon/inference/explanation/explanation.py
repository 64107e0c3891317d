"""What is known about the reasons for a label."""

import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon.errors import ConfigError
from cocon.inference.explanation.page import section_of, section_of_unreadable, write_page

PAGE = ".html"


class Moment(NamedTuple):
    """A part of a clip, in seconds of its file, and by how much the label's log-odds fall without it."""

    start: float
    end: float
    drop: float


@dataclass(frozen=True, eq=False)
class Explanation:
    """Why a video got one label.

    Attributes:
        video: its id.
        label: the label. If the video got none, it is the likeliest one, and ``remarks`` says so.
        score: the label's probability.
        runner_up: the next likeliest class; None for a model of several labels, whose rival is the threshold.
        lead: by how much the label is ahead of its rival, in the ``unit``.
        views: what each view adds to the lead; the sum is ``lead``. Empty for several fine-tuned networks.
        remarks: why the label may be wrong, and what is not explained.
        moments: the parts of the clip, in order.
        heat_map: by how much the label's log-odds fall if a cell of the picture is covered, (5, 5), from the
            top left. None if the clip cannot be covered.
        pictures: an RGB frame of each moment, without any black bars, which the cells divide evenly.
        threshold: the score that the label needs, if it has no runner-up.
        unit: "log-odds"; or "probability" for a mean of the views' probabilities, as in the paper's recipes.
    """

    video: str
    label: Any
    score: float
    runner_up: Any
    lead: float
    views: Mapping[str, float]
    remarks: Sequence[str] = ()
    moments: Sequence[Moment] = ()
    heat_map: np.ndarray | None = field(default=None, repr=False)
    pictures: Sequence[np.ndarray] = field(default=(), repr=False)
    threshold: float | None = None
    unit: str = "log-odds"


class Explanations(list[Explanation]):
    """An :class:`Explanation` for each label of each readable video, in order.

    Attributes:
        unreadable: by the id of each other video, the reason why it is blank or cannot be read.
    """

    def __init__(self, explanations: Iterable[Explanation] = ()) -> None:
        super().__init__(explanations)
        self.unreadable: dict[str, str] = {}

    def save(self, path: str | os.PathLike[str]) -> None:
        """Write the page of ``cocon predict --explain``. Raises ConfigError unless it is ``.html``."""
        path = Path(path)
        if path.suffix.lower() != PAGE:
            raise ConfigError(f"{path}: unknown format", f"use {PAGE}")
        sections = [section_of(explanation) for explanation in self]
        sections += [section_of_unreadable(video, reason) for video, reason in self.unreadable.items()]
        write_page(path, sections)
