"""What pretraining adds to the whole model, compared with the same views and untrained encoders."""

from collections.abc import Mapping, Sequence

from cocon.evaluation.accuracy_table import Accuracy, AccuracyTable, grouped
from cocon.evaluation.gate import ScoreFile
from cocon.evaluation.intervals import Hits
from cocon.evaluation.metrics import Result, Task
from cocon.evaluation.paired import PairedDifference, compare, hits_of
from cocon.evaluation.scores import hits_in
from cocon.registry.pretrainings import RANDOM
from cocon.registry.views import ENSEMBLE

Gains = dict[str, dict[str, PairedDifference]]
"""The gain of the ensemble of all views, by protocol and pretraining."""


def pretraining_gains(
    results: Sequence[Result], scores: Mapping[Task, ScoreFile], groups: Mapping[str, str]
) -> Gains:
    """Compare the cells of all views, or of the only one, with the untrained cell, on the same test videos.

    Args:
        results: the rows of a summary of clips. Protocols that lack the untrained cell are left out.
        scores: the ``.npz`` file of each row.
        groups: the group of each video id.

    Raises:
        DatasetError: a file of scores is missing or damaged.
    """
    gains: Gains = {}
    for protocol, rows in grouped(results, lambda row: row.task.protocol).items():
        cells_by_view = AccuracyTable(rows).cells
        view = ENSEMBLE if len(cells_by_view) > 1 else rows[0].task.view
        cells = cells_by_view.get(view, {})
        if RANDOM not in cells or len(cells) == 1:
            continue
        hits = {pretraining: hits_of_rows(cell.rows, scores) for pretraining, cell in cells.items()}
        untrained = hits.pop(RANDOM)
        gains[protocol] = {
            pretraining: compare(RANDOM, pretrained, untrained, groups, seed=0)
            for pretraining, pretrained in hits.items()
            if pretrained.keys() == untrained.keys()
        }
    return gains


def gain_sentence(pretrained: Accuracy, gain: PairedDifference, table: AccuracyTable) -> str:
    """Describe the gain of a model whose accuracy in a table is ``pretrained``."""
    untrained = pretrained.value - gain.difference
    cause = "Pretraining changes"
    if not table.has_encoders:
        baseline = "Without distillation, the model gives"
        cause = "Its distilled views change"
    elif table.only_view:
        baseline = f"With an untrained encoder, {table.only_view} gives"
    else:
        baseline = "With untrained encoders, all views give"
    interval = f"paired 95 % interval {100 * gain.low:+.1f} to {100 * gain.high:+.1f}"
    verdict = "" if gain.clear or not gain.difference else ", which may be chance"
    return (
        f"{baseline} {100 * untrained:.1f} % in top-1. "
        f"{cause} that by {100 * gain.difference:+.1f} points ({interval}){verdict}."
    )


def hits_of_rows(rows: Sequence[Result], scores: Mapping[Task, ScoreFile]) -> Hits:
    """Read the hits behind some rows of one encoder; raises DatasetError if a file is missing or damaged."""
    repetitions = {}
    for row in rows:
        arrays = scores[row.task].read()
        repetitions[row.task.seed, row.task.split] = (arrays["ids"].tolist(), hits_in(arrays))
    return hits_of(repetitions)
