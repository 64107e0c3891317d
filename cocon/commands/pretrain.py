r"""Pretrain encoders without labels. The same command resumes an interrupted run.

Stage 1 trains one view with L_cpc, stage 2 trains several views together, and teach distils pose or mask
into MobileNet.

Examples:
    cocon pretrain --manifest manifest.csv --shards shards --views rgb --stage stage1 --state state \
        --output-dir stage1 --log rgb.jsonl
    cocon pretrain --manifest manifest.csv --shards shards --views rgb flow --stage stage2 --init stage1 \
        --state state --output-dir cocon --log log.jsonl

Under ``torchrun`` every process takes its part of the batch. An epoch has floor(videos / global batch size)
batches. The logged values alike, consistency and agreement need batches of four clips or more. A view counts
as collapsed if it agrees with no other view, and either its consistency is near 0, as on blank frames, or its
alike is near 1 while none of its contrastive terms beats chance, as after a training with L_sync alone.
Epochs within the warm-up are not judged, since an untrained encoder of flow can look collapsed.
"""

import argparse
from dataclasses import replace
from pathlib import Path

from cocon.commands.arguments import EncodedViews, add_device, add_shards, warn_if_given
from cocon.config.load import parse_settings
from cocon.errors import ConfigError
from cocon.files import output_file, output_folder
from cocon.registry.pretrainings import PRESETS
from cocon.registry.views import MOBILENET, VIEWS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon pretrain``."""
    add = parser.add_argument
    add("--manifest", type=Path, required=True, help="table of videos")
    add_shards(parser)
    add("--split", default="1", help="the split whose training videos are used")
    add("--views", nargs="+", choices=EncodedViews(VIEWS), required=True)
    add("--stage", choices=("stage1", "stage2", "teach"), required=True)
    add("--preset", choices=PRESETS, help="terms of the loss; stage 1: cpc, stage 2: cocon")
    add("--init", type=Path, help="folder with the encoders that stage 2 starts from")
    add("--output-dir", type=output_folder, required=True, help="folder for the networks")
    add("--log", type=output_file, required=True, help="file for one JSON object per epoch")
    add("--state", type=output_folder, help="folder for unfinished runs; stage 1 and 2 need it")
    add("--resume", type=Path, help="resume from this checkpoint (.pt) of that folder instead of the newest")
    add("--settings", default="{}", help="JSON or a file: clip, network, pretraining")
    add("--seed", type=int, default=0)
    add_device(parser)
    parser.set_defaults(default_of=parser.get_default)


def run(args: argparse.Namespace) -> None:
    """Pretrain, and write encoders and log."""
    if args.stage == "teach":
        _teach(args)
        return
    if args.state is None:
        raise ConfigError(f"{args.stage} needs a folder for its unfinished runs", "give --state")
    from cocon.shards.staging import staged
    from cocon.training.devices import world
    from cocon.training.pretrain import PretrainJob, PretrainSettings, pretrain

    job = PretrainJob(
        manifest=args.manifest,
        shards=args.shards,
        shard_count=args.shard_count,
        split=args.split,
        views=args.views,
        stage=args.stage,
        preset=args.preset or ("cpc" if args.stage == "stage1" else "cocon"),
        init=args.init,
        output=args.output_dir,
        log=args.log,
        state=args.state,
        settings=parse_settings(args.settings, PretrainSettings),
        seed=args.seed,
        resume=args.resume,
    )
    job.check()
    disk = job.settings.pretraining.copy_shards_to
    with world(args.device, args.threads) as processes, staged(job.shards, job.views, disk) as shards:
        pretrain(replace(job, shards=shards), processes)


def _teach(args: argparse.Namespace) -> None:
    """Teach the student, and write its network and the log."""
    if args.views not in (["pose"], ["mask"]):
        raise ConfigError(
            f"distillation into {MOBILENET} needs one teacher view", "give --views pose, or --views mask"
        )
    warn_if_given(args, "--preset --init --state --resume --settings --device", "it is for stages 1 and 2")
    from cocon.datasets.manifest import read_manifest
    from cocon.shards import ShardSet
    from cocon.student.teaching import teach, write_student
    from cocon.training.devices import world

    videos = read_manifest(args.manifest)
    pictures = ShardSet.of_folder(args.shards / MOBILENET, args.shard_count)
    teacher = ShardSet.of_folder(args.shards / args.views[0], args.shard_count)
    with world("cpu", args.threads):
        network, rows = teach(videos, args.split, pictures, teacher, args.seed, args.threads or 1)
    write_student(args.output_dir, args.log, network, rows)
