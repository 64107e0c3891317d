"""Embeddings of videos in memory and on disk."""

import io
import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

import h5py
import numpy as np

from cocon.errors import ConfigError
from cocon.files import atomic_path, write_csv
from cocon.shards import ShardSet

FORMAT = "cocon-embeddings"
MULTI_VIEW = "multi_view"
SUFFIXES = (".h5", ".npz", ".csv")


class VideoStatus(NamedTuple):
    """A video's status, which is ok, repaired or skipped, and the reason if it is not ok."""

    status: str
    reason: str


def video_status(shards: Mapping[str, ShardSet], video: str) -> VideoStatus:
    """Return a video's worst status in any view."""
    if lacking := [view for view, view_shards in shards.items() if video not in view_shards.videos]:
        return VideoStatus("skipped", f"it is in no shard of {lacking[0]}")
    infos = [view_shards.videos[video] for view_shards in shards.values()]
    worst = next((info for info in infos if not info.usable), None)
    worst = worst or next((info for info in infos if info.status != "ok"), infos[0])
    return VideoStatus(worst.status, worst.reason)


@dataclass(frozen=True)
class Embeddings:
    """One row per video, or per window of a video.

    Attributes:
        ids: the video id of each of the n rows.
        start: when each row begins in its video, float64 (n,), in seconds.
        end: when each row ends, in seconds.
        views: L2-normalised embeddings by view, float32 (n, D).
        videos: status by id of every input video, including those without a row.
    """

    ids: list[str]
    start: np.ndarray
    end: np.ndarray
    views: dict[str, np.ndarray]
    videos: dict[str, VideoStatus]

    @property
    def multi_view(self) -> np.ndarray:
        """The views side by side, (n, sum of D): dot products are sums of the views' cosines."""
        return np.concatenate(list(self.views.values()), axis=1)

    @property
    def skipped(self) -> dict[str, str]:
        """The reason why each skipped video has no row, by id."""
        return {
            video: outcome.reason for video, outcome in self.videos.items() if outcome.status == "skipped"
        }


def check_output(path: Path) -> None:
    """Refuse an output file that cannot be written.

    Raises:
        ConfigError: its suffix is no known format.
    """
    if path.suffix not in SUFFIXES:
        raise ConfigError(f"--output {path}: the suffix is not a known format", f"use {', '.join(SUFFIXES)}")


def write_embeddings(
    path: Path, embeddings: Embeddings, metadata: Mapping[str, Any], paths: Sequence[Path] = ()
) -> None:
    """Write HDF5, NumPy's npz or CSV, by the suffix, atomically.

    HDF5 and npz have the same arrays: ``ids``, ``start``, ``end``, one per view, ``multi_view`` if there is
    more than one, and for all videos that were given ``video_ids``, ``video_status``, ``video_reason``. CSV
    has a line per row, with the views' columns side by side.

    Args:
        path: final name, see :func:`check_output`.
        embeddings: what to write.
        metadata: the encoder, JSON-like; the array ``encoder`` of HDF5 and npz holds it.
        paths: the files of all videos; the array ``video_paths`` holds them, absolute.
    """
    if path.suffix == ".csv":
        write_table_of_embeddings(path, [embeddings])
        return
    arrays = _arrays(embeddings) | {"encoder": np.array(json.dumps(metadata, sort_keys=True))}
    if paths:
        arrays["video_paths"] = np.array(list(map(os.path.abspath, paths)), np.str_)
    if path.suffix == ".npz":
        with atomic_path(path) as temporary:
            np.savez(temporary, allow_pickle=False, **arrays)
        return
    memory = io.BytesIO()  # on a full disk HDF5 fails again when the file is closed, and may crash
    with h5py.File(memory, "w") as file:
        file.attrs["format"] = FORMAT
        for name, array in arrays.items():
            is_text = array.dtype.kind == "U"
            file[name] = np.char.encode(array, "utf-8", "surrogateescape") if is_text else array
    with atomic_path(path) as temporary:
        temporary.write_bytes(memory.getbuffer())


def _arrays(embeddings: Embeddings) -> dict[str, np.ndarray]:
    """Return the named arrays that the HDF5 and npz formats share."""
    arrays = {"ids": np.array(embeddings.ids, np.str_), "start": embeddings.start, "end": embeddings.end}
    arrays |= embeddings.views
    if len(embeddings.views) > 1:
        arrays[MULTI_VIEW] = embeddings.multi_view
    statuses = list(embeddings.videos.values())
    return arrays | {
        "video_ids": np.array(list(embeddings.videos), np.str_),
        "video_status": np.array([outcome.status for outcome in statuses], np.str_),
        "video_reason": np.array([outcome.reason for outcome in statuses], np.str_),
    }


def write_table_of_embeddings(path: Path, parts: Iterable[Embeddings]) -> None:
    """Write the CSV of :func:`write_embeddings`, holding one part at a time. The first gives the columns."""
    parts = iter(parts)
    first = next(parts)
    columns = [f"{view}_{i}" for view, x_ND in first.views.items() for i in range(x_ND.shape[1])]
    rows = (row for part in chain([first], parts) for row in _rows(part, columns))
    # Programs read this file, and many would take a byte order mark for a part of the first title.
    write_csv(path, rows, ["id", "start", "end", "status", "reason", *columns], byte_order_mark=False)


def _rows(embeddings: Embeddings, columns: Sequence[str]) -> Iterator[dict[str, Any]]:
    for video, start, end, vector in zip(
        embeddings.ids, embeddings.start, embeddings.end, embeddings.multi_view, strict=True
    ):
        yield {
            "id": video,
            "start": f"{start:.9g}",
            "end": f"{end:.9g}",
            **embeddings.videos[video]._asdict(),
            # nine digits give back the same float32
            **{column: float(f"{value:.9g}") for column, value in zip(columns, vector, strict=True)},
        }
