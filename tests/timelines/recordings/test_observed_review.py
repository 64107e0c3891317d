"""Sensors, videos and events share one clock, and the plan says how their files were read."""

import os
from datetime import UTC, datetime, timedelta
from pathlib import Path

import numpy as np
import pytest

from benchmarks.arena import Arena
from cocon.config.schema import FolderDataset
from cocon.errors import ConfigError, DatasetError
from cocon.own.partners.given_views import GivenViews
from cocon.signals.finding import signal_files
from cocon.signals.measures import Measures
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings.listing import list_untrimmed
from cocon.timelines.recordings.observed_review import describe_view, doubts_about_view

START = datetime(2024, 5, 6, 22, tzinfo=UTC)
SLEAP = "track,frame_idx,A.x,A.y,A.score"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write("events.csv", "video,start,end,label", "a,1,2,walk")


def write(name: str, *lines: str) -> None:
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text("\n".join(lines))


def date(seconds: float, form: str = "%d/%m/%Y %H:%M:%S") -> str:
    return (START + timedelta(seconds=seconds)).strftime(form)


def write_sensor(view: str, seconds: range, clock=date, header: str = "time") -> None:
    """Its channel is the sine of the true second."""
    write(f"{view}/a.csv", f"{header},x", *(f"{clock(second)},{np.sin(second)}" for second in seconds))


def write_video() -> None:
    """It has 60 frames of 64 x 48 px in 6 s."""
    Path("rec").mkdir(exist_ok=True)
    Arena(6, width=64, height=48).write(Path("rec/a.mp4"))


def dataset(*beside: str, videos: str = "acc", main: dict | None = None, **keys) -> FolderDataset:
    observed = {view: {"files": view} for view in beside}
    if videos == "acc":
        observed["acc"] = main or {}
    keys = {"videos": videos, "table": "events.csv", "observed": observed} | keys
    return FolderDataset(kind="folder", recipe="signals", shards=1, untrimmed=True, **keys)


def events(settings: FolderDataset) -> list[tuple]:
    return [event[1:4] for event in list_untrimmed(settings).table_events if event.label != NONE]


def review(settings: FolderDataset, view: str = "acc") -> str:
    listing = list_untrimmed(settings)
    return "\n".join(describe_view(view, settings, listing) + doubts_about_view(view, settings, listing))


@pytest.mark.parametrize("seconds", [range(-5, 60), range(25, 85), range(-100, 30), range(20, 40)], ids=str)
@pytest.mark.parametrize(
    "clock",
    [date, lambda s: date(s, "%H:%M:%S"), lambda s: START.timestamp() + s],
    ids=["date", "time", "Unix"],
)
def test_dates_align_a_second_sensor_which_is_absent_where_it_is_off(clock, seconds: range) -> None:
    write_sensor("acc", range(60))
    write_sensor("gyro", seconds, clock)
    signal = list_untrimmed(dataset("gyro")).observed["gyro"].read("a")
    assert signal.values_NPD[signal.times_N == 27].item() == pytest.approx(np.sin(27))
    is_present_T = np.isfinite(Measures.fit([signal], 1)(signal).static[:, 0])
    assert is_present_T[[10, 27, 50]].tolist() == [second in seconds for second in (10, 27, 50)]
    assert f"a begins {abs(seconds.start)} s" in review(dataset("gyro"), "gyro")


def test_sensors_without_common_time_need_an_offset() -> None:
    write_sensor("acc", range(60))
    write_sensor("gyro", range(7200, 7260))
    with pytest.raises(DatasetError, match=r"do not overlap in time\n.*gyro_offset"):
        events(dataset("gyro"))
    write("acc/layout.csv", "video,gyro_offset", "a,1.5")
    assert list_untrimmed(dataset("gyro")).observed["gyro"].read("a").times_N[0] == 1.5
    write("acc/layout.csv", "video,gyro_offset", "aa,1.5")
    with pytest.raises(DatasetError, match="line 2: acc has no such recording"):
        events(dataset("gyro"))


def test_the_counter_of_one_device_aligns_its_sensors_and_events() -> None:
    for view, seconds in {"acc": range(60), "gyro": range(5, 60)}.items():
        write_sensor(view, seconds, lambda second: (9000 + second) * 10**9)
    write("events.csv", "video,start,end,label", "a,9003000000000,9007000000000,walk")
    assert list_untrimmed(dataset("gyro")).observed["gyro"].files["a"].offset == 5
    assert events(dataset()) == [(3, 7, "walk")]


