"""Features of all videos from one frozen encoder, and the file that feature-based protocols read."""

import hashlib
import json
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import IO, Any, Self

import h5py
import numpy as np

from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import read_manifest
from cocon.errors import DatasetError
from cocon.features.clips.hdf5 import new_file, stored_rows, write_rows
from cocon.features.clips.rows import Rows, blocks_of, columns_of, rows_from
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
    """The features of n videos in one view, as float32, averaged over the windows of each video.

    The skeleton and pretrained models fill only ``encoder``; the next two arrays are then (n, 0).
    Large arrays of a file stay in it, and are read by rows: see :mod:`cocon.features.clips.rows`.

    Attributes:
        ids: the video of each row.
        encoder: the mean of the encoder's output over blocks and locations, (n, D).
        encoder_max: its maximum over blocks and locations, (n, D).
        context: the spatial mean of the aggregator's state after the last block, (n, D).
        windows: the number of windows of each video, (n,).
        view: the name of the view.
        pretraining: the name of the encoder's pretraining.
        settings: a record of how the features were computed.
        temporal: unless ``clip.pooling`` is plain, the deviation and the trend of the encoder's output over
            blocks, (n, 2 D). The features of inner stages follow in further columns.
        unmirrored: if the others are averaged with the mirror image, all of them concatenated as they are
            without it. It is stored only with ``evaluation.learn_direction``.
    """

    ids: list[str]
    encoder: Rows
    encoder_max: Rows
    context: Rows
    windows: np.ndarray
    view: str
    pretraining: str
    settings: Mapping[str, Any] = field(default_factory=dict)
    temporal: Rows | None = None
    unmirrored: Rows | None = None

    @classmethod
    def of_vectors(
        cls,
        ids: Sequence[str],
        x_ND: Rows,
        view: str,
        pretraining: str,
        pooling: str = "plain",
        inner: int = 0,
    ) -> Self:
        """Split concatenated features into their arrays, counting one window per video.

        Args:
            ids: the video of each row.
            x_ND: the features, as :meth:`vectors` returns them.
            view: the name of the view.
            pretraining: the name of the encoder's pretraining.
            pooling: the value of ``clip.pooling``.
            inner: how many of the last columns come from inner stages.
        """
        is_encoded = view_named(view).is_encoded
        has_temporal = is_encoded and pooling != "plain"
        size = x_ND.shape[1] - inner
        if has_temporal:
            size //= len(ARRAYS) + 2
        elif is_encoded:
            size //= len(ARRAYS)
        return cls(
            ids=list(ids),
            encoder=columns_of(x_ND, slice(size)),
            encoder_max=columns_of(x_ND, slice(size, 2 * size)),
            context=columns_of(x_ND, slice(2 * size, 3 * size)),
            windows=np.ones(len(ids), int),
            view=view,
            pretraining=pretraining,
            temporal=columns_of(x_ND, slice(3 * size, None)) if has_temporal else None,
        )

    @property
    def arrays(self) -> tuple[str, ...]:
        """The names of the attributes that hold features."""
        return ARRAYS if self.temporal is None else (*ARRAYS, "temporal")

    @property
    def stored_arrays(self) -> tuple[str, ...]:
        """The names of all attributes that have a row for each video, but for ``ids`` and ``windows``."""
        return self.arrays if self.unmirrored is None else (*self.arrays, "unmirrored")

    @property
    def inner(self) -> int:
        """The number of features that come from the encoder's inner stages."""
        return 0 if self.temporal is None else self.temporal.shape[1] - 2 * self.encoder.shape[1]

    def of_last_stage(self) -> Self:
        """Return these features without those of inner stages."""
        if self.temporal is None:
            return self
        return replace(
            self, temporal=columns_of(self.temporal, slice(2 * self.encoder.shape[1])), unmirrored=None
        )

    def without_mirror(self) -> Self:
        """Return the features that tell left from right, as far as they are stored."""
        if self.unmirrored is None:
            return self
        pooling = "plain" if self.temporal is None else "temporal"
        features = self.of_vectors(
            self.ids, self.unmirrored, self.view, self.pretraining, pooling, self.inner
        )
        return replace(features, windows=self.windows, settings=self.settings)

    @cached_property
    def rows(self) -> dict[str, int]:
        """Row of each video by its id; a video without features is absent."""
        return {video: row for row, video in enumerate(self.ids)}

    def select(self, name: str, ids: Sequence[str]) -> np.ndarray:
        """Return the rows of these videos in the array called ``name``, (len(ids), D).

        A video that lacks an extra modality has a row of NaN.

        Raises:
            DatasetError: A feature is not a finite number.
        """
        if view_named(self.view).origin and not all(video in self.rows for video in ids):
            values = np.full((len(ids), getattr(self, name).shape[1]), np.nan, np.float32)
            places = [place for place, video in enumerate(ids) if video in self.rows]
            values[places] = self.select(name, [ids[place] for place in places])
            return values
        values = self._unchecked(name, ids)
        self._check_finite(ids, values)
        return values

    def vectors(self, ids: Sequence[str]) -> np.ndarray:
        """Return all features of these videos, concatenated. Raise DatasetError if one is not finite."""
        return np.hstack([self.select(name, ids) for name in self.arrays])

    def lazy_vectors(self, ids: Sequence[str], names: Sequence[str] = ()) -> Rows:
        """Return the :meth:`vectors` of any number of videos. Those of many are read, and checked, on demand.

        Args:
            ids: the video of each row.
            names: the arrays to concatenate; by default all.
        """
        names = names or self.arrays

        def read(rows_R: np.ndarray) -> np.ndarray:
            block_ids = [ids[row] for row in rows_R.tolist()]
            try:
                return np.hstack([self.select(name, block_ids) for name in names])
            except DatasetError:
                self._check_in_blocks(names, ids)  # its message counts all videos, not those of one block
                raise

        width = sum(getattr(self, name).shape[1] for name in names)
        return rows_from(read, (len(ids), width))

    def _unchecked(self, name: str, ids: Sequence[str]) -> np.ndarray:
        return np.asarray(getattr(self, name)[[self.rows[video] for video in ids]])

    def _check_finite(self, ids: Sequence[str], values: np.ndarray) -> None:
        check_finite(f"the {self.pretraining} features of the view {self.view}", ids, values, _DIVERGED)

    def _check_in_blocks(self, names: Sequence[str], ids: Sequence[str]) -> None:
        """Raise DatasetError if one of these videos has a feature that is not finite."""
        ids = [video for video in ids if video in self.rows]
        for name in names:
            largest_N = np.empty(len(ids))
            for block in blocks_of(len(ids)):
                largest_N[block] = np.abs(self._unchecked(name, ids[block])).max(1, initial=0)
            self._check_finite(ids, largest_N)


