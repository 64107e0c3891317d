"""The result of clips that may have several labels."""

from cocon.report.inputs import Inputs, Lead, Missing, Values


def lead(inputs: Inputs) -> Lead | None:
    """Put the result in the place of the accuracy, if ``summary.json`` has one."""
    result = inputs.summary.multi_label
    if result is None:
        return None
    counts = {"Clips": len(inputs.videos), "Labels": len(result.metrics.classes)}
    return Lead(result, f"{len(inputs.videos):,} clips that may have several labels", counts, accuracy=None)


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return the values of the template, or nothing if each clip has one class."""
    result = inputs.summary.multi_label
    return {"result": result, "warnings": inputs.summary.warnings} if result else {}
