"""Writes the folder of a model: encoders, fitted classifier and similarity, settings and card."""

import contextlib
import logging
import shutil
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from pydantic import Field

from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.self_training import sample_of, unlabelled_ids
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.view_choice import choose_views
from cocon.classifiers.costs import DELIVERED, FAST
from cocon.classifiers.timelines.files import EVENTS, FAST_EVENTS
from cocon.config.schema import Clip, Linear, PositiveInt, Retrieval, Section
from cocon.config.schema.evaluation import EnsembleViews
from cocon.datasets.labelled_split import dataset_name
from cocon.datasets.manifest import TRAIN, Video, read_manifest, splits_of
from cocon.errors import CheckpointError, DatasetError
from cocon.evaluation.fusion import fit_classifier, fit_similarity
from cocon.evaluation.summary import read_results, read_summary
from cocon.evaluation.timelines.result import read_evaluation
from cocon.export.parameters import settings_of
from cocon.export.write import replaced_folder
from cocon.features.clips.table import Features, check_view, read_features, write_features
from cocon.files import fingerprint, sha256_of, write_text
from cocon.inference.saved_model.card import model_card
from cocon.inference.saved_model.config import (
    CARD,
    CLASSIFIER,
    FAST_CLASSIFIER,
    FOLDER,
    SIMILARITY,
    VERSION,
    ModelConfig,
    encoder_file,
    write_config,
)
from cocon.inference.saved_model.onnx_export import write_onnx
from cocon.inference.timeline import choose_threshold
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import FeatureExtractor, stored_views
from cocon.shards import ShardSet
from cocon.shards.compare import common_parameters
from cocon.training.network_file import load_network
from cocon.training.provenance import provenance
from cocon.versions import STAGES

log = logging.getLogger(__name__)


class ModelSettings(Section):
    """Settings of ``cocon model``: those of the evaluation that the model reproduces."""

    clip: Clip | None = Field(None, description="what a window is; as in pretraining when left out")
    mirror: bool = Field(True, description="whether the skeleton and temporal pooling ignore mirroring")
    ensemble: dict[str, float] = Field({}, description="weights of the views; those not named have 1")
    ensemble_views: EnsembleViews = Field("weighted", description="as in the section evaluation")
    self_training: bool = Field(False, description="as in the section evaluation")
    cheapest_views: bool = Field(False, description="as in the section evaluation")
    keep_views: bool = Field(False, description="as in the section evaluation")
    linear: Linear = Linear()
    retrieval: Retrieval = Retrieval()
    table: dict[str, Any] = Field(
        {}, description="`columns` and `unmarked` of the training, if they were set"
    )
    sample: PositiveInt = Field(2000, description="without classes: videos that standardise the similarity")


