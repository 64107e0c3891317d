"""The same command computes only the videos that are new."""

import os
import shutil
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import Video
from cocon.inference.archive import kept
from cocon.inference.archive.kept import Entry, KeptResults
from cocon.inference.outputs.results import Results
from tests.inference.project import Project, cocon, write_video
from tests.releases.archives import unpacked
from tests.tables import read_csv

pytestmark = pytest.mark.usefixtures("lab")

LABELS = "predict archive --model model --output out.csv"
TIMELINES = "predict archive --model model --timeline --summary out.csv"
EMBEDDINGS = "embed archive --model model --per-window --output out.csv"
each_command = pytest.mark.parametrize("command", [LABELS, TIMELINES, EMBEDDINGS])


def table_of_a_first_run(command: str) -> bytes:
    cocon(*command.replace("out.csv", "first/out.csv").split())
    table = Path("first/out.csv").read_bytes()
    shutil.rmtree("first")
    return table


@each_command
def test_new_replaced_and_deleted_videos_change_what_they_must(command: str, computed: list[str]) -> None:
    assert cocon(*command.split()) == 0
    computed.clear()
    write_video(Path("archive/day1.mp4"), [2] * 11, seed=7)
    write_video(Path("archive/more/day0.mp4"), [1] * 10, seed=8)
    Path("archive/day2.mp4").unlink()
    Path("archive/day3.mp4").rename("archive/renamed.mp4")
    assert cocon(*command.split()) == 0
    assert computed == ["day1.mp4", "day0.mp4"]
    assert Path("out.csv").read_bytes() == table_of_a_first_run(command)


