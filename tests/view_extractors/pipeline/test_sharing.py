import weakref
from unittest import mock

import numpy as np
import pytest

from cocon.shards import Shard
from cocon.video import Footage, Region, Span
from tests.view_extractors.pipeline.conftest import all_views
from view_extractors.base import Resources
from view_extractors.pipeline import stages
from view_extractors.pipeline.run import extract
from view_extractors.pipeline.sharing import copies, in_turns

REGIONS = {"left": Region(0, 0, 32, 48), "beyond": Region(60, 0, 32, 32), "right": Region(33, 7, 30, 24)}


@pytest.mark.parametrize(("threads", "options"), [(1, {}), (2, {"fps": 10, "skip_unchanged": True})])
def test_regions_are_decoded_once_and_stored_as_if_each_were_a_file(
    tmp_path, moving, write_video, threads, options
):
    def stored(videos, folder, **more):
        outputs = all_views(tmp_path / folder)
        extract(
            videos,
            outputs,
            max_failed_fraction=1,
            batch_size=4,
            resources=Resources(threads),
            **options,
            **more,
        )
        return [Shard(output.path).videos for output in outputs]

    frames = np.array(moving(21, 48, 64))
    both = write_video(tmp_path / "both.mkv", frames, "ffv1", "bgr0")
    files = {
        name: write_video(tmp_path / f"{name}.mkv", frames[:, y : y + h, x : x + w].copy(), "ffv1", "bgr0")
        for name, (x, y, w, h) in REGIONS.items()
        if name != "beyond"
    }
    regions = {name: Footage((both,), region).path for name, region in REGIONS.items()}
    with mock.patch.object(stages, "open_video", wraps=stages.open_video) as opened:
        together = stored(regions, "regions")
    assert opened.call_count == 1
    for ours, theirs in zip(together, stored(files, "files"), strict=True):
        assert "beyond the frame" in ours["beyond"].reason
        for name, row in theirs.items():
            assert (ours[name].status, ours[name].crc32, ours[name].source_width) == (
                "ok",
                row.crc32,
                row.source_width,
            )
    late = stored(regions, "late", spans=dict.fromkeys(regions, Span(5, 6)))[0]
    assert all("no frame can be decoded" in row.reason for row in late.values())


def test_a_frame_is_freed_when_all_regions_have_had_it():
    turns = in_turns(copies((np.zeros(1) for _ in range(9)), 2))
    first = weakref.ref(next(turns))
    assert next(turns) is first()
    next(turns), next(turns)
    assert first() is None
