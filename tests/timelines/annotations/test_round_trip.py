"""What ``cocon predict`` writes comes back the same, and what a person has corrected is never lost."""

import json
import re
import shutil
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cocon.cli import main
from cocon.config.schema import FolderDataset
from cocon.errors import DatasetError, OutputError
from cocon.files import sha256_of, write_text
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.results import Results
from cocon.inference.timeline import Segment, WindowScores
from cocon.text.words import look_alike
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings.listing import list_untrimmed
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span

SUFFIXES = (".eaf", ".json", ".vtt", ".csv")
PATHS = ("a.mp4", "day 2/a.mp4", "Käfig #1 & 50%20.mp4", "b+c/[x] @1.MP4")
NAMES = st.sampled_from(
    [
        *("score", "notes", "x", "yes", "1", "nan", "a", "a (score)", "lie/stand", "stand/lie", "walk;sniff"),
        *("<i>", "a --> b", "=1+1", "NOTE", "two  blanks", "{\\an8}", '"so"', "Total", "飲む", "&amp;"),
    ]
) | st.text(st.characters(categories=("L", "N", "P", "S")), min_size=1, max_size=6).filter(
    lambda name: not name.startswith("#")
)


def results_of(video, segments, classes=("rear", "peck"), span=(0, 4)):
    """With background where there is no event."""
    empty = gaps([Span(*each[:2]) for each in segments if each.end > each.start], Span(*span), shortest=1e-3)
    times_12 = np.array([span], float)
    scores = WindowScores(
        tuple(classes), times_12, np.ones((1, len(classes))), times_12, np.zeros((0, 1, 1)), 0.5
    )
    every = sorted([*segments, *(Segment(*each, None, 0.9) for each in empty)], key=lambda each: each[:2])
    name = str(video) + f"@{span[0]:.3f}-{span[1]:.3f}" * (span != (0, 4))
    return Results([Result(name, video, over_time=scores, segments=every)], timeline=True)


def events_in(table, videos):
    section = FolderDataset(kind="folder", recipe="r", shards=1, videos=videos, table=table, untrimmed=True)
    return list_untrimmed(section).events


def marked(table, videos):
    return [event[:4] for event in events_in(table, videos) if event.label != NONE]


def submit(path):
    """As Label Studio exports tasks whose predictions were accepted."""
    tasks = json.loads(path.read_text())
    path.write_text(
        json.dumps([task | {"annotations": task["predictions"], "predictions": []} for task in tasks])
    )


def confirm(path):
    """As somebody does who has found no mistake."""
    path.write_text(re.sub("NOTE cocon_prediction.*", "", path.read_text()) + "\n")


@st.composite
def timelines(draw):
    """Classes, and for each video its format, its range and its events; times are whole milliseconds."""
    classes = draw(st.lists(NAMES, min_size=1, max_size=4, unique_by=look_alike))
    found = []
    for path in draw(st.lists(st.sampled_from(PATHS), min_size=1, max_size=3, unique=True)):
        span, events = draw(st.sampled_from([(0, 4), (1.5, 4), (0, 2.5)])), []
        for number, label in enumerate(classes):
            times = st.integers(int(500 * span[0]), int(500 * span[1]) - 1).map(lambda step: step / 500)
            cuts = sorted(draw(st.lists(times, min_size=2 * (not number), max_size=4, unique=True)))
            spans = (
                zip(cuts, cuts, strict=True)
                if draw(st.booleans())
                else zip(cuts[::2], cuts[1::2], strict=False)
            )
            events += [Segment(start, end, label, 0.8) for start, end in spans]
        found.append((path, draw(st.sampled_from(SUFFIXES)), span, events))
    return classes, found


@pytest.fixture(scope="module")
def recordings(tmp_path_factory, four_seconds):
    folder = tmp_path_factory.mktemp("round trip") / "rec"
    for path in PATHS:
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(four_seconds, folder / path)
    return folder


@given(timelines())
def test_timelines_come_back_the_same_alone_and_mixed(recordings, drawn):
    classes, found = drawn
    shutil.rmtree(folder := recordings.with_name("marks"), ignore_errors=True)
    for number, (path, suffix, span, events) in enumerate(found):
        results_of(recordings / path, events, classes, span).save(file := folder / f"out{number}{suffix}")
        if suffix == ".json":
            submit(file)
        confirm(file)
    read = events_in(folder if len(found) > 1 else file, recordings)
    for path, _, span, events in found:
        own = [event for event in read if event.recording == path.rpartition(".")[0]]
        assert sorted(e[1:4] for e in own if e.label != NONE) == sorted(each[:3] for each in events)
        assert all(span[0] <= event.start and event.end <= span[1] for event in own), "the rest is unknown"
        assert gaps((Span(*event[1:3]) for event in own), Span(*span)) == [], "all else is background"


EVENTS = [
    Segment(0.513, 1.777, "rear", 0.9),
    Segment(2.222, 2.222, "peck", 0.9),
    Segment(3, 3.5, "rear", 0.7),
]


