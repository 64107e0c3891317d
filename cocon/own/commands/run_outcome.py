"""What own data adds to the ending of ``cocon run``: its unused files, and how to use the model."""

import os
import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from cocon.commands.plugin_option import plugin_options
from cocon.config.schema import Config
from cocon.errors import CoConError
from cocon.evaluation.ending import Ending
from cocon.files import read_json
from cocon.own.commands.run_account import account_for_files
from cocon.own.commands.run_comparison import compare_accuracy
from cocon.own.commands.run_guide import guide_for
from cocon.registry.forms import CLIPS
from cocon.registry.views import view_named
from cocon.shards import Shard
from cocon.shards.borders import cuts_by_camera
from cocon.shards.nobody import empty_views
from cocon.workflow.project import Paths


def complete_ending(ending: Ending, config: Config, name: str, targets: Sequence[str]) -> None:
    """Add to the ending of the data set ``name``, after a run has made these targets."""
    paths = Paths(config)
    shards = {view: map(Path, paths.shards(name, view)) for view in config.views_of(name).of_video}
    ending.remarks = [_unused_files(config, name), *ending.remarks, *empty_views(shards)]
    ending.remarks += _cut_borders(config, name)
    if f"eval_{name}" in targets and ending.figures:
        ending.figures.append(compare_accuracy(config, name, ending.headline))
    if f"model_{name}" in targets:
        has_classes = bool(read_json(config.results / name / "model" / "model.json")["classes"])
        if not (has_classes or ending.figures):
            ending.figures.append(
                "The model can search and embed. It has no classes yet, and so no accuracy."
            )
        ending.steps += _use_of_model(config, name, has_classes)


def _unused_files(config: Config, name: str) -> str:
    try:
        return account_for_files(config, name)
    except (CoConError, OSError) as error:  # the files may have changed meanwhile, and the results are there
        return f"The unused files of {name} cannot be listed: {error}"


def _use_of_model(config: Config, name: str, has_classes: bool) -> Iterator[str]:
    """Yield the path of the model, and the next commands."""
    folder = config.results / name
    yield f"model: {(folder / 'model').absolute()}"
    views = "".join(f" --view {view}=NEW_{view.upper()}" for view in _views_to_give(config, name))
    model = shlex.join([str(folder / "model"), *plugin_options()])
    if not has_classes:
        example = "VIDEO" if config.views_of(name).of_video else "FILE"
        project = shlex.join([str(folder), *plugin_options()])
        yield f"Next, find similar moments: cocon search {example} --in {project}"
    elif config.datasets[name].form == CLIPS:
        yield f"Next, label new clips: cocon predict NEW_FOLDER{views} --model {model}"
    else:
        yield f"Next, draw new timelines: cocon predict NEW_FOLDER --timeline{views} --model {model}"
    yield from guide_for(config, name).what_to_label()


def _views_to_give(config: Config, name: str) -> list[str]:
    """Return the views whose folders a prediction needs beside the videos."""
    section = config.datasets[name]
    observed = [view for view, source in config.observed_of(name).items() if source.files]
    return list(filter(section.model_may_use, [*observed, *section.precomputed]))


def _cut_borders(config: Config, dataset: str) -> list[str]:
    if not config.extraction_of(dataset).cut_borders:
        return []
    paths = Paths(config)
    shards = {}
    for view in [*config.views_of(dataset).encoded_in_training, *config.views_of(dataset).published]:
        files = [Path(file) for file in paths.shards(dataset, view) if os.path.isfile(file)]
        if files and not view_named(view).is_observed:
            shards[view] = list(map(Shard, files))
    return [f"{dataset}: {line}" for line in cuts_by_camera(shards)]
