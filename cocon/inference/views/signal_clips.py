"""Stores the tracks or the sensor of new clips in a temporary shard, to be read as in training."""

import contextlib
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from cocon.data.signal_clips import SignalClips
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files import leftovers
from cocon.own.partners.placing import ClipFile
from cocon.registry.views import view_named
from cocon.shards.signals import SHARD, write_signals
from cocon.signals.measures import Measures
from cocon.signals.signal import Signal

#: The rate that a training infers from its brief clips may be off by this share.
_SAME_RATE = 0.05


@contextlib.contextmanager
def stored_signals(
    videos: Sequence[Video], view: str, measures: Measures
) -> Iterator[tuple[SignalClips, dict[str, str]]]:
    """Yield the shard of some clips, and by id why the file of a clip cannot be read.

    Args:
        videos: clips that have a file of this view.
        view: the stored view, such as ``imu.signal``.
        measures: what the model knows of its points or channels.
    """
    origin = view_named(view).origin
    signals = {}
    faults = {}
    for video in videos:
        try:
            signals[video.id] = _read(video, origin, measures)
        except DatasetError as error:
            faults[video.id] = "; ".join(filter(None, [error.message, error.hint]))
    paths = {video.id: video.signals[origin].path for video in videos if video.id in signals}
    with tempfile.TemporaryDirectory(prefix=leftovers.scratch_prefix("signals")) as folder:
        write_signals(Path(folder, view, f"{SHARD}.h5"), view, measures, paths, signals.__getitem__)
        yield SignalClips(Path(folder), view), faults


def _read(video: Video, origin: str, measures: Measures) -> Signal:
    file = video.signals[origin]
    assert isinstance(file, ClipFile)
    file = replace(file, span=video.span, stretch=video.stretch)  # a timeline cuts a long video into chunks
    if (video.span or video.stretch == "never") and file.whole and not file.has_clock:
        _check_lasts_as_long(file, origin, measures)
    signal = file.read()
    if not np.isfinite(signal.values_NPD).any():
        raise DatasetError(f"every value is missing in {file.path}")
    return measures.layout.arranged(signal, file.path, "the model")


def _check_lasts_as_long(file: ClipFile, origin: str, measures: Measures) -> None:
    """Raise DatasetError unless a file without a clock fills its video at the training's rate."""
    rate = measures.file_rate or measures.rate
    if abs(file.usual_rate / rate - 1) > _SAME_RATE:
        raise DatasetError(
            f"{file.path} has no times, and at the training's {rate:.3g} rows per second it would last "
            f"{file.outline.samples / rate:.1f} s, not {file.extent.end:.1f} s",
            f"give its rate: --rate {origin}=HZ",
        )
