import numpy as np
import pytest

from cocon.datasets.manifest import Video
from cocon.datasets.own.untrimmed.chunks import chunks_of
from cocon.inference.views.extraction import _in_batches
from cocon.inference.views.kept_chunks import EncodedChunk, KeptChunks, resumed_chunks
from cocon.video import Span


@pytest.mark.parametrize("keep", [False, True])
def test_the_regions_of_a_chunk_are_computed_together_and_given_in_order(tmp_path, keep):
    paths = {"left": "a.mp4#xywh=0,0,9,9", "b": "b.mp4", "right": "a.mp4#xywh=9,0,9,9"}
    chunks = [chunks_of(Video(name, path, "", "", {}), Span(0, 96)) for name, path in paths.items()]
    batches = []

    def compute(wanted, at_once):
        batches.extend(" ".join(chunk.id for chunk in batch) for batch in _in_batches(wanted, 1))
        return (EncodedChunk({"times": np.zeros(1)}, chunk.id) for chunk in wanted)

    found = resumed_chunks(chunks, compute, KeptChunks(tmp_path, "job") if keep else None)
    assert [each.reason for each in found] == [chunk.id for own in chunks for chunk in own]
    assert batches == ["left@0-48 right@0-48", "left@48-end right@48-end", "b@0-48", "b@48-end"]
