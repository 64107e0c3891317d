"""What a model remembers of its training data, and how a new clip or recording differs from that."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Self

import numpy as np
from pydantic import BaseModel

from cocon.files import fingerprint
from cocon.grouping import lists_by_key
from cocon.inference.views.traits import (
    Traits,
    clip_traits,
    oddness,
    person_count,
    picture_traits,
    signal_traits,
)
from cocon.registry.published_models import is_of_student
from cocon.registry.views import MOBILENET, PHOTOGRAPH, SIGNAL, view_named
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of
from cocon.shards.signals import SignalShard
from cocon.signals.measures import Measures
from cocon.signals.missing import describe_missing
from cocon.signals.signal import Signal
from cocon.student.features import Pictures

#: Begins each sentence on a difference in one view.
IN_VIEW = "in its view"
#: Ends the sentence on frames that are tall where those of the training were wide, or the reverse.
OTHER_SHAPE = "check if the video lies on its side"
MORE_PERSONS = "it shows more persons than usual in training: `cocon predict --per-person` labels each"
#: The usual number of persons is not exceeded by this share of the training clips.
_USUAL_SHARE = 0.9
#: So many training videos are described, and so many signatures of a view are kept.
_VIDEOS = 500
_SIGNATURES = 100
#: This share of the training at either end of a range may be faulty itself.
_FAULTY = 0.005
#: Among pictures, this share may be exceptions, such as a pale or a black clip; from so many clips on, one.
_EXCEPTIONS = 0.02
_FEWEST_WITH_EXCEPTION = 8
#: A magnitude or a contrast may leave the training's range by this factor. It tells g from m/s².
_FACTOR = 3.0
#: Grey pictures may leave the training's brightness by so many levels. For depth, that is a distance.
_BRIGHTNESS = 48
#: Pictures are grey below the first colourfulness, and clearly in colour above the second.
#: OpenCV tints the grey files that it writes by 1.25.
_GREY = 2.0
_COLOURED = 4.0
#: A grey clip is unlike a pale training only if that has so many times its colour.
_MORE_COLOURED = 1.5
#: Bars may cover this share of a frame more than in training.
_MORE_BARS = 0.15
#: Without a record of the training's bars, those of wide films pass, which cover up to this share.
_BARS_OF_FILMS = 0.5
#: A picture stands still if no place changes by the first number of levels, and moves above the second.
_STILL = 8
_MOVING = 16
#: A frame is clearly wide or tall if one side is so many times the other.
_OBLONG = 1.1
#: A clip may be shorter or longer than all of the training by ``_FACTOR``, or than their median by these.
_SHORTER_THAN_MEDIAN = 5
_LONGER_THAN_MEDIAN = 15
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
            ranges[kind][subject] = _range_of(values, with_exceptions=medium == _PICTURES)
        signatures = [clip.signature.tolist() for clip in traits[:: 1 + len(traits) // _SIGNATURES]]
        return cls(medium=medium, ranges=ranges, signatures=signatures, oddness=_range_of(oddities or [0])[1])

    def differences(self, traits: Sequence[Traits]) -> Iterator[str]:
        """Yield a clause for each trait whose median over some excerpts is far from the training's range."""
        for (kind, subject), values in _known_values(traits).items():
            if subject in self.ranges.get(kind, {}):
                yield from self._difference(kind, subject, float(np.median(values)))
        if any(map(self._has_new_bars, traits)):
            yield "black bars surround the image: cut them off, unless the training had them too"

    def _has_new_bars(self, traits: Traits) -> bool:
        """Return whether the frames have wider bars than the training had, or is likely to have had."""
        bars = traits.values.get(("bars", ""))
        if not bars:
            return False
        if "bars" in self.ranges:
            return bars > self.ranges["bars"][""][1] + _MORE_BARS
        return bars > _BARS_OF_FILMS or traits.values["side bars", ""] > _MORE_BARS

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
            case "colour" | "hues" if value < _GREY and low > max(_GREY, _MORE_COLOURED * value):
                yield "the frames are grey, but the training frames were in colour"
            case "brightness" if self._is_grey and not low - _BRIGHTNESS <= value <= high + _BRIGHTNESS:
                how = "darker" if value < low else "brighter"
                yield f"the frames are far {how} than in training: for depth, check the unit"
            case "movement" if value < _STILL and low > _MOVING:
                yield "nothing moves, unlike in training"
            case "aspect" if (value < 1 / _OBLONG and low > _OBLONG) or (
                value > _OBLONG and high < 1 / _OBLONG
            ):
                shape = "tall" if value < 1 else "wide"
                yield f"the frames are {shape}, unlike in training: {OTHER_SHAPE}"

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
    """The training data of a model, which earlier models know only in part or not at all.

    Attributes:
        views: by the names that users know them by.
        frames: the numbers of stored frames of the shortest and of the longest video.
        persons: the usual number of persons in a clip; None without poses or without labels per person.
    """

    views: dict[str, ViewReference] = {}
    frames: tuple[float, float] | None = None
    persons: int | None = None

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
        for stored in _of_cameras(by_view):
            traits = [_traits_of_clip(stored, video) for video in sample if stored.has(video)]
            views[_name_of(stored.view)] = ViewReference.of(_PICTURES, traits)
        for shard in signals:
            views[_name_of(shard.view)] = _of_signals(shard, sample)
        media = [view.medium for view in views.values()]
        for name, view in views.items():
            if media.count(view.medium) == 1:
                views[name] = view.model_copy(update={"signatures": []})
        return cls(
            views=views, frames=_range_of_frames(by_view, sample), persons=_usual_persons(by_view, sample)
        )

    def about_pictures(
        self, shards: Mapping[str, ShardSet], video_id: str, *, is_clip: bool = False
    ) -> list[str]:
        """Return sentences on how a video, whose views are in these shards, is unlike the training.

        Its movement and shape count only if it ``is_clip``, and no part of a timeline.
        """
        sentences = []
        for stored in _of_cameras(shards):
            if not stored.has(video_id):
                continue
            if is_clip:
                traits = _traits_of_clip(stored, video_id)
            else:
                traits = picture_traits(Pictures.of(stored, video_id))
            sentences += self.about_frames(_name_of(stored.view), traits)
        return sentences

    def about_persons(self, shards: Mapping[str, ShardSet], video_id: str) -> str:
        """Return a sentence if a video's poses show more persons than usual in training, and otherwise ""."""
        poses = shards.get("pose")
        if not (self.persons and poses and poses.has(video_id)):
            return ""
        return MORE_PERSONS if person_count(poses, video_id) > self.persons else ""

    def about_frames(self, name: str, traits: Traits) -> list[str]:
        """Return sentences on how pictures of these traits are unlike those of a view in training."""
        if name == MOBILENET and PHOTOGRAPH in self.views:  # both hold the frames of the same camera
            name = PHOTOGRAPH
        return _sentences(name, self._differences(name, [traits]))

    def about_length(self, frames: int, typical_frames: int) -> str:
        """Return a sentence if a clip is far shorter or longer than those of the training, and otherwise "".

        Args:
            frames: the number of its stored frames.
            typical_frames: their median in training, which is all that earlier models know; 0 if unknown.
        """
        if self.frames:
            too_few = self.frames[0] / _FACTOR
            too_many = self.frames[1] * _FACTOR
        elif typical_frames:
            too_few = typical_frames / _SHORTER_THAN_MEDIAN
            too_many = typical_frames * _LONGER_THAN_MEDIAN
        else:
            return ""
        if frames <= too_few:
            return "it is far shorter than the training clips, or has far fewer frames per second"
        if frames > too_many:
            return "it is far longer than the training clips: a timeline would label its parts"
        return ""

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
        view = self.views.get(name, ViewReference())
        clauses = list(dict.fromkeys(view.differences(traits)))[:_MOST_CLAUSES]
        if view.signatures:
            alike = {key: other for key, other in self.views.items() if other.medium == view.medium}
            distances = {key: other.distance(traits) for key, other in alike.items() if other.signatures}
            nearest = min(distances, key=distances.__getitem__)
            if distances[name] > _NEARER * max(distances[nearest], view.usual_distance):
                clauses.insert(0, f"it looks like the training's view {nearest}: check if they are swapped")
        return clauses


