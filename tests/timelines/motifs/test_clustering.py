from itertools import product

import numpy as np
import pytest

from cocon.timelines.motifs.clustering import smoothest_paths


@pytest.mark.parametrize("change_cost", [0.0, 0.7, 50.0])
def test_the_path_of_each_sequence_is_the_best_of_all(change_cost: float) -> None:
    lengths = [6, 1, 4, 5]
    scores_NK = np.random.default_rng(0).normal(size=(sum(lengths), 3))
    expected = []
    for scores_TK in np.split(scores_NK, np.cumsum(lengths)[:-1]):
        paths_PT = np.array(list(product(range(3), repeat=len(scores_TK))))
        gains_P = scores_TK[np.arange(len(scores_TK)), paths_PT].sum(1)
        changes_P = np.count_nonzero(np.diff(paths_PT), axis=1)
        expected += paths_PT[np.argmax(gains_P - change_cost * changes_P)].tolist()
    assert smoothest_paths(scores_NK, lengths, change_cost).tolist() == expected
