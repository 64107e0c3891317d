"""Measures how often each point or channel is missing, and names those that are missing unusually often."""

from collections.abc import Sequence

import numpy as np

from cocon.signals.layout import Layout
from cocon.signals.signal import Signal
from cocon.text.words import listed

#: A point is named if it is missing in so much more of the time than in the worst ordinary training file.
_MORE_OFTEN = 0.25
#: The share of the training's files that are ordinary. A few broken ones must not silence the warning.
_ORDINARY = 0.9
#: This is taken for usual in a model that has not kept its training's shares.
_USUAL_IF_UNKNOWN = 0.7
#: A channel that keeps exactly one value for so many samples is stuck.
_STUCK_SAMPLES = 100


def missing_shares(signal: Signal, least_confidence: float) -> np.ndarray:
    """Return the share of the samples in which each point or channel is missing, (P,).

    A point below ``least_confidence`` is missing, and so is a channel while it is stuck. Samples that show
    nothing at all do not count, since such time is reported as unobserved.
    """
    seen_NP = np.isfinite(signal.values_NPD[..., 0])
    if signal.is_keypoints and signal.confidence_NP is not None:
        seen_NP &= signal.confidence_NP >= least_confidence
    shown_N = np.asarray(seen_NP.any(1))
    if not signal.is_keypoints:
        for channel, values_N in enumerate(signal.values_NPD[..., 0].T):
            seen_NP[:, channel] &= ~_is_stuck(values_N)
    return np.asarray(1 - seen_NP.sum(0) / max(1, shown_N.sum()))


def usual_shares(shares: Sequence[np.ndarray], layout: Layout) -> tuple[float, ...]:
    """Return, for each point or channel, a missing share that ordinary training files do not exceed.

    Animals that have the same body part share its value, since their order may differ between files.
    """
    names_P = np.array([name for _, name in layout.columns])
    shares_RP = np.array(shares)
    usual = [np.quantile(shares_RP[:, names_P == name].max(1), _ORDINARY) for name in names_P]
    return tuple(np.round(usual, 4).tolist())


def describe_missing(layout: Layout, shares_P: np.ndarray, usual: Sequence[float]) -> str:
    """Return a sentence on what is missing much more often than in training; "" if nothing is.

    Args:
        layout: names the points or channels.
        shares_P: the :func:`missing_shares` of a recording.
        usual: the :func:`usual_shares` of the training; empty if they are not known.
    """
    usual_P = np.array(usual or [_USUAL_IF_UNKNOWN] * len(shares_P))
    # A point that is seldom seen anyway is named only if it is all but gone.
    is_gone_P = 1 - shares_P < 0.05 * (1 - usual_P)
    lost = np.flatnonzero((shares_P > usual_P + _MORE_OFTEN) | is_gone_P)
    if not len(lost):
        return ""
    names = _names(layout, [layout.columns[index] for index in lost])
    verb = "is" if len(names) == 1 else "are"
    state = "empty or stuck" if layout.dimensions == 1 else "missing or unsure"
    sentence = f"{listed(names, quoted=False)} {verb} {state} {100 * shares_P[lost].mean():.0f} % of the time"
    if usual:
        sentence += f", against up to {100 * usual_P[lost].mean():.0f} % in training"
    return sentence


def _names(layout: Layout, lost: list[tuple[str, str]]) -> list[str]:
    """Name the lost points, and an animal as a whole if all its points are lost."""
    individuals = layout.individuals
    names = []
    for individual, name in lost:
        if len(individuals) == 1 or individual == "single":
            names.append(f"'{name}'")
        elif all((individual, part) in lost for part in individuals[individual]):
            names.append(f"the animal '{individual}'")
        else:
            names.append(f"'{name}' of '{individual}'")
    return list(dict.fromkeys(names))


def _is_stuck(values_N: np.ndarray) -> np.ndarray:
    changes = np.flatnonzero(values_N[1:] != values_N[:-1]) + 1
    run_lengths = np.diff(np.r_[0, changes, len(values_N)])
    return np.repeat(run_lengths >= _STUCK_SAMPLES, run_lengths)
