"""Run a distributed training, as one or more processes with a leased GPU each.

In a SLURM job, the processes form a job step, and a training that has saved its state at a signal is
requeued.

Examples:
    cocon launch --processes 4 --gpus 4 -- python train.py
    cocon launch --nodes 2 --processes 2 --gpus 4 -- python train.py
"""

import argparse
import os
import shutil
import signal

from cocon.commands.lease import add_lease
from cocon.errors import ConfigError
from cocon.machine import slurm
from cocon.machine.process_group import run_on_gpus

#: Snakemake sets them all to the threads of the whole job, and torch prefers MKL's to OpenMP's.
_THREAD_VARIABLES = (
    "OMP_NUM_THREADS",
    "MKL_NUM_THREADS",
    "OPENBLAS_NUM_THREADS",
    "GOTO_NUM_THREADS",
    "VECLIB_MAXIMUM_THREADS",
    "NUMEXPR_NUM_THREADS",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon launch``."""
    add = parser.add_argument
    add("--nodes", type=int, default=1, metavar="N", help="number of nodes (default %(default)s)")
    add("--processes", type=int, default=1, metavar="N", help="processes per node (default %(default)s)")
    add("--threads", type=int, default=1, metavar="N", help="threads per node, shared by its processes")
    add("--gpus", type=int, default=0, metavar="N", help="GPUs in total: 0, or one per process")
    add_lease(parser)


def run(args: argparse.Namespace) -> None:
    """Run the command and exit with its status.

    Every process receives the signals itself, a run has all the remaining time to save its state, and its
    exit code 75 is passed on.
    """
    for name in ("nodes", "processes", "threads"):
        if getattr(args, name) < 1:
            raise ConfigError(f"--{name} must be at least 1")
    count = args.nodes * args.processes
    if args.gpus not in (0, count):
        raise ConfigError(
            f"{count} processes need {count} GPUs, but --gpus is {args.gpus}",
            "raise `resources: gpu` in the profile, or lower jobs.<stage>.gpus in your settings",
        )
    # srun has its signals from SLURM, and time to pass them on; an exception here would kill it at once.
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    threads = max(1, args.threads // args.processes)
    os.environ.update(dict.fromkeys(_THREAD_VARIABLES, str(threads)), LOCAL_WORLD_SIZE=str(args.processes))
    job = os.environ.get("SLURM_JOB_ID")
    # A container has the job's variables, but no srun. On one node, it needs none.
    if job is not None and (args.nodes > 1 or shutil.which("srun")):
        gpus = args.gpus // args.nodes
        step = slurm.step(job, args.nodes, args.processes, threads, gpus, args.command_line)
        raise SystemExit(slurm.run_step(job, step))
    if args.nodes > 1:
        raise ConfigError(
            f"{args.nodes} nodes are requested, but this is not a SLURM job",
            "use `cocon run --workflow-profile profiles/slurm`, or set nodes: 1 under jobs in your settings",
        )
    run_on_gpus(args.command_line, args.gpus, args.jobs_per_gpu, args.gpu_mb, args.processes)
