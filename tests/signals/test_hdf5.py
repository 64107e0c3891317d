import json
import pickle
from itertools import product
from pathlib import Path

import h5py
import numpy as np
import pytest
from numpy.testing import assert_array_equal

from cocon.errors import DatasetError
from cocon.signals.read import read_signal

COLUMNS = list(product(["net"], ["m", "f"], ["snout", "öhrchen"], ["x", "y", "likelihood"]))
VALUES_NTP3 = np.arange(1.0, 61).reshape(5, 2, 2, 3)


def pandas_table(file: h5py.File, names: bytes = pickle.dumps(COLUMNS, 0)) -> None:
    file.create_group("df").attrs["pandas_type"] = "frame_table"
    rows = list(enumerate(VALUES_NTP3.reshape(5, 12)))
    file["df/table"] = np.array(rows, [("index", "i8"), ("values_block_0", "f8", 12)])
    file["df/table"].attrs["values_block_0_kind"] = np.bytes_(names)


def pandas_fixed(file: h5py.File) -> None:
    group = file.create_group("tracks")
    group.attrs.update(pandas_type="frame", nblocks=1, block0_items_nlevels=4)
    group["axis1"], group["block0_values"] = np.arange(5), VALUES_NTP3.reshape(5, 12)
    for level, names in enumerate(np.char.encode(COLUMNS, "utf-8").T):
        unique, labels = np.unique(names, return_inverse=True)
        group[f"block0_items_level{level}"], group[f"block0_items_label{level}"] = unique, labels


def sleap(file: h5py.File) -> None:
    file["track_names"], file["node_names"] = ["m", "f"], ["snout", "öhrchen"]
    file["tracks"] = VALUES_NTP3[..., :2].transpose(1, 3, 2, 0)
    file["point_scores"] = VALUES_NTP3[..., 2].transpose(1, 2, 0)


def sleap_with_frames_first(file: h5py.File) -> None:
    sleap(file)
    del file["tracks"]
    file["tracks"] = VALUES_NTP3[..., :2]
    file["tracks"].attrs["dims"] = json.dumps(["frame", "track", "node", "xy"])


@pytest.mark.parametrize("write", [pandas_table, pandas_fixed, sleap, sleap_with_frames_first])
def test_every_layout_gives_the_same_points(tmp_path: Path, write) -> None:
    with h5py.File(tmp_path / "a.h5", "w") as file:
        write(file)
    signal = read_signal(tmp_path / "a.h5")
    assert (signal.individuals, signal.names) == (("m", "m", "f", "f"), ("snout", "öhrchen") * 2)
    assert_array_equal(np.dstack([signal.values_NPD, signal.confidence_NP]), VALUES_NTP3.reshape(5, 4, 3))


def test_tracks_that_never_meet_are_one_animal(tmp_path: Path) -> None:
    with h5py.File(tmp_path / "a.h5", "w") as file:
        sleap(file)
        file["track_names"][:] = ["track_0", "track_1"]
        file["tracks"][0, ..., 2:] = file["tracks"][1, ..., :2] = np.nan
    assert_array_equal(
        read_signal(tmp_path / "a.h5").values_NPD, VALUES_NTP3[range(5), [0, 0, 1, 1, 1], :, :2]
    )


def test_pickled_names_never_run(tmp_path: Path) -> None:
    with h5py.File(tmp_path / "a.h5", "w") as file:
        pandas_table(file, f"cos\nmkdir\n(V{tmp_path / 'ran'}\ntR.".encode())
    with pytest.raises(DatasetError, match=r"ask to run os\.mkdir"):
        read_signal(tmp_path / "a.h5")
    assert not (tmp_path / "ran").exists()


def test_a_foreign_a_huge_and_a_cut_file_get_a_sentence(tmp_path: Path) -> None:
    path = tmp_path / "a.h5"
    with h5py.File(path, "w") as file:
        file["node_names"] = ["nose"]
    with pytest.raises(DatasetError, match="is neither a DeepLabCut file"):
        read_signal(path)
    with h5py.File(path, "a") as file:
        file.create_dataset("tracks", (1, 2, 1, 10**11), "f8", chunks=True)
    with pytest.raises(DatasetError, match="has 2 × 100,000,000,000 numbers"):
        read_signal(path)
    path.write_bytes(path.read_bytes()[:1000])
    with pytest.raises(DatasetError, match=r"a\.h5 cannot be read as tracks"):
        read_signal(path)
