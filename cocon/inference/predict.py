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
        return lambda videos: (_without_remarks(result, adaptation.remarks) for result in predict(videos))
    return predict


def _without_remarks(result: Result, remarks: tuple[str, ...]) -> Result:
    """Drop the differences from the training that a model was adapted to, such as grey frames."""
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
    # A file that is being recorded declares no length, so only its growth shows that it is incomplete.
    if any(map(FileState.contradicts, _file_states(video), before)):
        reason = "; ".join(filter(None, [reason, _GROWING]))
    return Result(video.id, video.path.absolute(), reason, cells=video.cells, signals=video.signals)


def _coverage_warnings(video: Video, scores: Scores) -> Iterator[str]:
    """Yield a warning if the timeline of a damaged video is shorter than the video should be."""
    if extent := extent_of(video.path):
        (start, end) = within(video, extent)
        (first, last) = scores.span
        missing_seconds = (end - start) - (last - first)
        if _ROUNDING < missing_seconds < math.inf:
            yield f"its timeline and totals cover only {last - first:.1f} of {end - start:.1f} s"
