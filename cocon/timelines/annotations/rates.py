"""Compares the rate that the user has given for tracks with what an annotation file says of their video."""

import math
from pathlib import Path

from cocon.own.tables.time_columns import is_time
from cocon.signals.recordings import signal_at
from cocon.text.times import parse_time
from cocon.timelines.annotations.annotation import Export

#: Tracks may end so many seconds apart from their video because of a rounded rate.
_DRIFT = 0.3
#: A sensor may run longer or shorter than the video by so many seconds, or by this share.
_OTHER_LENGTH = 2.0
_OTHER_SHARE = 0.03
RATE_HINT = "correct --rate; if the recordings differ in their rates, give their files a column of times"


def check_rate(export: Export, recording: Path, frame_rate: str, length: str = "") -> str:
    """Add a warning to an export that contradicts the rate of a recording without times.

    Args:
        export: the annotations.
        recording: its path. A video, or a file with times, is never contradicted.
        frame_rate: the cell with the frames per second of the annotated video; it may be empty.
        length: the cell with its duration; it may be empty.

    Returns:
        The contradiction as a sentence, or "" if there is none.
    """
    file = signal_at(recording)
    if not file or not file.rate or file.outline.clock or file.offset:
        return ""
    fps = parse_time(frame_rate) if is_time(frame_rate) else 0.0
    seconds = parse_time(length) if is_time(length) else 0.0
    rows = file.outline.samples
    assumed_seconds = rows / file.rate
    if seconds and not file.outline.details.omits_empty_frames:
        rows_are_frames = math.isclose(rows, fps * seconds, rel_tol=0.01)
    else:
        rows_are_frames = bool(fps) and file.outline.layout.dimensions > 1
    if rows_are_frames:
        stated = f"has {fps:g} frames/s"
        agrees = abs(rows / fps - assumed_seconds) <= _DRIFT
    else:
        stated = f"lasts {seconds:g} s"
        agrees = not seconds or math.isclose(
            seconds, assumed_seconds, rel_tol=_OTHER_SHARE, abs_tol=_OTHER_LENGTH
        )
    if agrees:
        return ""
    sentence = (
        f"{export.place} says that the recording of {recording} {stated}, but at the rate {file.rate:g} its "
        f"{rows:,} rows last {assumed_seconds:.1f} s"
    )
    export.doubts.append(f"{sentence}; {RATE_HINT}")
    return sentence
