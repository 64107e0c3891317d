"""Faults of every kind in a small data set of real, decodable files, and the sentence each gets."""

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest

from cocon.cli import main
from cocon.datasets.check import facts_of, facts_of_all
from cocon.datasets.findings import against_official, find
from cocon.datasets.manifest import Facts, Video
from cocon.datasets.registry import list_videos, source
from tests.datasets.cases import rows_in, section

Check = Callable[..., str]
TABLE = """\
video,label,split
walk/a.mp4,walk,train
walk/b.mp4,walk,train
walk/c.mp4,walk,test
run/d.mp4,run,train
run/e.mp4,run,test
"""


def write_video(path: Path, frames: int, seed: int) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    rng = np.random.default_rng(seed)
    with av.open(str(path), "w") as container:
        stream = container.add_stream("mpeg4", rate=25)
        stream.width = stream.height = 32
        for _ in range(frames):
            picture = rng.integers(0, 256, (32, 32, 3), np.uint8)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(picture, format="rgb24")))
        container.mux(stream.encode(None))


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A user's own data set without a fault; a clip of its recipe has 8 frames."""
    for seed, row in enumerate(TABLE.splitlines()[1:]):
        write_video(tmp_path / "v" / row.split(",")[0], 10, seed)
    (tmp_path / "table.csv").write_text(TABLE)
    section = "{kind: folder, recipe: r, shards: 1, videos: v, table: table.csv}"
    clip = "{blocks: 4, frames_per_block: 2, predicted_blocks: 1}"
    (tmp_path / "config.yaml").write_text(
        f"datasets: {{mine: {section}}}\nrecipes: {{r: {{clip: {clip}}}}}\nresults: out\n"
    )
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def check(folder: Path, capsys: pytest.CaptureFixture[str]) -> Check:
    """Runs the command, expects an exit status, and returns what is printed."""

    def run(*options: str, status: int = 0) -> str:
        assert main(["data", "check", "mine", *options]) == status
        captured = capsys.readouterr()
        assert ("affect the accuracies" in captured.err) == (status == 2)
        return captured.out

    return run


def rows() -> dict[str, dict[str, str]]:
    return {row["id"]: row for row in rows_in(Path("out/mine/checked.csv"))}


def configure(old: str, new: str) -> None:
    Path("config.yaml").write_text(Path("config.yaml").read_text().replace(old, new))


def write_table(*lines: str) -> None:
    Path("table.csv").write_text("\n".join(lines))


def test_a_good_data_set(check: Check) -> None:
    output = check()
    table = [line.split() for line in output.splitlines()]
    assert table[1] == ["run", "2", "2", "1", "1"]
    assert table[3] == ["all", "5", "5", "3", "2"]
    assert "fault" not in output
    row = rows()["walk/a"]
    assert (row["frames"], row["fps"], row["status"], len(row["checksum"])) == ("10", "25.0", "ok", 64)
    assert row["size"] == str(Path("v/walk/a.mp4").stat().st_size)


def test_a_video_is_short_by_its_stored_frames(check: Check) -> None:
    configure("{clip:", "{extraction: {fps: 10}, clip:")
    assert "5 videos have fewer than 8 frames at 10 a second" in check()


