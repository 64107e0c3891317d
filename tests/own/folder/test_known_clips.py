"""The hidden file beside a table that follows its folders."""

from pathlib import Path

import pytest

from cocon.files import read_json, write_json
from cocon.own.folder.known_clips import KnownClips, known_clips_file, read_known_clips, write_known_clips
from cocon.own.folder.levels import FolderLevels


@pytest.mark.parametrize("new_table", [None, b"video,label\n"])
def test_the_levels_keep_their_stored_keys(tmp_path: Path, new_table: bytes | None) -> None:
    table = tmp_path / "videos.csv"
    table.touch()
    known = KnownClips(FolderLevels(has_classes=True), ())
    write_known_clips(table, known, new_table)
    assert read_json(known_clips_file(table))["levels"] == {
        "outermost": [],
        "split_level": None,
        "only_held_out": False,
        "above_classes": [],
        "has_classes": True,
        "above_groups": [],
    }
    assert read_known_clips(table) == known


def test_a_file_with_the_former_paths_and_labels_of_its_clips_opens(tmp_path: Path) -> None:
    table = tmp_path / "videos.csv"
    clip = {"file": {"video": "b/1.mp4"}, "place": ["b", None, ""], "split": "test", "group": "anna"}
    clip |= {"earlier": [["a/1.mp4", ["a", None, ""], "test", "anna"]], "labels": [["b", "b"], ["a", "a"]]}
    write_json(known_clips_file(table), {"levels": {"has_classes": True}, "clips": [clip], "version": 1})
    (known,) = read_known_clips(table).clips
    assert (known.file.video, known.place.label, known.split, known.group) == ("b/1.mp4", "b", "test", "anna")
