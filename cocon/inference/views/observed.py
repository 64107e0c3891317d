"""The features of a new recording's tracks or sensor."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple, Self

import numpy as np

from cocon.features.steps.components import Projection
from cocon.features.steps.observed import Layers, observed_features
from cocon.registry.views import shards_of
from cocon.signals.clock import SignalFile
from cocon.signals.measures import Measures
from cocon.signals.sampling import Parts

#: a file with less than this share of the training's rate lacks its quickest movements
_SLOWER = 0.55
#: share of the time that a view may lack unsaid
_SELDOM = 0.02
#: standard deviations of the training by which a recording's usual posture or level is another one
_UNLIKE = 2.5


class ObservedModel(NamedTuple):
    """How a model measures one tracker or sensor, and its encoders by view."""

    measures: Measures
    encoders: Mapping[str, Layers]

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        layers = {f"{view}/{n}": layer for view, own in self.encoders.items() for n, layer in enumerate(own)}
        return {"measures": np.array(self.measures.model_dump_json()), **layers}

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """The inverse of :meth:`arrays`."""
        encoders: dict[str, list[np.ndarray]] = {}
        for name in sorted(arrays.keys() - {"measures"}):
            encoders.setdefault(name.partition("/")[0], []).append(arrays[name])
        return cls(Measures.model_validate_json(str(arrays["measures"])), encoders)


class MeasuredRecording:
    """The observed views of one recording.

    Args:
        models: of the trackers and sensors that a classifier reads, by name.
        files: those that the recording has.

    Raises:
        DatasetError: a file cannot be read, or has other body parts or channels than the model.
    """

    def __init__(self, models: Mapping[str, ObservedModel], files: Mapping[str, SignalFile]) -> None:
        self._models, self._files = models, files
        self._parts: dict[str, Parts] = {
            name: measures(measures.layout.arranged(files[name].read(), files[name].path, "the model"))
            for name, (measures, _) in models.items()
            if name in files
        }

    def components(self, projections: Mapping[str, Projection], times_T: np.ndarray) -> dict[str, np.ndarray]:
        """Of the observed ones among some views at these times (s), float16 (T, K); NaN where absent."""
        found = {}
        for view, projection in projections.items():
            if (name := shards_of(view)) in self._parts:
                measures, encoders = self._models[name]
                steps_T = np.rint(times_T / measures.step).astype(int)
                found[view] = projection(
                    observed_features(view, self._parts[name], steps_T, encoders.get(view, ()))
                )
            elif name in self._models:
                found[view] = np.full((len(times_T), projection.axes_DK.shape[1]), np.nan, np.float16)
        return found

    def warnings(self, losses: Mapping[str, str]) -> Iterator[str]:
        """What speaks against its timeline; ``losses`` say by name what the lack of a view costs."""
        for name, (measures, _) in self._models.items():
            cost = f": {losses[name]}" if name in losses else ""
            if name not in self._parts:
                yield f"it has no view {name}{cost}"
                continue
            static_TC = self._parts[name].static
            absent_T = np.isnan(static_TC[:, 0])
            if absent_T.mean() > _SELDOM:
                yield f"its view {name} shows nothing for {absent_T.sum() * measures.step:.0f} s{cost}"
            if (rate := self._files[name].usual_rate) < _SLOWER * measures.rate:
                yield f"its view {name} has only {rate:.3g} Hz, where the training had {measures.rate:.3g}"
            if not absent_T.all() and np.abs(static_TC[~absent_T][::5]).mean(dtype=float) > _UNLIKE:
                yield f"it is unlike the training recordings (in {name}): check the units of its file"
