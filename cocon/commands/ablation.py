"""Compare pretrainings over several seeds and splits, or print such a comparison.

Examples:
    cocon ablation --show results/hmdb51/ablation_methods.json
    cocon ablation --metrics 'evaluation/{cpc,cocon}/rgb/linear_split1.json' --output a.json --csv a.csv
"""

import argparse
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from pydantic import Field

from cocon.commands.arguments import add_table_files, gate_of
from cocon.commands.summary import Seen
from cocon.commands.table import write_table
from cocon.config.load import parse_settings
from cocon.config.schema import Section
from cocon.config.schema.config import SWEPT_LABELS
from cocon.config.sweeps import fault_of_references
from cocon.datasets.few_labels import labels_if_fewer
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import ConfigError
from cocon.evaluation.ablation import (
    FIRST_VARIANT,
    REFERENCES,
    AblationResult,
    gather,
    read_ablation,
    warnings_of_groups,
    write_ablation,
)
from cocon.evaluation.ablation_tables import format_ablation
from cocon.evaluation.ablation_trainings import curves_of, trainings_in, warnings_of
from cocon.evaluation.paper import Setting
from cocon.evaluation.paper_table.figures import Origin
from cocon.evaluation.paper_table.layout import Wishes
from cocon.evaluation.sweep import VariantFiles, gather_sweep
from cocon.evaluation.training_notes import notes_of_checkpoints
from cocon.files import output_file
from cocon.files.checked import parse_object
from cocon.grouping import grouped
from cocon.registry.pretrainings import PRETRAININGS
from cocon.text.brace_paths import expanded
from cocon.text.terminal import say
from cocon.text.words import listed
from cocon.training.provenance import provenance


class _Variant(Section):
    """The label of one variant of a sweep, and the patterns of its files."""

    label: str = Field(description="the swept keys and their values, as the table shows them")
    metrics: tuple[str, ...] = Field(min_length=1, description="patterns of the files of metrics")
    relations: tuple[str, ...] = Field((), description="patterns of the files of relations")
    neighbours: tuple[str, ...] = Field((), description="patterns of the files of neighbours")
    logs: tuple[str, ...] = Field((), description="patterns of the logs of its trainings")
    values: dict[str, str] = Field({}, description="its value of each swept key")


class _Sweep(Section):
    """The value of ``--sweep``."""

    variants: tuple[_Variant, ...] = Field(min_length=1, description="in the order of the table")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument(
        "--metrics", nargs="+", metavar="JSON", help="metrics files, with their scores next to them"
    )
    source.add_argument(
        "--sweep", help='JSON or a file: {"variants": [...]}, each with label, metrics, relations, neighbours'
    )
    source.add_argument("--show", type=Path, metavar="ABLATION", help="print all tables of an ablation")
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
        "--logs", nargs="*", default=[], metavar="JSONL", help="training logs, for their curves and warnings"
    )
    parser.add_argument(
        "--settings",
        type=parse_object,
        default={},
        metavar="JSON",
        help="the settings to record in the table",
    )
    parser.add_argument(
        "--references",
        nargs="+",
        default=[],
        metavar="ROW",
        help=f"what the rows are compared with; default: the first variant, {', '.join(REFERENCES[1:])}",
    )
    parser.add_argument("--setting", help="datasets, network and views, to select published figures: JSON")
    add_table_files(parser)
    parser.add_argument("--latex", type=output_file, help="the .tex to write, as `cocon table` does")
    parser.add_argument("--markdown", type=output_file, help="the .md to write, as `cocon table` does")


