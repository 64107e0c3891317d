"""BORIS's exports of versions 7 and 8."""

from math import inf

import openpyxl
import pytest

from cocon.errors import DatasetError
from cocon.timelines.annotations import NONE
from cocon.timelines.annotations.read import read_annotations

AGGREGATED_7 = (
    "Observation id\tMedia file\tTotal length\tSubject\tBehavior\tBehavior type\tStart (s)\tStop (s)\n"
)
AGGREGATED_8 = (
    "Observation id,Source,Time offset (s),Media duration (s),Behavior,Behavior type,Start (s),Stop (s),"
    "Media file name\n"
)
TABULAR_8 = "Observation id,Source,Subject,Behavior,Modifier #1,Behavior type,Time,Media file name\n"


def tabular_7(rows, files=("D:\\lab\\a.avi",), offset=0):
    above = [
        "Observation id,cage 1",
        "",
        *(f"Player #1,{file}" for file in files),
        f"Time offset (s),{offset}",
    ]
    above += [f"variable {number},{number}" for number in range(30)]
    return "\n".join([*above, "Time,Media file path,Subject,Behavior,Status", *rows])


def tabular_8(*rows):
    return TABULAR_8 + "".join(f"one,player #1:/lab/a.mp4,{row},/lab/a.mp4\n" for row in rows)


def test_times_run_through_the_media_files_of_an_observation(read):
    rows = [
        "one\tb.mp4\t8.0\tm1\trear\tSTATE\t5.0\t6.5",
        "one\ta.mp4\t8.0\tm1\tgroom\tSTATE\t3.0\t4.5",
        "one\tb.mp4\t8.0\tm2\tjump\tPOINT\t4.0\t4.0",
        "two\tc.mp4\t4.0\tm1\trear\tSTATE\t1.0\t2.0",
    ]
    assert read("events.tsv", AGGREGATED_7 + "\n".join(rows)) == [
        ("a.mp4", 3, 4, "groom"),
        ("b.mp4", 0, 0, "jump"),
        ("b.mp4", 0, 0.5, "groom"),
        ("b.mp4", 1, 2.5, "rear"),
        ("day 2/c.mp4", 1, 2, "rear"),
    ]


def test_a_media_file_that_the_rows_do_not_name_is_doubt(read):
    with pytest.raises(DatasetError, match=r"line 2: the observation lasts 7.0 s, but b.mp4 only 4.0 s"):
        read("events.tsv", AGGREGATED_7 + "one\tb.mp4\t7.0\tm1\trear\tSTATE\t3.2\t3.5")


def test_stated_lengths_and_the_offset_place_an_event(read):
    source = "player #1:/lab/a.mp4;/lab/b.mp4|player #2:/lab/above.mp4"
    text = AGGREGATED_8 + f"one,{source},100.0,3.5;4.0|7.5,rear,STATE,104.5,105.0,/lab/b.mp4"
    assert read("events.csv", text) == [("a.mp4", 0, inf, NONE), ("b.mp4", 1, 1.5, "rear")]


def test_the_lines_above_the_table_give_files_and_offset(read):
    rows = ["-1.0,x,m1,rear,START", "-0.5,x,m1,rear,STOP", "3.0,x,m1,jump,POINT"]
    text = tabular_7(rows, ["D:\\lab\\a.avi", "D:\\lab\\b.avi"], offset=-2)
    assert read("events.csv", text) == [("a.mp4", 1, 1.5, "rear"), ("b.mp4", 1, 1, "jump")]


def test_an_observation_without_events_was_watched(read):
    assert read("events.csv", tabular_7([])) == [("a.mp4", 0, inf, NONE)]


