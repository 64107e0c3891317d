"""From videos to their results, for the command and for Python."""

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from cocon.datasets.manifest import Video
from cocon.datasets.own.untrimmed.chunks import extent_of, within
from cocon.inference.events import EventSegmenter
from cocon.inference.labeller import Labeller
from cocon.inference.outputs.result import Result
from cocon.inference.saved_model.load import Model
from cocon.inference.scores import Scores, Segmenter
from cocon.inference.views.kept_chunks import KeptChunks
from cocon.shards.format import FileState

_GROWING = "the file was still being written during the prediction, so its end may be missing"
#: s by which a whole timeline may be shorter than its file declares
_ROUNDING = 1.0

Predictor = Callable[[Sequence[Video]], Iterator[Result]]
"""Yields the scores of each video, in order; :meth:`Result.decoded` adds the segments of a timeline."""


def predictor(
    model: Model | Labeller, timeline: bool, fast: bool = False, kept: KeptChunks | None = None
) -> Predictor:
    """What scores whole videos or timelines: with a model, perhaps its ``fast`` classifier, or zero-shot."""
    if isinstance(model, Labeller):
        return partial(_over_time, replace(model, kept=kept)) if timeline else partial(_whole, model)
    if timeline:
        return partial(_over_time, model.segmenter(fast, kept))
    return partial(_whole, model.fast_labeller if fast else model.labeller)


def _whole(labeller: Labeller | EventSegmenter, videos: Sequence[Video]) -> Iterator[Result]:
    states = list(map(_states, videos))
    for video, state, (read, p_C) in zip(videos, states, labeller.predict(videos), strict=True):
        scores = dict(zip(labeller.classes, p_C.tolist(), strict=read.usable))
        yield replace(_result(video, state, read.reason), scores=scores)


def _over_time(segmenter: Segmenter, videos: Sequence[Video]) -> Iterator[Result]:
    states = list(map(_states, videos))
    for video, state, (scores, reason) in zip(videos, states, segmenter.scores(videos), strict=True):
        if scores and reason:
            scores = replace(scores, warnings=(*_lost_ends(video, scores), *scores.warnings))
        yield replace(_result(video, state, reason), over_time=scores)


def _states(video: Video) -> list[FileState]:
    return [FileState.of(each) for each in (video.path, *(file.path for file in video.signals.values()))]


def _result(video: Video, before: Sequence[FileState], reason: str) -> Result:
    """Without an answer yet. A file that is being recorded declares no length, so only its growth tells."""
    if any(map(FileState.contradicts, _states(video), before)):
        reason = "; ".join(filter(None, [reason, _GROWING]))
    return Result(video.id, video.path.absolute(), reason, cells=video.cells, signals=video.signals)


def _lost_ends(video: Video, scores: Scores) -> Iterator[str]:
    """What damage means for the totals; the decoder's reasons speak of packets and chunks."""
    if extent := extent_of(video.path):
        (start, end), (first, last) = within(video, extent), scores.span
        if _ROUNDING < (end - start) - (last - first) < math.inf:
            yield f"its timeline and totals cover only {last - first:.1f} of {end - start:.1f} s"
