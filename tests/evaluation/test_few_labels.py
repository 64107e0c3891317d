"""Evaluations with fewer labels: which videos are drawn, and that no other label counts."""

import json
from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.few_labels import with_labels
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import write_manifest
from cocon.features.clips.table import write_features
from cocon.files import read_json
from tests.evaluation.conftest import make_features, make_videos, on_masks, run

VIDEOS = make_videos(20, 4)


def drawn(labels: str, seed: int = 0) -> set[str]:
    return set(with_labels(VIDEOS, "1", labels, seed)[1].train)


@pytest.mark.parametrize(("labels", "count"), [("3", 3), ("99", 20), ("10%", 2), ("0.5%", 1), ("all", 20)])
def test_every_class_keeps_its_amount_and_its_test_videos(labels: str, count: int) -> None:
    videos, split = with_labels(VIDEOS, "1", labels, 0)
    assert Counter(split.train.values()) == {0: count, 1: count, 2: count}
    assert split.test == labelled_split(VIDEOS, "1").test
    assert labelled_split(videos, "1") == split


def test_draws_are_nested_and_follow_the_seed_but_not_the_order_of_the_table() -> None:
    assert drawn("1") < drawn("10%") < drawn("3") < drawn("all")
    assert drawn("3", seed=1) != drawn("3")
    assert set(with_labels(VIDEOS[::-1], "1", "3", 0)[1].train) == drawn("3")


WEIGHTED = {"ensemble_views": "weighted", "self_training": True}


@pytest.mark.parametrize("labels", ["1", "3"])
@pytest.mark.parametrize(
    ("command", "settings"),
    [
        ("evaluate --protocol linear --features rgb.h5", {}),
        ("evaluate --protocol retrieval --features rgb.h5", {}),
        ("ensemble --protocol linear --inputs rgb=rgb.h5 flow=flow.h5", WEIGHTED),
        ("ensemble --protocol linear --inputs rgb=rgb.h5 flow=flow.h5", {"ensemble_views": "best"}),
        ("ensemble --protocol retrieval --inputs rgb=rgb.h5 flow=flow.h5", WEIGHTED),
    ],
)
def test_the_scores_are_those_of_a_table_that_never_had_the_other_labels(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, command: str, settings: dict[str, object], labels: str
) -> None:
    monkeypatch.chdir(tmp_path)
    for seed, view in enumerate(("rgb", "flow")):
        write_features(Path(f"{view}.h5"), make_features(VIDEOS, np.eye(3, 8), 1, seed, view))
    write_manifest(Path("all.csv"), VIDEOS)
    write_manifest(Path("few.csv"), with_labels(VIDEOS, "1", labels, 7)[0])

    def scores(manifest: str, amount: str) -> np.ndarray:
        options = ["--manifest", manifest, "--settings", json.dumps(settings | {"labels": amount})]
        assert run(*command.split(), *options, "--split", 1, "--seed", 7, "--output", "row.json") == 0
        with np.load("row.npz") as arrays:
            return np.array(arrays["similarity" if "retrieval" in command else "probabilities"])

    with_few = scores("all.csv", labels)
    assert np.array_equal(with_few, scores("few.csv", "all"))
    assert not np.array_equal(with_few, scores("all.csv", "all"))


def test_fine_tuning_learns_from_the_drawn_videos_alone(striped: Path) -> None:
    settings = {"labels": 2, "finetune": {"epochs": 1, "batch_size": 2}}
    options = ["--split", 1, "--state", striped / "state", "--settings", json.dumps(settings)]
    assert on_masks(striped, "finetune", "a.json", *options) == 0
    assert read_json(striped / "a.log.jsonl")["step"] == 3, "two videos of each of three classes"
    assert read_json(striped / "a.json")["n"] == 5
