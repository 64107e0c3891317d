"""WebVTT and SRT: one file per recording, in which the text of a cue is a label."""

import html
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from urllib.parse import quote, unquote

from cocon.annotations.annotation import (
    AUTHOR,
    NONE,
    Annotation,
    Context,
    Export,
    NoAnnotationsError,
    Segment,
    shown,
)
from cocon.annotations.columns import to_type
from cocon.annotations.documents import check_size
from cocon.annotations.tiers import are_sentences
from cocon.errors import DatasetError
from cocon.files import write_text
from cocon.text.tables import read_text
from cocon.text.times import parse_time, timestamp

#: s for which the cue of a point event is shown
POINT_SHOWN = 0.5
#: begins the identifier of such a cue
_POINT = "point-"
#: a comment in our own files, with the path of the video from there
_OF_VIDEO = f"NOTE {AUTHOR}'s timeline of "
#: among the names of the key ``label``: whatever a cue says is a label
_TEXT = "text"
#: <i>, <v Anna>, <00:01.000>, and SRT's {\an8}
_MARKUP = re.compile(r"</?[A-Za-z\d][^<>]*>|\{\\[^{}]*\}")
_NO_CUE = re.compile(r"(WEBVTT|NOTE|STYLE|REGION)(\s|$)")
_ARROW = "-->"

_Blocks = list[tuple[int, list[str]]]


def read_subtitles(path: Path, context: Context) -> Export:
    """The cues of a file that is named after its video, or that we wrote.

    Raises:
        NoAnnotationsError: the cues are speech, or what a camera has measured.
        DatasetError: the video is not found, or there is text without times, or times without text.
    """
    check_size(path)
    if not (blocks := _blocks(read_text(path))):
        raise DatasetError(f"{path} is empty", f"export it again; if nothing happens, write a cue '{NONE}'")
    notes = (lines[0].removeprefix(_OF_VIDEO) for _, lines in blocks if lines[0].startswith(_OF_VIDEO))
    linked = unquote(next(notes, ""), errors="surrogateescape")
    export = Export("WebVTT" if path.suffix.lower() == ".vtt" else "SRT", str(path), ours=bool(linked))
    cues = list(_cues(path, blocks))
    export.named |= {_TEXT} & set(context.columns.label)
    if not (export.ours or export.named):
        _check_are_labels(path, [cue.label for cue in cues])
    video = _video(path, linked, context)
    export.watched[video] = str(path)
    for cue in cues:
        export.add(cue._replace(video=video), typed=True)
    return export


def _video(path: Path, linked: str, context: Context) -> str:
    """The one that is linked, unless the file was copied and named after another."""
    names = context.names
    video = linked and names.match(os.path.abspath(path.parent / linked), str(path))
    if not video:
        return names.of_file(path, alone=context.alone)
    return video if path.stem == Path(video).stem else names.named_like(path, alone=False) or video


def _check_are_labels(path: Path, texts: Sequence[str]) -> None:
    measured = sum(len(re.findall(r"\d+", text)) >= 3 for text in texts)
    if 2 * measured > len(texts) or are_sentences(texts):
        what = "the data of a camera" if 2 * measured > len(texts) else "speech"
        raise NoAnnotationsError(
            f"the cues of {path} seem to be {what}, as '{texts[0][:40]}'",
            f"if they are behaviours, add {to_type('label', _TEXT)}",
        )


def _cues(path: Path, blocks: _Blocks) -> Iterator[Annotation]:
    for first, lines in blocks:
        timing = next((number for number, line in enumerate(lines) if _ARROW in line), None)
        if _NO_CUE.match(lines[0]) and (timing is None or not lines[0].startswith("WEBVTT")):
            continue
        if timing is None:
            raise DatasetError(
                f"{path}, line {first}: '{lines[-1][:40]}' has no times",
                "write them in the line above it: 00:01:02.500 --> 00:01:04.000",
            )
        where = f"{path}, line {first + timing}"
        start, _, rest = lines[timing].partition(_ARROW)
        try:
            times = parse_time(start), parse_time("".join(rest.split()[:1]))  # settings may follow
        except ValueError as error:
            raise DatasetError(f"{where}: {error}", "write 00:01:02.500 --> 00:01:04.000") from None
        label = html.unescape(_MARKUP.sub("", " ".join(lines[timing + 1 :]))).strip()
        if not label:
            raise DatasetError(f"{where}: the cue has no text", "write its label below it, or delete it")
        is_point = timing and lines[timing - 1].startswith(_POINT)
        yield Annotation("", times[0], times[0] if is_point else times[1], label, where)


def _blocks(text: str) -> _Blocks:
    """The lines between empty ones, with the number of the first; further times begin a block as well."""
    blocks: _Blocks = []
    lines: list[str] = []
    has_times = False
    for number, line in enumerate(map(str.strip, re.split(r"\r\n|\r|\n", text)), start=1):
        if has_times and _ARROW in line and len(lines) > 2 and lines[-1].isdecimal():
            lines.pop()  # the number of the next cue
        if not line or (has_times and _ARROW in line):
            lines, has_times = [], False
        if line:
            if not lines:
                blocks.append((number, lines))
            lines.append(line)
            has_times |= _ARROW in line
    return blocks


def write_subtitles(
    path: Path, video: Path, segments: Iterable[Segment], warnings: Sequence[str] = ()
) -> None:
    """Write WebVTT with a cue for every segment but background, and a comment for every warning."""
    relative = os.path.relpath(video.parent.resolve() / video.name, path.parent.resolve())
    blocks = ["WEBVTT", _OF_VIDEO + quote(os.fsencode(relative))]
    blocks += [f"NOTE Warning: {html.escape(shown(warning), quote=False)}" for warning in warnings]
    for number, (start, end, label, _) in enumerate(segments, start=1):
        if label is not None:
            name, end = ("", end) if end > start else (f"{_POINT}{number}\n", start + POINT_SHOWN)
            text = html.escape(shown(label), quote=False).replace("{\\", "&#123;\\")
            blocks.append(f"{name}{timestamp(start)} {_ARROW} {timestamp(end)}\n{text}")
    write_text(path, "\n\n".join(blocks) + "\n")
