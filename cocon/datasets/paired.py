"""Finds the second videos, tracks and sensors that belong to clips."""

import os
from collections.abc import Callable, Collection, Iterable, Sequence
from pathlib import Path

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.frame_folders import has_second_series
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TRAIN, Video
from cocon.datasets.own.observed import (
    FilesByView,
    ObservedFiles,
    check_declared_columns,
    read_options,
    with_own_files,
    without_labels,
)
from cocon.errors import DatasetError
from cocon.files.videos import is_picture_folder, videos_below
from cocon.signals.clip_file import ClipFile
from cocon.signals.clock import SignalFile
from cocon.signals.matching import signal_files
from cocon.signals.options import ReadOptions
from cocon.signals.pairing import is_named_after, pair_files
from cocon.signals.recordings import signal_at
from cocon.video.reading import current_reading


def list_with_observed_views(settings: Dataset, list_clips: Callable[[Dataset], list[Video]]) -> Listing:
    """List the clips of a data set with the files of their observed views.

    Args:
        settings: the data set.
        list_clips: returns its clips.

    Raises:
        DatasetError: a pairing is ambiguous, a file is unreadable or unlike the others, or no training clip
            has a view.
    """
    folders = settings.second_cameras
    with with_own_files(settings):
        videos = list_clips(settings)
        for name, folder in folders.items():
            videos = without_second_videos(videos, name, folder)
        signals: FilesByView = {
            name: _signal_files(settings, name, videos) for name in settings.observed if name not in folders
        }
    paths = [video.path for video in videos]
    second_videos = {name: second_videos_of(paths, name, folder) for name, folder in folders.items()}

    training = [video for video in videos if TRAIN in video.splits.values()] or videos
    for name, view in settings.observed.items():
        if name in folders:
            is_trained = any(video.path in second_videos[name] for video in training)
        else:
            is_trained = any(video.id in signals[name] for video in training)
        if not is_trained:
            raise DatasetError(
                f"no file of {view.files or name} belongs to a training clip such as {training[0].path.name}",
                f"give each file of the view '{name}' the name of its clip; pictures in a clip's own folder "
                f"need '{name}' in their names",
            )
    check_declared_columns(settings, signals)
    observed = {name: ObservedFiles.of(files) for name, files in signals.items()}
    return Listing(videos, videos, videos, observed, second_videos)


def without_second_videos(videos: Sequence[Video], name: str, folder: Path) -> list[Video]:
    """Leave out the files of a second camera that were listed because they lie among the videos.

    They have a subfolder to themselves, or else the view's name in their own, as ``a1_depth.avi``.

    Args:
        videos: the listed videos.
        name: the name of the view.
        folder: where its files lie.
    """
    prefix = os.path.join(os.path.abspath(folder), "")
    outside = [video for video in videos if not os.path.abspath(video.location).startswith(prefix)]
    return outside or [video for video in videos if not is_named_after(video.path, name)] or list(videos)


def second_videos_of(paths: Collection[Path], name: str, folder: Path) -> dict[Path, Path]:
    """Return the second video of each video that has one. It may be another series in the same folder.

    Args:
        paths: the files of the videos.
        name: the name of the view.
        folder: where its files lie, or the file of a single video.

    Raises:
        DatasetError: the folder is missing, or a pairing is ambiguous.
    """
    files = video_files(name, folder)
    in_folder = set(map(os.path.abspath, files))
    shared = [path for path in paths if os.path.abspath(path) in in_folder]
    second_series = {path: path for path in shared if has_second_series(path, name, current_reading())}
    if files == [folder] and len(set(paths)) == 1 and not shared:
        return dict.fromkeys(paths, folder)
    return second_series or _paired(paths, files, name, folder)


def video_files(name: str, folder: Path) -> list[Path]:
    """Return the videos in the folder of a view. Raises DatasetError if it is missing."""
    if not folder.exists():
        raise DatasetError(f"there is no folder {folder} for the view '{name}'", "correct its path")
    return [folder] if folder.is_file() or is_picture_folder(folder) else list(videos_below(folder))


def clip_files(
    videos: Sequence[Video], name: str, folder: Path | None, rate: float | None, options: ReadOptions
) -> dict[str, SignalFile]:
    """Return the file of a tracker or a sensor for each clip that has one, by its id.

    Args:
        videos: the clips.
        name: the name of the view.
        folder: where its files lie; None if they are the clips themselves.
        rate: the rows per second of files without times.
        options: how the files are read.

    Raises:
        DatasetError: the folder is missing, or a pairing is ambiguous.
    """
    if folder is None:
        return {video.id: ClipFile(video.path, rate, options=options, span=video.span) for video in videos}
    paths = _paired([video.path for video in videos], signal_files(folder), name, folder)
    files: dict[str, SignalFile] = {}
    for video in videos:
        if video.path in paths:
            main = signal_at(video.path)
            footage = None if main else video.path
            files[video.id] = ClipFile(paths[video.path], rate, footage, options, main=main, span=video.span)
    return files


def _paired(paths: Collection[Path], files: Iterable[Path], name: str, folder: Path) -> dict[Path, Path]:
    clips = set(map(os.path.abspath, paths))
    others = [file for file in files if os.path.abspath(file) not in clips]
    pairs = pair_files([str(path) for path in paths], others, folder, name)
    return {Path(clip): file for clip, file in pairs.items()}


def _signal_files(settings: Dataset, name: str, videos: Sequence[Video]) -> dict[str, SignalFile]:
    """Return the files of one of a data set's trackers or sensors, but for those without any value."""
    view = settings.observed[name]
    if settings.in_place_of_videos:
        videos = [video for video in videos if signal_at(video.path)]
    files = clip_files(videos, name, view.files, view.rate, read_options(settings, name))
    files = {clip: file for clip, file in files.items() if not file.outline.is_blank}
    for video in videos:
        # Asking for the extent also refuses, before any job, a file that has no clock at all.
        needs_clock = video.id in files and (video.span or not view.files)
        if needs_clock and files[video.id].extent.end <= (video.span.start if video.span else 0):
            del files[video.id]
    if isinstance(settings, FolderDataset):
        return without_labels(files, settings, {video.label for video in videos})
    return files
