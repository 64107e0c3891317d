"""The recipe, the views and the pretrained models of a new project, where the user names none."""

import contextlib
import statistics
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from cocon.config import PROGRAM, merged
from cocon.config.keys_read import defaults_of
from cocon.config.load import load_config
from cocon.config.schema import Columns, Config, FolderDataset
from cocon.datasets.manifest import Video
from cocon.datasets.own.untrimmed.chunks import extent_of
from cocon.datasets.own.untrimmed.recording import length
from cocon.datasets.own.untrimmed.rows import has_times
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.video import VideoError
from cocon.video.samples import spread_frames
from cocon.workflow.subjects import Subjects, keys_of_crops

RECIPE, OF_RECORDINGS = "small", "recordings"
PUBLISHED_MODELS = ("xclip", "dinov2")
#: s of the usual video, and the videos that tell
_LONGEST_CLIP, _MEASURED = 30, 20
#: files, and frames of each, in which the subject is measured; the side of these frames, px
_FILES, _FRAMES, _SIDE = 7, 12, 64
#: grey levels by which the subject differs from the median picture
_CONTRAST = 25
#: share of the picture below which a subject is cropped. Of 64 x 64 px it would have 9 x 9, or less. Persons
#: have fine limbs and change rooms: on folds of UR Fall, at 0.06, crops give an F1 of 0.89 against 0.80.
_SMALL, _SMALL_PERSONS = 0.02, 0.2
#: below this share, what moves is taken for a body, whose outline shows its posture
_ONE_BODY = 0.125
#: px of a crop around the subject
_CROP = 48

Choice = tuple[str, dict[str, Any]]
"""A reason in whole sentences, and the settings that follow from it."""


def shows_recordings(section: FolderDataset) -> bool:
    """Whether the table has times, or the videos have no labels and are too long to be clips."""
    if has_times(section):
        return True
    videos = list_videos(section)
    if any(video.label for video in videos):
        return False
    some = videos[:: -(-len(videos) // _MEASURED)]
    return statistics.median(length(extent_of(video.path)) for video in some) > _LONGEST_CLIP


def usual_models(folder: Path, table: Path | None, columns: Mapping[str, Any] | None = None) -> Sequence[str]:
    """The pretrained models of a new project: none for recordings, whose timelines they do not improve."""
    section = FolderDataset(
        kind="folder",
        recipe=RECIPE,
        shards=1,
        videos=folder,
        table=table,
        use_unlabelled=True,
        columns=Columns().changed_by(columns),
    )
    with contextlib.suppress(DatasetError):  # the start of the project reports it
        if shows_recordings(section):
            return ()
    return PUBLISHED_MODELS


def why_not_to_choose(config: Config) -> str:
    """Why recordings get no recipe of their own, and what to do about it; empty if they do.

    A user who has changed ``small`` means it to be used.
    """
    outcome = f"These recordings get the recipe '{RECIPE}', which is made for clips,"
    if OF_RECORDINGS not in config.recipes:
        return f"{outcome} since your config.yaml has no recipe '{OF_RECORDINGS}'."
    own, shipped = (
        defaults_of(each.recipes[RECIPE]) for each in (config, load_config(PROGRAM / "config.yaml"))
    )
    if changed := [key for key in own | shipped if own.get(key) != shipped.get(key)]:
        return (
            f"{outcome} since you have changed its {', '.join(changed)}. For one that is made for "
            f"recordings, delete the new settings and name the recipe '{OF_RECORDINGS}'."
        )
    return ""


def choice_for(config: Config, name: str, videos: Sequence[Video], subjects: Subjects | None) -> Choice:
    """The recipe of recordings, their views, and whether these are cropped.

    Keypoints find persons, whose masks add nothing to timelines; the mask of what moves finds other subjects.
    """
    usual, is_other = config.recipes[OF_RECORDINGS], subjects == "other"
    follows, limit = ("mask", _SMALL) if is_other else ("pose", _SMALL_PERSONS)
    share, mask = share_of_subject(videos), usual.extraction.mask
    if is_other:
        has_mask = mask.backend == "motion" or 0 < share < _ONE_BODY
    else:  # the user has asked for it
        has_mask = "backend" in mask.model_fields_set or "pose" not in config.views
    unused = {"pose": is_other, "mask": not has_mask}
    views = [view for view in config.views if not unused.get(view)] or list(config.views)
    keys: dict[str, Any] = {"extraction": {"mask": {"backend": "motion"}}} if is_other and has_mask else {}
    found = (
        f"What moves covers {share:.1%} of the picture" if share else "Nothing moves in the sampled frames"
    )
    reason = f"{found}, so the encoders see the whole picture."
    if 0 < share < limit and follows in views:
        reason = f"{found}, less than {limit:.0%}, so the encoders see a crop around it."
        cropped = ("rgb", "flow", "mask") if is_other else ("rgb", "flow")
        keys = merged(keys, keys_of_crops(usual, videos, cropped))
        keys["clip"] = {"framing": "mask" if is_other else "persons", "crop": dict.fromkeys(cropped, _CROP)}
        if not is_other:  # beside the skeleton, it loses 6 points of F1 on folds of UR Fall
            keys["evaluation"] = {"motion": False}
    recipes = {"recipes": {OF_RECORDINGS: keys}} if keys else {}
    reason += " Without persons there is no pose." * is_other
    return reason, {"datasets": {name: {"recipe": OF_RECORDINGS, "views": views}}, **recipes}


def share_of_subject(videos: Sequence[Video]) -> float:
    """The usual share of the picture that differs from its file's median picture, where any does; else 0."""
    import cv2

    paths, shares = list(dict.fromkeys(video.path for video in videos)), []
    shrink = partial(cv2.resize, dsize=(_SIDE, _SIDE), interpolation=cv2.INTER_AREA)
    for path in paths[:: -(-len(paths) // _FILES)]:
        with contextlib.suppress(VideoError):  # the extraction reports it
            grey_THW = np.mean(spread_frames(path, _FRAMES, shrink), axis=3)
            differences_THW = grey_THW - np.median(grey_THW, axis=0)
            differences_THW -= np.median(differences_THW, axis=(1, 2), keepdims=True)  # of the light
            shares += (np.abs(differences_THW) > _CONTRAST).mean((1, 2)).tolist()
    return float(np.quantile([share for share in shares if share] or 0, 0.75))
