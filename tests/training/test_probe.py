import itertools
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import numpy as np
import pytest
import torch
import torch.nn.functional as F
from sklearn.linear_model import RidgeClassifier
from sklearn.model_selection import LeaveOneGroupOut, cross_val_predict
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from cocon.data.clips import ClipDataset
from cocon.data.training_videos import Selection
from cocon.datasets.manifest import Video
from cocon.losses.instances import instance_features
from cocon.shards import ShardSet
from cocon.training.log import Row
from cocon.training.probe import (
    ProbeVideos,
    curves,
    encoded,
    group_knn,
    probe_videos,
    ridge_accuracy,
)
from tests.training.small import settings

KNN = KNeighborsClassifier(5, metric="cosine", weights=lambda distance: 2 - distance)


def videos(groups: int, labelled: bool = True) -> list[Video]:
    return [
        Video(f"{label}{group}", Path("x"), label if labelled else "", f"g{group}", {"1": "train"})
        for group in range(groups)
        for label in ("run", "walk")
    ]


def blobs(noise: float) -> tuple[torch.Tensor, torch.Tensor]:
    generator = torch.Generator().manual_seed(0)
    labels = torch.arange(120) % 3
    centres = torch.randn(3, 8, generator=generator)
    return centres[labels] + noise * torch.randn(120, 8, generator=generator), labels


def test_videos_keep_their_class_and_their_group() -> None:
    table = videos(20)
    chosen = probe_videos(table, Selection([v.id for v in table], [], {}), 24, 0)
    assert len(chosen.labels) == 24
    assert all(number == (name[0] == "w") for name, number in chosen.labels.items())
    names = [{video.id: video.group for video in table}[name] for name in chosen.labels]
    assert len(set(zip(names, chosen.groups, strict=True))) == len(set(names)) == max(chosen.groups) + 1


def test_only_training_and_validation_videos_are_chosen() -> None:
    table = videos(8)
    ids = [video.id for video in table]
    chosen = probe_videos(table, Selection(ids[:8], ids[8:12], {}), 100, 0)
    assert chosen.labels.keys() == set(ids[:12])


def test_names_that_are_no_utf8_can_be_chosen() -> None:
    table = [Video(f"{v.id}\udcff", v.location, v.label, f"{v.group}\udcff", v.splits) for v in videos(8)]
    chosen = probe_videos(table, Selection([v.id for v in table], [], {}), 100, 0)
    assert chosen.labels.keys() == {v.id for v in table}


@pytest.mark.parametrize("table", [videos(5, labelled=False), videos(1)])
def test_without_labels_or_groups_there_is_no_probe(table: list[Video]) -> None:
    assert probe_videos(table, Selection([v.id for v in table], [], {}), 100, 0) is None


@pytest.mark.parametrize("noise", [0.3, 2.0])
def test_ridge_is_that_of_scikit_learn_on_four_folds_of_groups(noise: float) -> None:
    x, labels = blobs(noise)
    groups = torch.arange(len(x)) // 10
    theirs = make_pipeline(StandardScaler(), RidgeClassifier(alpha=90))
    predicted = cross_val_predict(theirs, x.double(), labels, groups=groups % 4, cv=LeaveOneGroupOut())
    assert ridge_accuracy(x, labels, groups) == pytest.approx(np.mean(predicted == labels.numpy()))


@pytest.mark.parametrize("noise", [0.3, 2.0])
def test_group_knn_is_that_of_scikit_learn(noise: float) -> None:
    x, labels = blobs(noise)
    groups = torch.arange(len(x)) // 7 % 9
    predicted = torch.tensor(cross_val_predict(KNN, x.double(), labels, groups=groups, cv=LeaveOneGroupOut()))
    for queries in (torch.arange(len(x)), torch.tensor([3, 50, 99])):
        expected = int((predicted == labels)[queries].sum())
        assert group_knn(x, labels, groups, queries) == expected


