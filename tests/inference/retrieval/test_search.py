import csv
import math
import os
import re
import shutil
from dataclasses import replace
from operator import itemgetter
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import write_manifest
from cocon.errors import ConfigError
from cocon.features.clips.frozen import frozen_features
from cocon.features.clips.table import read_features
from cocon.features.text import embed_texts
from cocon.inference.retrieval.hits import write_page
from cocon.inference.retrieval.index import Hit, Index, kept_index
from cocon.inference.retrieval.query import parse_query
from cocon.inference.saved_model.load import Model
from cocon.inference.views.published import CLIP
from cocon.inference.views.windows import Windows
from cocon.shards import ShardSet
from cocon.training.class_similarity import unit_rows
from cocon.video import Span
from tests.inference.project import Project, cocon, write_video
from tests.tiny_published import tiny_model

VIEWS = ["rgb", "tiny"]


@pytest.fixture(scope="module")
def results(project: Project, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The results of a data set whose test videos have no labels."""
    folder = tmp_path_factory.mktemp("results")
    project.model(folder / "model", VIEWS)
    shutil.copy(folder / "colours" / "manifest.csv", folder)
    shutil.copytree(project.folder / "shards", folder / "shards")
    return folder


def found(output: Path, *arguments: object) -> list[Hit]:
    assert cocon("search", *arguments, "--output", output / "found.csv", "--threads", 1) == 0
    with (output / "found.csv").open() as file:
        header, *rows = csv.reader(file)
    assert header == ["video", "start", "end", "score"]
    return [Hit(video, float(start), float(end), float(score)) for video, start, end, score in rows]


def test_an_example_ranks_all_videos_as_retrieval_does(
    project: Project, results: Path, tmp_path: Path
) -> None:
    videos = project.videos
    with Model(results / "model") as model:
        tables = {view: read_features(project.folder / f"{view}.h5") for view in VIEWS}
        rows = model.similarity.embed({v: t.vectors([x.id for x in videos]) for v, t in tables.items()})
    scores = rows @ rows[5]
    hits = found(tmp_path, videos[5].path, "--in", results, "-k", 99)
    assert [hit.video for hit in hits] == [str(videos[row].path) for row in np.argsort(-scores)]
    assert [hit.score for hit in hits] == pytest.approx(sorted(scores, reverse=True), abs=2e-4)
    assert hits[0][1:] == pytest.approx((0, 1.3, 1))


def test_a_read_only_project_is_searched_from_another_folder(
    project: Project, results: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The working folder has another video with the name of one of the project's."""
    copy = shutil.copytree(
        results, tmp_path / "work/results/colours", ignore=shutil.ignore_patterns("search")
    )
    shutil.copytree(project.folder / "videos", tmp_path / "work/videos")
    write_manifest(copy / "manifest.csv", [replace(v, location=f"videos/{v.id}.mp4") for v in project.videos])
    monkeypatch.chdir(tmp_path)
    write_video(Path("videos/0_0.mp4"), [2] * 9)
    monkeypatch.setattr("cocon.inference.retrieval.in_project.cache_folder", lambda: tmp_path / "cache")
    access = os.access  # permissions do not hold for root
    monkeypatch.setattr(
        os, "access", lambda path, mode: "work" not in Path(path).parts and access(path, mode)
    )
    (hit,) = found(tmp_path, project.videos[0].path, "--model", "work/results/colours/model", "--top-k", 1)
    assert hit.video == "work/videos/0_0.mp4"
    assert not (copy / "search").exists()
    assert list(tmp_path.glob("cache/search/*/example.npz"))


@pytest.mark.thorough
def test_a_file_of_a_model_is_searched_as_its_project_is(
    project: Project, folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = project.model(
        tmp_path / "model", ["rgb", "flow"], "--settings", "{ensemble_views: all, ensemble: {rgb: 3}}"
    )
    shutil.copy(tmp_path / "colours/manifest.csv", tmp_path)
    monkeypatch.chdir(project.folder)
    assert cocon("embed", "videos", "--model", tmp_path, "--output", tmp_path / "e.h5", "--threads", 1) == 0
    monkeypatch.chdir(tmp_path)
    query = write_video(Path("videos/0_0.mp4"), [2] * 9)  # only its name is in the file
    expected = found(tmp_path, query, "--in", tmp_path, "--shards", project.folder / "shards")
    model.rename("moved")
    hits = found(tmp_path, query, "--in", "e.h5", "--model", "moved")
    assert [hit.video for hit in hits] == [hit.video for hit in expected]
    assert [hit.score for hit in hits] == pytest.approx([hit.score for hit in expected], abs=2e-4)
    assert (
        cocon("search", query, "--in", "e.h5")
        == cocon("search", query, "--in", "e.h5", "--model", folder)
        == 2
    )


def test_recordings_are_searched_by_windows_also_where_nothing_is_marked(
    project: Project, results: Path, tmp_path: Path
) -> None:
    copy = shutil.copytree(results, tmp_path / "results")
    marked = replace(project.videos[0], id="0_0@0.000-0.500", span=Span(0, 0.5))
    write_manifest(copy / "manifest.csv", [marked, *(replace(v, label="") for v in project.videos)])
    (hit,) = found(tmp_path, project.videos[17].path, "--in", copy, "-k", 1)
    assert (Path(hit.video).name[0], round(hit.end - hit.start, 1)) == ("2", 0.6)


def test_a_range_finds_windows(project: Project, results: Path, tmp_path: Path) -> None:
    hits = found(tmp_path, f"{project.videos[17].path}@0.3-0.9", "--in", results, "-k", 3)
    assert [(Path(hit.video).name[0], round(hit.end - hit.start, 1)) for hit in hits] == [("2", 0.6)] * 3


def test_the_index_is_kept_until_it_is_outdated_or_damaged(tmp_path: Path) -> None:
    times, calls = np.array([[0.0, 1], [1, 2]]), []

    def videos() -> list[Windows]:
        calls.append(1)
        return [Windows("a", "ok", "", times, times, {"v": np.eye(2)}), Windows("b", "skipped", "empty")]

    def calls_after(key: str) -> int:
        index = kept_index(tmp_path / "index.npz", key, 2, videos, itemgetter("v"))
        assert index.vectors.tolist() == [[0.5, 0.5], [1, 0], [0, 1]]
        assert index.nearest(np.ones(2), 5, whole=True, file_of=str) == [("a", 0, 2, 1)]
        return len(calls)

    assert [calls_after(key) for key in ("one", "one", "two")] == [1, 1, 2]
    (tmp_path / "index.f32").write_bytes(b"cut")
    assert calls_after("two") == 3


def test_a_text_ranks_by_its_cosine(project: Project, results: Path, tmp_path: Path) -> None:
    ids = [video.id for video in project.videos]
    text = embed_texts(["a red thing"], str(project.folder / "tiny"))[0]
    cosines = unit_rows(read_features(project.folder / "tiny.h5").vectors(ids)) @ text
    hits = found(tmp_path, "a red thing", "--in", results, "--rank", "videos", "-k", 99)
    assert {Path(hit.video).stem: hit.score for hit in hits} == pytest.approx(
        dict(zip(ids, cosines, strict=True)), abs=2e-4
    )


def test_videos_without_classes_are_searched_but_not_by_text_without_a_text_model(
    project: Project, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    project.model(tmp_path / "model", ["rgb"], without=("train", "test"))
    place = "--in", tmp_path, "--shards", project.folder / "shards"
    assert found(tmp_path, project.videos[0].path, *place)[0].video == "0_0"
    assert cocon("search", "red", *place) == 2
    assert "a text needs a pretrained model with a text encoder" in capsys.readouterr().err


@pytest.mark.parametrize("suffix", [".h5", ".npz"])
def test_a_file_of_embeddings(
    project: Project, tmp_path: Path, suffix: str, capsys: pytest.CaptureFixture[str]
) -> None:
    encoder, file = tmp_path / "encoder", tmp_path / f"embeddings{suffix}"
    inputs = "--encoders", project.folder / "rgb.safetensors", "--shards", project.folder / "shards"
    assert cocon("export", *inputs, "--output", encoder) == 0
    paths = [video.path for video in project.videos[::6]]
    assert cocon("embed", *paths, "--encoder", encoder, "--output", file) == 0
    hits = found(tmp_path, paths[1], "--in", file)
    assert (len(hits), hits[0].video, hits[0].score) == (3, str(paths[1]), 1)
    copy = shutil.copy(paths[1], tmp_path / "copy.mp4")
    assert found(tmp_path, copy, "--in", file, "--encoder", encoder) == hits
    assert cocon("search", copy, "--in", file) == cocon("search", "red", "--in", file) == 2
    assert re.search("give the --encoder.*to search by text", capsys.readouterr().err, re.DOTALL)


@pytest.mark.thorough
def test_a_folder_is_searched_by_text_and_example_without_training(project: Project, tmp_path: Path) -> None:
    file, source = tmp_path / "index.h5", tiny_model(tmp_path / "tiny")
    options = "--published-models", f"{tiny_model(tmp_path / 'other', 'resnet')},{source}", "--threads", 1
    assert cocon("embed", project.folder / "videos", *options, "--output", file) == 0
    ids = [video.id for video in project.videos]
    stored = ShardSet.of_folder(project.folder / "shards" / "tiny")
    x_ND = unit_rows(frozen_features("tiny", stored, ids, CLIP, pretraining="").vectors(ids))
    cosines = x_ND @ embed_texts(["a red thing"], str(source))[0]
    hits = found(tmp_path, "a red thing", "--in", file, "-k", 99)
    assert {Path(hit.video).stem: hit.score for hit in hits} == pytest.approx(
        dict(zip(ids, cosines, strict=True)), abs=2e-4
    )
    copy = shutil.copy(project.videos[7].path, tmp_path / "copy.mp4")
    assert found(tmp_path, copy, "--in", file)[0] == (str(project.videos[7].path), 0, 0.9, 1)
    tiny_model(source, seed=1)
    assert cocon("search", "a red thing", "--in", file) == 2, "other weights under the same name"


def test_ranges_of_a_manifest_are_embedded_with_their_times(project: Project, tmp_path: Path) -> None:
    video = write_video(tmp_path / "long.mp4", [0] * 30 + [2] * 50)
    (tmp_path / "rows.csv").write_text(f"id,path,start,end\nred,{video},0,2.4\nblue,{video},0:03,7.8\n")
    options = "--published-models", project.folder / "tiny", "--per-window", "--threads", 1
    assert cocon("embed", "--manifest", tmp_path / "rows.csv", *options, "--output", tmp_path / "e.npz") == 0
    with np.load(tmp_path / "e.npz") as rows:
        assert rows["ids"].tolist() == ["red", "blue", "blue", "blue"]
        assert rows["start"] == pytest.approx([0, 3, 4.2, 5.4])
        assert rows["end"] == pytest.approx([2.4, 5.4, 6.6, 7.8])


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (["gone.mp4", "--in", "."], "there is no video gone.mp4"),
        (["manifest.csv", "--in", "."], "manifest.csv cannot be read"),
        ([" ", "--in", "."], "a text is empty"),
        (["red", "--in", "shards"], "shards is not a project with a model"),
        (["red"], "there is nothing to search"),
        (["https://example.org/a.mp4", "--in", "."], "is a URL, not a file"),
        (["red", "--in", "gone"], "gone does not exist"),
        (["red", "--in", "manifest.csv"], "manifest.csv is not a file of embeddings"),
        (["red", "--in", ".", "-k", "0"], "must be at least 1"),
        (["red", "--in", ".", "--output", "x.pdf"], "unknown format"),
    ],
)
def test_bad_input_gets_a_sentence(
    results: Path,
    arguments: list[str],
    sentence: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.chdir(results)
    assert cocon("search", *arguments) == 2
    assert sentence in capsys.readouterr().err


def test_queries() -> None:
    spans = {"a@b.mp4": None, "a.mp4@1:02-65.5": (62, 65.5), "a.mp4@3-": (3, math.inf)}
    for text, span in spans.items():
        query = parse_query(text)
        assert not isinstance(query, str)
        assert query.span == span
    assert parse_query("running @ 5-6 km/h") == "running @ 5-6 km/h"
    for text in ("a.mp4@5-3", "a.mp4@soon"):
        with pytest.raises(ConfigError, match="is not a range of"):
            parse_query(text)


def test_a_window_that_overlaps_a_better_one_is_left_out() -> None:
    times = np.array([[0, 2], [1, 3], [2, 4], [3, 5], [1, 3]], float)
    scores = np.array([[3], [5], [4], [1], [2]], np.float32)
    index = Index(["a", "b"], np.array([0, 0, 0, 0, 1]), times, np.zeros(5, bool), scores)
    hits = index.nearest(np.ones(1), 9, whole=False, file_of=str)
    assert hits == [("a", 1, 3, 5), ("b", 1, 3, 2), ("a", 3, 5, 1)]


def test_the_page_has_thumbnails_and_keeps_names_as_text(tmp_path: Path) -> None:
    video = write_video(tmp_path / "<i>a #1.mp4", [0] * 20)
    write_page(tmp_path / "p.html", "<b>x", [Hit(str(video), 0.5, 1.5, 0.9), Hit("gone.mp4", 0, 1, 0.1)])
    page = (tmp_path / "p.html").read_text()
    assert page.count("data:image/jpeg") == 3
    assert 'href="./%3Ci%3Ea%20%231.mp4#t=0.500,1.500"' in page
    assert "Search: &lt;b&gt;x" in page
    assert "<i>" not in page
    assert "No thumbnails" in page
    late = write_video(tmp_path / "late.webm", [0] * 20, pause=(0, 10))
    write_page(tmp_path / "p.html", "x", [Hit(str(late), 0.5, 1.5, 0.9)])
    assert "#t=10.500,11.500" in (tmp_path / "p.html").read_text()
