"""A small results folder with every kind of file that the report reads, made up but consistent."""

import json
from itertools import combinations
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Clip, Evaluation, Network, Recipe, Relations
from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores, NeighbourScores, write_result
from cocon.features.clips.table import Features, write_features
from cocon.files import read_json, write_json, write_text
from cocon.models.network import build_network
from cocon.report.inputs import Inputs
from cocon.report.sections import feature_space
from cocon.report.settings import ReportSettings
from cocon.shards import ShardWriter, VideoRecord
from cocon.shards.codecs import encode
from cocon.training.network_file import save_encoder

SIZE, FRAMES, BOUND = 64, 10, 20.0
HOSTILE = "wave/<script>alert(1)</script>"
BROKEN = "walk/broken"
CLASSES = ("box", "jump", "walk", "wave")
VIEWS = ("rgb", "flow", "mask", "pose")
#: four classes have three others each
SETTINGS = ReportSettings(
    kind="ucf101",
    recipe_name="small",
    recipe=Recipe(evaluation=Evaluation(relations=Relations(neighbours=2, shared=1))),
    seed=7,
)
PARAMETERS = {"flow": {"bound": BOUND, "backend": "tvl1_opencv"}, "pose": {"sigma": 1.5}}
SKILL = {"random": 0.4, "stage1": 0.9, "cocon": 1.7}


def videos() -> list[Video]:
    made = []
    for label in CLASSES:
        for number in range(6):
            role = "test" if number > 3 else "train"
            name = HOSTILE if (label, number) == ("wave", 4) else f"{label}/{label}_s{number:02d}"
            made.append(Video(name, Path(f"{name}.mp4"), label, f"s{number:02d}", {"1": role}))
    return [*made, Video(BROKEN, Path("walk/broken.mp4"), "walk", "s09", {"1": "train"})]


