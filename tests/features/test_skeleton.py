import numpy as np
import pytest

from cocon.features.skeleton import describe
from cocon.registry.views import VIEWS

NOBODY = np.zeros((0, 17, 3))


def walker(seed: int, x: float = 0.3, size: float = 0.1) -> np.ndarray:
    """A person (12, 1, 17, 3) who drifts to the right."""
    rng = np.random.default_rng(seed)
    xy = size * (rng.normal(size=(17, 2)) + 0.1 * rng.normal(size=(12, 17, 2))) + [x, 0.5]
    xy[:, :, 0] += np.linspace(0, size, 12)[:, None]
    return np.concatenate([xy, np.full((12, 17, 1), 0.8)], axis=2)[:, None]


def test_a_mirrored_clip_has_the_same_features_only_on_request() -> None:
    clip = np.concatenate([walker(0), walker(1, 0.7, 0.06)], axis=1)
    mirrored = clip[:, :, VIEWS["pose"].mirrored] * [-1, 1, 1] + [1, 0, 0]
    np.testing.assert_allclose(
        describe(list(clip), 1.5, True), describe(list(mirrored), 1.5, True), atol=1e-9
    )
    assert np.abs(describe(list(clip), 1.5, False) - describe(list(mirrored), 1.5, False)).max() > 0.5


def test_neither_the_place_in_the_frame_nor_the_order_of_persons_counts() -> None:
    clip = np.concatenate([walker(0), walker(1, 0.7, 0.06)], axis=1)
    shuffled = [frame[:: (-1) ** number] + np.array([0.1, -0.1, 0]) for number, frame in enumerate(clip)]
    np.testing.assert_allclose(describe(list(clip), 1, True), describe(shuffled, 1, True), atol=1e-9)


def test_the_distance_to_a_second_person_counts() -> None:
    near, far = (list(np.concatenate([walker(0), walker(1, x, 0.06)], axis=1)) for x in (0.35, 0.9))
    assert np.abs(describe(near, 1, True) - describe(far, 1, True)).max() > 0.3


@pytest.mark.parametrize("clip", [[NOBODY] * 3, [walker(0)[0]], [NOBODY, np.zeros((2, 17, 3))] * 2])
def test_missed_detections_give_finite_features_of_the_same_size(clip: list[np.ndarray]) -> None:
    found = describe(clip, 1, True)
    assert found.shape == describe(list(walker(0)), 1, True).shape
    assert np.isfinite(found).all()
