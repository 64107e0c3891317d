"""The whole loss: a weighted sum of terms over the views, and over the pairs of views. CoCon's is::

    L = sum over views of L_cpc + lambda * sum over pairs of (L_sync + alpha * L_sim)

L_cpc (``cpc.py``) lets each view predict its own future. L_sync (``sync.py``) makes two views agree on which
blocks of frames are similar. L_sim (``sim.py``) pulls a block to itself in the other view, and pushes it from
other blocks. lambda and alpha are the settings ``cooperation`` and ``similarity``.

Source: Rai et al. 2021, arXiv 2104.14764.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass
from itertools import combinations
from typing import Self

import torch
from torch import Tensor

from cocon.config.schema import Loss
from cocon.errors import ConfigError
from cocon.losses.clip_vectors import ClipQueue
from cocon.losses.inputs import LossInputs, gather_inputs
from cocon.losses.plugin import PluginTerm
from cocon.losses.terms import LossTerm, PluginAdapter, Summand, term_named
from cocon.machine.host_to_device import constant
from cocon.models.network import ViewNetwork
from cocon.registry.pretrainings import BATCH, CLIPS, MEASURES, PAIRS, PREDICTIONS, PRESETS, TERMS
from cocon.registry.views import VIEWS


@dataclass(frozen=True)
class LossTerms:
    """The loss to minimise, and its unweighted terms by name, without gradient.

    Names: ``cpc/rgb``, ``nce/rgb`` or ``coclr/rgb`` with ``accuracy/rgb`` per view; ``sync/rgb-flow``,
    ``sim/rgb-flow`` and ``cmc/rgb-flow`` per pair; ``measures/tracks.static`` per view of a signal.
    """

    total: Tensor
    terms: dict[str, Tensor]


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
        names = chosen.active_terms(self.loss.model_dump())
        by_name = {name: term_named(name, self.loss) for name in names}
        self._terms = [by_name[name] for name in names]  # a term that is listed twice has one module
        self._plugins = {name: term for name, term in by_name.items() if isinstance(term, PluginAdapter)}
        within_recordings = any(TERMS[name].within_recordings for name in names)
        self.recordings_per_batch = self.loss.recordings_per_batch if within_recordings else 0

    def __call__(
        self,
        outputs: Mapping[str, tuple[Tensor, Tensor]],
        videos: Sequence[str] = (),
        *,
        mining: bool = True,
        keep: bool = True,
        present: Mapping[str, Sequence[bool]] | None = None,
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
            result = _weighted_sum(list(self._summands(inputs, views)))
        if keep and self.queue is not None and inputs.clips is not None:
            self.queue.add(inputs.clips.everyone, inputs.clips.videos_C)
        return result

    def _summands(self, inputs: LossInputs, views: Sequence[str]) -> Iterator[Summand]:
        """Yield the summands of the equation. Another order would round loss and gradients differently."""
        # sum over views of L_cpc
        for term in self._terms_of(PREDICTIONS, CLIPS):
            for view in views:
                yield term(inputs, [view], self.loss)
        # + sum over pairs of (lambda * L_sync + lambda * alpha * L_sim)
        for pair in combinations(views, 2):
            for term in self._terms_of(PAIRS):
                yield term(inputs, pair, self.loss)
        # + sum over tracks and sensors of L_measures, which the paper does not have
        for term in self._terms_of(MEASURES):
            for view in views:
                if view in inputs.measures:
                    yield term(inputs, [view], self.loss)

    def batch_terms(
        self, inputs: Mapping[str, Tensor], videos: Sequence[str], present: Mapping[str, Sequence[bool]]
    ) -> LossTerms:
        """Return the terms ``of_batch``, which a call of the loss leaves out.

        Args:
            inputs: this process's network inputs (B, N, C, K, H, W) by view.
            videos: the ids of the B clips' videos.
            present: which of the B clips have a view, if not all need to.
        """
        summands = []
        for name in self.of_batch:
            summands += self._plugins[name].of_batch(inputs, videos, present, self.loss)
        return _weighted_sum(summands)

    @property
    def of_batch(self) -> list[str]:
        """The names of the terms that encode the clips themselves."""
        return [term.name for term in self._terms_of(BATCH)]

    @property
    def of_measures(self) -> list[str]:
        """The names of the terms that need the handcrafted features of tracks or sensors."""
        return [term.name for term in self._terms_of(MEASURES)]

    def reads_outputs(self, views: int) -> bool:
        """Return whether a term compares the outputs of so many views; one of the batch computes its own."""
        return bool(self._needed_features(views))

    def build_plugin_terms(self, networks: Mapping[str, ViewNetwork]) -> list[PluginTerm]:
        """Build the terms of plugins for the networks of some views, and return them to be trained."""
        return [term.build(networks, self.loss) for term in self._plugins.values()]

    def without_plugins(self) -> Self:
        """Return a copy that has only our own terms."""
        ours = copy(self)
        ours._terms = [term for term in self._terms if term.name not in self._plugins]
        return ours

    def _terms_of(self, *kinds: str) -> list[LossTerm]:
        return [term for kind in kinds for term in self._terms if term.kind == kind]

    def _needed_features(self, views: int) -> set[str]:
        computed = [term for term in self._terms if term.kind != PAIRS or views > 1]
        return {features for term in computed for features in term.needs}


def _weighted_sum(summands: Sequence[Summand]) -> LossTerms:
    values_T = torch.stack([summand.value for summand in summands])
    weights = tuple(summand.weight for summand in summands)
    weights_T = constant(weights, values_T.device, values_T.dtype)
    total = (values_T * weights_T).sum()

    logged = {}
    for summand in summands:
        logged[f"{summand.term}/{summand.views}"] = summand.value.detach()
        if summand.accuracy is not None:
            logged[f"accuracy/{summand.views}"] = summand.accuracy
    return LossTerms(total, logged)


def canonical_order(views: Iterable[str]) -> list[str]:
    """Return the views in the order of :data:`cocon.registry.views.VIEWS`, then any others by name.

    The order of summation, and so the last bit of the loss, is always the same.
    """
    known = list(VIEWS)
    return sorted(views, key=lambda view: (known.index(view) if view in known else len(known), view))