def _of_cameras(shards: Mapping[str, ShardSet]) -> list[ShardSet]:
    """Return the shards that hold the frames of each camera. The student's stand in for those of rgb."""
    cameras = [stored for view, stored in shards.items() if view_named(view).content == "photograph"]
    student = shards.get(MOBILENET)
    if student and PHOTOGRAPH not in shards and is_of_student(student.shards[0].parameters):
        cameras.append(student)
    return cameras


def _traits_of_clip(stored: ShardSet, video_id: str) -> Traits:
    row = stored.videos[video_id]
    return clip_traits(Pictures.of(stored, video_id), row.source_width / max(1, row.source_height))


def _range_of_frames(shards: Mapping[str, ShardSet], ids: Sequence[str]) -> tuple[float, float] | None:
    """Return the range of the videos' numbers of stored frames; None if there are only observed views."""
    for view, stored in shards.items():
        if not view_named(view).origin:
            counts = [stored.videos[video].frames for video in ids if stored.has(video)]
            return _range_of(counts, with_exceptions=True) if counts else None
    return None


def _usual_persons(shards: Mapping[str, ShardSet], ids: Sequence[str]) -> int | None:
    """Return how many persons the videos usually show at most; None if that would not help a user."""
    poses = shards.get("pose")
    if poses is None or poses.shards[0].codec != "keypoints":
        return None
    if any(view_named(view).origin for view in shards):  # extra modalities cannot be divided among persons
        return None
    counts = [person_count(poses, video) for video in ids if poses.has(video)]
    return max(1, int(np.quantile(counts, _USUAL_SHARE, method="higher"))) if counts else None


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
    pairs = (pair for excerpt in traits for pair in excerpt.values.items())
    return lists_by_key((key, value) for key, value in pairs if np.isfinite(value))


def _range_of(values: Sequence[float], *, with_exceptions: bool = False) -> tuple[float, float]:
    """Return the lowest and the highest value, but for faulty ones and, if so wanted, exceptions."""
    ordered = sorted(values)
    faulty = int(_FAULTY * len(ordered))
    if with_exceptions and len(ordered) >= _FEWEST_WITH_EXCEPTION:
        faulty = math.ceil(_EXCEPTIONS * len(ordered))
    return ordered[faulty], ordered[-1 - faulty]


def _name_of(view: str) -> str:
    return view_named(view).origin or view


def _sentences(name: str, clauses: Iterable[str]) -> list[str]:
    return [f"{IN_VIEW} {name}, {clause}" for clause in clauses]
