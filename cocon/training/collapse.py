"""Finds trainings that learn little: losses near chance, or features that have collapsed.

A mean cosine near 1 is no collapse by itself. The paper's loss gives all instances one direction, but their
small differences still tell the videos apart, and a classifier standardises them. So the verdict rests on
centred instances. Each row of a training's log has:

- ``chance/cmc/rgb-flow``: the value of a contrastive term for networks to which all clips are the same.
- ``alike/rgb``: the mean cosine of instances of different clips.
- ``consistency/rgb``: the mean cosine of centred instances of the same clip; 0 if they ignore the clip.
- ``agreement/rgb-flow``: the correlation of two views' cosines between centred instances of different clips.
"""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import replace
from itertools import combinations, islice
from statistics import mean
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.data.clips import ClipDataset
from cocon.data.cropping import crop_size
from cocon.data.order import recording_names
from cocon.losses.cocon import CoConLoss, canonical_order
from cocon.losses.instances import centred, instance_features
from cocon.models.network import ViewNetwork
from cocon.models.plugin import PluginEncoder
from cocon.registry.pretrainings import PRESETS, TERMS
from cocon.training.log import Row
from cocon.training.loop import Callback, Loop
from cocon.training.news import as_news

_FEWEST_CLIPS = 4  # the mean of fewer clips takes away most of their differences
_NEAR_CHANCE = 0.9  # share of a term's value at chance
_ALIKE = 0.95
_CONSISTENT = 0.05
_AGREEING = 0.5
_ROUNDING = 1e-4  # cosines that vary less than this have no correlation
_CHANCE_BATCHES = 32  # the loss at chance is averaged over so many, where it differs between them


