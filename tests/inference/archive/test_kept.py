"""The same command computes only the videos that are new."""

import errno
import os
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.datasets.manifest import Video
from cocon.inference.archive import inputs
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.kept import Entry, KeptResults
from cocon.inference.embedding import space_of_model
from cocon.inference.outputs.results import Results
from cocon.inference.saved_model.load import Model
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.kept_chunks import EncodedChunk
from cocon.inference.views.windows import Windows
from cocon.own.partners.given_views import GivenViews
from cocon.video import Span
from tests.inference.archive.edits import damage, overwrite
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
    monkeypatch.setattr(inputs, "hash_of_files", lambda files: pytest.fail("a video is read"))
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


@each_command
def test_damaged_and_deleted_results_are_computed_again(command: str, computed: list[str]) -> None:
    assert cocon(*command.split()) == 0
    table = Path("out.csv").read_bytes()
    cut, deleted, damaged, _ = Path(".out.csv.kept").glob("*/*.npz")
    cut.write_bytes(cut.read_bytes()[:100])
    deleted.unlink()
    damage(damaged)
    damage(Path(".out.csv.kept/hashes.txt"))
    assert cocon(*command.split()) == cocon(*command.split()) == 0
    assert len(computed) == 4 + 3
    assert Path("out.csv").read_bytes() == table


@each_command
def test_a_correction_of_the_model_computes_all_again(
    command: str, computed: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    of_flow = {"flow": lambda model: "flow" in model["views"]}
    of_both = of_flow | {"rgb": lambda model: "rgb" in model["views"]}
    for corrections, count in [({}, 4), (of_flow, 4), (of_both, 8), (of_both, 8)]:
        monkeypatch.setattr("cocon.migrations.answers._TOUCHES", corrections)
        assert cocon(*command.split()) == 0
        assert len(computed) == count


@pytest.fixture
def long_video(lab: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The only video of the archive, in the four chunks from 0, 2, 4 and 6 s on."""
    monkeypatch.setattr("cocon.datasets.chunks.CHUNK", 2)
    monkeypatch.setattr("cocon.inference.views.chunked_windows._MOST_WHOLE", 2)
    shutil.rmtree(lab / "archive")
    return write_video(Path("archive/long.mp4"), [0] * 30 + [2] * 50)


@pytest.mark.usefixtures("long_video")
@pytest.mark.parametrize("command", [TIMELINES, EMBEDDINGS, EMBEDDINGS.replace("--per-window", "")])
@pytest.mark.thorough
def test_a_long_video_resumes_with_its_intact_chunks(command: str, monkeypatch: pytest.MonkeyPatch) -> None:
    starts = []
    of_videos = FeatureExtractor.of_videos

    def stopping(*arguments: Any, **named: Any) -> Iterator[Windows]:
        for chunk in of_videos(*arguments, **named):
            starts.append(chunk.frames[0, 0])
            if len(starts) == 3:
                raise KeyboardInterrupt
            yield chunk

    monkeypatch.setattr(FeatureExtractor, "of_videos", stopping)
    assert cocon(*command.split()) == 130
    damage(next(Path(".out.csv.kept").glob("*/chunks/*.npz")))
    assert cocon(*command.split()) == 0
    assert starts[3:] in (pytest.approx([0, 4, 6]), pytest.approx([2, 4, 6]))
    assert not list(Path(".out.csv.kept").glob("*/chunks"))
    assert Path("out.csv").read_bytes() == table_of_a_first_run(command)


def test_the_chunks_of_an_embedding_cover_its_video_in_python_too(long_video: Path, model: Model) -> None:
    assert cocon(*EMBEDDINGS.replace(".csv", ".npz").split()) == 0
    embeddings = space_of_model(model, GivenViews()).embed([Video("long", long_video, "", "", {})], True)
    assert embeddings.views["rgb"] == pytest.approx(np.load("out.npz")["rgb"], abs=1e-4)
    assert [embeddings.start[0], embeddings.end[-1]] == pytest.approx([0, 8])
    assert (embeddings.start[1:] <= embeddings.end[:-1] + 1e-6).all()


@pytest.mark.usefixtures("long_video")
@pytest.mark.parametrize("command", [TIMELINES, EMBEDDINGS])
@pytest.mark.parametrize(
    ("reason", "may_pass"),
    [(f"cannot be opened as a video: {os.strerror(errno.EACCES)}", True), ("no frame can be decoded", False)],
)
def test_only_a_chunk_whose_fault_may_pass_is_tried_again(
    command: str, reason: str, may_pass: bool, computed: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The file's state stays the same, as on a share that denies access for a while."""
    of_videos = FeatureExtractor.of_videos

    def failing(*arguments: Any, **named: Any) -> Iterator[Windows]:
        for chunk in of_videos(*arguments, **named):
            yield Windows(chunk.id, "skipped", reason) if chunk.id.endswith("-end") else chunk

    with monkeypatch.context() as patch:
        patch.setattr(FeatureExtractor, "of_videos", failing)
        assert cocon(*command.split()) == 0
    assert cocon(*command.split()) == 0
    assert len(computed) == 4 + may_pass
    assert (Path("out.csv").read_bytes() == table_of_a_first_run(command)) == may_pass


@each_command
def test_the_longest_name_of_an_output_keeps_its_results(command: str, computed: list[str]) -> None:
    for letter in "aab":
        assert cocon(*command.replace("out.csv", f"{'x' * 234}{letter}.csv").split()) == 0
    assert len(computed) == 2 * 4


def test_what_a_killed_command_has_half_written_is_removed(monkeypatch: pytest.MonkeyPatch) -> None:
    assert cocon(*LABELS.split()) == 0
    (folder,) = Path(".out.csv.kept").glob("*/")
    for process in (7, 8):
        (folder / f".result.{process}.tmp.npz").touch()
    monkeypatch.setattr("cocon.system.is_running", lambda process: process != 7)
    assert cocon(*LABELS.split()) == 0
    assert [path.name for path in folder.glob(".*")] == [".result.8.tmp.npz"]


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
    advice = ".out.csv.kept has the results of 4 of these videos; to use them, stop and replace"
    assert f"{advice} .monday.csv.kept by a copy of it" in capfd.readouterr().err
    computed.clear()
    shutil.copytree(".out.csv.kept", ".tuesday.csv.kept")
    assert cocon(*LABELS.replace("out.csv", "tuesday.csv").split()) == 0
    assert computed == []


def test_the_results_of_another_archive_are_not_advised(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("cocon.inference.archive.computing._MANY_VIDEOS", 4)
    for day in range(4):
        write_video(Path(f"ward/day{day}.mp4"), [1] * 10, seed=10 + day)
    assert cocon(*LABELS.split()) == cocon("predict", "ward", "--model", "model", "--output", "ward.csv") == 0
    assert ".out.csv.kept" not in capfd.readouterr().err


def test_an_output_among_tracks_is_no_recording(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(unpacked("0.12.0", tmp_path / "release"))
    count = len(os.listdir("tracks"))
    words = "predict tracks --model results/tracks/model --timeline --output tracks/all.npz"
    assert cocon(*words.split()) == cocon(*words.split()) == 0
    assert f"{count} of {count} videos are done" in capfd.readouterr().err


def store_of(*names: str, **fields: Any) -> KeptResults:
    videos = [Video(name, name, "", "", {}, **fields) for name in names]
    store = KeptResults(videos, Path(".kept"), Computation("labels"))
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
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_lasting=True))
    assert [video.id for video in store_of("left/video.avi", "right/video.avi").pending] == [
        "right/video.avi"
    ]


@pytest.mark.parametrize(
    ("name", "fields", "file"),
    [
        ("day.avi", {}, "day.avi"),
        ("day.avi", {"span": Span(9.2, 10.7)}, "day.avi"),
        ("first.avi#then=day.avi&xywh=0,0,9,9", {}, "day.avi"),
        ("first.avi", {"second_videos": {"side": Path("day.avi#offset=2")}}, "day.avi"),
        ("frames", {}, "frames/depth_2.png"),
        ("first.avi", {"precomputed": {"mask": Path("masks")}}, "masks/2.png"),
    ],
)
def test_one_byte_counts_though_size_and_time_stay(name: str, fields: dict[str, Any], file: str) -> None:
    for other in ("first.avi", "frames/rgb_1.png", "frames/rgb_2.png", "frames/depth_1.png", "masks/1.png"):
        write_at_one_time(other, b"a")
    content = bytearray(33_000_000)
    write_at_one_time(file, bytes(content))
    store = store_of(name, **fields)
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_lasting=True))
    overwrite(Path(file), bytes(content))
    assert not store_of(name, **fields).pending
    content[5_300_000] = 1
    overwrite(Path(file), bytes(content))
    assert store_of(name, **fields).pending