@each_command
def test_a_moved_archive_is_not_read_and_a_copied_one_not_computed(
    command: str, lab: Path, computed: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert cocon(*command.split()) == 0
    table = Path("out.csv").read_bytes()
    computed.clear()
    copy = shutil.copytree(lab, lab.with_name("copy"), copy_function=shutil.copyfile)
    for video in copy.glob("archive/*"):
        os.utime(video, (1e9, 1e9))
    monkeypatch.chdir(copy)
    assert cocon(*command.split()) == 0
    monkeypatch.chdir(copy.rename(lab.with_name("moved")))
    monkeypatch.setattr(kept, "whole_hash", lambda files: pytest.fail("a video is read"))
    assert cocon(*command.split()) == 0
    assert computed == []
    assert Path("out.csv").read_bytes() == table


def test_scores_name_the_present_place_of_their_videos(lab: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    command = LABELS.replace(".csv", ".npz").split()
    assert cocon(*command) == 0
    monkeypatch.chdir(lab.rename(lab.with_name("moved")))
    assert cocon(*command) == 0
    assert Results.load("out.npz")[0].path == Path("archive/day0.mp4").absolute()


def test_another_model_computes_all_and_other_decoding_nothing(project: Project, computed: list[str]) -> None:
    other = project.model(Path("other/model"), ["rgb"], without=())
    assert cocon(*TIMELINES.split()) == cocon(*TIMELINES.split(), "--model", other) == 0
    assert cocon(*LABELS.split()) == 0
    assert len(computed) == 3 * 4
    stricter = f"{TIMELINES} --threshold 1 --bin-duration 0.5"
    assert cocon(*stricter.split(), "--output", "segments.csv") == 0
    assert len(computed) == 3 * 4
    assert Path("out.csv").read_bytes() == table_of_a_first_run(stricter)


def test_ranges_and_regions_of_one_file_have_their_own_results(computed: list[str]) -> None:
    write_video(Path("two.mp4"), [0] * 10 + [2] * 10)
    header = "video,start,end,x,y,width,height\n"
    Path("t.csv").write_text(f"{header}two.mp4,0,1,,,,\ntwo.mp4,0,1,0,0,20,20\n")
    command = LABELS.replace("archive", "t.csv")
    assert cocon(*command.split()) == 0
    Path("t.csv").write_text(f"{header}two.mp4,0,1,,,,\ntwo.mp4,0,1,20,0,20,20\ntwo.mp4,1,2,,,,\n")
    assert cocon(*command.split()) == 0
    assert len(computed) == 2 + 2
    assert Path("out.csv").read_bytes() == table_of_a_first_run(command)


@each_command
def test_an_unreadable_video_is_listed_and_tried_again(
    command: str, computed: list[str], capfd: pytest.CaptureFixture[str]
) -> None:
    Path("archive/broken.mp4").write_text("no video")
    assert cocon(*command.split()) == cocon(*command.split()) == 3
    assert computed[5:] == ["broken.mp4"]
    assert capfd.readouterr().err.count("\n    archive/broken.mp4: cannot be opened") == 2


def test_a_kept_result_that_is_cut_short_or_deleted_is_computed_again(computed: list[str]) -> None:
    assert cocon(*LABELS.split()) == 0
    table = Path("out.csv").read_bytes()
    cut, deleted, *_ = Path(".out.csv.kept").glob("*/*.npz")
    cut.write_bytes(cut.read_bytes()[:100])
    deleted.unlink()
    assert cocon(*LABELS.split()) == 0
    assert len(computed) == 4 + 2
    assert Path("out.csv").read_bytes() == table


def test_embeddings_in_one_array_list_the_videos_without_a_row() -> None:
    Path("archive/a.mp4").write_text("no video")
    assert cocon("embed", "archive", "--model", "model", "--output", "out.npz") == 3
    assert cocon("embed", "archive", "--model", "model", "--output", "out.csv") == 3
    arrays = np.load("out.npz")
    assert arrays["video_status"].tolist() == ["skipped", "ok", "ok", "ok", "ok"]
    assert arrays["ids"].tolist() == [f"archive/day{day}.mp4" for day in range(4)]
    assert arrays["rgb"][:, 0].tolist() == pytest.approx(
        [float(r["rgb_0"]) for r in read_csv(Path("out.csv"))]
    )


def test_an_output_of_a_new_name_is_told_of_the_former_results(
    computed: list[str], monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("cocon.inference.archive.computing._MANY_VIDEOS", 4)
    assert cocon(*LABELS.split()) == cocon(*LABELS.replace("out.csv", "monday.csv").split()) == 0
    advice = ".out.csv.kept has results of this model; to use them, stop and rename it to .monday.csv.kept"
    assert advice in capfd.readouterr().err
    computed.clear()
    Path(".out.csv.kept").rename(".tuesday.csv.kept")
    assert cocon(*LABELS.replace("out.csv", "tuesday.csv").split()) == 0
    assert computed == []


def test_an_output_among_tracks_is_no_recording(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(unpacked("0.12.0", tmp_path))
    count = len(os.listdir("tracks"))
    words = "predict tracks --model results/tracks/model --timeline --output tracks/all.npz"
    assert cocon(*words.split()) == cocon(*words.split()) == 0
    assert f"{count} of {count} videos are done" in capfd.readouterr().err


def store_of(*names: str) -> KeptResults:
    store = KeptResults([Video(name, name, "", "", {}) for name in names], Path(".kept"), "job")
    store.find_earlier()
    return store


def write_at_one_time(name: str, content: bytes) -> None:
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(content)
    os.utime(name, (1e9, 1e9))


def test_files_of_one_name_size_and_time_are_told_apart() -> None:
    """Cameras write uncompressed files of equal size, and an archive program may give all the same time."""
    write_at_one_time("left/video.avi", b"a" * 100)
    write_at_one_time("right/video.avi", b"b" * 100)
    store = store_of("left/video.avi")
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_readable=True))
    assert [video.id for video in store_of("left/video.avi", "right/video.avi").pending] == [
        "right/video.avi"
    ]


def test_folders_of_landmarks_are_known_by_their_files() -> None:
    for name, content in {
        "wave/0/0.npy": b"a",
        "wave/0/1.npy": b"a",
        "sit/0/0.npy": b"b",
        "sit/0/1.npy": b"b",
    }.items():
        write_at_one_time(name, content)
    store = store_of("wave/0")
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_readable=True))
    assert [video.id for video in store_of("wave/0", "sit/0").pending] == ["sit/0"]
    Path("wave/0/1.npy").write_bytes(b"c")
    assert store_of("wave/0").pending


def test_an_edited_plugin_computes_all_again(computed: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    for digest in ("first", "first", "edited"):
        code = {"mine.py": digest}
        monkeypatch.setattr("cocon.training.source_code.plugin_code", lambda *_, code=code: dict(code))
        assert cocon(*LABELS.split()) == 0
    assert len(computed) == 2 * 4


def test_a_file_that_is_filled_during_its_prediction_is_computed_again() -> None:
    write_at_one_time("reserved.avi", bytes(100))
    store = store_of("reserved.avi")
    Path("reserved.avi").write_bytes(b"a" * 100)
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_readable=True))
    assert not store.pending
    assert store_of("reserved.avi").pending
