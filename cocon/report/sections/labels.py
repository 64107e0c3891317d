"""What to do next about the labels: those that are likely wrong, and what more of them would give."""

from cocon.report.inputs import Inputs, Missing, Values

_PICTURED = 12
_LISTED = 500
_WORTHWHILE = 0.02  # gain in accuracy from half of the labelled videos, or fewer, to all
_FEWEST_FOR_PLATEAU = 50  # videos; with fewer, a single one moves an accuracy by more than _WORTHWHILE
_SETTLED = 0.9  # agreement of the predictions from half of the labelled videos, or fewer, with those from all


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
    half = next((point for point in reversed(curve) if 2 * point.videos <= curve[-1].videos), None)
    worthwhile = 1 - _SETTLED if half and half.on == "unlabelled" else _WORTHWHILE
    if not curve:
        missing.append("The training videos belong to too few groups for cross-validation.")
    return {
        "audit": audit,
        "films": films,
        "pictured": _PICTURED,
        "listed": _LISTED,
        "half": half,
        "too_few": bool(curve) and curve[-1].videos < _FEWEST_FOR_PLATEAU,
        "rising": half is not None and curve[-1].accuracy - half.accuracy >= worthwhile,
    }
