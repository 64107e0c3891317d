"""Cuts the recordings of a project into stretches, which are suggested as clips are."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.classifiers.compat.read import read_classifier
from cocon.classifiers.timelines.classifier import StepClassifier
from cocon.classifiers.timelines.files import EVENTS
from cocon.classifiers.timelines.intervals import covered, merged
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest
from cocon.datasets.own.untrimmed.chunks import CHUNK, range_id
from cocon.datasets.own.untrimmed.events import Event, read_events
from cocon.errors import DatasetError
from cocon.features.clips.table import Features
from cocon.features.steps.components import StepFeatures, recordings_in
from cocon.features.steps.tracks import Track
from cocon.files.checked import read_npz, reading
from cocon.shards.ranges import range_of
from cocon.video import Span

#: s; long enough to recognise a behaviour, short enough to show one
_SECONDS = 2.4
#: of each view that describe a stretch. They are standardised, which would magnify the later ones.
_COMPONENTS = 16


class Stretches(NamedTuple):
    """What a project of recordings has.

    Attributes:
        videos: all stretches that are unknown, and those that mostly have one label. Those of one chunk of a
            recording are a group, so that no test stretch lies beside one that is trained on.
        features: of these, by view.
        annotated: the rows of a table: all annotated time, and one for each recording that says that its
            other time is unknown.
        probabilities: by id, the mean scores of the project's classifier of timelines, and last what they
            leave to the background; empty before there is one.
    """

    videos: list[Video]
    features: dict[str, Features]
    annotated: list[Video]
    probabilities: dict[str, np.ndarray]


def read_stretches(results: Path) -> Stretches:
    """The stretches of ``results/<name>``; raises DatasetError if a file is missing or damaged."""
    instants = {
        path.stem: StepFeatures.read(path) for path in sorted((results / "instants").glob("[!.]*.npz"))
    }
    if not instants:
        raise DatasetError(f"there are no features in {results / 'instants'}", "run `cocon run` first")
    events: dict[str, list[Event]] = defaultdict(list)
    for event in read_events(results / "events.csv") if (results / "events.csv").exists() else ():
        events[event.recording].append(event)
    paths = {range_of(video.id)[0]: video.path for video in read_manifest(results / "manifest.csv")}
    trained = {
        range_of(video.id)[0]
        for video in read_manifest(results / "pretraining.csv")
        if TRAIN in video.splits.values()
    }
    tested = {name for name, own in events.items() if {e.split for e in own} == {TEST}} - trained
    annotated = []
    for name, path in paths.items():
        annotated += [Video(name, path, "", "", {"1": TRAIN})] * (name not in tested)
        for _, start, end, label, role, group in events[name]:
            span = Span(start, end)
            annotated.append(Video(range_id(name, span), path, label, group, {"1": role}, span=span))
    videos, rows, probabilities = [], defaultdict(list), {}
    classifier = _classifier(results / "events" / EVENTS, instants) if events else None
    for name, tracks in recordings_in(instants).items():
        for track in tracks if name in paths and name not in tested else ():
            p_TC = classifier.scores(track).p_TC if classifier else None
            filled = track.filled()
            for span, label, role, part in _stretches(track, events[name]):
                group = f"{name}@{span.start // CHUNK}"
                videos.append(Video(range_id(name, span), paths[name], label, group, {"1": role}, span=span))
                if p_TC is not None:
                    p_C = p_TC[part].mean(0)
                    probabilities[videos[-1].id] = np.append(p_C, max(0, 1 - p_C.sum()))
                for view, z_TK in filled.components.items():
                    rows[view].append(_described(z_TK[part, :_COMPONENTS].astype(np.float32)))
    ids = [video.id for video in videos]
    # Under no view's name: these are plain vectors.
    features = {view: Features.of_vectors(ids, np.array(x), "", "") for view, x in rows.items()}
    return Stretches(videos, features, annotated, probabilities)


def _classifier(path: Path, instants: Mapping[str, StepFeatures]) -> StepClassifier | None:
    """None if there is none, or one of other features."""
    if not path.exists():
        return None
    hint = "delete its folder, and run `cocon run` in the project"
    with reading(path, "classifier of timelines", DatasetError, missing=hint, damaged=hint):
        classifier = read_classifier(read_npz(path))
    fits = all(view in instants and instants[view].step == classifier.step for view in classifier.projections)
    return classifier if fits else None


def _stretches(track: Track, events: Sequence[Event]) -> Iterator[tuple[Span, str, str, slice]]:
    """Time, label, role and time steps of each; one that is annotated only in part is left out."""
    count = max(1, int((track.end - track.times_T[0] + 1e-3) / _SECONDS))
    ends = np.minimum(track.times_T[0] + _SECONDS * np.arange(count + 1), track.end).round(3)
    spans_N2, kinds = np.array(list(pairwise(ends))), sorted({(e.label, e.split) for e in events})
    times = (merged(np.array([e[1:3] for e in events if (e.label, e.split) == kind])) for kind in kinds)
    seconds_NK = np.reshape([covered(own_E2, spans_N2) for own_E2 in times], (len(kinds), count)).T
    for (start, end), seconds_K in zip(spans_N2.tolist(), seconds_NK, strict=True):
        first, stop = np.searchsorted(track.times_T + 1e-3, [start, end]).tolist()
        if stop > first and seconds_K.sum() < 1e-3:
            yield Span(start, end), "", TRAIN, slice(first, stop)
        elif stop > first and seconds_K.max() > (end - start) / 2:
            yield Span(start, end), *kinds[seconds_K.argmax()], slice(first, stop)


def _described(z_TK: np.ndarray) -> np.ndarray:
    """Mean, deviation and trend, (3 K,)."""
    trend_K = np.linspace(-1, 1, len(z_TK), dtype=np.float32) @ (z_TK - z_TK.mean(0)) / len(z_TK)
    return np.concatenate([z_TK.mean(0), z_TK.std(0), trend_K])
