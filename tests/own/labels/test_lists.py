"""Lists of videos and classes without a header."""

import pytest

from cocon.config.schema import FolderDataset
from cocon.errors import DatasetError
from cocon.own.folder.listing import list_videos
from cocon.own.labels.doubts import doubtful_labels
from cocon.own.tables.inputs import videos_from


def labels_in(folder, text):
    table = folder / "train.txt"
    table.write_text(text)
    keys = {"kind": "folder", "recipe": "small", "shards": 1, "auto_split": True}
    return {video.id: video.label for video in list_videos(FolderDataset(videos=folder, table=table, **keys))}


@pytest.mark.parametrize(
    ("text", "labels"),
    [
        ("a.mp4 0\r\n\r\nmy clip, 2.avi  11\r\n", {"a": "0", "my clip, 2": "11"}),
        ("a.mp4 brush hair\nb.mp4 run\n", {"a": "brush hair", "b": "run"}),
        ("walk/a 120 0\n17 95 1\n", {"walk/a": "0", "17": "1"}),
        ("a 0\nb 1\n", {"a": "0", "b": "1"}),
        ("a.mp4,0\nb.mp4,1\n", {"a": "0", "b": "1"}),
        ("a.mp4 0 2\nb 30 1 2\n", {"a": "0 2", "b": "1 2"}),
    ],
)
def test_each_line_is_a_video_and_its_label(tmp_path, text, labels):
    assert labels_in(tmp_path, text) == labels


def test_a_prediction_reads_such_a_list(tmp_path):
    (tmp_path / "val.txt").write_text("a.mp4 3\n")
    (tmp_path / "a.mp4").touch()
    assert [(video.id, video.label) for video in videos_from([tmp_path / "val.txt"])] == [("a.mp4", "3")]


def test_a_line_without_a_label_is_named(tmp_path):
    with pytest.raises(DatasetError, match=r"line 3: 'c\.mp4' is not a video, a space and a label"):
        labels_in(tmp_path, "a.mp4 0\nb.mp4 1\nc.mp4\n")


def test_several_numbers_in_a_cell_are_doubted():
    doubts = list(doubtful_labels(2 * ["0", "0 2", "level2"]))
    assert doubts == [
        "cells with several labels are classes of their own: '0 2'; "
        "to learn the single labels, add --column separator=space"
    ]
