"""Turns the networks' outputs into the vectors that loss terms compare, and gathers those of all processes.

Axes: B clips of N blocks, of which P are predicted; D features; R predicted locations of this process, and C
of all processes; M instances, which are the blocks of all processes.
"""

import hashlib
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

import torch
from torch import Tensor

from cocon.losses.clip_vectors import ClipQueue, ClipVectors, clip_features
from cocon.losses.cpc import location_rows
from cocon.losses.instances import centred, instance_features
from cocon.losses.negatives import same_recording_candidates
from cocon.machine.distributed import gather_together
from cocon.machine.host_to_device import sent

_ALL_VIEWS = ""
_NO_VIDEOS = torch.empty(0, dtype=torch.int64)


@dataclass(frozen=True)
class LossInputs:
    """One batch, as the terms read it. Tensors are by view, and those that no term reads are left out.

    Attributes:
        predictions: the predictions of this process, (R, D).
        all_predictions: those of all processes, (C, D).
        targets: the features that all processes predict, (C, D).
        instances: the pooled features h of every block, as unit vectors (M, D).
        measures: the handcrafted features of tracks or of a sensor, with a row per instance.
        present: 1 for the instances whose clip has the view, and otherwise 0, (M,). All have any other view.
        recording_M: a number for the recording of each instance; None if negatives come from any recording.
        blocks: N.
        clips: one vector per clip.
    """

    predictions: Mapping[str, Tensor]
    all_predictions: Mapping[str, Tensor]
    targets: Mapping[str, Tensor]
    instances: Mapping[str, Tensor]
    measures: Mapping[str, Tensor]
    present: Mapping[str, Tensor]
    recording_M: Tensor | None
    blocks: int
    clips: ClipVectors

    def shared_instances(self, views: Sequence[str]) -> list[Tensor]:
        """Return the instances (M, D) in each of some views, of the clips that have all of these."""
        return [self._where_present(self.instances[view], views) for view in views]

    def shared_centred_instances(self, views: Sequence[str]) -> list[Tensor]:
        """Return :meth:`shared_instances`, with each view centred on all clips of the batch that have it."""
        by_view = [centred(self.instances[view], self.present.get(view)) for view in views]
        return [self._where_present(h_MD, views) for h_MD in by_view]

    def candidates(self, views: Sequence[str] = ()) -> Tensor | None:
        """Return which instances with all these views are contrasted, ``bool`` (M, M); None means all."""
        if self.recording_M is None:
            return None
        return same_recording_candidates(self._where_present(self.recording_M, views), self.blocks)

    def _where_present(self, rows: Tensor, views: Sequence[str]) -> Tensor:
        masks = [self.present[view] > 0 for view in views if view in self.present]
        if not masks:
            return rows
        return rows[torch.stack(masks).all(0)]


def gather_inputs(
    outputs: Mapping[str, tuple[Tensor, Tensor]],
    needed: Collection[str],
    *,
    videos: Sequence[str],
    recordings: Sequence[str],
    present: Mapping[str, Sequence[bool] | Tensor],
    measures: Mapping[str, Tensor],
    queue: ClipQueue | None,
    mining: bool,
) -> LossInputs:
    """Return the inputs of the terms. All processes must call this, with their views in the same order.

    ``needed`` names the features to compute: ``targets``, ``all_predictions``, ``clips`` or ``instances``.
    :class:`cocon.losses.cocon.CoConLoss` describes the other arguments.

    Raises:
        ValueError: shapes do not match, or ``clips`` are needed and a video has only one.
    """
    predictions = {}
    clip_vectors = {}
    local: dict[tuple[str, str], Tensor] = {}
    for view, output in outputs.items():
        z_BNDSS, p_BPDSS = map(_at_least_float32, output)
        if "targets" in needed:
            targets_BPDSS = z_BNDSS[:, z_BNDSS.shape[1] - p_BPDSS.shape[1] :]
            predictions[view], local["targets", view] = location_rows(p_BPDSS, targets_BPDSS)
        if "all_predictions" in needed:
            local["all_predictions", view] = predictions[view]
        if "clips" in needed:
            clip_vectors[view] = clip_features(z_BNDSS)
            local["clips", view] = clip_vectors[view]
        if "instances" in needed:
            local["instances", view] = instance_features(z_BNDSS)

    batch_size, blocks = z_BNDSS.shape[:2]
    device = z_BNDSS.device
    if clip_vectors:
        if len(videos) != batch_size or min(Counter(videos).values()) < 2:
            raise ValueError("this loss needs the videos of all clips, and two clips or more of each")
        local["videos", _ALL_VIEWS] = sent(_hashed(videos), device)
    if recordings:
        local["recordings", _ALL_VIEWS] = sent(_hashed(recordings).repeat_interleave(blocks), device)
    for view, has_view in present.items():
        has_view_B = torch.as_tensor(has_view, dtype=torch.int64)
        local["present", view] = sent(has_view_B.repeat_interleave(blocks), device)
    for view in outputs:
        if view in measures:
            local["measures", view] = sent(measures[view].flatten(0, 1), device)

    gathered = _gathered(local)
    clips = ClipVectors({}, _NO_VIDEOS, {}, _NO_VIDEOS)
    if clip_vectors:
        videos_B = local["videos", _ALL_VIEWS]
        all_videos = gathered["videos"][_ALL_VIEWS]
        clips = ClipVectors(clip_vectors, videos_B, gathered["clips"], all_videos, queue, mining)
    return LossInputs(
        predictions=predictions,
        all_predictions=gathered["all_predictions"],
        targets=gathered["targets"],
        instances=gathered["instances"],
        measures=gathered["measures"],
        present=gathered["present"],
        recording_M=gathered["recordings"].get(_ALL_VIEWS),
        blocks=blocks,
        clips=clips,
    )


def _gathered(local: Mapping[tuple[str, str], Tensor]) -> defaultdict[str, dict[str, Tensor]]:
    """Return the rows of all processes by name and then by view. They travel in a single exchange."""
    gathered: defaultdict[str, dict[str, Tensor]] = defaultdict(dict)
    for (name, view), rows in gather_together(local).items():
        gathered[name][view] = rows
    return gathered


def _hashed(names: Sequence[str]) -> Tensor:
    """Return a number for each name, which is the same in any process and batch."""
    digests = [hashlib.sha256(name.encode(errors="surrogateescape")).digest()[:8] for name in names]
    return torch.tensor([int.from_bytes(digest, "little") >> 1 for digest in digests])


def _at_least_float32(x: Tensor) -> Tensor:
    return x.float() if x.dtype in (torch.float16, torch.bfloat16) else x
