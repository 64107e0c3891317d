"""Empty views: frames in which no person was found or nothing moves, and what to tell users about them."""

from collections.abc import Iterable, Mapping
from pathlib import Path

import numpy as np

from cocon.registry.views import FLOW_ZERO
from cocon.shards.codecs import without_numba
from cocon.shards.format import VideoInfo
from cocon.shards.reader import Shard

MANY = 0.2
"""A larger share of the frames is worth a look."""

ADVICE = (
    "look at some with cocon shards show; persons in them may be too small or blurred for the network. For "
    "videos without people, leave out pose and set the backend of mask to motion"
)
_ADVICE_OF_MOTION = (
    "the camera moves there, or the subject is away or never leaves its place. Crops that follow the mask "
    "show the whole picture then"
)

#: share of empty frames from which a view shows nothing; networks take some things for persons
_NEARLY_ALL = 0.9
#: shards, videos of each, and frames of each in which flow is looked for
_SAMPLE = 8, 25, 8


def share(rows: Iterable[VideoInfo]) -> float | None:
    """The share of the frames of these videos that have nobody; None: it is not known."""
    known = [row for row in rows if row.usable and row.nobody >= 0]
    return sum(row.nobody for row in known) / sum(row.frames for row in known) if known else None


def looked_for(backend: str | None) -> str:
    """What a backend of mask or pose finds: ``persons``, or any ``subjects``."""
    return "subjects" if backend == "motion" else "persons"


def sentence(view: str, part: float, backend: str | None = None) -> str:
    """The share of a view that this backend made, in words, with advice when it is high."""
    digits = 0 if part >= 0.1 or not part else 1
    of_persons = looked_for(backend) == "persons"
    fault, advice = (
        ("no person detected", ADVICE) if of_persons else ("nothing stands out", _ADVICE_OF_MOTION)
    )
    text = f"{view}: {fault} in {100 * part:.{digits}f} % of the frames"
    return f"{text}; {advice}" if part > MANY else text


def empty_views(shards: Mapping[str, Iterable[Path]]) -> list[str]:
    """Sentences on the views that are empty in nearly all frames, with what to do; none if all is well.

    Args:
        shards: the files of each view; those that are not on this machine are passed over.

    Raises:
        ShardError: a shard is damaged.
    """
    files = {view: [path for path in paths if Path(path).is_file()] for view, paths in shards.items()}
    empty = {
        view: part
        for view in ("mask", "pose")
        if (part := share(row for path in files.get(view, []) for row in Shard(path).videos.values()) or 0)
        >= _NEARLY_ALL
    }
    found, persons = [], {}
    for view, part in empty.items():
        backend = Shard(files[view][0]).parameters.get("backend")
        if looked_for(backend) == "persons":
            persons[view] = part
        else:
            found.append(f"{sentence(view, part, backend)}.")
    if persons:
        found.append(
            f"No person was found in {100 * min(persons.values()):.0f} % of the frames, so there is "
            f"nothing to learn from {' and '.join(persons)}. For videos without people, set "
            "`views: [rgb, flow]` in the configuration, or add mask with the backend motion and "
            "`clip.framing: mask`; if they are there but small, crop the videos."
        )
    if (part := _still_share(files.get("flow", []))) >= _NEARLY_ALL:
        found.append(
            f"The flow is zero in {100 * part:.0f} % of a sample of the frames. If the videos repeat "
            "frames, set `extraction.flow.reference_fps: 30` in the recipe; if they move slowly, a lower "
            "value such as 5; if nothing moves, leave flow out of `views`."
        )
    return found


def _still_share(paths: list[Path]) -> float:
    """The share of a sample of frames of flow in which no vector is longer than a rounding error.

    The sample ends where so many frames move that the share cannot reach :data:`_NEARLY_ALL`.
    """
    sample = []
    for shard in (Shard(paths[index]) for index in _spread(len(paths), _SAMPLE[0])):
        rows = [row for row in shard.videos.values() if row.usable]
        sample += [(shard, rows[index]) for index in _spread(len(rows), _SAMPLE[1])]
    still: list[bool] = []
    for shard, row in sample:
        with without_numba():
            flow_THW2 = shard.read(row.id, _spread(row.frames, _SAMPLE[2])).astype(np.int16) - FLOW_ZERO
        still += (np.abs(flow_THW2).max(axis=(1, 2, 3)) <= 2).tolist()
        if still.count(False) > (1 - _NEARLY_ALL) * len(sample) * _SAMPLE[2]:
            break
    return sum(still) / max(1, len(still))


def _spread(length: int, count: int) -> list[int]:
    """At most ``count`` indices at even distances."""
    return [int(index) for index in np.linspace(0, length - 1, min(length, count))]
