"""Tells a project of a release up to 0.14.0 if its classifier neglects rare classes."""

import logging
from collections import Counter

from cocon.config.compat.defaults import kept_keys
from cocon.config.compat.releases import release_for
from cocon.datasets.labels.counts import are_unequal
from cocon.workflow.project import Project

log = logging.getLogger(__name__)


def warn_of_rare_classes(project: Project, dataset: str) -> None:
    """Say how to get the current classifier, if a project of unequal classes keeps that of 0.14.0."""
    config = project.config
    section = config.datasets[dataset]
    evaluation = config.recipe_of(dataset).evaluation
    if not (section.own and evaluation.legacy_classifier and evaluation.ensemble_views == "weighted"):
        return
    if not are_unequal(
        Counter(video.label for video in project.lists.videos(dataset) if video.label).values()
    ):
        return
    remedy = f"`recipes: {{{section.recipe}: {{evaluation: {{legacy_classifier: false}}}}}}` to its settings"
    # In an earlier project, the new defaults would also change how views are extracted.
    is_only_change = list(kept_keys(config, dataset)) == ["evaluation.legacy_classifier"]
    if is_only_change and release_for(config, dataset) == "0.14.0":
        remedy = "--new-defaults to your `cocon run`"
    log.warning(
        "%s has classes of unequal size, and keeps an earlier classifier that neglects rare ones; for the "
        "current one, which extracts and pretrains nothing, add %s",
        *(dataset, remedy),
    )
