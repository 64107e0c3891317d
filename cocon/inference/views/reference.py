"""What a model remembers of its training data, and how a new clip or recording differs from that."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Self

import numpy as np
from pydantic import BaseModel

from cocon.files import fingerprint
from cocon.inference.views.traits import Traits, oddness, picture_traits, signal_traits
from cocon.registry.published_models import is_of_student
from cocon.registry.views import MOBILENET, PHOTOGRAPH, SIGNAL, view_named
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of
from cocon.shards.signals import SignalShard
from cocon.signals.measures import Measures
from cocon.signals.missing import describe_missing
from cocon.signals.signal import Signal
from cocon.student.features import Pictures

#: So many training videos are described, and so many signatures of a view are kept.
_VIDEOS = 500
_SIGNATURES = 100
#: This share of the training at either end of a range may be faulty itself.
_FAULTY = 0.005
#: A magnitude or a contrast may leave the training's range by this factor. See benchmarks/alarms.py.
_FACTOR = 3.0
#: Grey pictures may leave the training's brightness by so many levels. For depth, that is a distance.
_BRIGHTNESS = 48
#: Pictures are grey below the first colourfulness, and clearly in colour above the second.
_GREY = 1.0
_COLOURED = 4.0
#: A posture or a level may be off by so many standard deviations, or by so many more than a training clip.
_ODD = 2.5
_ODDER = 0.5
#: A view is taken for another one if its signature is so many times nearer to that one's.
_NEARER = 2.0
#: Another unit shows in every channel, so only the first differences are named.
_MOST_CLAUSES = 3
_PICTURES = "pictures"


class ViewReference(BaseModel, frozen=True):
    """The training data of one camera, tracker or sensor.

    Attributes:
        medium: equal for views whose files could be given in each other's place.
        ranges: the lowest and the highest value of each trait, by its kind and then by its subject.
        signatures: those of some clips; empty unless another view has the same medium.
        oddness: the highest :func:`~cocon.inference.views.traits.oddness` of a clip.
    """

    medium: str = ""
    ranges: dict[str, dict[str, tuple[float, float]]] = {}
    signatures: list[list[float]] = []
    oddness: float = 0.0

    @classmethod
    def of(cls, medium: str, traits: Sequence[Traits], oddities: Sequence[float] = ()) -> Self:
        """Summarise the traits and the oddness of training clips."""
        ranges: dict[str, dict[str, tuple[float, float]]] = defaultdict(dict)
        for (kind, subject), values in _known_values(traits).items():
            ranges[kind][subject] = _range_of(values)
        signatures = [clip.signature.tolist() for clip in traits[:: 1 + len(traits) // _SIGNATURES]]
        return cls(medium=medium, ranges=ranges, signatures=signatures, oddness=_range_of(oddities or [0])[1])

    def differences(self, traits: Sequence[Traits]) -> Iterator[str]:
        """Yield a clause for each trait whose median over some excerpts is far from the training's range."""
        for (kind, subject), values in _known_values(traits).items():
            if subject in self.ranges.get(kind, {}):
                yield from self._difference(kind, subject, float(np.median(values)))

    def _difference(self, kind: str, subject: str, value: float) -> Iterator[str]:
        low, high = self.ranges[kind][subject]
        match kind:
            case "magnitude" if value > 0 and high > 0 and not low / _FACTOR <= value <= high * _FACTOR:
                usual = f"{low:.3g} to {high:.3g} in training"
                yield f"the size of {subject} is {value:.3g}, against {usual}: check the unit"
            case "range" if value == 0 < low:
                yield f"{subject} never changes, unlike in training"
            case "contrast" if value < low / _FACTOR:
                yield "the frames have far less contrast than in training"
            case "colour" if value > _COLOURED and high < _GREY:
                yield "the frames are in colour, but the training frames were grey"
            case "colour" if value < _GREY and low > _COLOURED:
                yield "the frames are grey, but the training frames were in colour"
            case "brightness" if self._is_grey and not low - _BRIGHTNESS <= value <= high + _BRIGHTNESS:
                how = "darker" if value < low else "brighter"
                yield f"the frames are far {how} than in training: for depth, check the unit"

    @property
    def _is_grey(self) -> bool:
        return self.ranges["colour"][""][1] < _GREY

    def distance(self, traits: Sequence[Traits]) -> float:
        """Return the median distance from the signatures of some excerpts to the nearest of the training."""
        return float(np.median([self._distances(excerpt.signature)[0] for excerpt in traits]))

    @cached_property
    def usual_distance(self) -> float:
        """The median distance from a signature of the training to the nearest other one."""
        return float(np.median([self._distances(signature)[:2].max() for signature in self._matrix]))

    def _distances(self, signature_S: np.ndarray) -> np.ndarray:
        return np.sort(np.linalg.norm(self._matrix - signature_S, axis=1))

    @cached_property
    def _matrix(self) -> np.ndarray:
        return np.array(self.signatures)


