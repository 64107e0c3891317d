"""Become one process of a SLURM step, with the environment variables that torchrun would set.

`cocon launch` starts it on every node.

Examples:
    srun cocon rank -- python train.py
    srun cocon rank --gpus 2 -- python train.py
"""

import argparse
import os

from cocon.errors import CoConError
from cocon.machine.gpu.lease import enter_step
from cocon.machine.process_group import become
from cocon.machine.slurm import port_of_step

#: SLURM's variable for each of torch.distributed's
_NAMES = {"RANK": "SLURM_PROCID", "LOCAL_RANK": "SLURM_LOCALID", "WORLD_SIZE": "SLURM_STEP_NUM_TASKS"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon rank``."""
    add = parser.add_argument
    add("--gpus", type=int, default=0, metavar="N", help="GPUs that the job must have on this node")
    add("command_line", nargs="+", metavar="COMMAND", help="the command to run, after --")


def run(args: argparse.Namespace) -> None:
    """Replace this process by the command."""
    for torch_name, slurm_name in _NAMES.items():
        if slurm_name not in os.environ:
            raise CoConError(f"{slurm_name} is not set", "'cocon launch' starts this command, with srun")
        os.environ[torch_name] = os.environ[slurm_name]
    os.environ["MASTER_PORT"] = str(port_of_step())
    enter_step(args.gpus)
    become(args.command_line)
