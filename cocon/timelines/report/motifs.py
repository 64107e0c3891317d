"""The motifs of recordings without labels: their figures, moving examples and timelines."""

from collections import Counter, defaultdict

from cocon.grouping import lists_by_key
from cocon.report.inputs import Inputs, Lead, Missing, Values
from cocon.timelines.motifs.result import NO_ACCURACY, Bout, Motif, Motifs, current_motifs
from cocon.timelines.report.animations import animate
from cocon.video import Span

#: The number of examples of each motif, and the least and the most seconds that one shows.
_EXAMPLES = 4
_SHORTEST = 1.0
_LONGEST = 3.0
#: The number of recordings whose timelines are drawn, and of those that are visible at first.
_DRAWN = 200
_OPEN = 12


def lead(inputs: Inputs) -> Lead | None:
    """Read the motifs, unless there are none or labels have replaced them."""
    if not (motifs := current_motifs(inputs.results)):
        return None
    return Lead(motifs, "recordings without labels", {"Recordings": inputs.count_files()}, accuracy=None)


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return the values of the template, or nothing for a data set without motifs."""
    motifs = inputs.lead and inputs.lead.result
    if not isinstance(motifs, Motifs):
        return {}
    return {
        "motifs": motifs,
        "no_accuracy": NO_ACCURACY,
        "examples": _animated_examples(inputs, motifs, missing),
        "timelines": _timelines(motifs)[:_DRAWN],
        "open": _OPEN,
    }


def choose_examples(motif: Motif) -> list[Bout]:
    """Return clear bouts of a motif. A recording gives a second one only after all have given one.

    Of many recordings, those with the best scores are not all taken, since they would flatter the motif.
    """
    turns: dict[int, list[Bout]] = defaultdict(list)
    taken: Counter[str] = Counter()
    for bout in sorted(motif.bouts, key=lambda bout: -bout.score):
        turns[taken[bout.recording]].append(bout)
        taken[bout.recording] += 1
    stride = max(1, len(taken) // (2 * _EXAMPLES))
    ranked = [bout for turn in turns.values() for bout in turn]
    return ranked[::stride][:_EXAMPLES]


def _animated_examples(inputs: Inputs, motifs: Motifs, missing: Missing) -> dict[str, list[Values]]:
    """Return the examples by the name of their motif. Each recording is read once."""
    chosen = ((motif.name, bout) for motif in motifs.motifs for bout in choose_examples(motif))
    wanted = lists_by_key((bout.recording, (name, bout)) for name, bout in chosen)
    examples: dict[str, list[Values]] = {name: [] for name in motifs.classes}
    for recording, bouts in sorted(wanted.items()):
        spans = [_shown_span(bout, motifs) for _, bout in bouts]
        with missing.on_failure(f"The examples from {recording} cannot be shown"):
            animations = animate(inputs, recording, spans)
            for (name, bout), span, animation in zip(bouts, spans, animations, strict=True):
                examples[name].append(
                    {"bout": bout, "seconds": span.end - span.start, "animation": animation}
                )
    return examples


def _shown_span(bout: Bout, motifs: Motifs) -> Span:
    """Return the middle of a long bout, or a short one with some of the recorded time around it."""
    middle = (bout.start + bout.end) / 2
    seconds = min(max(bout.end - bout.start, _SHORTEST), _LONGEST)
    start, end = next(span for span in motifs.recorded[bout.recording] if middle <= span[1])
    return Span(max(start, middle - seconds / 2), min(end, middle + seconds / 2))


def _timelines(motifs: Motifs) -> list[Values]:
    """Return each recording with one SVG path for each of its motifs; x is in seconds."""
    paths: dict[str, dict[int, str]] = defaultdict(lambda: defaultdict(str))
    for number, motif in enumerate(motifs.motifs):
        for bout in motif.bouts:
            paths[bout.recording][number] += f"M{bout.start:.2f} 0H{bout.end:.2f}"
    return [
        {"recording": recording, "end": spans[-1][1], "paths": paths[recording]}
        for recording, spans in motifs.recorded.items()
    ]
