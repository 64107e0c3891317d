"""The key ``checkpoints``: which rows it gives, what it refuses, and what a new file repeats."""

import json
from pathlib import Path
from typing import Any

import pytest
import torch
from pydantic import ValidationError

from cocon.config.schema import Config
from cocon.errors import CheckpointError, ConfigError
from cocon.workflow.checks.trial import goals_of
from cocon.workflow.project import Project
from cocon.workflow.stages import checkpoints, encoders, evaluation
from cocon.workflow.stages.evaluated import ablation_rows, summary_rows, with_starts
from tests import tiny
from tests.tables import read_csv
from tests.training.foreign_files import of_dpc, of_torchvision, without_statistics
from tests.workflow.conftest import DEMO, Workflow, config_with, jobs_in

FILES = {"dpc": {"rgb": "dpc.pth"}, "both": {"rgb": "imgs.pth", "flow": {"file": "flow.pth", "size": 64}}}


def config_of(rows: list[str], **keys: Any) -> Config:
    datasets = {"source": DEMO, "demo": DEMO | {"checkpoints": FILES} | keys}
    return config_with({"evaluation": {"pretrainings": rows}}, views=["rgb", "flow"], datasets=datasets)


def test_a_row_has_an_ensemble_only_with_all_views() -> None:
    config = config_of(["random", "dpc", "both"])
    for name, rows in {"dpc": ["rgb"], "both": ["rgb", "flow", "ensemble"]}.items():
        assert summary_rows(config, "demo", name, "linear") == ablation_rows(config, "demo", name) == rows


def test_a_checkpoint_is_neither_trained_nor_delivered() -> None:
    config = config_of(["dpc", "random", "both"], pretrain_on="source")
    project = Project(config)
    assert config.recipe_of("demo").evaluation.delivered == "random"
    assert with_starts(project.paths, "demo", [("", "dpc")]) == []
    assert "dpc" not in goals_of(config, ["eval_demo"])[0].pretrainings
    features = evaluation.features(project, "demo", "seed1/", "dpc", "rgb")
    assert features.inputs["encoder"] == "results/demo/imported/dpc/rgb.safetensors"
    assert project.paths.features("demo", "seed1/", "dpc", "rgb") == "results/demo/features/dpc/rgb.h5"
    assert project.paths.features("demo", "seed1/", "random", "rgb").startswith("results/demo/seed1/")


@pytest.mark.parametrize(
    ("rows", "keys", "message"),
    [
        (["random", "dcp"], {}, "no pretraining or checkpoint 'dcp'"),
        (["dpc"], {}, "a checkpoint cannot be the main result"),
        (["random"], {"checkpoints": {"CoCon": {"rgb": "a.pth"}}}, "is the name of a pretraining"),
    ],
)
def test_faulty_settings(rows: list[str], keys: dict[str, Any], message: str) -> None:
    with pytest.raises(ValidationError, match=message):
        config_of(rows, **keys)


def test_a_target_checks_its_checkpoints_first(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    project = Project(config_of(["random", "dpc"]))
    with pytest.raises(CheckpointError, match=r"there is no checkpoint dpc\.pth"):
        encoders.check_training(project, "demo", ["random", "dpc"])
    with pytest.raises(ConfigError, match="source has no checkpoint 'dpc'"):
        encoders.check_training(project, "source", ["random", "dpc"])
    with pytest.raises(ConfigError, match="has no view that demo evaluates"):
        encoders.check_training(Project(config_of(["random"], views=["flow"])), "demo", ["dpc"])


def test_the_content_of_a_file_counts_and_not_its_name(tmp_path: Path) -> None:
    def depends(name: str, content: bytes) -> Any:
        (tmp_path / name).write_bytes(content)
        config = config_of(["random"], checkpoints={"dpc": {"rgb": str(tmp_path / name)}})
        return checkpoints.import_checkpoint(Project(config), "demo", "dpc", "rgb").depends

    assert depends("a.pth", b"1") == depends("b.pth", b"1") != depends("a.pth", b"2")


@pytest.mark.thorough
def test_from_checkpoints_to_tables(workflow: Workflow) -> None:
    torch.save({"state_dict": without_statistics(of_dpc())}, workflow.folder / "dpc.pth")
    torch.save(of_torchvision("mc3_18"), workflow.folder / "mc3.pth")
    files = {
        "dpc_k400": {"rgb": {"file": "dpc.pth", "size": 32}},
        "mc3": {"rgb": {"file": "mc3.pth", "size": 16, "frames_per_block": 2}},
    }
    evaluated = {
        "pretrainings": ["random", *files],
        "finetune_pretrainings": ["random", "dpc_k400"],
        "protocols": ["linear", "finetune"],
        "finetune": {"epochs": 1, "batch_size": 5},
    }
    extraction = {"rgb": {"short_side": 36}, "flow": {"backend": "dis", "short_side": 36}}
    workflow.configure(
        {
            "device": "cpu",
            "views": ["rgb", "flow"],
            "datasets": {"mine": tiny.own_videos(workflow.folder) | {"shards": 1, "checkpoints": files}},
            "recipes": {"tiny": tiny.RECIPE | {"extraction": extraction, "evaluation": evaluated}},
            "ablations": {"a": {"dataset": "mine", "seeds": 1, "pretrainings": ["random", *files]}},
        }
    )
    output = workflow.run("ablation_a", "eval_mine")
    assert jobs_in(output)["import_checkpoint"] == 2
    results = workflow.folder / "results" / "mine"
    rows = [row for row in read_csv(results / "ablation_a.csv") if row["measure"] == "linear"]
    compared = {(row["pretraining"], row["view"]) for row in rows if row["random_difference"]}
    assert compared == {("dpc_k400", "rgb"), ("mc3", "rgb")}
    for table in ("ablation_a.json", "ablation_a.md", "summary.json", "report.html"):
        assert "k400 was trained elsewhere, and may have seen" in (results / table).read_text()
    assert json.loads((results / "summary.json").read_text())["checkpoints"] == ["dpc_k400", "mc3"]
    assert "These encoders are untrained." in output

    torch.save(of_torchvision("mc3_18") | {"stem.1.bias": torch.zeros(64)}, workflow.folder / "mc3.pth")
    repeated = workflow.plan("ablation_a")
    assert (repeated["import_checkpoint"], repeated["features"], repeated["evaluate_features"]) == (1, 1, 2)
