"""``learned.json``: the footage that a model has learned from, with labels or without. No figure counts it.

A file is known by a hash of its content alone. It is recognised under any name and in any folder, and the
model reveals neither. A clip that was encoded again or trimmed is known by a digest of its frames.
"""

import base64
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np
import xxhash
from pydantic import BaseModel

from cocon.datasets.chunks import extent_of
from cocon.datasets.copies import stored_signature
from cocon.datasets.digests import Digests, digest, digest_frames
from cocon.datasets.manifest import Video
from cocon.files.sampled_hash import sampled_hash
from cocon.shards import ShardSet
from cocon.timelines.classifier.intervals import complement, covered, merged, within
from cocon.timelines.recordings.events import Event
from cocon.video import Span
from cocon.video.footage import Footage, Region

#: Ranges that share fewer seconds only touch, as carelessly marked neighbours do.
_TOUCH = 0.25
#: Stands for the end of a file, in seconds, since JSON has no infinity.
_END = 1e9
_WHOLE = Span(0.0, math.inf)
_NOTHING_READ = xxhash.xxh3_64().hexdigest()


class Part(NamedTuple):
    """The seconds of a file, and the region of its picture; None is the whole picture."""

    start: float
    end: float
    region: Region | None = None


class _File(NamedTuple):
    """One file of a recording: its hash, and its time on the recording's clock."""

    hash: str
    start: float
    end: float


class Learned(BaseModel):
    """The footage that a model has learned from.

    Attributes:
        files: the parts of each file that were labelled or adapted to, by its
            :func:`~cocon.files.sampled_hash.sampled_hash`.
        unknown: the number of training videos whose files could not be read, and are not among ``files``.
        pseudo_labelled: the footage that self-training has labelled, if there is any.
        pretrained: the footage that its encoders were pretrained on, if it has any.
        partners: the files of other modalities that belong to any of these clips.
        digests: the :mod:`~cocon.datasets.digests` of these clips, in Base64, if the model reads rgb.
    """

    files: dict[str, list[Part]] = {}
    unknown: int = 0
    pseudo_labelled: "Learned | None" = None
    pretrained: "Learned | None" = None
    partners: "Learned | None" = None
    digests: list[str] = []

    @classmethod
    def of(cls, ranges: Iterable[tuple[Path, Span | None]], noted: Mapping[Path, str]) -> Self:
        """Hash the footage of a training.

        Args:
            ranges: the path of each clip or annotated recording, and its seconds; None: all of them.
            noted: the hashes that are known already, by path. These files are not read.
        """
        hash_of = cache(lambda path: noted.get(path) or _hash(path))
        spans: dict[tuple[str, Region | None], list[Span]] = {}
        unknown = set()
        for path, span in ranges:
            start, end = span or _WHOLE
            footage = Footage.of(path)
            for file in _files(footage, hash_of):
                shared = Span(max(start, file.start) - file.start, min(end, file.end) - file.start)
                if not file.hash:
                    unknown.add(path)
                elif shared.start <= shared.end:
                    spans.setdefault((file.hash, footage.region), []).append(shared)
        files: dict[str, list[Part]] = {}
        for (file_hash, region), file_spans in spans.items():
            for start, end in merged(np.array(file_spans)).round(3).tolist():
                files.setdefault(file_hash, []).append(Part(start, end, region))
        # The order of the table would reveal the classes.
        return cls(files=dict(sorted(files.items())), unknown=len(unknown))

    def with_videos(self, videos: Sequence[Video]) -> Self:
        """Return a copy that also has these videos or ranges, and their files of other modalities."""
        learned = self._with_ranges((video.path, video.span) for video in videos)
        if partners := [(path, None) for video in videos for path in _partners_of(video)]:
            learned.partners = (self.partners or Learned())._with_ranges(partners)
        return learned

    def _with_ranges(self, ranges: Iterable[tuple[Path, Span | None]]) -> Self:
        added = self.of(ranges, {})
        hashes = sorted({*self.files, *added.files})
        files = {key: [*self.files.get(key, ()), *added.files.get(key, ())] for key in hashes}
        return self.model_copy(update={"files": files, "unknown": self.unknown + added.unknown})

    def among(self, videos: Sequence[Video]) -> list[bool]:
        """Return for each video or range whether the model has seen it, a part of it, or a file of it."""
        time_in = cache(self._time_in)  # many ranges share a file
        answers = []
        for video in videos:
            start, end = np.minimum(video.span or _WHOLE, _END)
            learned_K2 = time_in(video.path)
            if not len(learned_K2):
                answers.append(self._has_partner_of(video))
                continue
            (shared,) = covered(learned_K2, np.array([[start, end]]))
            answers.append(bool(shared > 0 and (not video.span or shared > min(_TOUCH, (end - start) / 2))))
        return answers

    def copies_among(self, batches: Iterable[ShardSet]) -> set[str]:
        """Return the ids of the videos in some shards of rgb that show what a learned clip has shown."""
        digests = Digests([np.frombuffer(base64.b64decode(text), "<f2") for text in self.digests])
        copies = set()
        for shards in batches:
            for name, info in shards.videos.items():
                if info.usable and digests.has_original_of(stored_signature(shards, name)):
                    copies.add(name)
        return copies

    def _has_partner_of(self, video: Video) -> bool:
        """Return whether a track, a sensor or a second camera of a video was learned with another one."""
        if not self.partners:
            return False
        return any(len(self.partners._time_in(path)) for path in _partners_of(video))

    def other_time(self, annotated: Mapping[Path, Sequence[Event]]) -> dict[Path, list[Event]]:
        """Cut the learned time out of annotated recordings, and leave out those of which nothing remains."""
        others = {}
        for path, events in annotated.items():
            new_K2 = complement(self._time_in(path))
            remaining = [part for event in events for part in _within(event, new_K2)]
            if any(event.end > event.start for event in remaining):
                others[path] = remaining
        return others

    def _time_in(self, path: Path) -> np.ndarray:
        """Return the learned intervals of a recording on its own clock, (K, 2), in seconds."""
        footage = Footage.of(path)
        sources = [source for source in (self, self.pseudo_labelled, self.pretrained) if source]
        spans = [
            (file.start + part.start, min(file.start + part.end, file.end))
            for file in _files(footage, _hash)
            for source in sources
            for part in source.files.get(file.hash, ())
            if _show_the_same(part.region, footage.region)
        ]
        return merged(np.array(spans))


