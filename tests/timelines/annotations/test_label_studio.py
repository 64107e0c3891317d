"""Label Studio's exports, their frame rate, and timelines written for it."""

import json
import logging
from math import inf

import pytest

from cocon.errors import DatasetError
from cocon.timelines.annotations import NONE, documents
from cocon.timelines.annotations.label_studio_writer import write_label_studio
from cocon.timelines.annotations.read import annotation_files
from tests.video_files import moving, write


@pytest.fixture(scope="module")
def four_seconds(tmp_path_factory):
    """At Label Studio's default rate."""
    times = [round(1000 * frame / 24) for frame in range(96)]
    return write(tmp_path_factory.mktemp("recording") / "a.mp4", moving(96, 32, 32), times=times)


def region(first, last, label="rear"):
    return {"ranges": [{"start": first, "end": last}], "timelinelabels": [label]}


def done(*regions, **more):
    return {"result": [{"value": value} for value in regions], **more}


def task(*annotations, video="/data/upload/3/0a1b2c3d-a.mp4", **data):
    return {"data": {"video": video, **data}, "annotations": annotations}


def test_frames_count_from_1_at_the_default_rate_which_is_said(read, caplog):
    tasks = [
        task(done(region(1, 25), region(25, 48, "groom"))),
        task(done(region(1, 9), was_cancelled=True), video="s3://lab/b.mp4"),
        task(done(), video="/data/local-files/?d=lab/day%202/c.mp4"),
        task(video="not here.mp4"),
    ]
    with caplog.at_level(logging.INFO):
        assert read("export.json", json.dumps(tasks)) == [
            ("a.mp4", 0, 1, "rear"),
            ("a.mp4", 1, 2, "groom"),
            ("b.mp4", 0, inf, ""),
            ("day 2/c.mp4", 0, inf, NONE),
        ]
    [line] = caplog.messages
    assert line.startswith("export.json: 2 events of 2 behaviours in 2 recordings, read as Label Studio")
    assert "24 per second" in line


def test_the_rate_is_asked_for_if_the_video_has_another(read, videos):
    write(videos / "a.mp4", moving(100, 32, 32))
    with pytest.raises(DatasetError, match=r"does not say at which rate .* has 25 frames/s") as refusal:
        read("export.json", json.dumps([task(done(region(1, 25)))]))
    assert "export.labeling.xml" in refusal.value.hint


@pytest.mark.parametrize(
    ("configuration", "data"),
    [
        ('<Video frameRate="50"/>', {"fps": 10}),
        ('<View><Video name="v" framerate="$rate"/></View>', {"rate": "50"}),
        ("", {"fps": 50}),
    ],
)
def test_the_rate_can_be_corrected(read, tmp_path, configuration, data):
    if configuration:
        (tmp_path / "export.labeling.xml").write_text(configuration)
    assert read("export.json", json.dumps([task(done(region(51, 200)), **data)])) == [("a.mp4", 1, 4, "rear")]
    assert len(annotation_files(tmp_path / "export.json")) == 1 + bool(configuration)


def test_the_ground_truth_or_else_the_newest_annotation_counts(read):
    old, new = done(region(1, 24), updated_at="2025-01"), done(region(1, 48), updated_at="2025-02")
    assert read("export.json", json.dumps([task(new, old)]))[0][2] == 2
    assert read("export.json", json.dumps([task(new, old | {"ground_truth": True})]))[0][2] == 1


def test_the_short_form_is_said_to_lack_the_ground_truth(read, caplog):
    caplog.set_level("INFO", "cocon")
    short = [
        {"id": 1, "video": "a.mp4", "annotation_id": n, "updated_at": f"202{n}", "tag": [region(1, 24 * n)]}
        for n in (2, 1)
    ]
    assert read("export.json", json.dumps(short)) == [("a.mp4", 0, 2, "rear")]
    assert "JSON-MIN does not say which is the ground truth" in caplog.text