def cut_short(path: Path) -> None:
    write_video(Path("whole.avi"), 10, 9)
    data = Path("whole.avi").read_bytes()
    path.write_bytes(data[: len(data) * 2 // 3])


#: what happens to the file of walk/a
FAULTS = {
    "missing": Path.unlink,
    "broken": lambda path: path.write_bytes(b"not a video at all" * 100),
    "empty": lambda path: path.write_bytes(b""),
    "cut short": cut_short,
    "leak": lambda path: shutil.copy(path, "v/walk/c.mp4"),
    "twin": lambda path: shutil.copy(path, "v/walk/b.mp4"),
    "two labels": lambda path: shutil.copy(path, "v/run/d.mp4"),
    "short": lambda path: write_video(path, 7, 9),
    "folder": lambda path: path.rename("v/run/a.mp4"),
    "unlisted": lambda path: write_video(path.with_stem("z"), 10, 9),
}


@pytest.mark.parametrize(
    ("kind", "status", "sentence"),
    [
        ("missing", 2, "fault  1 video has no file: v/walk/a.mp4"),
        ("broken", 2, "fault  1 video will be skipped: v/walk/a.mp4 (cannot be opened as a video: Invalid"),
        ("empty", 2, "fault  1 video will be skipped: v/walk/a.mp4 (is empty)"),
        ("cut short", 0, "note   1 video will be repaired: v/walk/a.mp4 (1 frames left out"),
        (
            "leak",
            2,
            "fault  split 1 leaks: the same content is in train and test, walk/a (train) is walk/c (test)",
        ),
        ("twin", 0, "note   the same content has several names: walk/a = walk/b"),
        ("two labels", 2, "some of them under two labels: run/d = walk/a"),
        ("short", 0, "note   1 video has fewer than 8 frames: walk/a (7)"),
        ("folder", 2, "fault  1 in the folder of another class: v/run/a.mp4 belongs to walk"),
        ("unlisted", 0, "note   1 files are in no list: v/walk/z.mp4"),
    ],
)
def test_each_fault_has_its_sentence(check: Check, kind: str, status: int, sentence: str) -> None:
    FAULTS[kind](Path("v/walk/a.mp4"))
    assert sentence in check(status=status)
    assert len(rows()) == 5, "the table is written whatever is found"


@pytest.mark.parametrize(
    ("labels", "status", "sentence"),
    [
        (("", "", ""), 0, "note   no video has a label: the data set can be pretrained on, not evaluated"),
        (("walk", "", ""), 2, "fault  split '1' has no labelled test video"),
        (("walk", "walk", "run"), 2, "fault  class 'run' has 1 train video and no test video"),
    ],
)
def test_labels_are_looked_at(check: Check, labels: tuple[str, ...], status: int, sentence: str) -> None:
    a, c, d = labels
    role = "test" if c else "train"
    write_table(
        "video,label,split", f"walk/a.mp4,{a},train", f"walk/c.mp4,{c},{role}", f"run/d.mp4,{d},train"
    )
    assert sentence in check("--no-decode", status=status)


def test_listed_files_in_the_current_folder_are_listed(check: Check, monkeypatch: pytest.MonkeyPatch) -> None:
    configure("videos: v, table: table.csv", "videos: ., table: ../table.csv")
    shutil.copy("config.yaml", "v")
    monkeypatch.chdir("v")
    assert "in no list" not in check("--no-decode")


def test_videos_with_absolute_paths_are_listed(folder: Path, check: Check) -> None:
    (folder / "link").symlink_to("v")
    names = TABLE.splitlines()[1:]
    paths = [f"{folder / where}/{name}" for where, name in zip(["v", "link"] * 3, names, strict=False)]
    write_table("video,label,split", *paths)
    write_video(folder / "v" / "walk" / "z.mp4", 10, 9)
    assert "note   1 files are in no list: v/walk/z.mp4" in check("--no-decode")


def test_an_unlisted_file_may_have_the_name_of_a_listed_one(check: Check) -> None:
    """It belongs to another class only where that one's own file is missing."""
    write_video(Path("v/run/a.mp4"), 10, 9)
    output = check("--no-decode")
    assert "note   1 files are in no list: v/run/a.mp4" in output
    assert "belongs to" not in output
    Path("v/walk/a.mp4").unlink()
    assert "1 in the folder of another class: v/run/a.mp4 belongs to walk" in check("--no-decode", status=2)


def test_a_name_that_is_no_utf8_can_be_printed(folder: Path, capsysbinary: Any) -> None:
    with (folder / "table.csv").open("ab") as table:
        table.write(b"run/\xff.mp4,run,train\n")
    assert main(["data", "check", "mine", "--no-decode"]) == 2
    assert rb"v/run/\xff.mp4" in capsysbinary.readouterr().out


def test_a_second_check_reads_only_what_changed(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert main(["data", "check", "mine"]) == 0
    before = rows()
    write_video(folder / "v" / "run" / "d.mp4", 12, 99)
    read = []
    monkeypatch.setattr("cocon.datasets.check.facts_of", lambda path: read.append(path) or facts_of(path))
    assert main(["data", "check", "mine"]) == 0
    assert read == [Path("v/run/d.mp4")]
    after = rows()
    assert after.pop("run/d")["frames"] == "12"
    assert after.items() < before.items()


def test_without_decoding_only_the_folder_is_looked_at(folder: Path) -> None:
    FAULTS["broken"](Path("v/walk/a.mp4"))
    assert main(["data", "check", "mine", "--no-decode"]) == 0
    assert {row["frames"] + row["checksum"] for row in rows().values()} == {""}


def test_several_processes_find_the_same(folder: Path) -> None:
    videos = [Video(path.name, path, "", "", {}) for path in sorted((folder / "v").rglob("*.mp4"))]
    one, two = (facts_of_all(videos, folder / f"m{n}", n) for n in (1, 2))
    assert one == two
    assert len(one) == 5


def test_the_last_line_of_a_killed_check_is_forgotten(folder: Path) -> None:
    videos = [Video("a", folder / "v" / "walk" / "a.mp4", "", "", {})]
    expected = facts_of_all(videos, folder / "memory", 1)
    line = (folder / "memory").read_text()
    (folder / "memory").write_text(line[: len(line) // 2])
    assert facts_of_all(videos, folder / "memory", 1) == expected
    assert facts_of_all(videos, folder / "memory", 1) == expected


def test_real_clips_decode(shared_data: Path) -> None:
    """Among them a clip of HMDB51 whose metadata is no text."""
    clips = sorted((shared_data / "clips").rglob("*.avi"))
    assert len(clips) >= 9
    for clip in clips:
        facts = facts_of(clip)
        assert facts.status == "ok", clip
        assert facts.frames > 30
        assert 24 <= facts.fps <= 31


@pytest.mark.parametrize("kind", ["ucf101", "hmdb51"])
def test_official_lists_have_the_published_figures(shared_data: Path, kind: str) -> None:
    settings = section(kind, videos="v", lists=shared_data / "splits" / kind, splits=("1", "2", "3"))
    videos = list_videos(settings)
    official = source(kind).official
    assert list(against_official(videos, official)) == []
    sentences = " ".join(finding.sentence for finding in against_official(videos[1:], official))
    assert f"published are {official.videos:,}" in sentences
    assert "split 1 has" in sentences
    facts = {video.id: Facts(status="missing") for video in videos}
    assert [finding.serious for finding in find(settings, videos, facts, 40)] == [True]


def test_groups_in_train_and_test_of_a_split_are_named(check: Check) -> None:
    write_table(
        "video,label,split_1,split_2,group",
        "walk/a.mp4,walk,train,train,ann",
        "walk/b.mp4,walk,train,test,ann",
        "walk/c.mp4,walk,test,train,bob",
        "run/d.mp4,run,train,test,ann",
        "run/e.mp4,run,test,train,bob",
    )
    lines = check("--no-decode").splitlines()
    assert "note   split 2: 1 group is in train and test, 'ann' (1 train, 2 test)" in lines
    assert not any("split 1:" in line for line in lines)
    counts = [line.split()[2:] for line in lines if line.startswith("all ")]
    assert counts == [["5", "3", "2", "3", "2"]]


def test_what_cannot_be_pretrained_on_is_named(check: Check) -> None:
    rows = ["walk/a.mp4,walk,train,test", "walk/b.mp4,walk,test,train", "run/d.mp4,run,train,test"]
    write_table("video,label,split_1,split_2", *rows, "run/e.mp4,run,test,train")
    configure("table.csv", "table.csv, pretrain_split: common")
    assert "pretrain_split: no video is a training video in every split" in check("--no-decode", status=2)


def test_folds_are_listed_with_the_groups_that_they_test(check: Check) -> None:
    rows = [
        "walk/a.mp4,walk,p1",
        "walk/b.mp4,walk,p2",
        "walk/c.mp4,walk,p3",
        "run/d.mp4,run,p3",
        "run/e.mp4,run,p4",
    ]
    write_table("video,label,group", *rows)
    configure("table.csv", "table.csv, folds: leave_one_group_out")
    output = check("--no-decode").splitlines()
    lines = [line.split() for line in output]
    assert ["3", "3", "2", "p3"] in lines
    assert ["4", "4", "1", "p4"] in lines
    assert "note   3 folds do not test every class: 1 (1 of 2), 2 (1 of 2), 4 (1 of 2)" in output
    write_table("video,label,group", *rows[:-1])
    assert "fold '3' tests all videos of the class 'run' (1)" in check("--no-decode", status=2)
