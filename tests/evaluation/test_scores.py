from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import DatasetError
from cocon.evaluation.scores import ClassScores, NeighbourScores, read_scores, write_result
from tests.damage import flips, mutants, refused
from tests.evaluation.conftest import TASK

IDS = ["a", "b", "c"]


@pytest.fixture
def scores() -> ClassScores:
    probabilities = np.array([[0.5, 0.5], [0.25, 0.75], [1, 0]], np.float32)
    return ClassScores(TASK, IDS, ("x", "y"), np.array([0, 1, 1]), probabilities, 4, 0.5)


@pytest.fixture
def neighbours() -> NeighbourScores:
    near, similarity = np.array([[0, 1], [1, 0], [1, 0]]), np.full((3, 2), 0.5, np.float32)
    labels, gallery = np.array([0, 1, 1]), np.array([0, 1])
    return NeighbourScores(TASK, IDS, ["g", "h"], ("x", "y"), labels, gallery, near, similarity, (1,), 4, 0.5)


def test_round_trip(scores: ClassScores, tmp_path: Path) -> None:
    scores.save(tmp_path / "a.npz")
    found = ClassScores.load(tmp_path / "a.npz")
    assert (found.task, found.ids, found.classes) == (scores.task, scores.ids, scores.classes)
    assert (found.listed, found.chance) == (4, 0.5)
    np.testing.assert_array_equal(found.probabilities, scores.probabilities)
    np.testing.assert_array_equal(found.labels, scores.labels)


def test_a_file_of_an_earlier_version_has_no_checksum(scores: ClassScores, tmp_path: Path) -> None:
    scores.save(tmp_path / "a.npz")
    arrays = read_scores(tmp_path / "a.npz")
    del arrays["sha256"]
    np.savez(tmp_path / "old.npz", **arrays)
    assert ClassScores.load(tmp_path / "old.npz").ids == IDS


@pytest.mark.parametrize("kind", ["scores", "neighbours"])
def test_a_flipped_bit_is_noticed_wherever_it_is(
    kind: str, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    path = tmp_path / "a.npz"
    request.getfixturevalue(kind).save(path)
    content, before = path.read_bytes(), read_scores(path)

    def same(found: dict[str, np.ndarray]) -> bool:
        return all(np.array_equal(found[name], before[name]) for name in before.keys() - {"sha256"})

    errors = [
        refused(path, damaged, lambda: read_scores(path), same)
        for damaged in (*flips(content, 150), *mutants(content, 40))
    ]
    assert sum(error is not None for error in errors) > 100


def test_scores_of_another_kind_are_refused(neighbours: NeighbourScores, tmp_path: Path) -> None:
    neighbours.save(tmp_path / "a.npz")
    with pytest.raises(DatasetError, match="no entry 'probabilities'"):
        ClassScores.load(tmp_path / "a.npz")


@pytest.mark.parametrize("content", [b"", b"text", b"PK\x05\x06" + bytes(18), b"\x93NUMPY"])
def test_no_npz_at_all(tmp_path: Path, content: bytes) -> None:
    (tmp_path / "a.npz").write_bytes(content)
    with pytest.raises(DatasetError, match=r"a\.npz is not a file of scores"):
        ClassScores.load(tmp_path / "a.npz")
    with pytest.raises(DatasetError, match=r"there is no file of scores"):
        ClassScores.load(tmp_path / "none.npz")


def test_scores_that_are_not_finite_are_not_written(
    scores: ClassScores, neighbours: NeighbourScores, tmp_path: Path
) -> None:
    scores.probabilities[1] = np.nan
    neighbours.similarity[2, 0] = np.inf
    for found, video in ((scores, "b"), (neighbours, "c")):
        message = rf"of linear, cocon, rgb, are not finite numbers for 1 of 3 videos, '{video}'"
        with pytest.raises(DatasetError, match=message):
            write_result(found, tmp_path / "x.json", 10)
        with pytest.raises(DatasetError, match="not finite"):
            found.save(tmp_path / "x.npz")
    assert list(tmp_path.iterdir()) == []
    assert replace(scores, probabilities=np.ones((3, 2))).check() is None
