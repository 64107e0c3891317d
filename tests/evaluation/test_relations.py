from itertools import combinations, product
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Relations
from cocon.datasets.labelled_split import Split
from cocon.datasets.manifest import read_manifest, write_manifest
from cocon.errors import DatasetError
from cocon.evaluation import relations
from cocon.evaluation.audit import Audit, Duplicates, write_audit
from cocon.evaluation.relations import Likeness, chance_of_sharing, likeness, relate
from cocon.features.clips.table import Features, write_features
from cocon.files import read_json
from cocon.training.class_similarity import Pairs, mean_products, nearest_share
from tests.evaluation.conftest import features_of, make_features, make_videos, run

# Five classes on a circle: each is nearest to its neighbours on it.
ANGLES = {"a": 0.0, "b": 0.5, "c": 1.1, "d": 1.8, "e": 2.6}
IDS = [f"{name}{number}" for name in ANGLES for number in range(3)]
SPLIT = Split("1", tuple(ANGLES), {"t": 0}, {video: list(ANGLES).index(video[0]) for video in IDS})


def features(view: str, angles: dict[str, float], ids: list[str] = IDS, scale: float = 1.0) -> Features:
    jitter = np.random.default_rng(0).normal(0, 0.01, len(ids))
    turn = np.array([angles[video[0]] for video in ids]) + jitter
    return features_of(ids, scale * np.stack([np.cos(turn), np.sin(turn)], 1), view)


def test_views_that_see_the_same_agree_and_views_that_do_not_do_not() -> None:
    same = {"rgb": features("rgb", ANGLES), "flow": features("flow", ANGLES, scale=30.0)}
    found = relate(SPLIT, same, Relations(neighbours=2, shared=2))
    assert found.classes == tuple(ANGLES)
    assert found.nearest["rgb"].tolist() == [[1, 2], [0, 2], [1, 3], [2, 4], [3, 2]]
    assert found.agreeing == 5

    turned = dict(zip(ANGLES, [0.0, 1.1, 2.6, 0.5, 1.8], strict=True))
    other = {"rgb": features("rgb", ANGLES), "flow": features("flow", turned)}
    # In the second view: a to d, b; b to d, e; c to e, b; d to a, b; e to b, c.
    found = relate(SPLIT, other, Relations(neighbours=2, shared=1))
    assert found.shared.tolist() == [1, 0, 1, 0, 1]
    assert found.agreeing == 3
    assert relate(SPLIT, other, Relations(neighbours=2, shared=2)).agreeing == 0


def test_only_videos_of_all_views_count() -> None:
    odd = features("flow", ANGLES, [video for video in IDS if video[0] != "e"])
    found = relate(SPLIT, {"rgb": features("rgb", ANGLES), "flow": odd}, Relations(neighbours=2, shared=2))
    assert found.classes == ("a", "b", "c", "d")
    with pytest.raises(DatasetError, match="4 classes"):
        relate(SPLIT, {"rgb": odd}, Relations(neighbours=4, shared=4))


def test_class_means_weigh_videos_alike_whatever_their_norm() -> None:
    table = features_of(["a0", "a1", "b0"], [[10.0, 0.0], [0.0, 0.1], [0.0, 5.0]])
    found = relate(SPLIT, {"rgb": table}, Relations(neighbours=1, shared=1))
    np.testing.assert_allclose(found.cosines["rgb"], [[1, 2**-0.5], [2**-0.5, 1]])


@pytest.mark.parametrize(("others", "views", "k", "least"), [(4, 2, 2, 1), (5, 3, 2, 1), (4, 3, 3, 3)])
def test_chance_counts_all_possible_orders(others: int, views: int, k: int, least: int) -> None:
    subsets = list(combinations(range(others), k))
    hits = [len(set.intersection(*map(set, chosen))) >= least for chosen in product(subsets, repeat=views)]
    assert chance_of_sharing(others, views, k, least) == pytest.approx(np.mean(hits))


@pytest.mark.parametrize("noise", [0.0, 1e-7])
def test_views_agree_about_nothing_where_all_classes_are_the_same(noise: float) -> None:
    """Ties would be broken by number, the same in all views, and count as agreement."""
    x = 1 + noise * np.random.default_rng(0).standard_normal((len(IDS), 8))
    collapsed = features_of(IDS, x)
    for other in (collapsed, features("flow", ANGLES)):
        found = relate(SPLIT, {"rgb": collapsed, "flow": other}, Relations(neighbours=2, shared=1))
        assert found.agreeing == 0
        assert found.shared.tolist() == [0] * 5
    assert found.collapsed == ("rgb",)


SIX = ["a0", "a1", "a2", "b0", "b1", "b2"]
TWO_CLASSES = Split("1", ("a", "b"), {"t": 0}, {video: "ab".index(video[0]) for video in SIX})
AXES = {"a": [1.0, 0.0], "b": [0.0, 3.0]}


APART = features_of(SIX, [AXES[video[0]] for video in SIX])


def test_classes_that_are_apart() -> None:
    """Of five others, two are of the same class: the five nearest are all."""
    share = pytest.approx(2 / 5)
    assert likeness(APART, TWO_CLASSES, {}) == Likeness(same=1.0, other=0.0, share=share, chance=share, n=6)


