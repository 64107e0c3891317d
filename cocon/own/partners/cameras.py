"""Tells the videos of a second camera from those of the first, and puts them on the first one's clock."""

import contextlib
import math
import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from cocon.datasets.chunks import extent_of, within
from cocon.datasets.frame_folders import has_second_series
from cocon.datasets.manifest import Video
from cocon.datasets.partner_names import BESIDE_COLOUR, Naming, Words, is_medium, words_in, words_of
from cocon.datasets.stretching import last_alike, negligible_seconds
from cocon.errors import DatasetError
from cocon.files.videos import exists, is_folder, is_picture_folder, videos_below
from cocon.signals.clock import MISCOUNTED_FRAMES
from cocon.video import Footage, Span, VideoError, frame_times
from cocon.video.opening import has_second_track
from cocon.video.reading import Reading, current_reading
from cocon.video.sequence import has_guessed_times, has_timestamps, picture_rate
from cocon.video.series import clock_times, counts_of, numbered_pictures

#: A chunk lacks a second video that shows less than this many seconds of it.
_SHORTEST = 1.0
#: Two cameras that have begun together may stop so many seconds apart.
_SAME_END = 2.0


def video_files(view: str, folder: Path) -> list[Path]:
    """Return the videos in the folder of a view. Raises DatasetError if it is missing."""
    if not (is_folder(folder) or exists(folder)):
        raise DatasetError(f"there is no folder {folder} for the view '{view}'", "correct its path")
    is_one_video = folder.is_file() or (folder.is_dir() and is_picture_folder(folder))
    return [folder] if is_one_video else list(videos_below(folder))


def holds_view(video: Path, view: str) -> bool:
    """Return whether a video has a further series of pictures, or a further track, with a view's name."""
    if video.is_dir():
        return has_second_series(video, view, current_reading())
    return has_second_track(video, view)


def without_second_videos(
    videos: Sequence[Video], view: str, folder: Path, naming: Naming | None = None
) -> list[Video]:
    """Leave out the files of a second camera that were listed because they lie among the videos.

    They have a subfolder to themselves, or else the view's name in their own, as ``a1_depth.avi``. In that
    case ``a1_ir.avi`` beside ``a1_color.avi`` is no video either.

    Args:
        videos: the listed videos.
        view: the name of the view.
        folder: where its files lie.
        naming: that of the training, which may know them by other words.
    """
    prefix = os.path.join(os.path.abspath(folder), "")
    if outside := [video for video in videos if not os.path.abspath(video.location).startswith(prefix)]:
        return outside

    def is_second(video: Video) -> bool:
        *folders, name = Path(os.path.relpath(video.location, folder)).parts
        words = set(words_in(name))
        has_learned_words = bool(naming and naming.file_words and words.issuperset(naming.file_words))
        lies_in_medium = view.lower() in BESIDE_COLOUR and view.lower() in map(str.lower, folders)
        return words.issuperset(words_in(view)) or has_learned_words or lies_in_medium

    first_videos = [video for video in videos if not is_second(video)] or videos
    kept = set(without_other_media([video.path for video in first_videos]))
    return [video for video in first_videos if video.path in kept]


def without_other_media(paths: Sequence[Path]) -> list[Path]:
    """Leave out depth, infrared and the like, where the same take has another picture beside them."""

    def take_of(path: Path) -> tuple[Path, Words]:
        return path.parent, tuple(word for word in words_of(path) if not is_medium(word))

    in_colour = {path for path in paths if BESIDE_COLOUR.isdisjoint(words_of(path))}
    takes = set(map(take_of, in_colour))
    return [path for path in paths if path in in_colour or take_of(path) not in takes]


def extent_at_rate(file: Path, rate: float | None) -> Span | None:
    """Return the extent of a second video. A folder of frames has this rate, or else its recording's."""
    main = current_reading()
    with Reading(rate or main.rate, timestamps=main.timestamps).applied():
        return extent_of(file)


