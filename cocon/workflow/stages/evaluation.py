"""Jobs that evaluate encoders.

The arguments of these functions are the wildcards of their rules, which :mod:`cocon.workflow` describes.
"""

from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from cocon.config import merged
from cocon.config.keys_read import (
    Document,
    clip_settings,
    mirror_settings,
    probe_settings,
    protocol_settings,
    running_settings,
    training_settings,
)
from cocon.config.label_amounts import ALL
from cocon.config.schema import Config, Finetune, FolderDataset
from cocon.config.schema.config import SWEPT_LABELS
from cocon.config.schema.evaluation import NO_HEADS, ClassifierSwitches
from cocon.datasets.manifest import TRAIN, VALIDATION
from cocon.datasets.splits import ANY
from cocon.datasets.unlabelled import is_untrimmed, uses_unlabelled
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import (
    ENSEMBLE,
    ENSEMBLE_UNTRAINED,
    ENSEMBLES,
    MOBILENET,
    MOVEMENT,
    PARTS,
    TAUGHT_VIEWS,
    view_named,
)
from cocon.training.source_code import network_code, plugin_code, training_code
from cocon.versions import STAGES, version_of
from cocon.workflow.jobs import Inputs, IsForced, Job, changed_keys, chosen_keys
from cocon.workflow.project import Project
from cocon.workflow.stages.evaluated import Cell, joined_views
from cocon.workflow.stages.finetuning_data import FinetuningData
from cocon.workflow.stages.precision import other_precision

_NONE: Document = {}
#: MobileNet runs once for its three views: the job of its movement fills the feature caches of these two.
COMPUTED_WITH_MOVEMENT = (MOBILENET, PARTS)


def features(project: Project, dataset: str, run: str, pretraining: str, view: str) -> Job:
    """Return the job that computes the features of all clips in one view."""
    config = project.config
    recipe = config.recipe_of(dataset)
    path = Path(project.paths.features(dataset, run, pretraining, view))
    mirror = mirror_settings(recipe, [view])
    depends = {"version": STAGES["features"], "shards of": config.owner_of_shards(dataset), **mirror}
    if features_of_all(config, dataset):
        manifest = []
        # In a section of the recipe, a key differs from a record that lacks it.
        depends["evaluation"] = {"features_of": "all videos"}
    else:
        manifest = [project.manifest(dataset, ANY)]
    direction = {}
    # The classifier of timelines has only one kind of features, and a model has one setting for both.
    if mirror.get("mirror") and not is_untrimmed(config.datasets[dataset]):
        direction = {"learn_direction": recipe.evaluation.learn_direction}
        depends = merged(depends, {"evaluation": direction})
    # The features of annotated ranges outlast a change of the table, and those of clips one of the folder.
    # The scale of a sensor's handcrafted features follows all its files.
    section = config.datasets[dataset]
    is_cached = is_untrimmed(section) or (uses_unlabelled(section) and not view_named(view).is_observed)
    caches = [_cache_beside(path, view)] if is_cached or view in COMPUTED_WITH_MOVEMENT else []
    inputs: dict[str, str | list[str]]
    if view_named(view).is_frozen:
        inputs = {"shards": project.paths.shards_read(dataset, [view])}
        depends["clip"] = chosen_keys(recipe.clip, {"blocks", "frames_per_block", "stride"})
        options: Document = {"pretraining": pretraining}
        if view in TAUGHT_VIEWS:
            inputs["encoder"] = options["checkpoint"] = project.paths.student(dataset, run)
        if view == MOVEMENT:
            options["fill_caches"] = [
                f"{other}={_cache_beside(path, other)}" for other in COMPUTED_WITH_MOVEMENT
            ]
        code = {}
    else:
        inputs = dict(_frames(project, dataset, run, pretraining, view, ANY))
        depends = merged(depends, _clips(config, dataset, view), {"clip": {"pooling": recipe.clip.pooling}})
        options = chosen_keys(config.jobs.features, {"workers", "batch_size", "amp"})
        options["no_pin_memory"] = not config.jobs.features.pin_memory
        options["checkpoint"] = inputs["encoder"]
        options["device"] = "cpu" if view_named(view).is_observed else config.device
        code = network_code([recipe.network.of(view)])
    job = project.job(
        str(path),
        f"features of {dataset}",
        {**inputs, "manifest": manifest},
        depends,
        manifest=manifest,
        reuse=caches,
        settings={"clip": changed_keys(recipe.clip), **mirror, **direction},
        shard_count=config.shard_count(dataset),
        **options,
    )
    return replace(job, code=code, caches=caches)