class Reference(BaseModel, frozen=True):
    """The training data of a model, by the names that users know the views by. Earlier models have none."""

    views: dict[str, ViewReference] = {}

    @classmethod
    def fit(cls, shards: Iterable[ShardSet], signals: Iterable[SignalShard], ids: Iterable[str]) -> Self:
        """Describe the training data.

        Args:
            shards: the stored views of pictures. Those that a camera has not recorded itself are skipped.
            signals: the stored tracks and sensors.
            ids: the clips, or ranges of recordings, that the model has learned from.
        """
        sample = sorted(ids, key=fingerprint)[:_VIDEOS]
        views = {}
        by_view = {stored.view: stored for stored in shards}
        described = [stored for view, stored in by_view.items() if view_named(view).content == "photograph"]
        student = by_view.get(MOBILENET)
        if student and PHOTOGRAPH not in by_view and is_of_student(student.shards[0].parameters):
            described.append(student)
        for stored in described:
            traits = [picture_traits(Pictures.of(stored, video)) for video in sample if stored.has(video)]
            views[_name_of(stored.view)] = ViewReference.of(_PICTURES, traits)
        for shard in signals:
            views[_name_of(shard.view)] = _of_signals(shard, sample)
        media = [view.medium for view in views.values()]
        for name, view in views.items():
            if media.count(view.medium) == 1:
                views[name] = view.model_copy(update={"signatures": []})
        return cls(views=views)

    def about_pictures(self, shards: Mapping[str, ShardSet], video_id: str) -> list[str]:
        """Return sentences on how a video, whose views are in these shards, is unlike the training."""
        sentences = []
        for view, stored in shards.items():
            if _name_of(view) in self.views and not view_named(view).is_observed and stored.has(video_id):
                sentences += self.about_frames(_name_of(view), Pictures.of(stored, video_id))
        return sentences

    def about_frames(self, name: str, pictures: Pictures) -> list[str]:
        """Return sentences on how the pictures of the view of this name are unlike the training."""
        if name not in self.views:
            return []
        return _sentences(name, self._differences(name, [picture_traits(pictures)]))

    def about_signal(
        self, name: str, signal: Signal, measures: Measures, static_TC: np.ndarray | None = None
    ) -> list[str]:
        """Return sentences on how tracks or channels are unlike the training.

        Args:
            name: the name of their view.
            signal: the samples of a clip or a recording, in the layout of the measures.
            measures: those of the training.
            static_TC: the signal's static measures, if they are already taken.
        """
        clauses = []
        most_oddness = _ODD
        if name in self.views:
            clauses = self._differences(name, signal_traits(signal, measures))
            most_oddness = max(_ODD, self.views[name].oddness + _ODDER)
        if not clauses and oddness(signal, measures, static_TC) > most_oddness:
            clauses.append("the values are unlike those of the training: check their units and axes")
        shares_P = measures.missing_shares(signal)
        if missing := describe_missing(measures.layout, shares_P, measures.usually_missing):
            clauses.append(missing)
        return _sentences(name, clauses)

    def _differences(self, name: str, traits: Sequence[Traits]) -> list[str]:
        view = self.views[name]
        clauses = list(view.differences(traits))[:_MOST_CLAUSES]
        if view.signatures:
            alike = {key: other for key, other in self.views.items() if other.medium == view.medium}
            distances = {key: other.distance(traits) for key, other in alike.items() if other.signatures}
            nearest = min(distances, key=distances.__getitem__)
            if distances[name] > _NEARER * max(distances[nearest], view.usual_distance):
                clauses.insert(0, f"it looks like the training's view {nearest}: check if they are swapped")
        return clauses


def _of_signals(shard: SignalShard, ids: Sequence[str]) -> ViewReference:
    """Describe the files that some clips, or ranges of recordings, are of."""
    are_clips = shard.view.endswith(SIGNAL)
    names = ids if are_clips else dict.fromkeys(range_of(video)[0] for video in ids)
    traits = []
    oddities = []
    for name in filter(shard.videos.__contains__, names):
        signal = shard.signal(name)
        traits += signal_traits(signal, shard.measures)
        if are_clips:  # a clip may show nothing but a rare posture
            oddities.append(oddness(signal, shard.measures))
    return ViewReference.of(fingerprint(shard.measures.layout), traits, oddities)


def _known_values(traits: Sequence[Traits]) -> dict[tuple[str, str], list[float]]:
    values = defaultdict(list)
    for excerpt in traits:
        for key, value in excerpt.values.items():
            if np.isfinite(value):
                values[key].append(value)
    return values


def _range_of(values: Sequence[float]) -> tuple[float, float]:
    ordered = sorted(values)
    faulty = int(_FAULTY * len(ordered))
    return ordered[faulty], ordered[-1 - faulty]


def _name_of(view: str) -> str:
    return view_named(view).origin or view


def _sentences(name: str, clauses: Iterable[str]) -> list[str]:
    return [f"in its view {name}, {clause}" for clause in clauses]
