"""Joins the tracks of SLEAP, which begins a new one whenever it has lost an animal."""

import re

import numpy as np

from cocon.signals.signal import Signal

#: share of the frames in which a tracker may see an animal too many
_GHOSTS = 0.01


def joined_tracks(signal: Signal) -> Signal:
    """As many tracks as animals are seen at once. Tracks that a person has named stay as they are.

    From the longest on, each goes to the animal that is missing at its time, and of several to the nearest.
    """
    tracks = list(dict.fromkeys(signal.individuals))
    (N, P, D), T = signal.values_NPD.shape, len(tracks)
    parts = signal.names[: P // T]
    if not all(re.fullmatch(r"track_\d+", track) for track in tracks) or signal.names != parts * T:
        return signal
    values_NTKD = signal.values_NPD.reshape(N, T, -1, D)
    seen_NT = np.asarray(np.isfinite(values_NTKD[..., 0]).any(axis=2))
    counts_N = seen_NT.sum(axis=1)
    if (
        not counts_N.any()
        or (A := int(np.quantile(counts_N[counts_N > 0], 1 - _GHOSTS, method="higher"))) == T
    ):
        return signal
    track_NA = np.full((N, A), -1)

    def misfit(animal: int, track: int) -> tuple[int, float]:
        if not len(known := np.flatnonzero(track_NA[:, animal] >= 0)):
            return 0, np.inf
        first = seen_NT[:, track].argmax()
        near = known[abs(known - first).argmin()]
        here_D, there_D = np.nanmean(values_NTKD[[first, near], [track, track_NA[near, animal]]], axis=1)
        return seen_NT[known, track].sum(), float(np.linalg.norm(here_D - there_D))

    for track in np.argsort(-seen_NT.sum(axis=0), kind="stable")[: seen_NT.any(axis=0).sum()]:
        _, animal = min((misfit(animal, track), animal) for animal in range(A))
        track_NA[seen_NT[:, track] & (track_NA[:, animal] < 0), animal] = track

    def gathered(x: np.ndarray, missing: float) -> np.ndarray:
        x_NAC = x.reshape(N, T, -1)[np.arange(N)[:, None], track_NA]
        x_NAC[track_NA < 0] = missing
        return np.reshape(x_NAC, (N, -1, *x.shape[2:]))

    individuals = tuple(f"track_{animal}" for animal in range(A) for _ in parts)
    confidence_NP = None if signal.confidence_NP is None else gathered(signal.confidence_NP, 0)
    return Signal(gathered(signal.values_NPD, np.nan), parts * A, individuals, signal.times_N, confidence_NP)
