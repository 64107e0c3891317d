"""Finds each video's folder of precomputed flow or masks."""

import contextlib
import logging
import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.datasets.pairing import pair_files
from cocon.errors import DatasetError
from cocon.files.videos import videos_below
from cocon.text.messages import report
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.video import Footage, VideoError
from cocon.video.precomputed import AXIS_FOLDERS, EXPECTED, Placement, pictures_of, place_pictures
from cocon.video.series import series_in

log = logging.getLogger(__name__)

#: The pictures of about this many videos are compared with their frames before any job.
_SAMPLE = 50


def with_precomputed(videos: Sequence[Video], roots: Mapping[str, Path]) -> list[Video]:
    """Return the videos with their folders of pictures.

    Args:
        videos: all videos of a data set or a prediction.
        roots: where these folders lie, by view.

    Raises:
        DatasetError: no video has pictures, a pairing is ambiguous, or a recording has several files.
    """
    if not roots:
        return list(videos)
    files = list(map(_single_file, videos))
    folders = {view: _folders_of(dict.fromkeys(files), view, root) for view, root in roots.items()}
    return [
        replace(video, precomputed={view: folders[view].get(file) for view in roots})
        for video, file in zip(videos, files, strict=True)
    ]


def review_precomputed(videos: Sequence[Video], view: str) -> None:
    """Say how the videos were paired with their pictures of a view, and warn of those without any."""
    folders = {str(video.path): video.precomputed[view] for video in videos}
    paired = [f"{path} with {folder}" for path, folder in folders.items() if folder]
    amount = f"{len(paired):,} of {len(folders):,} videos"
    report(log, printable(f"View {view}: precomputed for {amount}, paired by name, as {paired[0]}"))
    if lacking := [path for path, folder in folders.items() if not folder]:
        log.warning("the view %s stays empty for %s: no images match", view, printable(listed(lacking, 3)))
    faults = (
        f"{folder}: {placed.fault}" for folder, placed in sampled_placements(videos, view) if placed.fault
    )
    if fault := next(faults, ""):
        log.warning("%s; the report lists all such videos as repaired", printable(fault))


def sampled_placements(videos: Sequence[Video], view: str) -> Iterator[tuple[Path, Placement]]:
    """Yield the folders of some videos' pictures of a view, and how these lie on the frames."""
    folders = {video.path: folder for video in videos if (folder := video.precomputed[view])}
    for path in list(folders)[:: 1 + len(folders) // _SAMPLE]:
        pictures = [channels[0] for channels in pictures_of(view, folders[path])]
        with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
            yield folders[path], place_pictures(view, pictures, path)


def _single_file(video: Video) -> Path:
    file, *others = Footage.of(video.path).files
    if others:
        raise DatasetError(
            f"{video.id} consists of several files, so it cannot have precomputed views",
            "make each file a recording of its own",
        )
    return file


def _folders_of(files: Collection[Path], view: str, root: Path) -> dict[Path, Path]:
    _check_root(files, view, root)
    if len(files) == 1 and pictures_of(view, root):
        folders = dict.fromkeys(files, root)
    else:
        folders = _paired_folders(files, view, _folder_of_first_axis(root) if view == "flow" else root)
    if not any(_has_pictures(folder, view, file) for file, folder in folders.items()):
        raise DatasetError(
            f"{root} has no {view} of a video such as {next(iter(files))}",
            f"each video needs a folder of its name there, with {EXPECTED[view]}",
        )
    return folders


def _folder_of_first_axis(root: Path) -> Path:
    """Return ``u`` if flow lies in the folders ``u`` and ``v``, and otherwise its root."""
    for along_x, along_y in AXIS_FOLDERS.items():
        if (root / along_x).is_dir() and (root / along_y).is_dir() and not series_in(root / along_x):
            return root / along_x
    return root


def _paired_folders(files: Collection[Path], view: str, root: Path) -> dict[Path, Path]:
    folders = {file: folder for file in files if (folder := _namesake(file, root))}
    if not folders:  # only then are all folders searched, which may hold millions of pictures
        candidates = [path for path in videos_below(root) if pictures_of(view, path)]
        folders, _ = pair_files(files, candidates, root, view)
    owners: dict[Path, Path] = {}
    for file, folder in folders.items():
        if owners.setdefault(folder, file) != file:  # cameras share a sensor, but no pictures
            raise DatasetError(
                f"{folder} may belong to several videos: {owners[folder]} and {file}",
                "give it the name and the folder that its video has",
            )
    return folders


def _check_root(files: Collection[Path], view: str, root: Path) -> None:
    if not root.is_dir():
        raise DatasetError(f"there is no folder {root} for the view '{view}'", "correct its path")
    prefix = os.path.join(os.path.abspath(root), "")
    inside = [file for file in files if os.path.abspath(file).startswith(prefix)]
    if 0 < len(inside) < len(files):
        raise DatasetError(
            f"{inside[0]} is listed as a video, and is in the folder of the view '{view}'",
            f"move {root} out of the folder of the videos, and its rows out of their table",
        )


def _namesake(file: Path, root: Path) -> Path | None:
    """Return the folder below ``root`` whose path repeats the most of the end of a video's."""
    _, *parents, name = Path(os.path.abspath(file)).parts
    parts = [*parents, name if file.is_dir() else file.stem]
    tails = (root.joinpath(*parts[first:]) for first in range(len(parts)))
    return next(filter(os.path.isdir, tails), None)


def _has_pictures(folder: Path, view: str, video: Path) -> bool:
    series = series_in(folder)
    are_the_frames = len(series) == 1 and folder.resolve() == video.resolve()
    return bool(pictures_of(view, folder)) and not are_the_frames
