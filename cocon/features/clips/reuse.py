"""Caches the features of videos in a file, so that after a change of the table only new ones are encoded."""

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
    tables = _cached_tables(path)
    cached_keys = tables[0].rows if tables else {}
    new_ids = [video for video, key in keys.items() if key not in cached_keys]
    if new_ids:
        tables.append(replace(compute(new_ids), ids=[keys[video] for video in new_ids]))
    features = _gather(tables, list(keys.values()))
    write_features(path, features)
    return replace(features, ids=list(keys))


def add_to_cache(path: Path, keys: Mapping[str, str], features: Features) -> None:
    """Store features for a later :func:`with_reused` with this cache and these ``keys``.

    ``features`` may be those of only some of the videos. The others keep what the cache has of them.
    """
    tables = _cached_tables(path)
    tables.append(replace(features, ids=[keys[video] for video in features.ids]))
    known_keys = [key for key in keys.values() if any(key in table.rows for table in tables)]
    write_features(path, _gather(tables, known_keys))


def _cached_tables(path: Path) -> list[Features]:
    """Return a list with the cache's table; it is empty if the file is missing or damaged."""
    try:
        return [read_features(path)]
    except DatasetError:
        return []


def _gather(tables: Sequence[Features], keys: list[str]) -> Features:
    """Return the row of each key from the last table that has it."""
    table_of = {key: table for table in tables for key in table.ids}
    rows = [(table_of[key], table_of[key].rows[key]) for key in keys]
    arrays: dict[str, Any] = {
        name: np.array([getattr(table, name)[row] for table, row in rows])
        for name in (*tables[-1].stored_arrays, "windows")
    }
    return replace(tables[-1], ids=keys, **arrays)
