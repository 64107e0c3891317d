"""With ``--cut-borders`` a video between bars has the views of the plain one."""

import logging
from contextlib import closing

import cv2
import numpy as np
import pytest

from cocon.inference.views.extraction import Extractor, Machine
from cocon.inference.views.given_frames import GivenFrames
from cocon.own.tables.inputs import videos_from
from cocon.shards import Shard
from cocon.shards.borders import cuts_by_camera
from cocon.video import Footage, Region, Span, decode
from tests.video.test_borders import PICTURE, barred
from view_extractors.base import Output
from view_extractors.pipeline import borders
from view_extractors.pipeline.progress import ConsoleProgress
from view_extractors.pipeline.run import extract
from view_extractors.registry import extractor_of

BARS = {"rows": (32, 32), "columns": (8, 8)}


@pytest.fixture
def videos(tmp_path, write_video):
    frames = {"plain": PICTURE, "barred": barred(PICTURE, **BARS)}
    return {name: write_video(tmp_path / f"{name}.mov", frames[name], "png", "rgb24") for name in frames}


@pytest.fixture
def visited(tmp_path, write_video):
    """A video in whose bars somebody is seen in one frame, which the search does not look at."""
    frames = barred(PICTURE.repeat(10, axis=0), **BARS)
    frames[1, 2:12, 30:40] = 200
    return {"visited": write_video(tmp_path / "visited.mov", frames, "png", "rgb24")}


def extracted(videos, folder, extractor=None, **options):
    output = Output(extractor or extractor_of("rgb", "{short_side: 24}"), folder / "view.h5")
    extract(videos, [output], cut_borders=True, **options)
    return Shard(output.path)


@pytest.mark.parametrize(
    ("view", "settings"), [("rgb", "{}"), ("flow", "{backend: dis}"), ("mask", "{backend: motion}")]
)
def test_a_range_has_the_views_of_the_plain_video(tmp_path, videos, view, settings):
    spans = dict.fromkeys(videos, Span(0.1, 0.4))
    rows = extracted(videos, tmp_path, extractor_of(view, settings), spans=spans).videos
    assert rows["barred"].frames == 3
    assert rows["barred"].crc32 == rows["plain"].crc32


def test_precomputed_masks_of_the_whole_frame_are_cut_too(tmp_path, videos):
    masks = barred(np.full_like(PICTURE, 255), **BARS)
    (tmp_path / "masks").mkdir()
    for number, mask in enumerate(masks):
        cv2.imwrite(str(tmp_path / "masks" / f"{number:05}.png"), mask)
    extractor = extractor_of("mask", "{backend: files}")
    extractor.folders = {videos["barred"]: tmp_path / "masks"}
    assert extracted(videos, tmp_path, extractor).read("barred", [1]).min() == 255


def test_a_shard_keeps_the_place_of_the_picture_when_videos_are_added(tmp_path, videos):
    extracted({"barred": videos["barred"]}, tmp_path)
    row = extracted(videos, tmp_path).videos["barred"]
    assert row.borders == (8, 32)
    np.testing.assert_array_equal(list(decode(row.without_borders(videos["barred"]))), PICTURE)


def test_a_region_is_one_of_the_whole_frame_and_keeps_its_bars(tmp_path, videos):
    arena = Footage((videos["barred"],), Region(8, 20, 40, 72)).path
    row = extracted({"arena": arena}, tmp_path).videos["arena"]
    assert (row.borders, row.source_width, row.source_height) == ((0, 0), 40, 72)


def test_a_prediction_cuts_as_its_training_did(tmp_path, videos):
    trained = extracted(videos, tmp_path)
    with closing(Extractor(Machine("cpu", 1))) as extractor:
        batches = extractor.batches(videos_from([videos["barred"]]), {"rgb": trained.parameters}, 1)
        (new,), shards = next(batches)
        assert shards["rgb"].videos[new.id].crc32 == trained.videos["plain"].crc32


def test_frames_in_memory():
    video = GivenFrames("a", "", "", "", {}, pictures=barred(PICTURE, **BARS), fps=10)
    np.testing.assert_array_equal(video.without_borders().pictures, PICTURE)


def test_what_was_cut_is_said(tmp_path, videos, visited, caplog):
    with caplog.at_level(logging.INFO):
        shard = extracted(videos | visited, tmp_path, progress=ConsoleProgress())
    sentence = "Borders were cut off 1 video, which leaves 64x48 px at 8,32 of 'barred'."
    assert sentence in caplog.messages
    assert list(cuts_by_camera({"rgb": [shard]})) == [sentence]


def test_a_prediction_keeps_borders_that_are_not_empty(tmp_path, videos, visited):
    parameters = extracted(videos, tmp_path).parameters
    with closing(Extractor(Machine("cpu", 1))) as extractor:
        (new,), shards = next(extractor.batches(videos_from([visited["visited"]]), {"rgb": parameters}, 1))
        assert shards["rgb"].videos[new.id].borders == (0, 0)


def test_the_jobs_of_a_long_recording_share_one_check(tmp_path, videos, visited, monkeypatch):
    monkeypatch.setattr(borders, "_LONG_SECONDS", 0)
    monkeypatch.setenv("COCON_CACHE", str(videos["plain"]))  # no folder can be made there
    path = videos["barred"]
    cut = borders.without_empty_borders(path)
    assert Footage.of(cut).region == (8, 32, 64, 48)

    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    assert borders.without_empty_borders(path) == cut
    with monkeypatch.context() as in_another_job:
        in_another_job.delattr("cocon.video.borders._checked_pictures_of_file")
        assert borders.without_empty_borders(path) == cut
    visited["visited"].replace(path)
    assert borders.without_empty_borders(path) == path
