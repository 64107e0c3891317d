"""The result of a run on recordings, as the terminal shows it."""

from pathlib import Path

from cocon.text.words import counted
from cocon.timelines.classifier.files import EVALUATION
from cocon.timelines.evaluation.result import Unmeasured, read_evaluation
from cocon.timelines.evaluation.summary import figures_table, format_evaluation
from cocon.timelines.motifs.result import current_motifs, format_motifs


def format_results(results: Path) -> str:
    """Return the tables of the motifs in a data set's folder of results, or else those of its timelines."""
    if motifs := current_motifs(results):
        return format_motifs(motifs)
    return format_evaluation(read_evaluation(results / "events" / EVALUATION))


def format_headline(results: Path) -> str:
    """Return the first two figures of the timelines in a folder of results, or "" if it has motifs."""
    if current_motifs(results):
        return ""
    evaluation = read_evaluation(results / "events" / EVALUATION)
    if isinstance(evaluation, Unmeasured):
        return "no accuracy yet"
    headings, cells = figures_table({"": evaluation.delivered.figures})
    figures = ", ".join(f"{heading} {cell}" for heading, cell in zip(headings[1:3], cells[1:3], strict=True))
    events = counted(sum(row.events for row in evaluation.delivered.figures.classes), "event")
    recordings = counted(len(evaluation.timelines), "recording")
    if evaluation.held_out != "test":
        return f"{figures}, cross-validated on {events} of {recordings}"
    if evaluation.shared_recordings:
        return f"{figures}, on {events} in held-out time of {recordings}"
    return f"{figures}, on {events} of {counted(len(evaluation.timelines), 'test recording')}"
