"""A table of our predictions gives labels only for the videos that somebody has corrected or confirmed."""

import hashlib
import shutil
from pathlib import Path

import pytest

from cocon.config.schema import Columns, FolderDataset
from cocon.errors import DatasetError
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.results import Results
from cocon.own.labels.for_model import ModelReader
from cocon.own.labels.for_training import TrainingReader
from cocon.own.tables.inputs import videos_from
from cocon.own.tables.predictions import SEAL
from cocon.timelines.annotations import NONE
from cocon.timelines.annotations.read import read_annotations
from cocon.timelines.recordings.rows import read_table
from tests.inference.project import write_video
from tests.spreadsheets import LIBREOFFICE, SAVED_AGAIN, Row, changed, rearranged, save_again

FOUND = LIBREOFFICE / "found.csv"
ONLY_PREDICTIONS = "has only predictions, which nobody has corrected"


@pytest.fixture(autouse=True)
def videos(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    write_video(Path("a.mp4"), [0] * 120)
    shutil.copy("a.mp4", "b.mp4")


def events_in(table: str | Path) -> set[tuple[str, float, float]]:
    reading = read_annotations(Path(table), Path())
    assert reading
    return {event[:3] for event in reading.annotations if event.label not in ("", NONE)}


def recordings_in(table: str) -> set[str]:
    return {video for video, _, _ in events_in(table)}


def shortened(row: Row) -> Row:
    return row | {"end": "1.5"} if (row["video"], row["label"]) == ("b.mp4", "rear") else row


def without_seal(row: Row) -> Row:
    return {column: cell for column, cell in row.items() if column != SEAL}


@pytest.mark.parametrize("saved", SAVED_AGAIN)
def test_what_libreoffice_has_saved_is_still_a_prediction(saved: str) -> None:
    with pytest.raises(DatasetError, match=ONLY_PREDICTIONS):
        events_in(LIBREOFFICE / saved.format("found"))


@pytest.mark.parametrize("locale", ["english", "german", "decimal_commas"])
def test_a_label_that_is_corrected_there_gives_one_recording_with_its_times(locale: str) -> None:
    Path("found.csv").write_text((LIBREOFFICE / locale / "found.csv").read_text().replace("sit", "lie", 1))
    assert events_in("found.csv") == {("a.mp4", 0.513, 1.777), ("a.mp4", 2.25, 2.25), ("a.mp4", 3, 3.5)}


@pytest.mark.parametrize("name", ["found.csv", "found.xlsx"])
def test_one_correction_counts_for_its_recording(name: str, caplog: pytest.LogCaptureFixture) -> None:
    save_again(FOUND, name, shortened, rearranged)
    assert events_in(name) == {("b.mp4", 0.513, 1.5), ("b.mp4", 2.25, 2.25), ("b.mp4", 3, 3.5)}
    assert "nobody has corrected the predictions for 1 video (a.mp4); empty the scores" in caplog.text


def test_tidied_columns_correct_nothing() -> None:
    def tidied(row: Row) -> Row:
        return {column.replace("_", " ").title(): row[column] for column in row if column != "score"}

    save_again(FOUND, "found.csv", shortened, tidied)
    assert recordings_in("found.csv") == {"b.mp4"}


def test_a_deleted_or_added_event_is_a_correction_and_the_order_of_rows_is_none() -> None:
    header, *lines = FOUND.read_text().splitlines()
    for rows in ([line for line in lines if "b.mp4,3.0" not in line], [*lines, "b.mp4,3.6,3.9,sit"]):
        Path("found.csv").write_text("\n".join([header, *sorted(rows, key=lambda line: line[6:])]) + "\n\n")
        assert recordings_in("found.csv") == {"b.mp4"}


def test_emptied_scores_confirm_a_recording_and_an_empty_line_an_untouched_file() -> None:
    save_again(FOUND, "found.csv", changed("a.mp4", score=""))
    assert recordings_in("found.csv") == {"a.mp4"}
    Path("found.csv").write_bytes(FOUND.read_bytes() + b"\r\n")
    assert recordings_in("found.csv") == {"a.mp4", "b.mp4"}


def test_predictions_without_seals_are_known_by_their_noted_hash_or_asked_about() -> None:
    save_again(FOUND, "former.csv", without_seal)
    content = Path("former.csv").read_bytes()
    Path(".cocon_written").write_text(f"{hashlib.sha256(content).hexdigest()} 0123456789abcdef\n")
    Path("found.csv").write_bytes(content.replace(b"\r\n", b"\n"))
    with pytest.raises(DatasetError, match=ONLY_PREDICTIONS):
        events_in("found.csv")
    save_again("former.csv", "found.csv", shortened)
    with pytest.raises(DatasetError, match="does not show which of them were checked"):
        events_in("found.csv")
    lines = Path("found.csv").read_text().splitlines(keepends=True)
    Path("found.csv").write_text("".join(line for line in lines if "a.mp4" not in line))
    assert recordings_in("found.csv") == {"b.mp4"}, "the file of one recording was changed for that one"
    save_again("former.csv", "found.csv", changed("a.mp4", score=""), changed("b.mp4", score=""))
    assert recordings_in("found.csv") == {"a.mp4", "b.mp4"}


def predict_clips(top_k: int = 1) -> None:
    scores = {"walk": 0.7, "run": 0.3}
    results = [Result(name, Path(name), scores=scores).decoded() for name in ("a.mp4", "b.mp4")]
    Results(results, timeline=False).save("clips.csv", top_k=top_k)


@pytest.mark.parametrize("reader", [TrainingReader(), ModelReader(classes=("run", "walk"))])
@pytest.mark.parametrize("top_k", [1, 2])
def test_of_clips_only_the_corrected_ones_have_labels(
    reader: TrainingReader | ModelReader, top_k: int
) -> None:
    predict_clips(top_k)
    save_again("clips.csv", "clips.xlsx", rearranged)
    with pytest.raises(DatasetError, match=ONLY_PREDICTIONS):
        videos_from(["clips.xlsx"], labels=reader)
    save_again("clips.csv", "clips.xlsx", rearranged, changed("b.mp4", label="run"))
    found = videos_from(["clips.xlsx"], labels=reader)
    assert [(video.path.name, video.label) for video in found] == [("b.mp4", "run")]


def test_a_model_is_scored_on_the_column_of_its_training_beside_predictions() -> None:
    predict_clips()
    header, *lines = Path("clips.csv").read_text().splitlines()
    Path("clips.csv").write_text("\n".join([f"{header},gait", *(f"{line},run" for line in lines)]))
    reader = ModelReader(classes=("run", "walk"), noted=Columns(label=("gait",)))
    assert [video.label for video in videos_from(["clips.csv"], labels=reader)] == ["run", "run"]


def test_predictions_of_clips_are_no_labels_of_whole_recordings_and_still_list_their_videos() -> None:
    predict_clips()
    settings = FolderDataset(
        kind="folder", recipe="", shards=1, videos=".", table="clips.csv", untrimmed=True
    )
    with pytest.raises(DatasetError, match=ONLY_PREDICTIONS):
        read_table(settings)
    assert len(videos_from(["clips.csv"])) == 2


@pytest.mark.parametrize("score", ["2", "1", "0", "1.5"])
def test_a_users_own_scores_and_reasons_are_no_predictions(score: str) -> None:
    Path("mine.csv").write_text(f"video,label,score,reason\na.mp4,walk,4,steady\nb.mp4,run,{score},slow\n")
    assert [video.label for video in videos_from(["mine.csv"], labels=TrainingReader())] == ["walk", "run"]
