"""Whether the videos of a new project show persons, and the settings that follow if they do not."""

import contextlib
import json
import logging
import math
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Literal

from cocon.config import merged
from cocon.config.schema import Config, Recipe
from cocon.datasets.manifest import Video
from cocon.errors import AssetError, CoConError
from cocon.files import assets
from cocon.machine.host import environment_for_others
from cocon.video import VideoError, is_video, open_video

log = logging.getLogger(__name__)

Subjects = Literal["persons", "other"]

#: stored px of the shorter side: an animal of a twentieth of the picture's width then has a dozen
_SHORT_SIDE = 192
#: videos whose size is looked up, and in which persons are looked for
_SIZED, _SEARCHED = 5, 48


def settings_of_subjects(
    config: Config,
    name: str,
    recipe: str,
    videos: Sequence[Video],
    tell: Callable[[str], object],
    *,
    subjects: Subjects | None = None,
    download: bool = True,
) -> dict[str, Any]:
    """What a new data set's settings need on top if no persons are found in it; else nothing.

    Nothing is looked at where the configuration has decided: by its views, or by naming a backend.

    Args:
        config: the program's configuration, with the user's.
        name: of the data set.
        recipe: its name.
        videos: of the data set.
        tell: is given one line: what the videos show, and how to overrule it.
        subjects: what the user says that they show; None: a few frames tell, in some seconds.
        download: whether the person detector may be fetched. Without it, persons are assumed.
    """
    subjects = subjects or subjects_in(config, name, recipe, videos, tell, download)
    return without_persons(config, name, recipe, videos) if subjects == "other" else {}


def without_persons(config: Config, name: str, recipe: str, videos: Sequence[Video]) -> dict[str, Any]:
    """The settings of a data set whose subject is what moves; see :func:`settings_of_subjects`."""
    usual = config.recipes[recipe]
    if not (views := [view for view in config.views if view != "pose"]):
        return {}
    if usual.clip.framing == "whole" and usual.extraction.mask.backend != "motion":
        # Nothing is cropped, and flow shows what moves.
        return {"datasets": {name: {"views": [view for view in views if view != "mask"] or views}}}
    following: dict[str, Any] = {"extraction": {"mask": {"backend": "motion"}}}
    if usual.clip.framing == "persons":
        following = merged(following, keys_of_crops(usual, videos, views=("rgb", "flow", "mask")))
        following["clip"] = {"framing": "mask"}
    return {"datasets": {name: {"views": views}}, "recipes": {recipe: following}}


def subjects_in(
    config: Config,
    name: str,
    recipe: str,
    videos: Sequence[Video],
    tell: Callable[[str], object],
    download: bool,
) -> Subjects | None:
    """What a few frames show; None if that changes nothing. Arguments as of :func:`settings_of_subjects`."""
    mask, pose = config.recipes[recipe].extraction.mask, config.recipes[recipe].extraction.pose
    if mask.backend == "motion":
        return "other"
    if "backend" in mask.model_fields_set | pose.model_fields_set or not {"mask", "pose"} & {*config.views}:
        return None
    searched = _spread(videos, _SEARCHED)
    if not any(is_video(video.path) for video in searched):  # the run reports that
        return None
    subjects, finding = _found_in(searched, config, download)
    opposite = "other" if subjects == "persons" else "persons"
    tell(f"{finding}. To choose otherwise, delete {name}.yaml and add --subjects {opposite}")
    return subjects


def keys_of_crops(recipe: Recipe, videos: Sequence[Video], views: Sequence[str]) -> dict[str, Any]:
    """The changes of a recipe that store some views large enough to crop a small subject out of them."""
    side = max(recipe.extraction.rgb.short_side, min(_SHORT_SIDE, _short_side(videos)))
    extraction = {view: {"short_side": side} for view in views}
    extraction["flow"]["compute_short_side"] = side
    return {"extraction": extraction}


def _short_side(videos: Sequence[Video]) -> int:
    """The usual shorter side of the frames, px."""
    sides: list[int] = []
    for video in _spread(videos, _SIZED):
        with contextlib.suppress(VideoError), open_video(video.path) as reader:
            sides.append(min(next(iter(reader)).shape[:2]))
    return statistics.median_high(sides or [_SHORT_SIDE])


def _found_in(videos: Sequence[Video], config: Config, download: bool) -> tuple[Subjects, str]:
    """The subjects, and the evidence in words."""
    try:
        found = _look_at(videos, config, download)
    except CoConError as error:
        return "persons", f"The videos are taken to show persons, unchecked: {error.message}"
    frames = f"{found['frames']} sampled frames"
    counted = f"in {found['convincing']} of {frames}"
    if found["persons"]:
        return "persons", f"The videos show persons (clearly {counted})"
    # It also misses persons who are very small, or seen from above.
    finding = f"finds a person only {counted}" if found["convincing"] else f"finds nobody in {frames}"
    return "other", f"The person detector {finding}, so what moves is the subject"


def _look_at(videos: Sequence[Video], config: Config, download: bool) -> dict[str, int]:
    """The answer of ``view_extractors.pose.presence``.

    Raises:
        CoConError: there is none.
    """
    if not download and not assets.is_cached("movenet"):
        raise CoConError("a dry run does not download the person detector")
    try:
        assets.fetch("movenet")
    except AssetError as error:
        raise CoConError("the person detector cannot be downloaded") from error
    spans = [video.span or (0.0, math.inf) for video in videos]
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
    found: dict[str, int] = json.loads(done.stdout.splitlines()[-1])
    if not found["frames"]:
        raise CoConError("no frame can be decoded")
    return found


def _spread(videos: Sequence[Video], count: int) -> list[Video]:
    count = min(count, len(videos))
    return [videos[number * len(videos) // count] for number in range(count)]
