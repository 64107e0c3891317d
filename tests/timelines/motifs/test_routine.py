"""A phase is found where features rotate, and nowhere else."""

import numpy as np
import pytest

from cocon.signals.sampling import smoothed
from cocon.timelines.features.tracks import Track
from cocon.timelines.motifs.embedding import embed_steps
from cocon.timelines.motifs.pieces import Piece
from cocon.timelines.motifs.routine import routine_phase

LENGTHS = [300] * 20
#: A turn takes 30 s.
ANGLES_N = 2 * np.pi * np.arange(sum(LENGTHS)) / 150


def among_slow_noise(*columns: np.ndarray) -> np.ndarray:
    noise_NC = smoothed(np.random.default_rng(0).normal(size=(len(ANGLES_N), 60)), 31)
    z_NC = np.column_stack([noise_NC, *columns])
    return (z_NC - z_NC.mean(0)) / z_NC.std(0)


def test_the_phase_repeats_with_the_routine() -> None:
    phase_ND = routine_phase(among_slow_noise(np.cos(ANGLES_N), np.sin(ANGLES_N)), LENGTHS)
    phase_ND /= np.linalg.norm(phase_ND, axis=1, keepdims=True)
    assert (phase_ND[:-150] * phase_ND[150:]).sum(1).mean() > 0.5
    assert (phase_ND[:-75] * phase_ND[75:]).sum(1).mean() < -0.5


@pytest.mark.parametrize(
    "columns",
    [[], [np.cos(ANGLES_N)], [np.cos(ANGLES_N), np.sin(ANGLES_N) * np.repeat([1, -1], len(ANGLES_N) // 2)]],
    ids=["noise", "to and fro", "either direction"],
)
def test_without_a_fixed_order_there_is_none(columns: list[np.ndarray]) -> None:
    assert routine_phase(among_slow_noise(*columns), LENGTHS).shape == (len(ANGLES_N), 0)


@pytest.mark.parametrize("lengths", [[300], [300, 300], [20] * 300])
def test_too_little_time_shows_no_routine(lengths: list[int]) -> None:
    z_NC = among_slow_noise(np.cos(ANGLES_N), np.sin(ANGLES_N))[: sum(lengths)]
    assert routine_phase(z_NC, lengths).size == 0


def test_the_embedding_has_the_phase_only_without_distinct_states() -> None:
    track = Track(np.arange(300) / 5, 60, {})
    pieces = [Piece("day", track, np.arange(length)) for length in LENGTHS]
    diffuse_NC = among_slow_noise(np.cos(ANGLES_N), np.sin(ANGLES_N))
    distinct_NC = np.eye(4, 62)[np.arange(len(ANGLES_N)) // 40 % 4]
    distinct_NC -= distinct_NC.mean(0)
    assert routine_phase(distinct_NC, LENGTHS).size
    assert embed_steps([distinct_NC], pieces).shape[1] == 16
    assert embed_steps([diffuse_NC], pieces).shape[1] == 26
