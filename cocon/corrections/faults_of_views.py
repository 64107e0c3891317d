"""The corrections of how views were extracted from videos.

A shard that is deleted, or lies in a bucket, is judged by its record alone: it is touched if it may be.
"""

import functools
from collections import deque
from collections.abc import Collection, Mapping
from itertools import islice, pairwise
from pathlib import Path
from typing import Any

from cocon.config.schema import Hmdb51Dataset
from cocon.corrections.correction import Correction, StoredResult
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import CoConError, ShardError
from cocon.files.hub import find_weights, model_files
from cocon.migrations.extraction import has_sampled_borders
from cocon.registry.published_models import PINNED, is_of_student
from cocon.registry.views import PHOTOGRAPH, view_named
from cocon.shards.format import VideoInfo
from cocon.shards.reader import Shard
from cocon.video.reading import Reading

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


def _manifest(result: StoredResult) -> Path:
    return (result.config.results / result.dataset / "manifest.csv").absolute()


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


def _has_frozen_a_subject(result: StoredResult) -> bool:
    view = _view(result)
    if not (view and result.began_before("0.8.0") and _recorded(result).get("skip_unchanged")):
        return False
    # A frame that counted as unchanged was replaced in all views, so all are judged alike: by their pictures.
    shards = result.path.parent.parent
    pictures = shards / (view if view_named(view).origin else PHOTOGRAPH) / result.path.name
    return _has_frozen_frames(pictures.absolute(), _manifest(result))


@functools.cache  # every view asks
def _has_frozen_frames(pictures: Path, manifest: Path) -> bool:
    """Return whether a shard repeats a frame that shows something new, or whether that cannot be told."""
    try:
        shard = Shard(pictures)
        videos = {} if view_named(shard.view).origin else {row.id: row for row in read_manifest(manifest)}
        for row in shard.videos.values():
            repeats = _late_repeats(shard, row.id) if row.usable else set()
            if repeats and (
                row.id not in videos or _shows_changes(videos[row.id], shard.parameters, repeats)
            ):
                return True
    except CoConError:
        return True
    return False


def _late_repeats(shard: Shard, video_id: str) -> set[int]:
    """Return the numbers of the frames that equal the one before, once a clock can have been found."""
    times = shard.times(video_id)
    frames = shard.stored(video_id, range(shard.videos[video_id].frames))
    repeats = (number for number, (before, frame) in enumerate(pairwise(frames), 1) if frame == before)
    return {number for number in repeats if times[number] - times[0] >= _THREE_TICKS}


def _shows_changes(video: Video, parameters: Mapping[str, Any], numbers: Collection[int]) -> bool:
    """Decode a video as for a shard with these parameters, and return whether one of some frames is new."""
    from cocon.video import open_video  # most upgrades need no decoder
    from cocon.video.decoder import EARLY_SIDE
    from cocon.video.unchanged import Changes

    options = {key: bool(parameters.get(key)) for key in ("as_displayed", "fill_gaps")}
    side = EARLY_SIDE if parameters.get("scale_early") else 0
    changes = Changes()
    with Reading.of(parameters).applied(), open_video(video.path, video.span, **options) as reader:
        instants = islice(reader.instants(parameters.get("fps", 0), short_side=side), max(numbers) + 1)
        for number, instant in enumerate(instants):
            if changes.changed(instant.frame, instant.time) and number in numbers:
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
        videos = read_manifest(_manifest(result))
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


def _has_poses_of_learned_videos(result: StoredResult) -> bool:
    """Every network of MMPose that could be chosen had learned sub-JHMDB."""
    is_pose_of_hmdb51 = _view(result) == "pose" and isinstance(result.section, Hmdb51Dataset)
    return is_pose_of_hmdb51 and _recorded(result).get("pose.backend") == "mmpose"


CORRECTIONS: tuple[Correction, ...] = (
    Correction(
        "lost_sampled_borders",
        "borders were judged on 12 frames of a video, which can cut off a person",
        _has_lost_sampled_borders,
    ),
    Correction(
        "rounded_first_layers",
        "the first layers of the pretrained model were rounded to int8, which distorts plain pictures",
        _has_rounded_first_layers,
    ),
    Correction("lacks_pooled_norm", "VideoMAE lacked its last norm", _lacks_pooled_norm),
    Correction(
        "lacks_own_processor",
        "the pretrained model did not get its pixel values from its own image processor",
        _lacks_own_processor,
    ),
    Correction(
        "frozen_a_subject",
        "skip_unchanged has dropped the motion of a small subject, as if that were a clock",
        _has_frozen_a_subject,
    ),
    Correction(
        "flow_of_too_few_levels",
        "a small video made tvl1_opencv miss fast motion in the larger ones after it",
        _has_flow_of_too_few_levels,
    ),
    Correction(
        "calls_intact_video_damaged", "an intact video was taken for damaged", _calls_intact_video_damaged
    ),
    Correction(
        "poses_of_learned_videos",
        "the network of its poses had learned from videos of HMDB51",
        _has_poses_of_learned_videos,
    ),
)
