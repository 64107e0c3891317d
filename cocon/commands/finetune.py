r"""Fine-tune an encoder with labels, and test the classifier of the last epoch.

The same command resumes an interrupted run.

Examples:
    cocon finetune --manifest manifest.csv --shards shards --view rgb --split 1 \
        --checkpoint rgb.safetensors --state state --output tuned.json
    cocon finetune --manifest manifest.csv --shards shards --view rgb --split 1 \
        --classifier tuned.safetensors --output test.json

The run warns that a fine-tuning has not converged if its last training accuracy covers less than a third of
the way from a guess to 100 %. finetune_probe and linear_sgd are not judged in this way.
"""

import argparse
from dataclasses import replace
from pathlib import Path

from cocon.commands.arguments import EncodedViews, add_device, add_shards
from cocon.config.load import parse_settings
from cocon.config.schema import Finetune
from cocon.datasets.manifest import TEST, VALIDATION
from cocon.errors import ConfigError
from cocon.files import output_file, output_folder
from cocon.registry.protocols import FRAMES, PROTOCOLS, described, protocols_on
from cocon.registry.views import VIEWS


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    add = parser.add_argument
    add("--manifest", type=Path, required=True, help="table of videos")
    add_shards(parser)
    add("--view", required=True, choices=EncodedViews(VIEWS))
    network = parser.add_mutually_exclusive_group(required=True)
    network.add_argument("--checkpoint", type=Path, help="the encoder, <view>.safetensors")
    network.add_argument("--classifier", type=Path, help="a fine-tuned classifier, which is only tested")
    add("--split", required=True, help="name of the split, for instance 1")
    add(
        "--output",
        type=output_file,
        required=True,
        help=".json of metrics; the other files are written next to it",
    )
    add("--state", type=output_folder, help="folder for unfinished runs; needed with --checkpoint")
    add("--no-test", action="store_true", help="write only the classifier and the log")
    about = "the table's test videos are validation videos, and give the validation curve"
    add("--validation", action="store_true", help=about)
    add("--protocol", default="finetune", choices=protocols_on(FRAMES), help=described(FRAMES))
    add("--name", default="", help="name of the row in the table; default: the protocol")
    add("--settings", default="{}", help="JSON or a file: <the protocol>, clip")
    add("--seed", type=int, default=0)
    add_device(parser)


def run(args: argparse.Namespace) -> None:
    """Train, test, or both."""
    if args.checkpoint and args.state is None:
        raise ConfigError("a fine-tuning needs a folder for its unfinished run", "give --state")
    if args.classifier and args.no_test:
        raise ConfigError("--classifier trains nothing, and --no-test tests nothing", "leave one of them out")
    if args.classifier:
        _test(args)
    else:
        _train(args)


def _train(args: argparse.Namespace) -> None:
    from cocon.evaluation.finetune import FinetuneJob, train_classifier
    from cocon.evaluation.settings import FinetuneSettings
    from cocon.shards.staging import staged
    from cocon.training.devices import world

    job = FinetuneJob(
        manifest=args.manifest,
        shards=args.shards,
        shard_count=args.shard_count,
        view=args.view,
        checkpoint=args.checkpoint,
        split=args.split,
        output=args.output,
        state=args.state,
        settings=parse_settings(args.settings, FinetuneSettings),
        seed=args.seed,
        protocol=args.protocol,
        name=args.name,
        validation_role=TEST if args.validation else VALIDATION,
    )
    finetune = train_classifier if args.no_test else PROTOCOLS[args.protocol].load()
    disk = job.section.copy_shards_to
    with world(args.device, args.threads) as process, staged(job.shards, [job.view], disk) as shards:
        finetune(replace(job, shards=shards), process.device)


def _test(args: argparse.Namespace) -> None:
    from cocon.evaluation.finetuned import evaluate_classifier
    from cocon.evaluation.settings import FinetuneSettings
    from cocon.training.devices import world

    settings = parse_settings(args.settings, FinetuneSettings).of(args.protocol)
    assert isinstance(settings, Finetune), args.protocol
    with world(args.device, args.threads) as process:
        evaluate_classifier(
            args.classifier,
            manifest=args.manifest,
            shards=args.shards,
            shard_count=args.shard_count,
            view=args.view,
            split=args.split,
            settings=settings,
            output=args.output,
            device=process.device,
        )