CHOSEN = ProbeVideos({f"p{n // 2}_{n % 2}": n % 2 for n in range(16)}, [n // 2 for n in range(16)])
"""The 16 training videos of the blobs: one of each of two classes by each person."""


@pytest.fixture
def measure(dataset: Path) -> Callable[..., Row]:
    """Probe networks that give one map (D, S, S) per video and block, by view."""

    def measure(**z_NBDSS: torch.Tensor) -> Row:
        shards = {view: ShardSet.of_folder(dataset / "shards" / view) for view in z_NBDSS}
        networks: Any = {view: torch.nn.Linear(1, 1) for view in z_NBDSS}
        for view, z in z_NBDSS.items():
            networks[view].encode = Mock(side_effect=z.split(5))
        clips = ClipDataset(shards, list(CHOSEN.labels), settings().clip, None)
        return curves(CHOSEN, encoded(networks, clips, 5, "off"))

    return measure


def maps(vectors_ND: torch.Tensor) -> torch.Tensor:
    """Two blocks of two by two locations that all have the video's vector."""
    return vectors_ND[:, None, :, None, None].expand(-1, 2, -1, 2, 2)


def test_what_knows_the_class_and_what_knows_the_person(measure: Callable[..., Row]) -> None:
    of_class = F.one_hot(torch.arange(16) % 2, 9).float()
    of_person = F.one_hot(torch.arange(16) // 2, 9).float()
    row = measure(rgb=maps(of_class), mask=maps(of_person))
    # Others of other persons: seven of the class and seven of the other one.
    assert row["neighbours/chance"] == 0.5
    assert (row["neighbours/rgb"], row["cosine_same/rgb"], row["cosine_other/rgb"]) == (1, 1, 0)
    # Whoever knows the person is near to no one else's videos: the order is random.
    assert (row["neighbours/mask"], row["cosine_same/mask"], row["cosine_other/mask"]) == (0.5, 0, 0)
    assert (row["knn/rgb"], row["linear/rgb"]) == (1, 1)
    # Axis 0 of rgb is the first class, of mask the first person, and so on: of 112 ordered pairs of one
    # class, those of a video of class 0 with person 0, and of class 1 with person 1, have the cosine 1.
    assert row["cosine_same/rgb-mask"] == pytest.approx(14 / 112)
    assert row["cosine_other/rgb-mask"] == pytest.approx(14 / 112)


def test_cosines_are_those_of_the_instances_that_the_loss_compares(measure: Callable[..., Row]) -> None:
    """Maps of four by four locations are pooled by their maxima first; blocks are instances of their own."""
    generator = torch.Generator().manual_seed(0)
    z = {v: F.normalize(torch.randn(16, 3, 5, 4, 4, generator=generator), dim=2) for v in ("rgb", "mask")}
    row = measure(**z)
    h = {v: instance_features(z_NBDSS).unflatten(0, (16, 3)).double() for v, z_NBDSS in z.items()}
    for name, a, b in [("rgb", "rgb", "rgb"), ("mask", "mask", "mask"), ("rgb-mask", "rgb", "mask")]:
        found: dict[bool, list[float]] = {True: [], False: []}
        for i, j in itertools.product(range(16), repeat=2):
            if i // 2 != j // 2:
                found[i % 2 == j % 2] += [(p @ q).item() for p in h[a][i] for q in h[b][j]]
        expected = [np.mean(found[True]), np.mean(found[False])]
        actual = [row[f"cosine_same/{name}"], row[f"cosine_other/{name}"]]
        assert actual == pytest.approx(expected, abs=1e-7)


def test_neighbours_are_those_of_the_features_that_are_evaluated(measure: Callable[..., Row]) -> None:
    generator = torch.Generator().manual_seed(1)
    z = F.normalize(torch.randn(16, 3, 5, 4, 4, generator=generator), dim=2)
    x = F.normalize(z.mean((1, 3, 4)), dim=1)
    shares = []
    for i in range(16):
        others = [j for j in range(16) if j // 2 != i // 2]
        nearest = sorted(others, key=lambda j, i=i: -(x[i] @ x[j]).item())[:5]
        shares.append(np.mean([j % 2 == i % 2 for j in nearest]))
    assert measure(rgb=z)["neighbours/rgb"] == pytest.approx(np.mean(shares))


def test_equal_features_have_neighbours_by_chance(measure: Callable[..., Row]) -> None:
    row = measure(rgb=maps(torch.ones(16, 4) / 2))
    assert (row["neighbours/rgb"], row["cosine_same/rgb"], row["cosine_other/rgb"]) == (0.5, 1, 1)


def test_what_no_pair_says_is_left_out() -> None:
    row = curves(ProbeVideos({"p0_0": 0, "p1_1": 1}, [0, 1]), {"rgb": (torch.eye(2), torch.eye(2))})
    assert row == {"linear/rgb": 0, "knn/rgb": 0, "cosine_other/rgb": 0}
