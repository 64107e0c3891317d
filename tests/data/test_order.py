"""Batches that come from a few recordings."""

from itertools import chain

import pytest

from cocon.data.order import EpochBatches, RecordingRuns


def batches(lengths: list[int], epoch: int = 0, rank: int = 0, size: int = 1) -> list[list[str]]:
    """Return an epoch's batches of 8 clips in runs of 4, of recordings with so many ranges."""
    ids = [
        f"{name}@{start}.000-{start + 1}.000" for name, count in enumerate(lengths) for start in range(count)
    ]
    order = EpochBatches(len(ids), 8 // size, 0, rank, size, runs=RecordingRuns(ids, 4))
    order.epoch = epoch
    return [[ids[number] for _, number in keys] for keys in order]


def test_a_batch_has_at_most_two_recordings() -> None:
    assert max(len({video[0] for video in batch}) for batch in batches([8, 12, 16, 4, 24])) == 2


@pytest.mark.parametrize("lengths", [[27], [1] * 27, [20, 1, 6]])
def test_no_clip_comes_twice_in_an_epoch_and_none_is_always_left_over(lengths: list[int]) -> None:
    epochs = [set(chain(*batches(lengths, epoch))) for epoch in range(6)]
    assert {len(videos) for videos in epochs} == {24}
    assert len(set.union(*epochs)) == 27


def test_two_processes_share_the_batches_of_one() -> None:
    halves = [batches([9, 14, 5], rank=rank, size=2) for rank in (0, 1)]
    assert [first + second for first, second in zip(*halves, strict=True)] == batches([9, 14, 5])
