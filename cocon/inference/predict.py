"""From videos to their results, for the command and for Python."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from cocon.datasets.manifest import Video
from cocon.inference.events import EventSegmenter
from cocon.inference.labeller import Labeller
from cocon.inference.outputs.result import Result
from cocon.inference.saved_model.load import Model
from cocon.inference.scores import Segmenter
from cocon.inference.views.kept_chunks import KeptChunks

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
    for video, (read, p_C) in zip(videos, labeller.predict(videos), strict=True):
        scores = dict(zip(labeller.classes, p_C.tolist(), strict=read.usable))
        yield Result(video.id, video.path.absolute(), read.reason, scores)


def _over_time(segmenter: Segmenter, videos: Sequence[Video]) -> Iterator[Result]:
    for video, (scores, reason) in zip(videos, segmenter.scores(videos), strict=True):
        yield Result(video.id, video.path.absolute(), reason, over_time=scores)
