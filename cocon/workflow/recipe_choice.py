"""The recipe and the pretrained models of a new project, where the user names none."""

import contextlib
import statistics
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from cocon.config import PROGRAM
from cocon.config.keys_read import defaults_of
from cocon.config.load import load_config
from cocon.config.schema import Columns, Config, FolderDataset
from cocon.datasets.manifest import Video
from cocon.datasets.own.untrimmed.chunks import extent_of
from cocon.datasets.own.untrimmed.recording import length
from cocon.datasets.own.untrimmed.rows import has_times
from cocon.datasets.own.untrimmed.time_step import TimeStep
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.registry.protocols import STEP
from cocon.video import VideoError
from cocon.video.samples import spread_frames
from cocon.workflow.subjects import MaskUse

RECIPE, OF_RECORDINGS, CROPPED = "small", "recordings", "recordings_cropped"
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
    if lacking := {OF_RECORDINGS, CROPPED} - config.recipes.keys():
        return f"{outcome} since your config.yaml has no recipe '{min(lacking)}'."
    own, shipped = (
        defaults_of(each.recipes[RECIPE]) for each in (config, load_config(PROGRAM / "config.yaml"))
    )
    if changed := [key for key in own | shipped if own.get(key) != shipped.get(key)]:
        return (
            f"{outcome} since you have changed its {', '.join(changed)}. For one that is made for "
            f"recordings, delete the new settings and name the recipe '{OF_RECORDINGS}' or '{CROPPED}'."
        )
    return ""


def recipe_of_recordings(share: float, persons: bool) -> tuple[str, str]:
    """The recipe that sees the whole picture or, for a small subject, that which crops; and why."""
    limit = _SMALL_PERSONS if persons else _SMALL
    found = (
        f"What moves covers {share:.1%} of the picture" if share else "Nothing moves in the sampled frames"
    )
    if 0 < share < limit:
        return CROPPED, f"{found}, less than {limit:.0%}, so the encoders see a crop around it."
    return OF_RECORDINGS, f"{found}, so the encoders see the whole picture."


def use_of_mask(share: float, step: TimeStep) -> MaskUse | None:
    """What the mask of a subject that is no person does in the recipe that sees the whole picture."""
    if 0 < share < _SMALL:  # its encoders of single frames tell quick events apart, at a fraction of the cost
        return "crops" if step.seconds < STEP else None
    return "silhouette" if 0 < share < _ONE_BODY and not step.only_quick else None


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
