import os
import re
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from cocon.files import sha256_of
from cocon.registry.backends import BACKENDS
from cocon.shards import Shard, shard_of
from view_extractors.cli import main
from view_extractors.pipeline.run import from_names
from view_extractors.registry import default_backend, section_of


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch, moving, write_video):
    """The working folder: "my.mp4" is a video, the files in "videos" are empty."""
    monkeypatch.chdir(tmp_path)
    write_video(Path("my.mp4"), moving(4))
    for name in ("walk/b.mp4", "walk/a.b.AVI", "c.mkv", "run/list.txt", ".hidden.mp4", ".cache/x.mp4"):
        Path("videos", name).parent.mkdir(parents=True, exist_ok=True)
        Path("videos", name).touch()


def run(*arguments):
    return main([str(argument) for argument in arguments])


def test_two_views_in_one_pass_with_their_own_settings():
    Path("flow.yaml").write_text("short_side: 30\nbackend: tvl1_opencv\ntvl1_opencv: {warps: 1}\n")
    also = ("--also", "flow", "flow.h5", "--also-settings", "flow", "flow.yaml")
    assert run("rgb", "my.mp4", "--output", "rgb.h5", *also) == 0
    rgb, flow = (Shard(Path(name)).parameters for name in ("rgb.h5", "flow.h5"))
    assert (rgb["short_side"], flow["short_side"], flow["tvl1_opencv"]["warps"]) == (150, 30, 1)


@pytest.mark.parametrize(
    ("names", "ids"),
    [
        ("videos", ["c", "walk/a.b", "walk/b"]),
        ("videos/walk videos/c.mkv gone.mp4", ["a.b", "b", "c", "gone"]),
        ("videos/run/list.txt", ["list"]),
        ("-- -v.mp4", ["-v"]),
    ],
)
def test_ids_are_names_of_files_or_paths_below_folders(names, ids):
    assert run("rgb", "--output", "x.h5", "--max-failed-fraction", 1, *names.split()) == 0
    assert list(Shard(Path("x.h5")).videos) == ids


def test_links_are_followed_but_not_in_circles():
    """A link that leads to itself is a video without a file, or nothing."""
    links = {"walk": "../walk", "back": ".", "loop": "loop", "x.mp4": "y.mp4", "y.mp4": "x.mp4"}
    for name, target in links.items():
        Path("videos/run", name).symlink_to(target)
    assert list(from_names([Path("videos/run")])) == ["walk/a.b", "walk/b", "x", "y"]


@pytest.mark.skipif(sys.platform == "darwin", reason="its file system refuses such a name")
def test_name_that_is_no_utf8_gives_an_id_that_is():
    name = Path(os.fsdecode(b"videos/walk/\xff.mp4"))
    name.touch()
    assert {"\\xff", "walk/\\xff"} <= from_names([name, Path("videos")]).keys()


def test_files_of_one_name_are_told_apart_by_their_folders():
    names = [Path(name) for name in ("x/a/3.mp4", "y/a/3.mp4", "b/3.mp4", "b/4.mp4")]
    assert from_names(names) == dict(zip(["x/a/3", "y/a/3", "b/3", "4"], names, strict=True))


def test_parts_of_a_manifest():
    ids = [f"walk/{i}" for i in range(6)]
    Path("m.csv").write_text("label,path,id\n" + "".join(f"walk,my.mp4,{key}\n" for key in ids))
    for shard in range(3):
        assert run("rgb", "--manifest", "m.csv", "--shard", shard, "--shards", 3, "--output", "x.h5") == 0
        assert list(Shard(Path("x.h5")).videos) == [key for key in ids if shard_of(key, 3) == shard]


@pytest.mark.parametrize(
    ("rows", "said"),
    [
        ("a,a.mp4,,", "1 of 2 videos"),
        ("a,a.mp4,12,ok", "a: file is missing, but was there when the videos were listed"),
        ("a,a.mp4,,missing", "1 ok, 0 repaired, 1 skipped"),
        ("a,a.mp4,,missing\nb,b.mp4,,missing", "2 of 3 videos"),
    ],
    ids=["unknown", "vanished", "missing already", "listed before the videos came"],
)
def test_a_manifest_says_which_missing_files_are_failures(capsys, rows, said):
    Path("m.csv").write_text(f"id,path,size,status\nmy,my.mp4,,\n{rows}\n")
    assert run("rgb", "--manifest", "m.csv", "--output", "x.h5") == (0 if "1 ok" in said else 2)
    assert said in capsys.readouterr().err