def test_starts_and_stops_pair_by_subject_behaviour_and_modifier(read, tmp_path, videos):
    text = tabular_8(
        *("m1,rear,,START,0.5", "m2,rear,,START,1.0", "m1,rear,wall,START,1.2"),
        *("m2,rear,,STOP,1.5", "m1,rear,,STOP,2.0", "m1,rear,wall,STOP,3.0"),
    )
    assert [event[1:3] for event in read("events.csv", text)] == [(0.5, 2), (1, 1.5), (1.2, 3)]
    assert (
        read_annotations(tmp_path / "events.csv", videos).annotations[1].origin
        == f"{tmp_path}/events.csv, line 3"
    )


def test_a_spreadsheet_may_have_saved_it(read):
    text = tabular_8("m1,rear,,START,0.5", "m1,rear,,STOP,1.5").replace(",", ";").replace(".5", ",5")
    assert read("events.csv", f"\ufeffMy cage\r\n{text}") == [("a.mp4", 0.5, 1.5, "rear")]


def test_each_sheet_of_a_workbook_is_an_observation(read, tmp_path):
    book = openpyxl.Workbook()
    for file in ("a.mp4", "b.mp4"):
        sheet = book.create_sheet(file)
        for line in tabular_7(["1.5,x,,jump,POINT"], [file]).splitlines():
            sheet.append(line.split(","))
    book.save(tmp_path / "events.xlsx")
    assert read("events.xlsx") == [("a.mp4", 1.5, 1.5, "jump"), ("b.mp4", 1.5, 1.5, "jump")]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (tabular_8("m1,rear,,START,1"), "line 2: the START of 'rear' has no STOP"),
        (tabular_8("m1,rear,,START,1", "m1,rear,,START,2"), "line 2: the START of 'rear' has no STOP"),
        (tabular_8("m1,rear,,START,1", "m2,rear,,STOP,2"), "line 3: the STOP of 'rear' has no START"),
        (tabular_8("m1,rear,,POINT,soon"), "line 2: 'soon' is not a time"),
        (tabular_8("m1,rear,,,1"), "line 2: '' is not START, STOP or POINT"),
        (tabular_8("m1,,,POINT,1"), "line 2: the behavior is empty"),
        (tabular_7(["1,x,,jump,POINT"], offset=5), "ends 4 s before a.mp4 begins"),
        (AGGREGATED_8 + "one,NA,0,NA,rear,STATE,1,2,NA", "line 2: the observation has no media file"),
        (AGGREGATED_8 + "one,player #1:a.mp4,0,4,rear,STATE,2,1,a.mp4", "line 2: the event ends at 1 s"),
    ],
    ids=range(9),
)
def test_faults_name_their_line(read, text, message):
    with pytest.raises(DatasetError, match=message):
        read("events.csv", text)


def test_two_observations_of_one_video_are_two_opinions_unless_of_two_subjects(read):
    rows = "one\ta.mp4\t4\tm1\trear\tSTATE\t1\t2\ntwo\ta.mp4\t4\t{}\trear\tSTATE\t1.2\t2.5"
    with pytest.raises(DatasetError, match=r"'rear' in a.mp4 is also marked in .* by 'two' and by 'one'"):
        read("events.tsv", AGGREGATED_7 + rows.format("m1"))
    assert len(read("events.tsv", AGGREGATED_7 + rows.format("m2"))) == 2


def test_independent_variables_may_have_the_names_of_columns(read):
    text = (
        "Observation id,Source,Media duration (s),Source,Behavior,Subject,Behavior,Start (s),Stop (s)\n"
        "one,Player #1: a.mp4; b.mp4; ,4;4,farm,calm,m1,rear,5,6"
    )
    assert read("events.csv", text) == [("a.mp4", 0, inf, NONE), ("b.mp4", 1, 2, "rear")]


def test_a_missing_offset_is_said_and_another_column_may_be_the_label(read, caplog):
    caplog.set_level("INFO")
    assert read("events.csv", tabular_8("m1,rear,wall,POINT,1"), label="Modifier #1") == [
        ("a.mp4", 1, 1, "wall")
    ]
    assert "it does not state the time offset" in caplog.text
