"""The result of a run on recordings, as the terminal shows it."""

from pathlib import Path

from cocon.timelines.classifier.files import EVALUATION
from cocon.timelines.evaluation.result import read_evaluation
from cocon.timelines.evaluation.summary import format_evaluation
from cocon.timelines.motifs.result import current_motifs, format_motifs


def format_results(results: Path) -> str:
    """Return the tables of the motifs in a data set's folder of results, or else those of its timelines."""
    if motifs := current_motifs(results):
        return format_motifs(motifs)
    return format_evaluation(read_evaluation(results / "events" / EVALUATION))
