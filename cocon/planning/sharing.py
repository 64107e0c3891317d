"""How many jobs of a kind share one GPU of this machine, and what each of them needs of it.

A fine-tuning of 8 clips fills neither the memory nor the time of a GPU, and an extraction spends its first
seconds on imports. Each stays a job of its own, and ``cocon lease`` keeps it to its share.
"""

from typing import NamedTuple

from cocon.config.schema import Finetune, Recipe, Training
from cocon.config.schema.jobs import GpuJob
from cocon.machine.gpu.lease import SHARES
from cocon.planning import memory
from cocon.registry.views import view_named
from cocon.workflow.stages.resources import Gpus

#: The MB that CUDA itself takes on a card, and those of a network's weights, gradients and two moments.
_CONTEXT_MB = 600
_WEIGHTS_MB = 250
#: With so many MB, the networks of an extraction take batches that keep a GPU busy.
_EXTRACTION_MB = 3500
#: The least cores of a training: one launches kernels, and the others load. JPEG takes longest to decode.
_LEAST_THREADS = 2
_LEAST_THREADS_OF_JPEG = 4


class Share(NamedTuple):
    """What a job asks for.

    Attributes:
        jobs_per_gpu: how many such jobs fit on a card; 1 on a cluster.
        threads: its cores.
        gpu_mb: the least memory that it needs of its card, and so waits for.
    """

    jobs_per_gpu: int
    threads: int
    gpu_mb: int = _CONTEXT_MB + _WEIGHTS_MB


class Sharing:
    """Divides the ``gpus`` of a run among its jobs."""

    def __init__(self, gpus: Gpus) -> None:
        self._gpus = gpus
        self._config = gpus.config

    def of_extraction(self, dataset: str, view: str = "pose") -> Share:
        """Return the share of a job that extracts a view; the default stands for mask and pose together.

        Two such jobs leave one of their GPU's cores to the views of the CPU, which the trainings need too.
        """
        job = self._config.jobs.extract
        gpus = self._gpus.of_extraction(dataset, view)
        cores = self._gpus.cores_per_gpu
        jobs = 2 if gpus and self._gpus.card_mb >= 2 * _EXTRACTION_MB and cores > 2 else 1
        if job.threads or not gpus or not cores:
            return Share(jobs, job.threads_with(gpus))
        return Share(jobs, max(1, min(job.per_gpu, (cores - 1) // jobs)))

    def of_pretraining(self, dataset: str, stage: str, view: str = "") -> Share:
        """Return the share of ``stage1`` of a view, or of ``stage2``, which has its cards to itself."""
        recipe = self._config.recipe_of(dataset)
        job = getattr(self._config.jobs, f"pretrain_{stage}")
        section = getattr(recipe.pretraining, stage)
        views = [view] if view else self._config.views_of(dataset).encoded_in_training
        passes = [self._pass_mb(recipe, name, recipe.pretraining, section.batch_size) for name in views]
        least = max(passes, default=0)  # the other passes can be repeated
        if not view or job.processes > 1:
            return Share(1, self._gpus.threads(job, job.gpus, views), round(_CONTEXT_MB + least))
        return self._of_training(dataset, view, job, least, section.contrasted_clips(1) // section.batch_size)

    def of_finetuning(self, dataset: str, protocol: str, view: str) -> Share:
        """Return the share of a protocol that trains on the frames of a view."""
        recipe = memory.with_evaluated_network(self._config, dataset)
        section = recipe.evaluation.section(protocol)
        assert isinstance(section, Finetune)
        of_pass = self._pass_mb(recipe, view, section, section.batch_size if section.backbone_rate else 1)
        return self._of_training(dataset, view, self._config.jobs.finetune, of_pass, passes=1)

    def _of_training(self, dataset: str, view: str, job: GpuJob, pass_mb: float, passes: int) -> Share:
        """Return the share in which all passes of a step keep their activations, beside the backward pass."""
        wanted_mb = _CONTEXT_MB + _WEIGHTS_MB + (passes + 1) * pass_mb
        views = len(self._config.views_of(dataset).encoded_in_training)
        cores = self._gpus.cores_per_gpu
        most = min(views, self._gpus.card_mb / wanted_mb, cores / (job.threads or _LEAST_THREADS))
        jobs = max([1, *(count for count in SHARES if count <= most)])
        least_mb = round(_CONTEXT_MB + pass_mb)
        if jobs == 1 or job.threads:
            return Share(jobs, self._gpus.threads(job, views=[view]), least_mb)
        least_threads = _LEAST_THREADS_OF_JPEG if view_named(view).content == "photograph" else _LEAST_THREADS
        threads = max(least_threads, cores // jobs)
        return Share(jobs, min(threads, self._gpus.threads(job)), least_mb)

    def _pass_mb(self, recipe: Recipe, view: str, settings: Training, clips: int) -> float:
        """Return the activations of one batch of a view."""
        is_half = settings.amp == "fp16" or (settings.amp != "off" and self._gpus.has_bf16)
        return clips * memory.activations(recipe, view) * (memory.IN_HALF if is_half else 1)
