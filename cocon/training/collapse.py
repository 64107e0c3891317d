"""Finds trainings that have learned little: losses near chance, or videos that all look alike.

The last row of a training's log has the value of each contrastive term for networks to which all clips are
the same (``chance/cmc/rgb-flow``), and by view the mean cosine of different videos (``alike/rgb``).
"""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from statistics import mean

import torch
import torch.nn.functional as F

from cocon.data.clips import ClipDataset, crop_size
from cocon.data.order import recording_names
from cocon.data.training_videos import sorted_by_hash
from cocon.losses.cocon import CoConLoss
from cocon.models.network import ViewNetwork
from cocon.models.plugin import PluginEncoder
from cocon.registry.pretrainings import PRESETS, TERMS
from cocon.training.log import Row
from cocon.training.probe import encoded

_VIDEOS = 64  # the largest number of videos that are compared
_NEAR_CHANCE = 0.9  # share of a term's value at chance
_ALIKE = 0.95  # mean cosine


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
    names = [name for name in results[0] if name.partition("/")[0] in TERMS]
    values = {name: mean(terms[name].item() for terms in results) for name in names}
    return {f"chance/{name}": value for name, value in values.items() if value > 1e-3}


def likeness(networks: Mapping[str, ViewNetwork], clips: ClipDataset, batch_size: int, amp: str) -> Row:
    """Return, for each view, the mean cosine between clips of different videos."""
    videos = sorted_by_hash(clips.video_ids, "alike")[:_VIDEOS]
    places = {video: place * clips.per_video for place, video in enumerate(clips.video_ids)}
    numbers = [places[video] for video in videos]
    row: Row = {}
    for view, (_, h_ND) in encoded(networks, clips, batch_size, amp, numbers).items():
        count = len(videos)
        unit_ND = F.normalize(h_ND.double(), dim=1)
        pairs = count * (count - 1)
        row[f"alike/{view}"] = (unit_ND.sum(0).square().sum().item() - count) / pairs if pairs else 0.0
    return row


def without_collapse_figures(row: Row) -> Row:
    """Return a row of the log without the results of :func:`terms_at_chance` and :func:`likeness`."""
    return {name: value for name, value in row.items() if not name.startswith(("chance/", "alike/"))}


def findings(preset: str, row: Row) -> list[str]:
    """Return warnings about the encoders from the last row of a log, with advice; none if all is well."""
    warnings = []
    for term in PRESETS[preset].terms:
        names = [key.removeprefix("chance/") for key in row if key.startswith(f"chance/{term}/")]
        if names and not _all_predict_their_measures(row):
            value, chance = (mean(row[f"{prefix}{name}"] for name in names) for prefix in ("", "chance/"))
            if value > _NEAR_CHANCE * chance:
                warnings.append(f"{TERMS[term].title} ends at {value:.2f}, where chance is {chance:.2f}")
    alike = {key.removeprefix("alike/"): value for key, value in row.items() if key.startswith("alike/")}
    if same := [f"{view} {cosine:.2f}" for view, cosine in alike.items() if cosine > _ALIKE]:
        warnings.append(f"different videos look alike (mean cosine: {', '.join(same)})")
    if warnings:
        weighted = any("cooperation" in TERMS[term].weight for term in PRESETS[preset].terms)
        first = "a lower pretraining.loss.cooperation, " if weighted else ""
        warnings.append(f"try {first}more steps, or drop uninformative views")
    return warnings


def _all_predict_their_measures(row: Row) -> bool:
    """Return whether L_measures, which is 1 at chance, shows that the encoder of every view has learned.

    A contrast near chance is then no fault: within a recording of one steady activity, all moments are alike.
    """
    views = [key.removeprefix("alike/") for key in row if key.startswith("alike/")]
    return bool(views) and all(row.get(f"measures/{view}", 1) < _NEAR_CHANCE for view in views)
