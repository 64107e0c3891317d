"""Recall and precision of each class, and what a threshold on the score would refuse."""

from cocon.evaluation.class_tables import THRESHOLD_NOTE, class_table, threshold_table
from cocon.report.inputs import Inputs, Missing, Values


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return both tables, if ``summary.json`` has them for the pretraining that is shown."""
    summary = inputs.summary
    if not summary.by_class or not summary.is_main(inputs.pretraining):
        return {}
    return {
        "classes": class_table(summary.by_class),
        "thresholds": threshold_table(summary.by_class),
        "threshold_note": THRESHOLD_NOTE,
    }
