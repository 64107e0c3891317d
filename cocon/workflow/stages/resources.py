"""The GPUs and threads that jobs request from a machine or a cluster."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from cocon.config.schema import Config
from cocon.config.schema.jobs import GpuJob, PretrainingJob
from cocon.registry.backends import backend_named
from cocon.registry.published_models import may_use_gpu
from cocon.registry.views import view_named
from cocon.workflow.stages.extraction import backend_of

#: more threads than this load clips faster than a GPU trains on them
_MOST_THREADS_PER_GPU = 16


@dataclass
class Gpus:
    """Computes the GPUs and threads that jobs request.

    Attributes:
        config: the configuration.
        here: the number of this machine's GPUs that the run may use.
        cluster: tells whether jobs go to a cluster, which is unknown until the planning begins.
        cores_per_gpu: the cores of a run on this machine, divided by its GPUs; 0 on a cluster.
        card_mb: the memory of the smallest of these GPUs, if jobs may share them; otherwise 0.
        has_bf16: whether the GPUs compute in bfloat16; unknown ones are taken to.
    """

    config: Config
    here: int
    cluster: Callable[[], bool]
    cores_per_gpu: int = 0
    card_mb: int = 0
    has_bf16: bool = True

    @property
    def of_run(self) -> int:
        """The GPUs that jobs use at the same time; on a cluster, 1 if they get any."""
        return self.of_job(1 if self.cluster() else max(1, self.here))

    def of_job(self, count: int = 1) -> int:
        """Return ``count`` if jobs may use GPUs, and otherwise 0. A cluster is assumed to have some."""
        device = self.config.device
        if device == "cpu":
            return 0
        return count if self.cluster() or device == "cuda" or self.here else 0

    def of_extraction(self, dataset: str, view: str = "pose") -> int:
        """Return the GPUs for extracting a view; the default stands for mask and pose together."""
        if view_named(view).is_pretrained:
            precision = self.config.recipe_of(dataset).extraction.published.precision
            return self.of_job() if may_use_gpu(view, precision) else 0
        backend = backend_named(view, backend_of(self.config.recipe_of(dataset), view))
        return self.of_job() if backend.may_use_gpu(self.config.device) else 0

    def of_features(self, view: str) -> int:
        """Return the GPUs for computing features; frozen views, tracks and sensors need none."""
        return self.of_job() if view_named(view).is_encoded and not view_named(view).is_observed else 0

    def threads_of_features(self, view: str) -> int:
        """Return the threads for computing the features of a view."""
        return self.threads(self.config.jobs.features, views=[view]) if view_named(view).is_encoded else 1

    def threads_of_trial(self, dataset: str, job: GpuJob, count: int = 1) -> int:
        """Return the threads for the smoke test of a training, which takes all views in turn."""
        return self.threads(job, count, self.config.views_of(dataset).encoded_in_training)

    def threads(self, job: GpuJob, count: int = 1, views: Sequence[str] = ()) -> int:
        """Return the threads of a job that loads some views, and uses ``count`` GPUs where there are any.

        Unless its threads are set, it gets its GPUs' share of the cores, which load its clips. With more, it
        would leave another GPU without any. It gets at least half of its default, or its own GPU would wait.
        """
        gpus = self.of_job(count)
        if job.threads or not gpus or not self.cores_per_gpu:
            return job.threads_with(gpus, views)
        # Its threads count once, however many nodes it has.
        share = self.cores_per_gpu * (job.nodes if isinstance(job, PretrainingJob) else 1)
        return gpus * min(max(share, job.per_gpu // 2), _MOST_THREADS_PER_GPU)

    def loaders(self, threads: int, count: int = 1) -> int | None:
        """Return the processes that load clips in a job with so many threads and GPUs; None without a GPU."""
        return max(0, threads - count) if self.of_job() else None

    def slurm_options(self, nodes: int, per_node: int) -> str:
        """Return a training's options for sbatch: its GPUs, and a signal 5 minutes before its time is up.

        Args:
            nodes: the number of machines that train together.
            per_node: GPUs on each of them.
        """
        spread = f" --gpus-per-node={per_node}" if nodes > 1 and self.of_job() else ""
        return f"--signal=USR1@300{spread}"
