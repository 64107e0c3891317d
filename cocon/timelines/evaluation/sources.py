"""What each source of views adds to the others, and how much of it is missing."""

from collections import ChainMap, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from cocon.shards.ranges import chunk_of
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.evaluation.metrics import FrameSeconds
from cocon.timelines.evaluation.prediction import Prediction, predict
from cocon.timelines.evaluation.result import Source, measure
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.features.sources import by_source, has_views

#: s; a recording in which less is missing is complete
_MOMENT = 1.0


def predict_without(data: Annotated, classifier: StepClassifier | None, views: Sequence[str]) -> Prediction:
    """Return the timelines that a classifier gives if some views are absent.

    Args:
        data: the annotated time to predict.
        classifier: None gives empty timelines.
        views: those that are absent.
    """
    return predict(replace(data, tracks=[track.without(views) for track in data.tracks]), classifier)


def sources_of(
    features: Mapping[str, StepFeatures],
    tested: Annotated,
    given: Prediction,
    without: Sequence[Prediction],
    frame: FrameSeconds,
) -> Iterator[Source]:
    """Yield what each source of views adds, and how much of it is missing.

    Args:
        features: by view.
        tested: the held-out time.
        given: its timelines with all views.
        without: the same without each source in turn; not read if there is only one.
        frame: s from one frame to the next.
    """
    sources = by_source(features)
    present = [
        np.array([has_views(t.components, views) for views in sources.values()]) for t in tested.tracks
    ]
    for number, (name, views) in enumerate(sources.items()):
        recordings = {
            tested.recording_at(track.times_T[0])
            for track, has_ST in zip(tested.tracks, present, strict=True)
            if (has_ST[number] & (has_ST.sum(0) > 1)).any()
        }
        part = tested.part(
            [stretch for stretch in tested.stretches if tested.recording_at(stretch.start) in recordings]
        )
        lacking = _seconds_without(features, views)
        yield Source(
            name=name,
            lacking=len(lacking),
            lacking_seconds=sum(lacking),
            given=measure(part, given, frame) if part.stretches else None,
            without=measure(part, without[number], frame) if part.stretches else None,
        )


def _seconds_without(features: Mapping[str, StepFeatures], views: Sequence[str]) -> list[float]:
    """Return for how many seconds each incomplete recording lacks any of these views."""
    seconds: dict[str, float] = defaultdict(float)
    for video, times in ChainMap(*(dict(view.times) for view in features.values())).items():
        has_T = has_views({view: features[view].at(video, times[:-1]) for view in views}, views)
        seconds[chunk_of(video)[0]] += float(np.diff(times)[~has_T].sum())
    return [missing for missing in seconds.values() if missing >= _MOMENT]
