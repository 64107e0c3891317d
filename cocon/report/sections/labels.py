"""What to do next about the labels: those that are likely wrong, and what more of them would give."""

from cocon.report.inputs import Inputs, Missing, Values

_PICTURED = 12
_LISTED = 500


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return the label issues and the learning curve of ``audit.json``, if it has them."""
    audit = inputs.audit()
    if audit is None or not audit.training_videos[1]:
        return {}
    films = {}
    for issue in audit.label_issues[:_PICTURED]:
        with missing.on_failure(f"The video {issue.video} cannot be shown"):
            films[issue.video] = inputs.filmstrip(issue.video)
    curve = audit.learning_curve
    if curve and inputs.summary.protocol:  # the model is fine-tuned, and no ridge regression
        curve = []
    return {
        "audit": audit,
        "films": films,
        "pictured": _PICTURED,
        "listed": _LISTED,
        "curve": curve,
    }
