"""Data sets are read as they are downloaded."""

from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from cocon.cli import main
from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.datasets.frame_folders import review_numbering
from cocon.datasets.registry import listing_of
from cocon.own.partners.given_views import GivenViews
from cocon.own.partners.review import files_by_video
from cocon.own.setup.new_project import start_project
from cocon.own.split.seen import Relatives
from cocon.shards import ShardSet
from cocon.video import Footage, Span, decode, frame_times, numbered_pictures, open_video
from cocon.video.reading import Reading
from cocon.workflow.project import Project
from cocon.workflow.stages import extraction
from tests.own.partners.test_marks import dataset, film, log
from tests.signals.test_finding import folder_with
from view_extractors.cli import main as extract

IMU = {"imu": {"files": "imu"}}
DEPTH = {"depth": {"files": "clips"}}


@pytest.fixture(autouse=True)
def in_scratch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def record(clips: str, sensors: str = "", start: float = 0, end: float = 2) -> None:
    """Write videos of two seconds, and sensor files with these times."""
    for name in clips.split():
        film(Path("clips", name), np.zeros(20))
    for name in sensors.split():
        times = start + np.arange(0, end - start, 0.02)
        log(Path("imu", name), times, np.sin(9 * times))


@pytest.mark.parametrize(
    ("colour", "depth", "line"),
    [
        ("signer0_sample#_color.mp4", "signer0_sample#_depth.mp4", "signer0_sample#,4"),
        ("001/M_#.avi", "001/K_#.avi", "001/M_#.avi 001/K_#.avi 4"),
    ],
    ids=["AUTSL", "IsoGD"],
)
def test_lists_without_a_header(colour: str, depth: str, line: str) -> None:
    pairs = {colour.replace("#", take): depth.replace("#", take) for take in "123"}
    clips = folder_with(Path("clips"), *pairs, *pairs.values())
    Path("list.txt").write_text("\n".join(line.replace("#", take) for take in "123"))
    listing = listing_of(dataset(table="list.txt", observed=DEPTH, use_unlabelled=True))
    assert [video.label for video in listing.videos] == ["4"] * 3
    assert listing.second_videos["depth"] == {
        clips / first: clips / second for first, second in pairs.items()
    }


def test_infrared_beside_colour_and_depth_is_no_clip() -> None:
    folder_with(
        Path("clips/a"), *(f"{medium}/{frame}.png" for medium in ("Color", "Depth", "IR") for frame in "12")
    )
    assert files_by_video("depth", listing_of(dataset(observed=DEPTH))) == {"a/Color": Path("clips/a/Depth")}


@pytest.mark.parametrize("empty", ["", "time,light\n"])
def test_mmact_has_shared_and_empty_sensor_files(empty: str) -> None:
    record("cam1/a.mp4 cam2/a.mp4 cam1/b.mp4", "a.csv")
    for number, video in enumerate(Path("clips").rglob("*.mp4")):  # they must not be copies
        video.write_bytes(video.read_bytes() + bytes(8 * number))
    Path("imu/b.csv").write_text(empty)
    Path("t.csv").write_text("video,label,split\ncam1/a.mp4,a,train\ncam2/a.mp4,a,test\ncam1/b.mp4,b,train")
    settings = dataset(table="t.csv", observed=IMU)
    listing = listing_of(settings)
    assert files_by_video("imu", listing) == dict.fromkeys(["cam1/a", "cam2/a"], Path("imu/a.csv"))
    first, other, tested = listing.videos
    relatives = Relatives(settings, listing.videos)
    assert (relatives.among([tested], [first]), relatives.among([tested], [other])) == ([tested], [])


@pytest.mark.parametrize(
    ("times", "placed"),
    [((700, 702), (0, 2)), ((-1, 2), (0, 2)), ((0, 2.1), (0, 2.1)), ((0, 3), (0, 2)), ((1.4, 2), (1.4, 2))],
    ids=["of the session", "early", "nearly as long", "longer", "late"],
)
def test_the_times_of_a_clip_s_sensor(times: tuple, placed: tuple) -> None:
    record("a.mp4", "a.csv", *times)
    signal = listing_of(dataset(observed=IMU)).observed["imu"].read("a")
    assert signal.times_N[[0, -1]] == pytest.approx(placed, abs=0.09)
    assert bool(signal.details.shortfall) == (placed[0] > 0)


def test_dates_place_the_sensors_of_a_clip() -> None:
    record("a.mp4", "wrist/a.csv", 1.7e9, 1.7e9 + 2)
    record("", "ankle/a.csv", 1.7e9 + 1, 1.7e9 + 2)
    listing = listing_of(dataset(observed={name: {"files": f"imu/{name}"} for name in ("ankle", "wrist")}))
    assert [view.read("a").times_N[0] for view in listing.observed.values()] == pytest.approx([1, 0])


@pytest.mark.parametrize(
    ("first", "depth", "offset"),
    [(0, range(5, 10), 0.5), (0, range(5, 15), 0), (17 * 10**11, range(5, 15), 0.5)],
)
def test_the_names_of_pictures_say_when_depth_begins(first: int, depth: range, offset: float) -> None:
    folder_with(Path("clips/a/Color"), *(f"{first + 100 * frame}.png" for frame in range(10)))
    folder_with(Path("clips/a/Depth"), *(f"{first + 100 * frame}.png" for frame in depth))
    (second,) = listing_of(dataset(observed=DEPTH, frame_rate=10)).second_videos["depth"].values()
    assert Footage.of(second).offset == offset


