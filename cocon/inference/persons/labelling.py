"""Gives each person of a video the label or the timeline of the crops around them."""

import logging
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.inference.labeller import Labeller
from cocon.inference.outputs.result import NO_PERSON, OVERLAPPED, Result
from cocon.inference.persons.scene import Scene, find_persons
from cocon.inference.saved_model.load import Model
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.reference import MORE_PERSONS, OTHER_SHAPE
from cocon.text.words import counted, joined_clauses, listed
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

#: The ends of the remarks that would be about our crop, and not about the user's video.
CROP_REMARKS = (MORE_PERSONS, OTHER_SHAPE)
#: A crop stands still for so many windows, which overlap by half, and for at least so many seconds.
_CROP_WINDOWS = 1.5
_MIN_CROP_SECONDS = 2.0
#: The width of a crop over its height, unless no training clip had that shape.
_USUAL_ASPECT = 4 / 3
#: The persons of so many videos are found before they are labelled. A stop loses at most that search.
_VIDEOS_AT_ONCE = 64


def labeller_of_persons(model: Model | Labeller, fast: bool = False) -> Labeller:
    """Return a model's classifier of clips, or its fast one.

    Raises:
        ConfigError: the model has none, or reads files that cannot be cropped to a person.
    """
    if isinstance(model, Labeller):
        return model
    if other_inputs := [*model.config.needed, *model.config.precomputed]:
        raise ConfigError(
            f"the model reads files of {listed(other_inputs)}, which cannot be divided among persons",
            "leave out --per-person, or train a model of video alone",
        )
    if model.untrimmed:
        raise ConfigError(
            "labels per person need a model of clips, and this one was trained on recordings",
            "leave out --per-person; for subjects in fixed places, give a table of arenas",
        )
    labeller = model.fast_labeller if fast else model.labeller
    assert isinstance(labeller, Labeller)
    return labeller


def crop_aspect(features: FeatureExtractor) -> float:
    """Return the width over the height of the crops for a model."""
    for view in features.reference.views.values():
        if "aspect" in view.ranges:
            return float(np.clip(_USUAL_ASPECT, *view.ranges["aspect"][""]))
    return _USUAL_ASPECT


def label_persons(labeller: Labeller, timeline: bool, videos: Sequence[Video]) -> Iterator[list[Result]]:
    """Yield each video's results: one per person, or a single one that says why there is none."""
    level = logging.DEBUG if labeller.features.machine.quiet else logging.INFO
    if timeline:
        videos = [replace(video, stretch="never") for video in videos]
    for first in range(0, len(videos), _VIDEOS_AT_ONCE):
        scenes = find_persons(labeller.features, videos[first : first + _VIDEOS_AT_ONCE], labeller.kept)
        message = f"labelling {counted(sum(len(scene.persons) for scene in scenes), 'person')}"
        if len(scenes) < len(videos):
            message += f" in the videos {first + 1:,} to {first + len(scenes):,} of {len(videos):,}"
        log.log(level, "%s", message)
        results = _results_of_persons(labeller, timeline, scenes)
        for scene in scenes:
            yield [next(results) for _ in scene.persons] or [_without_persons(scene)]


def _results_of_persons(labeller: Labeller, timeline: bool, scenes: Sequence[Scene]) -> Iterator[Result]:
    """Yield the result of every person of the scenes, in order."""
    seconds = _crop_seconds(labeller)
    aspect = crop_aspect(labeller.features)
    unscored = []
    crops = []
    for scene in scenes:
        for person in scene.persons:
            remark = OVERLAPPED if scene.is_mostly_overlapped(person, seconds) else ""
            result = Result.of(scene.video, joined_clauses(scene.reason, remark))
            unscored.append(replace(result, person=person))
            crops.append(scene.crops_of(person, seconds, aspect))
    if timeline:
        for result, (over_time, reason) in zip(unscored, labeller.score_chunks(crops), strict=True):
            yield replace(result, reason=joined_clauses(result.reason, reason), over_time=over_time)
    else:
        for result, (windows, p_C) in zip(unscored, labeller.predict_chunks(crops), strict=True):
            scores = dict(zip(labeller.classes, p_C.tolist(), strict=windows.usable))
            yield replace(result, reason=joined_clauses(result.reason, windows.reason), scores=scores)


def _crop_seconds(labeller: Labeller) -> float:
    stored_fps = max(parameters.get("fps", 0) for parameters in labeller.features.extraction.values())
    clip = labeller.timeline_clip
    window_seconds = clip.frames * clip.stride / (stored_fps or USUAL_FPS)
    return max(round(_CROP_WINDOWS * window_seconds, 1), _MIN_CROP_SECONDS)


def _without_persons(scene: Scene) -> Result:
    is_readable = scene.region is not None
    return Result.of(scene.video, joined_clauses(scene.reason, NO_PERSON if is_readable else ""))