def _cache_beside(features: Path, view: str) -> Path:
    return features.with_name(f".{view}.h5")


def features_of_all(config: Config, dataset: str) -> bool:
    """Return whether all videos of a data set get features, whatever their labels and splits."""
    section = config.datasets[dataset]
    self_training = classifier_keys(config, dataset).get("self_training")
    if is_untrimmed(section):  # its shards hold chunks, and features are of the marked ranges
        return False
    return uses_unlabelled(section) or (isinstance(section, FolderDataset) and bool(self_training))


def classifier_keys(config: Config, dataset: str, *, of_model: bool = False) -> dict[str, bool]:
    """Return the switches of the weighted classifier; none if the recipe uses another one.

    With ``of_model`` it is the classifier of the saved model, which may have a fast one beside it.
    """
    evaluation = config.recipe_of(dataset).evaluation
    keys = chosen_keys(evaluation, ClassifierSwitches.model_fields.keys() - {"cheapest_views", "heads"})
    # Without frozen views, an ablation compares this very ensemble between pretrainings.
    compared = any(ablation.dataset == config.original_of(dataset) for ablation in config.ablations.values())
    if of_model:
        keys["cheapest_views"] = evaluation.cheapest_views and (
            not compared or bool(config.views_of(dataset).frozen)
        )
    return keys if evaluation.ensemble_views == "weighted" else {}


def multi_label_key(config: Config, dataset: str) -> dict[str, bool]:
    """Return the setting that chooses the classifier of several labels; none for other data sets."""
    return {"multi_label": True} if config.datasets[dataset].is_multi_label else {}


def labels_key(config: Config, dataset: str) -> dict[str, str]:
    """Return the setting of a variant that learns from fewer labels; none for other data sets."""
    labels = config.swept(dataset, SWEPT_LABELS) or ALL
    return {} if labels == ALL else {"labels": labels}


def teacher_features(
    project: Project, dataset: str, run: str, pretraining: str, split: str, *, always: bool = False
) -> dict[str, str]:
    """Return the feature file of each view that only gives the classifier pseudo-labels.

    There are none if all videos are labelled, unless they are ``always`` wanted.
    """
    config = project.config
    paths = project.paths
    views = config.views_of(dataset).teaching
    videos = project.lists.videos(dataset) if views else []
    are_labelled = all(video.label for video in videos if video.splits.get(split) == TRAIN)
    if are_labelled and not (always or labels_key(config, dataset)):
        return {}
    delivered = config.recipe_of(dataset).evaluation.delivered
    files = {}
    for view in views:
        if view_named(view).is_frozen:
            files[view] = paths.features(dataset, paths.run_for(dataset, delivered, split), delivered, view)
        else:
            files[view] = paths.features(dataset, run, pretraining, view)
    return files


def head_keys(config: Config, dataset: str, seed: int) -> Document:
    """Return the settings of the heads of a weighted ensemble; none if the recipe uses another one."""
    evaluation = config.recipe_of(dataset).evaluation
    if evaluation.ensemble_views != "weighted":
        return {}
    if evaluation.heads == NO_HEADS:
        return {"heads": NO_HEADS}
    return {"heads": evaluation.heads, "heads_seed": seed, "self_training": evaluation.self_training}


def evaluate_features(
    project: Project, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
) -> Job:
    """Return the job that evaluates one view by its stored features."""
    table = project.paths.features(dataset, run, pretraining, view)
    inputs = {"manifest": project.manifest(dataset, split), "features": table}
    return _metrics(project, dataset, Cell(run, pretraining, view, protocol, split), inputs)


