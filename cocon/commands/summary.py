"""Collect metrics in one summary, or print a summary as tables.

Examples:
    cocon summary --show results/demo/summary.json
    cocon summary --metrics linear.json --output summary.json --csv summary.csv
"""

import argparse
import shlex
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from pydantic import RootModel

from cocon.commands.arguments import add_table_files, gate_of
from cocon.config.advised_commands import run_command
from cocon.config.load import parse_settings
from cocon.config.schema import Config
from cocon.datasets.equal_files import notes_on_copies
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest, splits_of
from cocon.datasets.split_checks import divided_groups
from cocon.datasets.splits import ON_VALIDATION
from cocon.errors import ConfigError
from cocon.evaluation.audit import Audit, Duplicates, read_audit
from cocon.evaluation.by_class import ByClass, judge_classes
from cocon.evaluation.convergence import notes_on_convergence
from cocon.evaluation.ending import Ending, read_ending
from cocon.evaluation.gate import ScoreFile
from cocon.evaluation.metrics import Result, Task
from cocon.evaluation.multi_label import LabelScores, MultiLabelResult, write_label_predictions
from cocon.evaluation.paper import Setting, whole_table
from cocon.evaluation.predictions import write_predictions
from cocon.evaluation.pretraining_gain import pretraining_gains
from cocon.evaluation.scores import ClassScores
from cocon.evaluation.summary import (
    Summary,
    read_results,
    read_summary,
    reviewed,
    with_intervals,
    write_summary,
)
from cocon.evaluation.summary_comparisons import with_comparisons
from cocon.evaluation.summary_text import format_cells, format_summary
from cocon.evaluation.training_notes import notes_of_checkpoints, notes_on
from cocon.files import output_file, write_csv, write_json
from cocon.registry.forms import code_or, form_named
from cocon.registry.pretrainings import RANDOM
from cocon.text.terminal import printable, say
from cocon.text.words import counted, listed

_ADVICE_IF_ALL_SEEN = "Test on other clips than those of the training, and keep `pretrain_split: each`."


class Seen(RootModel[dict[str, tuple[int, int]]]):
    """Numbers of test videos seen in pretraining, and of all test videos, by split."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments."""
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--metrics", nargs="+", type=Path, metavar="JSON", help="metrics files")
    source.add_argument("--no-accuracy", metavar="TEXT", help="write a summary without rows that says why")
    source.add_argument("--show", type=Path, metavar="SUMMARY", help="print the tables of a summary")
    source.add_argument(
        "--paper",
        nargs="+",
        type=Path,
        metavar="SUMMARY",
        help="summaries with a setting, for the paper's table",
    )
    parser.add_argument(
        "--setting",
        help="datasets, network and views, to select published figures: JSON or a file",
    )
    parser.add_argument(
        "--encoders",
        type=Path,
        help="folder with one folder per pretraining: failed training runs get a warning",
    )
    parser.add_argument(
        "--given-encoders", action="store_true", help="note that the encoders were trained elsewhere"
    )
    parser.add_argument(
        "--validation", action="store_true", help="note that the evaluated videos are validation videos"
    )
    parser.add_argument(
        "--protocol", default="", help="the saved model's protocol, which gives the main result"
    )
    about = "the metrics are of clips with several labels, which --manifest has"
    parser.add_argument("--multi-label", action="store_true", help=about)
    about = "folder with one folder of features per pretraining: adds how well the views agree on classes"
    parser.add_argument("--features", type=Path, metavar="FOLDER", help=about)
    about = "the summary of another run on the same videos, which is compared with this one if it exists"
    parser.add_argument("--beside", type=Path, metavar="SUMMARY", help=about)
    add_table_files(parser)
    about = "a .csv to write with the main prediction for each test clip (not with --show or --paper)"
    parser.add_argument("--predictions", type=output_file, metavar="FILE", help=about)


