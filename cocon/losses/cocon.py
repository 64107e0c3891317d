"""The whole loss: a weighted sum of terms over the views, and over the pairs of views. CoCon's is::

    L = sum over views of L_cpc + lambda * sum over pairs of (L_sync + alpha * L_sim)

L_cpc (``cpc.py``) lets each view predict its own future. L_sync (``sync.py``) makes two views agree on which
blocks of frames are similar. L_sim (``sim.py``) pulls a block to itself in the other view, and pushes it from
other blocks. lambda and alpha are the settings ``cooperation`` and ``similarity``.

A new term gets a ``case`` in ``_within_views`` or ``_between_views`` below. CONTRIBUTING.md has all steps,
under "Add a term to the loss".

Source: Rai et al. 2021, arXiv 2104.14764.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass
from itertools import combinations
from math import prod
from typing import NamedTuple, Self

import torch
from torch import Tensor

from cocon.config.schema import Loss
from cocon.errors import ConfigError
from cocon.losses.clip_vectors import ClipQueue
from cocon.losses.coclr import coclr_term
from cocon.losses.cpc import cpc_term
from cocon.losses.infonce import cmc_term
from cocon.losses.inputs import LossInputs, gather_inputs
from cocon.losses.measures import measures_loss
from cocon.losses.nce import nce_term
from cocon.losses.plugin import PluginTerm
from cocon.losses.sim import sim_term
from cocon.losses.sync import sync_term
from cocon.machine.host_to_device import constant
from cocon.models.network import ViewNetwork
from cocon.registry.pretrainings import BATCH, CLIPS, INSTANCES, PAIRS, PREDICTIONS, PRESETS, TERMS
from cocon.registry.views import VIEWS

#: The features of ``LossInputs`` that each kind of term compares.
_COMPARED = {PREDICTIONS: "targets", CLIPS: "clips", PAIRS: "instances", INSTANCES: "instances"}


@dataclass(frozen=True)
class LossTerms:
    """The loss to minimise, and its unweighted terms by name, without gradient.

    Names: ``cpc/rgb``, ``nce/rgb`` or ``coclr/rgb`` with ``accuracy/rgb`` per view; ``sync/rgb-flow``,
    ``sim/rgb-flow`` and ``cmc/rgb-flow`` per pair; ``measures/tracks.static`` per view of a signal.
    """

    total: Tensor
    terms: dict[str, Tensor]


class _Summand(NamedTuple):
    """The unweighted scalar ``value`` of a term for one view, as ``rgb``, or for a pair, as ``rgb-flow``."""

    term: str
    views: str
    value: Tensor
    accuracy: Tensor | None = None


class CoConLoss:
    """The weighted sum of a preset's terms, which may be ours or those of plugins.

    ``examples/cocon_in_one_file.py`` has the paper's loss in plain PyTorch, with the same gradients.

    Args:
        loss: temperatures, weights and kinds of the terms.
        preset: one of :data:`cocon.registry.pretrainings.PRESETS`, which has its terms.
        queue: clips of past batches, for L_coclr; None: there are none.

    Attributes:
        predicts: whether predictions count; if not, aggregator and predictor get no gradient at all.
        recordings_per_batch: how many recordings a batch should come from; 0: any number.
        plugin_terms: the modules of plugins' terms by name, once :meth:`build_plugin_terms` has built them.

    Raises:
        ConfigError: if there is no such preset.
    """

    def __init__(self, loss: Loss, preset: str, queue: ClipQueue | None = None) -> None:
        if preset not in PRESETS:
            raise ConfigError(f"there is no loss '{preset}'", f"choose from {', '.join(PRESETS)}")
        chosen = PRESETS[preset]
        self.loss = loss.model_copy(update=dict(chosen.fixed))
        self.preset = preset
        self.queue = queue
        self.predicts = chosen.predicts
        self.needs_views = all(TERMS[name].between_views for name in chosen.terms)
        self.plugin_terms: dict[str, PluginTerm] = {}
        self._names = chosen.active_terms(self.loss.model_dump())
        self._weights = {name: _weight(name, self.loss) for name in self._names}
        within_recordings = any(TERMS[name].within_recordings for name in self._names)
        self.recordings_per_batch = self.loss.recordings_per_batch if within_recordings else 0

    def __call__(
        self,
        outputs: Mapping[str, tuple[Tensor, Tensor]],
        videos: Sequence[str] = (),
        *,
        mining: bool = True,
        keep: bool = True,
        present: Mapping[str, Sequence[bool] | Tensor] | None = None,
        measures: Mapping[str, Tensor] | None = None,
        recordings: Sequence[str] = (),
    ) -> LossTerms:
        """Return the loss of one batch, without autocast: in float32 or better (TF32 on a GPU, by default).

        Args:
            outputs: for each view z (B, N, D, S, S) and p (B, P, D, S, S) as from ``ViewNetwork``; the
                last P blocks of z are the targets of p. B and N are common to all views.
            videos: the ids of the B clips' videos, for presets with several clips of a video.
            mining: whether L_coclr mines positives from the other views.
            keep: whether the clips join the queue.
            present: which of the B clips have a view, if not all need to. The terms of a pair of views are
                computed on the clips that have both, and are 0 without any.
            measures: the targets (B, N, C) of L_measures, for the views that have any.
            recordings: the names of the B clips' recordings, for ``recordings_per_batch``.

        Raises:
            ValueError: if there is no view, shapes do not match, or a term needs another clip of the same
                video and there is none.
            ConfigError: if there is only one view, and all terms of the preset compare views.
        """
        if len({z.shape[:2] for z, _ in outputs.values()}) != 1:
            raise ValueError("a loss needs the output of at least one view, and the same B and N in all")
        if len(outputs) == 1 and self.needs_views:
            raise ConfigError(f"the loss '{self.preset}' compares views", "train two views or more together")
        views = canonical_order(outputs)
        device = outputs[views[0]][0].device
        with torch.autocast(device.type, enabled=False):
            inputs = gather_inputs(
                {view: outputs[view] for view in views},
                self._needed_features(len(views)),
                videos=videos,
                recordings=recordings if self.recordings_per_batch else (),
                present=present or {},
                measures=measures or {},
                queue=self.queue,
                mining=mining,
            )
            result = self._weighted_sum(list(self._summands(inputs, views)))
        if keep and self.queue is not None and inputs.clips.h:
            self.queue.add(inputs.clips.everyone, inputs.clips.videos_C)
        return result

    def _summands(self, inputs: LossInputs, views: Sequence[str]) -> Iterator[_Summand]:
        """Yield the summands of the equation. Another order would round loss and gradients differently."""
        # sum over views of L_cpc
        for name in self._names_of(PREDICTIONS, CLIPS):
            for view, (value, accuracy) in self._within_views(name, inputs, views).items():
                yield _Summand(name, view, value, accuracy)
        # + sum over pairs of L_sync and L_sim
        for pair in combinations(views, 2):
            for name in self._names_of(PAIRS):
                yield _Summand(name, "-".join(pair), self._between_views(name, inputs, pair))
        # + sum over views of the terms of their instances alone, which the paper does not have
        for name in self._names_of(INSTANCES):
            for view, (value, accuracy) in self._within_views(name, inputs, views).items():
                yield _Summand(name, view, value, accuracy)

    def _within_views(
        self, name: str, inputs: LossInputs, views: Sequence[str]
    ) -> Mapping[str, tuple[Tensor, Tensor | None]]:
        """Return a term for each view alone, with its top-1 accuracy if it has one."""
        match name:
            case "cpc":
                return {
                    view: cpc_term(inputs.predictions[view], inputs.targets[view], self.loss)
                    for view in views
                }
            case "nce":
                return nce_term(inputs.clips, self.loss)
            case "coclr":
                return coclr_term(inputs.clips, self.loss)
            case "measures":
                # A clip without the view has the inputs and measures of another one, so none is left out.
                return {
                    view: (measures_loss(inputs.instances[view], measures_MC, inputs.candidates()), None)
                    for view, measures_MC in inputs.measures.items()
                }
            case _:
                return {view: (self._plugin(name).of_view(inputs, view), None) for view in views}

    def _between_views(self, name: str, inputs: LossInputs, pair: tuple[str, str]) -> Tensor:
        """Return a term of the same M instances in two views, which are unit vectors of D features."""
        if self.loss.centred and not TERMS[name].part:
            ha_MD, hb_MD = inputs.shared_centred_instances(pair)
        else:
            ha_MD, hb_MD = inputs.shared_instances(pair)
        if not len(ha_MD):
            # This 0 keeps both networks in the graph, whose gradients other processes wait for.
            return (ha_MD + hb_MD).sum()
        match name:
            case "sync":
                return sync_term(ha_MD, hb_MD, self.loss)
            case "sim":
                return sim_term(ha_MD, hb_MD, self.loss)
            case "cmc":
                return cmc_term(ha_MD, hb_MD, self.loss, inputs.candidates(pair))
            case _:
                return self._plugin(name).of_rows(ha_MD, hb_MD, pair)

    def _weighted_sum(self, summands: Sequence[_Summand]) -> LossTerms:
        """Add the summands, each times the :func:`_weight` of its term."""
        values_T = torch.stack([summand.value for summand in summands])
        weights = tuple(self._weights[summand.term] for summand in summands)
        weights_T = constant(weights, values_T.device, values_T.dtype)
        total = (values_T * weights_T).sum()

        logged = {}
        for summand in summands:
            logged[f"{summand.term}/{summand.views}"] = summand.value.detach()
            if summand.accuracy is not None:
                logged[f"accuracy/{summand.views}"] = summand.accuracy
        return LossTerms(total, logged)

    def _names_of(self, *kinds: str) -> list[str]:
        return [name for kind in kinds for name in self._names if TERMS[name].of == kind]

    def _needed_features(self, views: int) -> set[str]:
        """Return the features of :class:`LossInputs` that the terms compare, given the number of views."""
        kinds = [kind for kind in _COMPARED if kind != PAIRS or views > 1]
        needed = {_COMPARED[kind] for kind in kinds if self._names_of(kind)}
        if any(TERMS[name].part for name in self._names_of(PREDICTIONS)):
            needed.add("all_predictions")
        return needed

    @property
    def needs_measures(self) -> bool:
        """Whether a term needs the handcrafted features of tracks or sensors."""
        return "measures" in self._names

    # ------------------------------------------------------------------------ the terms of plugins

    @property
    def has_plugins(self) -> bool:
        """Whether any term is a plugin's."""
        return any(TERMS[name].part for name in self._names)

    @property
    def of_batch(self) -> list[str]:
        """The names of the terms that encode the clips themselves."""
        return self._names_of(BATCH)

    @property
    def plugin_encodes(self) -> bool:
        """Whether a plugin's term encodes the clips itself."""
        return bool(self.of_batch)

    def reads_outputs(self, views: int) -> bool:
        """Return whether a term compares the outputs of so many views; one of the batch computes its own."""
        return bool(self._needed_features(views))

    def batch_terms(
        self,
        inputs: Mapping[str, Tensor],
        videos: Sequence[str],
        present: Mapping[str, Sequence[bool] | Tensor],
    ) -> LossTerms:
        """Return the terms ``of_batch``, which a call of the loss leaves out.

        Args:
            inputs: this process's network inputs (B, N, C, K, H, W) by view.
            videos: the ids of the B clips' videos.
            present: which of the B clips have a view, if not all need to.
        """
        summands = []
        for name in self.of_batch:
            for curve, value in self._plugin(name).of_batch(inputs, videos, present).items():
                summands.append(_Summand(name, curve, value))
        return self._weighted_sum(summands)

    def build_plugin_terms(self, networks: Mapping[str, ViewNetwork]) -> list[PluginTerm]:
        """Build the terms of plugins for the networks of some views, and return them to be trained."""
        # A term that is listed twice has one module.
        parts = {name: part for name in self._names if (part := TERMS[name].part)}
        self.plugin_terms = {name: PluginTerm(part, self.loss, networks) for name, part in parts.items()}
        return list(self.plugin_terms.values())

    def without_plugins(self) -> Self:
        """Return a copy that has only our own terms."""
        ours = copy(self)
        ours._names = [name for name in self._names if not TERMS[name].part]
        return ours

    def _plugin(self, name: str) -> PluginTerm:
        """Return the term of a plugin. A plain function also works without :meth:`build_plugin_terms`."""
        if name in self.plugin_terms:
            return self.plugin_terms[name]
        part = TERMS[name].part
        if part is None:
            raise NotImplementedError(f"the term '{name}' is in TERMS, but has no case in CoConLoss")
        return PluginTerm(part, self.loss, {})


def _weight(name: str, loss: Loss) -> float:
    """Return the factor of a term: 1 for L_cpc, lambda for L_sync, and lambda * alpha for L_sim."""
    if TERMS[name].part:
        return float(loss.added(name).weight)
    return float(prod(getattr(loss, key) for key in TERMS[name].weight))


def canonical_order(views: Iterable[str]) -> list[str]:
    """Return the views in the order of :data:`cocon.registry.views.VIEWS`, then any others by name.

    The order of summation, and so the last bit of the loss, is always the same.
    """
    known = list(VIEWS)
    return sorted(views, key=lambda view: (known.index(view) if view in known else len(known), view))
