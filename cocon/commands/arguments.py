"""Arguments that several commands share."""

from __future__ import annotations

import argparse
import logging
import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.errors import ConfigError
from cocon.files import VIDEO_SUFFIXES, output_file
from cocon.files.checked import parse_object
from cocon.registry.published_models import PINNED
from cocon.registry.views import VIEWS, view_named
from cocon.text.repeated_options import AppendByKey

if TYPE_CHECKING:
    from cocon.config.schema import Config
    from cocon.config.schema.training import Workers
    from cocon.datasets.manifest import Video
    from cocon.evaluation.gate import Gate

log = logging.getLogger(__name__)

CONFIG = Path("config.yaml")
_SHARDS = "folder with one folder of shards per view"


def add_shards(parser: argparse._ActionsContainer, *, required: bool = True, help: str = _SHARDS) -> None:
    """Declare ``--shards`` and ``--shard-count``."""
    parser.add_argument("--shards", type=Path, required=required, help=help)
    about = "shards to read per view (default: all)"
    parser.add_argument("--shard-count", type=positive_number, metavar="N", help=about)


def add_device(parser: argparse.ArgumentParser, *, threads: str = "CPU threads") -> None:
    """Declare ``--device`` and ``--threads``; ``threads`` is the help text of the latter."""
    about = "where networks run (auto: a GPU if possible)"
    parser.add_argument("--device", choices=("auto", "cpu", "cuda"), default="auto", help=about)
    parser.add_argument("--threads", type=int, metavar="N", help=threads)


def add_batch_size(parser: argparse.ArgumentParser) -> None:
    """Declare ``--batch-size``, for commands that run networks without training them."""
    parser.add_argument(
        "--batch-size", type=int, default=16, metavar="N", help="windows that our encoders take at once"
    )


def add_workers(parser: argparse._ActionsContainer) -> None:
    """Declare ``--workers``. With 0 this process decodes; auto is 0 on a CPU, and on a GPU threads - 1."""
    about = "processes that decode (default: auto)"
    parser.add_argument("--workers", type=_workers, default="auto", metavar="N", help=about)


def add_interpreters(parser: argparse.ArgumentParser) -> None:
    """Declare ``--interpreter``, and prepare the parser for :func:`warn_if_given`."""
    about = "a backend's own Python; repeatable"
    parser.add_argument(
        "--interpreter", nargs=2, action=AppendByKey, default=[], metavar=("BACKEND", "PYTHON"), help=about
    )
    parser.set_defaults(default_of=parser.get_default)


def warn_if_given(args: argparse.Namespace, options: str, reason: str) -> None:
    """Warn of options that were given although nothing will read them.

    Args:
        args: the parsed arguments, with the parser's ``get_default`` as ``default_of``.
        options: the options to check, separated by spaces.
        reason: why they are ignored, as a clause.
    """
    for option in options.split():
        name = option.removeprefix("--").replace("-", "_")
        if getattr(args, name) != args.default_of(name):
            log.warning("%s is ignored: %s", option, reason)


def add_dataset(parser: argparse.ArgumentParser) -> None:
    """Declare the name of a data set, ``--config`` and ``--configfile``."""
    parser.add_argument("dataset", metavar="NAME", help="a dataset in the configuration")
    parser.add_argument("--config", type=Path, default=CONFIG, metavar="FILE", help="default: %(default)s")
    parser.add_argument(
        "--configfile",
        type=Path,
        nargs="+",
        action="extend",
        default=[],
        metavar="FILE",
        help="files that override it, as in Snakemake; later ones override earlier ones",
    )


def configuration(args: argparse.Namespace) -> Config:
    """Return the configuration that ``--config`` and ``--configfile`` give together.

    Raises:
        ConfigError: when they cannot be used, or lack the data set.
    """
    from cocon.config.load import first_file, load_config

    config = load_config(
        first_file() if args.config == CONFIG else args.config, *args.configfile, lenient=True
    )
    config.check(f"datasets.{args.dataset}")
    if args.dataset not in config.datasets:
        known = ", ".join(sorted(config.datasets))
        raise ConfigError(f"there is no dataset '{args.dataset}'", f"there are: {known}")
    return config


