"""The codecs alone: what comes back, and what damaged bytes do."""

from pathlib import Path

import numpy as np
import pytest

from cocon.shards import Shard, codecs
from cocon.shards.codecs import decode, decode_into, encode_as, render_heatmaps
from tests.shards.written import recorded

rng = np.random.default_rng(0)


@pytest.mark.parametrize("size", [(1, 1), (1, 9), (9, 1), (2, 3), (16, 16), (17, 33), (150, 267)])
@pytest.mark.parametrize("channels", [1, 2, 3, 17])
def test_delta_is_lossless(size: tuple[int, int], channels: int) -> None:
    noise = rng.integers(0, 256, (*size, channels), np.uint8)
    for picture in (noise, np.sort(noise, axis=0), np.zeros_like(noise)):
        np.testing.assert_array_equal(decode(encode_as("delta", picture, 0), channels), picture)


@pytest.mark.parametrize("shape", [(1, 1, 1, 1), (3, 17, 33, 2)])
def test_delta_of_a_prediction_is_lossless_too(
    shape: tuple[int, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(codecs, "_packing", codecs._packing)  # restored afterwards
    monkeypatch.delattr(codecs, "compiled")
    codecs.pack_lightly()
    clip, read = rng.integers(0, 256, shape, np.uint8), np.empty(shape, np.uint8)
    with codecs.without_numba():
        decode_into([encode_as("delta", picture, 0) for picture in clip], read)
    np.testing.assert_array_equal(read, clip)


def test_delta_packs_what_is_smooth() -> None:
    ramp = np.linspace(100, 156, 200).astype(np.uint8)[None, :, None].repeat(150, 0).repeat(2, 2)
    assert len(encode_as("delta", ramp, 0)) < ramp.size / 50


@pytest.fixture(params=["dct", "jpeg", "delta"])
def frames(request: pytest.FixtureRequest, tmp_path: Path) -> list[bytes]:
    """Two of 24 x 40 px, and one of another size."""
    shard = Shard(recorded("dct", tmp_path / "0.h5"))
    old = [*shard.stored("squares", [0, 1]), *shard.stored("16x16", [0])]
    return old if request.param == "dct" else [encode_as(request.param, decode(data, 3), 90) for data in old]


def test_a_clip_is_its_frames_and_has_one_size(frames: list[bytes]) -> None:
    clip = np.empty((2, 24, 40, 3), np.uint8)
    decode_into([], clip[:0])
    decode_into(frames[:2], clip)
    np.testing.assert_array_equal(clip, [decode(data, 3) for data in frames[:2]])
    for shape in [(1, 40, 24, 3), (1, 24, 41, 3), (1, 12, 40, 3)]:
        with pytest.raises(ValueError, match="size"):
            decode_into(frames[:1], np.empty(shape, np.uint8))
    with pytest.raises(ValueError, match="size"):
        decode_into(frames[1:], clip)


def test_damaged_bytes_give_an_error_or_a_picture(frames: list[bytes]) -> None:
    """Whatever the bytes, nothing is read or written beyond the frame: the guard around it stays."""
    guarded = np.full((3, 24, 40, 3), 77, np.uint8)
    errors = 0
    for _ in range(3000):
        data = bytearray(frames[0])
        for position in rng.integers(0, len(data), rng.integers(1, 4)):
            data[position] = rng.integers(256)
        cut = bytes(data[: rng.integers(len(data))]) if rng.random() < 0.3 else bytes(data)
        try:
            decode_into([cut], guarded[1:2])
        except ValueError:
            errors += 1
    assert (guarded[[0, 2]] == 77).all()
    assert errors > 500


def test_what_is_no_picture_is_refused() -> None:
    with pytest.raises(ValueError, match="expected uint8"):
        encode_as("delta", np.zeros((4, 4, 3), np.float32), 90)
    for data in (b"", b"\xff", b"D", b"Dxx", b"hello world", b"\xff\xd8\xff"):
        with pytest.raises(ValueError, match="not a"):
            decode(data, 3)


def test_heatmaps_follow_the_specification() -> None:
    """The formula of docs/outputs.md: several persons, keypoints beyond the border, nobody."""
    counts, height, width, sigma = [2, 0, 1, 3], 9, 13, 1.3
    persons = rng.uniform((-0.3, -0.3, -0.2), (1.3, 1.3, 1.2), (sum(counts), 17, 3)).astype(np.float32)
    expected = np.zeros((len(counts), height, width, 17))
    for frame, person in zip(np.repeat(range(len(counts)), counts), persons.astype(float), strict=True):
        for row, column, joint in np.ndindex(height, width, 17):
            x, y, score = person[joint]
            d2 = (column + 0.5 - x * width) ** 2 + (row + 0.5 - y * height) ** 2
            value = 255 * min(max(score, 0), 1) * np.exp(-d2 / (2 * sigma**2))
            expected[frame, row, column, joint] = max(expected[frame, row, column, joint], value)
    np.testing.assert_allclose(render_heatmaps(persons, counts, height, width, sigma), expected, atol=0.51)
    assert not render_heatmaps(persons[:0], [0], height, width, sigma).any()


def test_heatmaps_without_numba_are_the_same() -> None:
    counts = [2, 0, 1, 3]
    persons = np.random.default_rng(0).uniform(-0.3, 1.3, (sum(counts), 17, 3)).astype(np.float32)
    persons[0, range(3), range(3)], persons[3, range(3), range(3)] = np.nan, np.inf
    expected_THWJ = render_heatmaps(persons, counts, 24, 32, 1.3)
    with codecs.without_numba():
        np.testing.assert_array_equal(render_heatmaps(persons, counts, 24, 32, 1.3), expected_THWJ)
