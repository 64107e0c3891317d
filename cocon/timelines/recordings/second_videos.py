"""Finds the videos that another camera has made of recordings, and puts them on the recordings' clocks."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path

from cocon.datasets.chunks import extent_of, within
from cocon.datasets.manifest import Video
from cocon.datasets.own.layout import layout_to_train
from cocon.datasets.paired import second_videos_of
from cocon.errors import DatasetError
from cocon.timelines.recordings.recording import length
from cocon.video import Footage, Span
from cocon.video.reading import Reading, current_reading

#: A chunk lacks a second video that shows less than this many seconds of it.
_SHORTEST = 1.0
#: Two cameras that have begun together may stop so many seconds apart.
_SAME_END = 2.0


def extent_at_rate(file: Path, rate: float | None) -> Span | None:
    """Return the extent of a second video. A folder of frames has this rate, or else its recording's."""
    with Reading(rate or current_reading().rate).applied():
        return extent_of(file)


def find_second_videos(
    view: str,
    folder: Path,
    recordings: Mapping[str, Path],
    offsets: Mapping[str, float | None],
    rate: float | None,
) -> dict[Path, Path]:
    """Return the second video of each recording that has one, by its path, as a ``Footage`` with its offset.

    A recording of a layout gets the file that is named like its id, or what a layout of the second camera's
    folder has under that id.

    Args:
        view: the name of the camera.
        folder: where its files lie.
        recordings: their paths by their ids.
        offsets: by the same ids, the second at which the file begins; None counts as 0.
        rate: see :func:`extent_at_rate`.

    Raises:
        DatasetError: a pairing is ambiguous, or an offset leaves the two videos no time in common.
    """
    names = {name: path if Footage.of(path).is_file else Path(name) for name, path in recordings.items()}
    laid_out = {video.id: video.path for video in layout_to_train(folder)}
    paired = second_videos_of(names.values(), view, folder)
    second_videos = {}
    for name, path in recordings.items():
        if file := laid_out.get(name) or paired.get(names[name]):
            second_videos[path] = _with_offset(file, round(offsets[name] or 0, 3), path, rate)
    return second_videos


def _with_offset(file: Path, offset: float, recording: Path, rate: float | None) -> Path:
    moved = Footage.of(file)._replace(offset=offset).path
    shown = extent_at_rate(moved, rate)
    whole = extent_of(recording)
    if offset and shown and whole and (shown.start >= whole.end or shown.end <= whole.start):
        raise DatasetError(
            f"with an offset of {offset:g} s, {file} has no time in common with {recording}",
            "correct its offset, which counts seconds",
        )
    return moved


def second_chunks(
    chunks: Iterable[Video], second_videos: Mapping[Path, Path], rate: float | None
) -> list[Video]:
    """Return what a second camera shows of some chunks, under their ids. An unreadable file shows nothing."""
    parts = []
    for chunk in chunks:
        file = second_videos.get(chunk.path)
        if file and (shown := extent_at_rate(file, rate)) and (whole := extent_of(chunk.path)):
            chunk = replace(chunk, span=within(chunk, whole))
            span = within(chunk, shown)
            if length(span) >= min(_SHORTEST, length(chunk.span) / 2):
                parts.append(replace(chunk, location=file, span=span))
    return parts


def doubt_about_second_video(
    view: str, file: Path, recording: Path, offset: float | None, rate: float | None
) -> str:
    """Return a warning if a second video is unreadable or may not begin with its recording, or else "".

    Args:
        view: the name of the camera.
        file: its video.
        recording: the video that it belongs to.
        offset: the one that the user has given, if any.
        rate: see :func:`extent_at_rate`.
    """
    shown = extent_at_rate(file, rate)
    whole = extent_of(recording)
    if not shown:
        return f"{Footage.of(file).files[0]} cannot be read, so {recording.name} lacks the view {view}"
    if offset is None and whole and abs(shown.end - whole.end) > _SAME_END:
        return (
            f"{file} lasts {shown.end:.1f} s and its recording {whole.end:.1f} s; they are taken to begin "
            f"together, unless layout.csv beside the recordings has video,{view}_offset"
        )
    return ""
