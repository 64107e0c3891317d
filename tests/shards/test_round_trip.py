"""Whatever is written is read back: every lossless codec, with and without timestamps."""

import os
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays

from cocon.cli import main
from cocon.datasets.manifest import glance
from cocon.errors import ShardError
from cocon.shards import Shard, ShardWriter
from cocon.shards.codecs import encode_as
from cocon.shards.format import FileState

HALF = st.floats(width=16, allow_nan=False, allow_infinity=False)
VIEW = {"embedding": "some_model", "keypoints": "pose", "delta": "mask"}
FRAME = {
    "embedding": arrays(np.float16, 5, elements=HALF),
    "keypoints": arrays(np.float16, st.tuples(st.integers(0, 2), st.just(17), st.just(3)), elements=HALF),
    "delta": arrays(np.uint8, (2, 3, 1)),
}
Videos = dict[str, tuple[list[np.ndarray], list[float] | None]]


@st.composite
def shards(draw: st.DrawFn) -> tuple[str, Videos]:
    codec, videos = draw(st.sampled_from(list(VIEW))), {}
    for name in draw(
        st.lists(st.text(st.characters(codec="utf-8", min_codepoint=1), min_size=1), max_size=4)
    ):
        frames = draw(st.lists(FRAME[codec], max_size=4))
        times = st.lists(st.floats(0, 1e6), min_size=len(frames) + 1, max_size=len(frames) + 1).map(sorted)
        videos[name] = frames, draw(st.none() | times)
    return codec, videos


def write(path: Path, codec: Any, videos: Videos) -> list[str]:
    """Returns the videos that could not be taken from an earlier shard."""
    options: Any = {"parameters": {}, "sources": dict.fromkeys(videos, FileState(1, 1))}
    with ShardWriter(path, view=VIEW[codec], video_ids=list(videos), codec=codec, **options) as writer:
        pending = writer.pending
        for name in pending:
            frames, times = videos[name]
            if not frames:
                writer.skip(name, "empty")
                continue
            with writer.video(name) as spool:
                for frame in frames:
                    spool.append(encode_as("delta", frame, 0) if codec == "delta" else frame)
                known: Any = {"times": times[:-1], "end": times[-1]} if times else {}
                spool.commit(height=2, width=3, source_height=4, source_width=6, fps=8, **known)
        writer.finish(1.0)
    return pending


@settings(suppress_health_check=HealthCheck)
@given(shards())
def test_frames_and_times_come_back_also_when_they_are_taken_over(drawn: tuple[str, Videos]) -> None:
    codec, videos = drawn
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "0.h5")
        write(path, codec, videos)
        first = path.read_bytes()
        assert write(path, codec, videos) == [name for name, (frames, _) in videos.items() if not frames]
        assert path.read_bytes() == first
        shard = Shard(path)
        assert list(shard.videos) == list(videos)
        read: Any = {"embedding": shard.embeddings, "keypoints": shard.keypoints, "delta": shard.read}[codec]
        for name, (frames, times) in videos.items():
            assert shard.videos[name].frames == len(frames)
            if frames:
                backwards = read(name, range(len(frames))[::-1])
                assert [frame.tolist() for frame in backwards] == [frame.tolist() for frame in frames[::-1]]
                assert shard.times(name).tolist() == (times or [n / 8 for n in range(len(frames) + 1)])


@pytest.mark.parametrize(
    ("frames", "times", "sentence"),
    [
        ([[1.0], [1.0, 2.0]], None, "of one length"),
        ([[1e6]], None, "finite in float16"),
        ([[1.0]], [2.0, 1.0], "in order"),
        ([[1.0]], [0.0, 1.0, 2.0], "1 frames and 2 times"),
    ],
)
def test_what_could_not_be_read_back_is_refused(
    tmp_path: Path, frames: Any, times: Any, sentence: str
) -> None:
    with pytest.raises(ValueError, match=sentence):
        write(tmp_path / "0.h5", "embedding", {"a": (frames, times)})


def test_embeddings_are_listed_and_not_drawn(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write(tmp_path / "0.h5", "embedding", {"a": ([np.ones(3)], None)})
    with pytest.raises(ShardError, match="has embeddings and no images"):
        Shard(tmp_path / "0.h5").read("a", [0])
    assert main(["shards", "show", str(tmp_path), "--status"]) == 0
    assert "some_model" in capsys.readouterr().out
    assert main(["shards", "show", str(tmp_path)]) == 2


def test_a_folder_of_pictures_changes_with_any_of_them(tmp_path: Path) -> None:
    for number in range(12):
        (tmp_path / f"{number:03d}.jpg").write_bytes(b"12345")
    before, facts = FileState.of(tmp_path), glance(tmp_path)
    assert (before.size, before.modified) == (60, facts.modified)
    assert facts.size == 60
    os.utime(tmp_path / "004.jpg", ns=(0, before.modified + 10**10))
    assert not FileState.of(tmp_path).same_state(before)