def test_an_offset_to_the_video_carries_over_to_other_sensors_by_their_dates() -> None:
    write_video()
    write_sensor("hip", range(-20, 50))
    write_sensor("arm", range(2, 30))
    write("rec/layout.csv", "video,Offset hip (s)", "a.mp4,-20")
    for view in list_untrimmed(dataset("hip", "arm", videos="rec")).observed.values():
        signal = view.read("a")
        assert signal.values_NPD[signal.times_N == 3].item() == pytest.approx(np.sin(3))


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("start,end", "2024-05-06 23:50:00,2024-05-07 00:10:00"),
        ("start,end", "5/6/2024 11:50 PM,5/7/2024 12:10 AM"),
        ("start,end", "23:50:00,00:10:00"),
        ("start,end", "23:50,0:10"),
        ("Date,start,end", "6 May 2024,23:50,00:10"),
        ("start,duration (min)", "23:50:00,20"),
        ("start,end", "1715039400000,1715040600000"),
        ("start,end", "6600,7800"),
        ("start,end", "1:50:00,2:10:00"),
    ],
)
def test_events_are_placed_by_the_clock_of_the_sensor(header: str, cells: str) -> None:
    write_sensor("acc", range(0, 9000, 30))
    write("events.csv", f"video,{header},label", f"a,{cells},walk")
    assert events(dataset()) == [(6600, 7800, "walk")]


def test_times_that_fit_in_two_ways_get_a_warning_and_can_be_overruled(caplog) -> None:
    write_sensor("acc", range(3 * 3600, 5 * 3600, 30))  # from 1:00 to 3:00
    write("events.csv", "video,start,end,label", "a,1:03:00,1:04:00,walk")
    assert events(dataset()) == [(180, 240, "walk")]
    assert "'1:03:00' is read as a time of day" in caplog.text
    assert events(dataset(columns={"unit": "s"})) == [(3780, 3840, "walk")]


@pytest.mark.parametrize(
    ("cells", "sentence"),
    [
        ("2024-05-09 22:10,2024-05-09 22:11", "is outside acc/a.csv, which runs from 2024-05-06 22:00:00"),
        ("10:10 PM,10:11 PM", "occurs on 2 days"),
        ("2024-05-06 22:10,2024-05-06 22:09", "is not after"),
    ],
)
def test_an_event_without_one_place_is_refused(cells: str, sentence: str) -> None:
    write_sensor("acc", range(0, 30 * 3600, 900))
    write("events.csv", "video,start,end,label", f"a,{cells},walk")
    with pytest.raises(DatasetError, match=f"line 2.*{sentence}"):
        events(dataset())


def test_one_time_that_no_clock_shows_makes_all_of_them_elapsed() -> None:
    write_sensor("acc", range(0, 9000, 30))
    write("events.csv", "video,start,end,label", "a,22:10,22:20,walk", "a,45:00,45:10,walk")
    assert events(dataset()) == [(1330, 1340, "walk"), (2700, 2710, "walk")]


def test_the_roles_of_the_command_line_are_merged_into_the_settings() -> None:
    earlier = dataset(main={"read_as": {"x": "ignore", "time": "ms"}}).observed
    assert GivenViews(roles={"x": "auto", "time": "s"}).on_top_of(earlier)["acc"]["read_as"] == {"time": "s"}
    with pytest.raises(ConfigError, match="time=sec is not understood"):
        GivenViews(roles={"time": "sec"})


def test_events_before_the_first_sample_get_a_warning_whose_advice_works() -> None:
    write_sensor("acc", range(25, 85), str)
    assert "line 2: this event is before the first sample of acc/a.csv, at 25 s" in review(dataset())
    write("acc/layout.csv", "video,offset", "a,0")
    assert "column 'offset' is not read" in review(dataset())
    write("acc/layout.csv", "video,acc_offset", "a,0")
    assert events(dataset()) == [(1, 2, "walk")]
    assert "first sample" not in review(dataset())


