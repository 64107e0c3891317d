"""Writes the pages of ``cocon predict --explain``, so that a stopped command resumes."""

import contextlib
import logging
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from cocon.datasets.manifest import Video
from cocon.files.written import is_unchanged
from cocon.inference.explanation.explain import explain
from cocon.inference.explanation.page import section_of, section_of_unreadable, write_page
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.resume import Finished, Journal
from cocon.inference.predictor import Predictor
from cocon.versions import __version__

log = logging.getLogger(__name__)


@contextlib.contextmanager
def explained(
    predictor: Predictor, videos: Sequence[Video], threshold: float | None, pages: Sequence[Path], job: Any
) -> Iterator[list[Result]]:
    """Write the pages, and provide the videos' results to the block that writes the other outputs.

    After a stop, ``NAME.partial.html`` shows the finished videos, until the whole page is there.

    Args:
        predictor: of a model of clips.
        videos: the clips.
        threshold: the score that a label needs, if it is not the model's own.
        pages: the files, which all get the same content.
        job: JSON-like; all that the scores depend on besides the video.
    """
    # The journal has sections of the page, which fit only the styles of their own release.
    journal = Journal(videos, pages[0], [job, threshold, __version__])
    partial_pages = [page.with_suffix(f".partial{page.suffix}") for page in pages]
    try:
        journal.complete(partial(_with_sections, predictor, threshold))
    except BaseException:
        if finished := journal.finished():
            _write(partial_pages, finished)
        raise
    finished = journal.finished()
    _write(pages, finished)
    for path in partial_pages:
        if path not in pages and path.is_file() and is_unchanged(path):
            path.unlink()
    yield [result for entry in finished for result in entry.results]
    journal.clear()


def _with_sections(
    predictor: Predictor, threshold: float | None, videos: Sequence[Video]
) -> Iterator[Finished]:
    """Yield the result of each video, with its part of the page."""
    for result, explanations in explain(predictor, videos, threshold):
        if result.usable:
            yield Finished([result], "\n".join(map(section_of, explanations)))
        else:
            yield Finished([result], section_of_unreadable(result.video, result.reason))


def _write(pages: Sequence[Path], finished: Sequence[Finished]) -> None:
    for page in pages:
        write_page(page, (entry.text for entry in finished))
        log.info("wrote %s", page)
