"""A model of whole clips labels each person. Except in the last test, the persons are coloured tiles."""

from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

import cv2
import numpy as np
import pytest

import cocon
from cocon import zero_shot
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.inference.in_memory import write_losslessly
from cocon.inference.outputs.results import Results
from cocon.inference.persons.live import LivePersons
from cocon.inference.persons.scene import find_persons
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.streams.stream import Window
from cocon.inference.views.extraction import Extractor
from cocon.renderer import FRAMES_PER_SECOND
from cocon.renderer.pairs import make_pair
from tests.evaluation.conftest import run
from tests.inference.project import CLASSES, FPS, Project, write_video
from tests.tables import read_csv

RED, GREEN, BLUE = CLASSES
NOBODY = "nobody"


def tiles(*columns: Sequence[str]) -> np.ndarray:
    """Frames of tiles of 40 x 32 px in a row. Each column has a class, or nobody, for each frame."""
    noise_HWC = np.random.default_rng(0).integers(0, 90, (8, 10, 3), np.uint8).repeat(4, 0).repeat(4, 1)
    colours = {label: 150 * np.eye(3, dtype=np.uint8)[channel] for channel, label in enumerate(CLASSES)}
    frames = [
        [noise_HWC + colours.get(label, 0) for label in labels] for labels in zip(*columns, strict=True)
    ]
    return np.array([np.hstack(row) for row in frames])


def bright_tiles(_: Extractor, frames_THWC: np.ndarray) -> np.ndarray:
    """Stand in for MoveNet: the middle half of each coloured tile is a person."""
    _, height, width, _ = frames_THWC.shape
    count = round(width / height * 32 / 40)
    candidates_TP5 = np.zeros((len(frames_THWC), 6, 5))
    for tile, tile_THWC in enumerate(np.array_split(frames_THWC, count, axis=2)):
        candidates_TP5[:, tile, :4] = (tile + 0.25) * width / count, 0, (tile + 0.75) * width / count, height
        candidates_TP5[:, tile, 4] = np.ptp(tile_THWC.mean((1, 2)), axis=1) > 100
    return candidates_TP5


