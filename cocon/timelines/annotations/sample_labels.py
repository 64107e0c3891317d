"""Reads events from the file of a sensor or a tracker that has a label in every row."""

from itertools import pairwise

import numpy as np

from cocon.own.tables.columns import named, to_type
from cocon.own.tables.label_columns import LABEL_NAMES, label_columns
from cocon.signals.clock import SignalFile
from cocon.text.words import listed
from cocon.timelines.annotations.annotation import NONE, Annotation, Context, Export, NoAnnotationsError

_NO_LABEL = ("", "-", "none", "background", "nan", "na", "null")
_OFF = (*_NO_LABEL, "0", "false", "no")
_ON = ("1", "true", "yes", "x")
#: A label does not last across a pause of more than so many seconds, and so many sampling intervals.
_PAUSE_SECONDS = 1.0
_PAUSE_STEPS = 3


def read_sample_labels(file: SignalFile, context: Context) -> Export:
    """Return the runs of equal labels in a file, on its own clock.

    A column of 0 and 1 marks the class that it is named after, unless it has a name such as ``label``.

    Raises:
        NoAnnotationsError: the file has no column of labels, or that is empty.
    """
    place = str(file.path)
    changes_by_column = file.outline.details.labels
    chosen = label_columns(file, context.columns)
    if not any(cell for column in chosen for _, cell in changes_by_column[column]):
        options = to_type("label", *list(changes_by_column)[-3:] or ["NAME"])
        raise NoAnnotationsError(f"{place} has no labels", f"name the columns that have them: {options}")
    export = Export("samples with labels", place, notes=[f"{listed(chosen)} is read as label"])
    export.named |= named(chosen, context.columns.label).keys()
    recording = context.names.find(str(file.path.absolute()), place)
    export.watched[recording] = place

    times_M = file.times()
    interval = 1 / file.usual_rate
    after_pause = np.flatnonzero(np.diff(times_M) > max(_PAUSE_SECONDS, _PAUSE_STEPS * interval)) + 1
    ends_M = times_M.copy()
    ends_M[after_pause] = times_M[after_pause - 1] + interval
    spans = [(ends_M[sample], times_M[sample], "") for sample in after_pause]
    for column in chosen:
        runs = _labelled_runs(column, changes_by_column[column])
        for (first, label), (stop, _) in pairwise([*runs, (file.outline.samples, NONE)]):
            cuts = [first, *after_pause[(first < after_pause) & (after_pause < stop)], stop]
            spans += [(times_M[begin], ends_M[until], label) for begin, until in pairwise(cuts)]
    for start, end, label in spans:
        if label != NONE and end > max(start, 0):
            export.add(Annotation(recording, float(start), float(end), label, place), typed=True)
    return export


def _labelled_runs(column: str, changes: list[tuple[int, str]]) -> list[tuple[int, str]]:
    """Return the sample at which each run begins, and its class or :data:`NONE`."""
    changes = [(sample, cell.removesuffix(".0")) for sample, cell in changes]
    is_switch = all(cell.lower() in (*_OFF, *_ON) for _, cell in changes)
    if is_switch and not named([column], LABEL_NAMES):
        return [(sample, column if cell.lower() in _ON else NONE) for sample, cell in changes]
    return [(sample, NONE if cell.lower() in _NO_LABEL else cell) for sample, cell in changes]
