"""The time in which a video's picture is blank. It has no class, and does not count as observed."""

import json
from collections.abc import Mapping, Sequence

import numpy as np

from cocon.shards import ShardSet
from cocon.timelines.classifier.intervals import holding, runs_of

#: The reason why a readable video has no label, and the remark on one whose blank time is left out.
BLANK = "the picture is blank"
PARTLY_BLANK = f"at times {BLANK}"
#: The reason if something can be seen, but too briefly for any window.
MOSTLY_BLANK = f"most of the time {BLANK}"
#: Fewer blank seconds are a flash or a cut, which must not divide a bout.
_SHORTEST = 0.5


def blank_time(is_blank_F: Sequence[bool], times: np.ndarray) -> np.ndarray:
    """Return the starts and ends of a video's blank stretches, (B, 2), given its F + 1 times in seconds."""
    blank_B2: np.ndarray = times[runs_of(np.array(is_blank_F))]
    return blank_B2 if all(is_blank_F) else blank_B2[np.diff(blank_B2)[:, 0] > _SHORTEST - 1e-3]


def extracted_blank_time(shards: Mapping[str, ShardSet], video_id: str) -> np.ndarray:
    """Return the :func:`blank_time` that ``view_extractors.serve`` has noted beside temporary shards."""
    stored = next(iter(shards.values()))
    flags = json.loads(stored.shards[0].path.with_name("blank.json").read_bytes())
    return blank_time(flags[video_id], stored.times(video_id))


def visible_steps(blank_B2: np.ndarray, times_T: np.ndarray, step: float) -> list[slice]:
    """Return the runs of time steps, which begin at these times and last ``step`` s, outside blank time."""
    return [slice(*run) for run in runs_of(holding(blank_B2, times_T + step / 2) < 0)]
