"""Every kind of data set by name, and the checks that its list of videos must pass.

A new kind is a module with its ``SOURCE``, a line here, and a class in the schema.
"""

import os
from collections import Counter
from collections.abc import Sequence
from operator import attrgetter
from pkgutil import resolve_name
from typing import Any

from cocon.config.schema import FolderDataset
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.known.recall import look_for_videos
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import VALIDATION, Video, no_collection
from cocon.datasets.public.chosen_classes import check_names, videos_of_classes
from cocon.datasets.published import Source
from cocon.datasets.splits import with_validation_tested
from cocon.errors import ConfigError, DatasetError
from cocon.files.read_once import open_cache
from cocon.registry.forms import CLIPS, code_or, form_named
from cocon.shards.format import FileState
from cocon.text.words import counted

#: Each kind's description, or the module that has it as ``SOURCE``.
SOURCES: dict[str, Source | str] = {
    "demo": "cocon.datasets.demo",
    "ucf101": "cocon.datasets.public.ucf101",
    "hmdb51": "cocon.datasets.public.hmdb51",
    "kinetics400": "cocon.datasets.public.kinetics400",
    "folder": "cocon.own.folder.source",
}
#: The kinds whose authors have published lists and counts.
PUBLIC = ("ucf101", "hmdb51", "kinetics400")

#: Up to this many shards may outnumber the videos, so that a large data set can be tried on a short list.
FEW_SHARDS = 100
_ID = attrgetter("id")
#: A new project chooses these keys by its listing, which does not read them.
_NOT_LISTED = {"recipe", "shards", "views", "published_models", "published_teachers", "model_views"}


def source(kind: str) -> Source:
    """Return the description of a kind of data set. Its module is imported on first use."""
    if kind == "folder":
        _require_own_data()
    entry = SOURCES[kind]
    description: Source = resolve_name(f"{entry}:SOURCE") if isinstance(entry, str) else entry
    return description


def _require_own_data() -> None:
    if not form_named(CLIPS).listing:
        raise ConfigError("this copy of CoCon lacks the code for your own data", "install the whole package")


def is_part(settings: Any) -> bool:
    """Return whether the key ``classes`` leaves out any of a data set's published classes."""
    chosen = settings.chosen_classes
    return bool(chosen) and not source(settings.kind).official.has_classes(chosen)


def check_published_classes(settings: Any) -> None:
    """Check the key ``classes`` without lists, by the published names. Raise an ``UnknownClassError``."""
    dataset_source = source(settings.kind)
    if names := dataset_source.official.class_names:
        check_names(settings.classes, names, dataset_source.title)


def listing_of(settings: Any) -> Listing:
    """Return all lists of a data set, whatever its form. A run makes those of a user's files once.

    Raises:
        DatasetError: a list is faulty.
    """
    table = getattr(settings, "table", None)
    key = repr([os.getcwd(), settings.model_dump(exclude=_NOT_LISTED), table and FileState.on_disk(table)])
    listings: dict[str, Listing] = open_cache() if settings.own else {}
    if key not in listings:
        make_listing = code_or(form_named(settings.form).listing, list_clips)
        with reading_of(settings).applied():
            if isinstance(settings, FolderDataset):
                _require_own_data()
                look_for_videos(settings)
            listings[key] = make_listing(settings)
    return listings[key]


def list_videos(settings: Any) -> list[Video]:
    """Return the videos of a data set, sorted by id. A faulty list raises DatasetError."""
    return listing_of(settings).videos


def list_clips(settings: Any) -> Listing:
    """List a data set of clips, and check that their ids are unique.

    With ``evaluate_on: validation``, the validation videos are tested and the test videos are not used.

    Raises:
        DatasetError: when lists are missing or contradict themselves, a chosen class is unknown, there are
            far more shards than videos, or no validation videos to evaluate on, with what to do about it.
    """
    if settings.observed:
        _require_own_data()
    videos = checked_clips(settings)
    return Listing(videos, videos, videos)


def checked_clips(settings: Any) -> list[Video]:
    """Return the videos of :func:`list_clips`."""
    with no_collection():
        videos = source(settings.kind).list_videos(settings)
    if videos and settings.chosen_classes:
        videos = videos_of_classes(videos, settings.classes, f"the lists of {settings.lists}")
    if not videos:
        raise DatasetError("the dataset has no videos", "add rows to its table, or files to its folder")
    for video_id, count in Counter(map(_ID, videos)).items():
        if count > 1:
            raise _repeated_id([video for video in videos if video.id == video_id])
    if settings.shards > max(len(videos), FEW_SHARDS):
        raise DatasetError(
            f"{settings.shards:,} shards for {counted(len(videos), 'video')}: most are empty",
            f"set shards to {1 + len(videos) // 300}",
        )
    if settings.evaluate_on == VALIDATION:
        videos = with_validation_tested(videos)
    return sorted(videos, key=_ID)


def _repeated_id(videos: Sequence[Video]) -> DatasetError:
    """Return the error for videos of one id: one file in several rows, or files such as a.mp4 and a.avi."""
    paths = [str(video.path) for video in videos]
    if len(set(paths)) == 1:
        return DatasetError(f"{paths[0]} is listed {len(paths)} times", "keep only one of its rows")
    return DatasetError(
        f"{len(paths)} videos have the id '{videos[0].id}': {', '.join(paths)}",
        "rename or remove all but one of them",
    )