class CollapseMonitor(Callback):
    """Logs the terms at chance, and warns in the epoch in which a view collapses.

    Args:
        loss: the loss of the training.
        networks: the networks by view.
        clips: the training clips.
    """

    def __init__(self, loss: CoConLoss, networks: Mapping[str, ViewNetwork], clips: ClipDataset) -> None:
        self._loss = loss
        self._networks = networks
        self._clips = clips
        self._chance: Row | None = None

    def measure_epoch(self, loop: Loop[Any]) -> Row:
        """Return the terms at chance. They change only as a queue fills."""
        if self._chance is None or self._loss.queue is not None:
            batch_size = loop.order.batch_size
            batches = self._first_batches(loop)
            self._chance = terms_at_chance(self._loss, self._networks, self._clips, batch_size, batches)
        return self._chance

    def on_epoch_end(self, loop: Loop[Any], row: Row) -> None:
        """Warn of the views that have collapsed in this epoch. After the last one, :func:`findings` does."""
        before = _collapsed_after_warmup(loop.rows[-2], loop) if len(loop.rows) > 1 else []
        views = [view for view in _collapsed_after_warmup(row, loop) if view not in before]
        if views and row["epoch"] < loop.epochs:
            warning = f"{collapse_warning(views)}; if they stay so, {advice(self._loss.preset)}"
            loop.reporter.warn(as_news(row["epoch"], loop.epochs, warning))

    def _first_batches(self, loop: Loop[Any]) -> list[list[str]]:
        """Return the videos of the first batches, if the number of negatives depends on their recordings."""
        if not loop.order.runs:
            return []
        video_ids = self._clips.video_ids
        batches = islice(replace(loop.order), _CHANCE_BATCHES)  # a copy starts at the first epoch
        return [[video_ids[number // self._clips.per_video] for _, number in keys] for keys in batches]


@torch.no_grad()
def batch_statistics(features: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """Return the scalars ``alike``, ``consistency`` and ``agreement`` of a batch, on its device.

    Args:
        features: the maps z (B, N, D, S, S) by view. Very few clips, or a single block, give no statistics.
    """
    first_BNDSS = next(iter(features.values()))
    clips, blocks = first_BNDSS.shape[:2]
    if clips < _FEWEST_CLIPS or blocks < 2:
        return {}
    instances = clips * blocks
    clip_M = torch.arange(clips, device=first_BNDSS.device)[:, None].expand(-1, blocks).flatten()
    other_clip_MM = (clip_M[:, None] != clip_M).float()
    other_block_MM = 1 - other_clip_MM - torch.eye(instances, device=first_BNDSS.device)
    other_clips = instances * (instances - blocks)
    other_blocks = instances * (blocks - 1)

    statistics = {}
    patterns = {}
    for view in canonical_order(features):
        h_MD = instance_features(features[view].float())
        statistics[f"alike/{view}"] = (h_MD @ h_MD.t() * other_clip_MM).sum() / other_clips
        centred_MD = centred(h_MD)
        cosines_MM = centred_MD @ centred_MD.t()
        statistics[f"consistency/{view}"] = (cosines_MM * other_block_MM).sum() / other_blocks
        mean_cosine = (cosines_MM * other_clip_MM).sum() / other_clips
        deviations_MM = (cosines_MM - mean_cosine) * other_clip_MM
        patterns[view] = F.normalize(deviations_MM.flatten(), dim=0, eps=_ROUNDING * instances)
    for a, b in combinations(patterns, 2):
        statistics[f"agreement/{a}-{b}"] = patterns[a] @ patterns[b]
    return statistics


@torch.no_grad()
def terms_at_chance(
    loss: CoConLoss,
    networks: Mapping[str, ViewNetwork],
    clips: ClipDataset,
    batch_size: int,
    batches: Sequence[Sequence[str]] = (),
) -> Row:
    """Return the contrastive terms of a batch if all its clips were the same to the networks.

    All processes must call this at the same point.

    Args:
        loss: the loss of the training.
        networks: the networks by view.
        clips: the training clips.
        batch_size: clips of this process that enter a loss.
        batches: the videos of some batches to average over; none: one batch of unrelated videos.
    """
    loss = loss.without_plugins()  # theirs need not be contrastive, and may keep what they see
    if not loss.reads_outputs(len(networks)):
        return {}
    outputs = {}
    for view, network in networks.items():
        features = network.settings.features
        if isinstance(network.encoder, PluginEncoder):
            size = network.encoder.map_size(view, clips.clip)
        else:
            size = (network.settings.entry.locations(crop_size(clips.clip, view)),) * 2
        z_BNDSS = torch.full((batch_size, clips.clip.blocks, features, *size), features**-0.5)
        z_BNDSS = z_BNDSS.to(next(network.parameters()).device)
        outputs[view] = z_BNDSS, z_BNDSS[:, -clips.clip.predicted_blocks :]
    if loss.queue is not None:
        loss.queue = deepcopy(loss.queue)
        for view in networks:
            loss.queue.of(view).fill_(loss.queue.of(view).shape[1] ** -0.5)
    unrelated = [str(number // clips.per_video) for number in range(batch_size)]
    results = [
        loss(outputs, videos, keep=False, recordings=recording_names(videos)).terms
        for videos in batches or [unrelated]
    ]
    contrastive = tuple(f"{name}/" for name, term in TERMS.items() if term.contrastive)
    names = [name for name in results[0] if name.startswith(contrastive)]
    values = {name: mean(terms[name].item() for terms in results) for name in names}
    return {f"chance/{name}": value for name, value in values.items() if value > 1e-3}


def collapsed_views(row: Row) -> list[str]:
    """Return the views whose features were useless in an epoch.

    Such a view matches neither another view nor its handcrafted features. Besides, its centred instances
    ignore the clip, as on blank frames; or all are alike and solve no task of their own, as after L_sync
    alone. An own task does not excuse the first, since L_cpc can fall by telling only the locations apart.
    """
    collapsed = []
    for view in _measured_views(row):
        if _matches_another_view(view, row) or _predicts_its_measures(view, row):
            continue
        ignores_the_clip = row[f"consistency/{view}"] < _CONSISTENT
        is_alike = row[f"alike/{view}"] > _ALIKE
        if ignores_the_clip or (is_alike and not _solves_its_own_task(view, row)):
            collapsed.append(view)
    return collapsed


def _collapsed_after_warmup(row: Row, loop: Loop[Any]) -> list[str]:
    """Return the collapsed views of an epoch; none in the warm-up, when they have hardly learned.

    Random features of brief motions ignore the clip almost as those of blank frames do.
    """
    return collapsed_views(row) if row["epoch"] > loop.schedule.warmup_epochs else []


def collapse_warning(views: Sequence[str]) -> str:
    """Return the sentence about some of the :func:`collapsed_views`."""
    return f"the features of {', '.join(views)} have collapsed: they hardly tell one video from another"


def advice(preset: str) -> str:
    """Return what may help a pretraining that learns little."""
    weighted = any("cooperation" in TERMS[term].weight for term in PRESETS[preset].terms)
    first = "a lower pretraining.loss.cooperation, " if weighted else ""
    return f"try {first}more steps, or drop uninformative views"


def findings(preset: str, row: Row) -> list[str]:
    """Return warnings about the encoders from the last row of a log, with advice; none if all is well."""
    warnings = _terms_near_chance(preset, row)
    if views := collapsed_views(row):
        warnings.append(collapse_warning(views))
    if warnings:
        warnings.append(advice(preset))
    return warnings


def _terms_near_chance(preset: str, row: Row) -> list[str]:
    """Return a warning for each contrastive term if all are near chance. One that has fallen is enough."""
    views = _measured_views(row)
    # Within a recording of one steady activity all moments are alike, so the contrast stays near chance.
    if views and all(_predicts_its_measures(view, row) for view in views):
        return []
    warnings = []
    for term in PRESETS[preset].terms:
        names = [key.removeprefix("chance/") for key in row if key.startswith(f"chance/{term}/")]
        if not names:
            continue
        value = mean(row[name] for name in names)
        chance = mean(row[f"chance/{name}"] for name in names)
        if value <= _NEAR_CHANCE * chance:
            return []
        warnings.append(f"{TERMS[term].title} ends at {value:.2f}, where chance is {chance:.2f}")
    return warnings


def _measured_views(row: Row) -> list[str]:
    return [key.removeprefix("consistency/") for key in row if key.startswith("consistency/")]


def _matches_another_view(view: str, row: Row) -> bool:
    """Return whether a view agrees with another one, or a term between them is clearly below chance."""
    others = _measured_views(row)
    pairs = [f"{view}-{other}" for other in others] + [f"{other}-{view}" for other in others]
    if any(row.get(f"agreement/{pair}", 0) > _AGREEING for pair in pairs):
        return True
    return any(_is_below_chance(f"{term}/{pair}", row) for term in TERMS for pair in pairs)


def _predicts_its_measures(view: str, row: Row) -> bool:
    """Return whether L_measures, which is 1 at chance, shows that the encoder has learned."""
    return bool(row.get(f"measures/{view}", 1) < _NEAR_CHANCE)


def _solves_its_own_task(view: str, row: Row) -> bool:
    """Return whether a contrastive term within the view, such as L_cpc, is clearly below chance."""
    return any(_is_below_chance(f"{term}/{view}", row) for term in TERMS)


def _is_below_chance(name: str, row: Row) -> bool:
    return f"chance/{name}" in row and row[name] <= _NEAR_CHANCE * row[f"chance/{name}"]
