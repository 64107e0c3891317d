"""Describes how the files of an observed view were read, and what may be wrong with that."""

import statistics
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.chunks import extent_of
from cocon.datasets.manifest import LAYOUTS
from cocon.errors import DatasetError
from cocon.grouping import grouped
from cocon.own.partners.cameras import doubt_about_second_video, extent_at_rate, video_files
from cocon.own.partners.observed import with_own_files
from cocon.own.partners.offsets import Offsets
from cocon.own.partners.placing import offset_hint
from cocon.shards.ranges import chunk_of
from cocon.signals.clock import SignalFile
from cocon.signals.finding import files_but_videos, is_newer, unfiltered_stem
from cocon.signals.outline import outline_of
from cocon.signals.read import readable_suffixes
from cocon.signals.recordings import signal_at
from cocon.signals.review import MOST_COLUMNS, describe_columns, describe_layout, doubts_about_columns
from cocon.text.words import counted, listed
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.recordings.readings import annotations_of
from cocon.video import Footage

#: So many names of files are listed in one line.
_MOST_FILES = 5
#: A file that begins within so many seconds of its recording begins with it.
_SAME_START = 0.05


def describe_view(view: str, settings: FolderDataset, listing: Untrimmed) -> list[str]:
    """Return lines that name a view's animals, its points or channels, its clock, and what is left out.

    Args:
        view: its name under ``observed``.
        settings: its data set.
        listing: the recordings of that data set.
    """
    guesses = [f"  {guess}" for guess in listing.namings[view].guesses()] if view in listing.namings else []
    if view in listing.second_videos:
        return [*_describe_camera(view, settings.second_cameras[view], listing), *guesses]
    files, layout = listing.observed[view]
    rate = statistics.median(file.usual_rate for file in files.values())
    head = f"View {view}: {describe_columns(layout)} at {rate:.4g} Hz, in {counted(len(files), 'file')}"
    head += _describe_lacking(view, listing)

    lines = list(describe_layout(layout))
    clocks = Counter(map(_describe_clock, files.values()))
    for clock, count in clocks.most_common():
        lines.append(f"clock: {clock}" + (f", in {counted(count, 'file')}" if len(clocks) > 1 else ""))
    if placed := [f"{name} {text}" for name, file in files.items() if (text := _describe_placement(file))]:
        lines.append(f"timing relative to the recording: {listed(placed, _MOST_FILES, quoted=False)}")
    if columns := dict.fromkeys(name for file in files.values() for name in file.outline.details.left_out):
        lines.append(f"columns left out: {listed(columns, MOST_COLUMNS)} (--read-as changes this)")
    if paths := _files_left_out(view, settings, listing):
        lines.append(f"files left out: {listed((path.name for path in paths), _MOST_FILES, quoted=False)}")
    return [head, *(f"  {line}" for line in lines), *guesses]


def doubts_about_view(view: str, settings: FolderDataset, listing: Untrimmed) -> list[str]:
    """Return a warning for each thing that may be misread in a view, with the files that it concerns.

    Args:
        view: its name under ``observed``.
        settings: its data set.
        listing: the recordings of that data set.
    """
    offsets = Offsets(settings.videos)
    if view in listing.second_videos:
        warnings = _doubts_about_camera(view, offsets, listing)
    else:
        warnings = _doubts_about_signals(view, settings, listing)
    for column in offsets.unread_columns(settings.observed):
        warnings.append(f"the layout's column '{column}' is not read; that of {view} is called {view}_offset")
    return warnings


def _describe_camera(view: str, folder: Path, listing: Untrimmed) -> Iterator[str]:
    files = listing.second_videos[view]
    filmed = sorted(listing.recordings_with(view))
    yield f"View {view}: {counted(len(filmed), 'video')}{_describe_lacking(view, listing)}"
    example = " with ".join(Footage.of(path).files[0].name for path in next(iter(files.items())))
    yield f"  paired by name, as {example}, and aligned by time"
    recordings = _paths_of_recordings(listing)
    placed = []
    for name in filmed:
        file = files[recordings[name]]
        shown = extent_at_rate(file, listing.rates[view])
        whole = extent_of(recordings[name])
        if shown and whole and (text := _describe_ends(Footage.of(file).offset, shown.end - whole.end)):
            placed.append(f"{name} {text}")
    if placed:
        yield f"  timing relative to the recording: {listed(placed, _MOST_FILES, quoted=False)}"
    paths = [
        *recordings.values(),
        *(path for camera_files in listing.second_videos.values() for path in camera_files.values()),
    ]
    read = {file.absolute() for path in paths for file in Footage.of(path).files}
    if others := [file.name for file in video_files(view, folder) if file.absolute() not in read]:
        yield f"  files left out: {listed(others, _MOST_FILES, quoted=False)}"


def _doubts_about_camera(view: str, offsets: Offsets, listing: Untrimmed) -> list[str]:
    files = listing.second_videos[view]
    doubts = (
        doubt_about_second_video(view, files[path], path, offsets.get(view, path, name), listing.rates[view])
        for name, path in _paths_of_recordings(listing).items()
        if path in files
    )
    return list(filter(None, doubts))


