"""Keeps the result of each video in the folder ``.<output>.kept``, for the next run of a command.

Each computation has a subfolder there, which also holds the chunks of its unfinished recordings.
"""

import shutil
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.datasets.manifest import Video
from cocon.files import leftovers
from cocon.files.atomic import hidden_beside
from cocon.inference.archive.computation import Computation
from cocon.inference.archive.inputs import Inputs
from cocon.inference.archive.store import Store, is_provisional
from cocon.inference.migrations.kept_results import former_results
from cocon.inference.views.kept_chunks import KeptChunks, recording_of


class Entry(NamedTuple):
    """The result of one video, as named arrays. Unless it ``is_lasting``, the next run tries again."""

    arrays: Mapping[str, np.ndarray]
    is_lasting: bool


def folder_beside(outputs: Sequence[Path]) -> Path:
    """Return the folder for a command's kept results: that of any output which has one, or of the first."""
    folders = [hidden_beside(output, ".kept") for output in outputs]
    return next(filter(Path.is_dir, folders), folders[0])


class KeptResults:
    """The results of some videos by one computation, of this run and of earlier ones.

    Args:
        videos: the videos whose results are wanted, with distinct ids.
        root: the result of :func:`folder_beside`.
        computation: all that the results depend on besides the video.
        by_id: whether a result holds the name of its video, and so cannot serve it under another one.

    Attributes:
        folder: the absolute path of the subfolder of ``root`` for this computation.
        names: by the id of a video, the name of its file in there, once it has one.
        chunks: where the computation of a long recording keeps what it has finished.
    """

    def __init__(
        self, videos: Sequence[Video], root: Path, computation: Computation, *, by_id: bool = False
    ) -> None:
        self.videos = videos
        self.root = root
        self.folder = root.absolute() / computation.key
        self.names: dict[str, str] = {}
        self._computation = computation
        self._by_id = by_id
        self._inputs = Inputs(root)
        self._store = Store(self.folder, self._inputs, by_id=by_id)
        self.chunks = KeptChunks(self.folder / "chunks", self._inputs)

    @property
    def pending(self) -> list[Video]:
        """The videos that have no result yet, in order."""
        return [video for video in self.videos if video.id not in self.names]

    def file_names(self) -> list[str]:
        """Return the names of all finished files in the folder, of whichever video."""
        return self._store.file_names()

    def find_earlier(self) -> None:
        """Take the results that earlier runs have kept of the same videos."""
        for video in self.pending:
            if name := self._store.find(video):
                self.names[video.id] = name
        for video, arrays in former_results(self.root, self._computation, self.pending, self._inputs):
            self.keep(video, Entry(arrays, is_lasting=True))

    def counts_of_other_outputs(self) -> dict[Path, int]:
        """Return for how many of the videos each hidden folder beside this one has a result. None is read."""
        counts = {}
        for root in sorted(self.root.parent.glob(".*.kept")):
            inputs = Inputs(root)
            store = Store(root / self.folder.name, inputs, by_id=self._by_id)
            if root != self.root and store.folder.is_dir():
                counts[root] = sum(bool(store.find(video)) for video in filter(inputs.are_noted, self.videos))
        return counts

    def keep(self, video: Video, entry: Entry) -> None:
        """Store the result of a video atomically."""
        self.names[video.id] = self._store.write(video, entry.arrays, is_lasting=entry.is_lasting)

    def keep_all(self, videos: Sequence[Video], entries: Iterable[Entry]) -> None:
        """Store the result of each video as soon as ``entries`` yields it.

        The chunks of a recording go once all its results are lasting: those of an archive would fill a disk.
        """
        unfinished = Counter(map(recording_of, videos))
        for video, entry in zip(videos, entries, strict=True):
            self.keep(video, entry)
            recording = recording_of(video)
            if not is_provisional(self.names[video.id]):
                unfinished[recording] -= 1
            if not unfinished[recording]:
                self.chunks.drop(recording)

    def clear_away(self) -> None:
        """Delete what stopped commands have left, once all videos have a result and no job runs."""
        leftovers.clear_below(self.root)
        if not any(map(is_provisional, self.names.values())):
            shutil.rmtree(self.chunks.folder, ignore_errors=True)

    def arrays_of(self, video: Video) -> dict[str, np.ndarray]:
        """Read the result of a video that has one.

        Raises:
            DatasetError: its file was damaged or deleted during this run.
        """
        return self._store.read(self.names[video.id])
