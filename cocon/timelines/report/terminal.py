"""The result of a run on recordings, as the terminal shows it."""

from pathlib import Path

from cocon.text.words import counted
from cocon.timelines.classifier.files import EVALUATION
from cocon.timelines.evaluation.result import read_evaluation
from cocon.timelines.evaluation.summary import figures_table, format_evaluation, is_within_training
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
    headings, cells = figures_table({"": evaluation.delivered.figures})
    figures = ", ".join(f"{heading} {cell}" for heading, cell in zip(headings[1:3], cells[1:3], strict=True))
    events = counted(sum(row.events for row in evaluation.delivered.figures.classes), "event")
    if is_within_training(evaluation):
        recordings = counted(len(evaluation.timelines), "recording")
        return (
            f"not measured on new recordings; within the training data {figures}, on {events} of {recordings}"
        )
    return f"{figures}, on {events} of {counted(len(evaluation.timelines), 'test recording')}"
