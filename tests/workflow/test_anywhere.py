"""Without a clone, installed from a wheel: ``cocon run`` on videos, and the small installation."""

import contextlib
import csv
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from importlib import metadata
from pathlib import Path

import numpy as np
import pytest
import yaml
from packaging.requirements import Requirement

from cocon.cli import main
from cocon.features.clips.table import read_features
from cocon.files import write_csv
from cocon.registry.views import ENSEMBLES
from cocon.renderer.clip import write_video
from tests import observed_clips, warm
from tests.releases.archives import unpacked
from tests.tables import read_csv
from tests.timelines.workflow.test_events import film
from tests.tiny import RECIPE, own_videos
from tests.training.small import read_log
from tests.workflow import test_observed

pytestmark = pytest.mark.thorough

#: what a wheel is made of
SOURCES = ("cocon", "view_extractors", "config", "workflow", "profiles")
FILES = ("pyproject.toml", "README.md", "LICENSE", "Snakefile", "config.yaml")
PIP = (sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check")
BESIDE = "--view side=camera2/ --view imu=imu/ --rate imu=50"
#: on top of the recipe `small`, so that it takes seconds
SETTINGS = {
    "views": ["rgb"],
    "recipes": {
        "small": {
            "clip": RECIPE["clip"],
            "network": RECIPE["network"],
            "evaluation": {"pretrainings": ["random"], "protocols": ["retrieval"]},
        }
    },
}


def ended(*command: str | Path, folder: Path, status: int = 0) -> str:
    """Standard output and error of a command that must end with this status."""
    environment = os.environ | {"PYTHONPATH": ""}
    result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    assert result.returncode == status, (result.stdout + result.stderr)[-6000:]
    return result.stdout + result.stderr


@pytest.fixture(scope="module")
def wheel(repository: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("wheel")
    sources = folder / "sources"
    for name in SOURCES:
        ignored = shutil.ignore_patterns("__pycache__")
        shutil.copytree(repository / name, sources / name, symlinks=True, ignore=ignored)
    for name in FILES:
        shutil.copy(repository / name, sources)
    ended(*PIP, "wheel", "--no-deps", "--no-build-isolation", sources, folder=folder)
    shutil.rmtree(sources)
    return next(folder.glob("*.whl"))


def install(wheel: Path, environment: Path) -> Path:
    """Create an environment that has nothing but the wheel; returns its folder of packages."""
    ended(sys.executable, "-m", "venv", "--without-pip", environment, folder=wheel.parent)
    into = ("--python", environment / "bin" / "python")
    ended(*PIP, *into, "install", "--no-deps", "--no-compile", wheel, folder=wheel.parent)
    (packages,) = environment.glob("lib/python*/site-packages")
    assert {path.parent.name for path in packages.glob("*/py.typed")} == {"cocon", "view_extractors"}
    return packages


def link_requirements(distribution: metadata.Distribution, packages: Path, extra: str = "") -> None:
    """Link what pip would download for a distribution, from this environment."""
    for required in map(Requirement, distribution.requires or ()):
        if not required.marker or required.marker.evaluate({"extra": extra}):
            found = metadata.distribution(required.name)
            names = {file.parts[0] for file in found.files} - {"..", "__pycache__", *os.listdir(packages)}
            for name in names:
                (packages / name).symlink_to(found.locate_file(name))
            if names:
                link_requirements(found, packages)


@pytest.fixture(scope="module")
def installed(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The programs of an environment with a wheel of this project, and the packages of this environment."""
    environment = tmp_path_factory.mktemp("installed")
    (install(wheel, environment) / "others.pth").write_text(sysconfig.get_path("purelib"))
    return environment / "bin"


@pytest.fixture(scope="module")
def forked(installed: Path) -> Iterator[Path]:
    """The same programs, forked from one process that has imported the wheel's modules; see tests/warm.py."""
    (packages,) = installed.parent.glob("lib/python*/site-packages")
    with warm.programs(packages, installed / "python") as folder:
        yield folder


def render(folder: Path) -> None:
    """Clips of a square that moves down, or to the right; their colours differ, as those of scenes do."""
    colours = itertools.product((120, 255), repeat=3)
    for action, step in (("falling", (3, 0)), ("sliding", (0, 3))):
        (folder / action).mkdir(parents=True)
        for start in range(4):
            frames = np.zeros((18, 96, 96, 3), np.uint8)
            colour = next(colours)
            for number, frame in enumerate(frames):
                row, column = (start * 5 + number * speed for speed in step)
                frame[row : row + 30, column : column + 30] = colour
            write_video(folder / action / f"{start}.mp4", frames)


@pytest.mark.e2e
def test_the_example_of_own_parts_from_an_ablation_to_a_prediction(
    repository: Path, installed: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("COCON_PRELOAD")  # as users run it
    shutil.copy(repository / "examples/own_parts.py", tmp_path)
    settings = yaml.safe_load((repository / "examples/own_parts.yaml").read_text())
    settings["datasets"]["own"] = own_videos(tmp_path) | {"recipe": "own", "shards": 1}
    for stage in ("stage1", "stage2"):
        settings["recipes"]["own"]["pretraining"][stage]["steps"] = 2
    (tmp_path / "own_parts.yaml").write_text(yaml.safe_dump(settings))
    targets = ("ablation_own", "eval_own", "model_own")
    ended(installed / "cocon", "run", *targets, "--configfile", "own_parts.yaml", folder=tmp_path)

    results = tmp_path / "results/own"
    compared = {(row["pretraining"], row["view"]) for row in read_csv(results / "ablation_own.csv")}
    assert {("cocon", "edges"), ("cpc_vicreg", "edges"), ("cpc_vicreg", "ensemble")} <= compared
    last = read_log(results / "pretrain/cpc_vicreg/log.jsonl")[-1]
    total = last["cpc/rgb"] + last["cpc/edges"] + 0.1 * last["vicreg/rgb-edges"]
    assert last["loss"] == pytest.approx(total, rel=1e-4)
    report = (results / "report.html").read_text()
    for text in ("Video transformer", "CPC + VICReg", "L_vicreg", ".view-edges"):
        assert text in report
    assert "It needs the encoder" in (results / "model/README.md").read_text()

    predict = (installed / "cocon", "predict", "videos/0.mp4", "videos/1.mp4", "--model", results / "model")
    assert "needs the view 'edges', which is not loaded" in ended(*predict, folder=tmp_path, status=2)
    ended(*predict, "--plugin", "own_parts.py", "--output", "labels.csv", folder=tmp_path)
    assert [row["label"] for row in read_csv(tmp_path / "labels.csv")] == ["left", "right"]


@pytest.mark.e2e
def test_from_a_folder_of_videos_to_the_report(forked: Path, tmp_path: Path) -> None:
    render(tmp_path / "clips")
    (tmp_path / "tiny.yaml").write_text(yaml.safe_dump(SETTINGS))
    command = (
        forked / "cocon",
        "run",
        "clips/",
        "--published-models",
        "none",
        "--configfile",
        "tiny.yaml",
    )

    first = ended(*command, folder=tmp_path)
    assert "clips.csv: new, 8 videos of 2 classes, 6 to train and 2 to test" in first
    steps = re.findall(r"^\[(\d+)/(\d+)\] (.+): done after", first, re.M)
    assert steps[-1][0] == steps[-1][1]
    assert {stage for *_, stage in steps[-2:]} == {"report", "model"}
    report = tmp_path / "results" / "clips" / "report.html"
    assert f"report: {report}\n" in first
    assert report.stat().st_size > 10_000
    assert f"model: {report.with_name('model')}\n" in first

    second = ended(*command, folder=tmp_path)
    assert "Nothing to be done" in second
    assert f"report: {report}\n" in second
    assert all("% on 2 held-out clips" in said and "clips: Retrieval" not in said for said in (first, second))
    assert "clips: Retrieval, R@1" in ended(*command, "-v", folder=tmp_path)


@pytest.fixture(scope="module")
def programs(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The programs of the small installation, which only predicts."""
    environment = tmp_path_factory.mktemp("small")
    packages = install(wheel, environment)
    link_requirements(metadata.PathDistribution(next(packages.glob("cocon-*"))), packages, "predict")
    assert not {"torch", "snakemake"} & set(os.listdir(packages))
    return environment / "bin"


def read_rows(table: str) -> list[dict[str, str]]:
    return list(csv.DictReader(Path(table).read_text(encoding="utf-8-sig").splitlines()))


@pytest.mark.e2e
@pytest.mark.parametrize(
    ("folder", "options", "needed", "views"),
    [
        ("videos", BESIDE, BESIDE, {"rgb", "side.video", "imu.signal", "imu.statistics"}),
        ("imu", "--rate 50", "", {"imu.signal", "imu.statistics"}),
        ("videos", "--training-view skel=skeleton/", "", {"rgb"}),
    ],
    ids=["camera_and_sensor", "no_video", "training_view"],
)
def test_clips_with_observed_views(
    folder: str, options: str, needed: str, views: set[str], forked: Path, tmp_path: Path
) -> None:
    observed_clips.record(tmp_path)
    (tmp_path / "tiny.yaml").write_text(yaml.safe_dump(observed_clips.SETTINGS))
    run = f"run {folder}/ --table table.csv {options} --published-models none --configfile tiny.yaml"
    ended(forked / "cocon", *run.split(), folder=tmp_path)

    results = tmp_path / "results" / folder
    evaluated = {row["view"] for row in read_csv(results / "summary.csv")}
    assert evaluated - set(ENSEMBLES) == views
    assert "cannot be shown" not in (results / "report.html").read_text()

    predict = f"predict {folder}/ --model results/{folder}/model {needed} --output labels.csv"
    ended(forked / "cocon", *predict.split(), folder=tmp_path)
    labels = {Path(row["video"]).name: row["label"] for row in read_csv(tmp_path / "labels.csv")}
    assert labels == {name: name.partition("_")[0] for name in os.listdir(tmp_path / folder)}
    assert not any("in its view" in row["reason"] for row in read_csv(tmp_path / "labels.csv"))
    if "imu.signal" in views:
        export = f"run export_{folder} --configfile {folder}.yaml tiny.yaml"
        ended(forked / "cocon", *export.split(), folder=tmp_path)
        with contextlib.chdir(tmp_path):
            check_search_and_embeddings(folder, needed, views - {"imu.statistics"})


def check_search_and_embeddings(folder: str, needed: str, encoded: set[str]) -> None:
    """Stored clips, their files and the exported encoders give the same vectors, in all views."""
    clips = " ".join(map(str, sorted(Path(folder).glob("*_s3_*"))))
    assert main(f"embed {clips} --model results/{folder} {needed} --output model.npz".split()) == 0
    vectors = dict(np.load("model.npz"))
    compared = json.loads(str(vectors["encoder"]))["views"]
    assert compared.keys() - {"rgb"}
    similarity = sum(np.dot(*vectors[view]) for view in compared)
    left, right = clips.split()
    for options in {"", needed}:
        assert main(f"search {left} --in results/{folder} {options} -k 12 --output hits.csv".split()) == 0
        scores = {row["video"]: float(row["score"]) for row in read_csv(Path("hits.csv"))}
        assert [scores[left], scores[right]] == pytest.approx([1, similarity], abs=0.01)

    (export,) = Path("results", folder, "export").iterdir()
    assert main(f"embed {clips} --encoder {export} {needed} --output export.npz".split()) == 0
    vectors = dict(np.load("export.npz"))
    for view in encoded:
        stored = read_features(Path("results", folder, "features", export.name, f"{view}.h5"))
        (x_D,) = stored.select("encoder", [Path(left).stem])
        assert vectors[view][0] == pytest.approx(x_D / np.linalg.norm(x_D), abs=1e-3)


def mark_excerpts(starts: list[int], count: int) -> None:
    """Answer the first rows of next.csv in labels.csv. The subject shakes for 3 s from each of the starts."""
    rows = read_rows("next.csv")
    for excerpt in rows[:count]:
        excerpt["label"] = "none of the classes"
        for onset in starts:
            start = max(onset, float(excerpt["start"]))
            end = min(onset + 3, float(excerpt["end"]))
            if start < end:
                rows.append(excerpt | {"start": str(start), "end": str(end), "label": "shake"})
    write_csv(Path("labels.csv"), rows, list(rows[0]))


@pytest.mark.e2e
@pytest.mark.parametrize("kind", ["videos", "tracks"])
def test_from_no_labels_over_motifs_to_a_model_of_marked_excerpts(
    kind: str, forked: Path, programs: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def cocon(arguments: str, installation: Path = forked) -> str:
        return ended(installation / "cocon", *arguments.split(), folder=tmp_path)

    def seconds_by_class() -> dict[str, float]:
        cocon("predict new --model results/rec/model --timeline --summary bouts.csv", programs)
        return {row["label"]: float(row["total_duration"]) for row in read_rows("bouts.csv")}

    def costly_files() -> dict[Path, int]:
        patterns = ("shards/*/*.h5", "pretrain/*/*.safetensors", "instants/*.npz")
        return {path: path.stat().st_mtime_ns for pattern in patterns for path in results.glob(pattern)}

    monkeypatch.chdir(tmp_path)
    Path("short.yaml").write_text(test_observed.SETTINGS.replace("[cmc]", "[stage1]"))
    results = Path("results/rec")
    starts = [4, 13, 20, 30, 37]
    for seed, name in enumerate(["rec/a", "rec/b", "rec/c", "new/d"]):
        Path(name).parent.mkdir(exist_ok=True)
        if kind == "videos":
            film(f"{name}.mp4", 44, dict.fromkeys(starts, "jump"), seed)
        else:
            test_observed.write_tracks(f"{name}.csv", starts, seconds=44)

    rate = "--rate 20" if kind == "tracks" else ""
    said = cocon(f"run rec/ {rate} --configfile short.yaml")
    assert re.search(r"\d motifs in 2 min 1[12] s of 3 recordings", said)
    assert "cocon suggest results/rec --output label.html" in said
    report = (results / "report.html").read_text()
    assert 'alt="An example of motif_02"' in report
    assert 'class="missing"' not in report
    assert "Frame accuracy" not in report
    seconds = seconds_by_class()
    assert sum(seconds[label] for label in seconds if label.startswith("motif_")) == pytest.approx(44, abs=1)

    before = costly_files()
    cocon("suggest results/rec -n 16 --output next.csv")
    mark_excerpts(starts, 16)
    cocon("run rec/ --table labels.csv --configfile short.yaml")
    assert costly_files() == before
    assert "motif_01" not in (results / "report.html").read_text()
    assert seconds_by_class()["shake"] == pytest.approx(15, abs=3)


def test_the_small_installation_draws_a_timeline_and_says_how_to_train(
    programs: Path, tmp_path: Path
) -> None:
    project = unpacked("0.7.0", tmp_path / "project")
    assert main(["model", "--output", str(project / "results" / "rec")]) == 0

    command = "predict", "new/day.mp4", "--model", "results/rec", "--timeline", "--output", "day.html"
    said = ended(programs / "python", "-X", "importtime", "-m", "cocon", *command, folder=project)
    assert "rear" in (project / "day.html").read_text()
    imported = set(re.findall(r"^import time:.* (\S+)$", said, re.M))
    assert "onnxruntime" in imported
    assert not imported & {"numba", "scipy", "sklearn", "cocon.timelines.annotations.read", "cocon.files.hub"}

    code = "import cocon; print([each.label for each in cocon.load('results/rec').timeline('new/day.mp4')])"
    assert "'rear'" in ended(programs / "python", "-c", code, folder=project)

    refusal = ended(programs / "cocon", "run", "rec", folder=project, status=2)
    assert re.fullmatch(r".*cannot train.*\n  hint: pip install .*'snakemake.*'torch.*\n", refusal)
