"""The rendered animal does what its rows say, when they say it."""

from pathlib import Path

import numpy as np

from benchmarks.arena import LENGTH, OBJECTS, PARTS, REACH, Arena, Event, write_recordings, write_tracks
from cocon.signals.read import read_signal
from cocon.video.source import duration
from tests.own.partners.test_search import files_of
from tests.tables import read_csv


def test_events_are_long_short_overlapping_and_points() -> None:
    events = Arena(600).events
    of = {label: [e for e in events if e.label == label] for label in ("groom", "rear", "jump", "shake")}
    assert len(of["groom"]) > 2 * len(of["jump"]) > 0
    assert all(0 < jump.end - jump.start < 1 for jump in of["jump"])
    assert {shake.end - shake.start for shake in of["shake"]} == {0}
    assert any(rear.start < groom.start < rear.end for rear in of["rear"] for groom in of["groom"])
    assert events == Arena(600).events != Arena(600, seed=1).events


def test_the_picture_changes_at_the_time_of_an_event() -> None:
    plain, shaken = (
        [mask for _, mask in Arena(2, only=only).frames()] for only in ([], [Event(1.0, 1.0, "shake")])
    )
    assert np.flatnonzero(np.not_equal(plain, shaken).any(axis=(1, 2))).tolist() == [9, 10, 11]


def test_recordings_are_written_with_their_table(tmp_path: Path) -> None:
    rows = write_recordings(tmp_path, 1, 20, seed=3, width=64, height=48, fps=5)
    assert [tuple(row.values()) for row in read_csv(tmp_path / "events.csv")] == [
        tuple(map(str, row)) for row in rows
    ]
    assert duration(tmp_path / "rec" / rows[0][0]) == 20


def test_the_points_lie_on_the_rendered_animal() -> None:
    arena = Arena(3, width=640, height=480, fps=5)
    for (_, mask), points in zip(arena.frames(), arena.points[:, : len(PARTS)], strict=True):
        assert mask[points.imag.astype(int), points.real.astype(int)].all()


def test_the_tracks_have_the_nose_at_an_object_during_its_visits(tmp_path: Path) -> None:
    write_tracks(tmp_path, 1, 120)
    signal = read_signal(files_of(["arena_0.mp4"], tmp_path / "tracks")["arena_0.mp4"])
    assert signal.names == PARTS + OBJECTS
    assert 0.01 < np.mean(signal.confidence_NP < 0.5) < 0.05
    visited = np.zeros((1200, 2), bool)
    for row in read_csv(tmp_path / "visits.csv"):
        visited[
            round(10 * float(row["start"])) : round(10 * float(row["end"])), OBJECTS.index(row["label"])
        ] = True
    near = np.linalg.norm(signal.values_NPD[:, -2:] - signal.values_NPD[:, :1], axis=2) < REACH * LENGTH * 240
    assert near[visited].mean() > 0.75
    assert near[~visited].mean() < 0.02
