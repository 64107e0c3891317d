"""Computes the features of a new camera's footage, cut into clips like those of the training.

Axes: N clips, D features.
"""

import logging
import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.clips.adaptation import UNLABELLED, check_enough_clips
from cocon.classifiers.clips.balance import balanced_sample
from cocon.datasets.chunks import chunks_of, extent_of, within
from cocon.datasets.manifest import Video
from cocon.inference.labeller import Labeller
from cocon.inference.views.chunked_windows import concatenated
from cocon.inference.views.features import AT_ONCE
from cocon.inference.views.kept_chunks import CHUNKS_AT_ONCE, EncodedChunk, KeptChunks
from cocon.inference.views.windows import Windows
from cocon.timelines.recordings.recording import length

log = logging.getLogger(__name__)

#: Of more footage, a sample of at most so many clips is read. That bounds the memory and the time.
MAX_CLIPS = 2000
#: A video is uncut if it lasts more than both these seconds and so many typical training clips.
_UNCUT_SECONDS = 10.0
_UNCUT_CLIPS = 4


@dataclass(frozen=True)
class NewClips:
    """The clips that a model is adapted to.

    Attributes:
        features: float32 (N, D) by view, with NaN where a clip lacks an observed view.
        videos: for each clip, the video that it is, or the chunk that it was cut from.
        reasons: what is wrong with each of these videos or chunks, by id.
        unreadable: why each of the other videos or chunks cannot be read, by id.
    """

    features: dict[str, np.ndarray]
    videos: list[Video]
    reasons: dict[str, str]
    unreadable: dict[str, str]


class _Piece(NamedTuple):
    """A whole video or a chunk of an uncut one, and about how many clips it holds."""

    video: Video
    clip_count: int = 1
    is_uncut: bool = False
    is_measured: bool = True


def read_clips(
    labeller: Labeller, videos: Sequence[Video], clip_seconds: float, kept: KeptChunks
) -> NewClips:
    """Return the clips of some videos, or of a sample in which every label has its share.

    Args:
        labeller: extracts the features of its views.
        videos: clips or uncut videos, with distinct ids.
        clip_seconds: the length of a typical training clip.
        kept: holds the finished features, so that a repeated command computes only the others.

    Raises:
        DatasetError: before any extraction, if the videos cannot give enough clips.
    """
    pieces = _sample([piece for video in videos for piece in _pieces_of(video, clip_seconds)])
    if all(piece.is_measured for piece in pieces):  # otherwise the fault may be that of a file
        expected = [piece.video for piece in pieces for _ in range(piece.clip_count)]
        check_enough_clips(class_indices(expected, labeller.classes), labeller.classes)
    pending = [piece for piece in pieces if piece.video not in kept]
    if len(pending) < len(pieces):
        log.info("resuming: %d of %d parts are done", len(pieces) - len(pending), len(pieces))
    unreadable = {}
    for piece, windows in _extracted(labeller, pending):
        if windows.usable:
            arrays = labeller.clips_in(windows) if piece.is_uncut else windows.mean()
            kept[piece.video] = EncodedChunk(arrays, windows.reason)
        else:
            unreadable[piece.video.id] = windows.reason

    features = []
    sources = []
    reasons = {}
    for piece in pieces:
        if piece.video.id not in unreadable:
            arrays, reasons[piece.video.id] = kept[piece.video]
            features.append(arrays)
            sources += [piece.video] * len(next(iter(arrays.values())))
    return NewClips(concatenated(*features), sources, reasons, unreadable)


def _pieces_of(video: Video, clip_seconds: float) -> list[_Piece]:
    """Return a clip as it is, and an uncut video in the chunks that its timeline has."""
    extent = extent_of(video.path)
    if extent is None or not math.isfinite(extent.end):
        return [_Piece(video, is_measured=False)]
    if length(within(video, extent)) <= max(_UNCUT_SECONDS, _UNCUT_CLIPS * clip_seconds):
        return [_Piece(video)]
    pieces = []
    for chunk in chunks_of(replace(video, stretch="never"), extent):
        clip_count = math.ceil(length(within(chunk, extent)) / clip_seconds)
        pieces.append(_Piece(chunk, clip_count, is_uncut=True))
    return pieces


def _sample(pieces: Sequence[_Piece]) -> list[_Piece]:
    """Return pieces with up to :data:`MAX_CLIPS` clips. Those without a label count as one more class."""
    _, labels = np.unique([piece.video.label for piece in pieces], return_inverse=True)
    sample = list(pieces)
    while len(sample) > 1 and (clip_count := sum(piece.clip_count for piece in sample)) > MAX_CLIPS:
        size = max(1, len(sample) * MAX_CLIPS // clip_count)
        sample = [pieces[row] for row in balanced_sample(labels, size)]
    if len(sample) < len(pieces):
        log.info("reading a sample of the footage, of up to %s clips", f"{MAX_CLIPS:,}")
    return sample


def _extracted(labeller: Labeller, pieces: Sequence[_Piece]) -> Iterator[tuple[_Piece, Windows]]:
    """Yield the windows of whole clips as for their labels, and those of chunks as for a timeline."""
    whole = [piece for piece in pieces if not piece.is_uncut]
    uncut = [piece for piece in pieces if piece.is_uncut]
    for batch, clip, at_once in ((whole, None, AT_ONCE), (uncut, labeller.timeline_clip, CHUNKS_AT_ONCE)):
        videos = [piece.video for piece in batch]
        yield from zip(batch, labeller.features.of_videos(videos, labeller.views, clip, at_once), strict=True)


def class_indices(videos: Sequence[Video], classes: Sequence[str]) -> np.ndarray:
    """Return the index of each video's label among the classes, or ``UNLABELLED``, (N,)."""
    return np.array([classes.index(video.label) if video.label else UNLABELLED for video in videos], int)
