"""The whole loss: the terms of a preset, of every view and between every pair of views.

Source: Rai et al. 2021, arXiv 2104.14764.
"""

import hashlib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass
from itertools import combinations
from math import prod
from pkgutil import resolve_name
from typing import NamedTuple, Self

import torch
from torch import Tensor

from cocon.config.schema import Loss
from cocon.errors import ConfigError
from cocon.losses.clip_vectors import ClipQueue, ClipVectors, clip_features
from cocon.losses.cpc import location_rows
from cocon.losses.instances import instance_features
from cocon.losses.negatives import same_recording_candidates
from cocon.losses.plugin import PluginTerm, clips_in_pairs
from cocon.machine.distributed import gather_together
from cocon.machine.host_to_device import constant, sent
from cocon.models.network import ViewNetwork
from cocon.registry.pretrainings import BATCH, CLIPS, MEASURES, PAIRS, PREDICTIONS, PRESETS, TERMS
from cocon.registry.views import VIEWS

#: the inputs of the terms by kind and view, as ``("instances", "rgb")``; the view is empty if all share one
_Inputs = dict[tuple[str, str], Tensor]


@dataclass(frozen=True)
class LossTerms:
    """The loss to minimise, and its unweighted terms by name, without gradient.

    Names: ``cpc/rgb``, ``nce/rgb`` or ``coclr/rgb`` with ``accuracy/rgb`` per view; ``sync/rgb-flow``,
    ``sim/rgb-flow`` and ``cmc/rgb-flow`` per pair; ``measures/tracks.static`` per view of a signal.
    """

    total: Tensor
    terms: dict[str, Tensor]


class _TermValue(NamedTuple):
    """One unweighted term of a view, as ``rgb``, or of a pair of views, as ``rgb-flow``."""

    term: str
    views: str
    value: Tensor
    accuracy: Tensor | None = None


