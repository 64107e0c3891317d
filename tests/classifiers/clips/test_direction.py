from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.classifiers.clips.direction import direction_matters, oriented
from cocon.datasets.manifest import Video
from cocon.features.clips.table import Features, read_features, write_features


def clips(classes: int, directed: int, role: str = "train") -> tuple[dict[str, Features], list[Video]]:
    """Twelve clips a class. The first ``directed`` classes come in pairs that are mirror images."""
    random = np.random.default_rng(0)
    labels_N = np.repeat(np.arange(classes), 12)
    is_directed_N = labels_N < directed
    actions_N = np.where(is_directed_N, labels_N // 2 * 2, labels_N)
    sides_N = np.where(is_directed_N, labels_N % 2, random.integers(2, size=len(labels_N))) * 2 - 1
    shared_ND = random.normal(size=(classes, 32))[actions_N] + random.normal(size=(len(labels_N), 32))
    sided_ND = sides_N[:, None] * random.normal(size=(classes, 32))[actions_N]
    ids = [f"clip{number}" for number in range(len(labels_N))]
    features = Features.of_vectors(ids, shared_ND, "skeleton", "random")
    videos = [
        Video(name, name, f"c{label}", name, {"1": role}) for name, label in zip(ids, labels_N, strict=True)
    ]
    return {"skeleton": replace(features, unmirrored=shared_ND + sided_ND)}, videos


@pytest.mark.parametrize(("classes", "directed"), [(2, 2), (10, 2), (2, 0), (10, 0)])
def test_the_labels_decide(classes: int, directed: int) -> None:
    assert direction_matters(*clips(classes, directed), "1") == bool(directed)


def test_test_labels_decide_nothing() -> None:
    assert not direction_matters(*clips(2, 2, "test"), "1")


def test_stored_features_lose_their_mirror_image(tmp_path: Path) -> None:
    features, videos = clips(2, 2)
    write_features(tmp_path / "skeleton.h5", features["skeleton"])
    chosen = oriented({"skeleton": read_features(tmp_path / "skeleton.h5")}, videos, "1")["skeleton"]
    np.testing.assert_allclose(chosen.vectors(chosen.ids), features["skeleton"].unmirrored, rtol=1e-6)
