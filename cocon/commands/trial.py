"""Take a step of the smoke test that comes before the long extraction of a public dataset.

Examples:
    cocon trial train --name stage1 --views rgb --shards 'shards/*/00000.h5' --output stage1.json
    cocon trial estimate stage1.json --target eval_hmdb51 --settings config.json --output trial.json
"""

import argparse
from pathlib import Path

from cocon.commands.arguments import add_device
from cocon.config.load import parse_settings
from cocon.config.schema import Config
from cocon.files import output_file, write_json
from cocon.machine.host import available_cores
from cocon.text.terminal import say

_TRAIN = """Take a few training steps, and measure their speed.

Examples:
    cocon trial train --name stage1 --views rgb --shards 'shards/*/00000.h5' --output stage1.json
    cocon trial train --name cocon --views rgb flow --shards 'shards/*/00000.h5' --output stage2.json
"""
_ESTIMATE = r"""Combine the measured speeds, and estimate the run on a cluster or on one machine.

Examples:
    cocon trial estimate stage1.json --target eval_hmdb51 --settings config.json --output trial.json
    cocon trial estimate stage1.json --target eval_hmdb51 --settings config.json --output trial.json \
        --cpus 8 --gpus 1
"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon trial``."""
    steps = parser.add_subparsers(dest="step", required=True, metavar="STEP")
    training = steps.add_parser(
        "train", help="take a few training steps, and measure their speed", description=_TRAIN
    )
    add = training.add_argument
    add("--name", required=True, help="stage1, a loss of stage 2, or a protocol that fine-tunes")
    add("--views", nargs="+", required=True, help="the views that are trained")
    add("--shards", nargs="+", required=True, help="shards with * for the view; the newest of each is read")
    add("--settings", default="{}", help="JSON or a file: clip, network, and pretraining or finetune")
    add("--output", type=output_file, required=True, help=".json with the machine and the speeds")
    add_device(training)

    add = steps.add_parser(
        "estimate", help="combine the measured speeds, and estimate the run", description=_ESTIMATE
    ).add_argument
    add("speeds", nargs="*", type=Path, help="the files in <results>/<dataset>/trial/<rule>/")
    add("--target", required=True, help="the target whose time is estimated, such as eval_hmdb51")
    add("--settings", required=True, help="JSON or a file: the configuration")
    add("--cpus", type=int, metavar="N", help="cores of the machine; default: jobs go to a cluster")
    add("--gpus", type=int, default=0, metavar="N", help="GPUs of the machine (default: none)")
    add("--output", type=output_file, required=True, help=".json with machines, speeds and hours")


def run(args: argparse.Namespace) -> None:
    """Run the chosen step."""
    if args.step == "train":
        _train(args)
    else:
        _estimate(args)


def _train(args: argparse.Namespace) -> None:
    import torch

    from cocon.machine.gpu.choice import describe_machine
    from cocon.planning.training_steps import StepSettings, measure_training, newest_shards
    from cocon.training.devices import world

    settings = parse_settings(args.settings, StepSettings)
    with world(args.device, args.threads) as processes, newest_shards(args.shards, args.views) as shards:
        machine = describe_machine("training" if processes.device.type == "cuda" else "")
        seconds = measure_training(args.name, shards, settings, processes)
        if processes.leads:
            is_one_process_on_cpu = processes.device.type == "cpu" and processes.size == 1
            threads = min(torch.get_num_threads(), available_cores()) if is_one_process_on_cpu else 0
            write_json(args.output, {"machine": machine, "seconds_per_clip": seconds, "threads": threads})


def _estimate(args: argparse.Namespace) -> None:
    from cocon.planning.trial import summarise, summary_lines

    config = parse_settings(args.settings, Config)
    summary = summarise(config, args.target, args.speeds, args.cpus, args.gpus)
    write_json(args.output, summary)
    say("\n".join(summary_lines(summary, args.output)))
