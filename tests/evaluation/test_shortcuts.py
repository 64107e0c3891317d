"""A property of the files, or a camera, that gives a class away is named, and chance is not."""

import cv2
import numpy as np
import pytest

from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import Video
from cocon.evaluation.file_properties import FileFormat, FileProperties
from cocon.evaluation.shortcuts import find_shortcuts, telling_properties
from cocon.evaluation.sources import sources_of_one_class
from cocon.shards import ShardSet
from view_extractors.base import Output
from view_extractors.pipeline.run import extract
from view_extractors.registry import extractor_of

FORMAT = FileFormat(320, 240, 25, "h264")
LABELS = {f"{label}{number}": label for label in "abc" for number in range(10)}
UNGROUPED = {clip: clip for clip in LABELS}


def with_class_a(odd):
    return {clip: odd if label == "a" else FileProperties(2, FORMAT) for clip, label in LABELS.items()}


@pytest.mark.parametrize(
    ("name", "odd"),
    [
        ("frame size", FileProperties(2, FORMAT._replace(height=180))),
        ("frame rate", FileProperties(2, FORMAT._replace(rate=30))),
        ("codec", FileProperties(2, FORMAT._replace(codec="hevc"))),
        ("length", FileProperties(5, None)),
    ],
)
def test_each_property_is_named_with_its_class(name, odd):
    assert telling_properties(with_class_a(odd), LABELS, UNGROUPED) == {name: ["a"]}


def test_a_property_of_the_groups_is_no_shortcut():
    seconds = {clip: "abc".index(clip[0]) + 3 * (int(clip[1]) % 2) for clip in LABELS}
    properties = {clip: FileProperties(seconds[clip], FORMAT) for clip in LABELS}
    assert telling_properties(properties, LABELS, UNGROUPED)
    assert not telling_properties(properties, LABELS, {clip: str(seconds[clip]) for clip in LABELS})


def test_a_few_clips_may_differ_by_chance():
    properties = {
        clip: file for clip, file in with_class_a(FileProperties(5, FORMAT)).items() if clip[1] < "3"
    }
    assert not telling_properties(properties, LABELS, UNGROUPED)


def test_no_source_stands_out_if_each_class_or_each_clip_has_its_own():
    assert not list(sources_of_one_class(LABELS, LABELS))
    assert not list(sources_of_one_class(UNGROUPED, LABELS))


@pytest.mark.parametrize(
    ("labels", "rate", "source"),
    [("aaaaaaaa", 10, "one camera or scene"), ("aaaaaaaa", 12, "12 frames/s, mpeg4"), ("aaaabbcc", 12, None)],
)
def test_a_further_camera_needs_several_classes(tmp_path, labels, rate, source):
    home, elsewhere = np.random.default_rng(0).integers(0, 255, (2, 24, 32, 3), np.uint8)
    clips = [(label, home, 10) for label in "abc" * 5] + [(label, elsewhere, rate) for label in labels]
    videos = []
    for number, (label, scene, clip_rate) in enumerate(clips):
        path = tmp_path / f"{number}.mp4"
        writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"mp4v"), clip_rate, (32, 24))
        writer.write(scene)
        writer.release()
        videos.append(Video(str(number), path, label, "", {"1": "train"}))
    output = Output(extractor_of("rgb", "{short_side: 24}"), tmp_path / "rgb" / "00000.h5")
    extract({video.id: video.path for video in videos}, [output])
    split = labelled_split(videos, "1", need_test=False)
    sentences = find_shortcuts(ShardSet.of_folder(tmp_path / "rgb"), videos, split)
    assert len(sentences) == bool(source)
    for sentence in sentences:
        assert source in sentence
        assert "such as 15, all have the class 'a'" in sentence
