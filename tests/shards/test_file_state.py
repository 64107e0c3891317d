import pytest

from cocon.shards.format import UNKNOWN, FileState, same_time

SECOND = 10**9


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [
        (5 * SECOND + 123, 5 * SECOND + 123, True),
        (5 * SECOND + 999_999_999, 5 * SECOND, True),  # as tar, zip and scp keep it
        (5 * SECOND + 5_000, 5 * SECOND + 5_100, True),  # as NTFS and Python's tarfile do
        (5 * SECOND + 5_000, 5 * SECOND + 7_000, False),
        (5 * SECOND, 6 * SECOND, False),
        (5 * SECOND + 999_000_000, 6 * SECOND, False),
    ],
)
def test_a_time_without_a_fraction_is_that_second(one: int, other: int, same: bool) -> None:
    assert same_time(one, other) == same_time(other, one) == same
    assert FileState(7, one).contradicts(FileState(7, other)) == (not same)


def test_sizes_and_checksums_are_compared_as_well() -> None:
    assert FileState(7, SECOND).contradicts(FileState(8, SECOND))
    assert not FileState(7, SECOND, "a").contradicts(FileState(7, 2 * SECOND, "a"))
    assert not FileState(7, SECOND).contradicts(UNKNOWN)
