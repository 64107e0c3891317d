"""Settings as people type them, and what each form means."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config import flat
from tests.config.written import VALID, load

FOLDER = "datasets: {demo: {kind: Folder, videos: videos}}"


@pytest.mark.parametrize(
    ("key", "typed", "expected"),
    [
        ("results", "~/results", Path("/home/me/results")),
        ("results", "$SCRATCH/results", Path("/scratch/me/results")),
        ("results", "${SCRATCH}/results", Path("/scratch/me/results")),
        ("results", "2024-05-01", Path("2024-05-01")),
        ("results", "2024", Path("2024")),
        ("results", "no", Path("no")),
        ("container", "~/cocon.sif", "/home/me/cocon.sif"),
        ("container", "docker://host:5000/me/cocon-0.2:cuda", "docker://host:5000/me/cocon-0.2:cuda"),
        ("container", "a@sha256:0f", "a@sha256:0f"),
        ("interpreters.mmpose", "~/mmpose/bin/python", Path("/home/me/mmpose/bin/python")),
        ("views", "rgb, flow", ["rgb", "flow"]),
        ("views", "rgb flow", ["rgb", "flow"]),
        ("views", "RGB", ["rgb"]),
        ("device", "CPU", "cpu"),
        ("seed", "010", 10),
        ("seed", "'7'", 7),
        ("seed", "1e4", 10_000),
        ("seed", "1_000", 1000),
        ("jobs.features.amp", "off", "off"),
        ("jobs.features.amp", "No", "off"),
        ("jobs.extract.threads", "010", 10),
        ("jobs.extract.threads", "None", None),
        ("jobs.extract.runtime_minutes", "48:00:00", 2880),
        ("jobs.extract.runtime_minutes", "2-00:00:00", 2880),
        ("jobs.extract.runtime_minutes", "2880", 2880),
        ("jobs.pretrain_stage1.probe_every", "off", 0),
        ("jobs.pretrain_stage1.pin_memory", "no", False),
        ("jobs.pretrain_stage1.pin_memory", "ON", True),
        ("datasets.demo.videos", "~/videos", Path("/home/me/videos")),
        ("datasets.demo.table", "2024", Path("2024")),
        ("datasets.demo.splits", "[1, 2]", ["1", "2"]),
        ("datasets.demo.splits", "1, 2", ["1", "2"]),
        ("datasets.demo.splits", "[01, no]", ["01", "no"]),
        ("datasets.demo.folds", "'5'", 5),
        ("datasets.demo.folds", "off", None),
        ("datasets.demo.folds", "Leave_One_Group_Out", "leave_one_group_out"),
        ("recipes.my.pretraining.stage1.steps", "1e4", 10_000),
        ("recipes.my.pretraining.stage1.learning_rate", "1e-3", 0.001),
        ("recipes.my.pretraining.stage1.learning_rate", ".003", 0.003),
        ("recipes.my.pretraining.amp", "off", "off"),
    ],
)
def test_a_setting_means_what_its_key_needs(key: str, typed: str, expected: Any) -> None:
    text = "\n".join(f"{' ' * depth}{name}:" for depth, name in enumerate(key.split(".")))
    found = flat(load(VALID, FOLDER, f"{text} {typed}").model_dump())[key]
    assert found == expected
    assert type(found) is type(expected)


@pytest.mark.parametrize("name", ["no", "on", "2024", "2024-05-01", "1e4", "007", "1.10", "null_", "My-2.v1"])
def test_a_name_is_kept_as_it_was_typed(name: str) -> None:
    config = load(VALID.replace("demo:", f"{name}:").replace("my", name))
    assert list(config.datasets) == list(config.recipes) == [name]
