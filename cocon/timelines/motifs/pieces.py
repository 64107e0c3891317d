"""Samples pieces of the recordings, so that the cost of clustering does not grow with their hours."""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from cocon.timelines.classifier import constants
from cocon.timelines.classifier.intervals import runs_of
from cocon.timelines.classifier.stillness import lasting
from cocon.timelines.features.presence import ABSENT
from cocon.timelines.features.tracks import Track

#: The most time steps in a piece (a minute at the usual step), and in all sampled pieces together.
_PIECE_STEPS = 300
_SAMPLE_STEPS = 40_000


class Piece(NamedTuple):
    """Consecutive time steps of a recording, as the ``rows`` of one of its tracks."""

    recording: str
    track: Track
    rows: np.ndarray


def sample_pieces(recordings: Mapping[str, Sequence[Track]], seed: int) -> tuple[list[Piece], list[Piece]]:
    """Return a random sample of the pieces that show a subject, and one of those that show an empty scene.

    Empty scenes are no behaviour, and would otherwise take one motif for each room. If all scenes seem empty,
    the subject may only be too faint, and all count as showing it.
    """
    occupied: list[Piece] = []
    empty: list[Piece] = []
    for recording, tracks in recordings.items():
        for track in tracks:
            seconds = constants.STILL_SECONDS_WITHOUT_BACKGROUND
            is_empty_T = lasting(track.times_T, track.presence == ABSENT, seconds, constants.FLICKER)
            occupied += _cut(recording, track, ~is_empty_T)
            empty += _cut(recording, track, is_empty_T)
    if not occupied:
        return _sample(empty, seed), []
    return _sample(occupied, seed), _sample(empty, seed)


def _cut(recording: str, track: Track, is_wanted_T: np.ndarray) -> list[Piece]:
    """Cut each run of wanted time steps into pieces of equal length."""
    pieces = []
    for first, stop in runs_of(is_wanted_T):
        count = math.ceil((stop - first) / _PIECE_STEPS)
        pieces += [Piece(recording, track, rows) for rows in np.array_split(np.arange(first, stop), count)]
    return pieces


def _sample(pieces: Sequence[Piece], seed: int) -> list[Piece]:
    """Return random pieces of at most ``_SAMPLE_STEPS`` steps together, in their given order."""
    shuffled = np.random.RandomState(seed).permutation(len(pieces))
    steps_so_far = np.cumsum([len(pieces[number].rows) for number in shuffled])
    return [pieces[number] for number in sorted(shuffled[steps_so_far <= _SAMPLE_STEPS])]
