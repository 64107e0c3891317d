"""What the documents of the last release show still works.

``freeze.py`` has copied it into ``documented.md`` and ``documented.yaml``. The commands and the files of
settings in there are parsed and planned by ``tests/test_documented_commands.py``, beside today's.
"""

import shutil
import sys
from pathlib import Path
from pkgutil import resolve_name
from unittest.mock import Mock, create_autospec, patch

import pytest
import yaml

import cocon
from cocon import plugins
from cocon.config import flat
from cocon.config.load import load_config, load_settings
from cocon.registry.rules import RULES
from tests.config.test_manual import keys_of
from tests.plugins.conftest import temporary_plugins
from tests.releases.archives import unpacked
from tests.releases.freeze import known_options
from tests.test_documented_commands import BLOCK, RELEASED
from tests.test_documents import bind_calls, python_blocks

KEYS = RELEASED.with_suffix(".yaml")


def words_of(section: str) -> set[str]:
    return set(RELEASED.read_text().split(f"\n## {section}\n")[1].partition("\n## ")[0].split())


def test_options_are_known() -> None:
    assert words_of("Options") - known_options() == set()


def test_rules_have_their_names() -> None:
    assert words_of("Rules") - RULES.keys() == set()


def test_public_names_exist_and_take_their_arguments() -> None:
    for name in words_of("Names"):
        resolve_name(name)
    bind_calls(RELEASED.read_text())


def test_every_key_of_the_reference_is_read() -> None:
    """A retired key has no effect. Only ``release`` may be retired, since it set no value."""
    shown = flat(yaml.safe_load(KEYS.read_text())).keys()
    assert shown - flat(keys_of(load_config(KEYS))).keys() <= {"release"}


def test_plugins_are_loaded_with_their_settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    programs = [code for code in python_blocks(RELEASED, "Python of plugins.md") if "@plugins." in code]
    (tmp_path / "mine.py").write_text("\n".join(programs))
    (settings,) = (code for _, code in BLOCK.findall(RELEASED.read_text()) if "plugins: [mine.py]" in code)
    (tmp_path / "mine.yaml").write_text(settings)
    monkeypatch.setitem(sys.modules, "transformers", Mock())  # its import takes seconds, and nothing is built
    with temporary_plugins():
        network = load_settings(tmp_path, [tmp_path / "mine.yaml"]).recipes["small"].network
        assert network.of("rgb").encoder == "resnet"


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A finished project with clips and recordings, under the names that the pages use."""
    folder = unpacked("0.19.0", tmp_path_factory.mktemp("project"))
    (folder / "run/results").mkdir(parents=True)
    links = {"results/videos": "clips", "results/demo": "clips", "run/results/videos": "rec"}
    for link, dataset in (links | {"shipped": "clips/model"}).items():
        (folder / link).symlink_to(folder / "results" / dataset)
    (folder / "new/day.mp4").rename(folder / "match.mp4")
    for name in ("a.mp4", "b.mp4", "new/a.mp4"):
        shutil.copy(min(folder.glob("clips/*/*.mp4")), folder / name)
    (folder / "new_events.csv").write_text("video,start,end,label\na.mp4,0.2,0.8,groom\n")
    return folder


@pytest.mark.thorough
@pytest.mark.parametrize("page", ["README.md", "api.md", "deploy.md", "plugins.md"])
def test_programs_run(page: str, project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The calls that would train, or download a model of texts, are only bound to their signatures."""
    monkeypatch.chdir(project)
    programs = [code for code in python_blocks(RELEASED, f"Python of {page}") if "@plugins." not in code]
    assert programs
    only_bound = ["fit", "search"] if page == "api.md" else ["fit"]
    with temporary_plugins(), patch("sklearn.model_selection.cross_val_score", autospec=True):
        for name in only_bound:
            monkeypatch.setattr(
                cocon.VideoClassifier, name, create_autospec(getattr(cocon.VideoClassifier, name))
            )
        plugins.load("mine.py")  # the project's own
        exec("\n".join(programs), {"paths": [], "labels": []})


def test_the_first_exported_encoders_embed_videos(tmp_path: Path) -> None:
    project = unpacked("0.1.0", tmp_path)
    encoder = cocon.load_encoder(project / "exported", device="cpu")
    videos = sorted(map(str, (project / "data").rglob("*.mp4")))[:3]
    assert encoder.views == ["rgb", "pose"]
    assert encoder.embed(videos, threads=1).multi_view.shape == (3, 32)