def frames_of(view: str, rng: np.random.Generator) -> list[np.ndarray]:
    """One person, or squares of random values: as flow, up to 5 px each way."""
    if view == "pose":
        return list(rng.uniform(0.3, 0.9, (FRAMES, 1, 17, 3)).astype(np.float32))
    channels = {"rgb": 3, "flow": 2, "mask": 1}[view]
    squares = rng.integers(96, 160, (FRAMES, SIZE // 8, SIZE // 8, channels), np.uint8)
    return list(squares.repeat(8, axis=1).repeat(8, axis=2))


def write_shards(folder: Path, table: list[Video]) -> None:
    for view in VIEWS:
        parameters = PARAMETERS.get(view, {})
        codec = "keypoints" if view == "pose" else "jpeg"
        rng = np.random.default_rng(3)
        ids = [video.id for video in table]
        with ShardWriter(
            folder / view / "00000.h5", view=view, video_ids=ids, parameters=parameters, codec=codec
        ) as writer:
            for video in table:
                if video.id == BROKEN:
                    writer.skip(video.id, "no frame can be decoded <moov atom not found>")
                    continue
                frames = frames_of(view, rng)
                repaired = video.id == "box/box_s01"
                writer.add(
                    VideoRecord(
                        video.id, SIZE, SIZE, 160, 160, 16.0,
                        frames=None if view == "pose" else [encode(frame, 92) for frame in frames],
                        keypoints=frames if view == "pose" else None,
                        status="repaired" if repaired else "ok",
                        reason="1 damaged frame repeats the one before it" if repaired else "",
                    )
                )  # fmt: skip
            writer.finish(1.0)


def write_evaluation(results: Path, table: list[Video]) -> None:
    rng = np.random.default_rng(0)
    train = [video for video in table if video.splits["1"] == "train" and video.id != BROKEN]
    test = [video for video in table if video.splits["1"] == "test"]
    labels, gallery = (np.array([CLASSES.index(video.label) for video in part]) for part in (test, train))
    rows = []
    for pretraining, skill in SKILL.items():
        for view in (*VIEWS, "ensemble"):
            strength = skill * (1.5 if view == "ensemble" else 1.0)
            logits = rng.normal(size=(len(test), len(CLASSES))) + strength * np.eye(len(CLASSES))[labels]
            probabilities = np.exp(logits) / np.exp(logits).sum(1, keepdims=True)
            near = rng.normal(size=(len(test), len(train))) + strength * (gallery == labels[:, None])
            order = np.argsort(-near, axis=1)[:, :10]
            task = Task("fake", pretraining, view, "linear", "1")
            folder = results / "evaluation" / pretraining / view
            ids = [video.id for video in test]
            classifier = ClassScores(task, ids, CLASSES, labels, probabilities, len(test), 0.25)
            task = Task("fake", pretraining, view, "retrieval", "1")
            retrieval = NeighbourScores(
                task, ids, [video.id for video in train], CLASSES, labels, gallery, order,
                np.take_along_axis(near / 9, order, 1), (1, 5, 10), len(test), 0.25,
            )  # fmt: skip
            for name, scores in (("linear", classifier), ("retrieval", retrieval)):
                write_result(scores, folder / f"{name}_split1.json", groups={})
                rows.append(read_json(folder / f"{name}_split1.json"))
    write_json(results / "summary.json", {"rows": rows})


def write_logs(results: Path) -> None:
    def log(*views: str) -> str:
        terms = ["loss", *(f"{term}/{view}" for term in ("cpc", "accuracy") for view in views)]
        terms += [f"{term}/{a}-{b}" for term in ("sync", "sim") for a, b in combinations(views, 2)]
        terms += [f"validation/{term}" for term in terms]
        text = ""
        for epoch in range(1, 13):
            line = {term: 1 / (epoch + place) for place, term in enumerate(terms)}
            text += json.dumps({"epoch": epoch, "learning_rate": 1e-3 if epoch < 9 else 1e-4, **line}) + "\n"
        return text

    for view in VIEWS:
        write_text(results / "pretrain" / "stage1" / f"{view}.log.jsonl", log(view))
    write_text(results / "pretrain" / "cocon" / "log.jsonl", log(*VIEWS) + '{"epoch": 13, "tra')


def write_checkpoints(results: Path) -> None:
    network = Network(layers=(1, 1, 1, 1), width=16, features=64)
    clip = Clip(blocks=4, frames_per_block=3, stride=1, crop=dict.fromkeys(VIEWS, 48))
    for view in VIEWS:
        path = results / "pretrain" / "cocon" / f"{view}.safetensors"
        save_encoder(
            path, build_network(view, network), view, clip, "cocon", epoch=12, seed=7, hardware="2 x A100"
        )


def write_all_features(results: Path, table: list[Video]) -> None:
    """A direction per class, and the more noise the less an encoder was trained."""
    rng = np.random.default_rng(2)
    ids = [video.id for video in table if video.id != BROKEN]
    labels = np.array([CLASSES.index(video.label) for video in table if video.id != BROKEN])
    centres = rng.normal(size=(len(CLASSES), 16))
    for pretraining, skill in SKILL.items():
        for view in VIEWS:
            x = (skill * centres[labels] + rng.normal(size=(len(ids), 16))).astype(np.float32)
            windows = np.ones(len(ids), np.int64)
            write_features(
                results / "features" / pretraining / f"{view}.h5",
                Features(ids, x, x, x, windows, view, pretraining),
            )


@pytest.fixture(scope="session")
def results(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The made-up results; do not change them."""
    results, table = tmp_path_factory.mktemp("report") / "fake", videos()
    write_manifest(results / "manifest.csv", table)
    write_shards(results / "shards", table)
    write_evaluation(results, table)
    write_logs(results)
    write_checkpoints(results)
    write_all_features(results, table)
    write_text(results / "benchmarks/index.tsv", "s\th:m:s\tmax_rss\n0.4\t0:00:00\t512.25\n")
    return results


@pytest.fixture
def inputs(results: Path) -> Inputs:
    return Inputs(results, settings=SETTINGS)


@pytest.fixture(scope="session")
def places() -> dict[bytes, np.ndarray]:
    """What t-SNE has made of features."""
    return {}


@pytest.fixture
def maps_drawn_once(places: dict[bytes, np.ndarray], monkeypatch: pytest.MonkeyPatch) -> None:
    """Most pages have the same features, and t-SNE is half of their time."""
    embed = feature_space.embed

    def once(x_ND: np.ndarray) -> np.ndarray:
        if (key := x_ND.tobytes()) not in places:
            places[key] = embed(x_ND)
        return places[key]

    monkeypatch.setattr(feature_space, "embed", once)