def test_another_range_or_computation_does_not_read_a_file_again(monkeypatch: pytest.MonkeyPatch) -> None:
    assert cocon(*LABELS.split()) == 0
    monkeypatch.setattr(inputs, "hash_of_files", lambda files: pytest.fail("a video is read"))
    assert cocon(*LABELS.replace("archive", "archive/day0.mp4@0-0.8").split(), "--timeline") == 0


def test_the_result_of_a_file_that_cannot_be_hashed_serves_one_run(monkeypatch: pytest.MonkeyPatch) -> None:
    def failing(files: object) -> str:
        raise OSError(errno.EIO, os.strerror(errno.EIO))

    monkeypatch.setattr(inputs, "hash_of_files", failing)
    store = store_of("archive/day0.mp4")
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_lasting=True))
    assert store.arrays_of(store.videos[0])["x"] == 1
    assert store_of("archive/day0.mp4").pending


def test_the_chunks_of_a_file_go_once_its_last_result_is_kept() -> None:
    store = store_of("archive/day0.mp4#xywh=0,0,9,9", "archive/day1.mp4", "archive/day0.mp4#xywh=9,0,9,9")
    for video in store.videos:
        store.chunks[video] = EncodedChunk({}, "")
    left = []

    def entries() -> Iterator[Entry]:
        for _ in store.videos:
            left.append([video in store.chunks for video in store.videos])
            yield Entry({"x": np.ones(1)}, is_lasting=True)

    store.keep_all(store.videos, entries())
    assert left == [[True, True, True], [True, True, True], [True, False, True]]
    assert not list(store.chunks.folder.iterdir())


def test_folders_of_landmarks_are_known_by_their_files() -> None:
    for name, content in {
        "wave/0/0.npy": b"a",
        "wave/0/1.npy": b"a",
        "sit/0/0.npy": b"b",
        "sit/0/1.npy": b"b",
    }.items():
        write_at_one_time(name, content)
    store = store_of("wave/0")
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_lasting=True))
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
    store.keep(store.videos[0], Entry({"x": np.ones(1)}, is_lasting=True))
    assert not store.pending
    assert store_of("reserved.avi").pending