def test_pairs_are_of_different_videos_and_groups(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(relations, "NEAREST", 1)
    turned = features_of(SIX, [[1, 0], [0, 1], [0, 1], [1, 1], [1, 1], [1, -1]])
    groups = {"a0": "x", "a1": "x", "b0": "x"}
    found = likeness(turned, TWO_CLASSES, groups)
    # a0-a2 0, a1-a2 1; b0-b1 1, b0-b2 0, b1-b2 0
    assert found.same == pytest.approx((0 + 1 + 1 + 0 + 0) / 5)
    # a0 with b1, b2; a1 with b1, b2; a2 with all three; b0 with a2 (x with x is left out)
    half = 2**-0.5
    assert found.other == pytest.approx((half + half + half - half + half + half - half) / 7)
    # Nearest of another group: a0: b1 or b2; a1: a2; a2: a1; b0: b1; b1: b0; b2: a0.
    assert found.share == pytest.approx(4 / 6)
    assert found.chance == pytest.approx((1 / 3 + 1 / 3 + 2 / 5 + 2 / 3 + 2 / 5 + 2 / 5) / 6)


@pytest.mark.parametrize("count", [7, 300])
def test_against_loops_over_pairs(count: int) -> None:
    """More than are compared at once, and vectors of two views that have no length of one."""
    generator = np.random.default_rng(count)
    x, y = generator.normal(size=(2, count, 3))
    labels, groups = generator.integers(4, size=count), generator.integers(count // 2, size=count)
    pairs = Pairs.of(labels.tolist(), [f"g{group}" for group in groups])
    found: dict[bool, list[float]] = {True: [], False: []}
    shares, chances = [], []
    for i in range(count):
        others = [j for j in range(count) if groups[j] != groups[i]]
        for j in others:
            found[labels[i] == labels[j]].append(x[i] @ y[j])
        if any(labels[j] == labels[i] for j in others):
            nearest = sorted(others, key=lambda j, i=i: -(x[i] @ x[j]))[:5]
            shares.append(np.mean(labels[nearest] == labels[i]))
            chances.append(np.mean(labels[others] == labels[i]))
    assert mean_products(x, y, pairs) == pytest.approx((np.mean(found[True]), np.mean(found[False])))
    assert nearest_share(x, pairs) == pytest.approx((np.mean(shares), np.mean(chances), len(shares)))


def test_where_all_are_alike_nothing_is_near(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(relations, "NEAREST", 1)
    collapsed = features_of(SIX, [[1.0, 1.0]] * 6)
    found = likeness(collapsed, TWO_CLASSES, {})
    assert found.share == pytest.approx(found.chance) == pytest.approx(2 / 5)


def test_a_fold_of_one_group_and_one_of_single_videos() -> None:
    fold = dict.fromkeys(SIX, "one")
    assert likeness(APART, TWO_CLASSES, fold) == likeness(APART, TWO_CLASSES, {})
    few = features_of(["a0", "b0"], [AXES["a"], AXES["b"]])
    assert likeness(few, TWO_CLASSES, {}) == Likeness(same=None, other=0.0, share=None, chance=None, n=0)
    with pytest.raises(DatasetError, match="none of the 6 test videos has features"):
        likeness(features_of(["t"], [AXES["a"]]), TWO_CLASSES, {})


def test_on_the_command_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    videos, output = make_videos(1, 7), tmp_path / "found.json"
    write_manifest(tmp_path / "demo" / "manifest.csv", videos)
    # jump and run are alike, walk is nearer to run; in the other view everything is turned.
    means = np.array([[1.0, 0.0], [0.8, 0.6], [0.0, 1.0]])
    for view, turned in (("rgb", means), ("flow", means @ [[0.0, 1.0], [-1.0, 0.0]])):
        write_features(tmp_path / f"{view}.h5", make_features(videos, turned, 0.001, view=view))
    given = ["--manifest", tmp_path / "demo" / "manifest.csv", "--split", 1, "--seed", 7, "--output", output]
    given += ["--features", f"rgb={tmp_path}/rgb.h5", f"flow={tmp_path}/flow.h5"]
    head = {"dataset": "demo", "pretraining": "cocon", "split": "1", "seed": 7}

    assert run("relations", *given, "--settings", "{relations: {neighbours: 1, shared: 1}}") == 0
    assert capsys.readouterr().out == "3 of 3 classes agree (1.5 by chance)\n"
    nearest = {view: [["run"], ["jump"], ["run"]] for view in ("rgb", "flow")}
    assert read_json(output).items() >= (head | {"nearest": nearest, "agreeing": 3}).items()
    # Three classes have two others: five nearest ones are not there to be found.
    assert run("relations", *given) == 2
    assert "lower evaluation.relations.neighbours" in capsys.readouterr().err

    assert run("neighbours", *given) == 0
    # Each test video is of a group of its own within its class: 6 others of it, 12 of other classes.
    said = "rgb: of the nearest videos, 100.0 % (33.3 by chance) are of the same class\n"
    assert capsys.readouterr().out.startswith(said)
    assert read_json(output).items() >= (head | {"nearest": 5}).items()
    assert read_json(output)["views"]["rgb"]["same"] == pytest.approx(1, abs=1e-4)
    assert run("neighbours", *given, "--leave-out", '{"1": "2-3"}') == 0
    assert read_json(output)["views"]["rgb"]["n"] == 3 * 7 - 2
    audit = output.with_name("copies.json")
    videos = read_manifest(Path(given[given.index("--manifest") + 1]))
    tested = [video.id for video in videos if video.splits["1"] == "test"]
    write_audit(Audit({"1": Duplicates({tested[0]: "original"})}), audit)
    assert run("neighbours", *given, "--audit", audit) == 0
    assert read_json(output)["views"]["rgb"]["n"] == 3 * 7 - 1
    write_audit(Audit({"1": Duplicates(dict.fromkeys(tested, "original"))}), audit)
    assert run("neighbours", *given, "--audit", audit) == 2
    assert "has seen all test clips of split 1" in capsys.readouterr().err
