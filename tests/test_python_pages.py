"""The manual's blocks of Python that need pretrained models, as they stand. Only the recipes are tiny."""

import shutil
from pathlib import Path
from typing import Any

import pytest
import torch
import yaml

import cocon
from cocon import plugins
from cocon.config.schema import Network
from cocon.models.network import ViewNetwork
from tests.inference.project import write_video
from tests.plugins.conftest import temporary_plugins
from tests.test_api import RECIPE
from tests.test_documents import python_blocks, python_of

pytestmark = [pytest.mark.hub, pytest.mark.timeout(1800)]
CLASSES = ["jump", "walk"]


@pytest.fixture(autouse=True)
def videos(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, warm_python: None) -> None:
    monkeypatch.chdir(tmp_path)
    for colour, name in enumerate(CLASSES):
        for take in range(6):
            write_video(Path(f"videos/{name}/{take}.mp4"), [colour] * 10, 10 * colour + take)
        write_video(Path(f"new/{'ab'[colour]}.mp4"), [colour] * 10, 99)
    of_recordings = RECIPE | {"evaluation": {"pretrainings": ["random"], "protocols": ["segmentation"]}}
    recipes = {"small": RECIPE, "recordings": of_recordings}
    for workdir in map(Path, ("run", "cocon_run")):
        workdir.mkdir()
        (workdir / "config.yaml").write_text(
            yaml.safe_dump({"views": ["rgb"], "datasets": {}, "recipes": recipes})
        )


def test_the_readme(repository: Path) -> None:
    write_video(Path("match.mp4"), [0] * 50 + [1] * 20)
    shutil.copy("run/config.yaml", ".")
    cocon.VideoClassifier(workdir=".").fit("videos/")
    names: dict[str, Any] = {}
    exec(python_of(repository / "README.md"), names)
    assert names["labels"].tolist() == CLASSES
    assert "jump" in names["similar"][0].video
    assert len(names["vectors"]) == 2


def test_the_page_of_the_api(repository: Path) -> None:
    write_video(Path("match.mp4"), [0] * 20 + [1] * 20)
    Path("new_events.csv").write_text("video,start,end,label\na.mp4,0,1,jump\nb.mp4,0,1,walk\n")
    events = ["video,start,end,label"]
    for day in range(4):
        write_video(Path(f"recordings/day{day}.mp4"), [1] * 100 + [0] * 50 + [1] * 150, day)
        events.append(f"day{day}.mp4,10,15,jump")
    Path("events.csv").write_text("\n".join(events))
    first, second = python_blocks(repository / "docs/api.md")

    names: dict[str, Any] = {}
    exec(first, names)
    assert names["labels"].tolist() == CLASSES
    assert names["probabilities"].sum(1) == pytest.approx(1, abs=1e-3)
    assert names["hits"]
    assert names["rows"][-1]["end"] == pytest.approx(4)
    assert [row["label"] for row in names["rows"] if row["label"] in CLASSES] == CLASSES
    assert Path("match.html").is_file()

    paths = sorted(Path("videos").glob("*/*.mp4"))
    exec(second, names | {"paths": paths, "labels": [path.parent.name for path in paths]})
    assert list(Path("cocon_run/results").glob("*/instants"))


def test_the_encoder_of_the_page_on_plugins(repository: Path) -> None:
    Path("mine.py").write_text(python_blocks(repository / "docs/plugins.md")[0])
    with temporary_plugins():
        plugins.load(Path("mine.py"))
        network = ViewNetwork(3, Network(encoder="resnet", features=8))
        assert network.encode(torch.randn(1, 2, 3, 2, 64, 64)).shape == (1, 2, 8, 2, 2)
