import tracemalloc
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pytest

from cocon.features.clips.reuse import with_reused
from cocon.features.clips.table import Features, read_features, write_features


def test_only_videos_with_a_new_key_are_computed(tmp_path: Path) -> None:
    computed: list[str] = []

    def compute(ids: Sequence[str]) -> Features:
        computed.extend(ids)
        return Features.of_vectors(
            ids, np.array([[ord(video), len(computed)] for video in ids]), "xclip", "cmc"
        )

    (tmp_path / "kept.h5").write_text("damaged")
    with_reused(tmp_path / "kept.h5", {"a": "1", "b": "2"}, compute)
    features = with_reused(tmp_path / "kept.h5", {"c": "3", "a": "1", "b": "other frames"}, compute)
    assert computed == ["a", "b", "c", "b"]
    assert (features.ids, features.vectors(features.ids).tolist()) == (
        ["c", "a", "b"],
        [[99, 4], [97, 2], [98, 4]],
    )


def test_a_large_cache_is_updated_without_a_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cocon.features.clips.rows.MAX_HELD_BYTES", 0)
    x_ND = np.random.default_rng(0).random((3000, 2000), np.float32)

    def compute(ids: Sequence[str]) -> Features:
        return Features.of_vectors(ids, x_ND[list(map(int, ids))], "xclip", "cmc")

    keys = {str(row): f"key {row}" for row in range(len(x_ND))}
    cached_keys = {video: key for video, key in keys.items() if int(video) % 10}
    with_reused(tmp_path / "kept.h5", cached_keys, compute)
    tracemalloc.start()
    try:
        write_features(tmp_path / "all.h5", with_reused(tmp_path / "kept.h5", keys, compute))
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < x_ND.nbytes / 2
    np.testing.assert_array_equal(read_features(tmp_path / "all.h5").vectors(list(keys)), x_ND)
