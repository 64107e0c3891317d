"""Adapts a saved model to new footage, for ``cocon adapt`` and for the Python API."""

import logging
import os
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.classifiers.clips.adaptation import UNLABELLED, adapt_classifiers
from cocon.classifiers.clips.novelty import Novelty
from cocon.datasets.manifest import TRAIN, Video
from cocon.errors import ConfigError, DatasetError
from cocon.files.checked import read_npz
from cocon.files.folders import shared_parts
from cocon.inference.adaptation.clips import NewClips, class_indices, read_clips
from cocon.inference.adaptation.recordings import (
    SHIFT_AT_HOME,
    adaptable,
    read_steps,
    recentred_arrays,
    shift_of_place,
)
from cocon.inference.archive.computation import Computation
from cocon.inference.events import EventSegmenter
from cocon.inference.in_memory import IN_MEMORY
from cocon.inference.observed import own_files
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.adapted import check_output, unadapted_name, write_adapted
from cocon.inference.saved_model.config import CLASSIFIER, FAST_CLASSIFIER, Adaptation, ModelConfig
from cocon.inference.saved_model.load import Model
from cocon.inference.views.kept_chunks import KeptChunks, kept_beside
from cocon.inference.views.reference import IN_VIEW
from cocon.own.labels.folders import with_known_labels
from cocon.own.tables.split_column import dividing_roles
from cocon.text.terminal import printable
from cocon.text.words import clauses_of, counted, listed
from cocon.timelines.classifier.files import EVENTS, FAST_EVENTS
from cocon.timelines.features.components import Projection
from cocon.timelines.migrations.event_classifiers import read_classifier

log = logging.getLogger(__name__)

#: The frames per second that are assumed of a model which keeps every frame of its videos.
_USUAL_RATE = 25.0
#: Adapted scores are lower than those at home. So a timeline's threshold is lowered until at most this share
#: of the new clips would be "none of the classes", and then by this factor, since they have been fitted on.
_REFUSED_SHARE = 0.05
_THRESHOLD_MARGIN = 0.9
#: A model of recordings has to see a subject for so many seconds.
_MIN_SECONDS = 10.0
_TRAIN_THERE = "add labelled footage of the new camera to its project, and run that again"


class Outcome(NamedTuple):
    """What :func:`adapt_model` has done.

    Attributes:
        adaptation: what the new model notes about it.
        unreadable: why each video or chunk that was left out cannot be read, by id.
        answers: by class, its clip counts under the unadapted and the adapted model; empty for recordings.
    """

    adaptation: Adaptation
    unreadable: Mapping[str, str]
    answers: Mapping[str, tuple[int, int]]


def adapt_model(model: Model, videos: Sequence[Video], output: Path) -> Outcome:
    """Write a copy of a model that is adapted to some videos. An adapted one starts from its unadapted state.

    Args:
        model: the model to adapt. It is only read.
        videos: clips or uncut videos as for a prediction, with distinct ids. Any of them may have a label.
        output: the folder to write. Finished features stay beside it until that has succeeded.

    Raises:
        CoConError: this kind of model cannot be adapted, the videos do not suffice, or ``output`` is taken.
    """
    check_adaptable(model)
    check_output(model, output)
    videos = _without_held_out(videos)
    config = model.config
    adaptation = Adaptation(model=config.unadapted_checksum, footage=_name_of(videos), is_new_place=False)
    computation = Computation.of(adaptation.model, model.features)
    adapt = _adapt_recordings if model.untrimmed else _adapt_clips
    with own_files(videos), kept_beside(Path(os.path.abspath(output)), computation) as kept:
        outcome = adapt(model, videos, adaptation, kept, output)
    if not outcome.adaptation.is_new_place and not outcome.adaptation.labelled_clips:
        advice = _TRAIN_THERE if model.untrimmed else "label a clip of each class, and adapt again"
        log.warning(
            "the model sees no clear difference from its training, so the new one answers as it was trained; "
            "if it is often wrong there, %s",
            advice,
        )
    return outcome


def _without_held_out(videos: Sequence[Video]) -> Sequence[Video]:
    """Leave out the rows that a table holds out of its training, so that they can measure the new model."""
    roles = dividing_roles(videos)
    if not roles:
        return videos
    training = [video for video, role in zip(videos, roles, strict=True) if role == TRAIN]
    log.info("the split holds out %s for testing", counted(len(videos) - len(training), "video"))
    return training


def check_adaptable(model: Model) -> None:
    """Raise ConfigError for a kind of model that has nothing to adapt."""
    config = model.config
    if not config.classes:
        raise ConfigError(
            "this model cannot be adapted, since its videos had no classes", "it embeds and searches as it is"
        )
    if config.multi_label:
        raise ConfigError("a model of several labels per clip cannot be adapted", _TRAIN_THERE)
    if config.finetuned:
        raise ConfigError(
            "a fine-tuned model cannot be adapted, since it has no linear classifier", _TRAIN_THERE
        )
    if model.untrimmed and not adaptable(_segmenter_of(model).classifier.projections):
        raise ConfigError(
            "this model cannot be adapted, since it reads only tracks, sensors or very few features",
            "add an annotated recording of the new setup to its project, and run that again",
        )


def _segmenter_of(model: Model) -> EventSegmenter:
    return Predictor.of_model(model, timeline=True).segmenter


