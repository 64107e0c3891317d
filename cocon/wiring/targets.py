"""The targets of the command line, such as ``eval_<data set>``."""

from typing import Any

from cocon.wiring.bindings import Bindings
from cocon.wiring.session import Session
from cocon.workflow.stages import ablations, encoders, extraction, form_jobs, given_encoders, wildcards


def inputs_by_target(session: Session, bindings: Bindings) -> dict[str, Any]:
    """Return the files or input functions of every target, by its name."""
    config = session.config
    project = session.project
    bind = bindings.from_wildcards
    after_downloads = session.downloads.target_inputs
    targets: dict[str, Any] = {}

    for name in config.datasets:
        if name in config.variants:  # only the target of its ablation makes it
            continue
        files_by_verb = {
            "eval": bind(form_jobs.eval_target, dataset=name),
            "pretrain": bind(encoders.target, dataset=name),
            "model": bind(form_jobs.model_target, dataset=name),
            "extract": bindings.stored(extraction.target(project, name)),
        }
        for verb, files in files_by_verb.items():
            targets[f"{verb}_{name}"] = after_downloads(verb, name, files)
        pretraining = config.recipe_of(name).evaluation.chosen
        source = config.trained_on(name)
        folder = f"{project.paths.dataset(name)}/export/{pretraining}"
        targets[f"export_{name}"] = after_downloads("export", source, folder)
    for name, ablation in config.ablations.items():
        targets[f"ablation_{name}"] = after_downloads(
            "ablation", ablation.dataset, bind(ablations.target, ablation=name)
        )
        if project.paths.given_encoders(ablation.dataset):
            targets[f"ablation_{name}"] = bind(given_encoders.refuse_ablation, ablation=name)
    for name in wildcards.published(config):
        targets[f"get_{name}"] = [
            project.paths.received(name),
            bind(session.downloads.postponed_files, dataset=name),
        ]
    for name in wildcards.rendered(config):
        targets[f"score_{name}"] = project.paths.scores_of_backends(name)

    # A data set or an ablation with faulty settings keeps its targets, which report the fault.
    for name in config.faulty("datasets"):
        for verb in ("eval", "pretrain", "extract", "export", "model", "get", "score"):
            targets[f"{verb}_{name}"] = bind(config.check, key=f"datasets.{name}")
    for name in config.faulty("ablations"):
        targets[f"ablation_{name}"] = bind(config.check, key=f"ablations.{name}")
    return targets
