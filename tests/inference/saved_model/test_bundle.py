"""A model that is taken elsewhere: without torch, without caches, and with its pretrained model moved."""

import os
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

import cocon
from cocon.errors import AssetError, ConfigError
from cocon.files import hub
from cocon.files.hub import model_files
from cocon.inference.saved_model.bundle import write_bundle
from cocon.inference.saved_model.config import read_config, write_config
from cocon.inference.saved_model.networks import check_runnable, place_of
from cocon.registry.published_models import PINNED
from tests.inference.project import Project
from tests.inference.project import cocon as run

#: What the extra ``predict`` lacks.
ABSENT = "torch", "transformers", "huggingface_hub", "onnx", "safetensors", "snakemake"
PREDICT = "from cocon.cli import main; raise SystemExit(main())"


@pytest.mark.thorough
def test_a_bundle_predicts_without_torch_and_without_a_cache(
    project: Project, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The tiny model stands in for a pinned one: it runs in int8, and its weights are left out."""
    model = project.model(tmp_path / "model", ["rgb", "tiny"], "--settings", "{ensemble_views: all}")
    config = read_config(model)
    pinned = config.extraction["tiny"] | {"precision": "int8"}
    del pinned["own_processor"], pinned["processor"]
    write_config(model, config.model_copy(update={"extraction": config.extraction | {"tiny": pinned}}))
    monkeypatch.setattr("cocon.inference.saved_model.bundle.PINNED", [pinned["model"]])
    shipped, video = tmp_path / "shipped", project.videos[-1].path
    assert run("model", "--bundle", model, "--output", shipped) == 0
    assert not list((shipped / "networks").rglob("*.safetensors"))
    assert "| MoveNet MultiPose Lightning | Apache-2.0 |" in (shipped / "networks/LICENCES.md").read_text()
    assert "Apache License" in (shipped / "networks/Apache-2.0.txt").read_text()

    empty = tmp_path / "empty"
    empty.mkdir()
    (empty / "sitecustomize.py").write_text(f"import sys; sys.modules.update(dict.fromkeys({ABSENT}))")
    places = dict.fromkeys(("COCON_CACHE", "HF_HOME"), str(empty / "cache"))
    elsewhere = os.environ | places | {"PYTHONPATH": str(empty), "PIP_NO_INDEX": "1"}
    before = sorted(shipped.rglob("*"))
    command = "predict", video, "--model", shipped, "--threads", "1", "--output", tmp_path / "scores.npz"
    subprocess.run([sys.executable, "-c", PREDICT, *command], env=elsewhere, check=True)
    command = "adapt", video.parent, "--model", shipped, "--threads", "1", "--output", tmp_path / "adapted"
    subprocess.run([sys.executable, "-c", PREDICT, *command], env=elsewhere, check=True)
    command = "model", "--bundle", tmp_path / "adapted", "--output", tmp_path / "adapted_bundle"
    subprocess.run([sys.executable, "-c", PREDICT, *command], env=elsewhere, check=True)
    assert read_config(tmp_path / "adapted_bundle").adaptation.clips == len(project.videos)
    assert sorted(shipped.rglob("*")) == before
    assert not (empty / "cache").exists()
    (found,) = cocon.Results.load(tmp_path / "scores.npz")
    for path in model.glob("*onnx*"):  # so that torch encodes
        path.unlink()
    with cocon.load(model, "cpu").set_params(n_jobs=1) as original:
        (expected,) = original.annotate(video)
    np.testing.assert_allclose(list(found.scores.values()), list(expected.scores.values()), atol=1e-3)

    write_bundle(shipped, tmp_path / "again")
    assert [path.name for path in sorted((tmp_path / "again").rglob("*"))] == [path.name for path in before]

    for other in ({"dataset": "other"}, {"classes": tuple(f"not {name}" for name in config.classes)}):
        write_config(model, config.model_copy(update=other))
        with pytest.raises(ConfigError, match="shipped has another model"):
            write_bundle(model, shipped)
    assert sorted(shipped.rglob("*")) == before


def test_the_card_names_the_network_that_places_the_crops(folder: Path) -> None:
    card = (folder / "README.md").read_text()
    assert "| MoveNet MultiPose Lightning | pose, which the crops follow | Apache-2.0 |" in card
    assert "needs torch" not in card
    assert "predicts without torch" in card


@pytest.fixture
def moved(project: Project, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """The parameters of a model that lay in ``first/nets/tiny``, and now in ``second/nets/tiny``."""
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(hub, "_unsaved", {})
    first = shutil.copytree(project.folder / "tiny", tmp_path / "first/nets/tiny")
    parameters = {"model": str(first), "weights": model_files(str(first)).checksum}
    (tmp_path / "first").rename(tmp_path / "second")
    return parameters


def test_a_pretrained_model_is_found_by_its_weights(moved: dict[str, str], tmp_path: Path) -> None:
    home, new = tmp_path / "second/results/videos/model", tmp_path / "second/nets/tiny"
    namesake = shutil.copytree(new, home.parent / "tiny")
    (namesake / "model.safetensors").write_bytes(b"other weights")
    assert place_of("tiny", moved, home) == str(new)
    assert place_of("tiny", moved | {"model": r"C:\Users\me\nets\tiny"}, home) == str(new)
    renamed = new.rename(tmp_path / "renamed")
    with pytest.raises(AssetError, match="tiny is no longer in") as caught:
        place_of("tiny", moved, home)
    assert "cocon download FOLDER" in caught.value.hint
    model_files(str(renamed))  # as that command does
    assert place_of("tiny", moved, home) == str(renamed)


def test_a_renamed_pretrained_model_gives_the_same_view(project: Project, tmp_path: Path) -> None:
    model = project.model(tmp_path / "model", ["rgb", "tiny"], "--settings", "{ensemble_views: all}")
    config = read_config(model)
    gone = config.extraction["tiny"] | {"model": "/gone/other_name"}
    write_config(model, config.model_copy(update={"extraction": config.extraction | {"tiny": gone}}))
    shutil.copytree(project.folder / "tiny", tmp_path / "other_name")
    with cocon.load(model, "cpu").set_params(n_jobs=1) as loaded:
        assert loaded.predict(project.videos[0].path).tolist() == [project.videos[0].label]


def test_other_times_need_no_writable_cache(
    moved: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def read_only(name: str) -> None:
        raise AssetError("the cache is read-only")

    folder = tmp_path / "second/nets/tiny"
    before = model_files(str(folder))
    monkeypatch.setattr(hub, "cache_lock", read_only)
    os.utime(folder / "model.safetensors", (1, 1))
    assert replace(model_files(str(folder)), states=before.states) == before
    (folder / "model.safetensors").write_bytes(b"other weights")
    assert model_files(str(folder)).checksum != before.checksum


@pytest.mark.parametrize(
    ("view", "parameters", "message"),
    [
        ("vjepa2", {"model": "vjepa2", "precision": "auto", "video": {}}, "vjepa2 needs the package torch"),
        ("flow", {"backend": "raft", "raft": {"model": "small"}}, "flow needs the package torch"),
        (
            "xclip",
            {"model": "xclip", "precision": "int8"},
            f"{PINNED['xclip'].title} is converted with torch",
        ),
    ],
)
def test_what_needs_torch_says_so_before_any_download(
    view: str, parameters: dict[str, object], message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COCON_CACHE", str(tmp_path))
    monkeypatch.setitem(sys.modules, "torch", None)
    with pytest.raises(AssetError, match=message):
        check_runnable({view: parameters}, ())
