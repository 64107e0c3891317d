"""Finds copies of videos by their content: re-encoded, rescaled, brightened, mirrored or trimmed ones too.

Two videos are copies if their pictures and their motion both match. The pictures alone would match in all
clips of a fixed camera, the motion alone in all performances of one gesture. A short sketch of each video
selects a few candidates, which are then compared frame by frame. Cropped or padded copies are not found.
"""

import contextlib
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from itertools import islice
from pathlib import Path

import numpy as np

from cocon.shards import ShardSet
from cocon.text.progress import COMPARING, progress_of
from cocon.video import Span, VideoError, open_video

FRAMES = 100
"""A signature holds at most this many frames, from the beginning of a video."""
SKETCH_FRAMES = 8
"""A sketch is made of this many frames, evenly spaced over a signature."""
COPY_SIMILARITY = 0.85
"""The motion and the texture of a copy correlate at least so much with those of its original."""

FPS = 10
BEGINNING = 30
"""Files are compared by so many frames from their beginning, at :data:`FPS` frames/s."""

_SMALL = (64, 48)  # px
_SIDE = 32  # px
_CANDIDATES = 5
_CANDIDATE_SIMILARITY = 0.6
_MIN_OVERLAP = 0.75  # the share of the shorter video that must be compared
#: The texture of a plain background is mostly the encoder's noise. So less of it has to match where the
#: motion is clear, in squared grey levels, and nearly the same.
_PLAIN_TEXTURE = 0.5
_CLEAR_MOTION = 1.0
_SAME_MOTION = 0.97
_QUERIES_AT_ONCE = 128
_MANY = 500  # from so many queries on, the search takes seconds, and shows its progress
_NOISE = 2.0  # grey levels: fainter texture does not survive compression
_STILL = 0.01  # squared grey levels: without any motion, the pictures decide


def small_frames(path: Path, span: Span | None = None, count: int = BEGINNING) -> list[np.ndarray]:
    """Return the first ``count`` frames of a video or range at 10 frames/s, as RGB ``uint8`` (48, 64, 3).

    The list is empty if the video cannot be decoded.
    """
    import cv2

    with contextlib.suppress(VideoError), open_video(path, span) as video:
        instants = islice(video.instants(FPS), count)
        return [cv2.resize(instant.frame, _SMALL, interpolation=cv2.INTER_AREA) for instant in instants]
    return []


def signature(frames: Iterable[np.ndarray]) -> np.ndarray:
    """Reduce the first frames (H, W, C) of a video to grey thumbnails, ``uint8`` (T, 32, 32).

    Signatures are comparable if their frames were taken at the same rate.
    """
    import cv2  # not at the top: the workflow imports this package

    # OpenCV resizes at most four channels; the heatmaps of a pose become one picture.
    pictures = (
        frame.max(2) if frame.ndim == 3 and frame.shape[2] > 4 else frame for frame in islice(frames, FRAMES)
    )
    thumbnails = [cv2.resize(picture, (_SIDE, _SIDE), interpolation=cv2.INTER_AREA) for picture in pictures]
    if not thumbnails:
        return np.zeros((0, _SIDE, _SIDE), np.uint8)
    return np.asarray(
        np.stack(thumbnails).reshape(len(thumbnails), _SIDE, _SIDE, -1).mean(3).round(), np.uint8
    )


