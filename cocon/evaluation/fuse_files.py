"""Fuses the stored scores or features of several views, and writes the result of their ensemble."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from cocon.classifiers.clips.direction import oriented
from cocon.classifiers.clips.self_training import unlabelled_ids
from cocon.classifiers.clips.training_set import TrainingSet, training_weights
from cocon.classifiers.costs import ALL_VIEWS, DELIVERED, UNTAUGHT
from cocon.datasets.few_labels import with_labels
from cocon.datasets.manifest import dataset_name, read_manifest
from cocon.errors import ConfigError
from cocon.evaluation.ensemble import best_views, fuse_probabilities, fusion_of, view_weights
from cocon.evaluation.fusion import fuse_cheapest, fuse_weighted, read_teachers, scores_of, tradeoff_of
from cocon.evaluation.metrics import Task, Tradeoff
from cocon.evaluation.multi_label import LabelScores
from cocon.evaluation.scores import ClassScores, Scores, groups_of, read_scores, write_result
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import check_view, pretraining_of, read_views
from cocon.registry.pretrainings import RANDOM
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import ENSEMBLE_UNTRAINED, TAUGHT_VIEWS, view_named


@dataclass(frozen=True)
class EnsembleJob:
    """The evaluation of one ensemble. Only a fusion of features reads the last five attributes.

    Attributes:
        inputs: the file of each view's features or scores.
        protocol: the protocol whose results are fused.
        output: the file of the metrics. The scores are written beside it.
        settings: the weights of the views, and how they are fused.
        view: the name of the ensemble.
        manifest: the table of the videos.
        split: the name of the split.
        name: the name of the row, if it is not the protocol's.
        seed: the seed of the encoders.
        teachers: the feature file of each further view that helps to give the pseudo-labels. An ensemble
            without encoders is also compared with all views.
    """

    inputs: dict[str, Path]
    protocol: str
    output: Path
    settings: EnsembleSettings
    view: str
    manifest: Path | None
    split: str | None
    name: str
    seed: int
    teachers: dict[str, Path] = field(default_factory=dict)


def evaluate_ensemble(job: EnsembleJob) -> None:
    """Write the metrics and the fused scores. Raises CoConError if the files do not belong together."""
    frozen = {view: 1.0 for view in job.inputs if view_named(view).is_frozen}
    weights = view_weights(job.inputs, frozen | job.settings.ensemble)
    if job.settings.multi_label or PROTOCOLS[job.protocol].fuses_features(job.settings.ensemble_views):
        _fuse_features(job, weights)
    else:
        _fuse_scores(job, weights)


def _fuse_scores(job: EnsembleJob, weights: dict[str, float]) -> None:
    """Average the class probabilities of the views, and write the result."""
    scores = {view: ClassScores.load(path) for view, path in job.inputs.items()}
    pretraining = pretraining_of({view: view_scores.task.pretraining for view, view_scores in scores.items()})
    for view, view_scores in scores.items():
        check_view(view, view_scores.task.view)
        if view_named(view).is_frozen:
            scores[view] = replace(view_scores, task=replace(view_scores.task, pretraining=pretraining))
    fused = fuse_probabilities(scores, weights, geometric=PROTOCOLS[job.protocol].geometric)
    task = replace(fused.task, view=job.view)
    groups: dict[str, str] = {}
    for path in job.inputs.values():
        groups |= groups_of(read_scores(path), groups)
    write_result(replace(fused, task=task), job.output, groups, weights)


def _fuse_features(job: EnsembleJob, weights: dict[str, float]) -> None:
    """Run the protocol on the joined features of the views, and write the result."""
    protocol = job.protocol
    settings = job.settings
    if job.manifest is None or job.split is None:
        raise ConfigError(f"the ensemble of {protocol} needs the labels", "give --manifest and --split")
    tables, _ = read_views(job.inputs, job.manifest, job.split)
    pretraining = pretraining_of({view: table.pretraining for view, table in tables.items()})
    if job.view == ENSEMBLE_UNTRAINED:  # it may have no encoder, whose features would say so
        pretraining = RANDOM
    section = settings.of(protocol)
    task = Task(dataset_name(job.manifest), pretraining, job.view, job.name or protocol, job.split, job.seed)
    videos, split = with_labels(read_manifest(job.manifest), job.split, settings.labels, job.seed)
    tables = oriented(tables, videos, job.split)
    if settings.multi_label:
        LabelScores.of_split(task, tables, videos).save(job.output)
        return
    if protocol == "linear_last":
        tables = {view: table.of_last_stage() for view, table in tables.items()}
    method = settings.ensemble_views
    groups = {video.id: video.group for video in videos}
    unlabelled = unlabelled_ids(videos, job.split) if settings.self_training else []
    scores: Scores
    tradeoffs: Mapping[str, Tradeoff] = {}
    teachers = read_teachers(job.teachers, videos, job.split)
    framing = next(iter(tables.values())).settings.get("clip", {}).get("framing", "")
    if method == "weighted" and protocol == "linear" and settings.cheapest_views and len(tables) > 1:
        training = TrainingSet.of(split, groups, tables, unlabelled, settings, teachers)
        scores, weights, tradeoffs = fuse_cheapest(task, split, training, framing)
    elif method == "weighted" and protocol in ("linear", "linear_last", "retrieval"):
        scores, weights = fuse_weighted(task, split, groups, tables, section, unlabelled, settings, teachers)
    else:
        if method == "weighted":
            weights = training_weights(tables, split.train, groups)
        elif method == "best" and len(tables) > 1:
            best = best_views(protocol, task, split, groups, tables, weights, section)
            weights = {view: weights[view] for view in best}
        fuse = fusion_of(protocol, task, split, {view: tables[view] for view in weights}, weights, section)
        scores = fuse(list(weights))
    if teachers and not any(view_named(view).is_encoded for view in tables):
        training_set = partial(TrainingSet.of, split, groups, unlabelled=unlabelled, switches=settings)
        rivals = {ALL_VIEWS: training_set(tables | teachers)}
        untaught = {view: table for view, table in tables.items() if view not in TAUGHT_VIEWS}
        if len(untaught) < len(tables):
            rivals[UNTAUGHT] = training_set(untaught)
        tradeoffs = {**tradeoffs, DELIVERED: tradeoff_of(scores, weights, framing)}
        for name, rival in rivals.items():
            tradeoffs[name] = tradeoff_of(scores_of(task, split, rival), rival.shares, framing)
    write_result(replace(scores, task=task), job.output, groups, weights, tradeoffs)
