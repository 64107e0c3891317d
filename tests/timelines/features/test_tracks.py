import numpy as np
import pytest
from scipy.ndimage import uniform_filter1d

from cocon.timelines.features.tracks import Chunk, Track, context, tracks_of


def test_the_context_against_scipy() -> None:
    z_TK = np.random.default_rng(0).normal(size=(50, 3))
    x_TPK = np.concatenate([context(z_TK, np.arange(20)), context(z_TK, np.arange(20, 50))])
    for part, length in enumerate((1, 5, 13, 31)):
        assert np.allclose(x_TPK[:, part], uniform_filter1d(z_TK, length, axis=0, mode="nearest"), atol=1e-6)
    assert np.allclose(x_TPK[20, 4], z_TK[21:24].mean(0) - z_TK[17:20].mean(0), atol=1e-6)
    assert np.allclose(x_TPK[20, 7], z_TK[17:24].std(0), atol=1e-6)


def test_chunks_are_joined_unless_time_is_missing() -> None:
    chunks = [
        Chunk(start + np.arange(6) / 5, {"rgb": np.full((5, 1), float(start))}, np.full(5, 2))
        for start in (0, 1, 10)
    ]
    first, second = tracks_of(chunks, 0.2)
    assert (first.times_T, first.end) == (pytest.approx(np.arange(10) / 5), 2)
    assert (second.times_T[0], second.end, second.components["rgb"].tolist()) == (10, 11, [[10]] * 5)


@pytest.mark.parametrize("rate", [1, 3, 7.5])
def test_every_frame_rate_gives_the_same_time_steps(rate: float) -> None:
    times = np.arange(10 * rate + 1) / rate
    (track,) = tracks_of([Chunk(times, {"rgb": times[:-1, None]}, np.full(len(times) - 1, 2))], 0.2)
    assert track.times_T == pytest.approx(np.arange(50) / 5)
    assert track.components["rgb"][:45, 0] == pytest.approx(track.times_T[:45], abs=0.01)
    pooled = track.pooled(4)
    assert pooled.components["rgb"][:11, 0] == pytest.approx(pooled.times_T[:11], abs=0.01)


def test_centred_components_lack_what_stays_the_same() -> None:
    z_TK = np.random.default_rng(0).normal(size=(40, 2))
    near, far = (
        Track(np.arange(40) / 5, 8, {"rgb": z_TK + at}).with_centred(11).components["rgb"] for at in (0, 3)
    )
    np.testing.assert_allclose(far - near, np.tile([3, 3, 0, 0], (40, 1)), atol=0.01)
    np.testing.assert_allclose(
        near[[1, 20], 2:], z_TK[[1, 20]] - [z_TK[:7].mean(0), z_TK[15:26].mean(0)], atol=0.01
    )
