"""Writes the folder of a model: encoders, fitted classifier and similarity, settings and card."""

import logging
import os
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

import numpy as np
from pydantic import Field

from cocon.classifiers.clips.direction import direction_matters
from cocon.classifiers.clips.fitted import LinearEnsemble, Similarity
from cocon.classifiers.clips.model import Examples, fit_weighted
from cocon.classifiers.clips.multi_label import fit_multi_label
from cocon.classifiers.clips.novelty import Novelty
from cocon.config.schema import Clip, Dataset, Linear, PositiveInt, Retrieval
from cocon.config.schema.evaluation import ClassifierSwitches, EnsembleViews
from cocon.datasets.label_sets import labels_in
from cocon.datasets.manifest import TRAIN, Video, dataset_name, read_manifest, splits_of
from cocon.errors import CheckpointError, DatasetError
from cocon.evaluation.fusion import fit_classifier, fit_similarity, read_teachers
from cocon.evaluation.retrieval import fit_scaler
from cocon.evaluation.summary import read_results, read_summary
from cocon.export.observed import ObservedSettings
from cocon.features.clips.table import Features, in_all, read_features
from cocon.files import fingerprint, sha256_of, write_text
from cocon.files.file_managers import entries_of
from cocon.files.folders import replaced_folder
from cocon.inference.saved_model.card import model_card
from cocon.inference.saved_model.config import (
    CARD,
    CLASSIFIER,
    FAST_CLASSIFIER,
    FOLDER,
    LEARNED,
    OBSERVED_SIMILARITY,
    REFERENCE,
    SIMILARITY,
    STUDENT,
    ModelConfig,
    classifier_file,
    encoder_file,
    observed_file,
    write_config,
)
from cocon.inference.saved_model.finetuned import describe_classifiers
from cocon.inference.saved_model.ingredients import Ingredients
from cocon.inference.saved_model.learned import Learned, digests_of
from cocon.inference.saved_model.onnx_export import write_onnx
from cocon.inference.saved_model.onnx_files import needed_to_predict
from cocon.inference.views.extraction import Machine
from cocon.own.partners.observed import partner_files
from cocon.registry.pretrainings import RANDOM
from cocon.registry.views import ENSEMBLE, PHOTOGRAPH, SECOND_VIDEO, by_origin
from cocon.shards import ShardSet
from cocon.shards.borders import cuts_by_camera
from cocon.shards.ranges import range_of
from cocon.timelines.classifier.files import EVENTS, FAST_EVENTS
from cocon.timelines.evaluation.result import Evaluation, Unmeasured, read_evaluation
from cocon.timelines.motifs.result import Motifs, read_motifs
from cocon.timelines.prediction.subject import subject_of
from cocon.timelines.recordings.events import read_events
from cocon.training.provenance import provenance
from cocon.training.source_code import extraction_code
from cocon.video import Footage, Span
from cocon.video.reading import Reading
from cocon.workflow.records.copies import noted_fingerprints

log = logging.getLogger(__name__)

#: A model recognises re-encoded copies of so many clips, the labelled ones first. Each takes 1.4 kB.
_MOST_DIGESTS = 20_000


