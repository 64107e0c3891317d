"""Says how the files of observed views were paired with the clips, and what may be wrong."""

import math
import statistics
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path

from cocon.config.schema import Dataset
from cocon.datasets.chunks import extent_of
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video
from cocon.datasets.stretching import last_alike
from cocon.files.videos import videos_below
from cocon.own.partners.cameras import video_files
from cocon.own.partners.observed import home_of
from cocon.own.partners.offsets import Offsets
from cocon.own.partners.placing import ClipFile
from cocon.signals.finding import signal_files
from cocon.signals.review import describe_columns, describe_layout, doubts_about_columns
from cocon.text.words import counted, listed
from cocon.video import Footage

#: The lengths of so many pairs are compared.
_MEASURED = 100
#: Files that typically last more than this many times as long or as short as their clips get a warning.
_MOST_STRETCH = 2.0
_EXAMPLES = 3


def describe_pairing(name: str, settings: Dataset, listing: Listing) -> Iterator[str]:
    """Yield lines on one observed view of a data set of clips.

    Args:
        name: its name under ``observed``.
        settings: the data set.
        listing: its clips and their files.
    """
    folder = settings.observed[name].files
    files = files_by_video(name, listing)
    signals = listing.observed.get(name)
    content = describe_columns(signals.layout) if signals else "videos"
    yield f"View {name}: {content}, for {len(files):,} of {counted(len(listing.videos), 'clip')}"
    if signals:
        yield from (f"  {line}" for line in describe_layout(signals.layout))
        if columns := {column for file in signals.files.values() for column in file.outline.details.left_out}:
            yield f"  columns left out: {listed(sorted(columns))} (--read-as changes this)"
    if lacking := [video.id for video in listing.videos if video.id not in files]:
        fate = "are used with their other views" if folder else "are left out"
        yield f"  clips without a file, which {fate}: {listed(lacking, _EXAMPLES)}"
    if not folder:
        return

    first = next(video for video in listing.videos if video.id in files)
    example = _below(home_of(settings), first.path)
    yield f"  paired by name, as {example} with {_below(folder, files[first.id])}"
    yield from (f"  {guess}" for guess in listing.namings[name].guesses())
    used = {path for view in settings.observed for path in files_by_video(view, listing).values()}
    used.update(video.path for video in listing.videos)
    present = signal_files(folder) if signals else video_files(name, folder)
    if unused := {path.absolute() for path in present} - {path.absolute() for path in used}:
        names = sorted(_below(folder.absolute(), path) for path in unused)
        yield f"  files without a clip or without values: {listed(names, _EXAMPLES)}"


def doubts_about_pairing(name: str, settings: Dataset, listing: Listing) -> Iterator[str]:
    """Yield warnings about one observed view; the arguments are those of :func:`describe_pairing`."""
    stretch = statistics.median(_length_ratios(name, settings, listing) or [1])
    if not 1 / _MOST_STRETCH <= stretch <= _MOST_STRETCH:
        yield (
            f"the files of the view {name} last about {stretch:.2g} times as long as their clips; check "
            "their rate, and that they begin and end with the clips"
        )
    yield from _doubts_about_content(name, settings, listing)
    yield from _doubts_without_clock(name, listing)
    for column in Offsets(home_of(settings)).unread_columns(settings.observed):
        yield f"the layout's column '{column}' is not read; that of {name} is called {name}_offset"
    paths_by_doubt = defaultdict(list)
    for file in listing.observed[name].files.values() if name in listing.observed else ():
        for doubt in (*file.doubts(), *doubts_about_columns(file)):
            paths_by_doubt[doubt].append(str(file.path))
    for doubt, paths in paths_by_doubt.items():
        yield f"{listed(paths, 2, quoted=False)}: {doubt}"


def _doubts_about_content(name: str, settings: Dataset, listing: Listing) -> Iterator[str]:
    """Warn if channels are read from a folder that has videos too: they may be the logs of these."""
    view = settings.observed[name]
    signals = listing.observed.get(name)
    if not signals or signals.layout.dimensions > 1 or view.content or not view.files:
        return
    clips = {video.path.absolute() for video in listing.videos}
    if view.files.is_dir() and any(path.absolute() not in clips for path in videos_below(view.files)):
        yield (
            f"the view {name} has the tables in {view.files}, and not the videos there; if these are meant, "
            f"write `content: videos` under observed.{name} in the settings"
        )


def _doubts_without_clock(name: str, listing: Listing) -> Iterator[str]:
    """Warn where the rows of a file are spread over its video, and that may well be wrong."""
    if name not in listing.observed:
        return
    sample = (listing.observed[name].files[video.id] for video in _sample(name, listing))
    files = [file for file in sample if isinstance(file, ClipFile)]
    usual_rate = statistics.median(file.usual_rate for file in files)
    doubtful = {
        str(file.path)
        for file in files
        if not file.has_clock
        and (file.span or not last_alike(file.outline.samples / usual_rate, file.extent.end))
    }
    if doubtful:
        yield (
            f"{listed(sorted(doubtful), 2, quoted=False)}: without times, its rows are spread over the whole "
            f"video; if they cover only a part of it, give their rate: --rate {name}=HZ"
        )


def files_by_video(name: str, listing: Listing) -> Mapping[str, Path]:
    """Return the file that each video has in an observed view, by its id."""
    if name in listing.observed:
        return {clip: file.path for clip, file in listing.observed[name].files.items()}
    return {
        video.id: Footage.of(video.path).files[0] for video in listing.second_videos_of(name, listing.stored)
    }


def _sample(name: str, listing: Listing) -> list[Video]:
    files = files_by_video(name, listing)
    videos = [video for video in listing.videos if video.id in files]
    return videos[:: math.ceil(len(videos) / _MEASURED)]


def _below(folder: Path, file: Path) -> str:
    return str(file.relative_to(folder)) if folder in file.parents else file.name


def _length_ratios(name: str, settings: Dataset, listing: Listing) -> list[float]:
    """Return the duration of some files of a view, each divided by that of its clip's own file."""
    ratios = []
    for video in _sample(name, listing):
        with reading_of(settings, name).applied():
            seconds = _seconds(name, video, listing)
        clip_seconds = _seconds(settings.in_place_of_videos, video, listing)
        if seconds and clip_seconds:
            ratios.append(seconds / clip_seconds)
    return ratios


def _seconds(name: str, video: Video, listing: Listing) -> float:
    """Return how long a clip's file of a view lasts, or 0 if that is unknown; "" names the video itself."""
    if name in listing.observed:
        file = listing.observed[name].files.get(video.id)
        extent = file.extent if file else None
    else:
        extent = extent_of(listing.second_videos[name][video.path] if name else video.path)
    return extent.end - extent.start if extent else 0.0
