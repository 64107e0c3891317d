"""Reads the file of a tracker or a sensor, whatever its format."""

from dataclasses import replace
from pathlib import Path

import h5py
import numpy as np

from cocon.errors import DatasetError
from cocon.registry.parts import parts_of
from cocon.signals.formats.fragments import joined_tracks
from cocon.signals.formats.hdf5 import read_hdf5
from cocon.signals.formats.landmarks import has_file_per_frame, holds_landmarks, read_landmarks
from cocon.signals.formats.limits import check_bytes
from cocon.signals.formats.ntu import read_skeleton
from cocon.signals.formats.plugin import read_by_plugin
from cocon.signals.formats.table import table_signal
from cocon.signals.formats.text import read_columns
from cocon.signals.formats.workbook import read_workbook
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.signals.signal import Signal
from cocon.video import Region

#: The suffixes that we read. Of two forms of one file the earlier is preferred, since people edit it.
SUFFIXES = (".csv", ".tsv", ".xlsx", ".h5", ".hdf5", ".txt", ".dat", ".skeleton")

_AS_TABLE = (
    "export it as CSV, with a row per sample and columns such as time,nose_x,nose_y or time,acc_x; "
    "or read it by a plugin: cocon.plugins.reader"
)
#: The advice for each format that is not read.
EXPORTS = {
    ".slp": "export it in SLEAP with File > Export Analysis HDF5, or with: sleap-convert --format analysis",
    ".nwb": f"give the tracker's own csv or h5 file, or {_AS_TABLE}",
    ".cwa": "export it in OmGui as raw CSV",
    **dict.fromkeys((".gt3x", ".agd"), "export it in ActiLife as CSV"),
    **dict.fromkeys((".pickle", ".pkl"), f"opening it could run any code; {_AS_TABLE}"),
    **dict.fromkeys((".gz", ".zip"), "unpack it"),
    **dict.fromkeys((".npy", ".npz", ".mat", ".json", ".parquet", ".feather", ".nc"), _AS_TABLE),
    **dict.fromkeys((".c3d", ".trc", ".bvh", ".edf", ".xls", ".ods"), _AS_TABLE),
}


def readable_suffixes() -> list[str]:
    """Return the suffixes that plugins read, and then :data:`SUFFIXES`."""
    return [*(suffix for part in parts_of("reader").values() for suffix in part.suffixes), *SUFFIXES]


def read_signal(path: Path, options: ReadOptions = DEFAULT_OPTIONS) -> Signal:
    """Return the keypoints or channels in the file of a tracker, or in a plain table.

    Raises:
        DatasetError: the file is of another format, too large, damaged or empty, or its times jump back.
    """
    try:
        check_bytes(path)
        signal = _read_any_format(path, options)
    except OSError as error:
        raise DatasetError(f"{path} cannot be read: {error.strerror or error}") from None
    if options.region and signal.is_keypoints:
        signal = _animals_in(Region(*options.region), signal, path)
    return joined_tracks(signal)


def _read_any_format(path: Path, options: ReadOptions) -> Signal:
    if columns := read_by_plugin(path, options):
        return table_signal(columns)
    suffix = path.suffix.lower()
    if suffix == ".skeleton":
        return read_skeleton(path)
    if holds_landmarks(path):
        return read_landmarks(path)
    if suffix == ".npy" or has_file_per_frame(path):
        raise DatasetError(f"{path}: of .npy files, CoCon reads only MediaPipe's landmarks", _AS_TABLE)
    if suffix in EXPORTS:
        raise DatasetError(f"{path}: CoCon does not read {suffix} files", EXPORTS[suffix])
    if suffix in (".h5", ".hdf5") or h5py.is_hdf5(path):
        return read_hdf5(path, options)
    with path.open("rb") as file:
        is_workbook = file.read(4) == b"PK\3\4"  # the signature of a zip archive
    return read_workbook(path, options) if is_workbook else table_signal(read_columns(path, options))


def _animals_in(region: Region, signal: Signal, path: Path) -> Signal:
    """Return the tracks of the animals that stay in one arena of the picture."""
    hint = "give each arena a file of its own, named after its id in the layout"
    kept: list[int] = []
    for individual, points in signal.points_by_individual().items():
        positions_M2 = signal.values_NPD[:, list(points.values()), :2].reshape(-1, 2)
        offsets_M2 = positions_M2[np.isfinite(positions_M2[:, 0])] - [region.x, region.y]
        inside_M = ((offsets_M2 >= 0) & (offsets_M2 <= [region.width, region.height])).all(1)
        share_inside = inside_M.sum() / max(1, len(offsets_M2))
        if share_inside > 0.8:
            kept += points.values()
        elif share_inside > 0.2:
            whose = f"the points of '{individual}'" if individual else "its points"
            raise DatasetError(f"{path}: {whose} are only partly in the arena of {region}", hint)
    if not kept or not signal.details.in_pixels:
        raise DatasetError(f"{path} has no animal whose pixels are in the arena of {region}", hint)
    return replace(
        signal,
        values_NPD=signal.values_NPD[:, kept],
        names=tuple(signal.names[point] for point in kept),
        individuals=tuple(signal.individuals[point] for point in kept),
        confidence_NP=None if signal.confidence_NP is None else signal.confidence_NP[:, kept],
    )
