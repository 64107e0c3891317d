"""Keeps the results of a prediction beside its output, and reads them again one video at a time."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.datasets.manifest import Video
from cocon.inference.archive.kept import Entry, KeptResults
from cocon.inference.archive.store import may_pass
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.scores_file import from_arrays, to_arrays
from cocon.shards.format import FileState


class Finished(NamedTuple):
    """The results of a video, its own or one per person, and any text that the command has made of it."""

    results: list[Result]
    text: str = ""


def entry_of(results: Sequence[Result], text: str = "") -> Entry:
    """Return what is kept of a video's results."""
    arrays = to_arrays(results, timeline=results[0].over_time is not None)
    if text:
        arrays["text"] = np.array(text)
    return Entry(arrays, is_lasting=all(result.usable and not may_pass(result.reason) for result in results))


def finished_in(kept: KeptResults) -> Iterator[Finished]:
    """Yield the videos that this run or an earlier one has finished, in order, without their segments."""
    for video in kept.videos:
        if video.id in kept.names:
            arrays = kept.arrays_of(video)
            results, _ = from_arrays(arrays)
            yield Finished([_as_given(result, video) for result in results], str(arrays.get("text", "")))


def _as_given(result: Result, video: Video) -> Result:
    """Give a result the present name and place of its video, and the present cells of its table."""
    return replace(
        result,
        video=video.id,
        path=video.path.absolute(),
        cells=video.cells,
        signals=video.signals,
        file_size=FileState.of(video.path).size,
    )
