import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import TEST, TRAIN
from cocon.errors import CheckpointError, ConfigError, ShardError
from cocon.evaluation.by_class import ByClass, ClassMean
from cocon.evaluation.intervals import Interval
from cocon.evaluation.paper import Setting
from cocon.evaluation.scores import ClassScores
from cocon.evaluation.summary import read_summary
from cocon.files import fingerprint, read_json
from cocon.files.folders import replaced_folder
from cocon.inference.saved_model.card import model_card
from cocon.inference.saved_model.config import read_config
from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Machine
from cocon.inference.views.worker import Worker
from cocon.own.tables.inputs import videos_from
from cocon.shards import ShardSet
from cocon.video import Span
from tests.inference.project import CLASSES, Project, cocon, write_video

VIEWS = ["rgb", "flow", "skeleton", "tiny"]


def evaluated(project: Project, folder: Path, protocol: str, method: str, views: list[str]) -> Path:
    """The scores of the ensemble, made as the workflow makes them."""
    common = ["--protocol", protocol, "--manifest", project.folder / "manifest.csv", "--split", "1"]
    inputs = project.features(views)
    if method == "all" and protocol == "linear":
        inputs = [f"{view}={folder / view}.npz" for view in views]
        for view in views:
            files = ["--features", project.folder / f"{view}.h5", "--output", folder / f"{view}.json"]
            assert cocon("evaluate", *common, *files) == 0
    settings = json.dumps({"ensemble_views": method, "ensemble": {"rgb": 1, "flow": 1}})
    output = folder / f"{protocol}.json"
    assert cocon("ensemble", *common, "--inputs", *inputs, "--settings", settings, "--output", output) == 0
    return output.with_suffix(".npz")


@pytest.mark.thorough
@pytest.mark.parametrize(("method", "views"), [("all", VIEWS), ("weighted", VIEWS[:3]), ("best", VIEWS[:2])])
def test_a_copy_gives_from_the_files_what_the_evaluation_stored(
    project: Project, tmp_path: Path, method: str, views: list[str]
) -> None:
    stored = ClassScores.load(evaluated(project, tmp_path, "linear", method, views))
    settings = ["--settings", json.dumps({"ensemble_views": method}), "--features", *project.features(views)]
    copy = shutil.move(project.model(tmp_path / "model", views, *settings), tmp_path / "elsewhere")
    tested = [video for video in project.videos if video.splits["1"] == TEST]
    with Model(copy, Machine("cpu", 2)) as model:
        assert model.config.classes == stored.classes == CLASSES
        found = {video.id: p_C for video, p_C in model.labeller.predict(tested)}
        np.testing.assert_allclose([found[video] for video in stored.ids], stored.probabilities, atol=1e-4)

        ranked = np.load(evaluated(project, tmp_path, "retrieval", method, views))
        queries, gallery = (
            np.concatenate([model.similarity.embed(video.mean()) for video in windows])
            for ids in (ranked["ids"], ranked["gallery_ids"])
            for windows in [model.features.of_shards(project.folder / "shards", ids.tolist(), views)]
        )
    best = np.take_along_axis(queries @ gallery.T, ranked["neighbours"].astype(int), 1)
    np.testing.assert_allclose(best, ranked["similarity"], atol=1e-4)


def test_an_open_model_stays_itself_when_its_folder_is_replaced(
    project: Project, folder: Path, model: Model, tmp_path: Path
) -> None:
    replaced = shutil.copytree(folder, tmp_path / "model")
    with Model(replaced, Machine("cpu", 1)) as opened:
        with replaced_folder(replaced) as successor:
            for path in folder.iterdir():
                (successor / path.name).write_text("of another model")
        ((_, found_C),) = opened.labeller.predict(project.videos[:1])
        assert opened.learned == model.learned
    ((_, expected_C),) = model.labeller.predict(project.videos[:1])
    np.testing.assert_array_equal(found_C, expected_C)


