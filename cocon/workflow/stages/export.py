"""The job that exports the encoders of a data set's model for other programs."""

from cocon.registry.pretrainings import RANDOM
from cocon.versions import STAGES
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.stages.evaluated import check_has_encoders, model_views_setting
from cocon.workflow.stages.observed import observed_settings


def export(project: Project, dataset: str, pretraining: str) -> Job:
    """Return the job that exports encoders; the arguments are the wildcards of its rule.

    An encoder records only how its own view was extracted, and a random one not even that. Whatever else the
    export needs to know, it reads from the shards.
    """
    config = project.config
    paths = project.paths
    section = config.datasets[dataset]
    source = config.trained_on(dataset)
    check_has_encoders(config, dataset, "export")
    views = config.views_of(dataset).encoded
    followed = config.recipe_of(source).clip.follows
    reads_shards = pretraining == RANDOM or (followed and followed not in views)
    evaluated = pretraining in config.recipe_of(dataset).evaluation.pretrainings and not section.pretrain_on
    settings = observed_settings(project, dataset)
    if teachers := config.views_of(dataset).only_for_pretraining:
        settings["training_views"] = teachers
    return project.job(
        f"{paths.dataset(dataset)}/export/{pretraining}",
        f"export of {dataset}",
        {
            "encoders": paths.encoders(source, "", pretraining, views),
            "shards": paths.shards_read(source, views) if reads_shards else [],
            "summary": [paths.summary(dataset)] if section.card_accuracies and evaluated else [],
        },
        {"version": STAGES["export"], "encoders of": source, **model_views_setting(config, dataset)},
        dataset=source,
        # Given encoders may have followed a view that this project lacks, so it uses its own crops.
        framing=config.recipe_of(source).clip.framing if paths.given_encoders(dataset) else None,
        settings=settings or None,
        shard_count=config.shard_count(source),
    )
