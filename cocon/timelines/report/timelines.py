"""Timelines of held-out recordings: their figures, truth above prediction, and the worst mistakes."""

from collections.abc import Iterable

from cocon.datasets.chunks import range_id
from cocon.registry.report_sections import ReportSection
from cocon.report.inputs import Inputs, Lead, Missing, Values
from cocon.timelines.classifier.files import EVALUATION
from cocon.timelines.evaluation import summary
from cocon.timelines.evaluation.metrics import Figures
from cocon.timelines.evaluation.result import (
    Agreement,
    Evaluation,
    Interval,
    Timeline,
    Unmeasured,
    read_evaluation,
)
from cocon.video import Span

#: recordings that are drawn, and those of them that are open at first
_DRAWN = 200
_OPEN = 12
#: width of a drawing, in its own units; an event is at least two wide
_WIDTH = 1000
#: s around a mistake that its pictures show
_MARGIN = 0.3


def lead(inputs: Inputs) -> Lead | None:
    """Read the evaluation of timelines, if the results have one."""
    path = inputs.results / "events" / EVALUATION
    if not path.exists():
        return None
    evaluation = read_evaluation(path)
    if inputs.settings.recipe.evaluation.of_clips:
        accuracy = ReportSection("clips", "The marked ranges as clips", "Clips")
    else:
        accuracy = ReportSection("probes", "What each view and the pretraining add", "Probes")
    counts = {"Recordings": inputs.count_files(), "Classes": len(evaluation.classes)}
    return Lead(evaluation, "untrimmed recordings", counts, accuracy)


def section(inputs: Inputs, missing: Missing) -> Values:
    """Return the values of the template, or nothing for a data set without events."""
    evaluation = inputs.lead and inputs.lead.result
    if isinstance(evaluation, Unmeasured):
        return {"no_accuracy": evaluation.no_accuracy, **_observers(evaluation.agreement)}
    if not isinstance(evaluation, Evaluation):
        return {}
    films = []
    for mistake in evaluation.mistakes:
        video = range_id(mistake.recording, Span(max(0, mistake.start - _MARGIN), mistake.end + _MARGIN))
        pictures = []
        with missing.on_failure(f"The video {video} cannot be shown"):
            pictures = inputs.filmstrip(video)
        films.append((mistake, video, pictures))
    return {
        "evaluation": evaluation,
        "no_accuracy": "",
        "held_out": summary.held_out_in_words(evaluation),
        "caveat": summary.caveat(evaluation),
        "overview": summary.overview(evaluation),
        "sources": summary.sources_in_words(evaluation),
        "baseline": summary.baseline(evaluation),
        "legend": sorted(enumerate(evaluation.classes), key=lambda pair: summary.natural(pair[1])),
        "by_class": summary.class_tables(evaluation.delivered.figures),
        **_observers(evaluation.agreement, evaluation.delivered.figures),
        "strict_f1": summary.strict_f1(evaluation.delivered.figures),
        "drawings": [_drawing(timeline) for timeline in evaluation.timelines[:_DRAWN]],
        "open": _OPEN,
        "films": films,
    }


def _observers(agreement: Agreement | None, model: Figures | None = None) -> Values:
    """Return the sentence and the table on how well the observers agree, if there are several."""
    return {
        "observers": agreement and summary.agreement_in_words(agreement),
        "agreement": agreement and summary.agreement_table(agreement, model),
    }


def _drawing(timeline: Timeline) -> Values:
    """Return the bars of one recording's true and predicted events."""
    start = timeline.known[0][0]
    end = timeline.known[-1][1]
    lane_of = _lanes([timeline.true, timeline.found])

    def bars(intervals: Iterable[Interval]) -> list[Values]:
        return [
            {
                "x": _WIDTH * (max(first, start) - start) / (end - start),
                "width": max(2, _WIDTH * (min(last, end) - max(first, start)) / (end - start)),
                "lane": lane_of.get(number, 0),
                "number": number,
                "times": f"{first:.2f} to {last:.2f} s" if last > first else f"at {first:.2f} s",
            }
            for first, last, number in intervals
        ]

    return {
        "recording": timeline.recording,
        "start": start,
        "end": end,
        "lanes": 1 + max(lane_of.values(), default=0),
        "known": bars((*span, 0) for span in timeline.known),
        "rows": {"truth": bars(timeline.true), "predicted": bars(timeline.found)},
    }


def _lanes(rows: Iterable[Iterable[Interval]]) -> dict[int, int]:
    """Return a lane for each class number; classes share one unless their events overlap."""
    clashes: dict[int, set[int]] = {}
    for intervals in rows:
        ends: dict[int, float] = {}
        for start, end, number in intervals:
            clashes.setdefault(number, set()).update(
                other for other, until in ends.items() if until - start > 0.05
            )
            ends[number] = end
    lane_of: dict[int, int] = {}
    for number in sorted(clashes):
        taken = {
            lane for other, lane in lane_of.items() if other in clashes[number] or number in clashes[other]
        }
        lane_of[number] = min(set(range(len(taken) + 1)) - taken)
    return lane_of
