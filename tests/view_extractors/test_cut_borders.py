"""With ``--cut-borders`` a video between bars has the views of the plain one."""

from contextlib import closing

import cv2
import numpy as np
import pytest

from cocon.datasets.inputs import videos_from
from cocon.inference.views.extraction import Extractor, Machine
from cocon.inference.views.given_frames import GivenFrames
from cocon.shards import Shard
from cocon.video import Footage, Region, Span, decode
from tests.video.test_borders import PICTURE, barred
from view_extractors.base import Output
from view_extractors.pipeline.run import extract
from view_extractors.registry import extractor_of

BARS = {"rows": (32, 32), "columns": (8, 8)}


@pytest.fixture
def videos(tmp_path, write_video):
    frames = {"plain": PICTURE, "barred": barred(PICTURE, **BARS)}
    return {name: write_video(tmp_path / f"{name}.mov", frames[name], "png", "rgb24") for name in frames}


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
