"""What an evaluation consists of: which metrics there are, and which encoders they need.

Targets, records and plans use this module, so that they have the same jobs.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from cocon.config.schema import Config
from cocon.evaluation.paper import NETWORKS, Setting, wanted
from cocon.registry.pretrainings import RANDOM, STAGE1, start_of
from cocon.workflow.project import ENSEMBLE, Paths


class Cell(NamedTuple):
    """What one metric is of: the wildcards of its job, without the data set."""

    run: str
    pretraining: str
    view: str
    protocol: str
    split: str

    @property
    def name(self) -> str:
        """One word for all of it."""
        return f"{self.run}{self.pretraining}/{self.view}/{self.protocol}_split{self.split}"


def views_and_ensemble(config: Config, dataset: str) -> list[str]:
    """What is evaluated: every view of a data set, and all of them together."""
    views = config.views_of(dataset)
    return [*views, *([ENSEMBLE] if len(views) > 1 else [])]


def cells_of(paths: Paths, dataset: str, splits: Sequence[str]) -> list[Cell]:
    """All encoders, views, protocols and splits of a data set's summary."""
    evaluation = paths.config.recipe_of(dataset).evaluation
    return [
        Cell(paths.run_for(dataset, pretraining, split), pretraining, view, protocol, split)
        for protocol in evaluation.protocols
        for pretraining in dict.fromkeys(evaluation.evaluated_by(protocol))
        for view in views_and_ensemble(paths.config, dataset)
        for split in splits
    ]


def with_starts(paths: Paths, encoders: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
    """Run and pretraining of encoders, and of those that their stage 2 starts from."""
    found = dict.fromkeys(encoders)
    for run, pretraining in list(found):
        if pretraining not in (RANDOM, STAGE1):
            found[paths.start_run(run, pretraining), start_of(pretraining)] = None
    return list(found)


def setting_of(config: Config, dataset: str) -> Setting:
    """What a published figure must have in common with a result to be compared with it."""
    source = config.trained_on(dataset)
    network = config.recipe_of(source).network.of("rgb")
    # Nothing else of a network counts where its layers already are those of no published figure.
    shape = network.model_dump(include={"encoder", "width", "features"}) if network.layers in NETWORKS else {}
    return Setting(
        kind=config.datasets[dataset].kind,
        pretrained_on=config.datasets[source].kind,
        layers=network.layers,
        pixels=config.recipe_of(dataset).clip.crop.get("rgb", 1),
        views=len(config.views_of(source)),
        **shape,
    )


def cells_of_paper(paths: Paths, dataset: str, splits: Sequence[str]) -> list[Cell]:
    """The metrics behind the cells that belong to a data set."""
    found = wanted(setting_of(paths.config, dataset))
    if paths.config.datasets[dataset].shards_of:  # what owns the shards has the same random networks
        found = [(pretraining, view) for pretraining, view in found if pretraining != RANDOM]
    return [
        Cell(paths.run_for(dataset, pretraining, split), pretraining, view, "finetune", split)
        for pretraining, view in found
        for split in splits
    ]
