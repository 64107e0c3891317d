from collections.abc import Mapping
from pathlib import Path

import pytest

from cocon.datasets.manifest import Video
from cocon.errors import ShardError
from cocon.shards import ShardSet
from cocon.shards.format import UNKNOWN, FileState
from tests.shards.written import MASKS, write_shard

OLD, NEW = FileState(100, 7_000_000), FileState(100, 8_000_000)
ONE, OTHER = "1" * 64, "2" * 64
SECOND = 10**9


def check(folder: Path, stored: Mapping[str, FileState], listed: Mapping[str, FileState]) -> None:
    write_shard(folder / "00000.h5", "mask", "delta", dict.fromkeys(stored, MASKS[:1]), sources=stored)
    videos = [Video(name, f"nowhere/{name}.mp4", "", "", {}, source) for name, source in listed.items()]
    ShardSet.of_folder(folder).check_videos(videos)


@pytest.mark.parametrize(
    ("one", "other", "fit"),
    [
        (OLD, OLD, True),
        (OLD, UNKNOWN, True),
        (UNKNOWN, UNKNOWN, True),
        (FileState(100, 7, ONE), FileState(100, 9 * SECOND, ONE), True),
        (FileState(100, 7, ONE), FileState(0, 0, ONE), True),
        (FileState(100, 7_000_000, ONE), OLD, True),
        (FileState(7, 6 * SECOND - 1), FileState(7, 5 * SECOND), True),  # as tar, zip and scp keep it
        (FileState(7, 5_000), FileState(7, 5_100), True),  # as NTFS and Python's tarfile do
        (FileState(7, 5_000), FileState(7, 7_000), False),
        (FileState(7, 5 * SECOND), FileState(7, 6 * SECOND), False),
        (FileState(7, 5_999_000_000), FileState(7, 6 * SECOND), False),
        (OLD, FileState(101, 7_000_000), False),
        (FileState(100, 7, ONE), FileState(100, 7, OTHER), False),
        (FileState(100, 7, ONE), NEW, False),
        (FileState(100, 0), FileState(101, 0), False),
    ],
)
def test_which_states_are_of_one_file(tmp_path: Path, one: FileState, other: FileState, fit: bool) -> None:
    assert one.contradicts(other) == other.contradicts(one) == (not fit)
    if fit:
        check(tmp_path, {"a": one}, {"a": other})
    else:
        with pytest.raises(ShardError, match=r"(?s)1 extracted from a different version .*extract_<dataset>"):
            check(tmp_path, {"a": one}, {"a": other})


def test_other_videos(tmp_path: Path) -> None:
    folder = tmp_path / "mine" / "shards" / "mask"
    with pytest.raises(ShardError) as error:
        check(folder, {"x": OLD, "a": OLD, "y": OLD}, {"a": NEW, "b": OLD})
    assert error.value.message == (
        f"the shards in {folder} do not match the list of 2 videos: 1 in no shard (first: 'b'), "
        "2 in the shards and not in the list (first: 'x'), "
        "1 extracted from a different version of the file (first: 'a')"
    )
    assert error.value.hint == (
        "run the extraction again: cocon run extract_mine; add --forceall if it finds nothing to do"
    )
