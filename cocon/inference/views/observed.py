"""The features of a new recording's tracks or sensor."""

import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from cocon.grouping import lists_by_key
from cocon.inference.views.reference import Reference
from cocon.migrations.signals import has_unjoined_hands
from cocon.registry.views import shards_of
from cocon.signals.clock import SignalFile
from cocon.signals.measures import Measures
from cocon.signals.sampling import Parts
from cocon.signals.signal import Signal
from cocon.timelines.features.components import Projection
from cocon.timelines.features.observed import Layers, features_of_view

#: A file with less than this share of the training's rate lacks its quickest movements.
_SLOWER = 0.55
#: With this many times the training's rate, the unit of a file's times is probably misread.
_FASTER = 30
#: A view may be absent for this share of the time without a warning.
_SELDOM = 0.02


class ObservedModel(NamedTuple):
    """How a model measures one tracker or sensor, and its encoders by view.

    With ``is_misread``, the files of its training were read in another way than new ones would be.
    """

    measures: Measures
    encoders: Mapping[str, Layers]
    is_misread: bool = False

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the model as named arrays, which :meth:`from_arrays` reads."""
        arrays = {"measures": np.array(self.measures.model_dump_json())}
        for view, layers in self.encoders.items():
            arrays |= {f"{view}/{index}": layer for index, layer in enumerate(layers)}
        return arrays

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """Restore a model from the result of :meth:`arrays`."""
        encoders = lists_by_key(
            (name.partition("/")[0], arrays[name]) for name in sorted(arrays.keys() - {"measures"})
        )
        stored = str(arrays["measures"])
        return cls(Measures.model_validate_json(stored), encoders, has_unjoined_hands(json.loads(stored)))


class MeasuredSignal:
    """The samples of one file in the order of a model's channels, and their measures.

    Raises:
        DatasetError: the file at ``path`` has other body parts or channels than the model.
    """

    def __init__(self, model: ObservedModel, signal: Signal, path: Path) -> None:
        self.model = model
        self.signal = model.measures.layout.arranged(signal, path, "the model")
        self.parts = model.measures(self.signal)

    def differences(self, name: str, reference: Reference) -> Iterator[str]:
        """Yield sentences on how the file is unlike those that the view ``name`` had in the training."""
        if np.isfinite(self.parts.static[:, 0]).any():
            yield from reference.about_signal(name, self.signal, self.model.measures, self.parts.static)


class MeasuredRecording:
    """The observed views of one recording.

    Args:
        models: the model of each tracker or sensor that the classifier reads, by name.
        files: the files that the recording has, by the same names.
        reference: the training data.

    Attributes:
        differences: sentences on how the files are unlike those of the training.

    Raises:
        DatasetError: a file cannot be read, or has other body parts or channels than the model.
    """

    def __init__(
        self, models: Mapping[str, ObservedModel], files: Mapping[str, SignalFile], reference: Reference
    ) -> None:
        self._models = models
        self._files = files
        self._parts: dict[str, Parts] = {}
        self.differences: list[str] = []
        for name, model in models.items():
            if name in files:
                measured = MeasuredSignal(model, files[name].read(), files[name].path)
                self._parts[name] = measured.parts
                self.differences += measured.differences(name, reference)

    def components(self, projections: Mapping[str, Projection], times_T: np.ndarray) -> dict[str, np.ndarray]:
        """Return the projected features of each observed view at T times, given in seconds.

        They are float16 (T, K), and NaN where the view is absent. The video's views are skipped.
        """
        components = {}
        for view, projection in projections.items():
            if (name := shards_of(view)) in self._parts:
                measures, encoders, _ = self._models[name]
                steps_T = np.rint(times_T / measures.step).astype(int)
                components[view] = projection(
                    features_of_view(view, measures, self._parts[name], steps_T, encoders.get(view, ()))
                )
            elif name in self._models:
                components[view] = np.full((len(times_T), projection.axes_DK.shape[1]), np.nan, np.float16)
        return components

    def warnings(self, consequences: Mapping[str, str]) -> Iterator[str]:
        """Yield reasons to doubt the timeline. ``consequences`` has that of :func:`about_absence` by view."""
        for name, (measures, *_) in self._models.items():
            absent_T = np.isnan(self._parts[name].static[:, 0]) if name in self._parts else None
            yield from about_absence(name, absent_T, measures.step, consequences.get(name, ""))
            if name in self._files:
                yield from about_file(name, self._files[name], measures)
        yield from self.differences


def about_file(name: str, file: SignalFile, measures: Measures) -> Iterator[str]:
    """Yield warnings on what may be misread in the file of a view, and on a rate unlike the training's."""
    for doubt in file.doubts():
        yield f"in its view {name}, {doubt}"
    trained_rate = measures.file_rate or measures.rate
    rates = f"{file.usual_rate:.4g} Hz, where the training had {trained_rate:.4g}"
    if file.usual_rate < _SLOWER * trained_rate:
        yield f"its view {name} has only {rates}"
    elif file.usual_rate > _FASTER * trained_rate:
        yield f"its view {name} has {rates}: check the unit of its times"


def about_absence(name: str, absent_T: np.ndarray | None, step: float, consequence: str) -> Iterator[str]:
    """Yield a warning if a recording lacks an observed view, or much of it.

    Args:
        name: the name of the view.
        absent_T: whether each time step lacks it; None if the recording has no such file.
        step: seconds between the time steps.
        consequence: a clause on how much worse the model is without the view, or "" if that is unknown.
    """
    ending = f": {consequence}" if consequence else ""
    if absent_T is None:
        yield f"it has no view {name}{ending}"
    elif absent_T.mean() > _SELDOM:
        yield f"its view {name} shows nothing for {absent_T.sum() * step:.0f} s{ending}"