def run(args: argparse.Namespace) -> None:
    """Print the tables; with ``--metrics`` and ``--paper`` write them first."""
    if args.show:
        say(format_summary(read_summary(args.show)))
        return
    if args.output is None or args.csv is None:
        raise ConfigError("a table needs output files", "give --output and --csv")
    if args.paper:
        cells = whole_table([cell for path in args.paper for cell in read_summary(path).published])
        rows = [cell.row() for cell in cells]
        write_csv(args.csv, rows, list(rows[0]))
        write_json(args.output, {"cells": rows})
        say(format_cells(cells))
        warnings = (f"{cell.published.dataset}: {cell.warning}" for cell in cells if cell.warning)
        for warning in dict.fromkeys(warnings):
            say(warning)
        return
    audit = read_audit(args.audit) if args.audit else Audit({})
    setting = parse_settings(args.setting, Setting) if args.setting else None
    videos = read_manifest(args.manifest) if args.manifest else []
    is_official = setting is not None and setting.kind != "folder"  # such a split stays whole
    gate = gate_of(args, videos, keeps_copies=is_official)
    stored = {} if args.multi_label else gate.results(read_results(args.metrics or ()))
    scores = {result.task: gate.scores(path, result.task.split) for path, result in stored.items()}
    results = [
        reviewed(result, scores[result.task], audit.duplicates.get(result.task.split, Duplicates()))
        for result in stored.values()
    ]
    seen = parse_settings(args.seen, Seen).root
    checkpoints = sorted({path.parent.name for path in args.imported})
    results = [row if row.task.pretraining in checkpoints else _with_seen(row, seen) for row in results]
    notes = notes_on((row.task.pretraining for row in results), args.encoders)
    notes += notes_on_convergence({result.task: path for path, result in stored.items()})
    notes += notes_of_checkpoints(args.imported)
    if args.given_encoders:
        notes.append("The encoders were trained elsewhere, and may have seen the test videos.")
    if args.validation:
        notes.append(ON_VALIDATION)
    notes += notes_on_copies(videos)
    notes += audit.shortcuts
    if args.metrics and setting and setting.kind == "folder":
        notes += _notes_on_divided_groups(videos)
    summary = Summary(
        results, seen, notes, setting, len(audit.label_issues), args.no_accuracy or "", protocol=args.protocol
    )
    summary = replace(summary, left_out=gate.as_lists(), checkpoints=checkpoints)
    if args.multi_label and args.metrics:
        summary = _with_multi_label(summary, args, videos)
    else:
        groups = {video.id: video.group for video in videos}
        summary = with_intervals(summary, scores, groups)
        if args.manifest:
            gains = pretraining_gains(summary.reported, scores, groups)
            by_class = _by_class(summary, scores, videos)
            summary = replace(summary, gains=gains, by_class=by_class)
            summary = with_comparisons(summary, scores, videos, args.features, args.beside)
        if args.predictions:
            write_predictions(args.predictions, _headline_scores(summary, scores) or [], videos)
    if args.metrics and not (summary.results or summary.multi_label):
        summary = replace(summary, no_accuracy=f"There is no accuracy. {gate.note} {_ADVICE_IF_ALL_SEEN}")
    write_summary(summary, args.output, args.csv)
    say(format_summary(summary))


def _with_seen(result: Result, seen: Mapping[str, tuple[int, int]]) -> Result:
    """Return a row that counts the test videos which its encoders were pretrained on, if there are any."""
    if result.task.pretraining == RANDOM or result.task.split not in seen:
        return result
    return replace(result, seen=seen[result.task.split][0])


def _notes_on_divided_groups(videos: Sequence[Video]) -> list[str]:
    """Return a sentence on the groups that have labelled videos on both sides of a split, if any has."""
    labelled = [video for video in videos if video.label]
    groups = sorted({group for split in splits_of(videos) for group in divided_groups(labelled, split)})
    if not groups:
        return []
    return [
        f"Training and test both have clips of {counted(len(groups), 'group')}: "
        f"{printable(listed(groups, 3))}. The result may be too high for new groups, so give "
        "all clips of a group the same split."
    ]


