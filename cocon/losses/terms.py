"""The interface that our loss terms and those of plugins share: ``term(inputs, views, loss)`` is a summand.

The equations have their own files. Each class here hands one kind of equation the vectors that it compares.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from math import prod
from pkgutil import resolve_name
from typing import Any, NamedTuple

import torch
from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.inputs import LossInputs
from cocon.losses.plugin import PluginTerm, clips_in_pairs
from cocon.machine.host_to_device import sent
from cocon.models.network import ViewNetwork
from cocon.registry.parts import Part
from cocon.registry.pretrainings import BATCH, CLIPS, MEASURES, PAIRS, PREDICTIONS, TERMS


class Summand(NamedTuple):
    """The unweighted scalar ``value`` of a term for one view, as ``rgb``, or for a pair, as ``rgb-flow``."""

    term: str
    views: str
    weight: float
    value: Tensor
    accuracy: Tensor | None = None


class LossTerm(ABC):
    """A term of the loss.

    Attributes:
        name: its name in :data:`cocon.registry.pretrainings.TERMS`.
        kind: what it compares, such as ``PAIRS``.
        weight: its factor in the sum.
        needs: the features of :class:`~cocon.losses.inputs.LossInputs` that must be computed for it.
    """

    needs: tuple[str, ...]

    def __init__(self, name: str, weight: float) -> None:
        self.name = name
        self.kind = TERMS[name].of
        self.weight = weight

    def __call__(self, inputs: LossInputs, views: Sequence[str], loss: Loss) -> Summand:
        """Return the term of one view, or of a pair of views, with the settings ``loss``."""
        value, accuracy = self._compute(inputs, views, loss)
        return Summand(self.name, "-".join(views), self.weight, value, accuracy)

    @abstractmethod
    def _compute(self, inputs: LossInputs, views: Sequence[str], loss: Loss) -> tuple[Tensor, Tensor | None]:
        """Return the unweighted value, and the top-1 accuracy if the term has one."""


class _BuiltInTerm(LossTerm):
    """One of our terms. The table names its equation, and the settings whose product is its weight."""

    def __init__(self, name: str, loss: Loss) -> None:
        super().__init__(name, weight=prod(getattr(loss, key) for key in TERMS[name].weight))
        self.equation: Callable[..., Any] = resolve_name(TERMS[name].path)


class _PredictionTerm(_BuiltInTerm):
    """Compares this process's predictions with the targets of all processes: L_cpc."""

    needs = ("targets",)

    def _compute(self, inputs: LossInputs, views: Sequence[str], loss: Loss) -> tuple[Tensor, Tensor]:
        (view,) = views
        value, accuracy = self.equation(inputs.predictions[view], inputs.targets[view], loss)
        return value, accuracy


class _PairTerm(_BuiltInTerm):
    """Compares the same instances in two views: L_sync, L_sim and L_cmc."""

    needs = ("instances",)

    def _compute(self, inputs: LossInputs, views: Sequence[str], loss: Loss) -> tuple[Tensor, None]:
        if loss.centred:
            ha_MD, hb_MD = inputs.shared_centred_instances(views)
        else:
            ha_MD, hb_MD = inputs.shared_instances(views)
        if not len(ha_MD):
            return _empty_sum(ha_MD, hb_MD), None
        if TERMS[self.name].within_recordings and inputs.recording_M is not None:
            return self.equation(ha_MD, hb_MD, loss, inputs.candidates(views)), None
        return self.equation(ha_MD, hb_MD, loss), None


class _ClipTerm(_BuiltInTerm):
    """Compares the whole clips of a view: L_nce and L_coclr."""

    needs = ("clips",)

    def _compute(self, inputs: LossInputs, views: Sequence[str], loss: Loss) -> tuple[Tensor, Tensor]:
        (view,) = views
        if self.name not in inputs.computed:  # the views share their masks and their mined positives
            inputs.computed[self.name] = self.equation(inputs.clips, loss)
        return inputs.computed[self.name][view]