def _adapt_clips(
    model: Model, videos: Sequence[Video], adaptation: Adaptation, kept: KeptChunks, output: Path
) -> Outcome:
    config = model.config
    thresholds = {CLASSIFIER: config.threshold, FAST_CLASSIFIER: config.fast_threshold}
    names = [name for name in thresholds if name in config.files]
    classifiers, novelties = zip(
        *(model.classifier_in(unadapted_name(config, name)) for name in names), strict=True
    )
    views = list(dict.fromkeys(view for classifier in classifiers for view in classifier.weights))
    labeller = replace(Predictor.of_model(model).labeller, views=views)
    clips = read_clips(labeller, with_known_labels(videos, config.classes), _clip_seconds(config), kept)
    _check_readable(clips.reasons, clips.unreadable)
    labels_N = class_indices(clips.videos, config.classes)
    adapted = adapt_classifiers(classifiers, novelties[0], clips.features, labels_N, config.classes)
    if lost := [view for view in classifiers[0].weights if view not in adapted.classifiers[0].weights]:
        log.warning("the clips lack the views %s, so the new model does not read them", listed(lost))

    files = {}
    new_thresholds = {}
    for name, classifier, novelty in zip(names, adapted.classifiers, novelties, strict=True):
        if adapted.is_new_place:
            novelty = _novelty_of(clips, classifier.weights)
            scores_N = classifier.probabilities(clips.features).max(1)
            lowered = _THRESHOLD_MARGIN * float(np.quantile(scores_N, _REFUSED_SHARE))
            new_thresholds[name] = min(thresholds[name], round(lowered, 2))
        files[name] = classifier.arrays() | novelty.arrays()
    noted = {
        "is_new_place": adapted.is_new_place,
        "clips": len(labels_N),
        "labelled_clips": int((labels_N != UNLABELLED).sum()),
        "remarks": _usual_remarks(clips.reasons.values()) if adapted.is_new_place else (),
        "thresholds": new_thresholds,
    }
    adaptation = adaptation.model_copy(update=noted)
    # At home the classifiers learn only from labels.
    seen = {video.id: video for video in clips.videos if video.label or adapted.is_new_place}
    write_adapted(model, output, adaptation, files, list(seen.values()))

    before = Counter(classifiers[0].probabilities(clips.features).argmax(1))
    after = Counter(adapted.classifiers[0].probabilities(clips.features).argmax(1))
    answers = {name: (before[index], after[index]) for index, name in enumerate(config.classes)}
    return Outcome(adaptation, clips.unreadable, answers)


def _adapt_recordings(
    model: Model, videos: Sequence[Video], adaptation: Adaptation, kept: KeptChunks, output: Path
) -> Outcome:
    if any(video.label for video in videos):
        log.warning("a model of recordings is adapted without the labels; to use them, %s", _TRAIN_THERE)
    names = [name for name in (EVENTS, FAST_EVENTS) if name in model.config.files]
    files = {name: read_npz(model.file(unadapted_name(model.config, name))) for name in names}
    projections: dict[str, Projection] = {}
    for arrays in files.values():
        projections |= adaptable(read_classifier(arrays).projections)
    segmenter = _segmenter_of(model)
    segmenter = replace(segmenter, classifier=replace(segmenter.classifier, projections=projections))
    steps = read_steps(segmenter, videos, kept)
    _check_readable(steps.reasons, steps.unreadable)
    if steps.seconds < _MIN_SECONDS:
        raise DatasetError(
            f"a subject is seen for only {steps.seconds:.0f} s, and adapting takes {_MIN_SECONDS:.0f} s",
            "film a few minutes there, with every behaviour in them",
        )

    shift = max(shift_of_place(projections[view], x_ND) for view, x_ND in steps.features.items())
    is_new_place = shift > SHIFT_AT_HOME
    if is_new_place:
        files = {name: recentred_arrays(arrays, steps.features) for name, arrays in files.items()}
    noted = {
        "is_new_place": is_new_place,
        "seconds": round(steps.seconds, 1),
        "remarks": _usual_remarks(steps.reasons.values()) if is_new_place else (),
    }
    adaptation = adaptation.model_copy(update=noted)
    write_adapted(model, output, adaptation, files, steps.chunks if is_new_place else [])
    return Outcome(adaptation, steps.unreadable, {})


def _check_readable(readable: Collection[str], unreadable: Mapping[str, str]) -> None:
    if not readable:
        video, reason = next(iter(unreadable.items()))
        raise DatasetError(printable(f"no video can be read; {video}: {reason}"))


def _clip_seconds(config: ModelConfig) -> float:
    """Return the length of a typical training clip."""
    rates = [float(parameters["fps"]) for parameters in config.extraction.values() if parameters.get("fps")]
    return config.typical_frames / (rates[0] if rates else _USUAL_RATE)


def _novelty_of(clips: NewClips, views: Collection[str]) -> Novelty:
    """Return the test for clips that are unlike the new ones, as those of the first camera now are."""
    groups = [video.group or video.id for video in clips.videos]
    return Novelty.fit({view: clips.features[view] for view in views}, groups)


def _usual_remarks(reasons: Collection[str]) -> tuple[str, ...]:
    """Return the differences from the training that most reasons name. Damage is not among them."""
    counts = Counter(
        clause for reason in reasons for clause in clauses_of(reason) if clause.startswith(IN_VIEW)
    )
    return tuple(clause for clause, count in counts.items() if 2 * count > len(reasons))


def _name_of(videos: Sequence[Video]) -> str:
    """Return the last name that the paths of all videos share. A card that is passed on reveals no more."""
    if all(video.id.startswith(IN_MEMORY) for video in videos):
        return "videos in memory"
    names = shared_parts(Path(os.path.abspath(video.path)) for video in videos)
    return printable(names[-1]) if len(names) > 1 else "several folders"
