"""A file under several names has one label, and counts once."""

import json
from pathlib import Path

from cocon.classifiers.clips.model import Examples
from cocon.classifiers.clips.self_training import unlabelled_ids
from cocon.datasets.equal_files import left_out_copies, notes_on_copies
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import Video, read_manifest
from tests.evaluation.conftest import run

#: name, label, split and content
CLIPS = ["a,walk,train,A", "b,talk,train,B", "c,walk,test,C", "d,talk,test,D"]


def manifest_of(folder: Path, clips: list[str], **keys: object) -> list[Video]:
    """Write files of one size and their table, and return what ``cocon index`` makes of them."""
    rows = ["video,label,split"]
    for name, label, split, content in (clip.split(",") for clip in clips):
        (folder / f"{name}.mp4").write_text(content * 2000)
        rows.append(f"{name}.mp4,{label},{split}")
    table = folder / "table.csv"
    table.write_text("\n".join(rows))
    settings = {"kind": "folder", "recipe": "small", "shards": 1, "videos": str(folder), "table": str(table)}
    assert run("index", "--settings", json.dumps(settings | keys), "--output", folder / "manifest.csv") == 0
    return read_manifest(folder / "manifest.csv")


def used(videos: list[Video]) -> tuple[str, str, str]:
    """Return the names of the training clips, of the test clips, and of those that the model learns."""
    split = labelled_split(videos, "1")
    return "".join(split.train), "".join(split.test), "".join(Examples.of(videos, "1", 10, True).labels)


def test_files_of_one_size_and_empty_files_are_no_copies(tmp_path: Path) -> None:
    videos = manifest_of(tmp_path, [*CLIPS, "e,walk,train,", "f,talk,train,"])
    assert "copy_of" not in (tmp_path / "manifest.csv").read_text()
    assert notes_on_copies(videos) == []


def test_a_file_with_two_labels_is_neither_learned_nor_tested(tmp_path: Path) -> None:
    videos = manifest_of(tmp_path, [*CLIPS, "e,walk,train,E", "f,talk,test,E", "g,,train,E"])
    assert used(videos) == ("ab", "cd", "abcd")
    assert unlabelled_ids(videos, "1") == []
    assert left_out_copies(videos) == (videos[4:6], [])
    (note,) = notes_on_copies(videos)
    assert note.startswith(
        "Copies of 1 file have different labels: e = f. They are used for neither training nor testing."
    )


def test_with_the_advised_option_such_a_file_has_both_labels(tmp_path: Path) -> None:
    clips = [*CLIPS, "e,walk,train,E", "f,talk,train,E"]
    assert "add --column 'separator=;'" in notes_on_copies(manifest_of(tmp_path, clips))[0]
    videos = manifest_of(tmp_path, clips, columns={"separator": ";"})
    assert labelled_split(videos, "1").train.keys() == {"a", "b", "e"}
    assert videos[4].label == "talk;walk"
    assert notes_on_copies(videos)[0].startswith("Copies count once")


def test_a_copy_that_is_left_out_contradicts_nothing(tmp_path: Path) -> None:
    videos = manifest_of(tmp_path, [*CLIPS, "e,walk,none,E", "f,talk,train,E"])
    assert used(videos) == ("abf", "cd", "abcdf")
    assert notes_on_copies(videos) == []


def test_copies_count_once_on_each_side(tmp_path: Path) -> None:
    videos = manifest_of(
        tmp_path, [*CLIPS, "e,walk,test,C", "f,walk,test,C", "g,talk,train,B", "h,talk,train,D"]
    )
    assert used(videos) == ("abh", "cd", "abch")
    (note,) = notes_on_copies(videos)
    assert "leaves out 3 clips: g, e, f." in note


def test_a_project_that_consists_of_contradictions_still_runs(tmp_path: Path) -> None:
    videos = manifest_of(tmp_path, [*CLIPS, "e,talk,train,A"])
    assert used(videos) == ("abe", "cd", "abcde")
    (note,) = notes_on_copies(videos)
    assert "the result means little" in note
