import json
import sys
from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import Config
from cocon.datasets.manifest import Video
from cocon.errors import CoConError
from cocon.planning import extraction
from cocon.planning.extraction import measure_extraction
from cocon.workflow import backend_choice
from tests.workflow.conftest import DEMO, MINE, config_with


def config(extraction: Any = None, **keys: Any) -> Config:
    ucf = {"kind": "ucf101", "recipe": "r", "shards": 1, "videos": "v", "lists": "l"}
    datasets = {"mine": MINE, "demo": DEMO | {"frames": 40, "size": 160}, "ucf": ucf}
    return config_with({"extraction": extraction or {}}, datasets=datasets, **keys)


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[list[str]]:
    """The commands that would measure; each is answered with one second per stage and frame."""
    commands: list[list[str]] = []

    def answer(command: list[str], scratch: Path) -> Any:
        commands.append(command)
        views = command[4 : command.index("--settings")]
        cost = {"decode": 1, "inference": 1, "write": 1, "bytes": 10, "on_gpu": "flow" in views}
        return {
            "frames": 100,
            "assumed": ["all 2 cores are busy", "a rendered video"],
            "views": dict.fromkeys(views, cost),
        }

    monkeypatch.setattr(extraction, "_ask", answer)
    return commands


def videos(folder: Path, present: int) -> list[Video]:
    found = [Video(f"{n}", folder / f"{n}.mp4", "x", "", {"1": "train"}) for n in range(10)]
    for video in found[:present]:
        video.path.touch()
    return found


def test_videos_that_are_there_are_measured_and_stand_for_all(asked, tmp_path: Path) -> None:
    costs = measure_extraction(config(), "mine", videos(tmp_path, present=5))
    assert costs.frames == 200
    assert costs.per_frame["rgb"].seconds == 3
    assert costs.per_frame["flow"].seconds == 1, "on a GPU the stages run side by side"
    assert set(costs.assumed) == {"a rendered video"}
    assert all("--manifest" in command for command in asked)
    assert [command[4 : command.index("--settings")] for command in asked] == [
        ["rgb"],
        ["flow"],
        ["pose", "mask"],
    ]


def test_without_videos_the_published_or_rendered_numbers_serve(asked, tmp_path: Path) -> None:
    measure_extraction(config(), "ucf", [])
    assert all(command[command.index("--dataset") + 1] == "ucf101" for command in asked)
    asked.clear()
    measure_extraction(config(), "demo", videos(tmp_path, present=0))
    assert all(command[command.index("--frames") + 1] == "400" for command in asked)
    with pytest.raises(CoConError, match="none of the 10 videos exists"):
        measure_extraction(config(), "mine", videos(tmp_path, present=0))


def test_the_frames_that_a_project_stores_are_counted(asked, tmp_path: Path) -> None:
    kept = config()
    kept.keep_recipe("demo", config({"fps": 8}).recipes["r"])
    measure_extraction(kept, "demo", videos(tmp_path, present=0))
    assert [asked[0][asked[0].index(option) + 1] for option in ("--frames", "--fps")] == ["200", "8.0"]


def test_each_backend_is_measured_by_its_own_interpreter(asked) -> None:
    own = config({"pose": {"backend": "mmpose"}}, interpreters={"mmpose": "/other/python"})
    measure_extraction(own, "ucf", [])
    assert [command[4] for command in asked] == ["rgb", "flow", "mask", "pose"]
    assert [command[0] for command in asked] == [sys.executable] * 3 + ["/other/python"]
    assert json.loads(asked[-1][7])["backend"] == "mmpose"


def test_a_chosen_backend_is_measured_once_it_has_its_environment(asked, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(backend_choice, "_conda_version", lambda search_path: (25, 1, 0))
    Path(".snakemake/conda/a_/lib/python3.11/site-packages/mmpose").mkdir(parents=True)
    chosen = config()
    backend_choice.choose_backends(chosen, has_gpu=True)
    costs = measure_extraction(chosen, "ucf", [])
    assert [command[4] for command in asked] == ["rgb", "flow", "pose"]
    assert asked[-1][0] == ".snakemake/conda/a_/bin/python"
    assert "mask" not in costs.per_frame
    assert costs.assumed[0].startswith("NOT MEASURED: detectron2 has no environment yet")


def test_what_the_tool_complains_of_is_handed_on(tmp_path: Path) -> None:
    with pytest.raises(CoConError, match="could not measure"):
        extraction._ask([sys.executable, "-c", "import sys; sys.exit('no backend')", "", ""], tmp_path)


def test_published_models_are_measured_if_they_are_cached(asked, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(extraction, "is_cached", lambda source: source == "dinov2")
    settings = config_with(mine={"published_models": ["xclip", "dinov2"]}, views=["rgb"])
    costs = measure_extraction(settings, "mine", videos(tmp_path, present=5))
    assert list(costs.per_frame) == ["rgb", "dinov2"]
    assert json.loads(asked[-1][7]) == {"model": "dinov2"}
    assert "NOT MEASURED: xclip is not downloaded yet" in costs.assumed[0]
