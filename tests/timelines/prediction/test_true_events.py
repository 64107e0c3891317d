"""A model is scored on a table that is read as that of its training was."""

from pathlib import Path
from typing import Any

import pytest

from cocon.errors import ConfigError, DatasetError
from cocon.timelines.annotations import NONE
from cocon.timelines.prediction.true_events import true_events
from tests.video_files import moving, write

TRAINING = {"columns": {"label": ["Art"], "unit": "ms"}, "unmarked": "unknown"}
ALIKE = "video,start,end,Art,class\na.mp4,1000,2000,rear,calm"
REAR = [(1, 2, "rear")]


@pytest.fixture(autouse=True)
def recording(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("rec").mkdir()
    write(Path("rec/a.mp4"), moving(100, 32, 32), "libx264")


def read(text: str, **given: Any) -> list[tuple]:
    Path("t.csv").write_text(text)
    (events,) = true_events(Path("rec"), Path("t.csv"), TRAINING, **given).values()
    return [(event.start, event.end, event.label) for event in events]


def test_the_training_decides_unless_the_user_does() -> None:
    assert read(ALIKE) == REAR
    assert read(ALIKE, unmarked="background") == [(0, 1, NONE), *REAR, (2, 4, NONE)]
    assert read(ALIKE, columns={"unit": "ms"}) == [(1, 2, "calm")]


def test_a_table_with_the_usual_names_needs_no_option(caplog: pytest.LogCaptureFixture) -> None:
    assert read("video,start,end,label\na.mp4,1,2,rear") == REAR
    assert "those of the training do not fit" in caplog.text


def test_faults_are_named() -> None:
    with pytest.raises(DatasetError, match="line 2"):
        read("video,start,end,Art\na.mp4,soon,2000,rear")
    with pytest.raises(ConfigError, match="unmarked is 'none'"):
        read(ALIKE, unmarked="none")
