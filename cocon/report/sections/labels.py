"""What to do next about the labels: those that are likely wrong, and what more of them would give."""

from collections import Counter

from cocon.datasets.manifest import TRAIN
from cocon.report.inputs import Inputs, Missing, Values

_PICTURED = 12
_LISTED = 500
#: That no error was found says nothing unless most training videos are in classes of this size.
_FEWEST = 5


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
    sizes = Counter(v.label for v in inputs.videos.values() if v.label and TRAIN in v.splits.values())
    return {
        "too_few": 2 * sum(size for size in sizes.values() if size >= _FEWEST) < sizes.total(),
        "fewest": _FEWEST,
        "audit": audit,
        "films": films,
        "pictured": _PICTURED,
        "listed": _LISTED,
        "curve": curve,
    }
