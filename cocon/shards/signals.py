"""The shard of an observed view: the samples of whole recordings, and how they are measured."""

import shutil
from collections.abc import Callable, Mapping
from pathlib import Path

import numpy as np
from pydantic import ValidationError

from cocon.shards.format import DamagedShardError, FileState, how_to_rebuild
from cocon.shards.reader import Shard
from cocon.shards.writer import ShardWriter, work_folder
from cocon.signals.layout import Layout
from cocon.signals.measures import Measures
from cocon.signals.sampling import rate_of
from cocon.signals.signal import Signal

#: An hour of tracks has some megabytes, so one shard holds all recordings.
SHARD = "00000"
#: So many samples are stored together, where the shard of a video has a frame.
_BLOCK = 4096


def _sample_type(layout: Layout) -> np.dtype:
    """Return the record of one stored sample. Channels have no confidences."""
    points = len(layout.columns)
    values = "values", "<f4", (points, layout.dimensions)
    return np.dtype([("time", "<f8"), values, ("confidence", "<f4", (points * (layout.dimensions > 1),))])


def write_signals(
    path: Path, view: str, measures: Measures, files: Mapping[str, Path], read: Callable[[str], Signal]
) -> None:
    """Write the samples of all recordings of a view into one shard.

    Args:
        path: the shard.
        view: the name that the user has given to the tracks or the sensor.
        measures: how the samples are measured; stored as the shard's parameters.
        files: the source files, by the id of their recording.
        read: returns the samples of an id, with times, in the layout of the measures.
    """
    # The state of a file does not say which clock it was put on, so no earlier work is taken over.
    shutil.rmtree(work_folder(path), ignore_errors=True)
    path.unlink(missing_ok=True)
    sources = {recording: FileState.of(file) for recording, file in files.items()}
    parameters = measures.model_dump(mode="json")
    with ShardWriter(
        path, view=view, video_ids=list(files), parameters=parameters, codec="samples", sources=sources
    ) as writer:
        for recording in files:
            signal = read(recording)
            count, points, dimensions = signal.values_NPD.shape
            samples_N = np.empty(count, _sample_type(measures.layout))
            samples_N["time"] = signal.times_N
            samples_N["values"] = signal.values_NPD
            if signal.is_keypoints:
                samples_N["confidence"] = signal.confidence_NP
            times_N = samples_N["time"]
            with writer.video(recording) as spool:
                for first in range(0, count, _BLOCK):
                    spool.append(samples_N[first : first + _BLOCK].tobytes())
                spool.commit(
                    height=points,
                    width=dimensions,
                    source_height=points,
                    source_width=dimensions,
                    fps=rate_of(times_N),
                    status="repaired" if signal.details.shortfall else "ok",
                    reason=signal.details.shortfall,
                    times=times_N[::_BLOCK],
                    end=times_N[-1] + 1 / rate_of(times_N),
                )
        writer.finish()


class SignalShard(Shard):
    """Reads the observed view ``view`` among the ``shards`` of a data set; errors as of :class:`Shard`.

    Attributes:
        measures: how its samples are measured.
    """

    def __init__(self, shards: Path, view: str) -> None:
        super().__init__(shards / view / f"{SHARD}.h5")
        try:
            self.measures = Measures.model_validate(self.parameters)
        except ValidationError as error:
            raise DamagedShardError(
                f"{self.path} holds no tracks and no channels", how_to_rebuild(self.path)
            ) from error

    def signal(self, recording: str) -> Signal:
        """Return the samples of a recording, given its id."""
        layout = self.measures.layout
        data = b"".join(self.stored(recording, range(self._info(recording).frames)))
        if len(data) % _sample_type(layout).itemsize:
            raise self._damaged(recording, "a block", "a part of a sample")
        samples_N = np.frombuffer(data, _sample_type(layout))
        individuals, names = zip(*layout.columns, strict=True)
        confidence_NP = samples_N["confidence"].copy() if layout.dimensions > 1 else None
        return Signal(samples_N["values"].copy(), names, individuals, samples_N["time"].copy(), confidence_NP)
