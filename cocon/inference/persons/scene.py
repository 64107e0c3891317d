"""The persons of a whole video, and the crops in which a model sees each of them."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import islice, pairwise

from cocon.datasets.chunks import chunks_of, extent_of, range_id
from cocon.datasets.manifest import Video
from cocon.inference.persons.crops import crop_around, is_overlapped
from cocon.inference.persons.detection import DETECTION_FPS, Detections, detect_in_chunks
from cocon.inference.persons.person import Person
from cocon.inference.persons.tracking import PATIENCE, Tracker
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.kept_chunks import EncodedChunk, KeptChunks, reasons_of, resumed_chunks
from cocon.video import Footage, Region, Span

#: Who is detected within so many seconds of a video's start or end counts as in view until there.
_NEAR_END = 0.5


@dataclass(frozen=True)
class Scene:
    """A video with its tracked persons.

    Attributes:
        video: the video, range or arena.
        reason: what is wrong with its file.
        region: the part of the frame that was searched; None if the video cannot be read.
        persons: in the order of their numbers.
    """

    video: Video
    reason: str
    region: Region | None = None
    persons: Sequence[Person] = ()

    def crops_of(self, person: Person, seconds: float, aspect: float) -> list[Video]:
        """Return the consecutive ranges of a person's time, each with a region around them.

        A region stands still during its range, since a moving one would add optical flow of its own.

        Args:
            person: one of :attr:`persons`.
            seconds: the usual length of a range.
            aspect: the width of a region over its height.
        """
        assert self.region is not None
        crops = []
        for span in _cut(person.span, seconds):
            region = crop_around(person, self.persons, span, self.region, aspect)
            path = Footage.of(self.video.path)._replace(region=region).path
            name = range_id(f"{self.video.id}, person {person.number}", span)
            crops.append(replace(self.video, id=name, location=path, span=span))
        return crops

    def is_mostly_overlapped(self, person: Person, seconds: float) -> bool:
        """Return whether at least half of a person's :meth:`crops_of` must show somebody else too."""
        overlapped = [is_overlapped(person, self.persons, span) for span in _cut(person.span, seconds)]
        return 2 * sum(overlapped) >= len(overlapped)


def find_persons(
    features: FeatureExtractor, videos: Sequence[Video], kept: KeptChunks | None = None
) -> list[Scene]:
    """Detect and track the persons of each video. The detections of long ones are cached in ``kept``."""
    chunks_by_video = [chunks_of(video, extent_of(video.path)) for video in videos]
    detected = resumed_chunks(chunks_by_video, lambda chunks, _: detect_in_chunks(features, chunks), kept)
    return [
        _tracked(video, chunks, islice(detected, len(chunks)))
        for video, chunks in zip(videos, chunks_by_video, strict=True)
    ]


def _tracked(video: Video, chunks: Sequence[Video], detected: Iterable[EncodedChunk]) -> Scene:
    """Track the persons through the detections of a video's chunks."""
    tracker = Tracker()
    reasons = []
    region = None
    start = math.inf
    end = 0.0
    previous_time = 0.0
    for arrays, reason in detected:
        reasons.append(reason)
        if not arrays:
            continue
        region = Region(*arrays["scene"].tolist())
        start = min(start, float(arrays["times"][0]))
        end = float(arrays["end"])
        for frame, time in enumerate(arrays["times"].tolist()):
            if time - previous_time > PATIENCE:
                tracker.end_tracks()
            previous_time = time
            tracker.update(time, Detections(*(arrays[name][frame].copy() for name in Detections._fields)))
    if end - start <= _NEAR_END:  # it has too few frames to confirm anybody
        tracker.confirm(1)
    persons = [track.person(_in_view(track.times, Span(start, end))) for track in tracker.confirmed]
    return Scene(video, reasons_of(chunks, reasons), region, persons)


def _in_view(times: Sequence[float], video: Span) -> Span:
    """Return when a person is in view who was detected at these times."""
    start = times[0]
    end = times[-1] + 1 / DETECTION_FPS
    if start - video.start < _NEAR_END:
        start = video.start
    if video.end - end < _NEAR_END:
        end = video.end
    return Span(start, end)


def _cut(span: Span, seconds: float) -> list[Span]:
    """Cut a span at multiples of ``seconds``. Persons thus have the same ranges, which are decoded once."""
    if span.end - span.start < 1.5 * seconds:
        return [span]
    first = math.ceil(span.start / seconds + 0.5)
    last = math.floor(span.end / seconds - 0.5)
    cuts = [seconds * multiple for multiple in range(first, last + 1)]
    return [Span(start, end) for start, end in pairwise([span.start, *cuts, span.end])]
