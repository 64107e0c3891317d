"""Run a command with GPUs that no other job of this machine uses.

It waits for cards with room among those of CUDA_VISIBLE_DEVICES, and frees them when the command ends. In
a SLURM job without GPUs, no device is visible.

Examples:
    cocon lease -- cocon predict new/ --model results/videos/model
    cocon lease --gpus 2 --gpu-mb 8000 -- python train.py
"""

import argparse

from cocon.errors import ConfigError
from cocon.machine.forked_usage import folder_of_server
from cocon.machine.gpu.lease import SHARES
from cocon.machine.process_group import run_on_gpus


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon lease``."""
    parser.add_argument(
        "--gpus", type=int, default=1, metavar="N", help="number of GPUs (default %(default)s)"
    )
    add_lease(parser)


def add_lease(parser: argparse.ArgumentParser) -> None:
    """Declare what a command needs of each GPU, and the command."""
    add = parser.add_argument
    add("--gpu-mb", type=int, default=1000, metavar="MB", help="wait for so much free memory (default 1000)")
    add(
        "--jobs-per-gpu", type=int, choices=SHARES, default=1, help="share the GPU with such jobs (default 1)"
    )
    add("command_line", nargs="+", metavar="COMMAND", help="the command to run, after --")


def run(args: argparse.Namespace) -> None:
    """Run the command, and exit with its status."""
    if args.gpus < 0:
        raise ConfigError("--gpus must be at least 0")
    run_on_gpus(_forked_if_possible(args.command_line), args.gpus, args.jobs_per_gpu, args.gpu_mb)


def _forked_if_possible(command: list[str]) -> list[str]:
    """Give an extraction in our own Python to the workflow's fork server, if there is one."""
    if command[:3] == ["python", "-m", "view_extractors"] and (folder := folder_of_server()):
        return [str(folder / "view-extractors"), *command[3:]]
    return command