class _MeasureTerm(_BuiltInTerm):
    """Compares the instances of a view with its handcrafted features: L_measures."""

    needs = ("instances",)

    def _compute(self, inputs: LossInputs, views: Sequence[str], loss: Loss) -> tuple[Tensor, None]:
        (view,) = views
        # A clip without the view has the inputs and measures of another one, so no clip is left out here.
        h_MD = inputs.instances[view]
        measures_MC = inputs.measures[view].to(h_MD.dtype)
        return self.equation(h_MD, measures_MC, inputs.candidates()), None


class PluginAdapter(LossTerm):
    """A plugin's term. It compares two tensors (M, D) whose rows correspond, from all processes."""

    def __init__(self, part: Part, loss: Loss) -> None:
        super().__init__(part.name, weight=loss.added(part.name).weight)
        self.needs = _NEEDS_OF_PLUGINS[self.kind]
        self._part = part
        self._built: PluginTerm | None = None

    def build(self, networks: Mapping[str, ViewNetwork], loss: Loss) -> PluginTerm:
        """Build the plugin's module for the networks of some views, and return it to be trained."""
        self._built = PluginTerm(self._part, loss, networks)
        return self._built

    def of_batch(
        self,
        clips: Mapping[str, Tensor],
        videos: Sequence[str],
        present: Mapping[str, Sequence[bool]],
        loss: Loss,
    ) -> list[Summand]:
        """Return the summands of a term of kind ``BATCH``, which encodes clips (B, N, C, K, H, W) itself."""
        masks = {}
        for view, x_BNCKHW in clips.items():
            has_view = present.get(view, [True] * len(videos))
            masks[view] = sent(torch.tensor(has_view), x_BNCKHW.device)
        values = self._module(loss).of_batch(clips, videos, masks)
        return [Summand(self.name, curve, self.weight, value) for curve, value in values.items()]

    def _compute(self, inputs: LossInputs, views: Sequence[str], loss: Loss) -> tuple[Tensor, None]:
        a_MD, b_MD = self._corresponding_rows(inputs, views)
        if not len(a_MD):
            return _empty_sum(a_MD, b_MD), None
        return self._module(loss).of_rows(a_MD, b_MD, (views[0], views[-1])), None

    def _corresponding_rows(self, inputs: LossInputs, views: Sequence[str]) -> Sequence[Tensor]:
        if self.kind == PAIRS:
            return inputs.shared_instances(views)
        (view,) = views
        if self.kind == PREDICTIONS:
            return inputs.all_predictions[view], inputs.targets[view]
        assert inputs.clips is not None
        return clips_in_pairs(inputs.clips.everyone[view], inputs.clips.videos_C)

    def _module(self, loss: Loss) -> PluginTerm:
        """Return the plugin's module. A plain function also works without :meth:`build`."""
        return self._built or PluginTerm(self._part, loss, {})


_BUILT_IN: dict[str, Callable[[str, Loss], LossTerm]] = {
    PREDICTIONS: _PredictionTerm,
    PAIRS: _PairTerm,
    CLIPS: _ClipTerm,
    MEASURES: _MeasureTerm,
}
_NEEDS_OF_PLUGINS: dict[str, tuple[str, ...]] = {
    PREDICTIONS: ("all_predictions", "targets"),
    PAIRS: ("instances",),
    CLIPS: ("clips",),
    BATCH: (),
}


def term_named(name: str, loss: Loss) -> LossTerm:
    """Return a term of :data:`cocon.registry.pretrainings.TERMS`, with the weight that ``loss`` gives it."""
    entry = TERMS[name]
    if entry.part:
        return PluginAdapter(entry.part, loss)
    return _BUILT_IN[entry.of](name, loss)


def _empty_sum(ha_MD: Tensor, hb_MD: Tensor) -> Tensor:
    """Return 0 for M = 0. It keeps both networks in the graph, whose gradients other processes wait for."""
    return (ha_MD + hb_MD).sum()