def _with_multi_label(summary: Summary, args: argparse.Namespace, videos: Sequence[Video]) -> Summary:
    """Add the result of clips with several labels, and write their predictions if these are asked for."""
    if not videos:
        raise ConfigError("--multi-label needs the true labels", "give --manifest")
    stored = map(LabelScores.load, args.metrics)
    tests = [test.without(set(summary.left_out.get(test.task.split, ()))) for test in stored]
    tests = [test for test in tests if test.ids]
    if args.predictions:
        write_label_predictions(args.predictions, tests, videos)
    if not tests:
        return summary
    notes = summary.notes + notes_on((test.task.pretraining for test in tests), args.encoders)
    return replace(summary, notes=notes, multi_label=MultiLabelResult.of(tests, videos))


def _headline_scores(summary: Summary, scores: Mapping[Task, ScoreFile]) -> list[ClassScores] | None:
    """Return the scores behind the headline in each split, or None if they are no classifier's."""
    rows = summary.headline().accuracy.rows if summary.results else []
    files = [scores[row.task] for row in rows]
    if not all(file.path.is_file() and "probabilities" in file.read() for file in files):
        return None
    return [ClassScores.of_arrays(file.read()) for file in files]


def _by_class(summary: Summary, scores: Mapping[Task, ScoreFile], videos: Sequence[Video]) -> ByClass | None:
    """Return the headline by class, unless it is no classifier's."""
    tests = _headline_scores(summary, scores)
    if tests is None:
        return None
    used = [video for video in videos if video.label and {TRAIN, TEST} & {*video.splits.values()}]
    sizes = Counter(video.label for video in used)
    groups = {video.id: video.group for video in used}
    return judge_classes(tests, sizes, groups)


def _unfinished_on_top_of(config: Config, dataset: str) -> list[str]:
    """Return the data sets that are based on this one, and have no summary yet."""
    derived = [name for name, section in config.datasets.items() if section.based_on == dataset]
    unfinished = [name for name in derived if not (config.results / name / "summary.json").exists()]
    return [name for name in unfinished if name not in config.variants]


def _table_command(config: Config, dataset: str) -> str:
    """Return the command for the table of all finished recipes on a public data set's videos."""
    base = config.datasets[dataset].based_on or dataset
    names = [name for name, section in config.datasets.items() if base in (name, section.based_on)]
    paths = [config.results / name / "summary.json" for name in names if name not in config.variants]
    summary = read_summary(config.results / dataset / "summary.json")
    published = ["--published"] if any(not cell.warning for cell in summary.published) else []
    files = [str(path) for path in paths if path.exists()]
    return shlex.join(["cocon", "table", *files, *published, "--output", "table.tex"])


def endings_of(config: Config, targets: Collection[str]) -> dict[str, Ending]:
    """Return what a run ends with: by its name for each ``eval_<data set>``, by its target for an ablation.

    Without targets, the run has made the report of the first data set.
    """
    names = [name for name in config.datasets if f"eval_{name}" in targets]
    endings = {}
    for name in names if targets else list(config.datasets)[:1]:
        folder = config.results / name
        endings[name] = code_or(form_named(config.datasets[name].form).results, read_ending)(folder)
        steps = endings[name].steps
        steps.append(f"report: {(folder / 'report.html').absolute()}")
        if config.datasets[name].published:
            steps.append(f"`{_table_command(config, name)}` writes the table for a paper.")
        elif f"model_{name}" not in targets:
            steps.append(f"Next, save the model: {run_command(f'model_{name}')}")
        for other in _unfinished_on_top_of(config, name):
            command = run_command(f"eval_{other}")
            recipe = config.datasets[other].recipe
            steps.append(f"`{command}` trains by the recipe {recipe} on the same shards.")
    for name, ablation in config.ablations.items():
        if (target := f"ablation_{name}") in targets:
            steps = [
                f"table: {(config.results / ablation.dataset / target).absolute()}.csv",
                f"beside it for a paper: {target}.tex, {target}.md, and any figures {target}.*.svg",
                "`cocon table` and `cocon curves` choose other rows, columns and panels from its .json.",
            ]
            endings[target] = Ending(steps=steps)
    return endings


def say_results(config: Config, targets: Collection[str]) -> None:
    """Print the :func:`endings_of` a run that ``snakemake`` has made."""
    for ending in endings_of(config, targets).values():
        say(f"\n{ending.format()}")