class ModelSettings(ClassifierSwitches, ObservedSettings):
    """Settings of ``cocon model``: those of the evaluation that the model reproduces."""

    clip: Clip | None = Field(None, description="what a window is; as in pretraining when left out")
    mirror: bool = Field(True, description="whether the skeleton and temporal pooling ignore mirroring")
    ensemble: dict[str, float] = Field({}, description="weights of the views; those not named have 1")
    ensemble_views: EnsembleViews = Field("weighted", description="as in the section evaluation")
    multi_label: bool = Field(False, description="whether the manifest gives a clip several labels, or none")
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
    motifs: Path | None = None,
    annotated: Path | None = None,
    finetuned: Mapping[str, Path] | None = None,
    teachers: Mapping[str, Path] | None = None,
    pretraining: str = RANDOM,
    pretrained_on: Path | None = None,
    dataset: Dataset | None = None,
) -> ModelConfig:
    """Fit a model and write its folder.

    The classifier is fitted on all labelled videos that have a role; with fewer than two classes there is
    none. The similarity is fitted, and the cheapest views are chosen, on the training videos of one split,
    as for the reported figures.

    Args:
        output: the folder to write; an earlier model is replaced.
        manifest: table of the videos.
        shards: folder with one folder of shards per view.
        encoders: a checkpoint per trained view, and the network of the taught student.
        settings: of windows, classifier and similarity.
        frozen: further views: the skeleton, pretrained models.
        features: files of ``cocon features`` by view; what they lack is computed from the shards.
        split: for the similarity, the choice of views and the unlabelled videos; None: the first.
        summary: accuracies for the card.
        shard_count: shards of a view; None: all that are there.
        machine: device and threads, for features that are computed.
        events: the evaluation of timelines. The model takes its classes, and the classifiers beside it.
        metrics: files with a row of accuracies each, where there is no summary.
        motifs: the file of motifs, in the place of ``events``. They become the classes.
        annotated: the table of the time that ``events`` has learned from; None: all of the manifest.
        finetuned: the fine-tuned classifier of each encoder, by view. They replace the fitted classifier.
        teachers: files of ``cocon features`` of further views, which help to give the pseudo-labels.
        pretraining: that of the features and accuracies, if there is no encoder to name it.
        pretrained_on: the table of the videos that the encoders were pretrained on.
        dataset: the data set of clips, which tells their files of other modalities.

    Raises:
        CoConError: an input is missing or does not belong to the others, or ``output`` is something else.
    """
    FOLDER.check_replaceable(output)
    if settings.mirror and features and _has_direction(features, manifest, split):
        settings = settings.model_copy(update={"mirror": False})
    ingredients = Ingredients(
        encoders, frozen, shards, shard_count, settings.clip, settings.mirror, machine, pretraining
    )
    tuned = None
    if finetuned:
        tuned, tuned_classes = describe_classifiers(finetuned, ingredients, settings.ensemble)
        split = tuned.split
    timelines = read_evaluation(events) if events else None
    found_motifs = read_motifs(motifs) if motifs else None
    step_result = timelines or found_motifs  # either comes with a classifier of time steps
    if timelines:  # the labels may have chosen a finer step than the shard's
        for name, observed in ingredients.observed.items():
            measures = observed.measures.at_step(timelines.time_step)
            ingredients.observed[name] = observed._replace(measures=measures)
    examples = _examples(manifest, ingredients, split, settings, step_result)
    kept = _cache_beside(output, "features") if step_result and not examples.labelled else None
    tables = _features(ingredients, examples, features or {}, kept)
    similarities = _similarities(examples, tables, settings, of_clips=not step_result)
    if step_result and (ingredients.observed or any(by_origin(tables))):
        similarities[OBSERVED_SIMILARITY] = _similarity_of_recordings(examples, tables, ingredients)
    is_multi_label = settings.multi_label and bool(examples.labelled)
    classifiers: dict[str, LinearEnsemble]
    if tuned:
        examples = Examples(examples.gallery, examples.gallery)  # they have not learned from the test videos
        classes = tuned_classes
        classifiers = {}
    elif is_multi_label:
        classes = tuple(labels_in(*examples.classes))
        classifiers = {CLASSIFIER: fit_multi_label(tables, examples.labelled, classes)}
    else:
        classes = (step_result or examples).classes
        teaching = read_teachers(teachers or {}, examples.gallery, split or "1")
        classifiers = _classifiers(examples, tables, settings, ingredients.clip, teaching)
    balanced = settings.ensemble_views == "weighted"
    thresholds = {
        name: examples.threshold_of(classifier, balanced=balanced)
        for name, classifier in classifiers.items()
        if not is_multi_label
    }
    with Reading.of(next(iter(ingredients.extraction.values()), {})).applied():
        photographs = None if step_result else ingredients.stored.get(PHOTOGRAPH)
        learned = _learned(
            manifest, examples, bool(timelines), annotated, pretrained_on, dataset, photographs
        )
    evaluated = read_summary(summary) if summary else None
    results = evaluated.results if evaluated else read_results(metrics).values()
    accuracy = [result.row() for result in results if result.task.pretraining == ingredients.pretraining]
    if evaluated and evaluated.multi_label:
        accuracy = [{"view": ENSEMBLE, "protocol": "multi_label", **asdict(evaluated.multi_label.metrics)}]
    versions = {name: version for name, version in provenance().items() if version}
    with replaced_folder(output) as folder:
        for view, path in ingredients.checkpoints.items():
            shutil.copyfile(path, folder / encoder_file(view))
        if ingredients.student:
            shutil.copyfile(ingredients.student, folder / STUDENT)
        for view, path in (finetuned or {}).items():
            shutil.copyfile(path, folder / classifier_file(view))
        if events and timelines:
            shutil.copyfile(events.with_name(EVENTS), folder / EVENTS)
            if timelines.fast:
                shutil.copyfile(events.with_name(FAST_EVENTS), folder / FAST_EVENTS)
        elif motifs:
            shutil.copyfile(motifs.with_name(EVENTS), folder / EVENTS)
        for name, similarity in similarities.items():
            np.savez(folder / name, allow_pickle=False, **similarity.arrays())
        write_text(folder / REFERENCE, ingredients.reference(examples.groups).model_dump_json())
        write_text(folder / LEARNED, learned.model_dump_json())
        for name, observed in ingredients.observed.items():
            np.savez(folder / observed_file(name), allow_pickle=False, **observed.arrays())
        for name, classifier in classifiers.items():
            novelty = Novelty() if step_result else examples.novelty_of(classifier, tables)
            np.savez(folder / name, allow_pickle=False, **classifier.arrays(), **novelty.arrays())
        config = ModelConfig(
            dataset=dataset_name(manifest),
            pretraining=ingredients.pretraining,
            classes=classes,
            multi_label=is_multi_label,
            views=tuple(ingredients.views),
            extraction=ingredients.extraction,
            clip=ingredients.clip,
            mirror=settings.mirror,
            typical_frames=ingredients.typical_frames(examples.groups),
            threshold=thresholds.get(CLASSIFIER, 0.0),
            fast_threshold=thresholds.get(FAST_CLASSIFIER, 0.0),
            labelled_videos=len(examples.labelled),
            pseudo_labelled_videos=len(in_all(tables, examples.unlabelled)),
            accuracy=accuracy,
            finetuned=tuned,
            timelines=_figures_of(timelines),
            subject=subject_of(ingredients.stored, ingredients.clip) if step_result else None,
            observed={name: settings.config_of(name) for name in settings.observed},
            table=settings.table,
            files={path.name: sha256_of(path) for path in entries_of(folder)},
            made_with=versions | extraction_code(ingredients.extraction, readers=bool(settings.observed)),
        )
        write_config(folder, config)
        weighted = (
            classifiers.get(CLASSIFIER)
            or similarities.get(OBSERVED_SIMILARITY)
            or similarities.get(SIMILARITY)
        )
        weights = weighted.weights if weighted else {}
        if tuned:
            weights = tuned.shares
        fast = list(classifiers[FAST_CLASSIFIER].weights) if FAST_CLASSIFIER in classifiers else []
        onnx_fault = _add_onnx(folder, config, _cache_beside(output, "onnx"))
        card = model_card(
            config,
            ingredients.infos,
            weights,
            evaluated,
            fast,
            timelines,
            found_motifs,
            onnx_fault,
            settings.training_views,
            list(teachers or ()),
            list(cuts_by_camera({view: stored.shards for view, stored in ingredients.stored.items()})),
        )
        write_text(folder / CARD, card)
    return config


