"""Draws captions into frames: a box and a tag for each subject, and the notes at the bottom."""

import colorsys
import functools
import logging
from collections import defaultdict
from collections.abc import Sequence

import numpy as np

from cocon.inference.outputs.labelled_video.canvas import Canvas, Colour, even
from cocon.inference.outputs.labelled_video.captions import Captions, Subject
from cocon.inference.outputs.labelled_video.lettering import IllegibleError, render_text
from cocon.text.terminal import printable
from cocon.timelines.prediction.scores import NONE
from cocon.video import Region

log = logging.getLogger(__name__)

#: The font size is this share of the frame's mean side, but at least so many px.
_FONT_SHARE = 1 / 36
_MIN_FONT_SIZE = 12
#: Notes have this share of the font size, and so have labels that would not fit otherwise.
_SMALL = 0.85
#: A tag may be so many font sizes wide, even if its arena is narrower.
_MIN_TAG_WIDTH = 10
_MAX_NOTES = 2
_WHITE = (255, 255, 255)
_AMBER = (255, 205, 80)

Row = tuple[str, str, str]
"""A person's number, a label and a score. They are rendered apart, so that no script reorders them."""


class Overlay:
    """Draws on the frames of one video. It warns of the labels that this machine cannot draw.

    Args:
        captions: what to show.
        width: of the frames, px.
        height: likewise.
        zoom: the px of these frames per px of the boxes.
    """

    def __init__(self, captions: Captions, width: int, height: int, zoom: int) -> None:
        self._captions = captions
        self._frame = Region(0, 0, width, height)
        self._zoom = zoom
        self._font_size = max(_MIN_FONT_SIZE, round(_FONT_SHARE * (width + height) / 2))
        self._legible = _legible_texts(captions)
        self._tag = functools.lru_cache(maxsize=256)(_render_tag)

    def draw(self, canvas: Canvas, seconds: float) -> None:
        """Draw all that is shown at a time."""
        captions = self._captions.at(seconds)
        boxes = {}
        for subject in dict.fromkeys(caption.subject for caption in captions):
            if box := self._box(subject, seconds):
                boxes[subject] = box
                if subject.person or subject.arena:
                    canvas.outline(box, _colour_of(subject), even(self._font_size / 12))

        notes = dict.fromkeys(self._legible[caption.note] for caption in captions if caption.note)
        taken = [self._draw_notes(canvas, list(notes))] if notes else []
        labels = defaultdict(list)
        for caption in captions:
            if caption.label:
                labels[caption.subject].append((self._legible[caption.label], caption.score))
        for subject, box in boxes.items():
            if labels[subject] or subject.person:
                tag = self._tag_of(subject, box, labels[subject])
                place = self._free_place(tag, box, taken, above=bool(subject.person))
                canvas.paste(tag, place)
                taken.append(place)

    def _box(self, subject: Subject, seconds: float) -> Region | None:
        """Return the part of the frame that a subject takes, or None while it is not in view."""
        box = subject.person.box_at(seconds) if subject.person else subject.arena or self._frame
        if box is None:
            return None
        return _intersection(Region(*(even(self._zoom * length) for length in box)), self._frame)

    def _draw_notes(self, canvas: Canvas, notes: Sequence[str]) -> Region:
        """Draw the first notes into the lower left corner, and return their place."""
        rows = tuple(("", note, "") for note in notes[:_MAX_NOTES])
        tag = self._tag(rows, _AMBER, round(_SMALL * self._font_size), self._frame.width)
        place = self._inside_frame(tag, 0, self._frame.height)
        canvas.paste(tag, place)
        return place

    def _tag_of(self, subject: Subject, box: Region, labels: Sequence[tuple[str, str]]) -> Canvas:
        """Return the picture of a subject's labels and scores. A person without any shows their number."""
        number = f"#{subject.person.number}" if subject.person else ""
        # A point event is shown for longer than it lasts, and so reaches into the background.
        labels = [(label, score) for label, score in labels if label != NONE] or labels[:1] or [("", "")]
        rows = tuple((number, label, score) for label, score in labels)
        max_width = self._frame.width
        if not subject.person:
            max_width = min(max_width, max(box.width, _MIN_TAG_WIDTH * self._font_size))
        return self._tag(rows, _colour_of(subject), self._font_size, max_width)

    def _free_place(self, tag: Canvas, box: Region, taken: Sequence[Region], above: bool) -> Region:
        """Return the place nearest to the top of a box at which a tag covers least of the others."""
        top = box.y - tag.frame.height if above else box.y
        tops = [top]
        for other in taken:
            tops += [other.y + other.height, other.y - tag.frame.height]

        def covered_area(place: Region) -> int:
            overlaps = (_intersection(place, other) for other in taken)
            return sum(overlap.width * overlap.height for overlap in overlaps if overlap)

        best = self._inside_frame(tag, box.x, top)
        if not covered_area(best):
            return best
        places = [self._inside_frame(tag, box.x, y) for y in tops]
        # A tag that moves down stays in touch with its box.
        return min(places, key=lambda place: (covered_area(place), place.y < top, abs(place.y - top)))

    def _inside_frame(self, tag: Canvas, x: int, y: int) -> Region:
        x = max(0, min(x, self._frame.width - tag.frame.width))
        y = max(0, min(y, self._frame.height - tag.frame.height))
        return Region(x, y, tag.frame.width, tag.frame.height)


