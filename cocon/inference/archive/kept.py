"""Keeps the result of each video in the folder ``.<output>.kept``, for the next run of a command.

A result is one file, named by three fingerprints of its video: ``SIZES-CONTENT-STATE.npz``. So the list of
the folder is its only index, and the jobs of a cluster write into it without any lock.

* STATE covers the sizes and times of the video's files, and their paths as seen from the output. It finds an
  unchanged video without reading it, also after both have moved.
* CONTENT covers all their bytes. It finds a video that was renamed, or copied without its time.
* SIZES tells that a video is new without reading it.
"""

import os
import re
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon import system
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files import VIDEO_SUFFIXES, atomic_path, fingerprint
from cocon.files.checked import read_npz, reading
from cocon.files.sampled_hash import files_of_video, sampled_hash, whole_hash
from cocon.migrations.signals import options_in_keys
from cocon.shards.format import FileState
from cocon.video import Footage
from cocon.video.precomputed import pictures_of

_NAME = re.compile(r"(?P<sizes>[0-9a-f]{16})-(?P<content>[0-9a-f]{16})-(?P<state>[0-9a-f]{16})\.npz")
#: In the place of CONTENT, for a result that serves only the run that has computed it.
_PROVISIONAL = "provisional"


class Entry(NamedTuple):
    """The result of one video, as named arrays. An unreadable video is tried again by the next run."""

    arrays: Mapping[str, np.ndarray]
    is_readable: bool


class _Signature(NamedTuple):
    """The fingerprints of a video for which its files need not be read."""

    sizes: str
    state: str


def folder_beside(outputs: Sequence[Path]) -> Path:
    """Return the folder for a command's kept results: that of any output which has one, or of the first."""
    folders = [output.with_name(f".{output.name}.kept") for output in outputs]
    return next(filter(Path.is_dir, folders), folders[0])