def offset_by_names(file: Path, video: Path, view: str) -> float | None:
    """Return when a second folder of pictures begins, if their names share the video's clock or numbering.

    Args:
        file: the second video.
        video: the video that it belongs to.
        view: the name of the camera.
    """
    own_pictures = numbered_pictures(video)
    with Reading(series=view).applied():
        pictures = numbered_pictures(file) if own_pictures else []
    own_stamps: Sequence[float] = clock_times(own_pictures)
    stamps: Sequence[float] = clock_times(pictures)
    if own_stamps and stamps:
        are_comparable = max(own_stamps[0], stamps[0]) < min(own_stamps[-1], stamps[-1])
    else:  # Cameras that count for themselves seldom have only numbers that the other has too.
        own_stamps = counts_of(own_pictures)
        stamps = counts_of(pictures)
        are_comparable = bool(stamps) and set(stamps) <= set(own_stamps)
    if not are_comparable:
        return None
    if has_timestamps(video) and clock_times(pictures):
        return stamps[0] - own_stamps[0]
    frames = (stamps[0] - own_stamps[0]) * (len(own_stamps) - 1) / (own_stamps[-1] - own_stamps[0])
    return frames / picture_rate() if abs(frames) > MISCOUNTED_FRAMES else None


def with_offset(file: Path, offset: float | None, recording: Path, rate: float | None) -> Path:
    """Return the path of a second video as a ``Footage`` on the clock of its recording.

    Args:
        file: the second video.
        offset: the second at which it begins; None counts as 0.
        recording: the video that it belongs to.
        rate: see :func:`extent_at_rate`.

    Raises:
        DatasetError: the offset leaves the two no time in common.
    """
    if not offset:
        return file
    moved = Footage.of(file)._replace(offset=round(offset, 3)).path
    shown = extent_at_rate(moved, rate)
    whole = extent_of(recording)
    if shown and whole and (shown.start >= whole.end or shown.end <= whole.start):
        raise DatasetError(
            f"with an offset of {offset:g} s, {file} does not overlap in time with {recording}",
            "correct its offset, which is in seconds",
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
            wanted = within(chunk, whole)
            span = within(replace(chunk, span=wanted), shown)
            if span.end - span.start >= min(_SHORTEST, (wanted.end - wanted.start) / 2):
                parts.append(replace(chunk, location=file, span=span))
    return parts


def second_clip(clip: Video, file: Path, rate: float | None) -> Video:
    """Return what is extracted of a clip's second video: the clip's seconds, or all if it is stretched.

    Args:
        clip: the clip, which keeps its id.
        file: its second video, with its offset.
        rate: see :func:`extent_at_rate`.
    """
    second = replace(clip, location=file)
    has_offset = bool(Footage.of(file).offset)
    start, end = clip.span or (0.0, math.inf)
    if end < math.inf:
        return second
    whole = extent_of(clip.path)
    may_stretch = clip.stretch == "alike" and not (clip.span or has_offset)
    if not whole or (may_stretch and _shows_same_action(clip.path, whole, file, rate)):
        return second
    return replace(second, span=Span(start, whole.end))


def _shows_same_action(clip: Path, whole: Span, file: Path, rate: float | None) -> bool:
    """Return whether a second video lasts about as long as its clip, as far as their rates are known."""
    is_guessed = has_guessed_times(clip) or (has_guessed_times(file) and not rate)
    shown = extent_at_rate(file, rate)
    if shown and not is_guessed and has_timestamps(file):
        return abs(shown.end - whole.end) <= negligible_seconds(whole.end)
    if is_guessed or not shown or last_alike(shown.end, whole.end):
        return True
    with contextlib.suppress(VideoError):  # With as many frames, the rate of one file is only nominal.
        return len(frame_times(file)) == len(frame_times(clip))
    return True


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
    is_placed = offset is not None or Footage.of(file).offset
    if not is_placed and whole and abs(shown.end - whole.end) > _SAME_END:
        return (
            f"{file} lasts {shown.end:.1f} s and its recording {whole.end:.1f} s; they are assumed to begin "
            f"together, unless layout.csv beside the recordings has video,{view}_offset"
        )
    return ""
