"""Scores a recording of any length. Its features wait in temporary files, and are read back in sections."""

from collections.abc import Iterator
from contextlib import ExitStack
from tempfile import SpooledTemporaryFile
from typing import IO

import numpy as np

from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.curve import TrackScores
from cocon.timelines.features.tracks import Chunk, Track, between_rows

#: A view stays in memory until it exceeds this many bytes.
_IN_MEMORY = 1 << 21
#: The number of time steps in a section, without its margins.
_SECTION = 12_000
#: A chunk keeps the numbers of its frames as its only view. Resampled, they say where each time step lies.
_NUMBERS = "frame numbers"


class SpooledRecording(ExitStack):
    """Holds the encoded chunks of a recording, and scores them. Leaving its context removes the files."""

    def __init__(self, classifier: StepClassifier) -> None:
        super().__init__()
        self._classifier = classifier
        self._frames = 0
        self._chunks: list[Chunk] = []
        self._files: dict[str, IO[bytes]] = {
            view: self.enter_context(SpooledTemporaryFile(_IN_MEMORY))  # noqa: SIM115
            for view in classifier.projections
        }
        self._row_types: dict[str, np.dtype] = {}
        self.callback(self._chunks.clear)

    def append(self, chunk: Chunk) -> None:
        """Add the next chunk; all are added before any is read."""
        for view, z_TK in chunk.components.items():
            self._row_types[view] = np.dtype((z_TK.dtype, z_TK.shape[1:]))
            self._files[view].write(z_TK.tobytes())
        first = self._frames
        self._frames += len(chunk.presence_T)
        numbers_T1 = np.arange(first, self._frames, dtype=float)[:, None]
        self._chunks.append(chunk._replace(components={_NUMBERS: numbers_T1}))

    def frame_interval(self) -> float:
        """Return the median seconds between two encoded frames."""
        return float(np.median(np.concatenate([np.diff(chunk.times) for chunk in self._chunks])))

    def __iter__(self) -> Iterator[Chunk]:
        """Yield the chunks as they were added."""
        stop = 0
        for chunk in self._chunks:
            first = stop
            stop = stop + len(chunk.presence_T)
            yield chunk._replace(components={view: self._read(view, first, stop) for view in self._files})

    def scores(self) -> Iterator[TrackScores]:
        """Yield the scores section by section. Margins make them equal to those of whole tracks."""
        margin = self._classifier.margin
        period = self._classifier.period
        for track in self._classifier.tracks(self._chunks):
            for first in range(0, len(track.times_T), _SECTION):
                begin = max(0, first - margin) // period * period
                stop = first + _SECTION
                scores = self._classifier.scores(self._filled(track.part(slice(begin, stop + margin))))
                yield scores.part(slice(first - begin, stop - begin))

    def _filled(self, track: Track) -> Track:
        """Return the track with its frame numbers replaced by the components of these frames."""
        places_T = track.components[_NUMBERS][:, 0]
        first = int(places_T[0])
        stop = int(places_T[-1]) + 2
        components = {
            view: between_rows(self._read(view, first, stop), places_T - first) for view in self._files
        }
        return track._replace(components=components)

    def _read(self, view: str, first: int, stop: int) -> np.ndarray:
        """Read a view's components of the frames from ``first`` up to ``stop``."""
        file = self._files[view]
        row_type = self._row_types[view]
        file.seek(first * row_type.itemsize)
        return np.frombuffer(file.read((stop - first) * row_type.itemsize), row_type)
