"""Where the jobs of a run are executed: on this machine or on a cluster, with which GPUs and memory."""

import os
from collections import Counter
from typing import Any

from snakemake.logging import logger
from snakemake.settings.types import DeploymentMethod

from cocon.datasets.findings import named
from cocon.machine.gpu.builds import CONDA_CUDA
from cocon.machine.gpu.cards import card_called, listed_cards, visible_devices, within_reach
from cocon.machine.gpu.choice import Survey, find_gpus
from cocon.machine.host import allocated_nodes, available_cores
from cocon.machine.memory import memory_mb
from cocon.planning.gpu_start import GpuWork, prepare_gpus
from cocon.planning.memory import MAY_NOT_FIT
from cocon.planning.needs import Needs
from cocon.registry.rules import rule_named
from cocon.text.terminal import size_in_words
from cocon.wiring.patches.benchmarks import count_forked_jobs
from cocon.wiring.patches.planning import enable_conda, plans_for_cluster
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow import backend_choice
from cocon.workflow.stages.resources import Gpus

#: Conda's variables for environments whose jobs get a GPU. Unasked, it may install builds for the CPU, and on
#: a login node it always does.
_CUDA_BUILDS = {
    "CONDA_OVERRIDE_CUDA": CONDA_CUDA,
    "CONDA_PINNED_PACKAGES": "pytorch=*=cuda*&torchvision=*=cuda*&detectron2=*=cuda*",
}