def digests_of(shards: ShardSet, ids: Iterable[str]) -> list[str]:
    """Return the ``digests`` of stored clips, in an order that tells nothing."""
    texts = set()
    for name in ids:
        info = shards.videos.get(name)
        if info and info.usable and (frames := digest_frames(info.frames)):
            digest_D = digest(shards.read(name, frames), frames.step)
            texts.add(base64.b64encode(digest_D.astype("<f2").tobytes()).decode())
    return sorted(texts)


def _partners_of(video: Video) -> list[Path]:
    """Return the paths of a video's tracks, sensors and second cameras."""
    paths = list(video.second_videos.values())
    for file in video.signals.values():
        region = Region(*file.options.region) if file.options.region else None
        paths.append(Footage((file.path,), region).path)
    return paths


def _hash(path: Path) -> str:
    """Return the hash of a file or of a folder of frames, or "" if nothing of it can be read."""
    file_hash = sampled_hash(str(path))
    return "" if file_hash == _NOTHING_READ else file_hash


def _files(footage: Footage, hash_of: Callable[[Path], str]) -> Iterator[_File]:
    """Yield the files of a recording one by one, so that each is recognised without the others."""
    *earlier, last = footage.files
    start = footage.offset
    for path in earlier:
        extent = extent_of(path)
        end = start + (extent.end if extent else 0.0)
        yield _File(hash_of(path), start, end)
        start = end
    yield _File(hash_of(last), start, _END)


def _show_the_same(first: Region | None, second: Region | None) -> bool:
    """Return whether two regions share most of the smaller one. Neighbouring arenas may overlap a little."""
    if first is None or second is None:
        return True
    width = min(first.x + first.width, second.x + second.width) - max(first.x, second.x)
    height = min(first.y + first.height, second.y + second.height) - max(first.y, second.y)
    smaller = min(first.width * first.height, second.width * second.height)
    return min(width, height) > 0 and width * height > smaller / 2


def _within(event: Event, new_K2: np.ndarray) -> Iterator[Event]:
    """Yield the parts of an event that lie in some intervals, without the slivers that cutting leaves."""
    if event.start == event.end:
        if np.any((new_K2[:, 0] < event.start) & (event.start < new_K2[:, 1])):
            yield event
        return
    for start, end in within(np.array([event.start, event.end]), new_K2).tolist():
        if end - start > min(_TOUCH, (event.end - event.start) / 2):
            yield event._replace(start=start, end=end)