def _paths_of_recordings(listing: Untrimmed) -> dict[str, Path]:
    return {chunk_of(chunk.id)[0]: chunk.path for chunk in listing.chunks}


def _describe_lacking(view: str, listing: Untrimmed) -> str:
    if lacking := sorted(_paths_of_recordings(listing).keys() - listing.recordings_with(view)):
        return (
            f"; there is none for {counted(len(lacking), 'recording')} ({listed(lacking, 3, quoted=False)})"
        )
    return ""


def _doubts_about_signals(view: str, settings: FolderDataset, listing: Untrimmed) -> list[str]:
    readable = [
        path
        for path in _files_left_out(view, settings, listing)
        if path.suffix.lower() in readable_suffixes()
    ]
    other_forms = grouped(readable, unfiltered_stem)
    paths_by_doubt = defaultdict(list)
    for recording, file in listing.observed[view].files.items():
        siblings = [other.files[recording] for other in listing.observed.values() if recording in other.files]
        for doubt in (
            *file.doubts(),
            *doubts_about_columns(file),
            *_doubts_about_alignment(view, file, siblings),
            *_doubts_about_forms(file, other_forms.get(unfiltered_stem(file.path), [])),
        ):
            paths_by_doubt[doubt].append(str(file.path))
    warnings = [f"{listed(paths, 2, quoted=False)}: {doubt}" for doubt, paths in paths_by_doubt.items()]
    if view == settings.in_place_of_videos and any(file.extent.start for file in listing.signal_files):
        warnings += _events_before_samples(view, settings)
    return warnings


def _describe_clock(file: SignalFile) -> str:
    if column := file.outline.details.time_column:
        return f"'{column.name}', read as {column.unit}"
    if file.video_times() is not None:
        return "the frames of the video"
    return f"{file.rate:g} rows per second, as given"


def _describe_placement(file: SignalFile) -> str:
    """Return how much earlier or later than its recording a file begins and ends; "" if it does not."""
    return _describe_ends(
        begins=file.extent.start if file.offset is None else file.offset,
        ends=0.0 if file.until is None else file.extent.end - file.until,
    )


def _describe_ends(begins: float, ends: float) -> str:
    differences = {"begins": begins, "ends": ends}
    return " and ".join(
        f"{verb} {round(abs(seconds), 2):g} s {'later' if seconds > 0 else 'earlier'}"
        for verb, seconds in differences.items()
        if abs(seconds) > _SAME_START
    )


def _files_left_out(view: str, settings: FolderDataset, listing: Untrimmed) -> list[Path]:
    folder = settings.observed[view].files or settings.videos
    if not folder.is_dir():
        return []
    read = {file.path for file in listing.signal_files}
    paths = [path for path in files_but_videos(folder) if path not in read and path.name not in LAYOUTS]
    if settings.table:
        paths = [path for path in paths if not path.resolve().is_relative_to(settings.table.resolve())]
    return sorted(paths, key=lambda path: path.suffix.lower() not in readable_suffixes())


def _doubts_about_alignment(view: str, file: SignalFile, siblings: list[SignalFile]) -> Iterator[str]:
    if file.until and file.offset is None and file.extent.end < 0.9 * file.until:
        yield "its tracks end long before its video; check that they belong to this video"
    if not (file.origin and file.offset):
        return
    for origin in filter(None, (sibling.origin for sibling in siblings)):
        is_aligned_by_date = abs(file.origin.seconds_since(origin)) < _SAME_START
        if is_aligned_by_date and file.origin.may_differ_in_zone(origin) and abs(file.offset) > 900:
            yield f"it is aligned as if all clocks showed UTC; if they do not, {offset_hint(view)}"
            return


def _doubts_about_forms(file: SignalFile, others: list[Path]) -> Iterator[str]:
    """Yield a sentence on each other form of a file that may be the corrected one."""
    for other in others:
        if other.stem != file.path.stem:
            if is_newer(other, file.path):
                yield f"its unfiltered {other.suffix} file is newer, and not read; filter that one again"
            continue
        try:
            differs = outline_of(other, file.options).checksum != file.outline.checksum
        except DatasetError:
            continue
        if differs:
            yield f"its {other.suffix} file differs, and is not read; move away the one that is out of date"


def _events_before_samples(view: str, settings: FolderDataset) -> list[str]:
    with with_own_files(settings):
        reading = annotations_of(settings)
        early = []
        for event in reading.annotations if reading else ():
            file = signal_at(settings.videos / event.video)
            if file and event.label not in ("", NONE) and (event.start + event.end) / 2 < file.extent.start:
                early.append((event, file))
    if not early:
        return []
    event, file = early[0]
    return [
        f"{event.origin}: this event is before the first sample of {file.path}, at "
        f"{file.extent.start:g} s, and is lost ({len(early):,} in all); if events count from that sample, "
        f"give each recording a 0 in {settings.videos / 'layout.csv'}, under video,{view}_offset"
    ]