def sketch(signature_THW: np.ndarray) -> np.ndarray:
    """Summarise a signature as its mean picture and its motion map: (2, 16, 16), of norm at most 1."""
    chosen = np.linspace(0, len(signature_THW) - 1, SKETCH_FRAMES).round().astype(int)
    x_THW = signature_THW[chosen].reshape(-1, _SIDE // 2, 2, _SIDE // 2, 2).mean((2, 4), np.float32)
    maps = [part - part.mean() for part in (x_THW.mean(0), x_THW.std(0))]
    units_2HW = np.stack([part / (np.linalg.norm(part) + 1e-3) for part in maps])
    return np.asarray(units_2HW / (np.linalg.norm(units_2HW) + 1e-6), np.float32)


def stored_signature(shards: ShardSet, video: str) -> np.ndarray:
    """Return the :func:`signature` of a video in the shards of a view."""
    return signature(shards.read(video, range(min(FRAMES, shards.videos[video].frames))))


def find_copies(
    query_ids: Sequence[str],
    gallery_ids: Sequence[str],
    sketches: Mapping[str, np.ndarray],
    signature_of: Callable[[str], np.ndarray],
) -> Iterator[tuple[str, str, float]]:
    """Yield each query's copies in the gallery as (query id, gallery id, similarity up to 1).

    Args:
        query_ids: the videos whose copies are wanted. At most five are found for each.
        gallery_ids: the videos to search. They may include the queries; no video is a copy of itself.
        sketches: the sketch of each of these videos.
        signature_of: returns a video's signature. Only candidates are read, since all may exceed the memory.
    """
    if not query_ids or not gallery_ids:
        return
    for video, candidates in candidates_of(query_ids, gallery_ids, sketches):
        for other, is_mirrored in candidates:
            query_THW = signature_of(video)[..., ::-1] if is_mirrored else signature_of(video)
            score = similarity(query_THW, signature_of(other), exact_from=COPY_SIMILARITY)
            if score >= COPY_SIMILARITY:
                yield video, other, score


def candidates_of(
    query_ids: Sequence[str], gallery_ids: Sequence[str], sketches: Mapping[str, np.ndarray]
) -> Iterator[tuple[str, list[tuple[str, bool]]]]:
    """Yield each query with the few videos whose sketches are like its own, and whether they mirror it."""
    nearest = _nearest(query_ids, gallery_ids, sketches)
    return progress_of(nearest, len(query_ids), COMPARING) if len(query_ids) >= _MANY else nearest


def _nearest(
    query_ids: Sequence[str], gallery_ids: Sequence[str], sketches: Mapping[str, np.ndarray]
) -> Iterator[tuple[str, list[tuple[str, bool]]]]:
    gallery_GD = np.stack([sketches[video].ravel() for video in gallery_ids])
    count = min(_CANDIDATES + 1, len(gallery_ids))  # one may be the query itself
    for start in range(0, len(query_ids), _QUERIES_AT_ONCE):
        ids = query_ids[start : start + _QUERIES_AT_ONCE]
        sketches_Q2HW = np.stack([sketches[video] for video in ids])
        plain_QG = sketches_Q2HW.reshape(len(ids), -1) @ gallery_GD.T
        mirrored_QG = sketches_Q2HW[..., ::-1].reshape(len(ids), -1) @ gallery_GD.T
        for video, plain_G, mirrored_G in zip(ids, plain_QG, mirrored_QG, strict=True):
            best_G = np.maximum(plain_G, mirrored_G)
            nearest = sorted(np.argpartition(-best_G, count - 1)[:count], key=lambda row: -best_G[row])
            others = [row for row in nearest if gallery_ids[row] != video][:_CANDIDATES]
            alike = [row for row in others if best_G[row] >= _CANDIDATE_SIMILARITY]
            yield video, [(gallery_ids[row], bool(mirrored_G[row] > plain_G[row])) for row in alike]


def similarity(first_THW: np.ndarray, second_THW: np.ndarray, exact_from: float = -1.0) -> float:
    """Return the lower of two signatures' correlations of motion and of texture, when best aligned.

    A result below ``exact_from`` is only an upper bound, which is quicker to find.
    """
    a_THW = first_THW.astype(np.float32)
    b_THW = second_THW.astype(np.float32)
    versions = [(a_THW, b_THW)]
    if min(len(a_THW), len(b_THW)) > 2:  # the frames of a trimmed copy lie between those of its original
        versions += [
            (_interpolate_frames(a_THW, part), _interpolate_frames(b_THW, 1 - part)) for part in (0.25, 0.75)
        ]
    return max(_aligned_similarity(*_aligned(*pair), exact_from) for pair in versions)


def _interpolate_frames(x_THW: np.ndarray, part: float) -> np.ndarray:
    return (1 - part) * x_THW[:-1] + part * x_THW[1:]


def _unit_frames(x_THW: np.ndarray) -> np.ndarray:
    """Flatten each frame to a vector with mean zero and about unit length."""
    centred_TD = x_THW.reshape(len(x_THW), -1) - x_THW.mean((1, 2))[:, None]
    return np.asarray(centred_TD / (np.linalg.norm(centred_TD, axis=1, keepdims=True) + 1e-3))


def _aligned(a_THW: np.ndarray, b_THW: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the overlapping frames of two signatures, at the time shift where they match best."""
    a_TD = _unit_frames(a_THW)
    b_TD = _unit_frames(b_THW)
    cosines_TT = a_TD @ b_TD.T
    min_overlap = math.ceil(_MIN_OVERLAP * min(cosines_TT.shape))
    shifts = sorted(range(min_overlap - len(a_TD), len(b_TD) - min_overlap + 1), key=abs)
    shift = max(shifts, key=lambda shift: cosines_TT.diagonal(shift).mean())
    length = len(cosines_TT.diagonal(shift))
    return a_THW[max(-shift, 0) :][:length], b_THW[max(shift, 0) :][:length]


def _aligned_similarity(a_THW: np.ndarray, b_THW: np.ndarray, exact_from: float) -> float:
    """Correlate the fine details only, since two repetitions of an exercise agree in all coarser ones."""
    details = [details_of(x) for x in (a_THW, b_THW)]
    motions = [x - x.mean(0) for x in details]
    of_motion = _correlation(motions[0], motions[1], _STILL)
    if of_motion < exact_from:
        return of_motion
    textures = [texture_of(x[:: max(1, len(x) // SKETCH_FRAMES)]) for x in details]
    of_texture = _correlation(textures[0], textures[1], 1e-6)
    if of_motion >= _SAME_MOTION and of_texture >= _PLAIN_TEXTURE and motions[0].var() > _CLEAR_MOTION:
        return of_motion
    return min(of_motion, of_texture)


def has_motion(signature_THW: np.ndarray) -> bool:
    """Return whether the details of a signature move, so that they can tell it from others of its scene."""
    return bool(details_of(signature_THW.astype(np.float32)).var(0).mean() > _STILL)


def details_of(x_THW: np.ndarray) -> np.ndarray:
    """Return the frames of a signature, as floats, without their coarse structure."""
    return np.asarray(x_THW - _local_mean(x_THW, 3))


def texture_of(details_THW: np.ndarray) -> np.ndarray:
    """Divide details by their local contrast, so that a faint background counts like a bright object."""
    return np.asarray(details_THW / np.sqrt(_local_mean(details_THW**2, 5) + _NOISE**2))


def _local_mean(x_THW: np.ndarray, size: int) -> np.ndarray:
    """Average each frame over squares of ``size`` px. On thumbnails, products are faster than a filter."""
    window_SS = _window(size)
    return np.asarray(window_SS @ x_THW @ window_SS.T)


@cache
def _window(size: int) -> np.ndarray:
    from scipy.ndimage import uniform_filter1d

    return np.asarray(uniform_filter1d(np.eye(_SIDE, dtype=np.float32), size, axis=0))


def _correlation(a: np.ndarray, b: np.ndarray, floor: float) -> float:
    ab, aa, bb = (float(np.vdot(x, y)) / a.size + floor for x, y in ((a, b), (a, a), (b, b)))
    return ab / math.sqrt(aa * bb)
