"""The hidden file beside a table that follows its folders."""

from pathlib import Path

import pytest

from cocon.files import read_json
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
