"""Checks the GPUs of this machine before the first job of a run."""

import logging
import os
from collections import defaultdict
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial

from cocon.config.schema import Config
from cocon.datasets.manifest import TRAIN
from cocon.machine.gpu import check
from cocon.machine.gpu.cards import Card, device_order
from cocon.machine.gpu.choice import Survey
from cocon.planning.memory import footprint
from cocon.registry.backends import backend_named
from cocon.registry.rules import rule_named
from cocon.registry.views import view_named
from cocon.training.memory import Footprint, Need, check_fit, largest_need
from cocon.workflow.project import Project
from cocon.workflow.stages.extraction import backend_of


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
        """Return which of :data:`cocon.machine.gpu.check.PARTS` the job computes."""
        if not rule_named(self.rule).uses_backend:
            return "training"
        view = self.wildcards.get("view", "pose")
        if view_named(view).is_pretrained:
            return "published"
        return backend_named(view, backend_of(config.recipe_of(self.wildcards["dataset"]), view)).gpu_part


def prepare_gpus(project: Project, survey: Survey, work: Sequence[GpuWork], log: logging.Logger) -> None:
    """Name the device, hide GPUs that do not work, and test the others for the planned jobs.

    Args:
        project: the project of the run.
        survey: the GPUs of this machine.
        work: the jobs that ask for one.
        log: Snakemake's logger, which does not fill in ``%s``.

    Raises:
        ConfigError: ``device`` is ``cuda`` and a job could not use a GPU; or a training cannot fit.
    """
    config = project.config
    required = config.device == "cuda"
    if required and work:
        survey.require()
    if survey.problem:
        log.warning(survey.warning)
    if survey.cards or not survey.problem:
        log.info(f"device: {survey}", extra={"device": True})
    parts = dict.fromkeys((job.part(config) for job in work), required)
    parts |= {job.part(config): True for job in work if job.insists(project)}
    os.environ.update(device_order())  # as in the survey
    idle = [card for card in survey.cards if card.free >= card.used]
    if survey.cards and work and not idle:
        log.warning("other programs fill most of the GPU; a job waits for room, and its log names them")
    faulty = {part: _faulty_cards(part, idle, log, required=insists) for part, insists in parts.items()}
    sound = tuple(card for card in survey.cards if not any(card in cards for cards in faulty.values()))
    survey = replace(survey, cards=sound or survey.cards)
    survey.hide_unusable()
    if survey.cards and survey.cards[0] not in faulty.get("training", ()) and check.is_on():
        # A job leases the largest cards if the others are too small.
        together = max(config.jobs.pretrain_stage1.gpus, config.jobs.pretrain_stage2.gpus)
        card = sorted(survey.cards, key=lambda card: card.memory)[-together:][0]
        for dataset in dict.fromkeys(job.wildcards.get("dataset", "") for job in work):
            dataset_work = [job for job in work if job.wildcards.get("dataset") == dataset]
            need = _need(project, dataset, dataset_work, card)
            if need and (warning := check_fit(need, card, config.datasets[dataset].recipe)):
                log.warning(warning)


def _faulty_cards(part: str, cards: Sequence[Card], log: logging.Logger, *, required: bool) -> list[Card]:
    """Check a part on all these cards at once. Any other card is checked by the job that gets it."""
    with ThreadPoolExecutor() as pool:
        verdicts = list(pool.map(partial(check.verdict_of, part), cards))
    if required and verdicts and all(verdict.fault for verdict in verdicts):
        verdicts[0].require()
    lines = [line for verdict in verdicts for line in (verdict.warning, *verdict.slower) if line]
    for line in dict.fromkeys(lines):
        log.warning(line)
    return [card for card, verdict in zip(cards, verdicts, strict=True) if verdict.fault]


def _need(project: Project, dataset: str, work: Sequence[GpuWork], card: Card) -> Need | None:
    jobs = [job for job in work if rule_named(job.rule).trains]
    if not jobs:
        return None
    recipe = project.config.recipe_of(dataset)
    trainings: dict[str, dict[str, Footprint]] = defaultdict(dict)
    for view in project.config.views_of(dataset).of_video:
        for job in jobs:
            if job.wildcards.get("view", view) == view:
                section = job.wildcards.get("protocol") or rule_named(job.rule).trains
                trainings[section][view] = footprint(recipe, view)
    videos = [video for video in project.lists.videos(dataset) if video.label]
    splits = {job.wildcards.get("split", "") for job in jobs}
    labelled = max(sum(video.splits.get(split) == TRAIN for video in videos) for split in splits)
    return largest_need(recipe, project.config.jobs, trainings, bf16=card.has_bf16, labelled=labelled)