def write_features(path: Path, features: Features) -> None:
    """Write ``features`` as HDF5, atomically.

    The file begins with a user block of 512 bytes, which HDF5 skips: a line with the sha256 of everything
    after it.
    """
    with atomic_path(path) as temporary:
        with new_file(temporary, _BLOCK) as file:
            ids = [video.encode("utf-8", "surrogateescape") for video in features.ids]
            file["ids"] = np.array(ids, dtype=np.bytes_)
            for name in features.stored_arrays:
                write_rows(file, name, getattr(features, name))
            file["windows"] = np.asarray(features.windows, dtype=np.int32)
            file.attrs["view"] = features.view
            file.attrs["pretraining"] = features.pretraining
            file.attrs["settings"] = json.dumps(features.settings)
        with temporary.open("r+b") as handle:
            user_block = _user_block(handle)
            handle.seek(0)
            handle.write(user_block)


def read_features(path: Path) -> Features:
    """Read what `write_features` wrote; the checksum is compared if the file has one.

    Raises:
        DatasetError: The file is missing, damaged, or no file of features.
    """
    hint = "give a file of features; if this is one, delete it and run `cocon features` again"
    with reading(path, "file of features", DatasetError, missing="run `cocon features` first", damaged=hint):
        with Path(path).open("rb") as handle:
            user_block = _checked_user_block(handle)
        with h5py.File(path, "r", locking=False) as file:  # some network file systems have no locks

            def array(name: str) -> Rows:
                if user_block:
                    return stored_rows(Path(path), file[name], user_block)
                return np.asarray(file[name])  # another program may have written it, in any layout

            return Features(
                ids=[video.decode("utf-8", "surrogateescape") for video in file["ids"][()]],
                encoder=array("encoder"),
                encoder_max=array("encoder_max"),
                context=array("context"),
                windows=file["windows"][()],
                view=file.attrs["view"],
                pretraining=file.attrs["pretraining"],
                settings=json.loads(file.attrs["settings"]),
                temporal=array("temporal") if "temporal" in file else None,
                unmirrored=array("unmirrored") if "unmirrored" in file else None,
            )


