from collections.abc import Sequence
from pathlib import Path

import numpy as np

from cocon.features.clips.reuse import with_reused
from cocon.features.clips.table import Features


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
