"""Each correction of an evaluation touches the results that had its fault, and no others."""

import json
from pathlib import Path
from typing import Any

import pytest
from safetensors.numpy import save_file

from cocon.config import flat
from cocon.config.load import load_settings
from cocon.corrections.correction import StoredResult
from cocon.corrections.faults_of_evaluations import CORRECTIONS
from cocon.datasets.manifest import Video, write_manifest

RESULTS = Path("results/mine")
ENSEMBLE = "evaluation/cocon/ensemble/linear_split1.json"
WEIGHTED = {"ensemble_views": "weighted", "keep_views": True, "legacy_classifier": False}
NO_FLIPS = {"pretraining": {"augmentation": {"rgb_flip": 0, "flow_flip": 0}}}


@pytest.fixture(autouse=True)
def in_a_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    RESULTS.mkdir(parents=True)


def reasons(
    name: str, record: dict[str, Any], release: str = "0.13.0", recipe: Any = None, **section: Any
) -> str:
    """The reasons to make a result of the data set ``mine`` again."""
    folder = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "videos", "table": "table.csv"}
    changes = {"recipes": {"r": recipe or {}}, "datasets": {"mine": folder | section, "other": folder}}
    result = StoredResult(load_settings(changes=changes), "mine", name, flat(record), release)
    return "\n".join(correction.reason for correction in CORRECTIONS if correction.touches(result))


def store(name: str, content: object) -> None:
    (RESULTS / name).parent.mkdir(parents=True, exist_ok=True)
    (RESULTS / name).write_text(json.dumps(content))


def list_videos(labels: str, role: str, group: str = "") -> None:
    """Write a manifest with a video for each letter."""
    videos = [Video(str(n), f"{n}.mp4", label, group, {"1": role}) for n, label in enumerate(labels)]
    write_manifest(RESULTS / "manifest.csv", videos)


@pytest.mark.parametrize("name", [ENSEMBLE, f"seed2/{ENSEMBLE}", "model"])
@pytest.mark.parametrize(
    ("version", "evaluation", "is_touched"),
    [
        (1, {"ensemble_views": "weighted"}, True),
        (3, WEIGHTED, True),
        (4, WEIGHTED, False),
        (5, WEIGHTED | {"legacy_classifier": True}, True),
        (5, WEIGHTED | {"keep_views": False}, True),
        (5, WEIGHTED | {"legacy_classifier": True, "multi_label": True}, False),
        (5, {"ensemble_views": "weighted"}, False),
        (1, {"ensemble_views": "best"}, False),
    ],
)
def test_the_weighted_classifier(name: str, version: int, evaluation: Any, is_touched: bool) -> None:
    store("model/classifier.npz", "")
    record = {"version": version, "kind": "linear", "evaluation": evaluation}
    assert ("its classifier neglected" in reasons(name, record)) == is_touched


def test_what_has_no_weighted_classifier_stays() -> None:
    record = {"version": 1, "evaluation": {"ensemble_views": "weighted"}}
    assert reasons("model", record) == "", "it is fine-tuned, or has no labels"
    assert reasons(ENSEMBLE.replace("linear", "retrieval"), record | {"kind": "retrieval"}) == ""
    assert reasons("evaluation/cocon/rgb/linear_split1.json", {"version": 1, "kind": "linear"}) == ""


def test_an_audit_of_any_classifier() -> None:
    assert "checks of labels" in reasons("audit.json", {"version": 3})
    assert reasons("audit.json", {"version": 4, "evaluation": WEIGHTED}) == ""
    assert reasons("audit.json", {"version": 5, "evaluation": WEIGHTED | {"legacy_classifier": True}})


