"""Aligns the files of one recording with each other by their dates, and checks that they fit it."""

import math
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from cocon.errors import DatasetError
from cocon.signals.clock import SignalFile


def align_files(
    files: Mapping[str, SignalFile], recording: Path, end: float, main: SignalFile | None
) -> dict[str, SignalFile]:
    """Return the files of one recording's views, placed on its clock.

    A file keeps an offset that the user has given. The others are placed by their dates, against the first of
    these: the main file, a file with an offset, a file that lasts as long as the recording.

    Args:
        files: by the name of their view.
        recording: its path, for messages.
        end: the second at which it ends.
        main: the file that is the recording, if it is no video.

    Raises:
        DatasetError: a file lies outside the recording or its picture, or has another length while nothing
            says when it begins.
    """
    anchors = [main] if main else []
    aligned = {}
    for view in sorted(files, key=lambda view: (files[view].offset is None, not files[view].ends_at(end))):
        file = files[view]
        if file.offset is None and not file.options.legacy:
            file = _placed_by_clock(file, anchors, view, end)
        if math.isfinite(end) and not file.ends_at(end):
            _check_may_end_apart(file, view, recording, end)
            file = replace(file, until=end)
        file.check_in_picture()
        aligned[view] = file
        anchors.append(file)
    return aligned


def offset_hint(view: str) -> str:
    """Return the advice on how to say when the files of a view begin."""
    return f"give the second of its first row in layout.csv beside the recordings, as video,{view}_offset"


def _placed_by_clock(file: SignalFile, anchors: list[SignalFile], view: str, end: float) -> SignalFile:
    """Give a file the offset that follows from the first anchor with a comparable clock."""
    if not file.outline.clock:
        return file
    first, last, _ = file.outline.clock
    for anchor in anchors:
        if file.origin and anchor.origin:
            shift = file.origin.seconds_since(anchor.origin)
            if last + shift <= 0 or first + shift >= end:
                raise DatasetError(
                    f"{file.path} begins at {file.origin} and {anchor.path} at {anchor.origin}, so they have "
                    "no time in common",
                    f"if their clocks or time zones differ, {offset_hint(view)}",
                )
            return replace(file, offset=round(first + shift, 6))
        # Two counters are those of one device only if they run through much the same values.
        shift = _counter_at_start(file) - _counter_at_start(anchor)
        if abs(shift) < min(last, end) / 2:
            return replace(file, offset=round(first + shift, 6))
    return file


def _counter_at_start(file: SignalFile) -> float:
    """Return the seconds that the device's own counter shows at second 0; NaN if it has none."""
    column = file.outline.details.time_column
    return column.counter[0] - file.shift if column and column.counter else math.nan


def _check_may_end_apart(file: SignalFile, view: str, recording: Path, end: float) -> None:
    if file.offset is not None:
        if file.offset >= end:
            raise DatasetError(
                f"{file.path} begins after {file.offset:g} s, but {recording} ends after {end:.1f} s",
                "correct its offset, which counts seconds",
            )
    elif not (file.outline.details.omits_empty_frames and file.extent.end < end):
        raise DatasetError(
            f"{file.path} ends after {file.extent.end:.1f} s, but {recording} after {end:.1f} s",
            f"check its rate or the unit of its times; if it does begin or end apart, {offset_hint(view)}",
        )
