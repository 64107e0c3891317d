"""Reads WebVTT and SRT, and writes WebVTT: one file per recording, in which a cue's text is a label."""

import html
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from urllib.parse import quote, unquote

from cocon import system
from cocon.errors import DatasetError
from cocon.files import write_text
from cocon.own.tables.columns import to_type
from cocon.own.tables.predictions import SEAL, refuse_untouched, seal_of
from cocon.text.decoding import read_text
from cocon.text.times import parse_time, timestamp
from cocon.timelines.annotations.annotation import (
    AUTHOR,
    NONE,
    Annotation,
    Context,
    Export,
    NoAnnotationsError,
    Segment,
    shown,
)
from cocon.timelines.annotations.documents import check_size
from cocon.timelines.annotations.tiers import are_sentences

#: The cue of a point event is shown for so many seconds.
POINT_SHOWN = 0.5
#: The identifier of such a cue begins with this.
_POINT = "point-"
#: Our own files have this comment, followed by the relative path of the video.
_OF_VIDEO = f"NOTE {AUTHOR}'s timeline of "
_SEALED = f"NOTE {SEAL} "
#: With ``--column label=text``, whatever a cue says is a label.
_TEXT = "text"
#: <i>, <v Anna>, <00:01.000>, and SRT's {\an8}
_MARKUP = re.compile(r"</?[A-Za-z\d][^<>]*>|\{\\[^{}]*\}")
_NO_CUE = re.compile(r"(WEBVTT|NOTE|STYLE|REGION)(\s|$)")
_ARROW = "-->"

_Blocks = list[tuple[int, list[str]]]


def read_subtitles(path: Path, context: Context) -> Export:
    """Return the cues of a file that is named after its video, or that we wrote.

    Raises:
        NoAnnotationsError: the cues are speech, or what a camera has measured.
        PredictionsError: we wrote it, and nobody has corrected it.
        DatasetError: the video is not found, or there is text without times, or times without text.
    """
    check_size(path)
    if not (blocks := _blocks(read_text(path))):
        raise DatasetError(f"{path} is empty", f"export it again; if nothing happens, write a cue '{NONE}'")
    linked = unquote(_comment(blocks, _OF_VIDEO), errors="surrogateescape")
    export = Export("WebVTT" if path.suffix.lower() == ".vtt" else "SRT", str(path), ours=bool(linked))
    cues = list(_cues(path, blocks))
    if export.ours:
        refuse_untouched(path, _comment(blocks, _SEALED), (cue[1:4] for cue in cues))
    export.named |= {_TEXT} & set(context.columns.label)
    if not (export.ours or export.named):
        _check_are_labels(path, [cue.label for cue in cues])
    video = _video(path, linked, context)
    export.watched[video] = str(path)
    for cue in cues:
        export.add(cue._replace(video=video), typed=True)
    return export


def _comment(blocks: _Blocks, beginning: str) -> str:
    """Return the rest of the first comment with some beginning, or ""."""
    return next(
        (lines[0].removeprefix(beginning) for _, lines in blocks if lines[0].startswith(beginning)), ""
    )


def _video(path: Path, linked: str, context: Context) -> str:
    """Return the linked video, unless the file was copied and named after another one."""
    names = context.names
    video = linked and names.match(os.path.abspath(path.parent / linked), str(path))
    if not video:
        return names.of_file(path, alone=context.alone)
    if path.stem == Path(video).stem:
        return video
    return names.named_like(path, alone=False) or video


def _check_are_labels(path: Path, texts: Sequence[str]) -> None:
    measured = sum(len(re.findall(r"\d+", text)) >= 3 for text in texts)
    are_measurements = 2 * measured > len(texts)
    if are_measurements or are_sentences(texts):
        what = "the data of a camera" if are_measurements else "speech"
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
    """Split a text at empty lines and at a second line of times. Each block has its first line's number."""
    blocks: _Blocks = []
    lines: list[str] = []
    has_times = False
    for number, line in enumerate(map(str.strip, re.split(r"\r\n|\r|\n", text)), start=1):
        if has_times and _ARROW in line and len(lines) > 2 and lines[-1].isdecimal():
            lines.pop()  # the number of the next cue
        if not line or (has_times and _ARROW in line):
            lines = []
            has_times = False
        if line:
            if not lines:
                blocks.append((number, lines))
            lines.append(line)
            has_times |= _ARROW in line
    return blocks


def write_subtitles(
    path: Path, video: Path, segments: Iterable[Segment], warnings: Sequence[str] = ()
) -> None:
    """Write the timeline of one recording as WebVTT.

    Args:
        path: the ``.vtt`` file.
        video: the recording, which a comment links.
        segments: the timeline. Every segment but background becomes a cue.
        warnings: sentences about the recording, which become comments.
    """
    relative = system.relative_path(video.parent.resolve() / video.name, path.parent.resolve())
    blocks = ["WEBVTT", _OF_VIDEO + quote(os.fsencode(relative))]
    blocks += [f"NOTE Warning: {html.escape(shown(warning), quote=False)}" for warning in warnings]
    for number, (start, end, label, _) in enumerate(segments, start=1):
        if label is not None:
            name = ""
            if end <= start:
                name = f"{_POINT}{number}\n"
                end = start + POINT_SHOWN
            text = html.escape(shown(label), quote=False).replace("{\\", "&#123;\\")
            blocks.append(f"{name}{timestamp(start)} {_ARROW} {timestamp(end)}\n{text}")
    blocks.insert(2, _SEALED + seal_of(cue[1:4] for cue in _cues(path, _blocks("\n\n".join(blocks)))))
    write_text(path, "\n\n".join(blocks) + "\n")
