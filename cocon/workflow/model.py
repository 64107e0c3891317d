"""The job that writes the model of a data set."""

from cocon.config.keys_read import clip_settings, mirror_settings, protocol_settings
from cocon.datasets.manifest import TRAIN
from cocon.datasets.own.unlabelled import has_classes, has_report, is_untrimmed, uses_unlabelled
from cocon.timelines.workflow import events
from cocon.timelines.workflow.motifs import motif_files
from cocon.versions import STAGES
from cocon.workflow.encoders import check_training
from cocon.workflow.evaluated import cells_of, features_read, joined_views
from cocon.workflow.evaluation import classifier_keys, features_of_all
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project


def model(project: Project, dataset: str) -> Job:
    """Return the job that writes the model, from the encoders that the first split is evaluated with."""
    config = project.config
    paths = project.paths
    recipe = project.config.recipe_of(dataset)
    evaluation = recipe.evaluation
    split = project.lists.splits(dataset)[0]
    pretraining = evaluation.delivered
    trained = config.encoded_views_of(dataset)
    run = paths.run_for(dataset, pretraining, split)
    views = joined_views(config, dataset, pretraining)
    videos = project.lists.videos(dataset)
    roles = {role for video in videos if video.label for role in video.splits.values()}
    uses_stored_features = TRAIN in roles or features_of_all(config, dataset)
    manifest = paths.manifest(dataset)
    timelines = events.evaluated(project, dataset)
    untrimmed = is_untrimmed(config.datasets[dataset])
    sample = {}
    if untrimmed and not (evaluation.of_clips and has_classes(videos)):
        # There is no classifier of clips, and a few parts of the recordings standardise the similarity.
        sample = {"sample": 32}
        uses_stored_features = False
        manifest = paths.training_videos(dataset, project.table_suffix(dataset, split))
    features = {
        view: paths.features(dataset, run, pretraining, view) for view in views if uses_stored_features
    }
    summary = [paths.summary(dataset)] if timelines or has_report(config.datasets[dataset], videos) else []
    probes = []
    if timelines and sample:
        # The card states only the accuracies of the model's own encoders, so it need not wait for the others.
        summary = []
        probes = own_probes(project, dataset)
    fusion = {
        "ensemble": {view: weight for view, weight in evaluation.ensemble.items() if view in views},
        "ensemble_views": evaluation.ensemble_views,
        **classifier_keys(config, dataset, of_model=True),
    }
    dataset_keys = changed_keys(config.datasets[dataset])
    mirror = mirror_settings(recipe, views)
    protocols = {name: evaluation.section(name) for name in ("linear", "retrieval")}
    settings = {"clip": changed_keys(recipe.clip), **fusion, **mirror, **sample}
    settings |= {name: changed_keys(section) for name, section in protocols.items()}
    table_keys = {key: dataset_keys[key] for key in ("columns", "unmarked") if key in dataset_keys}
    if untrimmed and table_keys:
        settings["table"] = table_keys
    if "observed" in dataset_keys:
        settings["observed"] = dataset_keys["observed"]
    motifs = motif_files(project, dataset)
    # When the labels are taken away again, no input is newer, and yet the motifs become the classes.
    kind_of_classes = {"classes": "motifs" if motifs else "labels"} if "motifs" in dataset_keys else {}
    return project.job(
        f"{paths.dataset(dataset)}/model",
        f"model of {dataset}",
        {
            "manifest": manifest,
            "shards": paths.shards_read(dataset, views),
            "encoders": paths.encoders(config.trained_on(dataset), run, pretraining, trained),
            "features": list(features.values()),
            "summary": summary,
            "metrics": probes,
            "events": timelines or motifs,
        },
        {
            "version": STAGES["model"],
            "encoders": pretraining,
            "split": split,
            "views": sorted(views),
            "evaluation": fusion | {name: protocol_settings(section) for name, section in protocols.items()},
            **clip_settings(recipe.clip, trained, without={"predicted_blocks"}),
            **mirror,
            **kind_of_classes,
        },
        frozen=[view for view in views if view not in trained],
        features=[f"{view}={file}" for view, file in features.items()],
        split=split,
        summary=summary,
        metrics=probes,
        events=timelines,
        motifs=motifs,
        settings=settings,
        device=config.device,
        shard_count=config.shard_count(dataset),
    )


def own_probes(project: Project, dataset: str) -> list[str]:
    """Return the metrics files of the probes on the time steps of the model's own encoders."""
    paths = project.paths
    evaluation = project.config.recipe_of(dataset).evaluation
    return [
        paths.metrics(dataset, *cell)
        for cell in cells_of(paths, dataset, project.lists.splits(dataset)[:1])
        if evaluation.reads_steps(cell.protocol) and cell.pretraining == evaluation.delivered
    ]


def target(project: Project, dataset: str) -> list[str]:
    """Return the files of the target ``model_<dataset>``, including all that `cocon suggest` reads."""
    config = project.config
    paths = project.paths
    check_training(project, dataset, [config.recipe_of(dataset).evaluation.delivered])
    files = [f"{paths.dataset(dataset)}/model"]
    if views := events.views_of_steps(config, dataset):
        files += [paths.instants(dataset, view) for view in views]
        files += [paths.event_table(dataset), paths.manifest(dataset), *motif_files(project, dataset)]
    elif uses_unlabelled(config.datasets[dataset]):
        files += features_read(paths, dataset, project.lists.splits(dataset)[:1])
    if timelines := events.evaluated(project, dataset):
        files += [*timelines, paths.summary(dataset)]
    return files
