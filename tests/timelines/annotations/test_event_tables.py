"""Tables with a row per event, whatever their columns are called, and ``--column``."""

import logging
from math import inf
from pathlib import Path

import openpyxl
import pytest

from cocon.cli import main
from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.config.schema import Columns, FolderDataset
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.commands.run_folder import describe_folder
from cocon.own.commands.run_guide import Choices
from cocon.timelines.annotations import NONE
from cocon.timelines.annotations.read import read_annotations
from cocon.timelines.recordings.listing import list_untrimmed

REAR = [("a.mp4", 1, 2, "rear")]


def section(table, videos, **keys):
    return FolderDataset(kind="folder", recipe="r", shards=1, videos=videos, table=table, **keys)


@pytest.mark.parametrize(
    "text",
    [
        "Video,Start,End,Behavior\na.mp4,1,2,rear",
        "Recording;Onset (s);Offset (s);Behaviour;Category\na;1;2;rear;exploring",
        "Trial,From,Duration,Event\na,1,1,rear",
        "file,time,duration,behaviour\na.mp4,1,1,rear",
        "video,label,Behavior,Media file,Start (s),Stop (s)\na.mp4,rear,r,b.mp4,1,2",
        "video,start,end,label\n,(ms),(ms),\na.mp4,1000,2000,rear\nTotal:,,1000,",
        "video,start_frame,end_frame,label\n-,-,-,-\na.mp4,25,50,rear",
    ],
    ids=range(7),
)
def test_usual_names_need_no_option(read, text):
    assert read("scores.csv", text) == REAR


@pytest.mark.parametrize(
    ("text", "fault", "hint", "columns"),
    [
        (
            "video,start,end,Verhalten\na,1,2,rear",
            "no column 'label'",
            "label=Verhalten",
            {"label": "Verhalten"},
        ),
        (
            "video,start,end,Class,Behavior\na,1,2,x,rear",
            "may be meant",
            "label=Behavior",
            {"label": "behavior"},
        ),
        (
            "video,von,bis,label\na,1,2,rear\na,3,3,",
            None,
            None,
            {"start": "von", "end": "bis"},
        ),
        ("video,start,end,label\na,1000,2000,rear", None, None, {"unit": "ms"}),
        ("Nr,video,start,end,label\na,b,1,2,rear", None, None, {"video": "nr"}),
        (
            "video,begin,onset,stop,label\na,0,1,2,rear",
            "not one pair",
            "start=begin --column end=stop",
            {"start": "onset"},
        ),
    ],
    ids=range(6),
)
def test_an_error_gives_the_option_that_ends_it(read, text, fault, hint, columns):
    if fault:
        with pytest.raises(DatasetError, match=f"(?s){fault}.*--column {hint}"):
            read("scores.csv", text)
    assert read("scores.csv", text, **columns)[:1] == REAR


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("video,start,end,label\na,,2,rear", "line 2: 'start' is empty"),
        ("video,start,end,label\na,0,1,rear\na,NaN,2,rear", "line 3: 'start' is empty"),
        ("video,von,bis,label\na,1,2,rear\na,3,4,eat", "(?s)several rows of a.*start=von --column end=bis"),
        ("video,time,label,edge\na,1,rear,start\na,2,rear,stop", "line 3: 'stop' in the column 'edge'"),
        ("video,start,end,label,Coder\na,1,2,rear,Al\na,1.2,2,rear,", "(?s)by '' and by 'Al'.*name both"),
        (
            "video,start,end,label\n" + "".join(f"a,1,2,remark {n}\n" for n in range(200)),
            "200 classes, and 200 of them have one event",
        ),
    ],
    ids=range(6),
)
def test_what_cannot_be_meant_stops(read, text, message):
    with pytest.raises(DatasetError, match=message):
        read("scores.csv", text)


def test_a_name_that_no_file_has_is_an_error(read):
    with pytest.raises(DatasetError, match="no column or tier 'Behaviuor' that can be read as label"):
        read("scores.csv", "video,start,end,category\na,1,2,rear", label="Behaviuor")


def test_one_column_of_times_gives_moments(read, tmp_path, videos):
    assert read("t.csv", "video,Time (ms),label\na,500,peck") == [("a.mp4", 0.5, 0.5, "peck")]
    assert read_annotations(tmp_path / "t.csv", videos, maybe_clips=True) is None, "it may be of clips"
    read("t.csv", "video,frame,label\na,5,peck\na,50,peck")
    found = read_annotations(tmp_path / "t.csv", videos, maybe_clips=True).annotations
    assert [each[1:3] for each in found] == [(0.2, 0.2), (2, 2)]