def read_views(
    files: Mapping[str, Path], manifest: Path, split: str, *, need_test: bool = True
) -> tuple[dict[str, Features], Split]:
    """Read the features of several views, and the split that they are evaluated on.

    Args:
        files: the file of each view. All encoders must come from one pretraining.
        manifest: the table of the videos.
        split: the name of the split.
        need_test: whether the split must have test videos.

    Raises:
        DatasetError: A file is missing, or of another view, pretraining or manifest than it should be.
    """
    tables = {view: read_features(path) for view, path in files.items()}
    for view, table in tables.items():
        check_view(view, table.view)
    names = {table.pretraining for view, table in tables.items() if not view_named(view).is_frozen}
    if len(names) > 1:
        raise DatasetError(
            f"the views come from different pretrainings: {', '.join(sorted(names))}",
            "give features of the same encoders",
        )
    by_file = {files[view]: table for view, table in tables.items()}
    return tables, split_for(by_file, manifest, split, need_test=need_test)


def pretraining_of(pretrainings: Mapping[str, str]) -> str:
    """Return the pretraining of an ensemble, given that of each view. Frozen views are the same in all."""
    encoded = [name for view, name in pretrainings.items() if not view_named(view).is_frozen]
    return (encoded or list(pretrainings.values()))[0]


def check_view(given: str, found: str) -> None:
    """Refuse a file that was ``given`` for one view and holds another, with a DatasetError."""
    if given != found:
        raise DatasetError(
            f"the file given for the view {given} holds the view {found}",
            "correct the paths, which are given per view",
        )


def split_for(tables: Mapping[Path, Features], manifest: Path, name: str, *, need_test: bool = True) -> Split:
    """Read the labelled videos of a split, and check that the features belong to this manifest.

    Args:
        tables: the features, by the file that they were read from.
        manifest: the table of the videos.
        name: the name of the split.
        need_test: whether the split must have test videos.

    Raises:
        DatasetError: There are features of a video that the manifest does not list.
    """
    videos = read_manifest(manifest)
    ids = {video.id for video in videos}
    for path, table in tables.items():
        if unlisted := [video for video in table.ids if video not in ids]:
            raise DatasetError(
                f"{path} has features of {len(unlisted)} videos that are not in the manifest, "
                f"for example '{unlisted[0]}'",
                "pass the manifest that they were computed with, or run `cocon features` again",
            )
    return labelled_split(videos, name, need_test=need_test)


def _user_block(handle: IO[bytes]) -> bytes:
    """Return the user block that belongs to the rest of a file."""
    handle.seek(_BLOCK)
    digest = hashlib.file_digest(handle, "sha256").hexdigest()  # type: ignore[arg-type]
    return (_MAGIC + digest.encode() + b"\n").ljust(_BLOCK, b"\0")


def _checked_user_block(handle: IO[bytes]) -> bytes:
    """Return the user block of a file, or no bytes for plain HDF5. Raise ValueError if it is wrong."""
    block = handle.read(_BLOCK)
    if block.startswith(_HDF5):
        return b""
    if not block.startswith(_MAGIC):
        raise ValueError("it has a different header")
    if block != _user_block(handle):
        raise ValueError("its checksum is wrong")
    return block


def in_all(features: Mapping[str, Features], ids: Iterable[str]) -> list[str]:
    """Return the ids that have features in all views that a video needs, see :func:`with_needed_views`."""
    return with_needed_views({view: table.rows for view, table in features.items()}, ids)


def with_needed_views(by_view: Mapping[str, Container[str]], ids: Iterable[str]) -> list[str]:
    """Return the ids that all views of the video itself have; without these, that an extra modality has."""
    needed = [videos for view, videos in by_view.items() if not view_named(view).origin]
    if needed or not by_view:
        return [video for video in ids if all(video in videos for videos in needed)]
    return [video for video in ids if any(video in videos for videos in by_view.values())]