def _legible_texts(captions: Captions) -> dict[str, str]:
    """Return what is drawn for each label and note, and warn of the labels that get a substitute."""
    legible = {}
    substitutes_by_reason = defaultdict(list)
    texts = dict.fromkeys(text for caption in captions.all for text in (caption.label, caption.note))
    for text in filter(None, texts):
        legible[text] = printable(text)
        try:
            render_text(legible[text], _MIN_FONT_SIZE)
        except IllegibleError as error:
            if text in captions.classes:
                legible[text] = f"class {captions.classes.index(text) + 1}"
                reason = f"{error.message}; {error.hint}"
                substitutes_by_reason[reason].append(f"'{printable(text)}' as '{legible[text]}'")
            else:
                legible[text] = printable(text).encode("ascii", "backslashreplace").decode()
    for reason, substitutes in substitutes_by_reason.items():
        log.warning("the video shows %s, because %s", ", ".join(substitutes), reason)
    return legible


def _colour_of(subject: Subject) -> Colour:
    """Return a colour on which black text is legible. The golden angle keeps the persons' hues apart."""
    if not subject.person:
        return _WHITE
    hue = (190 + 137.5 * (subject.person.number - 1)) / 360 % 1
    red, green, blue = (round(255 * share) for share in colorsys.hls_to_rgb(hue, 0.72, 1.0))
    return red, green, blue


def _intersection(first: Region, second: Region) -> Region | None:
    left = max(first.x, second.x)
    top = max(first.y, second.y)
    width = min(first.x + first.width, second.x + second.width) - left
    height = min(first.y + first.height, second.y + second.height) - top
    return Region(left, top, width, height) if width > 0 and height > 0 else None


def _render_tag(rows: tuple[Row, ...], colour: Colour, font_size: int, max_width: int) -> Canvas:
    """Return rows of black text on a colour."""
    lines = [_fitted_row(row, font_size, max_width) for row in rows]
    width = even(max(line_HW.shape[1] for line_HW in lines))
    ink_HW = np.vstack([np.pad(line_HW, ((0, 0), (0, width - line_HW.shape[1]))) for line_HW in lines])
    ink_HW = np.pad(ink_HW, ((0, len(ink_HW) % 2), (0, 0)))
    return Canvas.of(np.rint((1 - ink_HW[..., None] / 255) * colour).astype(np.uint8))


def _fitted_row(row: Row, font_size: int, max_width: int) -> np.ndarray:
    """Render a row. If it is too wide, it gets a smaller font, and then its label is shortened."""
    number, label, score = row
    line_HW = _render_row(row, font_size)
    if line_HW.shape[1] > max_width:
        font_size = round(_SMALL * max(font_size, _MIN_FONT_SIZE))
        line_HW = _render_row(row, font_size)
    while label and line_HW.shape[1] > max_width:
        label = label[: len(label) * max_width // line_HW.shape[1]]
        line_HW = _render_row((number, label, f"... {score}"), font_size)
    return line_HW


def _render_row(row: Row, font_size: int) -> np.ndarray:
    margin = font_size // 4
    return np.hstack(
        [np.pad(render_text(text, font_size), ((0, 0), (margin, margin))) for text in row if text]
    )
