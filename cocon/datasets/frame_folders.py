"""How a data set reads its folders of frames, and what the user is told about that."""

import logging
import statistics
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice, pairwise
from pathlib import Path

from cocon.config.schema.datasets import Dataset, FolderDataset, OwnDataset
from cocon.datasets.joined_clips import doubt_about_clips
from cocon.errors import DatasetError
from cocon.files.videos import videos_below
from cocon.text.messages import log_once
from cocon.text.terminal import printable
from cocon.text.words import counted, listed
from cocon.video import Footage
from cocon.video.precomputed import patterns_of
from cocon.video.reading import Reading
from cocon.video.sequence import has_timestamps
from cocon.video.series import chosen_pattern, clock_times, counts_of, has_word, numbered_pictures, series_in
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

#: About this many of a data set's videos are looked at.
_SAMPLE = 50
#: Times that are off by more than this share get a warning.
_NOTICEABLE = 0.03


def reading_of(settings: Dataset, origin: str = "") -> Reading:
    """Return the rate and the series of a data set's videos, or of its second videos of this name."""
    main = Reading()
    if isinstance(settings, OwnDataset):
        main = Reading(settings.frame_rate, settings.series, timestamps=settings.timestamps)
    return replace(main, rate=settings.observed[origin].rate or main.rate, series=origin) if origin else main


def are_named_by_time(settings: FolderDataset) -> bool:
    """Return whether the pictures of any camera have Unix times as names, and were given no rate."""
    for origin, root in {"": settings.videos, **settings.second_cameras}.items():
        reading = replace(reading_of(settings, origin), timestamps=True)
        if root.is_dir() and not reading.rate:
            with reading.applied():
                if any(map(has_timestamps, [root, *islice(videos_below(root), _SAMPLE)])):
                    return True
    return False


def holds_frame_folders(folder: Path) -> bool:
    """Return whether any video below a folder consists of pictures."""
    return folder.is_dir() and any(path.is_dir() for path in videos_below(folder))


def example_folder(paths: Sequence[Path | str]) -> Path | None:
    """Return a folder of frames from a sample of these videos, if it has one."""
    files = (Footage.of(path).files[0] for path in paths[:: 1 + len(paths) // _SAMPLE])
    return next(filter(series_in, files), None)


def has_second_series(folder: Path, name: str, main: Reading) -> bool:
    """Return whether a video's own folder has a further series with the name of a view."""
    series = series_in(folder)
    pattern = chosen_pattern(series, name)
    return has_word(pattern, name) and pattern != chosen_pattern(series, main.series)


def _pictures(folder: Path, reading: Reading) -> list[Path]:
    with reading.applied():
        return numbered_pictures(folder)


def _has_timestamps(folder: Path, reading: Reading) -> bool:
    with reading.applied():
        return has_timestamps(folder)


def review_frame_folders(settings: Dataset, paths: Sequence[Path | str]) -> None:
    """Warn of what is assumed about the folders of frames among a data set's videos.

    Raises:
        DatasetError: they lack the series that the settings name.
    """
    if folder := example_folder(paths):
        for sentence in _assumptions(folder, settings):
            log_once(log, logging.WARNING, folder.absolute(), printable(sentence))
        review_numbering(settings, paths)


def review_numbering(settings: Dataset, paths: Sequence[Path | str], origin: str = "") -> None:
    """Warn if the names of pictures show dropped frames, or another rate than they are read at.

    Args:
        settings: the data set.
        paths: its videos, of which a sample is looked at.
        origin: the name of the view, if they are second videos.
    """
    reading = reading_of(settings, origin)
    for path in paths[:: 1 + len(paths) // _SAMPLE]:
        folder = Footage.of(path).files[0]
        if _has_timestamps(folder, reading):
            continue
        if doubt := _doubt_about_numbering(_pictures(folder, reading), reading.rate or USUAL_FPS, origin):
            if settings.own and _has_timestamps(folder, replace(reading, timestamps=True)):
                doubt += "; `timestamps: true` places them by their names"
            sentence = f"by their names, the images of {folder} {doubt}"
            log_once(log, logging.WARNING, folder.absolute(), printable(sentence))
            return


def _doubt_about_numbering(pictures: Sequence[Path], rate: float, origin: str) -> str:
    seconds = clock_times(pictures)
    intervals = [later - earlier for earlier, later in pairwise(seconds or counts_of(pictures))]
    if not any(intervals):
        return ""
    usual = statistics.median(filter(None, intervals))
    dropped = sum(round(interval / usual) - 1 for interval in intervals if interval >= 2 * usual)
    if dropped > _NOTICEABLE * len(pictures):
        return f"lack {counted(dropped, 'frame')}; the gaps are closed, so later frames come too early"
    named_rate = len(intervals) / sum(intervals)
    if seconds and abs(named_rate / rate - 1) > _NOTICEABLE:
        return f"have {named_rate:.3g} frames per second: give `--rate {origin or 'video'}={named_rate:.3g}`"
    return ""


def _assumptions(folder: Path, settings: Dataset) -> Iterator[str]:
    reading = reading_of(settings)
    if not reading.rate and not _has_timestamps(folder, reading):
        has_signals = not all(view.is_video for view in settings.observed.values())
        option = "--rate video=30" if has_signals else "--rate 30"
        yield (
            f"image folders are assumed to have {USUAL_FPS:g} frames per second; if that is wrong, so "
            f"are all times: give the rate, as `{option}` or `frame_rate: 30`"
        )
    if not settings.observed and (doubt := doubt_about_clips(folder)):
        yield f"{doubt}; give each clip a folder of its own"
    series = series_in(folder)
    examples = {pattern: min(names) for pattern, names in sorted(series.items()) if len(names) > 1}
    chosen = chosen_pattern(series, reading.series)
    if reading.series and not has_word(chosen, reading.series):
        raise DatasetError(
            f"{folder} has no series '{reading.series}', only images like {listed(examples.values(), 4)}",
            "set `series` to a word in their names",
        )
    used = {chosen, *(pattern for pattern in series for name in settings.observed if has_word(pattern, name))}
    used.update(*(patterns_of(view, series) for view in settings.precomputed))
    unused = [name for pattern, name in examples.items() if pattern not in used]
    if unused:
        yield (
            f"the view rgb has the images like '{examples[chosen]}', not {listed(unused, 3)}; with a word "
            "of their names, `--view WORD=FOLDER` adds others, and `series: WORD` takes them instead"
        )
