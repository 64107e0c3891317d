"""Notes the files of a run for the next one, and lets the results follow a folder that has moved."""

import csv
import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from cocon.datasets.known.comparison import Comparison
from cocon.datasets.known.files import whole_id
from cocon.datasets.known.store import write_known_files
from cocon.datasets.listing import Listing
from cocon.errors import CoConError
from cocon.files import atomic_text, from_spreadsheet_cell, spreadsheet_cell
from cocon.shards.ranges import range_of
from cocon.workflow.records.times import ResultTimes


def note_known_files(results: Path, comparison: Comparison, listing: Listing, times: ResultTimes) -> None:
    """Store today's files, given the folder of a data set's results. Read-only results are no error."""
    if comparison.today.folder != comparison.former.folder:
        paths = {whole_id(video): str(video.path) for video in listing.videos}
        for table in (*results.glob("manifest*.csv"), *results.glob("pretraining*.csv")):
            with suppress(CoConError, OSError, ValueError), times.kept(table):
                _correct_paths(table, paths)
    if comparison.today != comparison.former and comparison.settings.known_files:
        write_known_files(comparison.settings.known_files, comparison.today)


def _correct_paths(manifest: Path, paths: Mapping[str, str]) -> None:
    """Write today's paths, which are given by id, into a manifest. It keeps its time, so nothing reruns."""
    state = manifest.stat()
    with manifest.open(newline="", encoding="utf-8", errors="surrogateescape") as handle:
        header, *rows = csv.reader(handle)
    corrected = []
    for name, former_path, *cells in rows:
        path = paths.get(range_of(from_spreadsheet_cell(name))[0])
        corrected.append([name, spreadsheet_cell(path) if path else former_path, *cells])
    if corrected != rows:
        with atomic_text(manifest) as handle:
            csv.writer(handle).writerows([header, *corrected])
        os.utime(manifest, ns=(state.st_atime_ns, state.st_mtime_ns))
