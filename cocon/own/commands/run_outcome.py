"""What ``cocon run`` prints at its end: the results, where they are, and how to use the model."""

import argparse
import contextlib
import logging
import os
import shlex
from collections.abc import Sequence
from pathlib import Path
from pkgutil import resolve_name

from cocon.commands.plugin_option import plugin_options
from cocon.commands.run_progress import Progress
from cocon.commands.run_targets import are_partly_made, data_sets_of, say_what_is_made
from cocon.commands.summary import say_results
from cocon.config.schema import Config
from cocon.datasets.unlabelled import takes_any_table
from cocon.errors import CoConError
from cocon.evaluation.summary import read_summary
from cocon.files import read_json
from cocon.own.commands.run_account import account_for_files
from cocon.own.commands.run_comparison import compare_accuracy
from cocon.own.commands.run_guide import guide_for
from cocon.registry.forms import CLIPS, form_named
from cocon.registry.views import view_named
from cocon.text.terminal import say
from cocon.text.words import counted

log = logging.getLogger(__name__)


def say_outcome(config: Config, options: argparse.Namespace, progress: Progress) -> None:
    """Print the closing lines of a run that has succeeded with these options of Snakemake."""
    for name in data_sets_of(config, options.targets):
        _say_unused_files(config, name)
    if are_partly_made(options):
        say("done")
    elif not progress.total and (reported := _own_reports(config, options.targets)):
        if progress.results_differ:
            say("\nNothing to be done, but the results that are named above differ from their records.")
        else:
            say("\nNothing to be done: all results are up to date.")
        for name in reported:
            _say_where_results_are(config, name, options.targets)
    else:
        _say_new_results(config, options.targets, progress)


def _say_unused_files(config: Config, name: str) -> None:
    try:
        if account := account_for_files(config, name):
            say(f"\n{account}")
    except (CoConError, OSError) as error:  # the files may have changed meanwhile, and the results are there
        log.warning("the unused files of %s cannot be listed: %s", name, error)


def _own_reports(config: Config, targets: Sequence[str]) -> list[str]:
    """Return the data sets of some targets if each is a user's folder with a report, and otherwise none."""
    names = data_sets_of(config, targets)
    are_own = all(takes_any_table(config.datasets[name]) and f"eval_{name}" in targets for name in names)
    has_ablation = any(target.startswith("ablation_") for target in targets)
    return names if are_own and not has_ablation else []


def _say_where_results_are(config: Config, name: str, targets: Sequence[str]) -> None:
    """Print the main figure of a finished data set, and the paths of its report and its model."""
    folder = config.results / name
    if of_form := form_named(config.datasets[name].form).headline:
        with contextlib.suppress(CoConError, OSError):  # motifs have no accuracy
            say(resolve_name(of_form)(folder))
    elif (summary := read_summary(folder / "summary.json")).results:
        headline = summary.headline()
        warnings = f"; the report has {counted(len(summary.warnings), 'warning')}" if summary.warnings else ""
        if headline.class_mean:
            say(headline.class_mean.in_words)
        say(f"{headline.title}: {100 * headline.accuracy.value:.1f} %{warnings}")
    elif summary.multi_label:
        say(summary.multi_label.metrics.headline)
    say(f"report: {(folder / 'report.html').absolute()}")
    if f"model_{name}" in targets:
        say(f"model: {(folder / 'model').absolute()}")


def _say_new_results(config: Config, targets: Sequence[str], progress: Progress) -> None:
    """Print the accuracies, the views that are empty, the borders that were cut, and how to use the model."""
    evaluated = say_results(config, targets)
    modelled = [name for name in config.datasets if f"model_{name}" in targets]
    if not evaluated and not modelled:
        say_what_is_made(targets, progress)
    for name in data_sets_of(config, targets):
        _warn_of_empty_views(config, name)
        _say_cut_borders(config, name)
    for name in modelled:
        folder = config.results / name
        model = shlex.join([str(folder / "model"), *plugin_options()])
        project = shlex.join([str(folder), *plugin_options()])
        say(f"\nmodel: {(folder / 'model').absolute()}")
        needs_views = config.views_of(name).observed or _views_to_give(config, name)
        has_classes = bool(read_json(folder / "model" / "model.json")["classes"])
        if has_classes and needs_views:
            _say_how_to_predict(config, name, model)
        elif has_classes:
            say(f"  label new videos:     cocon predict NEW_VIDEOS --model {model}")
            say(f"  draw a timeline:      cocon predict VIDEO --model {model} --timeline")
        example = "VIDEO" if config.views_of(name).of_video else "FILE"
        say(f"  find similar moments: cocon search {example} --in {project}")
        guide_for(config, name).say_what_to_label()
    for name in data_sets_of(config, targets):
        if f"eval_{name}" in targets and (comparison := compare_accuracy(config, name)):
            say(f"\n{comparison}")


def _views_to_give(config: Config, name: str) -> list[str]:
    """Return the views whose folders a prediction needs beside the videos."""
    section = config.datasets[name]
    observed = [view for view, source in config.observed_of(name).items() if source.files]
    return list(filter(section.model_may_use, [*observed, *section.precomputed]))


def _say_how_to_predict(config: Config, name: str, model: str) -> None:
    views = "".join(f" --view {view}=NEW_{view.upper()}" for view in _views_to_give(config, name))
    if config.datasets[name].form == CLIPS:
        say(f"  label new clips:      cocon predict NEW_FOLDER{views} --model {model}")
    else:
        say(f"  draw timelines:       cocon predict NEW_FOLDER{views} --model {model} --timeline")


def _warn_of_empty_views(config: Config, dataset: str) -> None:
    from cocon.shards.nobody import empty_views
    from cocon.workflow.project import Paths

    paths = Paths(config)
    shards = {view: map(Path, paths.shards(dataset, view)) for view in config.views_of(dataset).of_video}
    for line in empty_views(shards):
        log.warning("%s: %s", dataset, line)


def _say_cut_borders(config: Config, dataset: str) -> None:
    from cocon.shards import Shard
    from cocon.shards.borders import cuts_by_camera
    from cocon.workflow.project import Paths

    if not config.extraction_of(dataset).cut_borders:
        return
    paths = Paths(config)
    shards = {}
    for view in [*config.views_of(dataset).encoded_in_training, *config.views_of(dataset).published]:
        files = [Path(file) for file in paths.shards(dataset, view) if os.path.isfile(file)]
        if files and not view_named(view).is_observed:
            shards[view] = list(map(Shard, files))
    for line in cuts_by_camera(shards):
        say(f"{dataset}: {line}")
