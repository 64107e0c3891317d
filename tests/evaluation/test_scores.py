from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import DatasetError
from cocon.evaluation.scores import ClassScores, NeighbourScores, Scores, hits_in, read_scores, write_result
from tests.damage import flips, mutants, refused
from tests.evaluation.conftest import TASK

IDS, LABELS = ["a", "b", "c"], np.array([0, 1, 1])
VALUES = np.array([[0.5, 0.5], [0.25, 0.75], [1, 0]], np.float32)
SCORES = ClassScores(TASK, IDS, ("x", "y"), LABELS, VALUES, 4, 0.5)
NEAREST = np.array([[0, 1], [1, 0], [1, 0]])
NEIGHBOURS = NeighbourScores(
    TASK, IDS, ["g", "h"], ("x", "y"), LABELS, LABELS[:2], NEAREST, VALUES, (1,), 4, 0.5
)


def saved(scores: Scores, folder: Path) -> Path:
    write_result(scores, folder / "a.json", groups={})
    return folder / "a.npz"


def test_round_trip_also_without_the_checksum_of_later_versions(tmp_path: Path) -> None:
    arrays = read_scores(saved(SCORES, tmp_path))
    del arrays["sha256"]
    np.savez(tmp_path / "old.npz", **arrays)
    for name in ("a.npz", "old.npz"):
        np.testing.assert_equal(vars(ClassScores.load(tmp_path / name)), vars(SCORES))


@pytest.mark.parametrize("scores", [SCORES, NEIGHBOURS])
def test_a_flipped_bit_is_noticed_wherever_it_is(scores: Scores, tmp_path: Path) -> None:
    path = saved(scores, tmp_path)
    content, before = path.read_bytes(), read_scores(path)
    np.testing.assert_array_equal(hits_in(before), scores.hits())

    def same(found: dict[str, np.ndarray]) -> bool:
        return all(np.array_equal(found[name], before[name]) for name in before.keys() - {"sha256"})

    errors = [
        refused(path, damaged, lambda: read_scores(path), same)
        for damaged in (*flips(content, 150), *mutants(content, 40), b"PK\x05\x06" + bytes(18), b"\x93NUMPY")
    ]
    assert sum(error is not None for error in errors) > 100


def test_scores_of_another_kind_are_refused(tmp_path: Path) -> None:
    with pytest.raises(DatasetError, match=r"a\.npz is not a file of scores .*no entry 'probabilities'"):
        ClassScores.load(saved(NEIGHBOURS, tmp_path))


def test_scores_that_are_not_finite_are_not_written(tmp_path: Path) -> None:
    values = VALUES * [[1], [np.nan], [1]]
    for scores in (replace(SCORES, probabilities=values), replace(NEIGHBOURS, similarity=values)):
        with pytest.raises(
            DatasetError, match="cocon, rgb, are not finite numbers for 1 of 3 videos, for example 'b'"
        ):
            saved(scores, tmp_path)
    assert list(tmp_path.iterdir()) == []
