"""Finds copies of videos by their content: re-encoded, rescaled, brightened, mirrored or trimmed ones too.

Two videos are copies if their pictures and their motion both match. The pictures alone would match in all
clips of a fixed camera, the motion alone in all performances of one gesture. A short sketch of each video
selects a few candidates, which are then compared frame by frame. Cropped or padded copies are not found.
"""

import math
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice

import numpy as np

FRAMES = 100
"""A signature holds at most this many frames, from the beginning of a video."""
SKETCH_FRAMES = 8
"""A sketch is made of this many frames, evenly spaced over a signature."""

_SIDE = 32  # px
_CANDIDATES = 5
_CANDIDATE_SIMILARITY = 0.6
_COPY_SIMILARITY = 0.85
_OVERLAP = 0.75  # of the shorter video, at least
_QUERIES_AT_ONCE = 128
_NOISE = 2.0  # grey levels: fainter texture does not survive compression
_STILL = 0.01  # squared grey levels: without any motion, the pictures decide


def signature(frames: Iterable[np.ndarray]) -> np.ndarray:
    """Small grey pictures, ``uint8`` (T, 32, 32), of the first frames, which are ``uint8`` (H, W, C).

    Signatures are comparable if their frames were taken at the same rate.
    """
    import cv2  # not at the top: the workflow imports this package

    # OpenCV resizes at most four channels; the heatmaps of a pose become one picture.
    pictures = (f.max(2) if f.ndim == 3 and f.shape[2] > 4 else f for f in islice(frames, FRAMES))
    small = [cv2.resize(picture, (_SIDE, _SIDE), interpolation=cv2.INTER_AREA) for picture in pictures]
    if not small:
        return np.zeros((0, _SIDE, _SIDE), np.uint8)
    return np.asarray(np.stack(small).reshape(len(small), _SIDE, _SIDE, -1).mean(3).round(), np.uint8)


def sketch(signature_THW: np.ndarray) -> np.ndarray:
    """The mean picture of a signature and where it moves: (2, 16, 16) with a norm of at most 1."""
    chosen = np.linspace(0, len(signature_THW) - 1, SKETCH_FRAMES).round().astype(int)
    x_THW = signature_THW[chosen].reshape(-1, _SIDE // 2, 2, _SIDE // 2, 2).mean((2, 4), np.float32)
    maps = [part - part.mean() for part in (x_THW.mean(0), x_THW.std(0))]
    units_2HW = np.stack([part / (np.linalg.norm(part) + 1e-3) for part in maps])
    return np.asarray(units_2HW / (np.linalg.norm(units_2HW) + 1e-6), np.float32)


def find_copies(
    queries: Mapping[str, np.ndarray],
    gallery: Mapping[str, np.ndarray],
    sketches: Mapping[str, np.ndarray] | None = None,
) -> Iterator[tuple[str, str, float]]:
    """The id of a query, that of a copy in the gallery, and their similarity (at most 1), for each pair.

    Args:
        queries: signatures by id, none of them empty; at most five copies are found of each.
        gallery: the same; it may hold the queries too, and no video is a copy of itself.
        sketches: of all these videos. If they are given, only the signatures of candidates are looked up.
    """
    if not queries or not gallery:
        return
    if sketches is None:
        sketches = {video: sketch(found) for side in (queries, gallery) for video, found in side.items()}
    asked, known = list(queries), list(gallery)
    gallery_GD = np.stack([sketches[video].ravel() for video in known])
    count = min(_CANDIDATES + 1, len(known))  # one may be the query itself
    for start in range(0, len(asked), _QUERIES_AT_ONCE):
        ids = asked[start : start + _QUERIES_AT_ONCE]
        sketches_Q2HW = np.stack([sketches[video] for video in ids])
        plain_QG, mirrored_QG = (
            x.reshape(len(ids), -1) @ gallery_GD.T for x in (sketches_Q2HW, sketches_Q2HW[..., ::-1])
        )
        for video, plain_G, mirrored_G in zip(ids, plain_QG, mirrored_QG, strict=True):
            best_G = np.maximum(plain_G, mirrored_G)
            nearest = sorted(np.argpartition(-best_G, count - 1)[:count], key=lambda row: -best_G[row])
            for row in [row for row in nearest if known[row] != video][:_CANDIDATES]:
                if best_G[row] >= _CANDIDATE_SIMILARITY:
                    step = -1 if mirrored_G[row] > plain_G[row] else 1
                    found = similarity(queries[video][..., ::step], gallery[known[row]])
                    if found >= _COPY_SIMILARITY:
                        yield video, known[row], found


def similarity(first_THW: np.ndarray, second_THW: np.ndarray) -> float:
    """The smaller of the correlations of motion and of texture of two signatures, at their best alignment."""
    a_THW, b_THW = first_THW.astype(np.float32), second_THW.astype(np.float32)
    versions = [(a_THW, b_THW)]
    if min(len(a_THW), len(b_THW)) > 2:  # the frames of a trimmed copy lie between those of its original
        versions += [(_between(a_THW, part), _between(b_THW, 1 - part)) for part in (0.25, 0.75)]
    return max(_match(*_aligned(*pair)) for pair in versions)


def _between(x_THW: np.ndarray, part: float) -> np.ndarray:
    return (1 - part) * x_THW[:-1] + part * x_THW[1:]


def _aligned(a_THW: np.ndarray, b_THW: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The frames of both at the shift in time where they match best."""
    a_TD, b_TD = (x.reshape(len(x), -1) - x.mean((1, 2))[:, None] for x in (a_THW, b_THW))
    a_TD, b_TD = (x / (np.linalg.norm(x, axis=1, keepdims=True) + 1e-3) for x in (a_TD, b_TD))
    cosines_TT = a_TD @ b_TD.T
    least = math.ceil(_OVERLAP * min(cosines_TT.shape))
    shifts = sorted(range(least - len(a_TD), len(b_TD) - least + 1), key=abs)
    shift = max(shifts, key=lambda shift: cosines_TT.diagonal(shift).mean())
    length = len(cosines_TT.diagonal(shift))
    return a_THW[max(-shift, 0) :][:length], b_THW[max(shift, 0) :][:length]


def _match(a_THW: np.ndarray, b_THW: np.ndarray) -> float:
    """Only details are compared: two repetitions of one exercise agree in everything coarser."""
    from scipy.ndimage import uniform_filter

    details = [x - uniform_filter(x, (1, 3, 3)) for x in (a_THW, b_THW)]
    motions = [x - x.mean(0) for x in details]
    # Divided by the local contrast, a faint background counts as much as a bright object.
    some = [x[:: max(1, len(x) // SKETCH_FRAMES)] for x in details]
    textures = [x / np.sqrt(uniform_filter(x**2, (1, 5, 5)) + _NOISE**2) for x in some]
    return min(_correlation(motions[0], motions[1], _STILL), _correlation(textures[0], textures[1], 1e-6))


def _correlation(a: np.ndarray, b: np.ndarray, floor: float) -> float:
    return float(((a * b).mean() + floor) / np.sqrt(((a * a).mean() + floor) * ((b * b).mean() + floor)))
