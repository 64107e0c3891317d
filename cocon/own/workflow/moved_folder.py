"""Lets the manifests among the results follow a folder of videos that has moved."""

import csv
import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from cocon.datasets.known.files import whole_id
from cocon.datasets.listing import Listing
from cocon.errors import CoConError
from cocon.files import atomic_text, from_spreadsheet_cell, spreadsheet_cell
from cocon.shards.ranges import range_of
from cocon.workflow.records.times import ResultTimes


def follow_moved_folder(results: Path, listing: Listing, times: ResultTimes) -> None:
    """Correct the manifests in the folder of a data set's results. Read-only results are no error."""
    paths = {whole_id(video): str(video.path) for video in listing.videos}
    for table in (*results.glob("manifest*.csv"), *results.glob("pretraining*.csv")):
        with suppress(CoConError, OSError, ValueError), times.kept(table):
            _correct_paths(table, paths)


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
