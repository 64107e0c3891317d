import pickle
import zipfile
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import CheckpointError, DatasetError
from cocon.files.checked import (
    CHECKSUM,
    as_type,
    check_finite,
    checksum_of_arrays,
    number,
    parse_object,
    read_npz,
    read_object,
    reading,
)


def raised(fault: BaseException) -> None:
    with reading(Path("a.npz"), "file of scores", DatasetError, missing="make it", damaged="delete it"):
        raise fault


@pytest.mark.parametrize(
    ("fault", "message", "hint"),
    [
        (FileNotFoundError(2, "No such file"), "there is no file of scores a.npz", "make it"),
        (PermissionError(13, "Permission denied"), "a.npz cannot be read: Permission denied", "you may read"),
        (IsADirectoryError(21, "Is a directory"), "a.npz cannot be read: Is a directory", "you may read"),
        (OSError("truncated file"), "a.npz is not a file of scores (truncated file)", "delete it"),
        (KeyError("ids"), "a.npz is not a file of scores (it has no entry 'ids')", "delete it"),
        (MemoryError(), "more memory than there is", "delete it"),
        (RecursionError("maximum ..."), "nested too deeply", "delete it"),
        (pickle.UnpicklingError("two\nlines"), "(two lines)", "delete it"),
        (AssertionError(), "(AssertionError)", "delete it"),
        (ValueError("x" * 1000), "(" + "x" * 200 + ")", "delete it"),
    ],
)
def test_whatever_a_library_raises_is_a_sentence(fault: Exception, message: str, hint: str) -> None:
    with pytest.raises(DatasetError) as error:
        raised(fault)
    assert message in error.value.message
    assert hint in error.value.hint
    assert "\n" not in error.value.message
    assert error.value.__cause__ is fault


def test_errors_of_the_project_and_interrupts_pass() -> None:
    with pytest.raises(CheckpointError, match="mine"):
        raised(CheckpointError("mine"))
    with pytest.raises(KeyboardInterrupt):
        raised(KeyboardInterrupt())


@pytest.mark.parametrize("text", ["", "{", "[]", "3", '{"a": NaN}', '{"a": 1e999}', '{"a": -Infinity}'])
def test_text_that_is_no_object(text: str) -> None:
    with pytest.raises(ValueError, match=r"Expecting|JSON object|finite"):
        parse_object(text)


def test_a_document_is_read_as_a_type(tmp_path: Path) -> None:
    (tmp_path / "a.json").write_text('{"a": 0.5}')
    assert number(as_type(dict[str, float], read_object(tmp_path / "a.json"))["a"], 0, 1) == 0.5
    with pytest.raises(ValueError, match="valid integer"):
        as_type(dict[str, int], read_object(tmp_path / "a.json"))


@pytest.mark.parametrize("value", [True, "1", None, 10**400, float("nan"), float("inf"), -0.1, 1.1])
def test_numbers_out_of_range(value: object) -> None:
    with pytest.raises(ValueError, match="is not a number from 0 to 1"):
        number(value, 0, 1)


def test_arrays_and_their_checksum(tmp_path: Path) -> None:
    arrays = {"a": np.arange(6.0).reshape(2, 3), "ids": np.array(["x", "ü"]), "none": np.zeros((0, 3))}
    path = tmp_path / "a.npz"
    np.savez(path, **arrays, sha256=np.array(checksum_of_arrays(arrays)))
    read = read_npz(path)
    assert read.keys() == {*arrays, CHECKSUM}
    np.testing.assert_array_equal(read["a"], arrays["a"])
    assert checksum_of_arrays({**arrays, "a": arrays["a"].T}) != checksum_of_arrays(arrays)
    assert checksum_of_arrays({**arrays, "a": arrays["a"].astype("f4")}) != checksum_of_arrays(arrays)
    np.savez(path, **{**arrays, "a": arrays["a"] + 1}, sha256=read[CHECKSUM])
    with pytest.raises(ValueError, match="checksum is wrong"):
        read_npz(path)


def test_objects_are_not_unpickled(tmp_path: Path) -> None:
    np.savez(tmp_path / "a.npz", a=np.array([Path()], dtype=object))
    with pytest.raises(ValueError, match="allow_pickle"):
        read_npz(tmp_path / "a.npz")


def test_the_first_video_that_is_not_finite_is_named() -> None:
    x = np.ones((3, 2))
    check_finite("the features", ["a", "b", "c"], x, "")
    x[1, 1] = np.inf
    with pytest.raises(
        DatasetError, match="the features are not finite numbers for 1 of 3 videos, for example 'b'"
    ):
        check_finite("the features", ["a", "b", "c"], x, "look")


def test_the_option_that_an_old_numpy_stores_is_no_array(tmp_path: Path) -> None:
    np.savez(tmp_path / "a.npz", scores=np.ones(2))
    with zipfile.ZipFile(tmp_path / "a.npz", "a") as archive, archive.open("allow_pickle.npy", "w") as file:
        np.save(file, False)
    assert list(read_npz(tmp_path / "a.npz")) == ["scores"]
