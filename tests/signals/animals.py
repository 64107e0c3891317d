"""Tracks with known properties."""

import numpy as np

from cocon.signals.signal import Signal

PARTS = ("ear", "nose", "rump")


def wandering(seconds: float = 40, rate: float = 20, animals: int = 1, bowl: bool = False) -> Signal:
    """Rigid animals of 40 px from nose to rump, which head where they go; perhaps with a fixed point."""
    times_N = np.arange(round(seconds * rate)) / rate
    columns, points = [], []
    for animal in range(animals):
        phase_N = (0.5 + 0.2 * animal) * times_N + np.sin(0.9 * times_N + animal) / 2
        centre_N = 300 + 300j + (100 + 70 * animal) * np.exp(1j * phase_N)
        points += [centre_N + 1j * np.exp(1j * phase_N) * place for place in (10 + 6j, 20, -20)]
        columns += [(f"rat{animal}", part) for part in PARTS]
    if bowl:
        points.append(410 + 300j + 0.3 * np.sin(7 * times_N))
        columns.append(("rat0", "bowl"))
    values_NPD = np.array([np.real(points), np.imag(points)], np.float32).T.copy()
    individuals, names = zip(*columns, strict=True)
    return Signal(values_NPD, names, individuals, times_N, np.ones(values_NPD.shape[:2], np.float32))


def sensor(x_N: np.ndarray, rate: float) -> Signal:
    """One channel."""
    return Signal(x_N.astype(np.float32)[:, None, None], ("x",), ("",), np.arange(len(x_N)) / rate)
