"""Finds the clips below a folder, with the classes, groups and roles that their paths give them."""

from collections.abc import Iterable, Sequence
from pathlib import Path, PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.errors import DatasetError
from cocon.files.videos import is_folder, left_out_in_words, videos_below
from cocon.own.folder.levels import FolderLevels, Place, places_of
from cocon.own.split.clips import Clip
from cocon.signals.recordings import recording_id, signals_below
from cocon.text.words import counted, natural_key


def clips_in_folder(folder: Path, *, left_out: list[Path] | None = None) -> list[Clip]:
    """Find the videos below a folder, and read their classes, roles and groups from their paths.

    - In ``walking/a.mp4``, the first level gives the class.
    - In ``train/walking/a.mp4`` or ``walking/train/a.mp4``, a folder named after a role (train, val_clips,
      03_test, ...) gives the split. Without a test folder that has classes, the validation videos are
      tested. Videos outside these folders are not used.
    - A level with one folder for all videos is skipped, so the videos of a single class have no label.
    - The folder below the class, as anna in ``walking/anna/a.mp4``, is a group across classes.

    Hidden files and folders are left out, and links are followed.

    Args:
        folder: the folder of videos.
        left_out: a list that receives the files that are not taken as videos.

    Raises:
        DatasetError: the folder is missing or has no videos.
    """
    if not is_folder(folder):
        raise DatasetError(f"there is no folder {folder}", "give the folder of your videos")
    left_out = [] if left_out is None else left_out
    videos = clips_below(folder, left_out=left_out)
    if not videos:
        raise DatasetError(
            f"{folder} has no videos" + (f": {left_out_in_words(left_out)}" if left_out else ""),
            "put them into a folder per class: walking/a.mp4, or numbered images as walking/a/001.jpg",
        )
    places = places_of(FolderLevels.of(videos), videos)
    if len({place.label for place in places} - {""}) < 2:
        places = [Place("", place.role, place.group) for place in places]
    clips = []
    for video, (label, role, subfolder) in zip(videos, places, strict=True):
        name = recording_id(video, folder / video)
        clips.append(Clip(Video(name, folder / video, label, name, {}), False, subfolder, role))
    return clips


def clips_below(folder: Path, *, left_out: list[Path] | None = None) -> list[PurePosixPath]:
    """Return the sorted paths, from a folder, of its videos or of the tracks that stand in their place.

    The arguments are those of :func:`cocon.files.videos_below`.
    """
    paths = signals_below(folder) or videos_below(folder, left_out=left_out)
    names = [path.relative_to(folder).as_posix() for path in paths]
    return [PurePosixPath(name) for name in sorted(names, key=natural_key)]


def is_split_by_folders(roles: Iterable[str | None]) -> bool:
    """Return whether the roles that some clips have from their folders leave none to choose."""
    distinct = set(roles)
    return TEST in distinct or None not in distinct


def unlisted(settings: FolderDataset, listed: Sequence[Video]) -> str:
    """Return a line about the videos in a data set's folder that its table lacks, or "" if none do."""
    # A video that was added without a row has its own path as its origin.
    used = (video for video in listed if TRAIN in video.splits.values())
    if settings.table and (added := sum(video.origin == str(video.path) for video in used)):
        lacking = counted(added, "video")
        return f"{settings.table} lacks {lacking} of {settings.videos}: they are used without labels"
    present = {path.resolve() for path in videos_below(settings.videos)}
    listed_paths = {video.path for video in listed}
    count = len(present - {path.resolve() for path in listed_paths})
    if not (count and settings.table):
        return ""
    return f"{settings.table} lacks {counted(count, 'video')} of {settings.videos}: add rows to use them"
