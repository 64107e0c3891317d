"""Features of all videos from one frozen encoder, and the file that feature-based protocols read."""

import hashlib
import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import IO, Any, Self

import h5py
import numpy as np

from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import read_manifest
from cocon.errors import DatasetError
from cocon.files import atomic_path
from cocon.files.checked import check_finite, reading
from cocon.registry.views import view_named

ARRAYS = ("encoder", "encoder_max", "context")
_BLOCK = 512  # bytes, the smallest user block of HDF5
_MAGIC = b"cocon features, sha256 of what follows these 512 bytes: "
_HDF5 = b"\x89HDF\r\n\x1a\n"
_DIVERGED = "the pretraining diverged: look at its loss, and lower the learning rate"


@dataclass(frozen=True)
class Features:
    """Features of n videos, each (n, D) float32, averaged over the windows of a video.

    ``encoder`` and ``encoder_max`` are mean and maximum of z over blocks and locations; ``context`` is
    the spatial mean of the aggregator's last state over all blocks. ``windows`` (n,) counts windows.
    With ``clip.pooling: temporal``, ``temporal`` (n, 2 D) has the deviation and the trend of z over blocks.
    The skeleton and pretrained models have one array, ``encoder``; the other two are (n, 0).
    ``settings`` records how they were computed.
    """

    ids: list[str]
    encoder: np.ndarray
    encoder_max: np.ndarray
    context: np.ndarray
    windows: np.ndarray
    view: str
    pretraining: str
    settings: Mapping[str, Any] = field(default_factory=dict)
    temporal: np.ndarray | None = None

    @classmethod
    def of_vectors(
        cls, ids: Sequence[str], x_ND: np.ndarray, view: str, pretraining: str, pooling: str = "plain"
    ) -> Self:
        """The inverse of :meth:`vectors`, with one window a video; ``pooling`` is that of the clip."""
        size, temporal = x_ND.shape[1], view_named(view).is_encoded and pooling == "temporal"
        if view_named(view).is_encoded:
            size //= len(ARRAYS) + 2 * temporal
        mean_ND, max_ND, context_ND, rest_NE = np.hsplit(x_ND, [size, 2 * size, 3 * size])
        arrays = mean_ND, max_ND, context_ND, np.ones(len(ids), int)
        return cls(list(ids), *arrays, view, pretraining, temporal=rest_NE if temporal else None)

    @property
    def arrays(self) -> tuple[str, ...]:
        """The names of the arrays that it has."""
        return ARRAYS if self.temporal is None else (*ARRAYS, "temporal")

    @cached_property
    def rows(self) -> dict[str, int]:
        """Row of each video by its id; a video without features is absent."""
        return {video: row for row, video in enumerate(self.ids)}

    def select(self, name: str, ids: Sequence[str]) -> np.ndarray:
        """The rows of the array called ``name`` for ``ids``, (len(ids), D).

        Raises:
            DatasetError: A feature is not a finite number.
        """
        values = np.asarray(getattr(self, name)[[self.rows[video] for video in ids]])
        check_finite(f"the {self.pretraining} features of the view {self.view}", ids, values, _DIVERGED)
        return values

    def vectors(self, ids: Sequence[str]) -> np.ndarray:
        """The arrays side by side for ``ids``, (len(ids), sum of their D); errors as of :meth:`select`."""
        return np.hstack([self.select(name, ids) for name in self.arrays])


def write_features(path: Path, features: Features) -> None:
    """Write ``features`` as HDF5, atomically.

    The file begins with a user block of 512 bytes, which HDF5 skips: a line with the sha256 of everything
    after it. The HDF5 part is built in memory, so that a full disk raises an error in Python, not within
    HDF5.
    """
    with h5py.File(path.name, "w", driver="core", backing_store=False) as file:
        ids = [video.encode("utf-8", "surrogateescape") for video in features.ids]
        file["ids"] = np.array(ids, dtype=np.bytes_)
        for name in features.arrays:
            file[name] = np.asarray(getattr(features, name), dtype=np.float32)
        file["windows"] = np.asarray(features.windows, dtype=np.int32)
        file.attrs["view"] = features.view
        file.attrs["pretraining"] = features.pretraining
        file.attrs["settings"] = json.dumps(features.settings)
        file.flush()
        image: bytes = file.id.get_file_image()
    with atomic_path(path) as temporary, temporary.open("wb") as handle:
        handle.write(_user_block(hashlib.sha256(image).hexdigest()))
        handle.write(image)


