"""Finds the files that videos have in their observed views."""

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path, PurePath
from typing import NamedTuple

from cocon.datasets.manifest import Video
from cocon.datasets.pairing import Pairs, pair_files
from cocon.datasets.partner_names import Naming
from cocon.errors import DatasetError
from cocon.own.partners.cameras import holds_view, offset_by_names, video_files, with_offset
from cocon.own.partners.placing import FilesByView
from cocon.own.tables.layout import layout_to_train
from cocon.shards.ranges import range_of
from cocon.signals.clock import SignalFile
from cocon.signals.finding import recording_name, signal_files
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.text.tables import SECOND_VIDEO_COLUMN
from cocon.text.words import listed
from cocon.video import Footage


class ViewSource(NamedTuple):
    """Where the files of an observed view lie, and how they are read.

    Attributes:
        name: the name of the view.
        folder: that of its files, or the file of a single video. None if they stand in the place of videos.
        is_video: whether they are second videos, and not tracks or channels.
        rate: the rows or pictures per second of files without times.
        options: how tracks and channels are read.
        naming: that of the training; None learns it from the names.
    """

    name: str
    folder: Path | None
    is_video: bool
    rate: float | None
    options: ReadOptions = DEFAULT_OPTIONS
    naming: Naming | None = None


@dataclass
class Partners:
    """The files of some videos. The name of the view is the first key of each attribute.

    Attributes:
        signals: tracks and sensors by the id of their video. They have their offsets, but are not yet placed.
        second_videos: by the path of their video, each as the path of a ``Footage`` with its offset.
        namings: how the files are named.
    """

    signals: FilesByView = field(default_factory=dict)
    second_videos: dict[str, dict[Path, Path]] = field(default_factory=dict)
    namings: dict[str, Naming] = field(default_factory=dict)


