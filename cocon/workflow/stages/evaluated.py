"""What an evaluation consists of: which metrics there are, and which encoders they need.

Targets, records and plans use this module, so that they have the same jobs.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from cocon.config.keys_read import Document
from cocon.config.schema import Config
from cocon.datasets.registry import is_part
from cocon.errors import ConfigError
from cocon.evaluation.paper import Setting, wanted
from cocon.registry.pretrainings import PRETRAININGS, RANDOM, STAGE1, start_of, without_checkpoints
from cocon.registry.protocols import FEATURES, FRAMES, PROTOCOLS
from cocon.registry.views import (
    ENSEMBLE,
    ENSEMBLE_LOCAL,
    ENSEMBLE_PUBLISHED,
    ENSEMBLE_TRAINED,
    ENSEMBLE_UNTRAINED,
    ENSEMBLES,
    TAUGHT_VIEWS,
)
from cocon.workflow.project import Paths


class Cell(NamedTuple):
    """Identifies one metric of a data set by the wildcards of its job."""

    run: str
    pretraining: str
    view: str
    protocol: str
    split: str

    @property
    def name(self) -> str:
        """All fields as one string, which records use."""
        return f"{self.run}{self.pretraining}/{self.view}/{self.protocol}_split{self.split}"


def model_views_setting(config: Config, dataset: str) -> Document:
    """Return ``model_views`` for the record of a job whose inputs stay as they are when that key changes."""
    # In a section of the recipe, a key differs from a record that lacks it.
    return {"evaluation": {"model_views": sorted(config.datasets[dataset].model_views) or None}}


def check_has_encoders(config: Config, dataset: str, verb: str) -> None:
    """Raise ConfigError if a data set's model has only pretrained models, and so no encoder to ``verb``."""
    if not config.views_of(dataset).encoded:
        named = ", ".join(config.datasets[dataset].model_views)
        raise ConfigError(
            f"the model of {dataset} uses only {named}, so it has no encoder to {verb}",
            "add a view such as rgb to its model_views; the model itself needs no export",
        )


def frozen_views(config: Config, dataset: str, pretraining: str, protocol: str = "linear") -> list[str]:
    """Return the frozen views (skeleton, pretrained models) that are evaluated with a pretraining.

    Random encoders are the baseline of the trained ones and stay alone, unless the recipe trains none.
    """
    evaluation = config.recipe_of(dataset).evaluation
    with_frozen_views = [name for name in evaluation.pretrainings if name != RANDOM]
    if not without_checkpoints(with_frozen_views):
        with_frozen_views.append(RANDOM)
    reads_features = PROTOCOLS[evaluation.kind(protocol)].reads != FRAMES
    return config.views_of(dataset).frozen if reads_features and pretraining in with_frozen_views else []


def joined_views(
    config: Config, dataset: str, pretraining: str, ensemble: str = ENSEMBLE, protocol: str = "linear"
) -> list[str]:
    """Return the views that an ensemble combines.

    A protocol that trains on frames has no frozen views.
    """
    trained = config.views_of(dataset).encoded
    if ensemble == ENSEMBLE_UNTRAINED:
        # It shows what the encoders' pretraining adds, or in a model without encoders what distillation does.
        return [view for view in config.views_of(dataset).classified if trained or view not in TAUGHT_VIEWS]
    frozen = frozen_views(config, dataset, pretraining, protocol)
    published = [view for view in frozen if view in config.views_of(dataset).published]
    return {
        ENSEMBLE: [*trained, *frozen],
        ENSEMBLE_TRAINED: trained,
        ENSEMBLE_LOCAL: [*trained, *(view for view in frozen if view not in (*published, *TAUGHT_VIEWS))],
        ENSEMBLE_PUBLISHED: published,
    }[ensemble]


def summary_rows(config: Config, dataset: str, pretraining: str, protocol: str) -> list[str]:
    """Return the rows of the summary: every view, and every distinct ensemble of two or more.

    A model of a single view has the row of an ensemble too, since its classifier is not that view's probe.
    """
    if not config.views_of(dataset).row_has_all(pretraining):
        return config.views_of(dataset).of_row(pretraining)
    ensembles: dict[tuple[str, ...], str] = {}
    for name in (ENSEMBLE, ENSEMBLE_TRAINED, ENSEMBLE_LOCAL, ENSEMBLE_PUBLISHED):
        ensembles.setdefault(tuple(joined_views(config, dataset, pretraining, name, protocol)), name)
    views = joined_views(config, dataset, pretraining, ENSEMBLE, protocol)
    rows = [*views, *(name for joined, name in ensembles.items() if len(joined) > 1)]
    evaluation = config.recipe_of(dataset).evaluation
    has_one_view = len(config.views_of(dataset).classified) == 1
    if views and has_one_view and protocol == "linear" and evaluation.ensemble_views == "weighted":
        rows.append(ENSEMBLE)
    if pretraining == RANDOM and _has_untrained_ensemble(config, dataset, protocol):
        rows.append(ENSEMBLE_UNTRAINED)
    return rows


def _has_untrained_ensemble(config: Config, dataset: str, protocol: str) -> bool:
    """Return whether the frozen views also join the untrained encoders, as a baseline of the whole model."""
    evaluation = config.recipe_of(dataset).evaluation
    if evaluation.delivered == RANDOM or PROTOCOLS[evaluation.kind(protocol)].reads != FEATURES:
        return False
    frozen = config.views_of(dataset).frozen
    is_trained_here = bool(config.views_of(dataset).encoded) or not set(TAUGHT_VIEWS).isdisjoint(frozen)
    return bool(frozen) and is_trained_here


