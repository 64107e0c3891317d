import gc
import multiprocessing
import os
import sys
import weakref
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import Mock

import pytest
import torch
from torch import Tensor
from torch.utils.data import Dataset

from cocon import system
from cocon.data.loader import Loader, WorkerError, number_of_workers, workers_watched
from cocon.data.order import EpochBatches, fixed_batches
from cocon.data.training_videos import steps_per_epoch
from cocon.errors import DatasetError, ShardError

BATCHES = [[(0, 1), (0, 2)], [(0, 3), (0, 0)]]


class Item(NamedTuple):
    name: str
    values: Tensor
    rows: dict[str, list[Tensor]]


class Items(Dataset[Any]):
    """Items of 30 numbers, or what ``make`` does instead, in the worker."""

    def __init__(self, make: Callable[[int], Any] | None = None) -> None:
        self.make = make

    def __len__(self) -> int:
        return 4

    def __getitem__(self, key: Any) -> Any:
        number = key[1]
        if self.make is not None and (made := self.make(number)) is not None:
            return made
        values = torch.full((30,), number)
        return Item(str(number), values, {"rows": [values[:2]]})


def fail(number: int) -> None:
    if number == 3:
        raise ShardError("video 3 is damaged", "extract it again")


def collect_garbage(number: int) -> None:
    gc.collect()


def take_all(make: Callable[[int], Any] | None, batches: Any, workers: int) -> list[Any]:
    return list(Loader(Items(make), batches, workers=workers))


@pytest.mark.parametrize("workers", [0, 2])
def test_batches_in_their_order(workers: int) -> None:
    first, second = take_all(None, BATCHES, workers)
    assert type(first) is Item
    assert list(first.name) == ["1", "2"]
    assert second.values.tolist() == [[3] * 30, [0] * 30]
    assert second.rows["rows"][0].tolist() == [[3, 3], [0, 0]]


@pytest.mark.parametrize("workers", [0, 1])
def test_an_error_of_the_data_set_arrives_as_it_is(workers: int) -> None:
    with pytest.raises(ShardError) as error:
        take_all(fail, BATCHES, workers)
    assert (error.value.message, error.value.hint) == ("video 3 is damaged", "extract it again")


def test_too_little_shared_memory_without_fork(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(system, "CAN_FORK", False)
    refusal = RuntimeError("unable to allocate shared memory(shm) for file </torch_7_1_0>: No space left")
    monkeypatch.setattr(Tensor, "share_memory_", Mock(side_effect=refusal))
    with pytest.raises(WorkerError, match="too little shared memory for the workers") as error:
        Loader(Items(), BATCHES, batch_bytes=100, workers=1)
    assert "lower workers" in error.value.hint


def test_a_worker_that_was_killed() -> None:
    cause = RuntimeError("DataLoader worker (pid 7) is killed by signal: Killed. ")
    with pytest.raises(WorkerError) as error, workers_watched():
        raise RuntimeError("DataLoader worker (pid(s) 7) exited unexpectedly") from cause
    assert error.value.message == "a process that loads data is killed by signal: Killed"
    assert "lack of memory" in error.value.hint


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            "DataLoader worker (pid 7) is killed by signal: Bus error. It is possible that dataloader's "
            "workers are out of shared memory. Please try to raise your shared memory limit.",
            "too little shared memory",
        ),
        (
            "Caught RuntimeError in DataLoader worker process 0.\nTraceback ... RuntimeError: unable "
            "to allocate shared memory(shm) for file </torch_7_1_0>: No space left on device (28)",
            "too little shared memory",
        ),
        ("DataLoader worker (pid(s) 7, 8) exited unexpectedly", "loads data exited unexpectedly"),
    ],
)
def test_what_pytorch_says_in_the_midst_of_a_step(text: str, message: str) -> None:
    with pytest.raises(WorkerError, match=message), workers_watched():
        raise RuntimeError(text)


def test_other_errors_stay_what_they_are() -> None:
    with pytest.raises(RuntimeError, match=r"^shapes differ$"), workers_watched():
        raise RuntimeError("shapes differ")


@pytest.mark.parametrize("once", [True, False])
def test_workers_end_with_batches_that_are_loaded_once(once: bool) -> None:
    before = set(multiprocessing.active_children())
    loader = Loader(Items(), BATCHES, workers=2, once=once)
    assert len(list(loader)) == 2
    assert len(set(multiprocessing.active_children()) - before) == (0 if once else 2)


@pytest.mark.parametrize(
    ("device", "threads", "count"), [("cpu", 8, 0), ("cuda", 1, 0), ("cuda", 8, 7), ("cuda", 64, 16)]
)
def test_as_many_workers_as_there_are_threads_for(
    monkeypatch: pytest.MonkeyPatch, device: str, threads: int, count: int
) -> None:
    monkeypatch.setattr(torch, "get_num_threads", lambda: threads)
    assert number_of_workers("auto", torch.device(device)) == count
    assert number_of_workers(3, torch.device(device)) == 3


def test_all_videos_come_in_time() -> None:
    batches = EpochBatches(7, 4, seed=0)
    seen = set()
    for epoch in range(20):
        batches.epoch = epoch
        seen |= {number for batch in batches for _, number in batch}
    assert seen == set(range(7))