def test_the_short_form_and_labels_in_seconds(read):
    seconds = {"start": 2.5, "end": 3, "labels": ["call"]}
    short = [{"video": "a.mp4", "annotation_id": 1, "videoLabels": [region(1, 24)], "sounds": [seconds]}]
    assert read("export.json", json.dumps(short)) == [("a.mp4", 0, 1, "rear"), ("a.mp4", 2.5, 3, "call")]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (json.dumps([task(done(region(1, 200)))]), "task 1: .* default of 24 .* lasts 4.0 s"),
        (json.dumps([task(done(region(1, 9)), fps="fast")]), "gives the frame rate 'fast'"),
        (json.dumps([task(done()), task(done({"timelinelabels": ["a"]}))]), "task 2 .* lacks 'ranges'"),
        (json.dumps([task(done({"sequence": []}))]), "has boxes, and no events"),
        (json.dumps([task(done()), 5]), "task 2 is not as Label Studio writes it"),
        (json.dumps([task()]), "has only predictions"),
        ('{"images": "' + "[" * 100 + '"}', "neither an export of Label Studio"),
        ('[\n{"data": }]', "line 2: not valid JSON"),
        ("[" * 100_000, "nested more than 64 levels"),
    ],
    ids=range(9),
)
def test_faults(read, text, message):
    with pytest.raises(DatasetError, match=message):
        read("export.json", text)


@pytest.mark.parametrize("name", ["a.json", "a.eaf", "a.srt"])
def test_too_large_a_file_is_not_read(read, tmp_path, name):
    with (tmp_path / name).open("wb") as handle:
        handle.truncate(documents.MAX_BYTES + 1)
    with pytest.raises(DatasetError, match="at most 100 MB"):
        read(name)


def test_timelines_are_corrected_and_read_again(read, tmp_path, videos):
    events = [(0.5, 2, "eat & drink", 0.9), (1, 3, "rear", 0.6), (3, 4, "groom", 0.7)]
    timelines = {videos / "a.mp4": [(0, 4, None, 1)], videos / "day 2" / "c.mp4": events}
    configuration = write_label_studio(tmp_path / "timelines.json", timelines, ["jump"])
    labels = [label.get("value") for label in documents.read_xml(configuration).below("Label")]
    assert labels == ["jump", "eat & drink", "rear", "groom", "not annotated"]
    expected = [("a.mp4", 0, inf, NONE), *(("day 2/c.mp4", *event[:3]) for event in events)]
    with pytest.raises(DatasetError, match="only predictions, which nobody has corrected"):
        read("timelines.json")

    tasks = json.loads((tmp_path / "timelines.json").read_text())
    assert tasks[1]["data"]["video"] == "/data/local-files/?d=videos/day%202/c.mp4"
    tasks[1]["annotations"] = [{"result": tasks[1]["predictions"][0]["result"][:2]}]
    assert read("export.json", json.dumps(tasks)) == [("a.mp4", 0, inf, ""), *expected[1:3]]


def test_the_short_form_has_an_entry_per_annotation_and_per_open_task(read):
    def entry(number, video, **more):
        return {"id": number, "video": video, "annotation_id": None, "updated_at": None} | more

    short = [
        entry(1, "a.mp4", annotation_id=5, updated_at="2025-02", marks=[region(1, 24)]),
        entry(2, "b.mp4"),
        entry(1, "a.mp4", annotation_id=4, updated_at="2025-01", marks=[region(1, 48, "groom")]),
    ]
    assert read("export.json", json.dumps(short)) == [("a.mp4", 0, 1, "rear"), ("b.mp4", 0, inf, "")]


def test_choices_label_whole_videos_where_there_are_no_events(read):
    def chosen(**tags):
        return {"result": [{"from_name": tag, "value": {"choices": [each]}} for tag, each in tags.items()]}

    tasks = [task(chosen(kind="rear")), task(chosen(), video="b.mp4")]
    assert read("export.json", json.dumps(tasks)) == [("a.mp4", 0, inf, "rear"), ("b.mp4", 0, inf, "")]
    short = [{"video": "a.mp4", "annotation_id": 1, "kind": "rear"}]
    for content in ([task(chosen(kind="rear", light="dim"))], short):
        with pytest.raises(DatasetError, match=r"name the choices .* --column label=kind"):
            read("export.json", json.dumps(content))
        assert read("export.json", label="kind") == [("a.mp4", 0, inf, "rear")]


def test_a_label_of_single_frames_marks_moments(read):
    tasks = [task(done(region(25, 25, "peck"), region(49, 49), region(73, 96)))]
    assert [event[1:3] for event in read("export.json", json.dumps(tasks))] == [(1, 1), (2, 2.042), (3, 4)]
