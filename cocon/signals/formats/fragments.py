"""Joins the tracks of SLEAP, which begins a new one whenever it has lost an animal."""

import re
from dataclasses import replace

import numpy as np

from cocon.signals.signal import Signal

#: The share of the frames in which a tracker may see an animal too many.
_GHOSTS = 0.01


def joined_tracks(signal: Signal) -> Signal:
    """Return a signal with as many tracks as animals are seen at once.

    Tracks that a person has named stay as they are. The instances that have no track count as one more
    fragment.
    """
    tracks = list(dict.fromkeys(signal.individuals))
    N, P, D = signal.values_NPD.shape
    T = len(tracks)
    parts = signal.names[: P // T]
    is_automatic = all(re.fullmatch(r"(track_\d+)?", name) for name in tracks)
    if T == 1 or signal.names != parts * T or not is_automatic:
        return signal
    values_NTKD = signal.values_NPD.reshape(N, T, -1, D)
    seen_NT = np.asarray(np.isfinite(values_NTKD[..., 0]).any(axis=2))
    counts_N = seen_NT.sum(axis=1)
    if not counts_N.any():
        return signal
    animals = int(np.quantile(counts_N[counts_N > 0], 1 - _GHOSTS, method="higher"))
    if animals == T:
        return signal
    track_NA = _assign_tracks(values_NTKD, seen_NT, animals)

    def gathered(x: np.ndarray, missing: float) -> np.ndarray:
        x_NAC = x.reshape(N, T, -1)[np.arange(N)[:, None], track_NA]
        x_NAC[track_NA < 0] = missing
        return np.reshape(x_NAC, (N, -1, *x.shape[2:]))

    return replace(
        signal,
        values_NPD=gathered(signal.values_NPD, np.nan),
        names=parts * animals,
        individuals=tuple(f"track_{animal}" for animal in range(animals) for _ in parts),
        confidence_NP=None if signal.confidence_NP is None else gathered(signal.confidence_NP, 0),
    )


def _assign_tracks(values_NTKD: np.ndarray, seen_NT: np.ndarray, animals: int) -> np.ndarray:
    """Return the track of each animal in each frame, (N, A); -1 where it has none.

    From the longest on, each track goes to the animal that is missing at its time, or to the nearest of them.
    """
    track_NA = np.full((len(seen_NT), animals), -1)

    def overlap_and_distance(animal: int, track: int) -> tuple[int, float]:
        assigned = np.flatnonzero(track_NA[:, animal] >= 0)
        if not len(assigned):
            return 0, np.inf
        first_frame = seen_NT[:, track].argmax()
        nearest_frame = assigned[abs(assigned - first_frame).argmin()]
        track_centre_D = np.nanmean(values_NTKD[first_frame, track], axis=0)
        animal_centre_D = np.nanmean(values_NTKD[nearest_frame, track_NA[nearest_frame, animal]], axis=0)
        return seen_NT[assigned, track].sum(), float(np.linalg.norm(track_centre_D - animal_centre_D))

    lengths_T = seen_NT.sum(axis=0)
    for track in np.argsort(-lengths_T, kind="stable")[: np.count_nonzero(lengths_T)]:
        _, animal = min((overlap_and_distance(animal, track), animal) for animal in range(animals))
        track_NA[seen_NT[:, track] & (track_NA[:, animal] < 0), animal] = track
    return track_NA
