"""Writes the pages of ``cocon predict --explain``, so that a stopped command resumes."""

import logging
from collections.abc import Iterator, Sequence
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.files.written import is_unchanged
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.computing import log_finished
from cocon.inference.archive.kept import Entry, KeptResults, folder_beside
from cocon.inference.explanation.explain import explain
from cocon.inference.explanation.page import section_of, section_of_unreadable, write_page
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.resume import Finished, entry_of, finished_in
from cocon.inference.predictor import Predictor
from cocon.versions import __version__

log = logging.getLogger(__name__)


def explained(
    predictor: Predictor, videos: Sequence[Video], threshold: float | None, pages: Sequence[Path]
) -> list[Result]:
    """Write the pages, and return the videos' results.

    After a stop, ``NAME.partial.html`` shows the finished videos, until the whole page is there.

    Args:
        predictor: of a model of clips.
        videos: the clips.
        threshold: the score that a label needs, if it is not the model's own.
        pages: the files, which all get the same content.
    """
    # Sections of the page are kept, which fit only the styles of their own release.
    computation = Computation.of([predictor.fingerprint, threshold, __version__], predictor.features)
    kept = KeptResults(videos, folder_beside(pages), computation, by_id=True)
    kept.find_earlier()
    log_finished(kept)
    partial_pages = [page.with_suffix(f".partial{page.suffix}") for page in pages]
    try:
        if pending := kept.pending:
            kept.keep_all(pending, _with_sections(predictor, threshold, pending))
    except BaseException:
        if kept.names:
            _write(partial_pages, list(finished_in(kept)))
        raise
    kept.clear_away()
    finished = list(finished_in(kept))
    _write(pages, finished)
    for path in partial_pages:
        if path not in pages and path.is_file() and is_unchanged(path):
            path.unlink()
    return [result for video in finished for result in video.results]


def _with_sections(predictor: Predictor, threshold: float | None, videos: Sequence[Video]) -> Iterator[Entry]:
    """Yield the result of each video, with its part of the page."""
    for result, explanations in explain(predictor, videos, threshold):
        if explanations:
            yield entry_of([result], "\n".join(map(section_of, explanations)))
        else:
            yield entry_of([result], section_of_unreadable(result.video, result.reason))


def _write(pages: Sequence[Path], finished: Sequence[Finished]) -> None:
    for page in pages:
        write_page(page, (entry.text for entry in finished))
        log.info("wrote %s", page)
