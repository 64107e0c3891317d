"""Caches the features of videos in a file, so that after a change of the table only new ones are encoded."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from cocon.errors import DatasetError
from cocon.features.clips.rows import Rows, rows_from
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
    write_features(path, gathered(tables, list(keys.values())))
    # The gathered rows may lie in the former cache, which is gone now.
    return replace(read_features(path), ids=list(keys))


def add_to_cache(path: Path, keys: Mapping[str, str], features: Features) -> None:
    """Store features for a later :func:`with_reused` with this cache and these ``keys``.

    ``features`` may be those of only some of the videos. The others keep what the cache has of them.
    """
    tables = _cached_tables(path)
    tables.append(replace(features, ids=[keys[video] for video in features.ids]))
    known_keys = [key for key in keys.values() if any(key in table.rows for table in tables)]
    write_features(path, gathered(tables, known_keys))


def _cached_tables(path: Path) -> list[Features]:
    """Return a list with the cache's table; it is empty if the file is missing or damaged."""
    try:
        return [read_features(path)]
    except DatasetError:
        return []


def gathered(tables: Sequence[Features], ids: list[str]) -> Features:
    """Return the row of each id from the last table that has it. Large arrays are not copied."""
    table_numbers = {video: number for number, table in enumerate(tables) for video in table.ids}
    sources_N = np.array([table_numbers[video] for video in ids], int)
    places_N = np.array([tables[table_numbers[video]].rows[video] for video in ids], int)

    def array(name: str) -> Rows:
        width = getattr(tables[-1], name).shape[1]

        def read(rows_R: np.ndarray) -> np.ndarray:
            x_RD = np.empty((len(rows_R), width), np.float32)
            for source in np.unique(sources_N[rows_R]):
                is_from_source_R = sources_N[rows_R] == source
                x_RD[is_from_source_R] = getattr(tables[source], name)[places_N[rows_R[is_from_source_R]]]
            return x_RD

        return rows_from(read, (len(ids), width))

    arrays: dict[str, Any] = {name: array(name) for name in tables[-1].stored_arrays}
    windows = [tables[source].windows[place] for source, place in zip(sources_N, places_N, strict=True)]
    return replace(tables[-1], ids=ids, windows=np.array(windows), **arrays)
