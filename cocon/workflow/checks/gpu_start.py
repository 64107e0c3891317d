"""Checks the GPUs of this machine before the first job of a run."""

import logging
import os
import subprocess
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cocon.config.load import dump_settings
from cocon.config.schema import Config, Recipe
from cocon.datasets.manifest import TRAIN
from cocon.errors import ConfigError
from cocon.machine import gpu_check
from cocon.machine.gpu import Card, Survey
from cocon.machine.gpu_lease import visible_devices
from cocon.registry.backends import backend_named
from cocon.registry.rules import rule_named
from cocon.registry.views import view_named
from cocon.training.memory import Footprint, Need, check_fit, largest_need
from cocon.workflow.project import Project
from cocon.workflow.stages.extraction import backend_of

_TIMEOUT_SECONDS = 300


@dataclass(frozen=True)
class GpuWork:
    """A job that is about to run, and asks for a GPU.

    Attributes:
        rule: the name of its rule.
        wildcards: its values, by name.
    """

    rule: str
    wildcards: Mapping[str, str]

    def insists(self, project: Project) -> bool:
        """Return whether the job fails rather than compute on the CPU, also with ``device: auto``."""
        return "dataset" in self.wildcards and project.insists_on_gpu(self.wildcards["dataset"])

    def part(self, config: Config) -> str:
        """Return which of :data:`cocon.machine.gpu_check.PARTS` the job computes."""
        if not rule_named(self.rule).uses_backend:
            return "training"
        view = self.wildcards.get("view", "pose")
        if view_named(view).is_pretrained:
            return "published"
        return backend_named(view, backend_of(config.recipe_of(self.wildcards["dataset"]), view)).gpu_part


def prepare_gpus(project: Project, found: Survey, work: Sequence[GpuWork], log: logging.Logger) -> None:
    """Name the device, hide GPUs that do not work, and test the others for the planned jobs.

    Args:
        project: the project of the run.
        found: the GPUs of this machine.
        work: the jobs that ask for one.
        log: Snakemake's logger, which does not fill in ``%s``.

    Raises:
        ConfigError: ``device`` is ``cuda`` and a job could not use a GPU; or a training cannot fit.
    """
    config = project.config
    required = config.device == "cuda"
    if required and work:
        found.require()
    if found.problem:
        log.warning(found.warning)
    if found.cards or not found.problem:
        log.info(f"device: {found}", extra={"device": True})
    found.hide_unusable()
    # The jobs number these from 0; of equal cards one is checked.
    kinds = {str(card): index for index, card in enumerate(found.cards)}
    can_train = True
    busy_cards = set[str]()
    for part in dict.fromkeys(job.part(config) for job in work):
        for kind, index in kinds.items():
            verdict = gpu_check.verdict_of(part, index, kind)
            if required or any(job.insists(project) for job in work if job.part(config) == part):
                verdict.require()
            for line in filter(None, [verdict.warning, *verdict.slower]):
                log.warning(line)
            if part == "training" and verdict.fault:
                can_train = False
            if verdict.taken:
                busy_cards.add(kind)
    # This is no error: the other program may end, or be another run, for which the jobs wait.
    for kind in sorted(busy_cards):
        log.warning(
            f"the GPU {kind} is full or busy now, and a job fails if it still is at its start; "
            "`nvidia-smi` lists the programs that use it"
        )
    if found.cards and can_train and gpu_check.is_on():
        card = min(found.cards, key=lambda card: card.memory)  # a job may get any
        for dataset in dict.fromkeys(job.wildcards.get("dataset", "") for job in work):
            dataset_work = [job for job in work if job.wildcards.get("dataset") == dataset]
            try:
                need = _need(project, dataset, dataset_work, card)
            except subprocess.SubprocessError as error:  # no reason to stop a run
                log.warning(f"whether the training fits the GPU is not known: {gpu_check.last_words(error)}")
                continue
            if need and (warning := _check_fit(need, card, found, config.datasets[dataset].recipe)):
                log.warning(warning)


def _check_fit(need: Need, smallest: Card, found: Survey, recipe: str) -> str:
    """Do what :func:`check_fit` does, but first advise to leave out small cards if others are enough."""
    # The variable has been set to the working cards, in their order.
    names = [
        name
        for name, card in zip(visible_devices(os.environ), found.cards, strict=True)
        if card.memory > smallest.memory and card.memory >= need.bytes
    ]
    advice = f"to use only the larger GPUs, put `CUDA_VISIBLE_DEVICES={','.join(names)}` before the command"
    try:
        warning = check_fit(need, smallest, recipe)
    except ConfigError as error:
        if names:
            error.hint = f"{advice}; or {error.hint}"
        raise
    return f"{warning}; or, {advice}" if warning and names else warning


def _need(project: Project, dataset: str, work: Sequence[GpuWork], card: Card) -> Need | None:
    jobs = [job for job in work if rule_named(job.rule).trains]
    if not jobs:
        return None
    recipe = project.config.recipe_of(dataset)
    trainings: dict[str, dict[str, Footprint]] = defaultdict(dict)
    for view, footprint in _footprints(recipe, project.config.views_of(dataset)).items():
        for job in jobs:
            if job.wildcards.get("view", view) == view:
                section = job.wildcards.get("protocol") or rule_named(job.rule).trains
                trainings[section][view] = footprint
    videos = [video for video in project.lists.videos(dataset) if video.label]
    splits = {job.wildcards.get("split", "") for job in jobs}
    labelled = max(sum(video.splits.get(split) == TRAIN for video in videos) for split in splits)
    return largest_need(recipe, project.config.jobs, trainings, bf16=card.has_bf16, labelled=labelled)


def _footprints(recipe: Recipe, views: Sequence[str]) -> dict[str, Footprint]:
    arguments = [dump_settings(recipe.clip), dump_settings(recipe.network), *views]
    counted = gpu_check.answer_of("cocon.training.memory", arguments, _TIMEOUT_SECONDS)
    return {view: Footprint(**footprint) for view, footprint in counted.items()}
