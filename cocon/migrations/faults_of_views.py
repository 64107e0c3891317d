"""The corrections of how views were extracted from videos.

A shard that is deleted, or lies in a bucket, is judged by its record alone: it is touched if it may be.
"""

import functools
from collections import deque
from collections.abc import Mapping
from itertools import pairwise
from pathlib import Path
from typing import Any

from cocon.datasets.manifest import read_manifest
from cocon.errors import CoConError, ShardError
from cocon.files.hub import find_weights, model_files
from cocon.migrations.correction import Correction, StoredResult
from cocon.migrations.extraction import has_sampled_borders
from cocon.registry.published_models import PINNED, is_of_student
from cocon.registry.views import PHOTOGRAPH, view_named
from cocon.shards.format import VideoInfo
from cocon.shards.reader import Shard

#: A subject was taken for a clock after three ticks, which last at least so many seconds.
_THREE_TICKS = 1.7
#: OpenCV's TV-L1 leaves out the levels of its pyramid that have a shorter side, in px.
_SMALLEST_LEVEL = 16


def _view(result: StoredResult) -> str:
    """Return the view of a shard, or "" for any other result."""
    folder, _, rest = result.name.partition("/")
    return rest.partition("/")[0] if folder == "shards" else ""


def _opened(path: Path) -> Shard | None:
    try:
        return Shard(path)
    except ShardError:
        return None


def _recorded(result: StoredResult) -> dict[str, Any]:
    """Return the settings under ``extraction`` in a result's record."""
    prefix = "extraction."
    return {
        key.removeprefix(prefix): value for key, value in result.made_with.items() if key.startswith(prefix)
    }


def _has_lost_sampled_borders(result: StoredResult) -> bool:
    """All views of a video have lost the same borders, so their shards are touched together."""
    if not _view(result):
        return False
    if shard := _opened(result.path):
        return shard.is_outdated
    return has_sampled_borders(_recorded(result))


def _cuts_sampled_borders(model: Mapping[str, Any]) -> bool:
    return any(map(has_sampled_borders, model["extraction"].values()))


def _of_pretrained(result: StoredResult) -> Mapping[str, Any]:
    """Return the parameters of a shard of embeddings as far as they are known; nothing for other results."""
    view = _view(result)
    if not view or not view_named(view).is_pretrained:
        return {}
    shard = _opened(result.path)
    parameters = shard.parameters if shard else _as_recorded(result)
    # Tracks and sensors have names of the user's choice as well, but no model.
    return parameters if parameters.get("model") and not is_of_student(parameters) else {}


def _as_recorded(result: StoredResult) -> dict[str, Any]:
    """Return what the record of a shard of embeddings tells of its parameters."""
    recorded = _recorded(result)
    is_corrected = recorded.get("published.legacy_networks") is False
    return {
        "model": result.made_with.get("model"),
        "precision": "float32" if recorded.get("published.precision") == "float32" else "auto",
        "exact_first_layers": is_corrected,
        "pooled_norm": is_corrected,
        "own_processor": recorded.get("published.own_processor"),
    }


def _has_rounded_first_layers(result: StoredResult) -> bool:
    """A video encoder's ``auto`` is int8 on most processors, and its shard does not say where it was made."""
    parameters = _of_pretrained(result)
    return parameters.get("precision") in ("int8", "auto") and not parameters.get("exact_first_layers")


def _lacks_pooled_norm(result: StoredResult) -> bool:
    parameters = _of_pretrained(result)
    if not parameters or parameters.get("pooled_norm") or parameters["model"] in PINNED:
        return False
    # The model's files tell what it is. If this machine lacks them, its name has to.
    if source := find_weights(parameters.get("weights", ""), [Path(parameters["model"])]):
        return bool(model_files(source).document("config.json").get("model_type") == "videomae")
    return "videomae" in parameters["model"].lower()


def _lacks_own_processor(result: StoredResult) -> bool:
    """The pinned models state all that their processors do. For others, only running the processor tells."""
    parameters = _of_pretrained(result)
    if not parameters or "video" in parameters:
        return False
    return parameters["model"] not in PINNED and not parameters.get("own_processor")


