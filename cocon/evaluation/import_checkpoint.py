"""Turns the checkpoint of another code base into an encoder file, which every protocol reads."""

import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import torch
from torch import Tensor
from torch.optim.swa_utils import update_bn

from cocon.config.schema import Clip, Section
from cocon.config.schema.checkpoints import Checkpoint
from cocon.data.augmentation import to_network_input
from cocon.data.reader import read_windows
from cocon.data.signal_clips import open_view
from cocon.data.windows import eval_windows
from cocon.datasets.manifest import TEST, TRAIN, read_manifest, videos_of
from cocon.features.clips.selection import videos_to_encode
from cocon.files import sha256_of
from cocon.models.foreign import ForeignEncoder
from cocon.registry.views import PHOTOGRAPH
from cocon.shards import ShardSet
from cocon.text.words import counted
from cocon.training.foreign_checkpoints import load_foreign
from cocon.training.network_file import save_encoder
from cocon.training.seeds import derived_seed

#: The statistics of batch norm are estimated from this many blocks, in batches of this size.
_BLOCKS = 512
_BATCH = 32


class ImportSettings(Section):
    """Settings of ``cocon import``."""

    checkpoint: Checkpoint
    clip: Clip = Clip()


@dataclass(frozen=True)
class ImportJob:
    """One import.

    Attributes:
        name: the name of its row in tables.
        view: the view that the checkpoint reads.
        settings: the checkpoint, and the clips that it is evaluated on.
        manifest: the table of videos. It and the next three are read only to estimate statistics.
        split: the split whose training videos give the statistics.
        shards: the folder with the shards of all views.
        shard_count: the number of shards per view; None: all files.
        seed: of the parts that the checkpoint lacks, and of the choice of blocks.
    """

    name: str
    view: str
    settings: ImportSettings
    manifest: Path
    split: str
    shards: Path
    shard_count: int | None
    seed: int


def import_checkpoint(job: ImportJob, output: Path, device: torch.device) -> None:
    """Write the encoder file, with the ``note`` that a table must show beside its figures.

    Raises:
        CheckpointError: see :func:`~cocon.training.foreign_checkpoints.load_foreign`.
        DatasetError: statistics are needed, and there is no training video.
    """
    checkpoint = job.settings.checkpoint
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(derived_seed(job.seed, "initialise", job.view))
        foreign = load_foreign(checkpoint, job.view)
    encoder = foreign.network.encoder
    assert isinstance(encoder, ForeignEncoder)
    conventions = encoder.conventions
    clip = conventions.fitted(job.settings.clip)
    notes = [
        f"For {job.view} it has the {foreign.network.settings.title} of {foreign.source}, which reads "
        f"{conventions.frames_per_block} frames of {conventions.size} px."
    ]
    if foreign.had_classifier:
        notes.append("It had a classifier, so it was probably trained with labels.")
    if job.view != PHOTOGRAPH:
        notes.append(f"It was trained on another program's {job.view}, which may lower its figures.")
    if not foreign.has_statistics:
        shards = open_view(job.shards, job.view, job.shard_count)
        ids = _videos_for_statistics(job, shards)
        update_bn(_batches(shards, ids, clip, job.seed), encoder.to(device), device)
        notes.append(
            "The file has no statistics of batch norm; they were estimated without labels, on "
            f"{counted(len(ids), 'training video')} of split {job.split}."
        )
    extra = {"note": " ".join(notes), "sha256": sha256_of(checkpoint.file), "seed": job.seed}
    save_encoder(output, foreign.network, job.view, clip, job.name, **extra)


def _videos_for_statistics(job: ImportJob, shards: ShardSet) -> list[str]:
    """Return some training videos in random order. Where there are any, only those that no split tests."""
    training = videos_of(read_manifest(job.manifest), job.split, TRAIN)
    never_tested = [video for video in training if TEST not in video.splits.values()]
    ids = videos_to_encode(shards, sorted(video.id for video in never_tested or training))
    return random.Random(job.seed).sample(ids, min(len(ids), _BLOCKS))


def _batches(shards: ShardSet, ids: Sequence[str], clip: Clip, seed: int) -> Iterator[Tensor]:
    """Yield batches (F, C, K, H, W) with one random block of each video, so that they are varied."""
    generator = random.Random(seed)
    count = -(-len(ids) // _BATCH)
    for batch in range(count):
        blocks = []
        for video in ids[batch::count]:
            window = generator.randrange(len(eval_windows(shards.videos[video].frames, clip)))
            frames = read_windows(shards, video, clip, shards.view, part=slice(window, window + 1))
            x_BNCKHW = to_network_input(torch.from_numpy(frames), shards.view, clip)
            blocks.append(x_BNCKHW[0, generator.randrange(clip.blocks)].clone())
        yield torch.stack(blocks)
