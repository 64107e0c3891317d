"""Empty views: frames in which no person was found or nothing moves, and what to tell users about them."""

from collections.abc import Iterable, Mapping
from pathlib import Path

import numpy as np

from cocon.registry.backends import FROM_FILES
from cocon.registry.views import FLOW_ZERO
from cocon.shards.codecs import without_numba
from cocon.shards.format import VideoInfo
from cocon.shards.reader import Shard

MANY = 0.2
"""Users get advice if more than this share of a view's frames is empty."""

ADVICE = (
    "look at some with cocon shards show; persons in them may be too small or blurred for the network. For "
    "videos without people, leave out pose and set the backend of mask to motion"
)
_MOTION_ADVICE = (
    "the camera moves there, or the subject is away or never leaves its place. Crops that follow the mask "
    "show the whole frame then"
)

#: A view with this share of empty frames is useless. It is below 1, since detectors have false positives.
_NEARLY_ALL = 0.9
#: The sample in which flow is checked for motion.
_SAMPLED_SHARDS = 8
_VIDEOS_PER_SHARD = 25
_FRAMES_PER_VIDEO = 8


def share(rows: Iterable[VideoInfo]) -> float | None:
    """Return the share of these videos' frames without a detected person, or None if it is unknown."""
    known = [row for row in rows if row.usable and row.nobody >= 0]
    if not known:
        return None
    return sum(row.nobody for row in known) / sum(row.frames for row in known)


def looked_for(backend: str | None) -> str:
    """Return the word for what a backend of mask or pose detects: ``persons`` or ``subjects``."""
    return "subjects" if backend in ("motion", FROM_FILES) else "persons"


def sentence(view: str, part: float, backend: str | None = None) -> str:
    """Describe a view's share of empty frames, with advice if it is high.

    Args:
        view: the name of the view.
        part: the share of its frames that are empty, from 0 to 1.
        backend: the backend that extracted the view.
    """
    digits = 0 if part >= 0.1 or not part else 1
    if backend == FROM_FILES:
        fault = "the images are black or missing"
        advice = "look at some with cocon shards show"
    elif looked_for(backend) == "persons":
        fault = "no person detected"
        advice = ADVICE
    else:
        fault = "nothing stands out"
        advice = _MOTION_ADVICE
    text = f"{view}: {fault} in {100 * part:.{digits}f} % of the frames"
    return f"{text}; {advice}" if part > MANY else text


def empty_views(shards: Mapping[str, Iterable[Path]]) -> list[str]:
    """Return warnings, with advice, about the views that are empty in nearly all frames.

    Args:
        shards: the files of each view; those that are not on this machine are passed over.

    Raises:
        ShardError: a shard is damaged.
    """
    files = {view: [path for path in paths if Path(path).is_file()] for view, paths in shards.items()}
    messages = []
    without_persons = {}
    for view in ("mask", "pose"):
        rows = (row for path in files.get(view, []) for row in Shard(path).videos.values())
        empty_share = share(rows) or 0
        if empty_share < _NEARLY_ALL:
            continue
        backend = Shard(files[view][0]).parameters.get("backend")
        if looked_for(backend) == "persons":
            without_persons[view] = empty_share
        else:
            messages.append(f"{sentence(view, empty_share, backend)}.")
    if without_persons:
        messages.append(
            f"No person was found in {100 * min(without_persons.values()):.0f} % of the frames, so there is "
            f"nothing to learn from {' and '.join(without_persons)}. For videos without people, set "
            "`views: [rgb, flow]` in the configuration, or add mask with the backend motion and "
            "`clip.framing: mask`; if they are there but small, crop the videos."
        )
    if (empty_share := _still_share(files.get("flow", []))) >= _NEARLY_ALL:
        messages.append(
            f"The flow is zero in {100 * empty_share:.0f} % of a sample of the frames. If the videos repeat "
            "frames, set `extraction.flow.reference_fps: 30` in the recipe; if they move slowly, a lower "
            "value such as 5; if nothing moves, leave flow out of `views`."
        )
    return messages


def _still_share(paths: list[Path]) -> float:
    """Estimate the share of flow frames in which no vector is longer than a rounding error.

    Sampling stops early once the share can no longer reach :data:`_NEARLY_ALL`.
    """
    sample = []
    for shard_index in _even_indices(len(paths), _SAMPLED_SHARDS):
        shard = Shard(paths[shard_index])
        rows = [row for row in shard.videos.values() if row.usable]
        sample += [(shard, rows[index]) for index in _even_indices(len(rows), _VIDEOS_PER_SHARD)]
    still: list[bool] = []
    for shard, row in sample:
        frames = _even_indices(row.frames, _FRAMES_PER_VIDEO)
        with without_numba():
            flow_THW2 = shard.read(row.id, frames).astype(np.int16) - FLOW_ZERO
        still += (np.abs(flow_THW2).max(axis=(1, 2, 3)) <= 2).tolist()
        if still.count(False) > (1 - _NEARLY_ALL) * len(sample) * _FRAMES_PER_VIDEO:
            break
    return sum(still) / max(1, len(still))


def _even_indices(length: int, count: int) -> list[int]:
    """Return at most ``count`` evenly spaced indices below ``length``."""
    return [int(index) for index in np.linspace(0, length - 1, min(length, count))]