def _may_have_frozen_a_subject(result: StoredResult) -> bool:
    view = _view(result)
    if not (view and result.began_before("0.8.0") and _recorded(result).get("skip_unchanged")):
        return False
    # A frame that counted as unchanged was replaced in all views, so all are judged alike: by their pictures.
    shards = result.path.parent.parent
    pictures = shards / (view if view_named(view).origin else PHOTOGRAPH) / result.path.name
    try:
        shard = Shard(pictures)
        return any(_comes_to_a_halt(shard, row) for row in shard.videos.values() if row.usable)
    except ShardError:
        return True


def _comes_to_a_halt(shard: Shard, row: VideoInfo) -> bool:
    """Return whether a video's frames begin to repeat exactly, after they have changed for long enough."""
    times = shard.times(row.id)
    frames: deque[bytes] = deque(maxlen=3)
    for number, frame in enumerate(shard.stored(row.id, range(row.frames))):
        frames.append(frame)
        is_late = times[number] - times[0] >= _THREE_TICKS
        if is_late and len(frames) == 3 and frames[0] != frames[1] == frames[2]:
            return True
    return False


def _has_flow_of_too_few_levels(result: StoredResult) -> bool:
    """OpenCV lowered the number of levels for a small video, and kept it for the rest of the shard."""
    if _view(result) != "flow" or not result.began_before("0.4.0"):
        return False
    shard = _opened(result.path)
    if shard is None or shard.parameters.get("backend") != "tvl1_opencv":
        return False
    levels = [_levels(row, shard.parameters) for row in shard.videos.values() if row.usable]
    return any(earlier < later for earlier, later in pairwise(levels))


def _levels(row: VideoInfo, parameters: Mapping[str, Any]) -> int:
    """Return how many levels the pyramid of a video should have had."""
    options = parameters["tvl1_opencv"]
    side = parameters.get("compute_short_side") or min(row.source_height, row.source_width)
    levels = 1
    while levels < options["scales"] and (side := round(side * options["scale_step"])) >= _SMALLEST_LEVEL:
        levels += 1
    return levels


def _calls_intact_video_damaged(result: StoredResult) -> bool:
    view = _view(result)
    if not view or view_named(view).origin or not result.began_before("0.3.0"):
        return False
    shard = _opened(result.path)
    damaged = {row.id for row in shard.videos.values() if row.status != "ok"} if shard else set()
    if not damaged:
        return False
    try:
        videos = read_manifest(result.config.results / result.dataset / "manifest.csv")
    except CoConError:
        return True
    return any(_is_intact(video.path.absolute()) for video in videos if video.id in damaged)


@functools.cache  # every view asks
def _is_intact(path: Path) -> bool:
    from cocon.video import VideoError, open_video  # most upgrades need no decoder

    try:
        with open_video(path) as video:
            deque(video, maxlen=0)
            return not video.reason
    except VideoError:
        return False


CORRECTIONS: tuple[Correction, ...] = (
    Correction(
        "0.20.0",
        "borders were judged on 12 frames of a video, which can cut off a person",
        _has_lost_sampled_borders,
        touches_answers=_cuts_sampled_borders,
    ),
    Correction(
        "0.20.0",
        "the first layers of the pretrained model were rounded to int8, which distorts plain pictures",
        _has_rounded_first_layers,
    ),
    Correction("0.20.0", "VideoMAE lacked its last norm", _lacks_pooled_norm),
    Correction(
        "0.20.0",
        "the pretrained model did not get its pixel values from its own image processor",
        _lacks_own_processor,
    ),
    Correction(
        "0.20.0",
        "skip_unchanged could take a small subject for a clock, and drop its motion",
        _may_have_frozen_a_subject,
    ),
    Correction(
        "0.20.0",
        "a small video made tvl1_opencv miss fast motion in the larger ones after it",
        _has_flow_of_too_few_levels,
    ),
    Correction("0.20.0", "an intact video was taken for damaged", _calls_intact_video_damaged),
)
