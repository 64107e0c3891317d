"""Recognises annotations in formats that are not read, to say what can be exported instead."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.text.tables import cell_text
from cocon.timelines.annotations.annotation import NoAnnotationsError

_TABLE = "export its events, and give them as a table with the columns video, start, end and label"
_BORIS = "a BORIS project", "in BORIS, export the aggregated events of its observations"
_OBSERVER = "an Observer XT file", "keep a row per event, in the columns video, start, duration and label"
_VIA = "a file of the VGG Image Annotator (VIA)", _TABLE
_LABEL_STUDIO = "Label Studio's export as a table", "export the project as JSON"
_SUBTITLES = "a subtitle file that is neither WebVTT nor SRT", "save it as one of these"
#: By suffix, what such a file is and the advice for it.
SUFFIXES = {
    ".boris": _BORIS,
    **dict.fromkeys((".odx", ".vop"), _OBSERVER),
    **dict.fromkeys((".ass", ".ssa", ".sbv"), _SUBTITLES),
    ".anvil": ("an ANVIL file", _TABLE),
    ".annot": ("a Bento file", _TABLE),
    ".opf": ("a Datavyu file", _TABLE),
    ".textgrid": ("a Praat TextGrid", "import it into ELAN, and save it there"),
    ".ods": ("a LibreOffice workbook", "save it as .xlsx, or as CSV in UTF-8"),
}
_REGIONS = re.compile(r'\[?\{.*"(timelinelabels|labels|choices|sequence|taxonomy)": ?\[')
_CVAT = re.compile(rb"<annotations>\s*<version>")


def check_file(path: Path) -> None:
    """Raise NoAnnotationsError if the suffix or the beginning of a file shows a format that is not read."""
    if (suffix := path.suffix.lower()) in SUFFIXES:
        raise _refusal(path, *SUFFIXES[suffix])
    if suffix == ".xml":
        with path.open("rb") as handle:
            if _CVAT.search(handle.read(200)):
                raise _refusal(path, "a CVAT export", _TABLE)


def check_json(path: Path, content: Any) -> None:
    """Raise NoAnnotationsError if the content of a JSON file shows a format that is not read."""
    keys = content.keys() if isinstance(content, dict) else set()
    if "behaviors_conf" in keys:
        raise _refusal(path, *_BORIS)
    if {"attribute", "file", "metadata"} <= keys or "_via_img_metadata" in keys:
        raise _refusal(path, *_VIA)


def check_table(place: str, top: Sequence[tuple[int, list[str]]]) -> None:
    """Raise NoAnnotationsError if the first rows of a table show a format that is not read."""
    for _, cells in top:
        titles = [cell_text(cell).lower().replace(" ", "_") for cell in cells]
        names = set(titles)
        if {"video", "label"} <= names:
            # Label Studio's tag may be called label. A single choice is then plain text, all else JSON.
            column = titles.index("label")
            if any(_REGIONS.match(row[column]) for _, row in top if column < len(row)):
                raise _refusal(place, *_LABEL_STUDIO)
            return
        has_relative_time = any(name.startswith(("time_relative", "relative_time")) for name in names)
        if "event_type" in names and has_relative_time:
            raise _refusal(place, *_OBSERVER)
        if {"annotation_id", "lead_time"} <= names:
            raise _refusal(place, *_LABEL_STUDIO)
        if "VGG Image Annotator" in cells[0] or {"file_list", "temporal_segment_start"} <= names:
            raise _refusal(place, *_VIA)


def _refusal(place: Path | str, what: str, advice: str) -> NoAnnotationsError:
    return NoAnnotationsError(f"{place} is {what}, which is not read", advice)