def test_a_range_has_the_views_that_reach_it() -> None:
    record("a.mp4", "a.csv")
    film(Path("side/a.mp4"), np.zeros(8))
    Path("t.csv").write_text(
        "video,start,end,label,split,imu_offset\na.mp4,0,1,a,train,1\na.mp4,1,2,b,train,1"
    )
    listing = listing_of(dataset(table="t.csv", observed=IMU | {"side": {"files": "side"}}))
    assert list(files_by_video("side", listing)) == ["a@0.000-1.000"]
    assert list(files_by_video("imu", listing)) == ["a@1.000-2.000"]


def test_a_kinect_s_file_gives_colour_unless_depth_is_asked_for_or_was_trained_on() -> None:
    path = folder_with(Path("clips"), "a.mkv") / "a.mkv"
    with av.open(path, "w") as file:
        for title, side, pixels in (("COLOR", 16, "yuv420p"), ("DEPTH", 32, "gray16le")):
            file.add_stream("ffv1", 15, width=side, height=side, pix_fmt=pixels).metadata["title"] = title
        for stream in file.streams:
            for frame in [*(av.VideoFrame(16, 16) for _ in range(3)), None]:
                file.mux(stream.encode(frame))
    for reading, side in ((Reading(), 16), (Reading(series="depth"), 32), (Reading(levels=(0, 9)), 32)):
        with reading.applied():
            assert len(next(decode(path))) == side
    listing = listing_of(dataset(observed=DEPTH))
    assert listing.second_videos["depth"] == {path: path}


@pytest.mark.parametrize(
    "names", ["7.05 7.1 7.15 7.2", "7.125 7.25 7.375 7.5", "7.99999999 7.133333330 8.66", "1.8 1.9 1.10 2.1"]
)
def test_pictures_follow_the_times_in_their_names(names: str) -> None:
    folder = folder_with(Path("a"), *(f"{name}.png" for name in names.split()))
    assert [path.stem for path in numbered_pictures(folder)] == names.split()


@pytest.mark.parametrize(
    ("numbers", "doubt"),
    [
        ([0, 5, 10, 15], ""),
        ([1, 2, 3, 7], "lack 3 frames"),
        (17 * 10**11 + np.arange(0, 400, 100), "video=10`"),
    ],
)
def test_names_reveal_dropped_frames_and_the_rate(numbers, doubt: str, caplog) -> None:
    review_numbering(dataset(), [folder_with(Path("a"), *(f"{number}.png" for number in numbers))])
    assert doubt in caplog.text if doubt else not caplog.text


def photograph(folder: str, seconds: np.ndarray) -> Path:
    """Write pictures that are named by the time, and whose grey is 50 times their second."""
    Path(folder).mkdir(parents=True)
    for second in seconds:
        cv2.imwrite(f"{folder}/{1.7e9 + second:.3f}.png", np.full((32, 32, 3), round(50 * second), np.uint8))
    return Path(folder)


def test_a_new_project_stores_pictures_at_the_times_of_their_names() -> None:
    for take in "abc":
        photograph(f"clips/{take}", np.r_[0:1:0.1, 2:4:0.1])
        photograph(f"side/{take}", np.r_[0.5:1.5:0.05, 2.5:3.5:0.05])
    config = load_config(PROGRAM / "config.yaml")
    views = GivenViews.of({"side": "side"}, None)
    start_project(config, "own", Path("clips"), Path("own.yaml"), print, published_models=[], views=views)
    # A mere change of brightness would count as an unchanged picture.
    Path("all.yaml").write_text("recipes: {observed: {extraction: {skip_unchanged: false}}}")
    project = Project(load_config(PROGRAM / "config.yaml", Path("own.yaml"), Path("all.yaml")))
    for view in ("rgb", "side.video"):
        assert main(["index", *extraction.listing(project, "own", "00000", view), "--output=list.csv"]) == 0
        options = extraction.extract(project, "own", "00000", view).options
        assert extract(["rgb", "--manifest=list.csv", f"--output={view}/00000.h5", *options]) == 0
        shards = ShardSet.of_folder(Path(view))
        seconds_T = shards.times("a")[:-1]
        greys_T = shards.read("a", range(len(seconds_T))).mean((1, 2, 3))
        np.testing.assert_allclose(greys_T / 50, seconds_T, atol=0.06)


@pytest.mark.parametrize(("first_row", "start"), [(1.5, 1.5), (-3, -3), (3600, 0)])
def test_a_sensor_shares_the_clock_of_pictures_unless_they_never_overlap(
    first_row: float, start: float
) -> None:
    for take in "abc":
        photograph(f"clips/{take}", np.r_[0:4:0.5])
        record("", f"{take}.csv", 1.7e9 + first_row, 1.7e9 + first_row + 4)
    listing = listing_of(dataset(observed=IMU, timestamps=True))
    assert listing.observed["imu"].files["a"].covered.start == pytest.approx(start)


def test_a_range_begins_behind_dropped_pictures_and_a_time_lapse_keeps_its_rate() -> None:
    camera = photograph("camera", np.r_[0:1:0.1, 2:4:0.1])
    with Reading(timestamps=True).applied():
        with open_video(camera, Span(3, 3.2)) as video:
            assert [frame.mean() for frame in video] == [150, 155]
        assert frame_times(photograph("lapse", np.arange(5)))[-1] == pytest.approx(5 / 25)


def test_a_partner_is_found_by_its_folder() -> None:
    record("jump1.mp4 jump2.mp4 side_kick1.mp4", "jump1/imu.csv jump02/imu.csv side_kick1/imu.csv")
    assert len(files_by_video("imu", listing_of(dataset(observed=IMU)))) == 3
