"""Distillation: the student's keypoint head learns the heatmaps of a teacher, without any label.

It learns from a sample of the training frames, so neither time nor memory grows with the number of clips.
That takes about a minute of one core, so it leaves the GPU to the pretraining.

Axes: N frames, C channels, K heatmaps, H x W cells.
"""

import json
import logging
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch
from torch.nn import functional

from cocon.data.training_videos import select_videos
from cocon.datasets.manifest import Video
from cocon.datasets.splits import sorted_by_hash
from cocon.files import atomic_path, write_text
from cocon.shards import ShardSet
from cocon.student.network import Head, Student
from cocon.student.runtime import FILE, Network
from cocon.student.targets import heatmaps_of
from cocon.training.log import Row

log = logging.getLogger(__name__)

#: The sample has at most this many frames, whose maps take 100 kB each.
MOST_FRAMES = 4000
#: Neighbouring frames are much alike, so a video gives at most this many.
_MOST_OF_VIDEO = 12
STEPS = 400
_BATCH_SIZE = 32
_LEARNING_RATE = 0.01
_WEIGHT_DECAY = 0.1
#: The log has a row for each so many steps.
_STEPS_OF_ROW = 50


class TrainingSet(NamedTuple):
    """MobileNet's two maps of N frames and the teacher's heatmaps of them, as float16."""

    middle_NCHW: torch.Tensor
    last_NCHW: torch.Tensor
    heatmaps_NKHW: torch.Tensor


def teach(
    videos: Sequence[Video], split: str, pictures: ShardSet, teacher: ShardSet, seed: int, threads: int = 1
) -> tuple[bytes, list[Row]]:
    """Train the head on the training videos of a split, and read no label.

    Args:
        videos: the manifest.
        split: the name of the split, or ``common`` or ``all``; its test videos are never read.
        pictures: the shards of ``mobilenet``.
        teacher: the shards of ``pose`` or of ``mask``.
        seed: decides the sample, the initial weights and the batches.
        threads: the number of threads that run MobileNet.

    Returns:
        The whole network in ONNX format, and the rows of a log: the step, the epoch and the mean loss.

    Raises:
        CoConError: no training video has frames in both views, or MobileNet's weights are out of reach.
    """
    shards = {pictures.view: pictures, teacher.view: teacher}
    training_ids = select_videos(videos, split, shards, validation_fraction=0, seed=seed).train
    sample = sample_frames({video: pictures.videos[video].frames for video in training_ids}, seed)
    examples = _training_set(sample, pictures, teacher, Network(threads=threads))
    log.info("distilling %s on %d frames of %d videos", teacher.view, len(examples.last_NCHW), len(sample))
    torch.manual_seed(seed)
    head = Head(examples.heatmaps_NKHW.shape[1])
    losses = _train(head, examples)
    return Student(head).as_onnx(), _rows(losses, len(examples.last_NCHW))


def write_student(folder: Path, log_file: Path, network: bytes, rows: Sequence[Row]) -> None:
    """Write the results of :func:`teach`: the network into a folder, and then a line of JSON per row."""
    with atomic_path(folder / FILE) as temporary:
        temporary.write_bytes(network)
    write_text(log_file, "".join(json.dumps(row) + "\n" for row in rows))


def sample_frames(frame_counts: dict[str, int], seed: int) -> dict[str, np.ndarray]:
    """Choose evenly spaced frames of as many videos as possible, given the number of frames of each id."""
    ids = sorted_by_hash(frame_counts, str(seed))[:MOST_FRAMES]
    per_video = min(MOST_FRAMES // len(ids), _MOST_OF_VIDEO)
    sample = {}
    for video in ids:
        count = min(per_video, frame_counts[video])
        sample[video] = ((np.arange(count) + 0.5) * frame_counts[video] / count).astype(int)
    return sample


def _training_set(
    sample: dict[str, np.ndarray], pictures: ShardSet, teacher: ShardSet, network: Network
) -> TrainingSet:
    """Run the backbone on the sampled frames, and draw the teacher's heatmaps at its resolution."""
    total = sum(map(len, sample.values()))
    fields: list[torch.Tensor] = []
    first = 0
    for video, frames_T in sample.items():
        maps = network(pictures.read(video, frames_T))
        teacher_frames_T = frames_T.clip(None, teacher.videos[video].frames - 1)  # given masks may be fewer
        heatmaps_TKHW = torch.from_numpy(heatmaps_of(teacher, video, teacher_frames_T))
        heatmaps_TKHW = functional.adaptive_avg_pool2d(heatmaps_TKHW, maps.middle.shape[-1])
        values = [torch.from_numpy(maps.middle), torch.from_numpy(maps.last), heatmaps_TKHW]
        if not fields:
            fields = [torch.empty(total, *value.shape[1:], dtype=torch.float16) for value in values]
        for field, value in zip(fields, values, strict=True):
            field[first : first + len(value)] = value
        first += len(frames_T)
    return TrainingSet(*fields)


def _train(head: Head, examples: TrainingSet) -> list[float]:
    """Minimise the cross-entropy of the heatmaps' cells, and return the loss of each step."""
    optimiser = torch.optim.AdamW(head.parameters(), _LEARNING_RATE, weight_decay=_WEIGHT_DECAY)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, _LEARNING_RATE, total_steps=STEPS)
    losses = []
    for _ in range(STEPS):
        rows_N = torch.randint(len(examples.last_NCHW), (_BATCH_SIZE,))
        batch = TrainingSet(*(field[rows_N].float() for field in examples))
        logits_NKHW = head(batch.middle_NCHW, batch.last_NCHW)
        loss = functional.binary_cross_entropy_with_logits(logits_NKHW, batch.heatmaps_NKHW)
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
        schedule.step()
        losses.append(loss.item())
    return losses


def _rows(losses: Sequence[float], frames: int) -> list[Row]:
    """Summarise the losses of all steps. An epoch is as many frames as the sample has."""
    rows = []
    for first in range(0, len(losses), _STEPS_OF_ROW):
        losses_of_row = losses[first : first + _STEPS_OF_ROW]
        step = first + len(losses_of_row)
        rows.append(
            {"step": step, "epoch": step * _BATCH_SIZE / frames, "loss": float(np.mean(losses_of_row))}
        )
    return rows
