"""Faults of every kind in a small data set of real, decodable files, and the sentence each gets."""

import shutil
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from cocon.cli import main
from cocon.datasets.check import facts_of
from cocon.video import decode
from tests.datasets.cases import put, rows_in
from tests.video_files import write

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
    write(path, list(np.random.default_rng(seed).integers(0, 256, (frames, 32, 32, 3), np.uint8)), "mpeg4")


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
    """Runs the command, expects an exit status, and returns what is printed, then the messages."""

    def run(*options: str, status: int = 0) -> str:
        assert main(["data", "check", "mine", *options]) == status
        captured = capsys.readouterr()
        assert ("affect the accuracies" in captured.err) == ("\nfault  " in captured.out)
        return captured.out + captured.err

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


def copy_to(other: str) -> Callable[[Path], object]:
    return lambda path: shutil.copy(path, other)


@pytest.mark.parametrize(
    ("harm", "status", "sentence"),
    [
        (Path.unlink, 2, "fault  1 video has no file: v/walk/a.mp4"),
        (lambda path: put(path, "no video" * 200), 2, "skipped: v/walk/a.mp4 (cannot be opened as a video: "),
        (put, 2, "fault  1 video will be skipped: v/walk/a.mp4 (is empty)"),
        (cut_short, 0, "note   1 video will be repaired: v/walk/a.mp4 (1 frames left out"),
        (copy_to("v/walk/c.mp4"), 2, "split 1 leaks: the same content is in train and test, walk/a (train)"),
        (copy_to("v/walk/b.mp4"), 0, "note   the same content has several names: walk/a = walk/b"),
        (copy_to("v/run/d.mp4"), 2, "some of them under two labels: run/d = walk/a"),
        (lambda path: write_video(path, 7, 9), 0, "note   1 video has fewer than 8 frames: walk/a (7)"),
        (lambda path: path.rename("v/run/a.mp4"), 2, "note   1 files are in no list: v/run/a.mp4"),
        (lambda path: put(path.with_stem("z")), 0, "note   1 files are in no list: v/walk/z.mp4"),
    ],
)
def test_each_fault_has_its_sentence(check: Check, harm: Callable, status: int, sentence: str) -> None:
    harm(Path("v/walk/a.mp4"))
    assert sentence in check(status=status)
    assert len(rows()) == 5, "the table is written whatever is found"


@pytest.mark.parametrize(
    ("table", "status", "sentence"),
    [
        ("video,label,split\nwalk/a.mp4,,train", 0, "note   no video has a label: the dataset can be pre"),
        ("video,label,split\nwalk/a.mp4,,train\nwalk/b.mp4,x,test", 2, "no labelled train video"),
        (TABLE.replace(",test", ",train"), 2, "fault  split '1' has no labelled test video"),
        (TABLE.replace(",test", ",val"), 2, "no labelled test video; set 'evaluate_on: validation'"),
        (
            TABLE.replace("run,test", "run,"),
            0,
            "note   trained on but not tested, for lack of test videos: run",
        ),
        (TABLE + "walk/../walk/a.mp4,walk,test", 2, "and test, walk/a (train) is walk/../walk/a (test)"),
        (TABLE.replace("e.mp4,run", "e.mp4,R_un"), 2, "different spellings of one class: 'R_un' = 'run'"),
        (
            TABLE.replace(",walk", ",1").replace(",run", ",1.0"),
            2,
            "different spellings of one class: '1' = '1.0'",
        ),
        (TABLE.replace(",run", ",Kämpfen"), 2, "line 5: the label 'Kämpfen' is not written in UTF-8"),
        (TABLE.replace("c.mp4", "c.avi"), 2, "v/walk/c.avi (there is c.mp4)"),
        (TABLE.replace("walk/c", "v/walk/c"), 2, "1 video has no file: v/v/walk/c.mp4"),
        (TABLE + "run/ÿ.mp4,run,train", 2, r"v/run/\xff.mp4"),  # no UTF-8
    ],
)
def test_faults_of_a_table_have_their_sentences(check: Check, table: str, status: int, sentence: str) -> None:
    Path("table.csv").write_text(table, encoding="cp1252")
    assert sentence in check("--no-decode", status=status)


@pytest.mark.parametrize(
    ("table", "understood"),
    [
        (TABLE, ""),
        (TABLE.replace(",", ";").replace("\n", "\r\n"), "table.csv: 5 rows, separated by ';'"),
        (TABLE.replace(",", "\t"), "table.csv: 5 rows, separated by tabs"),
        (f"sep=,\r\n{TABLE}", "table.csv: 5 rows from line 3"),
        (f"My videos\n\n{TABLE}", "table.csv: 5 rows from line 4"),
        (
            TABLE.replace("video,label,split", "filename,class,subset"),
            "5 rows; 'filename' is read as video; 'class' is read as label; 'subset' is read as split",
        ),
        (TABLE.replace(",train", ",TRAINING").replace(",test", ",testing"), ""),
        (
            TABLE.partition("\n")[2],
            "from line 1; there are no column names, so the columns are read as video,",
        ),
        ("".join('"' + line.replace(",", '", "') + '"\n' for line in TABLE.splitlines()), ""),
        (TABLE.replace("/", "\\"), ""),
        (TABLE.replace(",train", "\0,train"), ""),
    ],
)
def test_a_table_in_another_form_has_the_same_videos(check: Check, table: str, understood: str) -> None:
    """As people, Windows and spreadsheets save it."""
    output, expected = check("--no-decode"), rows()
    put(Path("table.csv"), table)
    message = check("--no-decode").removeprefix(output)
    assert rows() == expected
    assert understood in message
    assert bool(understood) == bool(message)