@pytest.mark.parametrize("clips", [1, 2])
def test_processes_share_the_batch_of_one_by_whole_videos(clips: int) -> None:
    one = list(EpochBatches(26, 6 * clips, seed=1, per_video=clips))
    ranks = [EpochBatches(26, 2 * clips, seed=1, rank=rank, size=3, per_video=clips) for rank in range(3)]
    assert [[key for part in parts for key in part] for parts in zip(*ranks, strict=True)] == one


def test_too_few_videos() -> None:
    with pytest.raises(DatasetError, match="7 training videos do not fill one batch of 8 clips") as error:
        EpochBatches(7, 4, seed=0, size=2)
    assert "batch_size" in error.value.hint


@pytest.mark.parametrize(
    ("videos", "size", "expected"),
    [(10, 1, [4, 4]), (3, 1, [3]), (10, 2, [4]), (7, 2, [3])],
)
def test_fixed_batches(videos: int, size: int, expected: list[int]) -> None:
    ranks = [fixed_batches(videos, 4, rank=rank, size=size) for rank in range(size)]
    assert all([len(batch) for batch in batches] == expected for batches in ranks)
    numbers = [number for batches in ranks for batch in batches for _, number in batch]
    assert sorted(numbers) == list(range(len(numbers)))


@pytest.mark.parametrize(("videos", "expected"), [(1, [1]), (3, [3]), (6, [4]), (7, [4])])
def test_fewer_videos_than_processes_are_those_of_every_process(videos: int, expected: list[int]) -> None:
    ranks = [fixed_batches(videos, 4, rank=rank, size=8) for rank in range(8)]
    assert ranks == [fixed_batches(videos, 4)] * 8
    assert [len(batch) for batch in ranks[0]] == expected


@pytest.mark.parametrize("per_video", [1, 2, 3])
def test_an_epoch_has_as_many_clips_however_many_are_of_one_video(per_video: int) -> None:
    """n epochs in a row show every video once, with n clips that lie side by side."""
    several = EpochBatches(27, 6, seed=0, per_video=per_video)
    for round_ in range(2):
        videos = []
        for epoch in range(round_ * per_video, (round_ + 1) * per_video):
            several.epoch = epoch
            batches = list(several)
            assert [len(batch) for batch in batches] == [6] * len(several) == [6] * 4
            assert {key[0] for batch in batches for key in batch} == {epoch}
            clips = [number for batch in batches for _, number in batch]
            assert [clip % per_video for clip in clips] == list(range(per_video)) * (24 // per_video)
            first = [clip // per_video for clip in clips[::per_video]]
            assert first == [clip // per_video for clip in clips[per_video - 1 :: per_video]]
            videos += first
        assert len(videos) == len(set(videos)) == 24
    whole = list(several)
    several.first = 2
    assert (list(several), len(several)) == (whole[2:], 2)


def test_fixed_batches_of_several_clips() -> None:
    assert fixed_batches(5, 4, per_video=2) == [
        [(0, 0), (0, 1), (0, 2), (0, 3)],
        [(0, 4), (0, 5), (0, 6), (0, 7)],
    ]
    assert fixed_batches(2, 2, rank=1, size=2, per_video=2) == [[(0, 2), (0, 3)]]


@pytest.mark.parametrize(
    ("videos", "batch", "accumulate", "size", "steps"),
    [
        (60, 8, 1, 1, 7),
        (64, 8, 1, 1, 8),
        (60, 8, 2, 1, 4),
        (60, 8, 1, 2, 3),
        (60, 8, 3, 2, 1),
        (8, 8, 4, 1, 1),
    ],
)
def test_steps_of_an_epoch(videos: int, batch: int, accumulate: int, size: int, steps: int) -> None:
    assert steps_per_epoch(videos, batch, accumulate=accumulate, size=size) == steps


def parent_process(number: int) -> int:
    return os.getppid()


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere Python starts workers as children")
def test_workers_are_children_of_the_training(monkeypatch: pytest.MonkeyPatch) -> None:
    """They end when their parent is killed. With the default of Python 3.14 that would be a fork server."""
    default = multiprocessing.context._default_context
    monkeypatch.setattr(default, "_actual_context", multiprocessing.get_context("forkserver"))
    assert torch.cat(take_all(parent_process, BATCHES, 2)).tolist() == [os.getpid()] * 4


@pytest.mark.parametrize(("once", "earlier_epochs"), [(False, 0), (True, 0), (True, 1)])
def test_workers_free_nothing_of_their_parent(once: bool, earlier_epochs: int, tmp_path: Path) -> None:
    """A fork that frees a tensor of the GPU aborts with "CUDA error: initialization error"."""
    loader = Loader(Items(collect_garbage), BATCHES, workers=2, once=once)
    for _ in range(earlier_epochs):
        list(loader)
    former_training = Mock()
    former_training.itself = former_training
    weakref.finalize(former_training, lambda: (tmp_path / str(os.getpid())).touch())
    gc.collect()  # as an old object, it is hardly collected by chance
    del former_training

    list(loader)
    gc.collect()
    assert [file.name for file in tmp_path.iterdir()] == [str(os.getpid())]
