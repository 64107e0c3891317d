"""Files of trackers and sensors find their recording and its clock, or get a sentence before any job."""

from pathlib import Path

import numpy as np
import pytest

from benchmarks.arena import Arena
from cocon.config.load import load_config
from cocon.config.schema import FolderDataset
from cocon.errors import CoConError, DatasetError
from cocon.own.partners.given_views import GivenViews
from cocon.own.setup.new_project import start_project
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings.listing import Untrimmed, list_untrimmed

NET = "DLC_resnet50_miceMay1shuffle1_500"
EVENTS = "video,start,end,label\na.mp4,1,2,groom\n"


def tracks(rows: int = 60, header: str = "nose_x,nose_y,tail_x,tail_y", row: str = "10,20,30,40") -> str:
    return header + f"\n{row}" * rows


def sensor(times: np.ndarray) -> str:
    return "time_s,x" + "".join(f"\n{time},0.5" for time in times)


@pytest.fixture(scope="module")
def videos(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """a, b and c have 60 frames of 64 x 48 px in 6 s."""
    first = Arena(6, width=64, height=48).write(tmp_path_factory.mktemp("videos") / "a.mp4")
    for name in "bc":
        first.with_stem(name).write_bytes(first.read_bytes())
    return first.parent


@pytest.fixture
def listed(tmp_path: Path):
    def listed(files: dict[str, str], videos=None, rate=None, table=("events.csv", EVENTS)) -> Untrimmed:
        for name, text in [table, *((f"dlc/{name}", text) for name, text in files.items())]:
            (tmp_path / name).parent.mkdir(exist_ok=True, parents=True)
            (tmp_path / name).write_text(text)
        observed = {"tracks": {"files": videos and tmp_path / "dlc", "rate": rate}}
        keys = {"videos": videos or tmp_path / "dlc", "table": tmp_path / table[0], "observed": observed}
        return list_untrimmed(
            FolderDataset(kind="folder", recipe="signals", shards=1, untrimmed=True, **keys)
        )

    return listed


@pytest.mark.parametrize(
    ("text", "rate", "step"),
    [
        (tracks(), None, 0.1),
        (tracks(58), 50, 0.1),
        (tracks(300), 50, 0.02),
        (sensor(np.arange(0, 7, 0.25)), 50, 0.25),
    ],
    ids=["frames", "frames, and the rate of another view", "a rate", "times"],
)
def test_own_times_count_first_then_the_videos_frames_then_the_rate(listed, videos, text, rate, step) -> None:
    view = listed({f"a{NET}.csv": text}, videos, rate).observed["tracks"]
    assert list(view.files) == ["a"]
    assert view.read("a").times_N[[0, 10]] == pytest.approx([0, 10 * step])


def test_points_are_matched_by_name_and_an_edited_file_is_read_anew(listed) -> None:
    for x in (10, 11):
        files = {"a.csv": tracks(), "b.csv": tracks(60, "tail_y,tail_x,nose_x,nose_y", f"40,30,{x},20")}
        signal = listed(files, rate=10).observed["tracks"].read("b")
        assert signal.values_NPD[0].tolist() == [[x, 20], [30, 40]]


@pytest.mark.parametrize(
    ("name", "text", "sentence"),
    [
        ("c.csv", tracks(60, "snout_x,snout_y,tail_x,tail_y"), "lacks 'nose' and also has 'snout'"),
        ("c.csv", tracks(60, "a,b,c,d"), "has channels of a sensor, unlike the other files"),
        ("d.csv", tracks(), "belongs to no recording"),
        (f"a{NET}.csv", tracks(), "both belong to .*a.mp4"),
        ("c.csv", tracks(40), "40 rows, but .*c.mp4 has 60 frames"),
        ("c.csv", sensor(np.arange(0, 12, 0.5)), "ends after 12.0 s, but .*c.mp4 after 6.0 s"),
        ("c.csv", tracks(row="20,40,60,80"), "points outside the frame.* 64 x 48 px"),
        ("c.csv", sensor(np.array([0, 3, 2, 6])), "the times jump back by 1 s"),
        ("c.slp", "", "does not read .slp files"),
    ],
    ids=lambda value: value[:20],
)
def test_a_file_that_does_not_fit_is_named(listed, videos, name: str, text: str, sentence: str) -> None:
    with pytest.raises(DatasetError, match=f"dlc/{name}.*{sentence}"):
        listed({"a.csv": tracks(), "b.csv": tracks(), name: text}, videos)


@pytest.mark.parametrize(
    ("files", "rate", "sentence"),
    [
        ({}, None, "a.csv has no column of times, and no rate is given"),
        ({f"a{NET}.csv": tracks()}, 10, "both belong to the recording 'a'"),
        ({}, 100, "beyond the end of .*a.csv, which lasts 0.6 s\n  hint: check --rate 100"),
        ({"b.csv": "nothing"}, 10, "b.csv has no table of numbers"),
        ({"a.csv": tracks(row="0,0,0,0")}, 10, "every value is missing"),
        ({"a.csv": sensor(np.arange(-9, -3))}, None, "a.csv ends before its recording begins"),
        ({"a.csv": sensor(np.array([0, 1, 2, 1.7e9]))}, None, "a.csv has only 4 rows in"),
    ],
)
def test_without_videos_too(listed, files: dict[str, str], rate: float | None, sentence: str) -> None:
    with pytest.raises(DatasetError, match=sentence):
        listed({"a.csv": tracks()} | files, rate=rate)


@pytest.mark.parametrize(
    "table",
    [
        ("dlc/events.csv", EVENTS),
        ("by_file.csv", f"video,start,end,label\na{NET}.csv,1,2,groom\n"),
        ("by_twin.csv", f"video,start,end,label\na{NET}.h5,1,2,groom\n"),
        ("frames.csv", "video,start_frame,end_frame,label\na,10,20,groom\n"),
        ("a_labels.csv", "frame,groom" + "".join(f"\n{n},{int(10 <= n < 20)}" for n in range(60))),
        ("a.vtt", "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\ngroom\n"),
        (
            "boris.csv",
            "Observation id,Media file,Total length,FPS,Subject,Behavior,Behavior type,Start (s),Stop (s)\n"
            "one,C:/videos/a.avi,6,10,,groom,STATE,1,2\n",
        ),
    ],
    ids=lambda table: table[0],
)
def test_annotations_of_a_video_fit_its_tracks_alone(listed, table: tuple[str, str]) -> None:
    events = listed({f"a{NET}.csv": tracks(), f"b{NET}.csv": tracks()}, rate=10, table=table).events
    assert [(e.recording, e.start, e.end, e.label) for e in events if e.label != NONE] == [
        ("a", 1, 2, "groom")
    ]


def test_a_recording_of_the_table_that_has_no_file_is_named(listed) -> None:
    with pytest.raises(DatasetError, match=r"names 1 recording without a file in .*dlc: 'a'"):
        listed({"b.csv": tracks(), "c.csv": tracks()}, rate=10)


@pytest.mark.parametrize("table", ["", "video,label\ngroom/a.csv,groom\nrear/a.csv,rear\n"])
def test_tracks_of_clips_without_a_clock_get_a_sentence(tmp_path: Path, table: str) -> None:
    for label in ("groom", "rear"):
        (tmp_path / "dlc" / label).mkdir(parents=True)
        (tmp_path / "dlc" / label / "a.csv").write_text(tracks())
    (tmp_path / "clips.csv").write_text(table)
    given = {"table": tmp_path / "clips.csv" if table else None, "views": GivenViews.of(None, None)}
    with pytest.raises(CoConError, match="has no column of times, and no rate is given"):
        start_project(
            load_config(Path(__file__).parents[3] / "config.yaml"),
            "dlc",
            tmp_path / "dlc",
            tmp_path / "dlc.yaml",
            print,
            **given,
        )
    assert not (tmp_path / "dlc.yaml").exists()
