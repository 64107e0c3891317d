"""Caches the features of videos in a file, so that after a change of the table only new ones are encoded."""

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
    """Return the features of videos, computing only those that are not cached, and update the cache.

    Args:
        path: the cache, a file of features with keys in place of ids. It may be missing or damaged.
        keys: for each video id, a fingerprint of everything that its features depend on.
        compute: returns the features of the given ids, in their order.
    """
    tables = []
    with contextlib.suppress(DatasetError):
        tables.append(read_features(path))
    cached_keys = tables[0].rows if tables else {}
    new_ids = [video for video, key in keys.items() if key not in cached_keys]
    if new_ids:
        tables.append(replace(compute(new_ids), ids=[keys[video] for video in new_ids]))

    rows = []
    for key in keys.values():
        table = tables[0] if key in cached_keys else tables[-1]
        rows.append((table, table.rows[key]))
    arrays: dict[str, Any] = {
        name: np.array([getattr(table, name)[row] for table, row in rows])
        for name in (*tables[-1].stored_arrays, "windows")
    }
    features = replace(tables[-1], ids=list(keys.values()), **arrays)
    write_features(path, features)
    return replace(features, ids=list(keys))
