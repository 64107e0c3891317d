import numpy as np
import pytest

from cocon.datasets.chunks import chunks_of
from cocon.datasets.manifest import Video
from cocon.inference.archive.inputs import Inputs
from cocon.inference.views.extraction import _in_batches, _short_ones_joined
from cocon.inference.views.kept_chunks import EncodedChunk, KeptChunks, reasons_of, resumed_chunks
from cocon.video import Span


@pytest.mark.parametrize("keep", [False, True])
def test_the_regions_of_a_chunk_are_computed_together_and_given_in_order(tmp_path, keep):
    paths = {"left": "a.mp4#xywh=0,0,9,9", "b": "b.mp4", "right": "a.mp4#xywh=9,0,9,9"}
    chunks = [chunks_of(Video(name, path, "", "", {}), Span(0, 96)) for name, path in paths.items()]
    batches = []

    def compute(wanted, at_once):
        batches.extend(" ".join(chunk.id for chunk in batch) for batch in _in_batches(wanted, 1))
        return (EncodedChunk({"times": np.zeros(1)}, chunk.id) for chunk in wanted)

    found = resumed_chunks(chunks, compute, KeptChunks(tmp_path, Inputs(tmp_path)) if keep else None)
    assert [each.reason for each in found] == [chunk.id for own in chunks for chunk in own]
    assert batches == ["left@0-48 right@0-48", "left@48-end right@48-end", "b@0-48", "b@48-end"]


@pytest.mark.parametrize(
    ("chunks", "replicas", "sizes"),
    [
        ([3, 2, 2], 2, [3, 2, 1, 1]),
        ([3, 2, 2], 3, [1, 1, 1, 1, 1, 1, 1]),
        ([5, 1, 6], 2, [1] * 12),
        ([3], 2, [1, 1, 1]),
    ],
)
def test_a_short_recording_stays_with_one_replica_while_the_others_have_work(chunks, replicas, sizes):
    videos = [Video(str(number), f"{number}.mp4", "", "", {}) for number in range(len(chunks))]
    every = [
        chunk
        for video, own in zip(videos, chunks, strict=True)
        for chunk in chunks_of(video, Span(0, 48 * own))
    ]
    batches = _short_ones_joined([[chunk] for chunk in every], replicas)
    assert list(map(len, batches)) == sizes
    assert [chunk for batch in batches for chunk in batch] == every


def test_a_fault_that_may_pass_is_named_after_any_number_of_others() -> None:
    chunks = chunks_of(Video("a", "a.mp4", "", "", {}), Span(0, 240))
    reason = reasons_of(chunks, ["one", "two", "three", "four", "file is missing"])
    assert reason == "from 0 s: one; from 48 s: two; from 96 s: three; from 192 s: file is missing"