def _cache_beside(output: Path, what: str) -> Path:
    """Return a hidden folder beside a model, for what the next model in its place can reuse."""
    folder = Path(os.path.abspath(output))
    return folder.with_name(f".{folder.name}.{what}")


def _has_direction(files: Mapping[str, Path], manifest: Path, split: str | None) -> bool:
    """Return whether left and right tell the classes apart, by the videos that the reported figures use."""
    videos = read_manifest(manifest)
    features = {view: read_features(path) for view, path in files.items()}
    return direction_matters(features, videos, split or next(iter(splits_of(videos)), ""))


def _examples(
    manifest: Path,
    ingredients: Ingredients,
    split: str | None,
    settings: ModelSettings,
    timelines: Evaluation | Unmeasured | Motifs | None,
) -> Examples:
    """Return the videos that the classifier of clips and the similarity are fitted on."""
    videos = [video for video in read_manifest(manifest) if ingredients.has(video.id)]
    if not videos:
        raise DatasetError(f"no video of {manifest} has frames in all views", "see `cocon shards info`")
    self_training = (
        settings.self_training and settings.ensemble_views == "weighted" and not settings.multi_label
    )
    examples = Examples.of(videos, split, settings.sample, self_training)
    if timelines and examples.classes != timelines.classes:  # a classifier of clips would lack some
        return Examples([], _with_each_camera(examples.gallery, videos, ingredients))
    return examples