@pytest.mark.parametrize(("rows", "rate", "is_named"), [(180, 25, True), (180, 30, False), (300, 50, False)])
def test_a_rate_that_contradicts_boris_is_named(rows: int, rate: int, is_named: bool, caplog) -> None:
    write("acc/a.csv", "x", *["0.5"] * rows)
    header = "Observation id,Media file,Total length,FPS,Behavior,Start (s),Stop (s)"
    write("events.csv", header, "a,a.mp4,6,30,walk,1,2")
    events(dataset(main={"rate": rate}))
    assert (f"but at the rate {rate} its" in caplog.text) == is_named
    with pytest.raises(DatasetError, match="but at the rate 100 its"):
        events(dataset(main={"rate": 100}))


def write_labelled_sensor() -> None:
    rows = []
    for row in range(100):
        walks = int(10 <= row < 20)
        rows.append(f"{100 * row},{row},{np.sin(row)},{walks},{2 * walks},{'walk' if walks else ''}")
    write("acc/a.csv", "time,frame_cam1,x,Walk,mode,activity", *rows)


def test_the_plan_names_what_is_read_what_is_left_out_and_what_is_guessed() -> None:
    write_labelled_sensor()
    write("acc/notes.txt", "strap too loose")
    *plan, unit, mode = review(dataset()).splitlines()
    assert plan == [
        "View acc: 2 channels at 10 Hz, in 1 file",
        "  channels: mode, x",
        "  clock: 'time', read as milliseconds",
        "  columns left out: 'frame_cam1', 'Walk', 'activity' (--read-as changes this)",
        "  files left out: notes.txt",
    ]
    assert "--read-as time=s" in unit
    assert "--read-as mode=ignore" in mode
    overruled = review(dataset(main={"read_as": {"time": "ms", "mode": "ignore", "Walk": "channel"}}))
    assert "channels: Walk, x" in overruled
    assert overruled.endswith("notes.txt")
    with pytest.raises(DatasetError, match="has the column 'tiem'"):
        review(dataset(main={"read_as": {"tiem": "s"}}))


@pytest.mark.parametrize(("column", "label"), [("", "walk"), ("Walk", "Walk"), ("mode", "2")])
def test_a_sensor_file_is_its_own_table_and_its_labels_are_no_channel(column: str, label: str) -> None:
    write_labelled_sensor()
    settings = dataset(table="acc", columns={"label": column.split()})
    assert (1, 2, label) in events(settings)
    assert (column or "activity") not in list_untrimmed(settings).observed["acc"].layout.names


def test_a_label_does_not_last_across_a_pause() -> None:
    write(
        "acc/a.csv", "time,x,label", *(f"{date(second)},0.5,sit" for second in np.r_[:20, 100:120].tolist())
    )
    assert events(dataset(table="acc")) == [(0, 20, "sit"), (100, 120, "sit")]


def test_tracks_beside_a_video_may_be_in_centimetres_or_end_with_their_animal() -> None:
    write_video()
    write("cm/a.csv", "X nose,Y nose", "cm,cm", *["-20.5,9"] * 60)
    write("sleap/a.csv", SLEAP, *(f"track_0,{frame},5,5,1" for frame in range(30)))
    settings = dataset("cm", "sleap", videos="rec")
    assert not Measures.fit([list_untrimmed(settings).observed["cm"].read("a")], 0.2).in_pixels
    assert "a ends 3 s earlier" in review(settings, "sleap")


def test_the_tracks_of_a_video_are_divided_among_its_arenas() -> None:
    write_video()
    write("rec/layout.csv", "video,id,x,y,width,height", "a.mp4,left,0,0,32,48", "a.mp4,right,32,0,32,48")
    write("events.csv", "video,start,end,label", "left,1,2,walk")
    write("sleap/a.csv", SLEAP, *(f"track_{x},{frame},{x},5,1" for frame in range(60) for x in (50, 10)))
    view = list_untrimmed(dataset("sleap", videos="rec")).observed["sleap"]
    assert [view.read(arena).values_NPD[0].tolist() for arena in ("left", "right")] == [[[10, 5]], [[50, 5]]]


def test_a_later_h5_of_a_tracker_is_preferred_and_forms_that_differ_are_named() -> None:
    csv, h5 = (Path(f"dlc/aDLC_resnet50_xshuffle1_5{suffix}") for suffix in (".csv", ".h5"))
    for path in (csv, h5):
        write(str(path))
    os.utime(csv, (0, 0))
    assert signal_files(csv.parent) == [h5]
    write_sensor("acc", range(60))
    write("acc/a.txt", "time,x", "0,0.5", "1,0.5")
    assert "its .txt file differs, and is not read" in review(dataset())
