"""Files, archives and settings of small data sets, and what a user is told about them."""

import contextlib
import csv
import io
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest

from cocon.config.schema import AnyDataset, FolderDataset
from cocon.errors import DatasetError

KINETICS_HEADER = "label,youtube_id,time_start,time_end,split\n"


def put(path: Path, content: str | bytes = b"") -> Path:
    """Write a file, with the folders that lead to it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode(errors="surrogateescape") if isinstance(content, str) else content)
    return path


def film(
    path: Path,
    seed: str,
    codec: str = "mp4v",
    *,
    room: int | None = None,
    frames: int = 12,
    later_seed: str = "",
) -> Path:
    """Write a video at 10 frames/s in which a square wanders, as it does in no video of another seed.

    All videos without a ``room`` have the background of one fixed camera. A ``later_seed`` takes over after
    four seconds.
    """
    random = np.random.default_rng(room or 0)
    colours = random.integers(30, 225, 3) + random.integers(-30, 30, (6, 6, 3))
    background = cv2.resize(colours.clip(0, 255).astype(np.uint8), (48, 48))
    path.parent.mkdir(parents=True, exist_ok=True)
    writer = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*codec), 10, (48, 48))
    ways = [
        np.random.default_rng(list(text.encode())).integers(0, 40, (frames, 2))
        for text in (seed, later_seed or seed)
    ]
    for x, y in (*ways[0][:40], *ways[1][40:]):
        frame = background.copy()
        frame[y : y + 8, x : x + 8] = 255
        writer.write(frame)
    writer.release()
    return path


def rows_in(path: Path) -> list[dict[str, str]]:
    with path.open() as handle:
        return list(csv.DictReader(handle))


def zipped(files: dict[str, bytes], compression: int = zipfile.ZIP_STORED) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", compression) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return buffer.getvalue()


def tarred(files: dict[str, bytes], mode: str = "w:gz") -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode=mode) as tar:
        for name, content in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(content)
            tar.addfile(info, io.BytesIO(content))
    return buffer.getvalue()


def section(kind: str, **keys: object) -> Any:
    return AnyDataset.model_validate({"kind": kind, "recipe": "r", "shards": 1} | keys).root


def public(kind: str, folder: Path) -> Any:
    return section(kind, videos=folder / "videos", lists=folder / "lists")


def dataset(folder: Path, table: str, **keys: object) -> FolderDataset:
    """One's own videos, with a table of this text."""
    return section("folder", videos=folder, table=put(folder / "table.csv", table), **keys)


@contextlib.contextmanager
def refusal(*parts: str, hint: str = "") -> Iterator[None]:
    """Expect a :class:`DatasetError` with these parts in its message, and a hint that has ``hint`` in it."""
    with pytest.raises(DatasetError) as error:
        yield
    assert all(part in error.value.message for part in parts), error.value
    assert error.value.hint, error.value
    assert hint in error.value.hint, error.value
