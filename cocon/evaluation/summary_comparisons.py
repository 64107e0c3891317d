"""Adds to a summary what its pretraining gives over CPC, and over another run on the same videos."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from cocon.datasets.manifest import TEST, Video
from cocon.evaluation.comparison import Encoders, compare_encoders
from cocon.evaluation.gate import ScoreFile
from cocon.evaluation.metrics import Task
from cocon.evaluation.relations import agreement_on_classes
from cocon.evaluation.summary import Summary, read_summary
from cocon.features.clips.table import read_features
from cocon.grouping import grouped
from cocon.registry.pretrainings import CPC, RANDOM, STAGE1, main_of
from cocon.registry.views import view_named


def with_comparisons(
    summary: Summary,
    scores: Mapping[Task, ScoreFile],
    videos: Sequence[Video],
    features: Path | None,
    beside: Path | None,
) -> Summary:
    """Return the summary with its ``agreements`` and ``comparisons``.

    Args:
        summary: its rows.
        scores: the ``.npz`` file of each row.
        videos: the manifest.
        features: the folder with ``<pretraining>/<view>.h5``; None: the agreements stay unknown.
        beside: the summary of the other run, which need not exist.

    Raises:
        DatasetError: that summary or a file of features is damaged.
    """
    if not summary.results:
        return summary
    if features:
        summary = replace(summary, agreements=_agreements(summary, videos, features))
    groups = {video.id: video.group for video in videos}
    ours = _encoders(summary, scores)
    comparisons = []
    if ours.pretraining not in (RANDOM, STAGE1, CPC):
        comparisons.append(compare_encoders(ours, _encoders(summary, scores, CPC), groups))
    if beside and beside.is_file() and (other := read_summary(beside)).results:
        their_scores = {
            row.task: other.gate.scores(scores_in(beside.parent, row.task), row.task.split)
            for row in other.results
        }
        comparison = compare_encoders(ours, _encoders(other, their_scores), groups, beside.parent.name)
        untrained = compare_encoders(
            _encoders(summary, scores, RANDOM), _encoders(other, their_scores, RANDOM), groups
        ).accuracies
        if ours.pretraining != RANDOM and any(accuracy.paired.difference for accuracy in untrained):
            comparison = replace(comparison, untrained=untrained)
        comparisons.append(comparison)
    return replace(summary, comparisons=[comparison for comparison in comparisons if comparison.accuracies])


def _encoders(summary: Summary, scores: Mapping[Task, ScoreFile], pretraining: str = "") -> Encoders:
    """Return the results of a summary's pretraining, by default of the main one."""
    pretraining = pretraining or main_of(summary.pretrainings)
    return Encoders(pretraining, summary.reported, scores, summary.agreements.get(pretraining))


def scores_in(results: Path, task: Task) -> Path:
    """Return the scores of a row in a data set's folder, in which a split may have a subfolder."""
    name = Path("evaluation", task.pretraining, task.view, f"{task.protocol}_split{task.split}.npz")
    of_split = results / f"split{task.split}" / name
    return results / name if (results / name).exists() else of_split


def _agreements(summary: Summary, videos: Sequence[Video], folder: Path) -> dict[str, float]:
    """Measure the agreement of each pretraining's encoders, on the videos that any reported split tests."""
    splits = {row.task.split for row in summary.reported}
    left_out = {clip for ids in summary.left_out.values() for clip in ids}
    labels = {
        video.id: video.label
        for video in videos
        if video.label
        and video.id not in left_out
        and any(video.splits.get(split) == TEST for split in splits)
    }
    agreements = {}
    for pretraining, rows in grouped(summary.reported, lambda row: row.task.pretraining).items():
        views = dict.fromkeys(row.task.view for row in rows if view_named(row.task.view).is_encoded)
        files = [folder / pretraining / f"{view}.h5" for view in views]
        if all(file.is_file() for file in files):
            agreement = agreement_on_classes(map(read_features, files), labels)
            if agreement is not None:
                agreements[pretraining] = agreement
    return agreements