def test_a_workbook_has_the_same_videos(check: Check) -> None:
    book = pytest.importorskip("openpyxl").Workbook()
    for line in TABLE.splitlines():
        book.active.append(line.split(","))
    book.save("table.xlsx")
    expected = check("--no-decode"), rows()
    configure("table.csv", "table.xlsx")
    assert (check("--no-decode"), rows()) == expected


def test_folders_may_be_the_classes(check: Check) -> None:
    check("--no-decode")
    expected = rows()
    configure(", table: table.csv", "")
    assert "5 videos; 2 folders are classes" in check("--no-decode")
    assert rows() == expected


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


def test_a_file_in_the_folder_of_another_class_is_unlisted_unless_its_row_names_it(check: Check) -> None:
    Path("v/walk/a.mp4").rename("v/run/a.mp4")
    output = check("--no-decode", status=2)
    assert "fault  1 video has no file: v/walk/a.mp4" in output
    assert "note   1 files are in no list: v/run/a.mp4" in output
    write_table(TABLE.replace("walk/a.mp4", "run/a.mp4"))
    assert "v/run/a.mp4" not in check("--no-decode"), "a corrected label is no fault"


def test_a_second_check_reads_only_what_changed(check: Check, monkeypatch: pytest.MonkeyPatch) -> None:
    check()
    before = rows()
    write_video(Path("v/run/d.mp4"), 12, 99)
    read = []
    monkeypatch.setattr("cocon.datasets.check.facts_of", lambda path, _: read.append(path) or facts_of(path))
    check()
    assert read == [Path("v/run/d.mp4")]
    after = rows()
    assert after.pop("run/d")["frames"] == "12"
    assert after.items() < before.items()


def test_without_decoding_only_the_folder_is_looked_at(check: Check) -> None:
    put(Path("v/walk/a.mp4"), "no video")
    check("--no-decode")
    assert {row["frames"] + row["checksum"] for row in rows().values()} == {""}


@pytest.mark.thorough
def test_several_processes_go_on_after_a_killed_check_and_find_the_same(check: Check) -> None:
    check()
    expected, memory = rows(), Path("out/mine/.checked.jsonl")
    memory.write_text(memory.read_text()[:300])  # within the second line
    for options in (("--processes", "2"), ()):
        check(*options)
        assert rows() == expected


def test_real_clips_decode(shared_data: Path) -> None:
    """Among them a clip of HMDB51 whose metadata is no text."""
    clips = sorted((shared_data / "clips").rglob("*.avi"))
    assert len(clips) >= 9
    for clip in clips:
        facts = facts_of(clip)
        assert facts.status == "ok", clip
        assert facts.frames > 30
        assert 24 <= facts.fps <= 31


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


def test_folds_are_listed_with_the_groups_that_they_test(check: Check) -> None:
    rows = ["walk/a.mp4,walk,p1", "walk/b.mp4,walk,p2", "walk/c.mp4,walk,p3", "run/d.mp4,run,p3"]
    write_table("video,label,group", *rows, "run/e.mp4,run,p4")
    configure("table.csv", "table.csv, folds: leave_one_group_out")
    output = check("--no-decode").splitlines()
    lines = [line.split() for line in output]
    assert ["3", "3", "2", "p3"] in lines
    assert ["4", "4", "1", "p4"] in lines
    write_table("video,label,group", *rows)
    assert "fold '3' tests all videos of the class 'run' (1)" in check("--no-decode", status=2)


def test_a_recoded_copy_is_a_leak(folder: Path, check: Check) -> None:
    write(folder / "v/walk/c.mp4", list(decode(folder / "v/walk/a.mp4")))
    leak = "1 test video is nearly the same as a training video, walk/a (train) and walk/c (test)"
    assert leak in check(status=2)


def test_videos_with_one_title_card_are_no_copies(folder: Path, check: Check) -> None:
    card = list(np.random.default_rng(9).integers(0, 256, (100, 32, 32, 3), np.uint8))
    for seed, name in enumerate("ac"):
        own = list(np.random.default_rng(seed).integers(0, 256, (150, 32, 32, 3), np.uint8))
        write(folder / f"v/walk/{name}.mp4", card + own)
    assert "leaks" not in check()


def test_ranges_are_checked_one_by_one(folder: Path, check: Check) -> None:
    write_video(folder / "v/long.mp4", 50, 9)
    table = "video,label,split,start,end\nlong.mp4,walk,train,0,0.8\nlong.mp4,walk,test,{},2\n"
    put(folder / "table.csv", table.format(1))
    said = check()
    assert "1 recording has ranges in train and test (long.mp4)" in said
    assert {name: row["frames"] for name, row in rows().items()} == {
        "long@0.000-0.800": "20",
        "long@1.000-2.000": "25",
    }
    put(folder / "table.csv", table.format(0.6))
    assert "long@0.000-0.800 (train) overlaps long@0.600-2.000 (test)" in check(status=2)