def run(args: argparse.Namespace) -> None:
    """Write the files and print the table for a paper; with ``--show``, print all tables instead."""
    if args.show:
        ablation = read_ablation(args.show)
        _write_for_papers(ablation, args)
        say(format_ablation(ablation))
        return
    if args.output is None or args.csv is None:
        option = "--sweep" if args.sweep else "--metrics"
        raise ConfigError(f"{option} needs output files", "give --output and --csv")
    videos = read_manifest(args.manifest) if args.manifest else []
    groups = {video.id: video.group for video in videos}
    gate = gate_of(args, videos)
    seen = parse_settings(args.seen, Seen).root
    sizes = _files(args.sizes)
    references = args.references or REFERENCES
    if args.metrics:
        metrics, relations, neighbours = map(_files, (args.metrics, args.relations, args.neighbours))
        ablation = gather(metrics, relations, neighbours, sizes, groups, seen, gate, references)
        logs = {"": _files(args.logs)}
    else:
        variants = []
        logs = {}
        for variant in parse_settings(args.sweep, _Sweep).variants:
            metrics, relations, neighbours = map(
                _files, (variant.metrics, variant.relations, variant.neighbours)
            )
            variants.append(VariantFiles(variant.label, metrics, relations, neighbours, variant.values))
            logs[variant.label] = _files([*args.logs, *variant.logs])
        ablation = gather_sweep(variants, sizes, groups, seen, gate, references)
    _check_references(args.references, ablation)
    trainings = trainings_in(logs)
    ablation = replace(ablation, trainings=curves_of(trainings))
    warnings = [*warnings_of_groups(ablation.cells), *_lacking_rows(ablation), *warnings_of(trainings)]
    warnings += notes_of_checkpoints(args.imported)
    ablation = replace(ablation, warnings=warnings, settings=args.settings, versions=provenance())
    ablation = replace(
        ablation,
        titles={name: PRETRAININGS[name].title for name in _pretrainings(ablation) if name in PRETRAININGS},
        setting=parse_settings(args.setting, Setting).model_dump(mode="json") if args.setting else {},
        fewer_labels=_fewer_labels(ablation, videos),
    )
    table = _write_for_papers(ablation, args)
    write_ablation(ablation, args.output, args.csv)
    say(table)


def _pretrainings(ablation: AblationResult) -> list[str]:
    return list(dict.fromkeys(cell.pretraining for cell in ablation.cells))


def _fewer_labels(ablation: AblationResult, videos: Sequence[Video]) -> dict[str, tuple[int, int]]:
    """Return the true labels per class, for each swept number that some class does not have."""
    amounts = {values[SWEPT_LABELS] for values in ablation.variants.values() if SWEPT_LABELS in values}
    splits = ablation.cells[0].splits
    counts_by_amount = {amount: labels_if_fewer(videos, splits, amount) for amount in sorted(amounts)}
    return {amount: counts for amount, counts in counts_by_amount.items() if counts}


def _check_references(references: Sequence[str], ablation: AblationResult) -> None:
    """Raise a ``ConfigError`` for a reference that names no pretraining, variant or row."""
    rows = [(cell.pretraining, cell.variant) for cell in ablation.cells]
    if fault := fault_of_references(references, rows):
        raise ConfigError(f"--references: {fault}")


def _lacking_rows(ablation: AblationResult) -> Iterator[str]:
    """Yield a note for each pretraining that some sets of views do not have."""
    for pretraining, cells in grouped(ablation.cells, lambda cell: cell.pretraining).items():
        present = {cell.variant for cell in cells}
        if lacking := [label for label in ablation.variants if label not in present]:
            yield f"{pretraining} has no row with {listed(lacking, quoted=False)}: it needs other views"


def _write_for_papers(ablation: AblationResult, args: argparse.Namespace) -> str:
    """Write the one table of an ablation, and return it for the terminal."""
    first = ablation.cells[0]
    usual = first.pretraining if len(_pretrainings(ablation)) > 1 else FIRST_VARIANT
    named = args.references or Origin(ablation.settings).section.get("references")
    reference = named[0] if named else usual
    if reference == FIRST_VARIANT:
        reference = next(iter(ablation.variants), "")
    wishes = Wishes(reference=reference if ablation.tested else "")
    return write_table(
        [ablation], wishes, list(filter(None, [args.latex])), list(filter(None, [args.markdown]))
    )


def _files(patterns: Iterable[str]) -> list[Path]:
    return [Path(path) for path in expanded(patterns)]