@pytest.fixture
def among_tiles(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(Extractor, "detect_persons", bright_tiles)
    monkeypatch.chdir(tmp_path)
    write_losslessly(Path("two.mov"), tiles([BLUE] * 10, [NOBODY] * 10, [RED] * 10), FPS)


def cells(path: str, *columns: str) -> list[tuple[str, ...]]:
    return [tuple(row[column] for column in columns) for row in read_csv(Path(path))]


@pytest.mark.usefixtures("among_tiles")
def test_rows_have_numbers_and_boxes_and_tell_empty_from_unreadable_videos(folder: Path) -> None:
    write_losslessly(Path("empty.mov"), tiles([NOBODY] * 10), FPS)
    Path("broken.mov").write_text("no video")
    options = ["--model", folder, "--per-person", "--output", "labels.csv", "--output", "scores.npz"]
    assert run("predict", "two.mov", "empty.mov", "broken.mov", *options) == 3
    expected = [
        ("two.mov", "1", BLUE, "10", "0", "20", "32"),
        ("two.mov", "2", RED, "90", "0", "20", "32"),
        ("empty.mov", *[""] * 6),
        ("broken.mov", *[""] * 6),
    ]
    assert cells("labels.csv", "video", "person", "label", "x", "y", "width", "height") == expected
    assert cells("labels.csv", "reason")[2] == ("no person was found",)
    assert [result.usable for result in Results.load("scores.npz")] == [True, True, True, False]

    assert run("predict", "scores.npz", "--output", "again.csv") == 3
    assert Path("again.csv").read_bytes() == Path("labels.csv").read_bytes()


@pytest.mark.usefixtures("among_tiles")
def test_a_stopped_command_keeps_all_persons_of_its_finished_videos(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("broken.mov").write_text("no video")
    command = ["predict", "two.mov", "broken.mov", "--model", folder, "--output", "labels.csv"]
    assert run(*command, "--per-person") == 3
    monkeypatch.delattr(Extractor, "detect_persons")
    assert run(*command, "--per-person") == 3
    assert cells("labels.csv", "person") == [("1",), ("2",), ("",)]
    assert run(*command) == 3
    assert cells("labels.csv", "video") == [("two.mov",), ("broken.mov",)]


@pytest.mark.usefixtures("among_tiles")
def test_a_timeline_and_its_summary_cover_the_time_of_each_person(folder: Path) -> None:
    late = [NOBODY] * 24 + [RED] * 26 + [NOBODY] * 10
    write_losslessly(Path("long.mov"), tiles(late, [NOBODY] * 60, [BLUE] * 60), FPS)
    options = ["--timeline", "--threshold", 0, "--output", "rows.csv", "--summary", "summary.csv"]
    assert run("predict", "long.mov", "--model", folder, "--per-person", *options, "--output", "a.vtt") == 0
    segments = [("1", "0.0000", "6.0000", BLUE, "90"), ("2", "2.4000", "5.0000", RED, "10")]
    assert cells("rows.csv", "person", "start", "end", "label", "x") == segments
    summary = cells("summary.csv", "person", "label", "observed_duration", "share")
    assert len(summary) == 2 * len(CLASSES)
    assert {("1", BLUE, "6.000", "1.0000"), ("2", RED, "2.600", "1.0000")} < set(summary)
    assert f"person 1: {BLUE}" in Path("a.vtt").read_text(encoding="utf-8")


@pytest.mark.usefixtures("among_tiles")
def test_python_gives_boxes_in_the_whole_frame_also_of_arenas_and_between_bars(folder: Path) -> None:
    Path("arenas.csv").write_text("video,x,y,width,height\ntwo.mov,40,0,80,32\n")
    barred_THWC = np.pad(tiles([GREEN] * 10, [BLUE] * 10), [(0, 0), (24, 24), (0, 0), (0, 0)])
    with cocon.load(folder) as model:
        (in_arena,) = model.annotate("arenas.csv", per_person=True)
        left, right = model.annotate(barred_THWC, rate=FPS, per_person=True)
    assert (in_arena.label, in_arena.person.box()) == (RED, (90, 0, 20, 32))
    assert (left.label, right.label) == (GREEN, BLUE)
    assert right.person.box_at(0.5) == pytest.approx((50, 24, 20, 32), abs=2)
    assert right.person.box_at(1.5) is None


@pytest.mark.usefixtures("among_tiles")
@pytest.mark.parametrize(
    ("options", "message"),
    [(["--evaluate"], "none of persons"), (["--timeline", "--output", "a.eaf"], "cannot hold")],
)
def test_what_has_no_place_for_persons_is_refused_before_the_search(
    folder: Path, options: list[str], message: str, monkeypatch: pytest.MonkeyPatch, capsys
) -> None:
    monkeypatch.delattr(Extractor, "detect_persons")
    assert run("predict", "two.mov", "--model", folder, "--per-person", *options) != 0
    assert message in capsys.readouterr().err


@pytest.mark.usefixtures("among_tiles")
def test_a_live_source_gets_an_answer_per_person_with_boxes_at_its_own_size(folder: Path) -> None:
    large_THWC = tiles([BLUE] * 6, [RED] * 6).repeat(20, axis=1).repeat(20, axis=2)
    write_losslessly(Path("large.mov"), large_THWC, FPS)
    write_losslessly(Path("empty.mov"), tiles([NOBODY] * 6), FPS)
    with cocon.load(folder) as model:
        left, right = model.watch("large.mov", per_person=True)
        (nobody,) = model.watch("empty.mov", per_person=True)
    assert (left.person.number, left.label, right.person.number, right.label) == (1, BLUE, 2, RED)
    assert right.person.box_at(right.end) == (1000, 0, 400, 640)
    assert (nobody.person, nobody.label, nobody.reason) == (None, None, "no person was found")


@pytest.mark.usefixtures("among_tiles")
def test_a_gap_in_a_recording_or_a_stream_ends_all_numbers(model: Model) -> None:
    paused = write_video(Path("paused.mp4"), [0] * 20, pause=(10, 5))
    (scene,) = find_persons(model.features, [Video("paused", paused, "", "", {})])
    np.testing.assert_allclose([person.span for person in scene.persons], [(0, 1), (6, 7)])

    persons = LivePersons(model.features)
    frames = list(tiles([RED] * 10))
    numbers = []
    for start, unbroken_since in [(0, 0), (5, 0), (10, 10)]:
        window = Window(frames, FPS, start, start + 0.9, datetime.now(UTC), (40, 32), unbroken_since)
        numbers += [person.number for person in persons.crops(window)]
    assert numbers == [1, 1, 2]


def test_a_model_of_recordings_is_refused(model: Model, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Model, "untrimmed", True)
    with pytest.raises(ConfigError, match="need a model of clips"):
        Predictor.of_model(model).for_persons()


def test_the_detector_finds_two_rendered_persons(model: Model, tmp_path: Path) -> None:
    frames_THWC, truth = make_pair("apart", frames=5, size=160)
    write_losslessly(tmp_path / "pair.mov", frames_THWC, FRAMES_PER_SECOND)
    (scene,) = find_persons(model.features, [Video("pair", tmp_path / "pair.mov", "", "", {})])
    true_boxes = [cv2.boundingRect(mask_HW) for mask_HW in truth.persons[0].astype(np.uint8)]
    np.testing.assert_allclose([person.box_at(0) for person in scene.persons], true_boxes, atol=16)


@pytest.mark.usefixtures("among_tiles")
@pytest.mark.thorough
def test_class_names_label_the_persons_of_a_file_and_of_a_stream(project: Project) -> None:
    options = {"published_model": str(project.folder / "tiny"), "per_person": True}
    results = zero_shot("two.mov", ["red", "blue"], **options)
    answers = list(zero_shot("two.mov", ["red", "blue"], watch=True, **options))
    for found in (results, answers[-2:]):
        assert [(one.person.number, *one.scores) for one in found] == [(1, "red", "blue"), (2, "red", "blue")]