def write_model(
    output: Path,
    manifest: Path,
    shards: Path,
    encoders: Sequence[Path],
    settings: ModelSettings,
    *,
    frozen: Sequence[str] = (),
    features: Mapping[str, Path] | None = None,
    split: str | None = None,
    summary: Path | None = None,
    shard_count: int | None = None,
    machine: Machine | None = None,
    events: Path | None = None,
    metrics: Sequence[Path] = (),
) -> ModelConfig:
    """Fit a model and write its folder.

    The classifier is fitted on all labelled videos that have a role; with fewer than two classes there is
    none. The similarity is fitted, and the cheapest views are chosen, on the training videos of one split,
    as for the reported figures.

    Args:
        output: the folder to write; an earlier model is replaced.
        manifest: table of the videos.
        shards: folder with one folder of shards per view.
        encoders: a checkpoint per trained view.
        settings: of windows, classifier and similarity.
        frozen: further views: the skeleton, pretrained models.
        features: files of ``cocon features`` by view; what they lack is computed from the shards.
        split: for the similarity, the choice of views and the unlabelled videos; None: the first.
        summary: accuracies for the card.
        shard_count: shards of a view; None: all that are there.
        machine: device and threads, for features that are computed.
        events: the evaluation of timelines. The model takes its classes, and the classifiers beside it.
        metrics: files with a row of accuracies each, where there is no summary.

    Raises:
        CoConError: an input is missing or does not belong to the others, or ``output`` is something else.
    """
    FOLDER.check_replaceable(output)
    infos = {path: load_network(path)[1] for path in encoders}
    checkpoints = {info.view: path for path, info in infos.items()}
    first = infos[encoders[0]]
    if len(checkpoints) < len(encoders) or {info.pretraining for info in infos.values()} != {
        first.pretraining
    }:
        raise CheckpointError("the encoders are not of one pretraining with one file per view")
    views, clip = [*checkpoints, *frozen], settings.clip or first.clip
    stored = {view: ShardSet.of_folder(shards / view, shard_count) for view in stored_views(views, clip)}
    extraction = {view: common_parameters(of_view.shards) for view, of_view in stored.items()}
    for view, parameters in extraction.items():
        settings_of(view, parameters)  # refuses what this version cannot extract
    videos = [video for video in read_manifest(manifest) if _usable(video, stored)]
    labelled, gallery = _training_videos(videos, split, settings.sample)
    timelines = read_evaluation(events) if events else None
    if timelines and {video.label for video in labelled} != set(timelines.classes):
        labelled = []  # a classifier of clips would lack some
    if not gallery:
        raise DatasetError(f"no video of {manifest} has frames in all views", "see `cocon shards info`")
    # A single view is evaluated by its own protocol, not by an ensemble.
    method = settings.ensemble_views if len(views) > 1 else "all"
    unlabelled = []
    if labelled and settings.self_training and method == "weighted":
        unlabelled = sample_of(unlabelled_ids(videos, split or splits_of(videos)[0]), len(gallery))
    ids = list(dict.fromkeys(video.id for video in (*labelled, *gallery)))
    extractor = FeatureExtractor(clip, extraction, checkpoints, settings.mirror, machine)
    tables = {}
    for view in views:
        file = (features or {}).get(view)
        compute = partial(
            _features, view, first.pretraining, file, ids + unlabelled, extractor, shards, shard_count
        )
        if file or labelled or not timelines:
            tables[view] = compute()
            continue
        frames = [[each.videos[video].crc32 for video in ids] for each in stored.values()]
        encoder = sha256_of(checkpoints[view]) if view in checkpoints else None
        key = [STAGES["features"], ids, frames, extraction, encoder, clip.model_dump(), settings.mirror]
        tables[view] = _kept(output.with_name(f".{output.name}.features") / f"{view}.h5", key, compute)

    classes = tuple(sorted({video.label for video in labelled}))
    number = {name: index for index, name in enumerate(classes)}
    labels, groups = {v.id: number[v.label] for v in labelled}, {v.id: v.group for v in videos}
    known = {video.id: labels[video.id] for video in gallery if video.id in labels}
    fusion = method, settings.ensemble
    similarity = fit_similarity(tables, [v.id for v in gallery], known, groups, *fusion, settings.retrieval)
    classifiers, pseudo_labelled = {}, 0
    if classes and method == "weighted":
        training, of_split = TrainingSet(tables, labels, groups, unlabelled, settings.keep_views), None
        if settings.cheapest_views and len(set(known.values())) > 1:
            of_split = (
                training
                if known == labels
                else TrainingSet(tables, known, groups, unlabelled, settings.keep_views)
            )
        classifiers = _weighted(training, of_split, len(classes), clip)
        pseudo_labelled = len(training.unlabelled)
    elif classes:
        classifiers[CLASSIFIER] = fit_classifier(
            tables, labels, len(classes), groups, *fusion, settings.linear
        )
    thresholds = {name: _threshold(one, labels, len(classes)) for name, one in classifiers.items()}
    arrays = {SIMILARITY: similarity.arrays()} | {name: one.arrays() for name, one in classifiers.items()}
    weights = classifiers[CLASSIFIER].weights if classes else similarity.weights
    fast = list(classifiers[FAST_CLASSIFIER].weights) if FAST_CLASSIFIER in classifiers else []

    evaluated = read_summary(summary) if summary else None
    results = evaluated.results if evaluated else read_results(metrics).values()
    lengths = [next(iter(stored.values())).videos[video].frames for video in ids]
    with replaced_folder(output) as folder:
        for view, path in checkpoints.items():
            shutil.copyfile(path, folder / encoder_file(view))
        if events and timelines:
            for name in (EVENTS, FAST_EVENTS)[: 2 if timelines.fast else 1]:
                shutil.copyfile(events.with_name(name), folder / name)
        for name, named in arrays.items():
            np.savez(folder / name, allow_pickle=False, **named)
        config = ModelConfig(
            version=VERSION if timelines else 1,
            dataset=dataset_name(manifest),
            pretraining=first.pretraining,
            classes=timelines.classes if timelines else classes,
            views=tuple(views),
            extraction=extraction,
            clip=clip,
            mirror=settings.mirror,
            typical_frames=int(np.median(lengths)),
            threshold=thresholds.get(CLASSIFIER, 0.0),
            fast_threshold=thresholds.get(FAST_CLASSIFIER, 0.0),
            labelled_videos=len(labelled),
            pseudo_labelled_videos=pseudo_labelled,
            accuracy=[result.row() for result in results if result.task.pretraining == first.pretraining],
            timelines=timelines.delivered.figures.model_dump(mode="json") if timelines else {},
            table=settings.table,
            files={path.name: sha256_of(path) for path in sorted(folder.iterdir())},
            made_with={name: version for name, version in provenance().items() if version},
        )
        write_config(folder, config)
        write_text(
            folder / CARD, model_card(config, list(infos.values()), weights, evaluated, fast, timelines)
        )
        if timelines:
            _add_onnx(folder, config, output.with_name(f".{output.name}.onnx"))
    return config