def finetune(
    project: Project, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
) -> Job:
    """Return the job that trains the classifier of a protocol on frames."""
    config = project.config
    recipe = config.recipe_of(dataset)
    cell = Cell(run, pretraining, view, protocol, split)
    kind = recipe.evaluation.kind(protocol)
    section = recipe.evaluation.section(protocol)
    assert isinstance(section, Finetune), protocol
    classifier = project.paths.classifier(dataset, *cell)
    data = FinetuningData(project, dataset, split, project.paths.views_read(dataset, [view]), classifier)
    depends = _finetuning_depends(config, dataset, view, section)
    flips = recipe.pretraining.augmentation.allows_flips(view)
    settings = {
        "clip": changed_keys(recipe.clip),
        kind: changed_keys(section, {"like"}) | running_settings(config.jobs.finetune, section),
        "mirror": flips and depends.get("mirror", True),
        **labels_key(config, dataset),
    }
    if section.head == "probe" and config.datasets[dataset].own:
        settings["balance_classes"] = True
    seed = project.paths.seed_of(run)
    training = project.job(
        classifier,
        _title(dataset, protocol),
        _frames(project, dataset, run, pretraining, view, split),
        merged(
            {"version": STAGES["finetune"], "kind": kind, "seed": seed, "flips": flips},
            {"evaluation": {kind: training_settings(section)}},
            depends,
            data.depends(),
            labels_key(config, dataset),
        ),
        protocol=kind,
        name=protocol,
        split=split,
        seed=seed,
        settings=settings,
        state=f"{project.paths.run(dataset, run)}evaluation/.state",
        device=project.device_of(dataset),
        shard_count=config.shard_count(dataset),
        validation=config.datasets[dataset].evaluate_on == VALIDATION,
    )
    training = replace(
        training,
        read_provenance=partial(data.read_provenance, training),
        code=training_code("finetune", [recipe.network.of(view)]),
        outdated=partial(
            other_precision, section, Path(classifier).with_suffix(".log.jsonl"), Path(classifier)
        ),
        is_training=True,
    )

    def ancient_inputs(is_forced: IsForced) -> tuple[str, ...]:
        return ("manifest", "shards") if data.outlasts_change_of_videos(training, is_forced) else ()

    return replace(training, ancient_inputs=ancient_inputs)


def evaluate_finetuned(
    project: Project, dataset: str, run: str, pretraining: str, view: str, protocol: str, split: str
) -> Job:
    """Return the job that tests the classifier of :func:`finetune`."""
    config = project.config
    evaluation = config.recipe_of(dataset).evaluation
    cell = Cell(run, pretraining, view, protocol, split)
    section = evaluation.section(protocol)
    assert isinstance(section, Finetune), protocol
    # Its record has the settings of the training too, which show a change if the classifier is deleted.
    return _metrics(
        project,
        dataset,
        cell,
        {
            **_frames(project, dataset, run, pretraining, view, split),
            "classifier": project.paths.classifier(dataset, *cell),
        },
        _finetuning_depends(config, dataset, view, section),
        {evaluation.kind(protocol): running_settings(config.jobs.finetune, section)},
        device=project.device_of(dataset),
        shard_count=config.shard_count(dataset),
    )


def _finetuning_depends(config: Config, dataset: str, view: str, section: Finetune) -> Document:
    """Return the settings outside of a protocol's section that its training and its test depend on."""
    recipe = config.recipe_of(dataset)
    depends = _clips(config, dataset, view)
    if section.head == "probe":
        depends |= mirror_settings(recipe, [view])
        depends = merged(depends, probe_settings(recipe.clip))
    return depends


