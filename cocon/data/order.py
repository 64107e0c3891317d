"""Orders the clips of an epoch so that each batch comes from a few recordings.

The easiest way to tell two clips apart is who is in them. Negatives from the same recording take that
shortcut away, but a batch has to contain them first.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from cocon.shards.ranges import range_of


def recording_names(video_ids: Sequence[str]) -> list[str]:
    """Return the recording that each video is a range of; a whole video is its own recording."""
    return [range_of(video)[0] for video in video_ids]


@dataclass(frozen=True)
class RecordingRuns:
    """Arranges videos in runs whose members are ranges of the same recording.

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