def add_views_of_split(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of commands that compare a split's test videos in several views."""
    add = parser.add_argument
    add("--manifest", required=True, type=Path, help="table of the videos")
    add("--features", required=True, nargs="+", metavar="VIEW=FILE", help="features of the same encoders")
    add("--split", required=True, help="split whose test videos are compared")
    add_left_out(parser)
    add("--seed", type=int, default=0, help="seed of the encoders, for the record")
    add("--output", required=True, type=output_file, help=".json")


def add_left_out(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments that :func:`gate_of` reads."""
    about = 'by split, the rows of the manifest that the training has seen, as {"1": "1-12,15"}'
    parser.add_argument("--leave-out", type=parse_object, default={}, metavar="JSON", help=about)
    about = "what `cocon audit` wrote: its copies of training videos do not count"
    parser.add_argument("--audit", type=Path, help=about)


def gate_of(args: argparse.Namespace, manifest: Sequence[Video], *, keeps_copies: bool = False) -> Gate:
    """Return the gate that keeps the clips of ``--leave-out`` and copies of ``--audit`` out of figures."""
    from cocon.evaluation.audit import read_audit  # most commands need nothing of what these load
    from cocon.evaluation.gate import Gate

    gate = Gate.of_rows({split: str(rows) for split, rows in args.leave_out.items()}, manifest)
    return gate.with_clips(read_audit(args.audit).copies) if args.audit and not keeps_copies else gate


def add_table_files(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of commands that collect metrics in a table."""
    add = parser.add_argument
    add("--manifest", type=Path, help="table of the videos: intervals respect its groups")
    add_left_out(parser)
    about = "by split that stays whole, its test videos seen in pretraining and all of them, as {2: [30, 60]}"
    add("--seen", default="{}", help=about)
    about = "the encoders among the rows that `cocon import` wrote, whose origin is noted"
    add("--imported", nargs="+", type=Path, default=[], metavar="FILE", help=about)
    add("--output", type=output_file, help="the .json to write (not with --show)")
    add("--csv", type=output_file, help="the .csv to write (not with --show)")


def model_names(text: str) -> list[str]:
    """Parse the value of ``--published-models``: names that are separated by commas, or "none"."""
    names = [name.strip() for name in text.split(",")]
    if not all(names) or ("none" in names and len(names) > 1):
        raise argparse.ArgumentTypeError("give none, or names that are separated by commas")
    return [] if names == ["none"] else names


def view_names(text: str) -> list[str]:
    """Parse the value of ``--model-views``: names that are separated by commas, or "all"."""
    names = list(dict.fromkeys(name.strip() for name in text.split(",")))
    if not all(names) or ("all" in names and len(names) > 1):
        raise argparse.ArgumentTypeError("give all, or names that are separated by commas")
    return [] if names == ["all"] else names


def with_joined_model_names(arguments: Sequence[str]) -> list[str]:
    """Return the command line with ``--published-models a b`` turned into ``--published-models a,b``.

    The same holds for ``--model-views``. argparse would also take the videos or targets that follow such an
    option for its values.
    """
    joined: list[str] = []
    for word in arguments:
        is_model = joined[-2:-1] == ["--published-models"] and _names_model(word)
        is_view = (
            joined[-2:-1] == ["--model-views"] and word in (*VIEWS, *PINNED) and not os.path.exists(word)
        )
        if is_model or is_view:
            joined[-1] = f"{joined[-1].rstrip(',')},{word}"
        else:
            joined.append(word)
    return joined


def _names_model(word: str) -> bool:
    """Return whether a word looks like a pretrained model, and not like a video or a target."""
    if os.path.exists(word):
        return Path(word, "config.json").is_file()
    owner = word.partition("/")[0]
    suffix = Path(word).suffix.lower()
    on_hub = re.fullmatch(r"\w[\w.-]*/[\w.-]+(@\S+)?", word) and suffix not in VIDEO_SUFFIXES
    return word in PINNED or bool(on_hub and owner != "results" and not os.path.exists(owner))


def positive_number(text: str) -> int:
    """Parse a whole number of at least 1."""
    number = int(text)
    if number < 1:
        raise ValueError(text)
    return number


def _workers(text: str) -> Workers:
    if text != "auto" and int(text) < 0:
        raise ValueError(text)
    return "auto" if text == "auto" else int(text)


# argparse names the type in its message about a wrong value.
positive_number.__name__ = "positive number"
_workers.__name__ = "number, or auto"


class EncodedViews(tuple[str, ...]):
    """The choices of ``--views``: these, and any observed view with an encoder, as side.video."""

    def __contains__(self, name: object) -> bool:
        return view_named(str(name)).channels > 0


def parse_inputs(pairs: list[str], option: str = "--inputs") -> dict[str, Path]:
    """Parse the values of an option, such as ``["rgb=a.npz"]``, into the files by view.

    Raises:
        ConfigError: A pair has no ``=``, or a view is given twice.
    """
    inputs: dict[str, Path] = {}
    for pair in pairs:
        view, equals, path = pair.partition("=")
        if not (view and equals and path):
            raise ConfigError(f"{option}: '{pair}' is not of the form VIEW=FILE", "for instance rgb=rgb.npz")
        if view in inputs:
            raise ConfigError(f"{option}: the view {view} is given twice", "keep one of the two")
        inputs[view] = Path(path)
    return inputs
