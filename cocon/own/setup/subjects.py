"""Whether the videos of a new project show persons, and how large their subject is."""

import contextlib
import json
import logging
import math
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Literal

import numpy as np

from cocon.config.schema import Config
from cocon.datasets.manifest import Video
from cocon.errors import AssetError, CoConError
from cocon.files import assets
from cocon.machine.host import environment_for_others
from cocon.video import VideoError, is_video, open_video
from cocon.video.samples import spread_frames

log = logging.getLogger(__name__)

Subjects = Literal["persons", "other"]

#: The number of videos whose size is looked up, and of those that are searched for persons.
_SIZED = 5
_SEARCHED = 48
#: The subject is measured in so many files, in so many frames of each, which are shrunk to this side, px.
_FILES = 7
_FRAMES = 12
_SIDE = 64
#: grey levels by which the subject differs from the median picture
_CONTRAST = 25


def subjects_in(
    config: Config,
    recipe: str,
    name: str,
    videos: Sequence[Video],
    tell: Callable[[str], object],
    download: bool = True,
    *,
    is_fit: bool = False,
) -> Subjects | None:
    """Return whether a few frames show persons, or None if the views or a named backend have decided.

    Args:
        config: the program's configuration, with the user's.
        recipe: the name of the recipe.
        name: the name of the data set.
        videos: its videos.
        tell: is given one line: what the videos show, and how to overrule it.
        download: whether the person detector may be fetched. Without it, persons are assumed.
        is_fit: whether the user has called Python's ``fit``, which has no ``--subjects``.
    """
    mask = config.recipes[recipe].extraction.mask
    pose = config.recipes[recipe].extraction.pose
    if mask.backend == "motion":
        return "other"
    if "backend" in mask.model_fields_set | pose.model_fields_set or not {"mask", "pose"} & {*config.views}:
        return None
    searched = _spread(videos, _SEARCHED)
    if not any(is_video(video.path) for video in searched):  # the run reports that
        return None
    subjects, finding = _found_in(searched, config, download)
    opposite, backend = ("other", "motion") if subjects == "persons" else ("persons", "selfie")
    if is_fit:
        remedy = f"set recipes.{recipe}.extraction.mask.backend to {backend} in `settings`"
    else:
        remedy = f"delete {name}.yaml and add --subjects {opposite}"
    tell(f"{finding}. To choose otherwise, {remedy}")
    return subjects


def share_of_subject(videos: Sequence[Video]) -> float:
    """Return the typical share of the picture that differs from its median over time; 0 if none does."""
    import cv2

    paths = list(dict.fromkeys(video.path for video in videos))
    shares = []
    shrink = partial(cv2.resize, dsize=(_SIDE, _SIDE), interpolation=cv2.INTER_AREA)
    for path in paths[:: math.ceil(len(paths) / _FILES)]:
        with contextlib.suppress(VideoError):  # the extraction reports it
            grey_THW = np.mean(spread_frames(path, _FRAMES, shrink), axis=3)
            differences_THW = grey_THW - np.median(grey_THW, axis=0)
            # A change of the light is no subject.
            differences_THW -= np.median(differences_THW, axis=(1, 2), keepdims=True)
            shares += (np.abs(differences_THW) > _CONTRAST).mean((1, 2)).tolist()
    return float(np.quantile([share for share in shares if share] or 0, 0.75))


def short_side(videos: Sequence[Video]) -> float:
    """Return the median shorter side of the frames, px; infinity if no video can be read."""
    sides: list[float] = []
    for video in _spread(videos, _SIZED):
        with contextlib.suppress(VideoError), open_video(video.path) as reader:
            sides.append(min(next(iter(reader)).shape[:2]))
    return statistics.median_high(sides or [math.inf])


def has_colours(videos: Sequence[Video]) -> bool:
    """Return whether any of a few videos has colours, which depth and infrared have not."""
    for video in _spread(videos, _SIZED):
        with contextlib.suppress(VideoError), open_video(video.path) as reader:
            if np.ptp(next(iter(reader)), axis=2).max() > _CONTRAST:
                return True
    return False


def _found_in(videos: Sequence[Video], config: Config, download: bool) -> tuple[Subjects, str]:
    """Return what the videos show, and the evidence in words."""
    try:
        counts = _look_at(videos, config, download)
    except CoConError as error:
        return "persons", f"The videos are assumed to show persons, unchecked: {error.message}"
    frames = f"{counts['frames']} sampled frames"
    counted = f"in {counts['convincing']} of {frames}"
    if counts["persons"]:
        return "persons", f"The videos show persons (the detector is confident {counted}, which is enough)"
    # It also misses persons who are very small, or seen from above.
    finding = f"finds a person only {counted}" if counts["convincing"] else f"finds nobody in {frames}"
    return "other", f"The person detector {finding}, so what moves is the subject"


def _look_at(videos: Sequence[Video], config: Config, download: bool) -> dict[str, int]:
    """Run the person detector, ``view_extractors.pose.presence``, and return its counts.

    Raises:
        CoConError: the detector is missing or fails, or no frame can be decoded.
    """
    if not download and not assets.is_cached("movenet"):
        raise CoConError("a dry run does not download the person detector")
    try:
        assets.fetch("movenet")
    except AssetError as error:
        raise CoConError("the person detector cannot be downloaded") from error
    # The detector does not know the rate of a folder of frames, so it looks at all of it.
    spans = [video.span if video.span and not video.path.is_dir() else (0.0, math.inf) for video in videos]
    ranges = [(str(video.path), *span) for video, span in zip(videos, spans, strict=True)]
    python = config.interpreters.get("movenet", sys.executable)
    with tempfile.TemporaryDirectory() as scratch:
        try:
            done = subprocess.run(
                [python, "-P", "-m", "view_extractors.pose.presence"],
                input=json.dumps(ranges),
                env=environment_for_others(Path(scratch)),
                capture_output=True,
                errors="replace",
                check=True,
            )
        except (OSError, subprocess.CalledProcessError) as error:
            log.debug("%s", getattr(error, "stderr", error))
            raise CoConError("the person detector does not run; -v says why") from error
    counts: dict[str, int] = json.loads(done.stdout.splitlines()[-1])
    if not counts["frames"]:
        raise CoConError("no frame can be decoded")
    return counts


def _spread(videos: Sequence[Video], count: int) -> list[Video]:
    """Return at most ``count`` evenly spaced videos."""
    count = min(count, len(videos))
    return [videos[number * len(videos) // count] for number in range(count)]
