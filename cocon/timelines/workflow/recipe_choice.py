"""Whether a new project has recordings, and the recipe, views and crops that suit their subject."""

import logging
import math
import statistics
from collections.abc import Sequence
from typing import Any

from cocon.config import PROGRAM, merged
from cocon.config.keys_read import defaults_of
from cocon.config.load import load_config
from cocon.config.schema import Config, FolderDataset
from cocon.config.usual_recipes import RECIPE
from cocon.datasets.chunks import extent_of
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.folder.folder_table import clips_in_folder
from cocon.own.partners.observed import with_own_files
from cocon.own.setup.recipe_choice import Choice, keys_of_crops
from cocon.own.setup.subjects import Subjects
from cocon.signals.recordings import signals_below
from cocon.timelines.recordings.recording import length
from cocon.timelines.recordings.rows import has_times

log = logging.getLogger(__name__)

OF_RECORDINGS = "recordings"
#: Videos are recordings if their median length is above this many seconds; so many of them are measured.
_LONGEST_CLIP = 30
_MEASURED = 20
#: Files of tracks or sensors that all last fewer seconds are too brief to have motifs.
_BRIEF = 10
#: share of the picture below which a subject is cropped. Of 64 x 64 px it would have 9 x 9, or less. Persons
#: have fine limbs and change rooms: on folds of UR Fall, at 0.06, crops give an F1 of 0.89 against 0.80.
_SMALL = 0.02
_SMALL_PERSONS = 0.2
#: below this share, what moves is taken for a body, whose outline shows its posture. On Suturing, at 0.17, a
#: mask costs time and adds nothing.
_ONE_BODY = 0.125
#: The side of a crop, px.
_CROP = 48


def sign_of_recordings(section: FolderDataset) -> str:
    """Return a clause on why a folder's videos are recordings, or "" if they are clips."""
    if has_times(section):
        return "the table has times"
    try:
        if section.table:
            videos = list_videos(section.model_copy(update={"use_unlabelled": True, "auto_split": True}))
        else:
            videos = [clip.video for clip in clips_in_folder(section.videos)]
    except DatasetError:  # their listing reports it
        return ""
    if any(video.label for video in videos):
        return ""
    sample = videos[:: math.ceil(len(videos) / _MEASURED)]
    seconds = statistics.median(length(extent_of(video.path)) for video in sample)
    return "they are long and have no labels" if seconds > _LONGEST_CLIP else ""


def are_brief_signals(section: FolderDataset) -> bool:
    """Return whether a folder has several files of tracks or a sensor, and those of a sample are brief."""
    with with_own_files(section):
        paths = signals_below(section.videos)
        sample = paths[:: 1 + len(paths) // _MEASURED]
        return len(paths) > 1 and all(length(extent_of(path)) < _BRIEF for path in sample)


def why_clips(config: Config) -> str:
    """Return why recordings get the recipe for clips, or "" if they get their own.

    A user who has changed that recipe means it to be used, so recordings then get it too, with a warning.
    """
    current = defaults_of(config.recipes[RECIPE])
    shipped = defaults_of(load_config(PROGRAM / "config.yaml").recipes[RECIPE])
    if OF_RECORDINGS not in config.recipes:
        cause = f"your config.yaml has no recipe '{OF_RECORDINGS}'"
    elif changed := [key for key in current | shipped if current.get(key) != shipped.get(key)]:
        cause = (
            f"you have changed its {', '.join(changed)}. For one that is made for recordings, delete the new "
            f"settings and name the recipe '{OF_RECORDINGS}'"
        )
    else:
        return ""
    reason = f"These recordings get the recipe '{RECIPE}', which is made for clips, since {cause}."
    log.warning(reason)
    return reason


def choice_for(
    config: Config, name: str, videos: Sequence[Video], subjects: Subjects | None, share: float
) -> Choice:
    """Choose the views of recordings, and crops if the subject is small.

    Keypoints find persons, whose masks add nothing to timelines; the mask of what moves finds other subjects.

    Args:
        config: the configuration.
        name: the name of the data set.
        videos: its chunks, whose size limits that of the stored frames.
        subjects: what they show; None counts as persons.
        share: the part of the picture that moves, from 0 to 1.
    """
    recipe = config.recipes[OF_RECORDINGS]
    is_other = subjects == "other"
    mask = recipe.extraction.mask
    if is_other:
        follows = "mask"
        limit = _SMALL
        has_mask = mask.backend == "motion" or 0 < share < _ONE_BODY
    else:
        follows = "pose"
        limit = _SMALL_PERSONS
        # Persons get a mask only if the user has asked for it.
        has_mask = "backend" in mask.model_fields_set or "pose" not in config.views
    unused = {"pose": is_other, "mask": not has_mask}
    views = [view for view in config.views if not unused.get(view)] or list(config.views)
    keys: dict[str, Any] = {"extraction": {"mask": {"backend": "motion"}}} if is_other and has_mask else {}
    finding = (
        f"What moves covers {share:.1%} of the frame" if share else "Nothing moves in the sampled frames"
    )
    reason = f"{finding}, so the encoders see the full frame."
    if 0 < share < limit and follows in views:
        reason = f"{finding}, less than {limit:.0%}, so the encoders see a crop around it."
        cropped = ("rgb", "flow", "mask") if is_other else ("rgb", "flow")
        keys = merged(keys, keys_of_crops(recipe, videos, cropped))
        keys["clip"] = {"framing": "mask" if is_other else "persons", "crop": dict.fromkeys(cropped, _CROP)}
        if not is_other:  # beside the skeleton, it loses 6 points of F1 on folds of UR Fall
            keys["evaluation"] = {"motion": False}
    recipes = {"recipes": {OF_RECORDINGS: keys}} if keys else {}
    if is_other:
        reason += " Without persons there is no pose."
    return reason, {"datasets": {name: {"recipe": OF_RECORDINGS, "views": views}}, **recipes}
