"""A plugin reads another format of tracks or sensors."""

import re
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import DatasetError
from cocon.signals import outline
from cocon.signals.finding import recording_name, signal_files
from cocon.signals.read import read_signal
from tests.plugins.conftest import Load, temporary_plugins
from tests.test_documents import python_blocks

READER = "import numpy as np\nplugins.reader('lab', suffixes=['.LAB', '.dat'])(lambda path: {})"


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "walk.lab"
    np.arange(1.0, 5).tofile(path)
    return path


@pytest.mark.parametrize(
    "times",
    [
        "[0, 0.02, 0.04, 0.06]",
        "np.timedelta64(20, 'ms') * np.arange(4)",
        "np.datetime64('2024-05-01T10:00', 'ns') + np.timedelta64(20, 'ms') * np.arange(4)",
    ],
)
def test_columns_mean_what_they_would_in_a_table(load: Load, file: Path, times: str) -> None:
    assert signal_files(file.parent) == []
    load(READER.format(f"dict(time={times}, nose_x=np.fromfile(path), nose_y=[9] * 4, label=list('aabb'))"))
    assert [recording_name(path) for path in signal_files(file.parent)] == ["walk"]
    signal = read_signal(file)
    assert signal.names == ("nose",)
    assert signal.values_NPD[:, 0].tolist() == [[1, 9], [2, 9], [3, 9], [4, 9]]
    np.testing.assert_allclose(signal.times_N, [0, 0.02, 0.04, 0.06], atol=1e-6)


def test_a_declined_file_is_read_as_usual(load: Load, tmp_path: Path) -> None:
    load(READER.format("None"))
    (tmp_path / "a.dat").write_text("acc_x,acc_y\n1,5\n3,2\n")
    assert read_signal(tmp_path / "a.dat").names == ("acc_x", "acc_y")


@pytest.mark.parametrize(
    ("result", "message"),
    [
        ("1 / 0", "walk.lab cannot be read by the reader 'lab' of mine.py (mine.py, line 3)"),
        ("[1]", "returns a list"),
        ("dict(a=[1], b=[1, 2])", "columns of the shapes [(1,), (2,)]"),
    ],
)
def test_a_fault_gets_a_sentence(load: Load, file: Path, result: str, message: str) -> None:
    load(READER.format(result))
    with pytest.raises(DatasetError, match=re.escape(message)):
        read_signal(file)


def test_an_edited_reader_reads_again_in_the_next_process(load: Load, file: Path) -> None:
    checksums = set()
    for factor in (1, 9.81):
        with temporary_plugins():
            load(READER.format(f"dict(acc_x={factor} * np.fromfile(path))"))
            checksums.add(outline.outline_of(file).checksum)
        outline._cached_outline.cache_clear()
        outline._last_read.clear()
    assert len(checksums) == 2


def test_the_reader_of_the_manual(repository: Path, load: Load, tmp_path: Path) -> None:
    load(next(block for block in python_blocks(repository / "docs/plugins.md") if "read_logger" in block))
    samples = np.array([[0, 1, 2, 3], [0.5, 4, 6, 8], [1, 7, 5, 0]], "<f4")
    samples.tofile(tmp_path / "walk.imu")
    signal = read_signal(tmp_path / "walk.imu")
    np.testing.assert_allclose(signal.times_N, samples[:, 0])
    np.testing.assert_allclose(signal.values_NPD.reshape(3, 3), samples[:, 1:])
