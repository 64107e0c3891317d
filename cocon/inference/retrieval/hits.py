"""Saves the results of a search as a table, or as a page of thumbnails."""

import contextlib
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from cocon import system
from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.files.written import replacing
from cocon.inference.outputs.results import write_table
from cocon.inference.outputs.timeline_files import clock
from cocon.inference.retrieval.index import Hit
from cocon.report.pictures import jpeg_uri, with_long_side
from cocon.text.pages import render_page
from cocon.text.terminal import printable
from cocon.video import Span, VideoError, open_video
from cocon.video.reading import current_reading
from cocon.video.source import for_browser

#: The longer side of a thumbnail, in pixels.
_SIDE = 200
#: The thumbnails of a hit are taken at these fractions of its duration.
_PLACES = (1 / 6, 1 / 2, 5 / 6)


class Hits(list[Hit]):
    """The hits of a search, best first. Each has ``video``, ``start``, ``end`` (seconds) and ``score``."""

    def __init__(self, hits: Iterable[Hit], query: str) -> None:
        super().__init__(hits)
        self.query = query
        self._reading = current_reading()  # for the thumbnails

    def save(self, path: str | os.PathLike[str]) -> None:
        """Write what ``cocon search --output`` writes: ``.csv``, or ``.html`` for a page of thumbnails."""
        path = Path(path)
        check_format(path)
        with replacing(path), self._reading.applied():
            if path.suffix.lower() == ".html":
                write_page(path, self.query, self)
            else:
                write_table(path, [hit._asdict() for hit in self], Hit._fields)


def check_format(path: Path) -> None:
    """Raise ConfigError unless :meth:`Hits.save` can write a file of this name."""
    if path.suffix.lower() not in (".csv", ".html"):
        raise ConfigError(f"{path}: unknown format", "use .csv or .html")


def write_page(path: Path, query: str, hits: Sequence[Hit]) -> None:
    """Write an HTML page with embedded thumbnails.

    Args:
        path: the page. Each hit links to its range of the video by a path relative to it.
        query: what was searched for.
        hits: the results, best first.
    """
    results = []
    for hit in hits:
        file, offset = for_browser(Path(hit.video), hit.start)
        results.append(
            {
                "name": printable(hit.video),
                "link": system.link_to(os.path.realpath(file), path.parent.resolve()),
                "offset": offset,
                "pictures": _thumbnails(hit),
                **hit._asdict(),
            }
        )
    page = render_page(__package__, "search.html.jinja", query=printable(query), results=results, clock=clock)
    write_text(path, page)


def _thumbnails(hit: Hit) -> list[str]:
    """Return a hit's thumbnails as JPEG data URIs, or none if the video cannot be read."""
    pictures = []
    for place in _PLACES:
        span = Span(hit.start + place * (hit.end - hit.start), hit.end)
        with contextlib.suppress(VideoError, StopIteration):
            with open_video(Path(hit.video), span, as_displayed=True) as video:
                frame_HWC = next(iter(video))
            pictures.append(jpeg_uri(with_long_side(frame_HWC, _SIDE), 95))
    return pictures
