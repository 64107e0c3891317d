"""Which backends a project of a public data set gets, and that it keeps them."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.backends import store_backends
from cocon.config.ignored import notices
from cocon.config.load import load_settings
from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.workflow.backend_choice import choose_backends, explain_choice, uses_conda
from tests.workflow.conftest import REPOSITORY, with_keys

LARGE = ("detectron2", "mmpose")
LIGHT = ("selfie", "movenet")


@pytest.fixture(autouse=True)
def conda(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Work in an empty folder, with nothing on the path but a stand-in for conda."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("cocon.workflow.backend_choice.find_spec", lambda package: None)
    program = tmp_path / "conda"
    program.write_text("#!/bin/sh\necho conda 25.1.0\n")
    program.chmod(0o755)
    return program


def start(*files: str, has_gpu: bool = True, **changes: Any) -> Config:
    config = load_settings(files=[REPOSITORY / "config" / file for file in files], changes=changes)
    choose_backends(config, has_gpu=has_gpu)
    return config


def backends(config: Config, dataset: str = "hmdb51") -> tuple[str, str]:
    extraction = config.recipe_of(dataset).extraction
    return extraction.mask.backend, extraction.pose.backend


def test_a_gpu_and_conda_give_the_papers_data_sets_detectron2_and_mmpose() -> None:
    config = start()
    assert backends(config) == backends(config, "ucf101") == LARGE
    assert backends(config, "hmdb51_small") == backends(config, "demo") == LIGHT
    assert uses_conda(config, "hmdb51")
    assert not uses_conda(config, "hmdb51_small")
    assert not Path("results").exists()


@pytest.mark.parametrize("script", ["echo conda 23.1.0", "exit 127"])
def test_without_a_usable_conda_the_light_ones_are_taken(conda: Path, script: str) -> None:
    conda.write_text(f"#!/bin/sh\n{script}\n")
    config = start()
    assert backends(config) == LIGHT
    reason, command = explain_choice(config, "hmdb51", "eval_hmdb51", has_gpu=True)
    assert "because conda 24.7.1 or newer is not on the path" in reason
    assert backends(start(command.split()[-1])) == LARGE


def test_an_existing_environment_needs_no_conda(conda: Path) -> None:
    conda.unlink()
    config = start(interpreters={"mmpose": "/opt/python"})
    assert backends(config) == ("selfie", "mmpose")
    assert not uses_conda(config, "hmdb51")


@pytest.mark.parametrize("first", ["ucf101", "hmdb51"])
@pytest.mark.parametrize(("has_gpu", "expected"), [(True, LARGE), (False, LIGHT)])
def test_the_choice_holds_on_another_machine(first: str, has_gpu: bool, expected: tuple[str, str]) -> None:
    store_backends(start(has_gpu=has_gpu), first)
    Path("results", first, "shards/pose").mkdir(parents=True)
    for config in (start(has_gpu=not has_gpu), load_settings()):
        assert backends(config) == backends(config, "ucf101") == expected


def test_a_choice_that_has_extracted_nothing_follows_the_device() -> None:
    store_backends(start(has_gpu=False), "hmdb51")
    Path("results/hmdb51/shards/rgb").mkdir(parents=True)
    assert backends(start()) == LARGE
    store_backends(start(), "hmdb51")
    assert backends(load_settings()) == LARGE, "as a job on a cluster reads it"
    assert backends(start(has_gpu=False, device="cpu")) == LIGHT


def test_a_project_that_has_poses_but_no_choice_keeps_its_backends() -> None:
    Path("results/ucf101/shards/pose").mkdir(parents=True)
    assert backends(start(), "ucf101") == LIGHT


@pytest.mark.parametrize(
    ("file", "expected"), [("light_backends.yaml", LIGHT), ("detectron2_mmpose.yaml", LARGE)]
)
def test_the_backends_of_the_first_extraction_stay(file: str, expected: tuple[str, str]) -> None:
    has_gpu = expected == LIGHT
    store_backends(start(has_gpu=has_gpu), "hmdb51")
    store_backends(start(file, has_gpu=has_gpu), "hmdb51")
    Path("results/hmdb51/shards/pose").mkdir(parents=True)
    assert backends(start(has_gpu=has_gpu)) == expected


def test_options_of_a_chosen_backend_are_read() -> None:
    changes = with_keys({}, {"recipes.r18_128.extraction.pose.mmpose.model": "rtmpose-l"})
    assert list(notices(start(**changes))) == []
    (notice,) = notices(start(has_gpu=False, **changes))
    assert notice.endswith("pose.mmpose is not read: backend is movenet")


@pytest.mark.parametrize("text", ["", "pose: mmpos", "pose: [mmpose]", "- mask"])
def test_a_damaged_choice_stops_only_its_data_sets(text: str) -> None:
    Path("results/hmdb51").mkdir(parents=True)
    Path("results/hmdb51/backends.yaml").write_text(text)
    config = load_settings(lenient=True)
    config.check("datasets.hmdb51_small")
    with pytest.raises(ConfigError, match="does not name backends of mask and pose"):
        config.check("datasets.hmdb51")