def test_each_video_may_have_a_table_or_a_sheet(read, tmp_path, caplog):
    read("marks/a_events.csv", "begin,end,behaviour\n1,2,rear\nTotal,1,")
    (tmp_path / "marks/c.csv").write_text("start,end,label\n")
    book = openpyxl.Workbook()
    sheets = {
        "b": [["start", "end", "label"], [0, 1, "eat"]],
        "more": [["video", "start", "end", "label", "group"], ["b.mp4", 2, 3, "eat", "x"]],
        "mice": [["name", "weight"], ["m1", 20]],
    }
    for name, rows in sheets.items():
        list(map(book.create_sheet(name).append, rows))
    book.save(tmp_path / "marks/book.xlsx")
    with caplog.at_level(logging.INFO):
        assert read("marks") == [
            *REAR,
            ("b.mp4", 0, 1, "eat"),
            ("b.mp4", 2, 3, "eat"),
            ("day 2/c.mp4", 0, inf, NONE),
        ]
    assert "left out: book.xlsx in the sheet 'mice'" in caplog.text
    assert (
        "a_events.csv: read as a table of events; its name gives the video; 'behaviour' is read"
        in caplog.text
    )


def test_a_table_keeps_its_groups_and_several_labels_beside_a_tool(tmp_path, videos):
    (marks := tmp_path / "marks").mkdir()
    (marks / "t.csv").write_text("video,start,end,label,group\na,0,1,sit;eat,anna\n")
    (marks / "a.srt").write_text("0:02 --> 0:03\nup/down\n\n0:03 --> 0:04\ndown/up")
    events = list_untrimmed(section(marks, videos, untrimmed=True)).events
    assert [(event.label, event.group) for event in events] == [
        (label, "anna") for label in ("eat", "sit", NONE, "up/down", "down/up")
    ]


@pytest.mark.parametrize(
    ("name", "text"), [("t.csv", "video,start,end,label\na,1,2,"), ("a.vtt", "WEBVTT\n")]
)
def test_a_project_needs_an_event(tmp_path, videos, name, text):
    (tmp_path / name).write_text(text)
    with pytest.raises(DatasetError, match="has no event"):
        list_untrimmed(section(tmp_path / name, videos, untrimmed=True))


def test_a_table_of_clips_takes_the_same_names(tmp_path, videos):
    (table := tmp_path / "t.csv").write_text("Datei,label,Art,split\na.mp4,1,rear,train\n")
    with pytest.raises(DatasetError, match="--column video=Datei"):
        list_videos(section(table, videos))
    named = section(table, videos, columns=Columns(video="Datei", label="Art"))
    assert [(video.id, video.label) for video in list_videos(named)] == [("a", "rear")]


def test_the_run_shows_what_it_read_and_keeps_the_names(tmp_path, videos, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("t.csv").write_text("video,start,end,Art,Ort\na,1,2,rear,in\nb,1,2.5,rear,in\nb,3,3,peck,out")
    files = [PROGRAM / "config.yaml"]
    for column, lines in (("Art", ["peck 1 points 1", "rear 2 2.5 s 2"]), ("Ort", ["in 2 2.5 s 2"])):
        choices = Choices(
            published_models=(), table=Path("t.csv"), subjects="persons", columns={"label": [column]}
        )
        describe_folder(Path("videos"), choices, load_config(*files), files)
        assert set(lines) <= {" ".join(line.split()) for line in capsys.readouterr().out.splitlines()}
        assert load_config(*files, Path("videos.yaml")).datasets["videos"].columns == Columns(label=column)


@pytest.mark.parametrize(
    ("option", "message"), [("lable=x", "the keys are video, label"), ("unit=h", "'unit'")]
)
def test_a_wrong_option_is_named(option, message, capfd):
    assert (
        main(
            [
                "predict",
                "v",
                "--labels",
                "a",
                "b",
                "--timeline",
                "--evaluate",
                "--table",
                "t",
                "--column",
                option,
            ]
        )
        == 2
    )
    assert message in capfd.readouterr().err


def test_a_cell_with_two_labels_counts_as_two_events(read, caplog):
    with caplog.at_level(logging.INFO):
        read("events.csv", "video,start,end,label\na.mp4,1,2,groom\na.mp4,3,4,groom;rear\n")
    assert caplog.messages[0].startswith("events.csv: 3 events of 2 behaviours in 1 recording")