def ablation_rows(config: Config, dataset: str, pretraining: str) -> list[str]:
    """Return the rows of an ablation: the trained views and their ensemble.

    Frozen views would hide the differences between the pretrainings. All variants of a sweep name their
    ensemble alike.
    """
    views = config.views_of(dataset).of_row(pretraining)
    if not config.views_of(dataset).row_has_all(pretraining):
        return views
    ensemble = ENSEMBLE_TRAINED if config.views_of(config.original_of(dataset)).frozen else ENSEMBLE
    return [*views, *([ensemble] if len(views) > 1 else [])]


def cells_of(paths: Paths, dataset: str, splits: Sequence[str]) -> list[Cell]:
    """Return every metric in the summary of a data set that is evaluated on these splits."""
    if paths.config.datasets[dataset].is_multi_label:
        return _multi_label_cells(paths, dataset, splits)
    evaluation = paths.config.recipe_of(dataset).evaluation
    return [
        Cell(paths.run_for(dataset, pretraining, split), pretraining, view, protocol, split)
        for protocol in evaluation.protocols
        for pretraining in dict.fromkeys(evaluation.evaluated_by(protocol))
        for view in summary_rows(paths.config, dataset, pretraining, protocol)
        for split in _splits_of(paths.config, dataset, protocol, splits)
    ]


def _splits_of(config: Config, dataset: str, protocol: str, splits: Sequence[str]) -> Sequence[str]:
    """Return those of a data set's splits on which a protocol evaluates it."""
    evaluation = config.recipe_of(dataset).evaluation
    if evaluation.reads_steps(protocol):
        return splits[:1]
    if PROTOCOLS[evaluation.kind(protocol)].reads == FRAMES:
        return config.finetuned_splits(dataset, splits)
    return splits


def _multi_label_cells(paths: Paths, dataset: str, splits: Sequence[str]) -> list[Cell]:
    """Return the metrics of clips with several labels: the model's, and its baseline without pretraining."""
    config = paths.config
    evaluation = config.recipe_of(dataset).evaluation
    ensembles = {evaluation.delivered: ENSEMBLE}
    if RANDOM in evaluation.pretrainings:
        if _has_untrained_ensemble(config, dataset, "linear"):
            ensembles[RANDOM] = ENSEMBLE_UNTRAINED
        elif not config.views_of(dataset).frozen:
            ensembles[RANDOM] = ENSEMBLE
    return [
        Cell(paths.run_for(dataset, pretraining, split), pretraining, ensemble, "linear", split)
        for pretraining, ensemble in ensembles.items()
        for split in splits
    ]


def features_read(paths: Paths, dataset: str, splits: Sequence[str]) -> list[str]:
    """Return the feature files that the metrics of a data set's summary are computed from."""
    evaluation = paths.config.recipe_of(dataset).evaluation
    files = (
        paths.features(dataset, cell.run, cell.pretraining, cell.view)
        for cell in cells_of(paths, dataset, splits)
        if cell.view not in ENSEMBLES and PROTOCOLS[evaluation.kind(cell.protocol)].reads == FEATURES
    )
    return list(dict.fromkeys(files))


def with_starts(paths: Paths, dataset: str, encoders: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
    """Add to (run, pretraining) pairs of a data set's encoders those that are made to start stage 2.

    Checkpoints are left out, since no training makes them.
    """
    needed = dict.fromkeys((run, name) for run, name in encoders if name in PRETRAININGS)
    if paths.config.datasets[dataset].start_from:
        return list(needed)
    for run, pretraining in list(needed):
        if pretraining not in (RANDOM, STAGE1):
            needed[paths.start_run(run, pretraining), start_of(pretraining)] = None
    return list(needed)


def setting_of(config: Config, dataset: str) -> Setting:
    """Return what a result must have in common with a published figure to be compared with it."""
    source = config.trained_on(dataset)
    network = config.recipe_of(source).network.of("rgb")
    # The paper counts the views of pretraining, also where it tests rgb alone.
    views = {*config.views_of(source).of_video, *config.views_of(source).encoded}
    return Setting(
        kind=config.datasets[dataset].kind,
        pretrained_on=config.datasets[source].kind,
        layers=network.layers,
        pixels=config.recipe_of(dataset).clip.crop.get("rgb", 1),
        views=len(views),
        is_part=is_part(config.datasets[dataset]),
        **network.model_dump(include={"encoder", "width", "features"}),
    )


def cells_of_paper(paths: Paths, dataset: str, splits: Sequence[str]) -> list[Cell]:
    """Return the metrics that a data set contributes to the paper's table."""
    rows = wanted(setting_of(paths.config, dataset))
    if paths.config.datasets[dataset].shards_of:  # what owns the shards has the same random networks
        rows = [(pretraining, view) for pretraining, view in rows if pretraining != RANDOM]
    return [
        Cell(paths.run_for(dataset, pretraining, split), pretraining, view, "finetune", split)
        for pretraining, view in rows
        if view in summary_rows(paths.config, dataset, pretraining, "finetune")
        for split in paths.config.finetuned_splits(dataset, splits)
    ]
