"""Keeps the embeddings of each video beside the output of ``cocon embed``, and writes that from them."""

import logging
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np

from cocon.datasets.manifest import SKIPPED, Video
from cocon.errors import DatasetError
from cocon.export.embeddings import Embeddings, VideoStatus, write_embeddings, write_table_of_embeddings
from cocon.files.written import replacing
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.computing import Computing
from cocon.inference.archive.kept import Entry, KeptResults, folder_beside
from cocon.inference.archive.parts import Workload
from cocon.inference.archive.store import may_pass
from cocon.inference.embedding import EmbeddingSpace
from cocon.inference.observed import own_files
from cocon.inference.outputs.remarks import Remarks

log = logging.getLogger(__name__)

#: Begins the names of the vectors among the kept arrays.
_VIEW = "view."
#: The terminal gets the warnings of at most so many single videos.
_MOST_WARNINGS = 10


def embed_pending(
    space: EmbeddingSpace,
    videos: Sequence[Video],
    computing: Computing,
    output: Path,
    per_window: bool,
    at_once: int,
) -> KeptResults:
    """Embed the videos that have no kept result beside ``output``; see :meth:`EmbeddingSpace.embed`."""
    computation = Computation.of([space.source, per_window], space.features)
    kept = computing.kept_results(videos, folder_beside([output]), computation)

    def compute(pending: Sequence[Video]) -> Iterator[Entry]:
        for windows in space.windows_of(pending, at_once, kept.chunks):
            yield _entry_of(space.gather([windows], per_window))

    with own_files(videos):
        computing.complete(kept, compute, Workload(space.features, space.widths))
    return kept


def write_kept(path: Path, kept: KeptResults, description: Mapping[str, Any]) -> dict[str, str]:
    """Write the embeddings of all videos, and return why some have no row, by their ids.

    Raises:
        DatasetError: no video has a row.
    """
    statuses: dict[str, VideoStatus] = {}
    row_counts = []

    def read(video: Video) -> Embeddings:
        embeddings = _embeddings_of(video, kept.arrays_of(video))
        statuses.update(embeddings.videos)
        row_counts.append(len(embeddings.ids))
        return embeddings

    with_rows = (embeddings for embeddings in map(read, kept.videos) if embeddings.ids)
    first = next(with_rows, None)
    if first is None:
        raise DatasetError(f"no video can be decoded:{in_lines(_reasons(statuses, skipped=True))}")
    with replacing(path):
        if path.suffix == ".csv":
            write_table_of_embeddings(path, chain([first], with_rows))
        else:
            embeddings = _joined([first, *with_rows], statuses)
            write_embeddings(path, embeddings, description, [video.path for video in kept.videos])
    remarks = Remarks()
    for video, reason in _reasons(statuses, skipped=False).items():
        remarks.add_warning(video, reason)
    remarks.log(_MOST_WARNINGS)
    sizes = ", ".join(f"{view} {x_ND.shape[1]}" for view, x_ND in first.views.items())
    log.info("%s: %d rows; %s", path, sum(row_counts), sizes)
    return _reasons(statuses, skipped=True)


def in_lines(reasons: Mapping[str, str]) -> str:
    """Return an indented line for each video, to follow a colon."""
    return "".join(f"\n    {video}: {reason}" for video, reason in reasons.items())


def _reasons(statuses: Mapping[str, VideoStatus], *, skipped: bool) -> dict[str, str]:
    """Return what is wrong with the videos that were skipped, or with those that were not."""
    return {
        video: reason
        for video, (status, reason) in statuses.items()
        if (status == SKIPPED) == skipped and (reason or skipped)
    }


def _entry_of(embeddings: Embeddings) -> Entry:
    (status,) = embeddings.videos.values()
    arrays = {"start": embeddings.start, "end": embeddings.end, "status": np.array(status)}
    arrays |= {_VIEW + view: x_ND for view, x_ND in embeddings.views.items()}
    return Entry(arrays, is_lasting=bool(embeddings.ids) and not may_pass(status.reason))


def _embeddings_of(video: Video, arrays: Mapping[str, np.ndarray]) -> Embeddings:
    views = {name.removeprefix(_VIEW): x_ND for name, x_ND in arrays.items() if name.startswith(_VIEW)}
    status = VideoStatus(*arrays["status"].tolist())
    ids = [video.id] * len(arrays["start"])
    return Embeddings(ids, arrays["start"], arrays["end"], views, {video.id: status})


def _joined(parts: Sequence[Embeddings], statuses: dict[str, VideoStatus]) -> Embeddings:
    views = {view: np.concatenate([part.views[view] for part in parts]) for view in parts[0].views}
    start_N = np.concatenate([part.start for part in parts])
    end_N = np.concatenate([part.end for part in parts])
    return Embeddings([video for part in parts for video in part.ids], start_N, end_N, views, statuses)