class Machine(PartOfRun):
    """The machine or cluster on which Snakemake runs the jobs of a project.

    Attributes:
        gpus: tells the rules how many GPUs and threads their jobs request. The dry run, the estimates and
            the checks ask it too.
        needs: tells them the memory and the time.
        memory_mb: what all local jobs may fill together; 0 on a cluster, and until the planning begins.
        largest_requests: by rule, the most MB that one of its jobs has asked for.
    """

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self._survey: Survey | None = None
        self.gpus = Gpus(self._config, len(visible_devices()) * allocated_nodes(), self.is_cluster)
        self.needs = Needs(run.project, self.gpus)
        self.memory_mb = 0
        self.largest_requests: Counter[str] = Counter()
        self._warned_rules: set[str] = set()
        run.project.has_gpu = lambda: self.gpus.of_job() > 0
        count_forked_jobs()  # in every process, since a rule with `run:` measures itself

    def is_cluster(self) -> bool:
        """Return whether jobs go to a cluster, or this is one of them. It is known once planning begins."""
        return plans_for_cluster(self._workflow)

    def cores(self) -> int | None:
        """Return the number of this machine's cores that jobs may use, or None if they go to a cluster."""
        if self.is_cluster():
            return None
        return min(available_cores(), self._workflow.resource_settings.cores or available_cores())

    @property
    def uses_conda(self) -> bool:
        """Whether backends run in conda environments of their own, as with ``--sdm conda``."""
        return DeploymentMethod.CONDA in self._workflow.deployment_settings.deployment_method

    def prepare_conda(self) -> None:
        """Switch conda on if a planned job needs it for a backend that was chosen for the user."""
        jobs = [
            job
            for job in self._workflow.dag.needrun_jobs()
            if rule_named(self._own_name(job.rule.name)).uses_backend
        ]
        datasets = {job.wildcards.dataset for job in jobs if job.conda_env_spec}
        if any(backend_choice.uses_conda(self._config, dataset) for dataset in datasets):
            enable_conda(self._workflow)
        if self.uses_conda and self.gpus.of_job():
            for name, value in _CUDA_BUILDS.items():
                os.environ.setdefault(name, value)

    def count_gpus(self, *, ask_torch: bool) -> None:
        """Decide how many GPUs a local run uses: those that work, but no more than ``--resources`` allows.

        Args:
            ask_torch: always count only the GPUs that torch can use, which takes seconds. Otherwise it is
                only asked where a GPU has no device file, as under WSL, or where one of several may not work.
        """
        if self.is_cluster():
            return
        config = self._config
        allowed = gpus_allowed(self._workflow.global_resources, config.device)
        if config.device != "cpu" and not config.container:  # a container has its own torch
            only_torch_can_count = within_reach() and not self.gpus.here
            if ask_torch or only_torch_can_count or (self.gpus.here > 1 and find_gpus().cards):
                self._ask_torch()
        if allowed is None:
            self._workflow.register_resource("gpu", max(1, self.gpus.here))
        else:
            self.gpus.here = min(self.gpus.here, allowed)
        cores = self._workflow.resource_settings.cores
        if self.gpus.here and cores:
            self.gpus.cores_per_gpu = max(1, cores // self.gpus.here)
        if self.gpus.here and "SLURM_JOB_ID" not in os.environ:
            self._measure_cards()

    def _measure_cards(self) -> None:
        """Tell the rules the memory and the precision of the GPUs, by which small jobs share them."""
        listed = listed_cards()
        cards = (
            self._survey.cards if self._survey else [card_called(name, listed) for name in visible_devices()]
        )
        if cards and not any(card.is_exclusive for card in cards):
            self.gpus.card_mb = min(card.memory for card in cards) >> 20
            self.gpus.has_bf16 = all(card.has_bf16 for card in cards)

    def limit_memory(self) -> None:
        """Let local jobs run together only while they fit into the memory, or into that of ``--resources``.

        Snakemake lowers a larger request to the limit, so that such a job runs alone.
        """
        if self.is_cluster():
            return
        allowed = _limit_of(self._workflow.global_resources, "mem_mb")
        if allowed is None:
            allowed = memory_mb()  # of this node: only trainings can leave it, and they need not
            self._workflow.register_resource("mem_mb", allowed)
        self.memory_mb = allowed

    def limit_timed_jobs(self) -> None:
        """Keep the jobs of a smoke test from slowing each other if ``--cores`` exceeds the machine's."""
        cores = self.cores()
        if cores and cores < (self._workflow.resource_settings.cores or 0):
            self._workflow.register_resource("timed_cores", cores)

    def timed_cores(self, wildcards: Any, threads: int) -> int:
        """Return how much of that resource a job of a smoke test takes; Snakemake passes the arguments."""
        return min(threads, self.cores() or threads)

    def warn_of_large_jobs(self) -> None:
        """Name the rules of the planned jobs that need more memory than there is."""
        if not self.memory_mb:
            return
        jobs = self._workflow.dag.needrun_jobs()
        rules = {job.rule.name for job in jobs if job.resources.get("mem_mb") == self.memory_mb}
        phrases = []
        for rule in sorted(rules - self._warned_rules, key=lambda rule: -self.largest_requests[rule]):
            if (request := self.largest_requests[rule]) > self.memory_mb:
                phrases.append(f"{rule} {size_in_words(1e6 * request)}")
        self._warned_rules |= rules
        if phrases:
            limit = size_in_words(1e6 * self.memory_mb)
            logger.warning(
                f"some jobs need more than the {limit} of memory ({named(phrases)}): {MAY_NOT_FIT}"
            )

    def _ask_torch(self) -> None:
        survey = find_gpus()
        backends_have_own_torch = self.uses_conda or self._config.interpreters
        if not survey.cards and self.gpus.here and backends_have_own_torch:
            # Their torch may work where ours does not, so each job tries for itself.
            logger.warning(survey.warning)
            return
        self._survey = survey
        self.gpus.here = len(survey.cards) * allocated_nodes()

    def check_gpus(self, *, required: bool) -> None:
        """Name the device of the run.

        Args:
            required: whether a GPU that is there, but cannot be used, is an error also with ``device: auto``.

        Raises:
            ConfigError: a planned job could not use it.
        """
        if self._survey is None:
            return
        if required and self._survey.problem:
            self._survey.require()
        jobs = [job for job in self._workflow.dag.needrun_jobs() if job.resources.get("gpu")]
        jobs = [job for job in jobs if job.wildcards.get("dataset") in self._config.datasets]
        work = [GpuWork(self._own_name(job.rule.name), dict(job.wildcards.items())) for job in jobs]
        prepare_gpus(self._project, self._survey, work, logger)


def gpus_allowed(limits: Any, device: str) -> int | None:
    """Return how many GPUs Snakemake's ``--resources`` allow, if they say; with 0, hide them all."""
    allowed = _limit_of(limits, "gpu")
    if allowed == 0 and device == "auto":
        os.environ["CUDA_VISIBLE_DEVICES"] = ""  # a job would use one although it was given none
    return allowed


def _limit_of(limits: Any, resource: str) -> int | None:
    """Return how much of a resource the command line or a profile allows, if they say."""
    if resource not in limits:
        return None
    limit = limits[resource]
    return int(getattr(limit, "value", limit))  # newer versions of Snakemake wrap it