class CoConLoss:
    """The sum of a preset's terms over views and pairs of views, each with its weight.

    CoCon's is the sum over views of L_cpc + lambda * sum over pairs of (L_sync + alpha * L_sim).
    Read ``examples/cocon_in_one_file.py`` first: it writes that sum out, with the same value and gradients.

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
        terms = chosen.active_terms(self.loss.model_dump())
        self.of_predictions = [name for name in terms if TERMS[name].of == PREDICTIONS]
        self.of_clips = [name for name in terms if TERMS[name].of == CLIPS]
        self.of_pairs = [name for name in terms if TERMS[name].of == PAIRS]
        self.of_measures = [name for name in terms if TERMS[name].of == MEASURES]
        self.of_batch = [name for name in terms if TERMS[name].of == BATCH]
        self._plugins = {name: part for name in terms if (part := TERMS[name].part)}
        self._compute = {name: resolve_name(TERMS[name].path) for name in terms if name not in self._plugins}
        self._weight = {name: prod(getattr(self.loss, key) for key in TERMS[name].weight) for name in terms}
        self._built_terms: dict[str, PluginTerm] = {}
        for name in self._plugins:
            self._weight[name] = self.loss.added(name).weight
        self._within_recordings = [name for name in terms if "recordings_per_batch" in TERMS[name].reads]
        self.recordings_per_batch = self.loss.recordings_per_batch if self._within_recordings else 0
        self.needs_views = all(TERMS[name].between_views for name in chosen.terms)

    def reads_outputs(self, views: int) -> bool:
        """Return whether a term compares the outputs of so many views; one of the batch computes its own."""
        return bool(self.of_predictions or self.of_clips or self.of_measures or (self.of_pairs and views > 1))

    def build_plugin_terms(self, networks: Mapping[str, ViewNetwork]) -> list[PluginTerm]:
        """Build the terms of plugins for the networks of some views, and return them to be trained."""
        self._built_terms = {
            name: PluginTerm(part, self.loss, networks) for name, part in self._plugins.items()
        }
        return list(self._built_terms.values())

    def without_plugins(self) -> Self:
        """Return a copy that has only our own terms."""
        ours = copy(self)
        ours.of_predictions = [name for name in self.of_predictions if name not in self._plugins]
        ours.of_clips = [name for name in self.of_clips if name not in self._plugins]
        ours.of_pairs = [name for name in self.of_pairs if name not in self._plugins]
        ours.of_batch = []
        return ours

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
            local = self._feature_inputs(outputs)
            local |= self._clip_inputs(
                outputs[views[0]][0], videos, recordings, present or {}, measures or {}
            )
            # Each process compares its own predictions, but everything else is of all processes.
            gathered = gather_together({key: x for key, x in local.items() if key[0] != "predictions"})
            blocks = outputs[views[0]][0].shape[1]
            values = [
                *self._prediction_terms(views, local, gathered),
                *self._clip_terms(views, local, gathered, mining, keep),
                *self._pair_terms(views, gathered, blocks),
                *self._measure_terms(views, gathered, blocks),
            ]
            return self._weighted_sum(values)

    def batch_terms(
        self, inputs: Mapping[str, Tensor], videos: Sequence[str], present: Mapping[str, Sequence[bool]]
    ) -> LossTerms:
        """Return the terms ``of_batch``, which a call of the loss leaves out.

        Args:
            inputs: this process's network inputs (B, N, C, K, H, W) by view.
            videos: the ids of the B clips' videos.
            present: which of the B clips have a view, if not all need to.
        """
        all_clips = [True] * len(videos)
        masks = {
            view: sent(torch.tensor(present.get(view, all_clips)), x.device) for view, x in inputs.items()
        }
        values = []
        for name in self.of_batch:
            for curve, value in self._plugin(name).of_batch(inputs, videos, masks).items():
                values.append(_TermValue(name, curve, value))
        return self._weighted_sum(values)

    def _plugin(self, name: str) -> PluginTerm:
        """Return a plugin's term. A plain function also works without :meth:`build_plugin_terms`."""
        return self._built_terms.get(name) or PluginTerm(self._plugins[name], self.loss, {})

    def _feature_inputs(self, outputs: Mapping[str, tuple[Tensor, Tensor]]) -> _Inputs:
        """Return the networks' outputs in the forms that the terms compare."""
        inputs: _Inputs = {}
        for view in canonical_order(outputs):
            z_BNDSS, p_BPDSS = map(_at_least_float32, outputs[view])
            if self.of_predictions:
                targets_BPDSS = z_BNDSS[:, z_BNDSS.shape[1] - p_BPDSS.shape[1] :]
                inputs["predictions", view], inputs["features", view] = location_rows(p_BPDSS, targets_BPDSS)
            if self._plugins.keys() & self.of_predictions:  # a plugin's term sees the whole batch
                inputs["all predictions", view] = inputs["predictions", view]
            if self.of_clips:
                inputs["clips", view] = clip_features(z_BNDSS)
            if self.of_measures or (self.of_pairs and len(outputs) > 1):
                inputs["instances", view] = instance_features(z_BNDSS)
        return inputs

    def _clip_inputs(
        self,
        z_BNDSS: Tensor,
        videos: Sequence[str],
        recordings: Sequence[str],
        present: Mapping[str, Sequence[bool]],
        measures: Mapping[str, Tensor],
    ) -> _Inputs:
        """Return what else the terms need to know of the clips, on the device of the features."""
        clips, blocks = z_BNDSS.shape[:2]
        inputs: _Inputs = {}
        if self.of_clips:
            if len(videos) != clips or min(Counter(videos).values()) < 2:
                raise ValueError("this loss needs the videos of all clips, and two clips or more of each")
            inputs["videos", ""] = _hashed(videos)
        if self.recordings_per_batch and recordings:
            inputs["recordings", ""] = _hashed(recordings).repeat_interleave(blocks)
        for view, has_B in present.items():
            inputs["present", view] = torch.tensor(has_B, dtype=torch.int64).repeat_interleave(blocks)
        inputs = {key: sent(x, z_BNDSS.device) for key, x in inputs.items()}
        for view, measures_BNC in measures.items():
            inputs["measures", view] = measures_BNC.flatten(0, 1)
        return inputs

    def _prediction_terms(self, views: list[str], local: _Inputs, gathered: _Inputs) -> Iterator[_TermValue]:
        for name in self.of_predictions:
            for view in views:
                features_CD = gathered["features", view]
                if name in self._plugins:
                    predictions_CD = gathered["all predictions", view]
                    value = self._plugin(name).of_rows(predictions_CD, features_CD, (view, view))
                    accuracy = None
                else:
                    value, accuracy = self._compute[name](local["predictions", view], features_CD, self.loss)
                yield _TermValue(name, view, value, accuracy)

    def _clip_terms(
        self, views: list[str], local: _Inputs, gathered: _Inputs, mining: bool, keep: bool
    ) -> Iterator[_TermValue]:
        if not self.of_clips:
            return
        local_vectors = {view: local["clips", view] for view in views}
        all_vectors = {view: gathered["clips", view] for view in views}
        all_videos = gathered["videos", ""]
        clips = ClipVectors(local_vectors, local["videos", ""], all_vectors, all_videos, self.queue, mining)
        for name in self.of_clips:
            if name in self._plugins:
                for view in views:
                    first_MD, second_MD = clips_in_pairs(all_vectors[view], all_videos)
                    value = self._plugin(name).of_rows(first_MD, second_MD, (view, view))
                    yield _TermValue(name, view, value)
                continue
            for view, (value, accuracy) in self._compute[name](clips, self.loss).items():
                yield _TermValue(name, view, value, accuracy)
        if self.queue is not None and keep:
            self.queue.add(all_vectors, all_videos)

    def _pair_terms(self, views: list[str], gathered: _Inputs, blocks: int) -> Iterator[_TermValue]:
        for a, b in combinations(views, 2):
            for name in self.of_pairs:
                ha_MD = _where_present(gathered, ("instances", a), [a, b])
                hb_MD = _where_present(gathered, ("instances", b), [a, b])
                if not len(ha_MD):
                    # An empty sum keeps both networks in the graph, whose gradients other processes wait for.
                    value = (ha_MD + hb_MD).sum()
                elif name in self._plugins:
                    value = self._plugin(name).of_rows(ha_MD, hb_MD, (a, b))
                elif name in self._within_recordings and ("recordings", "") in gathered:
                    recording_M = _where_present(gathered, ("recordings", ""), [a, b])
                    candidates_MM = same_recording_candidates(recording_M, blocks)
                    value = self._compute[name](ha_MD, hb_MD, self.loss, candidates_MM)
                else:
                    value = self._compute[name](ha_MD, hb_MD, self.loss)
                yield _TermValue(name, f"{a}-{b}", value)

    def _measure_terms(self, views: list[str], gathered: _Inputs, blocks: int) -> Iterator[_TermValue]:
        # A clip without the view has the inputs and measures of another one, so no clip is left out here.
        for name in self.of_measures:
            candidates_MM = None
            if ("recordings", "") in gathered:
                candidates_MM = same_recording_candidates(gathered["recordings", ""], blocks)
            for view in views:
                if ("measures", view) in gathered:
                    h_MD = gathered["instances", view]
                    measures_MC = gathered["measures", view].to(h_MD.dtype)
                    yield _TermValue(name, view, self._compute[name](h_MD, measures_MC, candidates_MM))

    def _weighted_sum(self, values: Sequence[_TermValue]) -> LossTerms:
        logged = {}
        for term, views, value, accuracy in values:
            logged[f"{term}/{views}"] = value.detach()
            if accuracy is not None:
                logged[f"accuracy/{views}"] = accuracy
        values_T = torch.stack([entry.value for entry in values])
        weights = tuple(self._weight[entry.term] for entry in values)
        weights_T = constant(weights, values_T.device, values_T.dtype)
        return LossTerms((values_T * weights_T).sum(), logged)


def _where_present(inputs: _Inputs, key: tuple[str, str], views: Sequence[str]) -> Tensor:
    """Return the rows of an input, one per instance, whose clips have all of these views."""
    masks = [inputs["present", view] > 0 for view in views if ("present", view) in inputs]
    if not masks:
        return inputs[key]
    return inputs[key][torch.stack(masks).all(0)]


def _hashed(names: Sequence[str]) -> Tensor:
    """Return a number for each name, which is the same in any process and batch."""
    digests = [hashlib.sha256(name.encode(errors="surrogateescape")).digest()[:8] for name in names]
    return torch.tensor([int.from_bytes(digest, "little") >> 1 for digest in digests])


def canonical_order(views: Iterable[str]) -> list[str]:
    """Return the views in the order of :data:`cocon.registry.views.VIEWS`, then any others by name.

    The order of summation, and so the last bit of the loss, is always the same.
    """
    known = list(VIEWS)
    return sorted(views, key=lambda view: (known.index(view) if view in known else len(known), view))


def _at_least_float32(x: Tensor) -> Tensor:
    return x.float() if x.dtype in (torch.float16, torch.bfloat16) else x
