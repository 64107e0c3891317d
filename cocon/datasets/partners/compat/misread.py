"""Tells a project of a release up to 0.12.0 if that release has paired, placed or read its files wrongly."""

from collections.abc import Iterator

from cocon.config.schema import Dataset
from cocon.datasets.frame_folders import example_folder
from cocon.datasets.listing import Listing
from cocon.datasets.partners.review import files_by_video, unstretched_clips
from cocon.datasets.precomputed import sampled_placements, with_precomputed
from cocon.datasets.registry import listing_of
from cocon.errors import DatasetError
from cocon.registry.forms import CLIPS
from cocon.signals.finding import holds_videos
from cocon.video import Footage, numbered_pictures
from cocon.video.opening import track_of
from cocon.video.reading import FIRST_SERIES, Reading
from cocon.video.series import numbers_in


def first_misreading(settings: Dataset, kept: Listing) -> str:
    """Return the first thing that a new project would read differently, or "" if there is none."""
    try:
        return next(_misread_pictures(settings, kept), "") or next(_misread_partners(settings, kept), "")
    except DatasetError as error:
        return error.message


def _misread_pictures(settings: Dataset, kept: Listing) -> Iterator[str]:
    if settings.own:
        first_videos = [video.location for video in kept.stored]
        second_videos = [list(files.values()) for files in kept.second_videos.values()]
        for folder in filter(None, [example_folder(first_videos), *map(example_folder, second_videos)]):
            names = [picture.name for picture in numbered_pictures(folder)]
            if names != sorted(names, key=numbers_in):
                yield f"the images of {folder} were not stored in the order of their times"
        file = Footage.of(first_videos[0]).files[0]
        if track_of(file, Reading(series=FIRST_SERIES)) != track_of(file, Reading()):
            yield f"the view rgb has a track of {file} that is not the one in colour"
    videos = with_precomputed(kept.stored, settings.precomputed) if settings.precomputed else []
    for view in settings.precomputed:
        for folder, placement in sampled_placements(videos, view):
            if placement.is_by_number:
                yield f"the images of {folder} were not matched to the frames with the same numbers"


def _misread_partners(settings: Dataset, kept: Listing) -> Iterator[str]:
    if not settings.observed:
        return
    for name, view in settings.observed.items():
        if view.files and not view.is_video and holds_videos(view.files):
            yield f"the view {name} has the logs in {view.files}, and not its images"
    settings = settings.model_copy(update={"legacy_pairing": False})
    current = listing_of(settings)
    for name in settings.observed:
        former_files = files_by_video(name, kept)
        files = files_by_video(name, current)
        for video in sorted(former_files.keys() | files.keys()):
            if video not in former_files:
                yield f"{video} was not paired with {files[video]}"
            elif former_files[video] != files.get(video):
                yield f"{video} was paired with {former_files[video]}, which does not show it"
        for video in unstretched_clips(name, settings, current) if settings.form == CLIPS else ():
            yield f"{files[video]} was not aligned with its clip by time"
