import fcntl
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import h5py
import numpy as np
import pytest

from cocon.errors import DatasetError
from cocon.features.clips.table import Features, read_features, write_features
from tests.damage import flips, mutants, refused
from tests.evaluation.conftest import make_features, make_videos


@pytest.fixture
def features() -> Features:
    return make_features(make_videos(2, 1), np.eye(3, 4), 0.1)


@pytest.fixture
def path(features: Features, tmp_path: Path) -> Path:
    write_features(tmp_path / "f.h5", features)
    return tmp_path / "f.h5"


@pytest.mark.parametrize("name", ["läuft/v_1", "bad\udcff"])
def test_round_trip_with_a_name_outside_ascii(features: Features, tmp_path: Path, name: str) -> None:
    features = replace(features, ids=[name, *features.ids[1:]])
    write_features(tmp_path / "f.h5", features)
    assert same_as(features)(read_features(tmp_path / "f.h5"))
    with h5py.File(tmp_path / "f.h5") as file:
        assert file["ids"].dtype.kind == "S"
        assert file["encoder"].dtype == np.float32


def test_select_follows_the_ids(features: Features) -> None:
    chosen = features.select("context", [features.ids[4], features.ids[1]])
    np.testing.assert_array_equal(chosen, features.context[[4, 1]])


def test_features_that_diverged_are_refused(features: Features) -> None:
    features.encoder[3, 1] = np.nan
    assert features.select("encoder", features.ids[:3]).shape == (3, 4)
    with pytest.raises(DatasetError, match="not finite"):
        features.select("encoder", features.ids)


def test_missing_or_foreign_file(tmp_path: Path) -> None:
    with pytest.raises(DatasetError, match="no file of features"):
        read_features(tmp_path / "none.h5")
    (tmp_path / "text.h5").write_text("text")
    with pytest.raises(DatasetError, match="not a file of features"):
        read_features(tmp_path / "text.h5")
    with h5py.File(tmp_path / "other.h5", "w") as file:
        file["frames"] = [1]
    with pytest.raises(DatasetError, match="not a file of features") as error:
        read_features(tmp_path / "other.h5")
    assert error.value.hint is not None
    assert error.value.hint.startswith("give a file of features; if this is one,"), "it may be a good shard"


def test_reading_needs_no_lock(features: Features, path: Path) -> None:
    """On file systems without locks, HDF5 would fail to get one."""
    with path.open("rb+") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        with pytest.raises(OSError, match="lock"):
            h5py.File(path, "r", locking=True)
        assert read_features(path).ids == features.ids


def same_as(features: Features) -> Callable[[Features], bool]:
    names = ("encoder", "encoder_max", "context", "windows")
    return lambda found: (
        (found.ids, found.view, found.pretraining, found.settings)
        == (features.ids, features.view, features.pretraining, features.settings)
        and all(np.array_equal(getattr(found, name), getattr(features, name)) for name in names)
    )


def test_a_flipped_bit_is_noticed_wherever_it_is(features: Features, path: Path) -> None:
    content = path.read_bytes()
    errors = [
        refused(path, damaged, lambda: read_features(path), same_as(features))
        for damaged in (*flips(content, 150), *mutants(content, 40))
    ]
    assert sum(error is not None for error in errors) > 180
    assert "delete it and run `cocon features` again" in str(errors[-1])
    assert any("its checksum is wrong" in str(error) for error in errors)


def test_a_file_of_an_earlier_version_has_no_checksum(features: Features, path: Path) -> None:
    path.write_bytes(path.read_bytes()[512:])
    assert same_as(features)(read_features(path))


@pytest.fixture
def nothing_held(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every array counts as large."""
    monkeypatch.setattr("cocon.features.clips.rows.MAX_HELD_BYTES", 0)


@pytest.mark.usefixtures("nothing_held")
def test_a_large_file_gives_any_rows_in_both_kinds(tmp_path: Path) -> None:
    x_ND, unmirrored_ND = np.random.default_rng(0).random((2, 300, 10), np.float32)
    ids = [str(row) for row in range(300)]
    features = Features.of_vectors(ids, x_ND, "rgb", "cocon", "temporal")
    write_features(tmp_path / "f.h5", replace(features, unmirrored=unmirrored_ND))
    stored = read_features(tmp_path / "f.h5")
    rows = [299, 0, 7, 7, *range(250, 20, -1)]
    chosen_ids = [ids[row] for row in rows]
    np.testing.assert_array_equal(stored.lazy_vectors(chosen_ids)[:], x_ND[rows])
    np.testing.assert_array_equal(stored.without_mirror().vectors(chosen_ids), unmirrored_ND[rows])
    assert stored.vectors([]).shape == (0, 10)


@pytest.mark.usefixtures("nothing_held")
def test_a_large_file_that_is_replaced_gives_no_rows_of_its_successor(features: Features, path: Path) -> None:
    stored = read_features(path)
    write_features(path, replace(features, encoder=features.encoder[:] + 1))
    with pytest.raises(DatasetError, match="has changed while it was being read"):
        stored.vectors(stored.ids)


def test_diverged_features_are_counted_in_all_blocks() -> None:
    x_ND = np.zeros((1000, 3), np.float32)
    x_ND[[5, 500, 999], 1] = [np.nan, np.inf, -np.inf]
    features = Features.of_vectors([str(row) for row in range(1000)], x_ND, "xclip", "cocon")
    with pytest.raises(DatasetError, match="not finite numbers for 3 of 1000 videos, for example '5'"):
        features.lazy_vectors(features.ids)