def test_checksums_of_a_manifest_are_stored_if_they_are_sha256():
    right = sha256_of(Path("my.mp4"))
    Path("m.csv").write_text(f"id,path,checksum\na,my.mp4,{right.upper()}\nb,my.mp4,\nc,my.mp4,{'0' * 32}\n")
    assert run("rgb", "--manifest", "m.csv", "--output", "x.h5") == 0
    assert [row.source_sha256 for row in Shard(Path("x.h5")).videos.values()] == [right, "", ""]


def test_help_names_every_view_and_backend(capsys):
    with pytest.raises(SystemExit):
        run("--help")
    text = capsys.readouterr().out
    for view, backends in BACKENDS.items():
        assert re.search(rf"^  {view} +{'.*'.join(map(re.escape, backends))}", text, re.M)
    assert "view-extractors flow videos/ --output flow.h5" in text


@pytest.mark.parametrize("view", BACKENDS)
def test_help_of_a_view_lists_its_settings(capsys, view):
    with pytest.raises(SystemExit):
        run(view, "--help")
    text = capsys.readouterr().out
    settings = text[text.index("Settings, ") :]
    for key in section_of(view).model_fields:
        assert re.search(rf"\s{key}:", settings)
    assert "PydanticUndefined" not in text
    assert "--batch-size" in text


def test_backends_are_listed_with_how_to_get_them(capsys, monkeypatch):
    missing = replace(BACKENDS["flow"]["dis"], package="no_such_package", advice="pip install it")
    monkeypatch.setitem(BACKENDS["flow"], "dis", missing)
    monkeypatch.delattr("os.sched_getaffinity", raising=False)  # as on macOS
    assert run("backends") == 0
    lines = capsys.readouterr().out.splitlines()
    rows = {tuple(line.split()[:2]): line for line in lines[1:]}
    assert set(rows) == {(view, name) for view, backends in BACKENDS.items() for name in backends}
    assert rows["rgb", "decode"].endswith("yes")
    assert rows["flow", "dis"].endswith("no: pip install it")
    for view in BACKENDS:
        assert "(default)" in rows[view, default_backend(view)]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "no videos"),
        (["my.mp4", "--manifest", "m.csv"], "both"),
        (["my.mp4", "my.avi"], "same id 'my'"),
        (["--manifest", "absent.csv"], "no manifest absent.csv"),
        (["--manifest", "empty_id.csv"], "line 2: the columns id and path must not be empty"),
        (["--manifest", "no_id.csv"], "no_id.csv has no column 'id'"),
        (["--manifest", "twice.csv"], "the id 'a' is listed twice"),
        (["my.mp4", "--shard", "2", "--shards", "2"], "--shard 2"),
        (["my.mp4", "--threads", "0"], "--threads"),
        (["my.mp4", "--batch-size", "0"], "--batch-size"),
        (["videos/run"], "no video in the folder 'videos/run'"),
        (["my.mp4", "--output", "videos/c.mkv/out.h5"], "c.mkv"),
        (["my.mp4", "--settings", "{short_sid: 3}"], "short_side"),
        (["my.mp4", "--settings", "absent.json"], "absent.json"),
        (["my.mp4", "--also", "depth", "x.h5"], "no view 'depth'"),
        (["my.mp4", "--also", "rgb", "x.h5"], "is given twice"),
        (["my.mp4", "--also", "flow", "out.h5"], "is given twice"),
        (["my.mp4", "--also-settings", "flow", "{}"], "no --also"),
    ],
)
def test_mistakes_are_explained_without_a_traceback(tmp_path, capsys, arguments, message):
    (tmp_path / "no_id.csv").write_text("name,path\na,x.mp4\n")
    (tmp_path / "empty_id.csv").write_text("id,path\n,x.mp4\n")
    (tmp_path / "twice.csv").write_text("id,path\na,x.mp4\na,y.mp4\n")
    output = [] if "--output" in arguments else ["--output", "out.h5"]
    assert main(["rgb", *output, *arguments]) == 2
    error = capsys.readouterr().err
    assert error.startswith("error: ")
    assert message in error
    assert not list(tmp_path.glob("*.h5"))


def test_an_output_replaces_neither_an_input_nor_another_file(capsys):
    video = Path("my.mp4")
    content = video.read_bytes()
    assert run("rgb", video, "--output", video) != 0
    assert "is one of the inputs" in capsys.readouterr().err
    assert video.read_bytes() == content

    Path("data.h5").write_text("mine")
    for _ in range(2):
        assert run("rgb", video, "--output", "data.h5") == 0
    assert [path.read_text() for path in Path().glob("data.old*")] == ["mine"]