@pytest.mark.parametrize(
    ("protocol", "labels", "release", "evaluation", "is_touched"),
    [
        ("finetune_probe", "aaaab", "0.14.0", {}, True),
        ("finetune_probe", "aaaab", "0.16.0", {"legacy_classifier": True}, True),
        ("finetune_probe", "aaaab", "0.14.0", {"legacy_classifier": False}, False),
        ("finetune_probe", "aabb", "0.14.0", {}, False),
        ("finetune", "aaaab", "0.14.0", {}, False),
    ],
)
def test_only_a_fine_tuning_of_unequal_classes_is_trained_again(
    protocol: str, labels: str, release: str, evaluation: Any, is_touched: bool
) -> None:
    list_videos(labels, "train")
    name = f"evaluation/cocon/rgb/{protocol}_split1.safetensors"
    assert bool(reasons(name, {"version": 1, "evaluation": evaluation}, release)) == is_touched


@pytest.mark.parametrize(
    ("row", "group", "is_touched"),
    [
        ({"protocol": "linear"}, "anna", True),
        ({"protocol": "linear"}, "", False),
        ({"protocol": "linear", "groups": 1}, "anna", False),
        ({"protocol": "segmentation"}, "anna", False),
    ],
)
def test_the_intervals_of_a_summary(row: Any, group: str, is_touched: bool) -> None:
    list_videos("ab", "test", group)
    store("summary.json", {"rows": [row]})
    assert bool(reasons("summary.json", {"version": 6})) == is_touched


def test_the_intervals_of_an_ablation() -> None:
    list_videos("ab", "test", "anna")
    assert "intervals" in reasons("ablation_losses.json", {"version": 1})
    assert reasons("ablation_losses.json", {"version": 2}) == ""


@pytest.mark.parametrize(
    ("view", "says_mirrored", "recipe", "is_touched"),
    [
        ("rgb", True, NO_FLIPS, True),
        ("rgb", False, NO_FLIPS, False),
        ("rgb", True, {}, False),
        ("flow", True, NO_FLIPS, False),  # the authors' protocol never mirrors it
    ],
)
def test_flips_that_are_turned_off(view: str, says_mirrored: bool, recipe: Any, is_touched: bool) -> None:
    name = f"evaluation/cocon/{view}/finetune_split1"
    (RESULTS / name).parent.mkdir(parents=True)
    save_file({}, RESULTS / f"{name}.safetensors", {"cocon": json.dumps({"mirror": says_mirrored})})
    assert bool(reasons(f"{name}.safetensors", {"version": 1}, recipe=recipe)) == is_touched
    version = 1 if says_mirrored else 2
    assert bool(reasons(f"{name}.json", {"version": version}, recipe=recipe)) == is_touched


def test_ten_crops_only_repeat_the_test() -> None:
    recipe = {"evaluation": {"finetune": {"test_crops": 10}}}
    name = "evaluation/cocon/flow/finetune_split1.json"
    assert "ten crops" in reasons(name, {"version": 1}, recipe=recipe)
    assert reasons(name.replace(".json", ".safetensors"), {"version": 1}, recipe=recipe) == ""
    assert reasons(name.replace("flow", "rgb"), {"version": 1}, recipe=recipe) == ""
    assert reasons(name, {"version": 2}, recipe=recipe) == ""
    assert reasons(name, {"version": 1}) == ""


def test_an_export_of_other_encoders_than_the_evaluated_ones() -> None:
    store("export/cocon/config.json", {"dataset": "mine"})
    assert "pretrain_on" in reasons("export/cocon", {}, pretrain_on="other")
    assert reasons("export/cocon", {}) == ""
    store("export/cocon/config.json", {"dataset": "other"})
    assert reasons("export/cocon", {}, pretrain_on="other") == ""


def test_a_damaged_result_is_left_to_the_run() -> None:
    name = "evaluation/cocon/rgb/finetune_split1.safetensors"
    for damaged in (name, "summary.json", "manifest.csv"):
        store(damaged, "cut short")
    assert reasons(name, {}, recipe=NO_FLIPS) == ""
    assert reasons("summary.json", {}) == ""
    assert reasons("ablation_losses.json", {}) == ""
