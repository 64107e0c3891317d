"""Where the jobs of a run are executed: on this machine or on a cluster, and with how many GPUs."""

import os
from collections.abc import Callable
from typing import Any

from snakemake.logging import logger
from snakemake.settings.types import DeploymentMethod

from cocon.machine.gpu import Survey, find_gpus
from cocon.machine.gpu_driver import CONDA_CUDA, within_reach
from cocon.machine.host import available_cores, gpu_count
from cocon.registry.rules import rule_named
from cocon.wiring.patches.benchmarks import count_forked_jobs
from cocon.wiring.patches.planning import enable_conda, plans_for_cluster
from cocon.workflow.checks.gpu_start import GpuWork, prepare_gpus
from cocon.workflow.project import Project
from cocon.workflow.setup import backend_choice
from cocon.workflow.stages.resources import Gpus

#: Conda's variables for environments whose jobs get a GPU. Unasked, it may install builds for the CPU, and on
#: a login node it always does.
_CUDA_BUILDS = {
    "CONDA_OVERRIDE_CUDA": CONDA_CUDA,
    "CONDA_PINNED_PACKAGES": "pytorch=*=cuda*&torchvision=*=cuda*&detectron2=*=cuda*",
}


class Machine:
    """The machine or cluster on which Snakemake's ``workflow`` runs the jobs of a ``project``.

    Attributes:
        gpus: tells the rules how many GPUs, threads and megabytes their jobs request.
    """

    def __init__(self, workflow: Any, project: Project, own_name: Callable[[str], str]) -> None:
        self._own_name = own_name
        self._workflow = workflow
        self._project = project
        self._survey: Survey | None = None
        self.gpus = Gpus(project.config, gpu_count(), self.is_cluster)
        project.has_gpu = lambda: self.gpus.of_job() > 0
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
        config = self._project.config
        jobs = [
            job
            for job in self._workflow.dag.needrun_jobs()
            if rule_named(self._own_name(job.rule.name)).uses_backend
        ]
        datasets = {job.wildcards.dataset for job in jobs if job.conda_env_spec}
        if any(backend_choice.uses_conda(config, dataset) for dataset in datasets):
            enable_conda(self._workflow)
        if self.uses_conda and self.gpus.of_job():
            for name, value in _CUDA_BUILDS.items():
                os.environ.setdefault(name, value)

    def count_gpus(self, *, ask_torch: bool) -> None:
        """Let as many local jobs have a GPU at a time as there are GPUs, unless ``--resources`` is given.

        Args:
            ask_torch: count only the GPUs that torch can use, which takes seconds. Otherwise all visible
                devices count, and torch is only asked where a GPU has no device file, as under WSL.
        """
        if self.is_cluster():
            return
        config = self._project.config
        only_torch_can_count = within_reach() and not self.gpus.here
        wants_survey = ask_torch or only_torch_can_count
        if wants_survey and config.device != "cpu" and not config.container:  # a container has its own torch
            self._ask_torch()
        if "gpu" not in self._workflow.global_resources:
            self._workflow.register_resource("gpu", max(1, self.gpus.here))
        if self.gpus.here:
            self.gpus.cores_per_gpu = (self._workflow.resource_settings.cores or 0) // self.gpus.here

    def _ask_torch(self) -> None:
        survey = find_gpus()
        backends_have_own_torch = self.uses_conda or self._project.config.interpreters
        if not survey.cards and self.gpus.here and backends_have_own_torch:
            # Their torch may work where ours does not, so each job tries for itself.
            logger.warning(survey.warning)
            return
        self._survey = survey
        self.gpus.here = len(survey.cards) * int(os.environ.get("SLURM_JOB_NUM_NODES", "1"))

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
        jobs = [job for job in jobs if job.wildcards.get("dataset") in self._project.config.datasets]
        work = [GpuWork(self._own_name(job.rule.name), dict(job.wildcards.items())) for job in jobs]
        prepare_gpus(self._project, self._survey, work, logger)
