"""Tells which classes are so brief that smoothing over time loses their events, or joins them."""

import numpy as np

from cocon.timelines.classifier import constants
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.intervals import holding, merged

#: Shorter unknown time lies within an excerpt, where the user could not tell a boundary.
_UNSURE_SECONDS = 2.0
#: Fewer boundaries do not tell how long the events of a class last.
_MIN_BOUNDARIES = 4


def brief_classes(data: Annotated) -> set[int]:
    """Return the indices of the classes whose events last, but only briefly.

    Excerpts cut most events off, so the mean duration is a class's time per pair of boundaries in them.
    """
    excerpts_X2 = merged(data.known_K2, _UNSURE_SECONDS)
    brief = set()
    for number, events_E2 in enumerate(data.events):
        boundaries = np.count_nonzero(holding(excerpts_X2, events_E2 + np.array([-1, 1]) * data.step) >= 0)
        if data.points[number] or boundaries < _MIN_BOUNDARIES:
            continue
        if np.diff(events_E2).sum() / (boundaries / 2) < constants.BRIEF_SECONDS:
            brief.add(number)
    return brief
