"""The order in which the clips of an epoch come, alike in every process."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from cocon.data.training_videos import steps_per_epoch
from cocon.shards.ranges import range_of

#: Identifies a clip in a data set by the epoch and the clip's number.
Key = tuple[int, int]


def recording_names(video_ids: Sequence[str]) -> list[str]:
    """Return the recording that each video is a range of; a whole video is its own recording."""
    return [range_of(video)[0] for video in video_ids]


@dataclass(frozen=True)
class RecordingRuns:
    """Arranges videos in runs whose members are ranges of the same recording.

    The easiest way to tell two clips apart is who is in them. Negatives from the same recording take that
    shortcut away, but a batch has to contain them first.

    Attributes:
        video_ids: the videos. A range is named after its recording, as ``day1@12.000-16.800``.
        length: the number of videos in a run.
    """

    video_ids: Sequence[str]
    length: int

    def arrange(self, shuffled_V: np.ndarray, generator: np.random.Generator) -> np.ndarray:
        """Return the indices of shuffled videos, each once, in runs that are shuffled too.

        Where a recording ends within a run, another one fills it. Videos that do not fill a run come last.
        """
        names, recording_V = np.unique(recording_names(self.video_ids), return_inverse=True)
        rank_V = generator.permutation(len(names))[recording_V]
        whole_runs = len(shuffled_V) // self.length
        in_runs, left_over = np.split(shuffled_V, [whole_runs * self.length])
        by_recording = in_runs[np.argsort(rank_V[in_runs], kind="stable")]
        runs = generator.permutation(by_recording.reshape(whole_runs, self.length))
        return np.concatenate([runs.ravel(), left_over])


@dataclass
class EpochBatches:
    """Batches of keys for :class:`~cocon.data.clips.ClipDataset`, a new random order in every epoch.

    Process r of W takes the r-th part of every batch of W * ``batch_size`` clips, so that W processes see
    what one process with batches of that size would see. The remainder is dropped for this epoch.

    With n clips per video an epoch has as many batches and clips as with one, of an n-th of the videos: n
    epochs in a row show every video once.

    Args:
        videos: number of videos.
        batch_size: clips per process.
        seed: seed of the order.
        rank: number of this process.
        size: number of processes.
        per_video: clips of a video in a batch, one after another; ``batch_size`` is a multiple of it.
        runs: keeps videos of the same recording together; None: their order is entirely random.

    Attributes:
        epoch: which epoch to iterate over.
        first: batches to skip, because an interrupted run has already used them.
        steps: batches per epoch.

    Raises:
        DatasetError: when there are too few videos for one batch.
    """

    videos: int
    batch_size: int
    seed: int
    rank: int = 0
    size: int = 1
    per_video: int = 1
    runs: RecordingRuns | None = None

    def __post_init__(self) -> None:
        self.epoch = 0
        self.first = 0
        self.steps = steps_per_epoch(self.videos, self.batch_size, size=self.size)

    def __len__(self) -> int:
        return self.steps - self.first

    def __iter__(self) -> Iterator[list[Key]]:
        pass_number, part = divmod(self.epoch, self.per_video)
        generator = np.random.default_rng([self.seed, pass_number])
        order_V = generator.permutation(self.videos)
        if self.runs:
            order_V = self.runs.arrange(order_V, generator)
        videos_per_batch = self.batch_size // self.per_video
        for step in range(part * self.steps + self.first, (part + 1) * self.steps):
            begin = (step * self.size + self.rank) * videos_per_batch
            yield _keys(self.epoch, order_V[begin : begin + videos_per_batch].tolist(), self.per_video)


def _keys(epoch: int, numbers: Iterable[int], per_video: int) -> list[Key]:
    """Return the keys of these videos' clips, with the clips of each video next to each other."""
    return [(epoch, number * per_video + part) for number in numbers for part in range(per_video)]


def fixed_batches(
    videos: int, batch_size: int, *, rank: int = 0, size: int = 1, per_video: int = 1
) -> list[list[Key]]:
    """Return this process's validation batches, which are always the same and keep the videos' order.

    A last, smaller batch is left out (the loss depends on the number of candidates), unless it is the only
    one: then every process takes an equal share of it. When there are fewer videos than processes, every
    process takes all of them, and each has to compute the loss separately.

    Args:
        videos: number of videos.
        batch_size: clips per process.
        rank: number of this process.
        size: number of processes.
        per_video: clips of each video.
    """
    if videos < size:
        rank = 0
        size = 1
    videos_per_batch = min(batch_size // per_video, videos // size)
    count = videos // (videos_per_batch * size)
    starts = [(step * size + rank) * videos_per_batch for step in range(count)]
    return [_keys(0, range(begin, begin + videos_per_batch), per_video) for begin in starts]
