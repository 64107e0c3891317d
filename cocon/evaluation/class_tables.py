"""The tables and sentences on classes and thresholds, which terminal, report and model card share."""

from collections.abc import Iterator

from cocon.evaluation.by_class import ByClass, ClassCounts
from cocon.evaluation.intervals import wilson_interval
from cocon.text.terminal import printable
from cocon.text.words import listed, per_cent

#: A class is seldom found if its recall is at most this.
_SELDOM = 0.5
#: Its clips must also rule out this recall, which a single miss does not.
_OFTEN = 0.75
#: A warning names this many classes.
_NAMED = 5
#: What a reader must know about the :func:`threshold_table`.
THRESHOLD_NOTE = (
    'With `cocon predict ... --threshold N`, a lower score means "none of the classes". The table counts '
    "test clips, which all show known classes. A threshold is no guarantee: an unknown action that "
    "resembles a class gets a high score too."
)


def class_table(result: ByClass) -> list[list[str]]:
    """Return the headings, and a row for each class, the worst first."""
    rows = [["class", "clips", "recall %", "precision %"]]
    for counts in result.classes:
        shares = [per_cent(share, "-") for share in (counts.recall, counts.precision)]
        rows.append([printable(counts.name), f"{counts.clips:,}", *shares])
    return rows


def class_warnings(result: ByClass) -> Iterator[str]:
    """Yield a sentence on the classes that are seldom found, and one on those that cannot be judged."""
    seldom = [
        f"'{counts.name}' ({counts.found:,} of {counts.clips:,})"
        for counts in result.classes
        if is_seldom_found(counts)
    ]
    if seldom:
        verb = "is" if len(seldom) == 1 else "are"
        yield printable(
            f"{listed(seldom, _NAMED, quoted=False)} {verb} seldom found. Add such clips from other persons "
            "or places, or merge classes that look alike."
        )
    if unjudged := [counts.name for counts in result.classes if not counts.clips]:
        yield printable(
            f"It is unknown how often the model finds {listed(unjudged, _NAMED)}, for lack of test clips. "
            "Add such clips from another person or place."
        )


def is_seldom_found(counts: ClassCounts) -> bool:
    """Return whether a class misses half of its clips or more, and chance does not explain that."""
    if counts.recall is None or counts.recall > _SELDOM:
        return False
    _, highest = wilson_interval(counts.found, counts.clips)
    return highest < _OFTEN


def threshold_table(result: ByClass) -> list[list[str]]:
    """Return the headings, and a row for each threshold. There must be thresholds."""
    headings = ["threshold", "refused", "top-1 of the rest %"]
    if result.thresholds[0].mean_recall is not None:
        headings.append("mean recall %")
    for event in result.thresholds[0].events:
        name = printable(event.name)
        headings += [f"{name}: found", f"{name}: false alarms"]
    rows = [headings]
    for counts in result.thresholds:
        rest = counts.clips - counts.refused
        accuracy = per_cent(counts.right / rest) if rest else "-"
        row = [str(counts.threshold or "none"), f"{counts.refused:,} of {counts.clips:,}", accuracy]
        if counts.mean_recall is not None:
            row.append(per_cent(counts.mean_recall, "-"))
        for event in counts.events:
            row.append(f"{event.found:,} of {event.clips:,}")
            row.append(f"{event.false_alarms:,} of {counts.clips - event.clips:,}")
        rows.append(row)
    return rows