@dataclass(frozen=True)
class PartnerSearch:
    """Finds the partners of clips or recordings.

    Attributes:
        videos: the clips or recordings.
        offset_of: returns the second of a video at which its file of a view begins, if the user gives it.
        home: the folder of the videos, if they have one.
        table: their labels or events, which may lie among the files.
        strict: whether every file of a tracker or a sensor has to belong to a video.
        known_pairs: given a view's name, the videos and its files, returns the pairs of earlier runs.
    """

    videos: Sequence[Video]
    offset_of: Callable[[str, Video], float | None]
    home: Path | None = None
    table: Path | None = None
    strict: bool = False
    known_pairs: Callable[[str, Collection[Path], Collection[Path]], dict[Path, Path]] | None = None

    def find(self, sources: Sequence[ViewSource]) -> Partners:
        """Return the files of these views. Raises DatasetError for a wrong folder, offset or name."""
        partners = Partners()
        for source in sources:
            name = source.name
            if source.folder is None:
                own_files = {video.path: video.path for video in self.videos}
                partners.signals[name] = self._signals(source, own_files)
            elif source.is_video:
                files, partners.namings[name] = self._pair_videos(source, source.folder)
                partners.second_videos[name] = self._second_videos(source, files)
            else:
                files, partners.namings[name] = self._pair_signals(source, source.folder)
                partners.signals[name] = self._signals(source, files)
        return partners

    def _second_videos(self, source: ViewSource, files: Mapping[Path, Path]) -> dict[Path, Path]:
        second_videos = {}
        for path, video in {video.path: video for video in self.videos if video.path in files}.items():
            offset = self.offset_of(source.name, video)
            if offset is None:
                offset = offset_by_names(files[path], path, source.name)
            second_videos[path] = with_offset(files[path], offset, path, source.rate)
        return second_videos

    def _signals(self, source: ViewSource, files: Mapping[Path, Path]) -> dict[str, SignalFile]:
        signals = {}
        for video in self.videos:
            if video.path in files:
                footage = Footage.of(files[video.path])
                options = source.options._replace(region=footage.region)
                offset = self.offset_of(source.name, video)
                signals[video.id] = SignalFile(footage.files[0], source.rate, options=options, offset=offset)
        return signals

    def _pair_signals(self, source: ViewSource, folder: Path) -> Pairs:
        files = self._besides_videos(signal_files(folder))
        if self.table and self.table.resolve() != folder.resolve():
            tables = set(map(os.path.realpath, signal_files(self.table)))
            files = [file for file in files if os.path.realpath(file) not in tables]
        pairs = self._pair(source, folder, files)
        unpaired = set(files) - {Footage.of(file).files[0] for file in pairs.files.values()}
        if self.strict and unpaired:
            names = listed((video.id for video in self.videos), 3)
            raise DatasetError(
                f"{min(unpaired)} belongs to no recording: the recordings are {names}",
                "give it the name and the folders of its recording, or move it out of the folder",
            )
        return pairs

    def _pair_videos(self, source: ViewSource, folder: Path) -> Pairs:
        """Pair second videos: a further series or track of the same file, or else files of their own."""
        files = video_files(source.name, folder)
        in_folder = set(map(os.path.abspath, files))
        among_files = {video.path for video in self.videos if os.path.abspath(video.path) in in_folder}
        if own_files := {path: path for path in sorted(among_files) if holds_view(path, source.name)}:
            return Pairs(own_files, Naming())
        in_table = {
            video.path: file
            for video in self.videos
            if (cell := video.cells.get(SECOND_VIDEO_COLUMN))
            and os.path.abspath(file := (self.home or folder) / cell) in in_folder
        }
        paired, naming = self._pair(source, folder, list(in_table.values()) or self._besides_videos(files))
        # The camera's own layout may give its regions the ids of the recordings.
        layout = {} if among_files else {video.id: video.path for video in layout_to_train(folder)}
        laid_out = {video.path: layout[_id_of(video)] for video in self.videos if _id_of(video) in layout}
        return Pairs(paired | in_table | laid_out, naming)

    def _besides_videos(self, files: Sequence[Path]) -> list[Path]:
        videos = {os.path.abspath(video.location) for video in self.videos}
        return [file for file in files if os.path.abspath(file) not in videos]

    def _pair(self, source: ViewSource, folder: Path, files: Sequence[Path]) -> Pairs:
        """Pair by the names and, where these no longer tell, as an earlier run has.

        The names come first, since a user corrects a wrong pair by renaming its files.
        """
        try:
            named, naming = self._pair_by_names(source, folder, files)
        except DatasetError:  # walk/1.csv fits any 1.mp4 once the folders of the videos are renamed
            if not (known := self._known(source, files)):
                raise
            others = replace(self, videos=[video for video in self.videos if video.path not in known])
            named, naming = others._pair_by_names(source, folder, sorted(set(files) - set(known.values())))
        if all(video.path in named for video in self.videos):
            return Pairs(named, naming)
        known = self._known(source, files)
        given_away = {file for video, file in named.items() if known.get(video) != file}
        kept = {video: file for video, file in known.items() if file not in given_away}
        return Pairs(kept | named, naming)

    def _known(self, source: ViewSource, files: Sequence[Path]) -> dict[Path, Path]:
        whole_files = [video.path for video in self.videos if Footage.of(video.path).is_file]
        return self.known_pairs(source.name, whole_files, files) if self.known_pairs else {}

    def _pair_by_names(self, source: ViewSource, folder: Path, files: Sequence[Path]) -> Pairs:
        """Pair by the videos' own names, and then the remaining tracks and sensors by their other names."""
        names = {
            video.path: video.path if Footage.of(video.path).is_file else self._id_as_path(video)
            for video in self.videos
        }
        if list(files) == [folder]:
            if len(names) == 1:
                return Pairs(dict.fromkeys(names, folder), Naming())
            folder = folder.parent
        pair = partial(pair_files, folder=folder, view=source.name, home=self.home, naming=source.naming)
        by_name, naming = pair(names.values(), files)
        paired = {path: by_name[name] for path, name in names.items() if name in by_name}
        if source.is_video:
            return Pairs(paired, naming)

        unpaired = [video for video in self.videos if video.path not in paired]
        other_names = {video.path: name for video in unpaired if (name := self._other_name(video))}
        by_other_name, other_naming = pair(other_names.values(), sorted(set(files) - set(paired.values())))
        for path, name in other_names.items():
            if name in by_other_name:  # An arena takes its own animals from the file of the whole picture.
                paired[path] = Footage((by_other_name[name],), Footage.of(path).region).path
        return Pairs(paired, naming if by_name else other_naming)

    def _other_name(self, video: Video) -> Path | None:
        """Return the file of an arena, or the id that a layout gives to a whole file."""
        footage = Footage.of(video.path)
        if footage.region:
            return footage.files[0]
        own_names = video.path.name, video.path.stem, recording_name(video.path)
        is_renamed = self.home and footage.is_file and PurePath(_id_of(video)).name not in own_names
        return self._id_as_path(video) if is_renamed else None

    def _id_as_path(self, video: Video) -> Path:
        return Path(self.home or "", _id_of(video))


def _id_of(video: Video) -> str:
    """Return the id of a video without its range."""
    return range_of(video.id)[0]
