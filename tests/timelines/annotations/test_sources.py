"""Which files are annotations, folders of them, and the videos that their paths mean."""

import logging
from math import inf
from unittest.mock import Mock

import pytest

from cocon.cli import main
from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.config.schema import FolderDataset
from cocon.errors import DatasetError
from cocon.files.read_once import read_once
from cocon.timelines.annotations import NONE, VideoNames
from cocon.timelines.annotations.subtitles import read_subtitles
from cocon.timelines.recordings.readings import annotations_of
from cocon.timelines.recordings.rows import read_table
from tests.commands.test_run import cocon_run

CUE = "1\n00:00:01,000 --> 00:00:02,000\n{}\n"


@pytest.mark.parametrize(
    "text",
    [
        "video,start,end,label\na.mp4,,,rear",
        "clip,label\n001,1\n002,0",
        "video,label,split\na.mp4,rear,train\n,1,",
        "a.mp4,rear,train\nb.mp4,rear,test",
        'video,label\n"a.mp4,rear',
        "",
    ],
)
def test_a_table_without_times_is_left_to_its_reader(read, text):
    assert read("table.csv", text) is None
    assert read("missing.csv") is None


def test_a_folder_may_mix_formats_and_hold_the_videos(read, videos, caplog):
    (videos / "a.srt").write_text(CUE.format("rear"))
    (videos / "a.vtt").write_text("WEBVTT\n\n" + CUE.format("groom"))
    (videos / "day 2" / "c_labels.csv").write_text("groom\n" + "0\n" * 100)
    (videos / "day 2" / "c_predictions.csv").write_text("groom\n" + "1\n" * 100)
    (videos / "._a.srt").write_bytes(b"\0\5\26\7")
    (videos / "mice.csv").write_text("name,weight\nm1,20")
    with caplog.at_level(logging.INFO):
        assert read("videos") == [
            ("a.mp4", 1, 2, "groom"),
            ("a.mp4", 1, 2, "rear"),
            ("day 2/c.mp4", 0, inf, NONE),
        ]
    assert "1 file of no known format left out: mice.csv" in caplog.text


def test_what_other_programs_left_among_the_videos_is_named(read, videos, caplog):
    (videos / "a.vtt").write_text("WEBVTT\n\n" + CUE.format("rear"))
    others = {
        "b.SRT": CUE.format("ISO 100, GPS(8.54, 47.37, 12)"),
        "b.csv": "frame,x,y\n" + "0,1.5,2.5\n" * 9,
        "weights.csv": "gram,treated\n20,0\n21,1",
        "cuts.csv": "video,start,end\nb.mp4,1,2",
        "videos.csv": "video,label\nb.mp4,calm",
        "cage.boris": "{}",
    }
    for name, text in others.items():
        (videos / name).write_text(text)
    (videos / "log.txt").write_bytes(bytes(64))
    assert read("videos") == [("a.mp4", 1, 2, "rear")]
    assert all(name in caplog.text for name in others)


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("p.boris", "", "a BORIS project"),
        ("p.json", '{"behaviors_conf": {}}', "a BORIS project"),
        ("p.json", '{"_via_img_metadata": {}}', "VIA"),
        ("p.csv", "# Exported using VGG Image Annotator\n1,2", "VIA"),
        ("p.txt", "Time_Relative_hms;Duration_sf;Behavior;Event_Type\n0:01;2;rear;State start", "Observer"),
        (
            "p.csv",
            'label,video\n,b.mp4\n"[{""timelinelabels"": [""x""]}]",a.mp4',
            "(?s)Label Studio.*as JSON",
        ),
        ("p.csv", 'label,video\n"{""choices"": [""x"", ""y""]}",a.mp4', "(?s)Label Studio.*as JSON"),
        ("p.csv", "annotation_id,lead_time,video\n1,2,a.mp4", "(?s)Label Studio.*as JSON"),
    ],
    ids=range(8),
)
def test_a_format_that_is_not_read_is_named(read, name, text, message):
    with pytest.raises(DatasetError, match=message):
        read(name, text)


def test_two_opinions_on_one_recording_are_doubt(read):
    read("marks/a.srt", CUE.format("rear"))
    read("marks/a_timeline.srt", CUE.format("rear"))
    with pytest.raises(DatasetError, match=r"a_timeline.srt, line 2: .* also marked in .*a.srt, line 2"):
        read("marks")


def test_a_folder_without_annotations(read):
    with pytest.raises(DatasetError, match="holds no annotations"):
        read("videos")


