"""Ranges are read from recordings that are stored whole or in chunks."""

import pickle

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.errors import ShardError
from cocon.shards import ShardSet
from cocon.video import Span
from tests.video_files import moving, write
from view_extractors.cli import main as extract


@pytest.fixture(scope="module")
def shards(tmp_path_factory: pytest.TempPathFactory) -> ShardSet:
    """One file of 4 s and 25 frames/s: whole, in chunks, and without its second second."""
    folder = tmp_path_factory.mktemp("chunks")
    path = write(folder / "a.mp4", moving(100, 32, 32))
    spans = {"whole": None, "cut@0-2": Span(0, 2), "cut@2-end": Span(2, np.inf)}
    spans |= {"gap@0-1": Span(0, 1), "gap@2-end": Span(2, np.inf), "old@0.000-2.000": Span(0, 2)}
    write_manifest(
        folder / "m.csv", [Video(name, path, "", "", {}, span=span) for name, span in spans.items()]
    )
    options = ["--manifest", str(folder / "m.csv"), "--settings", '{"short_side": 32}']
    assert extract(["rgb", *options, "--output", str(folder / "rgb" / "00000.h5")]) == 0
    return ShardSet.of_folder(folder / "rgb")


@pytest.mark.parametrize("recording", ["whole", "cut"])
def test_a_range_has_the_frames_that_begin_in_it(shards: ShardSet, recording: str) -> None:
    video = f"{recording}@1.500-2.400"
    assert shards.videos[video].frames == 22
    assert shards.times(video) == pytest.approx(np.arange(38, 61) / 25)
    wanted = np.array([21, 0, 11, 12, 12])
    assert np.array_equal(
        pickle.loads(pickle.dumps(shards)).read(video, wanted), shards.read("whole", 38 + wanted)
    )
    with pytest.raises(IndexError, match="frames 0 to 21"):
        shards.read(video, [22])


def test_a_range_between_two_frames_has_the_one_that_is_shown(shards: ShardSet) -> None:
    assert shards.times("cut@2.010-2.020") == pytest.approx([2.0, 2.04])


def test_time_that_is_not_stored_is_no_video(shards: ShardSet) -> None:
    assert shards.videos["gap@0.500-2.500"].frames == 12 + 13
    for video in ("gap@1.200-1.800", "other@0.000-1.000", "old@0.500-1.000", "cut"):
        assert video not in shards.videos
        with pytest.raises(ShardError, match="no shard"):
            shards.read(video, [0])
    assert len(shards.videos) == 6, "only stored videos are listed"
