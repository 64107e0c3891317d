"""The job that writes the model of a data set."""

from collections.abc import Collection

from cocon.config.keys_read import clip_settings, mirror_settings, protocol_settings
from cocon.datasets.manifest import TRAIN
from cocon.datasets.unlabelled import has_report, uses_unlabelled
from cocon.errors import ConfigError
from cocon.registry.pretrainings import RANDOM
from cocon.registry.views import TAUGHT_VIEWS
from cocon.versions import STAGES
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project
from cocon.workflow.stages.encoders import check_training, with_training_views
from cocon.workflow.stages.evaluated import features_read, joined_views
from cocon.workflow.stages.evaluation import (
    classifier_keys,
    features_of_all,
    head_keys,
    multi_label_key,
    teacher_features,
)
from cocon.workflow.stages.observed import observed_settings


def model(project: Project, dataset: str) -> Job:
    """Return the job that writes the model of a data set of clips."""
    has_summary = project.lists.listing(dataset).has_report(project.config.datasets[dataset])
    summary = [project.paths.summary(dataset)] if has_summary else []
    job = model_job(project, dataset, summary=summary, table_keys=["columns"])
    files = _finetuned_classifiers(project, dataset)
    options = [f"{view}={file}" for view, file in files.items()]
    section = project.config.datasets[dataset]
    paired = changed_keys(section) if section.observed and section.kind == "folder" else None
    return job.extended({"classifiers": list(files.values())}, classifiers=options, dataset=paired)


def _finetuned_classifiers(project: Project, dataset: str) -> dict[str, str]:
    """Return the classifiers of the first split by view, or nothing if the model has a linear one."""
    evaluation = project.config.recipe_of(dataset).evaluation
    if not evaluation.saves_finetuned:
        return {}
    paths = project.paths
    split = project.config.finetuned_splits(dataset, project.lists.splits(dataset))[0]
    run = paths.run_for(dataset, evaluation.delivered, split)
    files = {}
    for view in project.config.views_of(dataset).encoded:
        cell = (run, evaluation.delivered, view, evaluation.model_protocol, split)
        files[view] = paths.classifier(dataset, *cell)
    return files


def _table_of_pretraining(project: Project, dataset: str, run: str) -> str | None:
    """Return the table of a user's videos that the encoders of a run were pretrained on.

    It is no input, since it stays as it is for as long as they are kept.
    """
    source = project.config.trained_on(dataset)
    if project.config.datasets[source].kind != "folder" or project.paths.given_encoders(dataset):
        return None
    suffix = project.table_suffix(source, project.paths.pretrained_on(source, run))
    return project.paths.training_videos(source, suffix)


def model_job(
    project: Project, dataset: str, *, summary: list[str], sample: int = 0, table_keys: Collection[str] = ()
) -> Job:
    """Build the job that writes a model, from the encoders that the first split is evaluated with.

    Args:
        project: the configuration and the paths.
        dataset: the name of the data set.
        summary: the file of the accuracies that its card states, if there is one.
        sample: if not 0, no classifier of clips is fitted, and this many of the videos of pretraining
            standardise the similarity.
        table_keys: keys of the data set that the model remembers, to read other tables in the same way.
    """
    config = project.config
    paths = project.paths
    recipe = project.config.recipe_of(dataset)
    evaluation = recipe.evaluation
    split = project.lists.splits(dataset)[0]
    pretraining = evaluation.delivered
    trained = config.views_of(dataset).encoded
    run = paths.run_for(dataset, pretraining, split)
    views = joined_views(config, dataset, pretraining, protocol=evaluation.model_protocol)
    videos = project.lists.videos(dataset)
    roles = {role for video in videos if video.label for role in video.splits.values()}
    uses_stored_features = TRAIN in roles or features_of_all(config, dataset)
    manifest = paths.manifest(dataset)
    if sample:
        uses_stored_features = False
        manifest = paths.training_videos(dataset, project.table_suffix(dataset, split))
    features = {
        view: paths.features(dataset, run, pretraining, view) for view in views if uses_stored_features
    }
    teachers = (
        {} if evaluation.saves_finetuned else teacher_features(project, dataset, run, pretraining, split)
    )
    fusion = {
        "ensemble": evaluation.weights_of(views),
        "ensemble_views": evaluation.ensemble_views,
        **classifier_keys(config, dataset, of_model=True),
        **head_keys(config, dataset, config.seed),
        **multi_label_key(config, dataset),
    }
    dataset_keys = changed_keys(config.datasets[dataset])
    mirror = mirror_settings(recipe, views)
    protocols = {name: evaluation.section(name) for name in ("linear", "retrieval")}
    settings = {"clip": changed_keys(recipe.clip), **fusion, **mirror}
    if sample:
        settings["sample"] = sample
    settings |= {name: changed_keys(section) for name, section in protocols.items()}
    if table := {key: dataset_keys[key] for key in table_keys if key in dataset_keys}:
        settings["table"] = table
    settings |= observed_settings(project, dataset)
    if training_views := config.views_of(dataset).only_for_pretraining:
        settings["training_views"] = training_views
    recorded = fusion | {name: protocol_settings(section) for name, section in protocols.items()}
    recorded["teachers"] = sorted(teachers) or None
    recorded.setdefault("multi_label", None)
    encoders = paths.encoders(config.trained_on(dataset), run, pretraining, trained)
    if not set(TAUGHT_VIEWS).isdisjoint(views):
        encoders.append(paths.student(dataset, run))
    return project.job(
        f"{paths.dataset(dataset)}/model",
        f"model of {dataset}",
        {
            "manifest": manifest,
            "shards": paths.shards_read(dataset, views),
            "encoders": encoders,
            "features": [*features.values(), *teachers.values()],
            "summary": summary,
        },
        {
            "version": STAGES["model"],
            "encoders": pretraining,
            "split": split,
            "views": sorted(views),
            "evaluation": recorded | {"model_protocol": evaluation.model_protocol},
            **clip_settings(recipe.clip, trained, without={"predicted_blocks"}),
            **mirror,
        },
        frozen=[view for view in views if view not in trained],
        pretraining=None if trained else pretraining,
        features=[f"{view}={file}" for view, file in features.items()],
        teachers=[f"{view}={file}" for view, file in teachers.items()],
        split=split,
        pretrained_on=_table_of_pretraining(project, dataset, run)
        if encoders and pretraining != RANDOM
        else None,
        summary=summary,
        settings=settings,
        device=config.device,
        shard_count=config.shard_count(dataset),
    )


def target(project: Project, dataset: str) -> list[str]:
    """Return the files of the target ``model_<dataset>``, including all that `cocon suggest` reads."""
    config = project.config
    paths = project.paths
    evaluation = config.recipe_of(dataset).evaluation
    check_training(project, dataset, [evaluation.delivered])
    if evaluation.saves_finetuned and not has_report(config.datasets[dataset], project.lists.videos(dataset)):
        raise ConfigError(
            f"a fine-tuned model needs labelled videos to train and to test on, which {dataset} lacks",
            "label more videos, or set evaluation.model_protocol to linear",
        )
    encoders = with_training_views(project, dataset, [("", evaluation.delivered)])
    files = [f"{paths.dataset(dataset)}/model", *encoders]
    if uses_unlabelled(config.datasets[dataset]):
        files += features_read(paths, dataset, project.lists.splits(dataset)[:1])
    return files