def test_one_file_belongs_to_the_only_video(read, videos):
    with pytest.raises(DatasetError, match="has no video 'marks'"):
        read("marks.srt", CUE.format("rear"))
    (videos / "a.mp4").unlink()
    (videos / "b.mp4").unlink()
    assert read("marks.srt") == [("day 2/c.mp4", 1, 2, "rear")]


@pytest.fixture
def names(tmp_path):
    for name in ("mon/001.mp4", "tue/001.mp4", "Käfig (1).MP4", "x.avi", "x.mp4"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    return VideoNames(tmp_path)


@pytest.mark.parametrize(
    ("name", "video"),
    [
        (".\\mon\\001.mp4", "mon/001.mp4"),
        ("D:\\Lab\\Tue\\001.MP4", "tue/001.mp4"),
        ("/Users/anna/ka\u0308fig (1).mov", "Käfig (1).MP4"),
        ("/data/upload/1/0a1b2c3d-Käfig_1.MP4", "Käfig (1).MP4"),
        ("../x.avi", "x.avi"),
        ("/lab/002.mp4", None),
        ("", None),
    ],
)
def test_paths_of_another_computer_are_matched_by_name(names, name, video):
    assert names.match(name, "line 2") == video


def test_doubt_about_a_video_is_an_error(names):
    with pytest.raises(DatasetError, match=r"line 2: '/wed/001.mp4' may be mon/001.mp4 or tue/001.mp4"):
        names.find("/wed/001.mp4", "line 2")
    names.find("/may/x.mp4", "line 3")
    with pytest.raises(DatasetError, match=r"line 4: '/june/x.mp4' and '/may/x.mp4' \(line 3\) would both"):
        names.find("/june/x.mp4", "line 4")
    with pytest.raises(DatasetError, match=r"no video 'xx.mp4'; the nearest name is x.mp4"):
        names.find("xx.mp4", "line 5")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("table", "name", "text"),
    [
        ("a.vtt", "a.vtt", "WEBVTT\n\n00:01.000 --> 00:02.000\ngroom\n"),
        ("marks", "marks/a.srt", "1\n00:00:01,000 --> 00:00:02,000\ngroom\n"),
        ("a.csv", "a.csv", "groom,rear\n" + "0,0\n" * 25 + "1,0\n" * 25 + "0,0\n" * 50),
        (
            "x.tsv",
            "x.tsv",
            "Observation id\tMedia file\tBehavior\tStart (s)\tStop (s)\no\tC:\\a.mp4\tgroom\t1\t2\n",
        ),
    ],
    ids=["file", "folder", "per_frame", "boris"],
)
def test_an_export_starts_a_project(table, name, text, tmp_path, videos, read, monkeypatch):
    assert read(name, text)[0] == ("a.mp4", 1, 2, "groom")
    monkeypatch.chdir(tmp_path)
    output = cocon_run(
        "videos", "--table", table, "--published-models", "none", "--subjects", "persons", "-n", "-v"
    )
    assert "1 event of 1 behaviour in 1 recording; 3.0 s of unmarked time is background" in output
    assert "are not read" not in output, "its columns are the tool's"
    assert "\nevents " in output


def test_a_run_reads_an_export_once_and_the_next_run_anew(tmp_path, videos, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(
        "cocon.timelines.annotations.read.read_subtitles", reader := Mock(wraps=read_subtitles)
    )
    # Snakemake lists the videos once more, in the same process.
    monkeypatch.setattr("cocon.commands.run.run_snakemake", lambda *_: listed.append(classes()) or True)
    listed = []

    def classes():
        section = load_config(PROGRAM / "config.yaml", tmp_path / "videos.yaml").datasets["videos"]
        return {row.label for row in read_table(section).rows} - {NONE}

    for label in ("groom", "sniff"):
        (tmp_path / "a.srt").write_text(CUE.format(label))
        assert main(["run", "videos", "--table", "a.srt", "--subjects", "persons", "-n"]) == 0
    assert listed == [{"groom"}, {"sniff"}]
    assert reader.call_count == 2


def test_a_table_that_might_be_of_clips_is_read_for_recordings_all_the_same(tmp_path, videos):
    (marks := tmp_path / "marks").mkdir()
    (marks / "a.srt").write_text(CUE.format("groom"))
    (marks / "more.csv").write_text("video,time,label\na.mp4,3,peck\n")
    of_clips = FolderDataset(kind="folder", recipe="r", shards=1, videos=videos, table=marks)
    with read_once():
        found = [annotations_of(of_clips.model_copy(update={"untrimmed": each})) for each in (False, True)]
    labels = [{each.label for each in reading.annotations} - {NONE} for reading in found]
    assert labels == [{"groom"}, {"groom", "peck"}]