class KeptResults:
    """The results of some videos by one model, of this run and of earlier ones.

    Args:
        videos: the videos whose results are wanted, with distinct ids.
        root: the result of :func:`folder_beside`.
        job: JSON-like; all that the results depend on besides the video.
        by_id: whether a result holds the name of its video, and so cannot serve it under another one.

    Attributes:
        folder: the absolute path of the subfolder of ``root`` for this ``job``.
        names: by the id of a video, the name of its file in there, once it has one.
    """

    def __init__(self, videos: Sequence[Video], root: Path, job: Any, *, by_id: bool = False) -> None:
        self.videos = videos
        self.root = root
        self.folder = root.absolute() / fingerprint(job)
        self.names: dict[str, str] = {}
        self._by_id = by_id
        self._signatures = {video.id: self._signature(video) for video in videos}
        self._hashes: dict[tuple[Path, FileState, bool], str] = {}

    @property
    def pending(self) -> list[Video]:
        """The videos that have no result yet, in order."""
        return [video for video in self.videos if video.id not in self.names]

    def file_names(self) -> list[str]:
        """Return the names of all finished files in the folder, of whichever video."""
        names = os.listdir(self.folder) if self.folder.is_dir() else []
        return [name for name in names if name.endswith(".npz") and not name.startswith(".")]

    def other_root(self) -> Path | None:
        """Return the folder of another output in the same place that has results of this job, if any has."""
        roots = sorted(self.root.parent.glob(".*.kept"))
        return next(
            (root for root in roots if root != self.root and (root / self.folder.name).is_dir()), None
        )

    def find_earlier(self) -> None:
        """Take the results that earlier runs have kept of the same videos."""
        matches = list(filter(None, map(_NAME.fullmatch, self.file_names())))
        by_state = {match["state"]: match.string for match in matches}
        by_content = {match["content"]: match.string for match in matches}
        known_sizes = {match["sizes"] for match in matches}
        for video in self.pending:
            signature = self._signatures[video.id]
            same_file = by_state.get(signature.state)
            if same_file and self._is_whole(same_file):
                self.names[video.id] = same_file
                continue
            same_content = by_content.get(self._content(video)) if signature.sizes in known_sizes else None
            if same_content and self._is_whole(same_content):
                # Under its present state, the next run need not read the video again.
                self.keep(video, Entry(self._read(same_content), is_readable=True))

    def keep(self, video: Video, entry: Entry) -> None:
        """Store the result of a video atomically."""
        signature = self._signatures[video.id]
        content = self._content(video) if entry.is_readable else _PROVISIONAL
        if self._signature(video) != signature:  # it was still being recorded or copied
            content = _PROVISIONAL
        name = f"{signature.sizes}-{content}-{signature.state}.npz"
        with atomic_path(self.folder / name) as temporary, temporary.open("wb") as file:
            np.savez_compressed(file, allow_pickle=False, **entry.arrays)
        self.names[video.id] = name

    def keep_all(self, videos: Sequence[Video], entries: Iterable[Entry]) -> None:
        """Store the result of each video as soon as ``entries`` yields it."""
        for video, entry in zip(videos, entries, strict=True):
            self.keep(video, entry)

    def arrays_of(self, video: Video) -> dict[str, np.ndarray]:
        """Read the result of a video that has one.

        Raises:
            DatasetError: its file is damaged, or was deleted meanwhile.
        """
        return self._read(self.names[video.id])

    def _read(self, name: str) -> dict[str, np.ndarray]:
        path = self.folder / name
        again = "the same command computes it again"
        with reading(path, "kept result", DatasetError, missing=again, damaged=f"delete it, and {again}"):
            return read_npz(path)

    def _is_whole(self, name: str) -> bool:
        """Return whether a file was not cut short, as by a copy that was stopped."""
        return zipfile.is_zipfile(self.folder / name)

    def _signature(self, video: Video) -> _Signature:
        states = [*map(_state_of, video.files), *video.states_of_pictures]
        sizes = fingerprint([self._description(video), [state.size for state in states]])
        paths = [*video.files, *filter(None, video.precomputed.values())]
        places = [system.relative_path(path, self.root) for path in paths]
        return _Signature(sizes, fingerprint([sizes, states, places]))

    def _description(self, video: Video) -> list[Any]:
        """Return what is read of a video's files, and how."""
        footage = Footage.of(video.path)
        signals = {
            name: [file.path.name, file.rate, options_in_keys(file.options), file.offset, file.until]
            for name, file in video.signals.items()
        }
        return [
            video.id if self._by_id else None,
            video.span,
            video.stretch,
            footage.region,
            footage.offset,
            signals,
            {name: path.name for name, path in video.second_videos.items()},
            {name: reading.parameters() for name, reading in video.readings.items()},
            list(video.precomputed),
        ]

    def _content(self, video: Video) -> str:
        """Return the fingerprint for which the files of a video are read."""
        hashes = [self._hash(path, is_range=video.span is not None) for path in video.files]
        for view, folder in video.precomputed.items():
            frames = pictures_of(view, folder) if folder else []
            hashes.append(whole_hash(picture for frame in frames for picture in frame))
        return fingerprint([self._signatures[video.id].sizes, hashes])

    def _hash(self, path: Path, *, is_range: bool) -> str:
        """Hash a file, or the files of a recording. Its regions and ranges need that only once."""
        path = Footage.of(path).uncropped
        # Reading hours of footage would take longer than labelling some seconds of it.
        is_sampled = is_range and path.suffix.lower() in VIDEO_SUFFIXES
        key = path, _state_of(path), is_sampled
        if key not in self._hashes:
            self._hashes[key] = sampled_hash(str(path)) if is_sampled else _hash_of_footage(path)
        return self._hashes[key]


def _files_of(path: Path) -> list[Path]:
    """Return a recording's file, its several files, or those in its folder: pictures, or landmarks."""
    if files := list(files_of_video(path)):
        return files
    return sorted(filter(Path.is_file, path.iterdir())) if os.path.isdir(path) else []


def _state_of(path: Path) -> FileState:
    """Return the total size and the latest time of a recording. Those of a folder itself tell nothing."""
    if not (os.path.isdir(path) and os.access(path, os.R_OK)):
        return FileState.of(path)
    states = list(map(FileState.of, _files_of(path)))
    latest = max((state.modified for state in states), default=0)
    return FileState(sum(state.size for state in states), latest)


def _hash_of_footage(path: Path) -> str:
    files = _files_of(path)
    names = [file.name for file in files] if len(files) > 1 else []  # those of pictures may be their times
    return fingerprint([whole_hash(files), names])