def _add_onnx(folder: Path, config: ModelConfig, kept: Path) -> None:
    """Every change of a label replaces the model's folder, so the converted encoders stay in ``kept``."""
    try:
        for path in write_onnx(folder, config, kept):
            shutil.copyfile(path, folder / path.name)
    except CheckpointError as error:
        log.warning("%s; the model will need torch to predict", error.message)


def _weighted(
    training: TrainingSet, of_split: TrainingSet | None, classes: int, clip: Clip
) -> dict[str, LinearEnsemble]:
    """The classifiers by their files; ``of_split`` chooses their views, and without it all are taken."""
    if of_split is None:
        return {CLASSIFIER: training.classifier(classes)}
    chosen = choose_views(of_split, clip.framing)
    files = {DELIVERED: CLASSIFIER, FAST: FAST_CLASSIFIER}
    return {
        file: training.classifier(classes, chosen[name]) for name, file in files.items() if name in chosen
    }


def _threshold(classifier: LinearEnsemble, labels: Mapping[str, int], classes: int) -> float:
    held_out_NC = np.reshape(list(classifier.held_out.values()), (-1, classes))
    return choose_threshold(held_out_NC, np.array([labels[video] for video in classifier.held_out]))


def _usable(video: Video, stored: Mapping[str, ShardSet]) -> bool:
    return all(video.id in shards.videos and shards.videos[video.id].usable for shards in stored.values())


def _training_videos(
    videos: Sequence[Video], split: str | None, sample: int
) -> tuple[list[Video], list[Video]]:
    """The videos of the classifier, and those of the similarity."""
    labelled = [video for video in videos if video.label and any(video.splits.values())]
    if len({video.label for video in labelled}) < 2:
        taking_part = [video for video in videos if any(video.splits.values())] or videos
        return [], sorted(taking_part, key=lambda video: fingerprint(video.id))[:sample]
    split = split or splits_of(videos)[0]
    return labelled, [video for video in labelled if video.splits.get(split) == TRAIN] or labelled


def _kept(path: Path, key: Any, compute: Callable[[], Features]) -> Features:
    """Features that no label changes, from ``path`` unless ``key``, all that they depend on, has changed."""
    settings = {"key": fingerprint(key)}
    with contextlib.suppress(DatasetError):  # missing or damaged
        if (table := read_features(path)).settings == settings:
            return table
    write_features(path, replace(compute(), settings=settings))
    return read_features(path)


def _features(
    view: str,
    pretraining: str,
    file: Path | None,
    ids: Sequence[str],
    extractor: FeatureExtractor,
    shards: Path,
    shard_count: int | None,
) -> Features:
    """The features of ``ids``: from the file as far as it has them, else from the shards."""
    rows: dict[str, np.ndarray] = {}
    if file:
        table = read_features(file)
        check_view(view, table.view)
        if table.pretraining != pretraining:
            raise DatasetError(f"{file} has features of '{table.pretraining}', not of '{pretraining}'")
        rows = dict(zip(table.ids, table.vectors(table.ids), strict=True))
    for video in extractor.of_shards(shards, [v for v in ids if v not in rows], [view], shard_count):
        if video.usable:
            rows[video.id] = video.mean()[view][0]
    return Features.of_vectors(
        list(rows), np.array(list(rows.values())), view, pretraining, extractor.clip.pooling
    )
