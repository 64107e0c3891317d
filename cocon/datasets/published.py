"""The description of a kind of data set: its :class:`Source`, official counts and archives."""

import re
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path, PurePath
from typing import Any

from cocon.datasets.manifest import Video
from cocon.files.download import Pin


@dataclass(frozen=True)
class Archive:
    """One published file: an archive, or a plain list.

    Attributes:
        name: its path within the folder of archives.
        urls: mirrors of the same bytes, the best first.
        pin: its size and hash, as far as they are published.
    """

    name: str
    urls: tuple[str, ...]
    pin: Pin = field(default_factory=Pin)


Part = tuple[Archive, ...]
"""Alternative archives with the same content, the preferred one first."""


@dataclass(frozen=True)
class Extent:
    """The amount of video in a data set, for estimates before it is downloaded.

    Attributes:
        videos: the number of videos.
        frames: their total number of frames.
        size: the frames' height and width, px.
        codec: FFmpeg's name of the videos' encoder.
        source: where these numbers come from.
        fps: frames per second.
    """

    videos: int
    frames: int
    size: tuple[int, int]
    codec: str
    source: str = "the published dataset"
    fps: float = 30.0


@dataclass(frozen=True)
class Official:
    """The counts that a data set's authors have published. A count is 0 if they give none.

    Attributes:
        videos: the number of listed videos.
        classes: the number of classes.
        splits: the numbers of training and test videos, by split.
        may_lack: the fraction of the videos that may no longer be available.
        per_class: the numbers of training and test videos per class, or empty if they vary.
        expected: the approximate numbers of training and test videos, if ``splits`` is empty.
        extent: the amount of video, or None if unknown.
        class_names: the names of the classes, or none if only the lists tell them.
    """

    videos: int = 0
    classes: int = 0
    splits: dict[str, tuple[int, int]] = field(default_factory=dict)
    may_lack: float = 0.0
    per_class: tuple[int, int] | tuple[()] = ()
    expected: tuple[int, int] = (0, 0)
    extent: Extent | None = None
    class_names: frozenset[str] = frozenset()

    @property
    def typical_split(self) -> tuple[int, int]:
        """The numbers of training and test videos in the first split, or else the expected ones."""
        return next(iter(self.splits.values()), self.expected)

    def has_classes(self, names: Collection[str]) -> bool:
        """Return whether these are the published classes. Where their names are unknown, the number tells."""
        if self.class_names:
            return set(names) == self.class_names
        return len(set(names)) == self.classes


@dataclass(frozen=True)
class Download:
    """How to download a published data set.

    Attributes:
        list_name: matches the file names of the official lists.
        lists: the archives of the lists.
        parts: returns the archives of the videos. It is passed a function to download an index of them.
        is_replacement: tells from a path whether its file replaces a broken one of the same name.
        bytes_per_video: the mean size of a video, to check the free space if archives have no pinned size.
        size: the approximate size of all archives in bytes, which is also that of the videos.
        is_automatic: whether a run that lacks the videos downloads them. Otherwise ``get_<name>`` does.
    """

    list_name: re.Pattern[str]
    lists: tuple[Part, ...]
    parts: Callable[[Callable[[Archive], Path]], Sequence[Part]]
    is_replacement: Callable[[PurePath], bool] = lambda path: False
    bytes_per_video: int = 0
    size: int = 0
    is_automatic: bool = True


@dataclass(frozen=True)
class Source:
    """A kind of data set.

    Attributes:
        title: its name in messages.
        list_videos: takes the data set's section of the configuration, and returns all listed videos,
            whether or not their files exist.
        advice: the hint for missing videos, a format string with the fields name, videos and archives.
        official: the authors' counts.
        download: how to download it, or None if it cannot be downloaded.
        notes: takes that section and the videos, and returns sentences on how the lists were read.
    """

    title: str
    list_videos: Callable[[Any], list[Video]]
    advice: str = ""
    official: Official = field(default_factory=Official)
    download: Download | None = None
    notes: Callable[[Any, Sequence[Video]], Iterable[str]] = lambda settings, videos: ()


def archive_folder(settings: Any) -> Path:
    """Return the folder of a data set's archives, whether the user provided them or we download them."""
    result: Path = settings.archives or settings.videos.parent / "archives"
    return result