def _figures_of(timelines: Evaluation | Unmeasured | None) -> dict[str, Any]:
    """Return the metrics of a model's timelines, if there are any."""
    return timelines.delivered.figures.model_dump(mode="json") if isinstance(timelines, Evaluation) else {}


def _learned(
    manifest: Path,
    examples: Examples,
    has_events: bool,
    annotated: Path | None,
    pretrained_on: Path | None,
    dataset: Dataset | None,
    photographs: ShardSet | None,
) -> Learned:
    """Return the footage that the encoders, and the classifiers of clips and time steps, have learned."""
    videos = read_manifest(manifest)
    ranges = [(video.path, video.span) for video in examples.labelled]
    if has_events and annotated:
        paths = {range_of(video.id)[0]: video.path for video in videos}
        events = [event for event in read_events(annotated) if event.recording in paths]
        ranges += [(paths[event.recording], Span(event.start, event.end)) for event in events]
    elif has_events:
        ranges += [(video.path, video.span) for video in videos]
    hashes = _noted_hashes(manifest, videos)
    learned = Learned.of(ranges, hashes)
    unlabelled = set(examples.unlabelled)
    pseudo_labelled = [video for video in videos if video.id in unlabelled]
    if pseudo_labelled:
        learned.pseudo_labelled = Learned.of([(video.path, video.span) for video in pseudo_labelled], hashes)
    pretrained = []
    if pretrained_on and pretrained_on.exists():  # a user deletes it, to have the encoders pretrained again
        rows = read_manifest(pretrained_on)
        pretrained = [video for video in rows if TRAIN in video.splits.values()]
        ranges = [(video.path, video.span) for video in pretrained]
        learned.pretrained = Learned.of(ranges, _noted_hashes(pretrained_on, rows))
    if photographs:
        clips = dict.fromkeys(video.id for video in (*examples.labelled, *pseudo_labelled, *pretrained))
        learned.digests = digests_of(photographs, list(clips)[:_MOST_DIGESTS])
    if dataset:
        partners = partner_files(dataset, videos)
        seen = {video.path for video in (*examples.labelled, *pseudo_labelled, *pretrained)}
        learned.partners = Learned.of([(file, None) for path in seen for file in partners.get(path, ())], {})
    return learned


def _noted_hashes(table: Path, videos: Sequence[Video]) -> dict[Path, str]:
    """Return the hashes that runs have noted beside a table, by the path of each video that is one file."""
    noted = noted_fingerprints(table.parent)
    files = {video.id: Footage.of(video.path).files for video in videos if video.id in noted}
    return {first: noted[video] for video, (first, *later) in files.items() if not later}


