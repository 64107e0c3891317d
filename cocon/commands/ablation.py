"""``cocon ablation``: compare several pretrainings over several seeds and splits.

A path may be a pattern of several files: ``evaluation/{cpc,cocon}/rgb/linear_split1.json``.
"""

import argparse
import os
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from pydantic import Field

from cocon.commands.arguments import add_table_files, gate_of
from cocon.commands.summary import Seen
from cocon.config.load import parse_settings
from cocon.config.schema import Section
from cocon.datasets.manifest import read_manifest
from cocon.errors import ConfigError
from cocon.evaluation.ablation import (
    format_ablation,
    gather,
    read_ablation,
    warnings_of_groups,
    write_ablation,
)
from cocon.evaluation.sweep import VariantFiles, gather_sweep
from cocon.evaluation.training_notes import notes_of_training
from cocon.files.checked import parse_object
from cocon.text.brace_paths import expanded
from cocon.text.terminal import say
from cocon.training.provenance import provenance


class _Variant(Section):
    """The label of one variant of a sweep, and the patterns of its files."""

    label: str = Field(description="the swept keys and their values, as the table shows them")
    metrics: tuple[str, ...] = Field(min_length=1, description="patterns of the files of metrics")
    relations: tuple[str, ...] = Field((), description="patterns of the files of relations")
    neighbours: tuple[str, ...] = Field((), description="patterns of the files of neighbours")


class _Sweep(Section):
    """The value of ``--sweep``."""

    variants: tuple[_Variant, ...] = Field(min_length=1, description="the others are compared with the first")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument(
        "--metrics", nargs="+", metavar="JSON", help="metrics files, with their scores next to them"
    )
    source.add_argument(
        "--sweep", help='JSON or a file: {"variants": [...]}, each with label, metrics, relations, neighbours'
    )
    source.add_argument("--show", type=Path, metavar="ABLATION", help="print the tables of an ablation")
    parser.add_argument(
        "--relations", nargs="*", default=[], metavar="JSON", help="output of `cocon relations`"
    )
    parser.add_argument(
        "--neighbours", nargs="*", default=[], metavar="JSON", help="output of `cocon neighbours`"
    )
    parser.add_argument(
        "--sizes", nargs="*", default=[], metavar="JSON", help="output of `cocon sizes`, by split"
    )
    parser.add_argument(
        "--logs", nargs="*", default=[], metavar="JSONL", help="training logs, whose warnings are repeated"
    )
    parser.add_argument(
        "--settings",
        type=parse_object,
        default={},
        metavar="JSON",
        help="the settings to record in the table",
    )
    add_table_files(parser)


def run(args: argparse.Namespace) -> None:
    """Print the tables; with ``--metrics`` write them first."""
    if args.show:
        say(format_ablation(read_ablation(args.show)))
        return
    if args.output is None or args.csv is None:
        option = "--sweep" if args.sweep else "--metrics"
        raise ConfigError(f"{option} needs output files", "give --output and --csv")
    videos = read_manifest(args.manifest) if args.manifest else []
    groups = {video.id: video.group for video in videos}
    gate = gate_of(args, videos)
    seen = parse_settings(args.seen, Seen).root
    sizes = _files(args.sizes)
    if args.metrics:
        ablation = gather(
            _files(args.metrics), _files(args.relations), _files(args.neighbours), sizes, groups, seen, gate
        )
    else:
        variants = [
            VariantFiles(
                variant.label, _files(variant.metrics), _files(variant.relations), _files(variant.neighbours)
            )
            for variant in parse_settings(args.sweep, _Sweep).variants
        ]
        ablation = gather_sweep(variants, sizes, groups, seen, gate)
    warnings = [*warnings_of_groups(ablation.cells), *_warnings(_files(args.logs), args.output.parent)]
    ablation = replace(ablation, warnings=warnings, settings=args.settings, versions=provenance())
    write_ablation(ablation, args.output, args.csv)
    say(format_ablation(ablation))


def _warnings(logs: Iterable[Path], results: Path) -> list[str]:
    """Return the warnings of trainings, each named by its place among the results: ``seed1/pretrain/cpc``."""
    warnings = []
    for log in logs:
        view = log.name.removesuffix("log.jsonl").rstrip(".")  # stage 1 has a log per view
        name = Path(os.path.relpath(log.parent, results), view).as_posix()
        warnings += notes_of_training(log, name)
    return list(dict.fromkeys(warnings))


def _files(patterns: Iterable[str]) -> list[Path]:
    return [Path(path) for path in expanded(patterns)]
