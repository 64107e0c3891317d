"""Estimate the hours, bytes and jobs of an evaluation, whose videos need not exist yet.

Each stage is measured for a few seconds on this machine, unless a run's smoke test has measured it with
the same settings.

Examples:
    cocon plan hmdb51 --cpus 8 --gpus 1
    cocon plan kinetics400 --cpus 64 --gpus 8 --gpu-tflops 40
"""

import argparse
import json

from cocon.commands.arguments import add_dataset, configuration
from cocon.errors import ConfigError
from cocon.machine.host import available_cores
from cocon.text.terminal import say


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of ``cocon plan``."""
    add_dataset(parser)
    add = parser.add_argument
    add("--cpus", type=int, required=True, metavar="N", help="cores of all machines")
    add("--gpus", type=int, default=0, metavar="N", help="GPUs of all machines (default: none)")
    add(
        "--gpu-tflops",
        type=float,
        default=10.0,
        metavar="X",
        help="10^12 operations per second that one GPU sustains, if this machine has none to measure "
        "on (default: %(default)s)",
    )
    add("--json", action="store_true", help="print JSON instead of tables")


def run(args: argparse.Namespace) -> None:
    """Measure, sum up and print."""
    from cocon.datasets.registry import listing_of
    from cocon.planning.amount import roles_of
    from cocon.planning.document import document_of, tables
    from cocon.planning.extraction import add_observed_views, measure_extraction
    from cocon.planning.stages import plan_class
    from cocon.planning.training_steps import measure_steps
    from cocon.planning.trial import add_stored_speeds
    from cocon.training.devices import world
    from cocon.workflow.backend_choice import choose_backends

    if args.cpus < 1 or args.gpus < 0 or args.gpu_tflops <= 0:
        raise ConfigError("--cpus must be at least 1, --gpus at least 0, and --gpu-tflops positive")
    config = configuration(args)
    section = config.datasets[args.dataset]
    choose_backends(config, has_gpu=args.gpus > 0 and config.device != "cpu")
    config = config.model_copy(update={"views": config.views_of(args.dataset)})
    roles, videos = roles_of(args.dataset, section)
    measured = measure_extraction(config, args.dataset, videos)
    if section.observed and videos:
        add_observed_views(measured, config, args.dataset, listing_of(section))
    threads = min(config.jobs.pretrain_stage1.threads_with(0), args.cpus, available_cores())
    on_cpu = not args.gpus or config.device == "cpu"
    with world("cpu" if on_cpu else "auto", threads) as process:
        recipe = config.recipe_of(args.dataset)
        is_timed = on_cpu or process.device.type == "cuda"
        views = config.encoded_views_of(args.dataset, in_training=True)
        measure_steps(measured, recipe, views, process.device, is_timed=is_timed)
    add_stored_speeds(measured, config, args.dataset, args.gpus)
    plan = plan_class(section)(config, args.dataset, roles, args.gpus, measured, args.gpu_tflops)
    document = document_of(plan, args.cpus)
    say(json.dumps(document, indent=2) if args.json else tables(document))
