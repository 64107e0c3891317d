"""Reads the file of a tracker or a sensor, whatever its format."""

from pathlib import Path

import h5py

from cocon.errors import DatasetError
from cocon.signals.formats.fragments import joined_tracks
from cocon.signals.formats.hdf5 import read_hdf5
from cocon.signals.formats.limits import check_bytes
from cocon.signals.formats.table import table_signal
from cocon.signals.formats.text import read_columns
from cocon.signals.signal import Signal

#: of the files that are read; of two forms of one file, the earlier is taken, since it is what people edit
SUFFIXES = (".csv", ".tsv", ".xlsx", ".h5", ".hdf5", ".txt", ".dat")

_AS_TABLE = "export it as CSV, with a row per sample and columns such as time,nose_x,nose_y or time,acc_x"
#: what to do with the formats that are not read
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


def read_signal(path: Path) -> Signal:
    """The keypoints or channels in a file of DeepLabCut, Lightning Pose or SLEAP, or in a plain table.

    Raises:
        DatasetError: the file is of another format, too large, damaged or empty, or its times jump back.
    """
    suffix = path.suffix.lower()
    try:
        check_bytes(path)
        if suffix in EXPORTS:
            raise DatasetError(f"{path}: CoCon does not read {suffix} files", EXPORTS[suffix])
        is_hdf5 = suffix in (".h5", ".hdf5") or h5py.is_hdf5(path)
        return joined_tracks(read_hdf5(path) if is_hdf5 else table_signal(read_columns(path)))
    except OSError as error:
        raise DatasetError(f"{path} cannot be read: {error.strerror or error}") from None