def test_the_delivered_model_learns_from_all_labels_and_its_card_has_the_held_out_accuracy(
    project: Project, tmp_path: Path
) -> None:
    evaluated(project, tmp_path, "linear", "all", ["rgb", "tiny"])
    metrics, summary = sorted(tmp_path.glob("*.json")), tmp_path / "summary.json"
    assert cocon("summary", "--metrics", *metrics, "--output", summary, "--csv", tmp_path / "s.csv") == 0
    folder = project.model(tmp_path / "model", ["rgb", "tiny"], "--summary", summary, without=())
    assert {path.suffix for path in folder.iterdir()} == {".json", ".md", ".npz", ".onnx", ".safetensors"}
    card = (folder / "README.md").read_text()
    assert "fitted on all 18 labelled videos" in card
    assert "fitted without the 6 test videos" in card
    assert r"\<b\>\&red" in card
    top1 = {row["view"]: f"{100 * row['top1']:.1f} %" for row in map(read_json, metrics)}
    assert f"| encoders not trained here | {top1['rgb']} |" in card
    assert f"| pretrained models alone | {top1['tiny']} |" in card
    assert f"| **this model**: all views joined | {top1['ensemble']} |" in card
    assert read_json(folder / "model.json")["extraction"]["tiny"]["weights"]

    setting = Setting(kind="folder", pretrained_on="folder", layers=(1, 1, 1, 1), pixels=44, views=1)
    by_class = ByClass([], [], ClassMean(0.5, Interval(0.2, 0.8, 6), chance=0.5))
    unequal = replace(read_summary(summary), setting=setting, by_class=by_class)
    assert "Mean accuracy per class" not in card
    assert "**Mean accuracy per class: 50.0 %" in model_card(read_config(folder), [], {}, unequal)

    assert "## Borders" not in card
    config = read_config(folder)
    cut = config.extraction["rgb"] | {"cut_borders": True}
    cutting = config.model_copy(update={"extraction": config.extraction | {"rgb": cut}})
    card = model_card(cutting, [], {}, None, cuts=["Borders were cut off 1 video."])
    assert "if they are empty in every frame.\n\nBorders were cut off 1 video.\n" in card


def test_without_classes_it_embeds_and_refuses_to_predict(project: Project, tmp_path: Path) -> None:
    model = Model(project.model(tmp_path / "model", ["rgb", "flow"], without=(TRAIN, TEST)))
    windows = model.features.of_shards(project.folder / "shards", ["0_0", "0_1", "2_0"], ["rgb", "flow"])
    red, other_red, blue = (model.similarity.embed(video.mean())[0] for video in windows)
    assert red @ other_red > red @ blue
    with pytest.raises(ConfigError, match="cannot predict: its videos had no classes"):
        _ = model.labeller


def workers(model: Model) -> list[int]:
    return [worker._process.pid for worker in model.features._extractor._workers.values()]


def test_a_worker_stays_between_calls_and_is_replaced_if_it_died(model: Model, project: Project) -> None:
    ((_, first_C),) = model.labeller.predict(project.videos[:1])
    (worker,) = workers(model)
    assert len(list(model.labeller.predict(project.videos))) == 18, "two batches"
    assert workers(model) == [worker]
    os.kill(worker, signal.SIGKILL)
    os.waitid(os.P_PID, worker, os.WEXITED | os.WNOWAIT)
    ((_, again_C),) = model.labeller.predict(project.videos[:1])
    np.testing.assert_array_equal(first_C, again_C)


def test_long_recordings_are_extracted_one_after_the_other(
    model: Model, project: Project, monkeypatch: pytest.MonkeyPatch
) -> None:
    first, second, third = project.videos[:3]
    monkeypatch.setattr("cocon.inference.views.extraction._BATCH_BYTES", second.path.stat().st_size)
    videos = [replace(first, span=Span(0, 0.5)), second, third]
    assert [len(batch) for batch, _ in model.features.extracted(videos, ["rgb"])] == [2, 1]


def test_replicas_of_a_worker_give_the_same_frames_in_order(folder: Path, project: Project) -> None:
    videos, trained_on = project.videos[:5], ShardSet.of_folder(project.folder / "shards" / "rgb")
    with Model(folder, Machine("cpu", 2)) as model:
        whole = model.config.clip.model_copy(update={"framing": "whole"})
        for video, (batch, shards) in zip(
            videos, model.features.extracted(videos, ["rgb"], 2, whole), strict=True
        ):
            assert batch == [video]
            np.testing.assert_array_equal(
                shards["rgb"].read(video.id, range(8)), trained_on.read(video.id, range(8))
            )
        assert len(workers(model)) == 2


