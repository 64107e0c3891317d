"""The recordings of a folder, each with its rows of the table."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import filterfalse
from pathlib import PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.chunks import extent_of, within
from cocon.datasets.label_sets import SEPARATOR
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.errors import DatasetError
from cocon.files.videos import videos_below
from cocon.own.known.file_table import with_last_run
from cocon.own.partners.cameras import without_second_videos
from cocon.own.split.clips import Clip
from cocon.own.split.contents import Contents
from cocon.own.split.grouping import joined_groups
from cocon.own.split.steps import group_clips
from cocon.own.tables.layout import layout_to_train, other_files
from cocon.signals.finding import is_overlay
from cocon.signals.recordings import recording_id, signals_below
from cocon.timelines.annotations import NONE
from cocon.video import Span


@dataclass(frozen=True)
class Recording:
    """One file, or what the folder's layout makes of files.

    Attributes:
        video: the whole recording as a video.
        extent: when it begins and ends; None if it cannot be read.
        rows: its rows of the table; a row of the whole file has no span.
    """

    video: Video
    extent: Span | None
    rows: Sequence[Video]

    @property
    def marked(self) -> list[Video]:
        """The rows that have a class."""
        return [row for row in self.rows if row.label not in ("", NONE)]

    def span_of(self, row: Video) -> Span:
        """Return the span of a row or a chunk, cut to the recording."""
        return within(row, self.extent or Span(0.0, 0.0))

    def is_tested(self, split: str) -> bool:
        """Return whether the table keeps all of it for a split's test, so that it is not pretrained on."""
        rest_is_unknown = any(not row.label and not row.span for row in self.rows)
        roles = {row.splits.get(split, TRAIN) for row in self.rows}
        return bool(roles) and TRAIN not in roles and not (rest_is_unknown and self.marked)


def recordings_of(settings: FolderDataset, rows: Sequence[Video]) -> dict[str, Recording]:
    """Return all recordings of the folder, and those outside it that the table names, by id."""
    layout = layout_to_train(settings.videos)
    files = {video.id: video.path for video in layout}
    below = signals_below(settings.videos) or videos_below(settings.videos)
    for path in other_files(filterfalse(is_overlay, below) if settings.observed else below, layout):
        name = recording_id(PurePosixPath(path.relative_to(settings.videos)), path)
        if files.setdefault(name, path) != path:
            raise DatasetError(
                f"2 videos have the id '{name}': {files[name]}, {path}", "rename or remove one of them"
            )
    videos = [Video(name, path, "", name, {}) for name, path in files.items()]
    for name, folder in settings.second_cameras.items():
        videos = without_second_videos(videos, name, folder)
    files = {video.id: video.path for video in videos}
    rows_by_id: dict[str, list[Video]] = defaultdict(list)
    for row in rows:
        files.setdefault(row.id, row.path)
        rows_by_id[row.id].append(row)
    return {
        name: Recording(Video(name, files[name], "", name, {}), extent_of(files[name]), rows_by_id[name])
        for name in sorted(files)
    }


def rows_of(recordings: Iterable[Recording]) -> list[Video]:
    """Return the rows of some recordings. One that has none gets a row that is trained on."""
    rows: list[Video] = []
    for recording in recordings:
        rows += recording.rows or [replace(recording.video, splits={"1": TRAIN})]
    return rows


def with_joined_groups(settings: FolderDataset, recordings: Mapping[str, Recording]) -> dict[str, Recording]:
    """Give one group to the rows of all recordings that belong together, so that no fold divides them."""
    videos = rows_of(recordings.values())
    clips = [_as_clip(recording) for recording in recordings.values()]
    has_test = any(TEST in row.splits.values() for row in videos)  # then nothing is guessed
    grouped = [] if has_test else group_clips(settings, with_last_run(settings, clips), several=True)
    guessed = {video.id: video for video in grouped}

    def with_guess(row: Video) -> Video:
        guess = guessed.get(row.id) if row.group == row.id else None
        return replace(row, group=guess.group, grouped_by=guess.grouped_by) if guess else row

    videos = list(map(with_guess, videos))
    groups = joined_groups(videos, Contents(settings, videos))
    new_groups = {video.group: group for video, group in zip(videos, groups, strict=True)}
    joined = {}
    for name, recording in recordings.items():
        rows = list(map(with_guess, recording.rows or [recording.video]))
        rows = [replace(row, group=new_groups[row.group]) for row in rows]
        joined[name] = replace(recording, rows=rows) if recording.rows else replace(recording, video=rows[0])
    return joined


def _as_clip(recording: Recording) -> Clip:
    """Return a recording as one clip, which has the classes of all its events."""
    video = recording.video
    group = next((row.group for row in recording.rows if row.group != row.id), "")
    label = SEPARATOR.join(sorted({row.label for row in recording.marked}))
    return Clip(replace(video, label=label, group=group or video.id), has_group=bool(group))


def length(span: Span | None) -> float:
    """Return the seconds of a span, or 0 for None."""
    return span.end - span.start if span else 0.0
