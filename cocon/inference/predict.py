"""Runs a model on videos, for ``cocon predict`` and for the Python API."""

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from cocon.datasets.chunks import extent_of, within
from cocon.datasets.manifest import Video
from cocon.inference.events import EventSegmenter
from cocon.inference.labeller import Labeller
from cocon.inference.outputs.result import Result
from cocon.inference.persons.labelling import CROP_REMARKS, label_persons, labeller_of_persons
from cocon.inference.saved_model.load import Model
from cocon.inference.views.kept_chunks import KeptChunks
from cocon.shards.format import FileState
from cocon.text.words import joined_clauses
from cocon.timelines.prediction.scores import Scores, Segmenter

_GROWING = "the file was still being written during the prediction, so its end may be missing"
#: A complete timeline may be this many seconds shorter than its file declares.
_ROUNDING = 1.0

Predictor = Callable[[Sequence[Video]], Iterator[Result]]
"""Yields the scores of each video, in order; :meth:`Result.decoded` adds the segments of a timeline."""


def predictor(
    model: Model | Labeller, timeline: bool, fast: bool = False, kept: KeptChunks | None = None
) -> Predictor:
    """Return the function that scores videos.

    Args:
        model: a saved model, or a zero-shot labeller.
        timeline: whether to score over time instead of labelling whole videos.
        fast: whether to use the saved model's fast classifier.
        kept: stores the finished chunks of long recordings, so that a stopped timeline resumes.
    """
    if isinstance(model, Labeller):
        if timeline:
            return partial(_predict_timelines, replace(model, kept=kept))
        return partial(_predict_labels, model)
    if timeline:
        predict = partial(_predict_timelines, model.segmenter(fast, kept))
    else:
        predict = partial(_predict_labels, model.fast_labeller if fast else model.labeller)
    if adaptation := model.config.adaptation:
        return lambda videos: (without_remarks(result, adaptation.remarks) for result in predict(videos))
    return predict


def results_by_video(
    model: Model | Labeller,
    videos: Sequence[Video],
    *,
    timeline: bool,
    fast: bool = False,
    per_person: bool = False,
    kept: KeptChunks | None = None,
) -> Iterator[list[Result]]:
    """Yield the results of each video: its own, or with ``per_person`` those of its persons.

    The other arguments are those of :func:`predictor`.
    """
    if not per_person:
        for result in predictor(model, timeline, fast, kept)(videos):
            yield [result]
        return
    labeller = replace(labeller_of_persons(model, fast), kept=kept)
    dropped_remarks: tuple[str, ...] = CROP_REMARKS
    if isinstance(model, Model) and model.config.adaptation:
        dropped_remarks += model.config.adaptation.remarks
    states = list(map(_file_states, videos))
    for video, state, results in zip(videos, states, label_persons(labeller, timeline, videos), strict=True):
        growth = _about_growth(video, state)
        results = [without_remarks(result, dropped_remarks) for result in results]
        yield [replace(result, reason=joined_clauses(result.reason, growth)) for result in results]


def without_remarks(result: Result, remarks: tuple[str, ...]) -> Result:
    """Drop the clauses of a result's reason that end in these words, such as what a model was adapted to."""
    # In a long video, a clause begins with its time.
    clauses = [clause for clause in result.reason.split("; ") if not clause.endswith(remarks)]
    return replace(result, reason=joined_clauses(*clauses))


def _predict_labels(labeller: Labeller | EventSegmenter, videos: Sequence[Video]) -> Iterator[Result]:
    states = list(map(_file_states, videos))
    for video, state, (windows, p_C) in zip(videos, states, labeller.predict(videos), strict=True):
        scores = dict(zip(labeller.classes, p_C.tolist(), strict=windows.usable))
        yield replace(_result(video, state, windows.reason), scores=scores)


def _predict_timelines(segmenter: Segmenter, videos: Sequence[Video]) -> Iterator[Result]:
    states = list(map(_file_states, videos))
    for video, state, (scores, reason) in zip(videos, states, segmenter.scores(videos), strict=True):
        if scores and reason:
            scores = replace(scores, warnings=(*_coverage_warnings(video, scores), *scores.warnings))
        yield replace(_result(video, state, reason), over_time=scores)


def _file_states(video: Video) -> list[FileState]:
    return [FileState.of(path) for path in video.files]


def _result(video: Video, before: Sequence[FileState], reason: str) -> Result:
    """Return a result without scores, which notes if the video's files have changed since ``before``."""
    return Result.of(video, joined_clauses(reason, _about_growth(video, before)))


def _about_growth(video: Video, before: Sequence[FileState]) -> str:
    # A file that is being recorded declares no length, so only its growth shows that it is incomplete.
    return _GROWING if any(map(FileState.contradicts, _file_states(video), before)) else ""


def _coverage_warnings(video: Video, scores: Scores) -> Iterator[str]:
    """Yield a warning if the timeline of a damaged video is shorter than the video should be."""
    if extent := extent_of(video.path):
        (start, end) = within(video, extent)
        (first, last) = scores.span
        missing_seconds = (end - start) - (last - first)
        if _ROUNDING < missing_seconds < math.inf:
            yield f"its timeline and totals cover only {last - first:.1f} of {end - start:.1f} s"
