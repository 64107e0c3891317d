"""Turns videos into results, for ``cocon predict`` and for the Python API.

Files, frames in memory, persons and streams all go through a :class:`Predictor`, whatever it was built from.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Self

import numpy as np

from cocon.datasets.chunks import extent_of, within
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.files import fingerprint, sha256_of
from cocon.inference.events import EventSegmenter
from cocon.inference.labeller import Labeller, zero_shot_labeller
from cocon.inference.outputs.result import NO_PERSON, OVERLAPPED, Result
from cocon.inference.persons.labelling import CROP_REMARKS, crop_aspect, crop_seconds, scenes_in_batches
from cocon.inference.persons.person import Person
from cocon.inference.persons.scene import Scene
from cocon.inference.saved_model.load import Model
from cocon.inference.views.blank import BLANK
from cocon.inference.views.extraction import Machine
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.kept_chunks import KeptChunks
from cocon.inference.views.windows import Windows
from cocon.shards.format import FileState
from cocon.text.words import clauses_of, joined_clauses, listed
from cocon.timelines.prediction.scores import Scores

_GROWING = "the file was still being written during the prediction, so its end may be missing"
#: A complete timeline may be this many seconds shorter than its file declares.
_ROUNDING = 1.0


@dataclass(frozen=True)
class Predictor:
    """Scores whole videos or their timelines. :meth:`Result.decoded` then applies a threshold.

    Attributes:
        scorer: the classifier of clips or of time steps, with the extractor of its features.
        timeline: whether it scores over time instead of labelling whole videos.
        model: the saved model whose classifier this is, if any.
        other_inputs: the views whose files it needs beside a video.
        takes_frames: whether it labels frames in memory without a temporary file.
        dropped_remarks: the ends of remarks that would tell nothing, such as what a model was adapted to.
        per_person: whether each person gets a result, see :meth:`for_persons`.
        source: JSON-like; identifies the weights and the classes of the scorer, wherever they lie.
    """

    scorer: Labeller | EventSegmenter
    timeline: bool = False
    model: Model | None = None
    other_inputs: tuple[str, ...] = ()
    takes_frames: bool = False
    dropped_remarks: tuple[str, ...] = ()
    per_person: bool = False
    source: Any = None

    @classmethod
    def of_model(cls, model: Model, *, timeline: bool = False, fast: bool = False) -> Self:
        """Use a saved model's classifier, or its ``fast`` one. Raises ConfigError if it has no classes."""
        config = model.config
        if timeline:
            scorer = model.segmenter(fast)
        elif fast:
            scorer = model.fast_labeller
        else:
            scorer = model.labeller
        return cls(
            scorer,
            timeline,
            model,
            other_inputs=(*config.needed, *config.precomputed),
            takes_frames=not timeline and model.labels_frames_in_memory(fast),
            dropped_remarks=config.adaptation.remarks if config.adaptation else (),
            source=[config.checksum, fast],
        )

    @classmethod
    def of_names(cls, names: Sequence[str], features: FeatureExtractor, *, timeline: bool = False) -> Self:
        """Compare videos with the names of classes, by :func:`zero_shot_labeller`."""
        labeller = zero_shot_labeller(names, features)
        parameters = [features.extraction[view] for view in labeller.views]
        return cls(labeller, timeline, source=[names, parameters, features.clip.model_dump(mode="json")])

    @classmethod
    def of_networks(
        cls,
        files: Mapping[str, Path],
        weights: Mapping[str, float],
        machine: Machine,
        batch_size: int,
        *,
        timeline: bool = False,
    ) -> Self:
        """Use fine-tuned networks, by :func:`~cocon.inference.finetuned.finetuned_labeller`."""
        from cocon.inference.finetuned import finetuned_labeller  # it needs torch

        labeller = finetuned_labeller(files, weights, machine, batch_size)
        checksums = {view: sha256_of(file) for view, file in files.items()}
        return cls(labeller, timeline, source=[checksums, weights])

    @property
    def fingerprint(self) -> str:
        """A hash that two predictors share only if they give a video the same scores."""
        return fingerprint([self.source, self.timeline, self.per_person])

    @property
    def classes(self) -> tuple[str, ...]:
        """The class names, in the order of the scores."""
        return self.scorer.classes

    @property
    def features(self) -> FeatureExtractor:
        """The extractor, whose networks stay loaded until it is closed."""
        return self.scorer.features

    @property
    def is_of_recordings(self) -> bool:
        """Whether it was trained on recordings, and not on clips."""
        return bool(self.model and self.model.untrimmed)

    @property
    def label_thresholds(self) -> dict[str, float]:
        """The threshold of each label if a video may get several; empty if it gets one class."""
        return {} if self.is_of_recordings else self.labeller.label_thresholds

    @property
    def labeller(self) -> Labeller:
        """The classifier of clips. Only a predictor that :attr:`is_of_recordings` may lack one."""
        assert isinstance(self.scorer, Labeller)
        return self.scorer

    @property
    def segmenter(self) -> EventSegmenter:
        """The classifier of time steps, with which a model of recordings makes its timelines."""
        assert isinstance(self.scorer, EventSegmenter)
        return self.scorer

    def for_persons(self) -> Self:
        """Return a predictor that gives each person of a video the result of the crops around them.

        Raises:
            ConfigError: it was trained on recordings, or reads files that cannot be cropped to a person.
        """
        if self.other_inputs:
            raise ConfigError(
                f"the model reads files of {listed(self.other_inputs)}, "
                "which cannot be divided among persons",
                "leave out --per-person, or train a model of video alone",
            )
        if self.is_of_recordings:
            raise ConfigError(
                "labels per person need a model of clips, and this one was trained on recordings",
                "leave out --per-person; for subjects in fixed places, give a table of arenas",
            )
        return replace(self, per_person=True, dropped_remarks=(*self.dropped_remarks, *CROP_REMARKS))

    def resuming_from(self, kept: KeptChunks) -> Self:
        """Return a predictor that keeps the finished chunks of timelines and persons there."""
        if not (self.timeline or self.per_person):
            return self
        return replace(self, scorer=replace(self.scorer, kept=kept))

    def warn_of_pseudo_labelled(self, videos: Sequence[Video]) -> None:
        """Warn of the whole videos whose labels a model has guessed and learned."""
        if self.model and not self.timeline:
            self.model.warn_of_pseudo_labelled(videos)

    def results_by_video(self, videos: Sequence[Video]) -> Iterator[list[Result]]:
        """Yield the results of each video, in order: its own, or those of its persons."""
        states = list(map(_file_states, videos))
        if self.per_person:
            by_video = self._results_of_persons(videos)
        else:
            by_video = ([result] for result in self.results(videos))
        for video, before, results in zip(videos, states, by_video, strict=True):
            # A file that is being recorded declares no length, so only its growth shows that it goes on.
            if any(map(FileState.contradicts, _file_states(video), before)):
                results = [replace(one, reason=joined_clauses(one.reason, _GROWING)) for one in results]
            yield results

    def results(self, videos: Sequence[Video]) -> Iterator[Result]:
        """Yield the result of each video's whole picture, in order."""
        if not self.timeline:
            for video, (windows, p_C) in zip(videos, self.scorer.predict(videos), strict=True):
                yield self.labelled(video, windows, p_C)
            return
        for video, (scores, reason) in zip(videos, self.scorer.scores(videos), strict=True):
            checked = _with_coverage(video, scores, reason) if scores and reason else scores
            yield self._with_timeline(video, checked, reason)

    def labelled(self, video: Video, windows: Windows, p_C: np.ndarray) -> Result:
        """Return the result of a whole video, given what the scorer's ``predict`` has yielded for it."""
        scores = dict(zip(self.classes, p_C.tolist(), strict=windows.usable))
        result = self._result(video, windows.reason)
        return replace(result, scores=scores, label_thresholds=self.label_thresholds).decoded()

    def of_person(self, result: Result, person: Person, is_overlapped: bool, reason: str = "") -> Result:
        """Give the result of some crops to their person. ``reason`` is what is wrong with the whole video."""
        remarks = [reason]
        if is_overlapped:
            remarks.append(OVERLAPPED)
        return replace(result, reason=self._reason(*remarks, result.reason), person=person)

    def of_nobody(self, video: Video, reason: str = "") -> Result:
        """Return the result of a readable video without persons."""
        return self._result(video, reason, NO_PERSON)

    def _with_timeline(self, video: Video, scores: Scores | None, reason: str) -> Result:
        remarks = [reason]
        if scores and not self.is_of_recordings and self.labeller.novelty_remark in scores.warnings:
            remarks.append(self.labeller.novelty_remark)
        return replace(self._result(video, *remarks), over_time=scores)

    def _result(self, video: Video, *remarks: str) -> Result:
        return replace(Result.of(video, self._reason(*remarks)), model_fingerprint=self.fingerprint)

    def _reason(self, *remarks: str) -> str:
        """Join the remarks that are not dropped. Shards and kept chunks store several in one text."""
        clauses = clauses_of(joined_clauses(*remarks))
        # Only the ends are compared, since in a long video a remark begins with its time.
        return joined_clauses(*(clause for clause in clauses if not clause.endswith(self.dropped_remarks)))

    def _results_of_persons(self, videos: Sequence[Video]) -> Iterator[list[Result]]:
        """Yield each video's results: one per person, or a single one that says why there is none."""
        if self.timeline:
            videos = [replace(video, stretch="never") for video in videos]
        for scenes in scenes_in_batches(self.labeller, videos):
            results = self._results_of_crops(scenes)
            for scene in scenes:
                if scene.persons:
                    yield [next(results) for _ in scene.persons]
                elif scene.region is None:  # it cannot be read
                    yield [self._result(scene.video, scene.reason)]
                else:
                    yield [self.of_nobody(scene.video, scene.reason)]

    def _results_of_crops(self, scenes: Sequence[Scene]) -> Iterator[Result]:
        """Yield the result of every person of the scenes, in order."""
        seconds = crop_seconds(self.labeller)
        aspect = crop_aspect(self.features)
        persons = [(scene, person) for scene in scenes for person in scene.persons]
        videos = [scene.video for scene, _ in persons]
        crops = [scene.crops_of(person, seconds, aspect) for scene, person in persons]
        if self.timeline:
            timelines = zip(videos, self.labeller.score_chunks(crops), strict=True)
            results = (self._with_timeline(video, *scored) for video, scored in timelines)
        else:
            labels = zip(videos, self.labeller.predict_chunks(crops), strict=True)
            results = (self.labelled(video, *scored) for video, scored in labels)
        for (scene, person), result in zip(persons, results, strict=True):
            yield self.of_person(result, person, scene.is_mostly_overlapped(person, seconds), scene.reason)


def _file_states(video: Video) -> list[FileState]:
    return [FileState.of(path) for path in video.files]


def _with_coverage(video: Video, scores: Scores, reason: str) -> Scores:
    """Let a timeline span its blank ends, or warn if that of a damaged video is shorter than it should be."""
    extent = extent_of(video.path)
    if not extent:
        return scores
    (start, end) = within(video, extent)
    (first, last) = scores.span
    if BLANK in reason:  # latencies and time bins count from the beginning of the video
        return replace(scores, extent=(min(start, first), end if last < end < math.inf else last))
    if not _ROUNDING < (end - start) - (last - first) < math.inf:
        return scores
    warning = f"its timeline and totals cover only {last - first:.1f} of {end - start:.1f} s"
    return replace(scores, warnings=(warning, *scores.warnings))
