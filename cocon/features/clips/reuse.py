"""Keeps the features of videos beside a result, so that a changed table encodes only its new ranges."""

import contextlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from cocon.errors import DatasetError
from cocon.features.clips.table import Features, read_features, write_features


def with_reused(
    path: Path, keys: Mapping[str, str], compute: Callable[[Sequence[str]], Features]
) -> Features:
    """The features of videos; those that the file ``path`` has are not computed, and then it has all.

    Args:
        path: a file of features whose ids are keys; it may be missing or damaged.
        keys: by id, the fingerprint of all that a video's features depend on.
        compute: the features of some ids, in their order.
    """
    tables = []
    with contextlib.suppress(DatasetError):
        tables.append(read_features(path))
    if new := [video for video, key in keys.items() if not (tables and key in tables[0].rows)]:
        tables.append(replace(compute(new), ids=[keys[video] for video in new]))
    rows = [next((t, t.rows[key]) for t in tables if key in t.rows) for key in keys.values()]
    arrays: dict[str, Any] = {
        name: np.array([getattr(table, name)[row] for table, row in rows])
        for name in (*tables[-1].arrays, "windows")
    }
    features = replace(tables[-1], ids=list(keys.values()), **arrays)
    write_features(path, features)
    return replace(features, ids=list(keys))