def ensemble(
    project: Project,
    dataset: str,
    run: str,
    pretraining: str,
    protocol: str,
    split: str,
    name: str = ENSEMBLE,
) -> Job:
    """Return the job that evaluates several views together, by their features or their scores."""
    paths = project.paths
    evaluation = project.config.recipe_of(dataset).evaluation
    views = joined_views(project.config, dataset, pretraining, name, protocol)
    sources = dict.fromkeys(views, (run, pretraining))
    if name == ENSEMBLE_UNTRAINED:  # the frozen views' results lie beside those of the trained encoders
        delivered = (paths.run_for(dataset, evaluation.delivered, split), evaluation.delivered)
        sources |= dict.fromkeys(project.config.views_of(dataset).frozen, delivered)
    fusion: Document = {"ensemble": evaluation.weights_of(views)}
    teachers = {}
    multi_label = multi_label_key(project.config, dataset)
    if multi_label or evaluation.fuses_features(protocol):
        fusion |= multi_label
        fusion["ensemble_views"] = evaluation.ensemble_views
        if evaluation.kind(protocol) == "linear":
            of_model = (name, pretraining) == (ENSEMBLE, evaluation.delivered)
            fusion |= classifier_keys(project.config, dataset, of_model=of_model)
            if views == project.config.views_of(dataset).classified:  # the model, or its untrained baseline
                is_compared = of_model and not project.config.views_of(dataset).encoded
                teachers = teacher_features(project, dataset, run, pretraining, split, always=is_compared)
        if evaluation.kind(protocol) in ("linear", "retrieval"):
            fusion |= head_keys(project.config, dataset, paths.seed_of(run))
        files = [paths.features(dataset, *sources[view], view) for view in views]
        manifest = [project.manifest(dataset, split)]
    else:
        files = [paths.scores(dataset, *sources[view], view, protocol, split) for view in views]
        manifest = []
    return _metrics(
        project,
        dataset,
        Cell(run, pretraining, name, protocol, split),
        {"views": [*files, *teachers.values()], "manifest": manifest},
        {
            "evaluation": {"multi_label": None, **fusion, "teachers": sorted(teachers) or None},
            "views": sorted(views),
        },
        fusion,
        view=None if name == ENSEMBLE else name,
        inputs=[f"{view}={file}" for view, file in zip(views, files, strict=True)],
        teachers=[f"{view}={file}" for view, file in teachers.items()],
        manifest=manifest,
    )


def _frames(project: Project, dataset: str, run: str, pretraining: str, view: str, split: str) -> Inputs:
    """Return the inputs of a job that runs an encoder, which may come from another data set."""
    if pretraining in project.config.datasets[dataset].checkpoints:
        encoder = project.paths.imported(dataset, pretraining, view)
    else:
        encoder = project.paths.encoder(project.config.trained_on(dataset), run, pretraining, view)
    return {
        "manifest": project.manifest(dataset, split),
        "shards": project.paths.shards_read(dataset, [view]),
        "encoder": encoder,
    }


def _clips(config: Config, dataset: str, view: str) -> Document:
    """Return the settings of an encoder's clips, and the data sets that encoder and shards come from."""
    return {
        **clip_settings(config.recipe_of(dataset).clip, [view], without={"predicted_blocks"}),
        "encoders of": config.trained_on(dataset),
        "shards of": config.owner_of_shards(dataset),
    }


def _title(dataset: str, protocol: str) -> str:
    return f"evaluation ({protocol}) of {dataset}"


def _metrics(
    project: Project,
    dataset: str,
    cell: Cell,
    inputs: Inputs,
    depends: Document = _NONE,
    extra_settings: Document = _NONE,
    /,
    **options: Any,
) -> Job:
    """Build a job that computes metrics, adding the settings and options that all such jobs have."""
    evaluation = project.config.recipe_of(dataset).evaluation
    seed = project.paths.seed_of(cell.run)
    kind = evaluation.kind(cell.protocol)
    section = evaluation.section(cell.protocol)
    recorded: Document = {}
    settings: Document = {}
    if cell.view not in ENSEMBLES or evaluation.fuses_features(cell.protocol):
        recorded[kind] = protocol_settings(section)
        settings[kind] = changed_keys(section, {"like"})
    finetune_version = STAGES["ensemble" if cell.view in ENSEMBLES else "evaluate_finetuned"]
    version = finetune_version if isinstance(section, Finetune) else version_of(kind)
    labels = labels_key(project.config, dataset)
    job = project.job(
        project.paths.metrics(dataset, *cell),
        _title(dataset, cell.protocol),
        inputs,
        merged({"version": version, "kind": kind, "seed": seed, "evaluation": recorded}, depends, labels),
        protocol=kind,
        name=cell.protocol,
        split=cell.split,
        seed=seed,
        settings=merged(settings, extra_settings, labels),
        **options,
    )
    return replace(job, code=plugin_code([PROTOCOLS[kind].part], section))