def _with_each_camera(
    sample: Sequence[Video], videos: Sequence[Video], ingredients: Ingredients
) -> list[Video]:
    """Fill up a sample with videos of second cameras, which may have filmed only a few recordings."""
    chosen = {video.id: video for video in sample}
    shuffled = sorted(videos, key=lambda video: fingerprint(video.id))
    for view, shards in ingredients.stored.items():
        if view.endswith(SECOND_VIDEO):
            filmed = [video for video in shuffled if shards.has(video.id)]
            chosen |= {video.id: video for video in filmed[: len(sample)]}
    return list(chosen.values())


def _features(
    ingredients: Ingredients, examples: Examples, files: Mapping[str, Path], kept: Path | None
) -> dict[str, Features]:
    """Return the features of the examples by view. Those that no label changes are cached in ``kept``."""
    ids = [*examples.groups, *examples.unlabelled]
    features = {}
    for view in ingredients.views:
        if kept and view not in files:
            features[view] = ingredients.kept_features(view, ids, kept / f"{view}.h5")
        else:
            features[view] = ingredients.features(view, ids, files.get(view))
    return features


def _similarities(
    examples: Examples, features: Mapping[str, Features], settings: ModelSettings, *, of_clips: bool
) -> dict[str, Similarity]:
    """Fit the similarities, by their file names. An example may come with its observed views, or alone."""
    fusion = examples.groups, settings.ensemble_views, settings.ensemble
    gallery = [video.id for video in examples.gallery]
    of_video = {view: features[view] for view in by_origin(features).get("", ())}
    compared = {SIMILARITY: of_video}
    if of_clips and len(of_video) < len(features):
        compared[OBSERVED_SIMILARITY] = dict(features)
    return {
        name: fit_similarity(
            views,
            gallery,
            examples.gallery_labels,
            *fusion,
            settings.retrieval,
            examples.unlabelled,
            settings,
        )
        for name, views in compared.items()
        if views
    }


def _similarity_of_recordings(
    examples: Examples, features: Mapping[str, Features], ingredients: Ingredients
) -> Similarity:
    """Fit the similarity of recordings in all views. Each camera, tracker and sensor counts alike."""
    # The plain cosines of a fixed camera are all near 1, so any sensor would drown them.
    standardised = Retrieval(standardise=True)
    scalers = {view: fit_scaler(table, list(table.ids), standardised) for view, table in features.items()}
    for name in ingredients.observed:
        scalers |= ingredients.signal_scalers(name, examples.groups)
    sources = by_origin(scalers).values()
    shares = {view: 1 / len(sources) / len(views) for views in sources for view in views}
    return Similarity({view: (share, scalers[view]) for view, share in shares.items()})


def _classifiers(
    examples: Examples,
    features: Mapping[str, Features],
    settings: ModelSettings,
    clip: Clip,
    teachers: Mapping[str, Features],
) -> dict[str, LinearEnsemble]:
    """Fit the classifiers of clips, by their file names."""
    fusion = examples.groups, settings.ensemble_views, settings.ensemble
    classes = len(examples.classes)
    if not (features and classes):
        return {}
    if settings.ensemble_views == "weighted":
        fitted = fit_weighted(examples, features, clip.framing, settings, teachers)
    else:
        fitted = [fit_classifier(features, examples.labels, classes, *fusion, settings.linear)]
    return dict(zip((CLASSIFIER, FAST_CLASSIFIER), fitted, strict=False))


def _add_onnx(folder: Path, config: ModelConfig, kept: Path) -> str:
    """Add the ONNX encoders to a model, and return "", or why that is impossible.

    They are cached in ``kept``, since each new label replaces the model.
    """
    try:
        for kind in needed_to_predict(config):
            for path in write_onnx(folder, config, kept, kind):
                shutil.copyfile(path, folder / path.name)
    except CheckpointError as error:
        log.warning("%s; the model will need torch to predict", error.message)
        return error.message
    return ""
