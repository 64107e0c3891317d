"""Finds the video that a path of another computer means."""

import difflib
import os
import re
import unicodedata
from collections.abc import Mapping
from functools import cached_property
from itertools import takewhile
from pathlib import Path

from cocon.errors import DatasetError
from cocon.files.videos import lexists, videos_below
from cocon.grouping import lists_by_key
from cocon.signals.finding import recording_name
from cocon.signals.recordings import signal_at, signals_below
from cocon.text.decoding import from_latin_1
from cocon.text.tables import Sheet
from cocon.video import Footage

#: Matches what tools append to a recording's name for its annotations, such as the language in a.en.vtt.
_APPENDED = re.compile(
    r"([_. -](labels?|annotations?|events|timeline|no focal subject)|\.old\d*|\.[a-z]{2,3}(-[a-z]{2,4})?)$",
    re.I,
)
#: Label Studio puts this before the name of an uploaded file
_HASH = re.compile(r"^[0-9a-f]{8}-")

_Parts = tuple[str, ...]


class VideoNames:
    """The videos of a folder, by the names that annotations give them.

    A path that exists below the folder is itself. Any other means the video with the same name, whatever its
    capitals; failing that, with the same name before the suffix, since videos get converted. Of several, it
    is the one that shares the most folders with the path. The folder is listed only when that is needed.
    ``ids`` has the paths of the recordings of a layout, whose ids come before the names of files.
    """

    def __init__(self, folder: Path, ids: Mapping[str, str] | None = None) -> None:
        self.folder = folder
        self.ids = ids or {}
        self._found: dict[str, str | None] = {}
        self._claims: dict[str, tuple[_Parts, str, str]] = {}

    def match(self, name: str, where: str) -> str | None:
        """Return the path below the folder, with ``/``, of the video that a name means, or None.

        Args:
            name: a path of any system.
            where: file and line, for errors.

        Raises:
            DatasetError: several videos may be meant, or two different paths lead to one video.
        """
        if name not in self._found:
            video = self.ids.get(name) or self._exact(name)
            if not video and (video := self._by_name(name, where)):
                self._claim(video, name, where)
            self._found[name] = video
        return self._found[name]

    def find(self, name: str, where: str) -> str:
        """Return the video as :meth:`match` does, but raise DatasetError if there is none."""
        if video := self.match(name, where):
            return video
        hint = "put the video there, or give it the name that it had when it was annotated"
        raise DatasetError(f"{where}: {self._missing(name)}", hint)

    def named_like(self, path: Path, *, alone: bool) -> str | None:
        """Return the video that a file is named after, as ``a.mp4`` for ``a_labels.csv``, or None.

        Args:
            path: the file.
            alone: there are no other annotations; then the only video of the folder may have any name.

        Raises:
            DatasetError: several videos may be meant.
        """
        shorter = _APPENDED.sub("", path.stem)
        for stem in (path.stem, shorter, _APPENDED.sub("", shorter)):
            parts = _parts(f"{path.absolute().parent}/{stem}")
            named = self._named.get(parts[-1]) or self._stems.get(parts[-1])
            if named:
                return self._nearest(named, parts, stem, str(path))
        return self._videos[0] if alone and len(self._videos) == 1 else None

    def of_file(self, path: Path, *, alone: bool, error: type[DatasetError] = DatasetError) -> str:
        """Return the video as :meth:`named_like` does, but raise an ``error`` if there is none."""
        if video := self.named_like(path, alone=alone):
            return video
        hint = f"give the file the name of its video: a.mp4 has a{path.suffix}"
        raise error(f"{path}: {self._missing(_APPENDED.sub('', path.stem))}", hint)

    def of_sheet(self, sheet: Sheet) -> str | None:
        """Return the video that one of several sheets is named after, or None."""
        return self.match(sheet.name, sheet.place) if sheet.name else None

    def _exact(self, name: str) -> str | None:
        for form in (name, name.replace("\\", "/")):
            below = os.path.relpath(self.folder / form, self.folder)
            files = Footage.of(self.folder / below).files
            if below.split("/")[0] not in (".", "..") and all(map(lexists, files)):
                # A tracker's csv file stands for the newer h5 file that is read in its place.
                corrected = Path(below).with_suffix(".h5")
                return str(corrected) if signal_at(self.folder / corrected) else below
        return None

    def _by_name(self, name: str, where: str) -> str | None:
        if not (parts := _parts(name)):
            return None
        file = parts[-1]
        uploaded = _HASH.sub("", file)
        named = (
            self._named.get(file)
            or self._named.get(uploaded)
            or self._stems.get(file)
            or self._stems.get(_stem(file))
            or self._stems.get(_stem(uploaded))
            or (self._as_uploaded.get(uploaded) if uploaded != file else None)
        )
        return self._nearest(named, parts, name, where) if named else None

    def _nearest(self, videos: list[str], parts: _Parts, name: str, where: str) -> str:
        """Return the one of several videos with equal names that shares the most folders with a path."""
        roots = self.folder.absolute(), self.folder.resolve()
        shared = {
            video: (
                max(_shared(_parts(f"{root}/{video}")[:-1], parts[:-1]) for root in roots),
                f"/{name}".endswith(f"/{Path(video).name}"),  # A.mp4 beside a.mp4
            )
            for video in videos
        }
        most = max(shared.values())
        best = [video for video in videos if shared[video] == most]
        if len(best) > 1:
            raise DatasetError(
                f"{where}: '{name}' may be {' or '.join(best[:3])} of {self.folder}",
                "give the videos different names, or the folders that they had when they were annotated",
            )
        return best[0]

    def _claim(self, video: str, name: str, where: str) -> None:
        """Note that a path means a video, and raise DatasetError if another path already does.

        Cameras number their files alike: day1/001.mp4 and day2/001.mp4 are not both the one that is here.
        Paths that agree in the name of their folder are one file on two computers.
        """
        folder = _parts(name)[-2:-1]
        if folder:
            other_folder, other, there = self._claims.setdefault(video, (folder, name, where))
            if other_folder != folder:
                raise DatasetError(
                    f"{where}: '{name}' and '{other}' ({there}) would both be {self.folder / video}",
                    "put each video into a folder that is named as in its path, or correct one of the paths",
                )

    def _missing(self, name: str) -> str:
        near = difflib.get_close_matches("".join(_parts(name)[-1:]), self._named, n=1)
        similar = f"; the nearest name is {self._named[near[0]][0]}" if near else ""
        return f"{self.folder} has no video '{name}'{similar}"

    @cached_property
    def _videos(self) -> list[str]:
        return [
            path.relative_to(self.folder).as_posix()
            for path in signals_below(self.folder) or videos_below(self.folder)
        ]

    @cached_property
    def _named(self) -> dict[str, list[str]]:
        """The videos by their normalised file names, and by the ids of the layout."""
        of_ids = lists_by_key(("".join(_parts(name)[-1:]), video) for name, video in self.ids.items())
        return lists_by_key((_parts(video)[-1], video) for video in self._videos) | of_ids

    @cached_property
    def _stems(self) -> dict[str, list[str]]:
        """The videos by their normalised names without a suffix."""
        stems = [(_stem(_parts(video)[-1]), video) for video in self._videos]
        if signals_below(self.folder):  # annotations name the video that was tracked
            stems += [(_parts(recording_name(Path(video)))[-1], video) for video in self._videos]
        return lists_by_key(dict.fromkeys(stems))

    @cached_property
    def _as_uploaded(self) -> dict[str, list[str]]:
        """The videos by their names on a server, which drops unusual signs and writes ``_`` for blanks."""
        names = ((_parts(video)[-1].replace(" ", "_"), video) for video in self._videos)
        return lists_by_key((re.sub(r"[^-\w.]", "", name), video) for name, video in names)


def _parts(name: str) -> _Parts:
    """Split a path of any system into its parts, ignoring capitals and Unicode forms."""
    plain = unicodedata.normalize("NFC", from_latin_1(name)).casefold()
    return tuple(part for part in re.split(r"[/\\]", plain) if part not in ("", ".", ".."))


def _stem(file: str) -> str:
    return file.rpartition(".")[0] or file


def _shared(one: _Parts, other: _Parts) -> int:
    """Return how many folders two paths have in common, counted from the file."""
    return sum(takewhile(bool, map(str.__eq__, one[::-1], other[::-1])))
