"""Whether a new project shows persons, and the settings that follow."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from benchmarks.arena import Arena
from cocon.config import PROGRAM, merged
from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.datasets.manifest import Video
from cocon.errors import AssetError
from cocon.files import assets
from cocon.own.setup.new_project import start_project
from cocon.own.setup.recipe_choice import without_persons
from cocon.own.setup.subjects import subjects_in
from cocon.workflow.project import Paths
from view_extractors.pose.presence import CONVINCING, agreement


def configured(**overrides: Any) -> Config:
    file = PROGRAM / "config.yaml"
    return load_config(file, overrides=merged(as_snakemake_reads(file), overrides))


def decided(
    paths: list[Path], config: Config | None = None, download: bool = True
) -> tuple[dict[str, Any], list[str]]:
    """The settings, and what is said."""
    videos, said = [Video(path.stem, path, "", "", {}) for path in paths], list[str]()
    subjects = subjects_in(config := config or configured(), "small", "x", videos, said.append, download)
    return without_persons(config, "x", "small", videos)[1] if subjects == "other" else {}, said


@pytest.fixture(scope="module")
def animal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return Arena(6).write(tmp_path_factory.mktemp("arena") / "animal.mp4")


@pytest.fixture
def offline(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """No weights are there or can be had; the list has those that were asked for."""
    asked = []

    def fetch(name: str) -> None:
        asked.append(name)
        raise AssetError("no network")

    monkeypatch.setattr(assets, "is_cached", lambda name: False)
    monkeypatch.setattr(assets, "fetch", fetch)
    return asked


@pytest.mark.thorough
def test_an_animal_gets_crops_by_motion_and_no_person_network(animal: Path) -> None:
    settings, (line,) = decided([animal, animal.with_name("missing.mp4")])
    assert line.startswith("The person detector finds nobody in ")
    assert line.endswith("--subjects persons")
    section = {"kind": "folder", "recipe": "small", "shards": 1, "videos": str(animal.parent)}
    config = configured(**merged({"datasets": {"x": section}}, settings))
    extraction = config.recipe_of("x").extraction
    assert (config.views_of("x").of_video, config.views_of("x").frozen) == (["rgb", "flow", "mask"], [])
    assert Paths(config).views_read("x", ["rgb"]) == ["rgb", "mask"]
    assert (extraction.mask.backend, extraction.rgb.short_side) == ("motion", 180)


@pytest.mark.thorough
@pytest.mark.parametrize("pattern", ["ur_fall/videos/*.mp4", "hockey/*.avi", "jhmdb/videos/*/*.avi"])
def test_real_persons_keep_the_usual_settings(shared_data: Path, pattern: str) -> None:
    settings, (line,) = decided(sorted((shared_data / "sets").glob(pattern)))
    assert settings == {}
    assert line.startswith("The videos show persons")


@pytest.mark.parametrize(("download", "reason"), [(True, "cannot be downloaded"), (False, "a dry run")])
def test_without_the_detector_persons_are_assumed(animal: Path, offline: list[str], download, reason) -> None:
    settings, (line,) = decided([animal], download=download)
    assert (settings, offline) == ({}, ["movenet"] * download)
    assert reason in line
    assert line.endswith("--subjects other")


def test_fit_is_advised_of_its_own_arguments(animal: Path, offline: list[str], tmp_path: Path) -> None:
    said: list[str] = []
    config = configured(device="cpu")
    start_project(config, "x", animal.parent, tmp_path / "fit.yaml", said.append, overwrite=True)
    advice = "\n".join(said)
    assert "set recipes.small.extraction.mask.backend to motion in `settings`" in advice
    assert "published_models=['xclip', 'mobilenet', 'vjepa2'] adds it" in advice
    assert " --" not in advice


def test_a_detector_that_does_not_run_is_no_error(animal: Path) -> None:
    settings, (line,) = decided([animal], configured(interpreters={"movenet": "/bin/false"}))
    assert settings == {}
    assert "unchecked: the person detector does not run" in line


def test_nothing_is_looked_at_where_the_user_has_decided(
    animal: Path, offline: list[str], tmp_path: Path
) -> None:
    def with_mask(backend: str) -> Config:
        return configured(recipes={"small": {"extraction": {"mask": {"backend": backend}}}})

    assert decided([animal], configured(views=["rgb", "flow"])) == ({}, [])
    assert decided([animal], with_mask("selfie")) == ({}, [])
    settings, said = decided([animal], with_mask("motion"))
    assert (settings["recipes"]["small"]["clip"], said) == ({"framing": "mask"}, [])
    for subjects in ("persons", "other"):
        file = tmp_path / f"{subjects}.yaml"
        start_project(configured(), "x", animal.parent, file, print, published_models=(), subjects=subjects)
        assert ("framing: mask" in file.read_text()) == (subjects == "other")
    assert offline == []


def test_keypoints_convince_if_they_are_certain_and_stay() -> None:
    pose_J3 = np.c_[np.full(17, 0.5), np.linspace(0.2, 0.8, 17), np.full(17, 0.6)]
    elsewhere_J3, uncertain_J3 = np.add(pose_J3, [0.15, 0, 0]), pose_J3 * [1, 1, 0.25]
    assert agreement(pose_J3, np.stack([elsewhere_J3, pose_J3])) == pytest.approx(0.6)
    assert agreement(pose_J3, np.stack([elsewhere_J3, uncertain_J3])) == pytest.approx(0.3)
    assert agreement(pose_J3, np.zeros((0, 17, 3))) == 0 < 0.3 < CONVINCING


def test_the_decision_is_written_into_the_settings(animal: Path, tmp_path: Path) -> None:
    file = tmp_path / "x.yaml"
    start_project(configured(), "x", animal.parent, file, print, published_models=(), subjects="other")
    config = load_config(PROGRAM / "config.yaml", file)
    assert (config.views_of("x").of_video, config.recipe_of("x").clip.follows) == (
        ["rgb", "flow", "mask"],
        "mask",
    )


def test_the_large_recipe_frames_only_persons(animal: Path) -> None:
    usual = {"datasets": {"x": {"kind": "folder", "recipe": "large", "shards": 1, "videos": "videos"}}}
    _, settings = without_persons(configured(), "x", "large", [Video("a", animal, "", "", {})])
    clips = [configured(**keys).recipe_of("x").clip for keys in (usual, merged(usual, settings))]
    assert [(clip.framing, clip.pooling) for clip in clips] == [("persons", "inner"), ("centre", "plain")]
