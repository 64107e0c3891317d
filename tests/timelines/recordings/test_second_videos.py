"""A second camera is put on the clock of its recording, whatever its rate and length."""

from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import Clip, FolderDataset
from cocon.data.clips import ClipDataset
from cocon.datasets.manifest import write_manifest
from cocon.errors import DatasetError
from cocon.shards import ShardSet
from cocon.timelines.features.components import Projection, StepFeatures
from cocon.timelines.recordings.listing import list_untrimmed
from cocon.timelines.recordings.observed_review import describe_view, doubts_about_view
from tests.video_files import write
from view_extractors.cli import main as extract


def film_clock(path: str, start: int, end: int, fps: int) -> None:
    """Each frame has three times its second as its grey level."""
    Path(path).parent.mkdir(exist_ok=True)
    times = range(0, 1000 * (end - start), 1000 // fps)
    frames = [np.full((32, 32, 3), round(3 * (start + time / 1000)), np.uint8) for time in times]
    write(Path(path), frames, times=times)


@pytest.fixture
def settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FolderDataset:
    """The second camera has a folder among the recordings, and shows the seconds 30 to 56 of one of them."""
    monkeypatch.chdir(tmp_path)
    film_clock("rec/a.mp4", 0, 64, fps=5)
    film_clock("rec/b.mp4", 0, 5, fps=5)
    film_clock("rec/side/a_cam2.mp4", 30, 56, fps=2)
    Path("rec/layout.csv").write_text("video,side_offset\na,30")
    observed = {"side": {"files": "rec/side"}}
    return FolderDataset(kind="folder", recipe="", shards=1, untrimmed=True, videos="rec", observed=observed)


def test_pretraining_pairs_the_same_seconds_where_both_cameras_run(settings: FolderDataset) -> None:
    listing = list_untrimmed(settings)
    write_manifest(Path("first.csv"), listing.stored)
    write_manifest(Path("second.csv"), listing.second_videos_of("side", listing.stored))
    shards = {}
    for view, options in {"side.video": "second.csv --second-video side", "rgb": "first.csv"}.items():
        arguments = f"rgb --manifest {options} --output {view}/00000.h5".split()
        assert extract([*arguments, "--settings", '{"short_side": 32}']) == 0
        shards[view] = ShardSet.of_folder(Path(view))
    ids = [stretch.id for stretch in listing.stretches]
    clip = Clip(blocks=4, frames_per_block=1, predicted_blocks=1, stride=5, crop={"rgb": 32})
    clips = ClipDataset(shards, ids, clip, None)
    present = [number for number in range(len(ids)) if clips[0, number].present["side.video"]]
    assert [listing.stretches[number].span.start for number in present] == [33.6, 38.4, 43.2, 48]
    for number in range(len(ids)):
        first_T, second_T = (clips[0, number].views[view].numpy().mean((1, 2, 3)) / 3 for view in shards)
        assert np.allclose(first_T, second_T, atol=0.9) == (number in present)


def test_the_plan_says_how_the_files_lie(settings: FolderDataset) -> None:
    listing = list_untrimmed(settings)
    head, pairing, placement = describe_view("side", settings, listing)
    assert head == "View side: 1 video; there is none for 1 recording (b)"
    assert "a.mp4 with a_cam2.mp4" in pairing
    assert "a begins 30 s later and ends 8" in placement
    assert not doubts_about_view("side", settings, listing)

    Path("rec/layout.csv").unlink()
    Path("rec/side/b_cam2.mp4").write_text("damaged")
    apart, damaged = doubts_about_view("side", settings, list_untrimmed(settings))
    assert "assumed to begin together" in apart
    assert damaged == "rec/side/b_cam2.mp4 cannot be read, so b.mp4 lacks the view side"


@pytest.mark.parametrize("offset", [300, -30])
def test_an_offset_beyond_the_recording_is_refused(settings: FolderDataset, offset: int) -> None:
    Path("rec/layout.csv").write_text(f"video,side_offset\na,{offset}")
    with pytest.raises(DatasetError, match=r"a_cam2\.mp4 does not overlap in time with rec/a\.mp4"):
        list_untrimmed(settings)


def test_an_arena_gets_the_region_with_its_id(settings: FolderDataset) -> None:
    header = "id,video,x,y,width,height"
    Path("rec/layout.csv").write_text(f"{header},side_offset\nleft,a.mp4,0,0,16,32,30")
    Path("rec/side/layout.csv").write_text(f"{header}\nleft,a_cam2.mp4,16,0,16,32")
    (second,) = list_untrimmed(settings).second_videos["side"].values()
    assert second.name == "a_cam2.mp4#xywh=16,0,16,32&offset=30.000"


def test_as_many_time_steps_are_not_taken_for_the_same_ones() -> None:
    components = {"a": np.arange(4.0)[:, None]}
    features = StepFeatures({"a": np.arange(5) / 5}, components, Projection.keeping(np.ones(1)))
    np.testing.assert_equal(features.at("a", 0.4 * np.arange(4))[:, 0], [0, 2, np.nan, np.nan])
