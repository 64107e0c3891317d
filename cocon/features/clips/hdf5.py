"""Reads and writes the matrices of an HDF5 file in blocks, so that no file must fit into the memory.

Axes: N videos, R of them that are asked for, D features.
"""

import io
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import h5py
import numpy as np

from cocon.errors import DatasetError
from cocon.features.clips.rows import Rows, blocks_of, rows_from
from cocon.files.checked import reading


class _FileWithLateErrors(io.FileIO):
    """A file that keeps the first error of writing to itself, since HDF5 crashes when the disk is full."""

    error: OSError | None = None

    def write(self, content: Any, /) -> int:
        remaining = memoryview(content).cast("B")
        size = len(remaining)
        while remaining and not self.error:
            try:
                remaining = remaining[super().write(remaining) :]
            except OSError as error:
                self.error = error
        return size

    def truncate(self, size: int | None = None, /) -> int:
        try:
            return super().truncate(size)
        except OSError as error:
            self.error = self.error or error
            return 0


@contextmanager
def new_file(path: Path, user_block: int) -> Iterator[h5py.File]:
    """Yield a new HDF5 file that begins with ``user_block`` free bytes.

    Raises:
        OSError: writing has failed. It is raised after HDF5 has closed the file.
    """
    with _FileWithLateErrors(path, "w+") as handle, h5py.File(handle, "w", userblock_size=user_block) as file:
        yield file
    if handle.error:
        raise handle.error


def write_rows(file: h5py.File, name: str, x_ND: Rows) -> None:
    """Add a matrix to a file, as float32."""
    dataset = file.create_dataset(name, x_ND.shape, np.float32)
    if dataset.size:
        for block in blocks_of(len(x_ND)):
            dataset[block] = np.asarray(x_ND[block], np.float32)


def stored_rows(path: Path, dataset: h5py.Dataset, header: bytes) -> Rows:
    """Return a matrix that :func:`write_rows` wrote. A large one stays in the file, and is read on demand.

    The file is not kept open, so that it can be replaced on any system. Reading rows then raises a
    DatasetError.

    Args:
        path: the file.
        dataset: the matrix in it, (N, D).
        header: the first bytes of the file, which differ in a file with another content.
    """
    if not dataset.size:
        return np.empty(dataset.shape, np.float32)
    path = path.absolute()
    offset = dataset.id.get_offset()
    width = dataset.shape[1]
    dtype = dataset.dtype
    hint = "wait until nothing else writes it, and run the command again"

    def read(rows_R: np.ndarray) -> np.ndarray:
        # HDF5's own selection of scattered rows is several times slower.
        x_RD = np.empty((len(rows_R), width), dtype)
        checked = reading(path, "file of features", DatasetError, missing=hint, damaged=hint)
        with checked, path.open("rb", buffering=0) as handle:
            if handle.read(len(header)) != header:
                raise DatasetError(f"{path} has changed while it was being read", hint)
            for row, x_D in zip(rows_R.tolist(), x_RD, strict=True):
                handle.seek(offset + row * x_D.nbytes)
                if handle.readinto(x_D.data) != x_D.nbytes:
                    raise ValueError("it ends too early")
        return x_RD

    return rows_from(read, dataset.shape)