@pytest.mark.parametrize("suffix", SUFFIXES)
def test_a_correction_changes_nothing_else_and_is_not_overwritten(tmp_path, videos, suffix):
    results, path = results_of(videos / "a.mp4", EVENTS), tmp_path / "marks" / f"a{suffix}"
    results.save(path)
    results.save(path)  # nobody has touched it
    if suffix == ".json":
        submit(path)
    head, _, tail = path.read_text().rpartition(">rear<" if suffix == ".eaf" else "rear")
    path.write_text(corrected := head + (">sit<" if suffix == ".eaf" else "sit") + tail)
    with pytest.raises(OutputError, match="has been changed since it was written"):
        results.save(path)
    assert path.read_text() == corrected
    for other in SUFFIXES:  # the next predictions, beside it
        results.save(path.with_name(f"next{other}"))
    expected = [("a", *EVENTS[0][:3]), ("a", *EVENTS[1][:3]), ("a", 3, 3.5, "sit")]
    assert marked(path.parent, videos) == expected


@pytest.mark.parametrize("times", ["0:01.5-0:04", "1.5-", "1,5s-4s", "f15-f40"])
def test_a_range_comes_back_however_it_was_typed(tmp_path, videos, times):
    results_of(videos / "a.mp4", [Segment(2, 3, "rear", 0.9)], span=(1.5, 4)).save(path := tmp_path / "a.csv")
    typed = path.read_text().replace(f"{videos / 'a.mp4'}@1.500-4.000", f'"{videos / "a.mp4"}@{times}"')
    assert times in typed
    path.write_text(typed)
    confirm(path)
    assert min(event.start for event in events_in(path, videos)) == 1.5, "the time before it is unknown"


def test_the_command_refuses_before_it_computes(tmp_path, videos, capfd):
    results_of(videos / "a.mp4", EVENTS).save(path := tmp_path / "a.eaf")
    path.write_text(path.read_text().replace("rear", "sit"))
    assert (
        main(["predict", str(videos / "a.mp4"), "--model", "none", "--timeline", "--output", str(path)]) == 2
    )
    assert "a.eaf has been changed" in capfd.readouterr().err


def test_a_file_that_we_do_not_know_is_kept_and_read(tmp_path, videos, caplog):
    (folder := tmp_path / "marks").mkdir()
    (folder / "a.vtt").write_text("WEBVTT\n\n00:01.000 --> 00:02.000\nsit\n")
    results_of(videos / "a.mp4", EVENTS).save(folder / "a.vtt")
    assert "kept as a.old.vtt" in caplog.text
    assert marked(folder, videos) == [("a", 1, 2, "sit")]
    assert "a.vtt has only predictions" in caplog.text


@pytest.mark.parametrize("suffix", SUFFIXES)
def test_predictions_that_nobody_has_corrected_are_not_the_truth(tmp_path, videos, suffix):
    results_of(videos / "a.mp4", EVENTS).save(path := tmp_path / "marks" / f"a{suffix}")
    with pytest.raises(DatasetError, match="only predictions, which nobody has corrected"):
        events_in(path, videos)
    path.with_name("b.csv").write_text("video,start,end,label\nb.mp4,1,2,sit\n")
    assert {event.recording for event in events_in(path.parent, videos)} == {"b"}


@pytest.mark.parametrize("suffix", [".eaf", ".vtt", ".csv"])
@given(timelines())
def test_predictions_are_known_on_another_machine_with_other_line_ends(recordings, suffix, drawn):
    classes, ((path, _, span, events), *_) = drawn
    shutil.rmtree(folder := recordings.with_name("predicted"), ignore_errors=True)
    results_of(recordings / path, events, classes, span).save(file := folder / f"out{suffix}")
    (folder / ".cocon_written").unlink()
    file.write_text(file.read_text(), newline="\n" if suffix == ".csv" else "\r\n")
    with pytest.raises(DatasetError, match="only predictions, which nobody has corrected"):
        events_in(file, recordings)


@pytest.mark.parametrize("note", [".cocon_written", "predicted/.cocon_written", "cache/written/{}"])
def test_predictions_without_a_seal_are_known_by_their_noted_hash(tmp_path, videos, monkeypatch, note):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    results_of(videos / "a.mp4", EVENTS).save(path := tmp_path / "marks" / "a.eaf")
    path.write_text(re.sub(".*cocon_prediction.*\n", "", path.read_text()))
    write_text(Path(note.format(sha256_of(path))), sha256_of(path))
    with pytest.raises(DatasetError, match="only predictions, which nobody has corrected"):
        events_in(path, videos)
    confirm(path)
    assert {event.recording for event in events_in(path, videos)} == {"a"}


def test_imported_predictions_give_way_to_the_export(tmp_path, videos):
    both = [*results_of(videos / "a.mp4", EVENTS), *results_of(videos / "b.mp4", EVENTS)]
    Results(both, timeline=True).save(path := tmp_path / "marks" / "tasks.json")
    task, _ = json.loads(path.read_text())  # b is still open, so the export lacks it
    kept = {"result": task.pop("predictions")[0]["result"][1:2]}
    kept["result"][0]["value"]["ranges"] = [{"start": 25, "end": 25}]
    path.with_name("export.json").write_text(json.dumps([task | {"annotations": [kept]}]))
    assert marked(path.parent, videos) == [("a", 1, 1, "peck")]


def test_elan_gets_the_path_as_it_is(tmp_path, recordings):
    results_of(recordings / PATHS[2], EVENTS).save(path := Path(tmp_path, "a.eaf"))
    assert f'MEDIA_URL="file://{recordings}/Käfig #1 &amp; 50%20.mp4"' in path.read_text()