@pytest.mark.parametrize(("limit", "each"), [(2, 1), (None, 2)])
def test_replicas_can_use_each_others_cores_unless_the_threads_are_limited(
    limit: int | None, each: int, folder: Path, project: Project, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked, submit = [], Worker.submit
    monkeypatch.setattr("cocon.inference.views.extraction.available_cores", lambda: 2)
    monkeypatch.setattr(Worker, "submit", lambda *given: asked.append(given[1]["threads"]) or submit(*given))
    with Model(folder, Machine("cpu", limit)) as model:
        whole = model.config.clip.model_copy(update={"framing": "whole"})
        list(model.features.extracted(project.videos[:2], ["rgb"], 2, whole))
    assert asked == [each, each]


@pytest.mark.parametrize(("of_user", "expected"), [({}, "1"), ({"OPENBLAS_NUM_THREADS": "3"}, "3")])
def test_a_worker_multiplies_matrices_in_one_thread_unless_the_user_has_chosen(
    of_user: dict[str, str], expected: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    for name, value in of_user.items():
        monkeypatch.setenv(name, value)
    python = tmp_path / "python"
    python.write_text('#!/bin/sh\necho "threads: $OPENBLAS_NUM_THREADS" >&2\n')
    python.chmod(0o700)
    with (
        closing(Worker(str(python), tmp_path)) as worker,
        pytest.raises(ShardError, match=f"threads: {expected}"),
    ):
        worker.submit({"outputs": []}, print).result()


def test_a_cleaner_may_remove_the_temporary_folder(model: Model, project: Project) -> None:
    ((_, first_C),) = model.labeller.predict(project.videos[:1])
    shutil.rmtree(str(model.features._extractor._folder))
    ((_, again_C),) = model.labeller.predict(project.videos[:1])
    np.testing.assert_array_equal(first_C, again_C)


def test_only_the_needed_views_are_extracted(project: Project, tmp_path: Path) -> None:
    settings = json.dumps({"ensemble_views": "all", "ensemble": {"flow": 0}})
    folder = project.model(tmp_path / "model", ["rgb", "flow"], "--settings", settings)
    with Model(folder, Machine(threads=1, interpreters={"farneback": Path("no/python")})) as model:
        ((_, p_C),) = model.labeller.predict(project.videos[:1])
    assert p_C.argmax() == 0


KILLED = """
import os, sys
from pathlib import Path
from cocon.inference.views.worker import Worker
print(Worker(sys.executable, Path(sys.argv[1]))._process.pid, flush=True)
os.kill(os.getpid(), 9)
"""


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_a_worker_ends_with_its_parent(tmp_path: Path) -> None:
    done = subprocess.run([sys.executable, "-c", KILLED, tmp_path], capture_output=True, text=True)
    status, deadline = Path(f"/proc/{int(done.stdout)}/status"), time.monotonic() + 120
    while time.monotonic() < deadline:
        try:
            if "zombie" in status.read_text():
                return
        except OSError:
            return
        time.sleep(0.1)
    pytest.fail("the worker still runs")


def test_a_timeline_has_true_times_across_a_pause_and_in_a_range(model: Model, tmp_path: Path) -> None:
    path = write_video(tmp_path / "a.mkv", [0] * 30 + [1] * 30 + [2] * 30, pause=(60, 54))
    (video,) = videos_from([path])
    part = replace(video, id="part", span=Span(4.0, 6.0))
    (windows, _), (of_part, _) = model.labeller.scores([video, part])
    assert windows
    assert of_part
    whole, in_range = windows.segments(threshold=0), of_part.segments(threshold=0)
    assert [segment.label for segment in whole] == list(CLASSES)
    np.testing.assert_allclose([s[:2] for s in whole], [(0, 3), (3, 6), (60, 63)], atol=0.21)
    assert (whole[1].end, whole[2].start) == pytest.approx((6, 60))
    assert not ((windows.times > 6.001) & (windows.times < 59.999)).any()
    assert [segment[:3] for segment in in_range] == [(pytest.approx(4), pytest.approx(6), CLASSES[1])]


def test_windows_of_a_timeline_are_as_short_as_the_training_clips(model: Model, tmp_path: Path) -> None:
    longer = model.config.clip.model_copy(update={"stride": 4})
    labeller = replace(model.labeller, typical_frames=10)
    videos = videos_from([write_video(tmp_path / "a.mp4", [0] * 40)])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(labeller.features, "clip", longer)
        ((windows, _),) = labeller.scores(videos)
    assert windows
    assert np.diff(windows.times).max() <= 1.0


def edited(folder: Path, checksum: bool, **changes: object) -> None:
    document = read_json(folder / "model.json") | changes
    if checksum:
        document["checksum"] = fingerprint({k: v for k, v in document.items() if k != "checksum"})
    (folder / "model.json").write_text(json.dumps(document))


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (lambda f: edited(f, False, version=13), r"later release of cocon \(format 13, this one reads 12\)"),
        (lambda f: edited(f, True, sound=True), "later release of cocon .*sound"),
        (lambda f: edited(f, False, classes=CLASSES[::-1]), "model.json is damaged or was edited"),
        (lambda f: edited(f, False, format="other"), "is not a model of cocon"),
        (lambda f: (f / "model.json").write_text("{"), "model.json is not a readable model"),
        (lambda f: (f / "model.json").unlink(), "is not a model: it has no model.json"),
        (lambda f: (f / "classifier.npz").unlink(), "classifier.npz is missing"),
        (lambda f: os.truncate(f / "rgb.safetensors", 99), "rgb.safetensors is damaged"),
        (shutil.rmtree, "there is no such folder"),
    ],
)
def test_a_model_that_cannot_be_used_gets_a_sentence_and_a_hint(
    folder: Path, tmp_path: Path, damage: Callable[[Path], object], message: str
) -> None:
    damage(copy := shutil.copytree(folder, tmp_path / "model"))
    with pytest.raises(CheckpointError, match=message) as caught:
        Model(copy)
    assert caught.value.hint
