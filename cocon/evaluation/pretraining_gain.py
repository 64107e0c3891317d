"""What pretraining adds to the whole model, compared with the same views and untrained encoders."""

from collections.abc import Mapping, Sequence

from cocon.evaluation.accuracy_table import AccuracyTable
from cocon.evaluation.gate import ScoreFile
from cocon.evaluation.headline import Headline
from cocon.evaluation.intervals import Hits
from cocon.evaluation.metrics import Result, Task
from cocon.evaluation.paired import PairedDifference, compare, hits_of
from cocon.evaluation.scores import hits_in
from cocon.grouping import grouped
from cocon.registry.pretrainings import RANDOM
from cocon.registry.views import ENSEMBLE, PHOTOGRAPH
from cocon.text.words import per_cent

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


def gain_sentence(headline: Headline, gain: PairedDifference | None, *, brief: bool = False) -> str:
    """Return what pretraining gave to each encoder, and its ``gain`` for the model; "" if neither is known.

    A ``brief`` one has no interval, and only the encoder of rgb or the first: the best would flatter it.
    """
    views = sorted(headline.gains, key=lambda view: view != PHOTOGRAPH)
    changes = [
        f"of {view} alone from {' to '.join(map(per_cent, headline.gains[view]))} %"
        for view in (views[:1] if brief else views)
    ]
    clauses = [f"took the accuracy {', '.join(changes)}"] if changes else []
    if gain:
        interval = "" if brief else f" (paired 95 % interval {100 * gain.low:+.1f} to {100 * gain.high:+.1f})"
        verdict = "" if gain.clear or not gain.difference else ", which may be chance"
        clauses.append(f"changed the whole model by {100 * gain.difference:+.1f} points{interval}{verdict}")
    training = "Pretraining" if headline.table.has_encoders else "Distillation"
    return f"{training}, which needs no labels, {', and '.join(clauses)}." if clauses else ""


def hits_of_rows(rows: Sequence[Result], scores: Mapping[Task, ScoreFile]) -> Hits:
    """Read the hits behind some rows of one encoder; raises DatasetError if a file is missing or damaged."""
    repetitions = {}
    for row in rows:
        arrays = scores[row.task].read()
        repetitions[row.task.seed, row.task.split] = (arrays["ids"].tolist(), hits_in(arrays))
    return hits_of(repetitions)