def read_features(path: Path) -> Features:
    """Read what `write_features` wrote; the checksum is compared if the file has one.

    Raises:
        DatasetError: The file is missing, damaged, or no file of features.
    """
    again = "give a file of features; if this is one, delete it and run `cocon features` again"
    with reading(path, "file of features", DatasetError, missing="run `cocon features` first", damaged=again):
        with Path(path).open("rb") as handle:
            _check_sum(handle)
        with h5py.File(path, "r", locking=False) as file:  # some network file systems have no locks
            return Features(
                ids=[video.decode("utf-8", "surrogateescape") for video in file["ids"][()]],
                **{name: file[name][()] for name in (*ARRAYS, "windows")},
                view=file.attrs["view"],
                pretraining=file.attrs["pretraining"],
                settings=json.loads(file.attrs["settings"]),
                temporal=file["temporal"][()] if "temporal" in file else None,
            )


def read_views(
    files: Mapping[str, Path], manifest: Path, split: str, *, need_test: bool = True
) -> tuple[dict[str, Features], Split]:
    """The features of one pretraining by view, and the split that they are evaluated on.

    Raises:
        DatasetError: A file is missing, or of another view, pretraining or manifest than it should be.
    """
    tables = {view: read_features(path) for view, path in files.items()}
    for view, table in tables.items():
        check_view(view, table.view)
    names = {table.pretraining for table in tables.values()}
    if len(names) > 1:
        raise DatasetError(
            f"the views come from different pretrainings: {', '.join(sorted(names))}",
            "give features of the same encoders",
        )
    by_file = {files[view]: table for view, table in tables.items()}
    return tables, split_for(by_file, manifest, split, need_test=need_test)


def check_view(given: str, found: str) -> None:
    """Refuse a file that was ``given`` for one view and holds another, with a DatasetError."""
    if given != found:
        raise DatasetError(
            f"the file given for the view {given} holds the view {found}",
            "correct the paths, which are given per view",
        )


def split_for(tables: Mapping[Path, Features], manifest: Path, name: str, *, need_test: bool = True) -> Split:
    """The labelled videos of a split; features of videos that the manifest does not list are refused."""
    videos = read_manifest(manifest)
    ids = {video.id for video in videos}
    for path, table in tables.items():
        if strange := [video for video in table.ids if video not in ids]:
            raise DatasetError(
                f"{path} has features of {len(strange)} videos that are not in the manifest, "
                f"for example '{strange[0]}'",
                "pass the manifest that they were computed with, or run `cocon features` again",
            )
    return labelled_split(videos, name, need_test=need_test)


def _user_block(digest: str) -> bytes:
    return (_MAGIC + digest.encode() + b"\n").ljust(_BLOCK, b"\0")


def _check_sum(handle: IO[bytes]) -> None:
    """Compare the checksum in the user block with the rest of the file; a file without one is HDF5."""
    block = handle.read(_BLOCK)
    if block.startswith(_MAGIC):
        found = hashlib.file_digest(handle, "sha256").hexdigest()  # type: ignore[arg-type]
        if block != _user_block(found):
            raise ValueError("its checksum is wrong")
    elif not block.startswith(_HDF5):
        raise ValueError("it has another header")


def in_all(features: Mapping[str, Features], ids: Iterable[str]) -> list[str]:
    """Those of the videos that every view has."""
    return [video for video in ids if all(video in table.rows for table in features.values())]
