"""Reads the results of a target for the table. A summary counts as an ablation of one seed."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from cocon.errors import DatasetError
from cocon.evaluation.ablation import AblationResult, accuracy_cells, read_ablation, read_hits, with_hits
from cocon.evaluation.paper import Setting
from cocon.evaluation.summary import read_summary
from cocon.evaluation.summary_comparisons import scores_in
from cocon.files.checked import read_object, reading


def read_input(path: Path, *, needs_hits: bool) -> AblationResult:
    """Read an ablation or a summary, whose hits lie in the folder beside it, or raise ``DatasetError``."""
    give = "give a summary.json, a paper.json or an ablation_<name>.json from the folder of a dataset"
    with reading(path, "file of results", DatasetError, missing=give, damaged=give):
        document = read_object(path)
        if "relations" in document:
            return read_ablation(path)
        if not document["rows"]:
            raise DatasetError(f"{path} has no accuracy of clips with one label each", "leave it out")
    summary = read_summary(path)
    cells = accuracy_cells(summary.reported, seen=())
    ablation = AblationResult(cells, [], [], [], summary.seen, summary.warnings, left_out=summary.left_out)
    if setting := summary.setting:
        origin = _origin(summary.results[0].task.dataset, setting, summary.checkpoints)
        ablation = replace(ablation, settings=origin, setting=setting.model_dump(mode="json"))
    if not needs_hits:
        return ablation
    rows = {scores_in(path.parent, row.task): row for row in summary.reported}
    hits, groups = read_hits(rows, {}, (), summary.gate)
    return with_hits(ablation, [hits.get((c.measure, c.pretraining, c.view)) for c in cells], groups)


def _origin(name: str, setting: Setting, checkpoints: Sequence[str]) -> dict[str, Any]:
    """Return a data set's settings as an ablation has them. Its name stands in for an unknown recipe."""
    source = name if setting.pretrained_on == setting.kind else setting.pretrained_on
    datasets = {source: {"kind": setting.pretrained_on, "recipe": name} | setting.source}
    classes = range(setting.other_classes)  # a title needs only their number
    tested = {"kind": setting.kind, "pretrain_on": source, "classes": classes, "checkpoints": checkpoints}
    datasets[name] = datasets.get(name, {}) | tested
    return {"ablations": {name: {"dataset": name}}, "datasets": datasets, "recipes": {"": setting}}
