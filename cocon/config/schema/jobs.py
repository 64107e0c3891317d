"""Section ``jobs``: how the stages run."""

from collections.abc import Iterable
from typing import Annotated, ClassVar, Literal

from pydantic import Field

from cocon.config.schema.base import Fraction, PositiveInt, Section
from cocon.config.schema.extraction import MAX_FAILED_FRACTION
from cocon.config.schema.training import PinMemory, Probing, Running, Workers
from cocon.registry.views import view_named

RuntimeMinutes = Annotated[
    PositiveInt,
    Field(
        description="time limit of a job on a cluster, in minutes; rules without such a key first ask for no "
        "more than is set for features; the defaults of extract and features grow with the data"
    ),
]

_THREADS = "CPU cores of a job"
_MEMORY = "memory of a job, MB, for a scheduler; doubled for a retry after a lack of it"
#: The threads per GPU that load photographs. Their JPEG takes three times as long to decode as flow.
_PER_GPU_OF_JPEG = 8


def _describe_threads(without_gpu: int, per_gpu: int) -> str:
    for_rgb = f", {_PER_GPU_OF_JPEG} to load clips of rgb" if per_gpu < _PER_GPU_OF_JPEG else ""
    return f"{_THREADS}; null: {without_gpu}, or a GPU's share of the cores ({per_gpu} on a cluster{for_rgb})"


def _describe_memory(least: int) -> str:
    return f"{_MEMORY}; null: estimated, on a cluster at least {least}, or {2 * least} per GPU"


class Job(Section):
    """Resources for one job of a stage."""

    runtime_minutes: RuntimeMinutes = 240

    @property
    def has_time_limit(self) -> bool:
        """Whether the user has set ``runtime_minutes``, which may be all that a partition allows."""
        return "runtime_minutes" in self.model_fields_set


class GpuJob(Job):
    """Resources for a job that uses a GPU if there is one.

    Attributes:
        without_gpu: the default number of threads without a GPU.
        per_gpu: the default number of threads per GPU, enough to keep it supplied with data.
        memory: the least memory on a cluster, in MB. Each GPU gets twice that, for its driver and loaders.
    """

    without_gpu: ClassVar[int] = 1
    per_gpu: ClassVar[int] = 4
    memory: ClassVar[int] = 4000

    threads: PositiveInt | None = Field(None, description=_describe_threads(without_gpu, per_gpu))
    memory_mb: PositiveInt | None = Field(None, description=_describe_memory(memory))

    def threads_with(self, gpus: int, views: Iterable[str] = ()) -> int:
        """Return the threads of a job with this many GPUs on a node, which loads the clips of some views."""
        loads_jpeg = any(view_named(view).content == "photograph" for view in views)
        per_gpu = max(self.per_gpu, _PER_GPU_OF_JPEG if loads_jpeg else 0)
        return self.threads or gpus * per_gpu or self.without_gpu

    def memory_with(self, gpus: int) -> int:
        """Return the least memory in MB that a job with this many GPUs on a node asks of a cluster."""
        return self.memory_mb or self.memory * max(1, 2 * gpus)


class ExtractionJob(GpuJob):
    """Resources for extracting one shard."""

    max_failed_fraction: Fraction = Field(
        MAX_FAILED_FRACTION,
        description="a shard fails if more than this fraction of its videos cannot be read",
    )
    check_backends: bool = Field(
        True,
        description="stop before the extraction if masks or poses of Detectron2, MMPose or torchvision "
        "disagree with MoveNet",
    )
    trial: bool = Field(
        True,
        description="run a smoke test of every stage on a few videos, before the long extraction of a "
        "public dataset",
    )


class PretrainingJob(GpuJob, Running, Probing):
    """Resources for pretraining; threads and memory are those of a node, for all its processes."""

    runtime_minutes: RuntimeMinutes = 2880
    nodes: PositiveInt = Field(1, description="machines of a cluster that train together")
    gpus: PositiveInt = Field(
        1,
        description="number of GPUs per machine, each of which gets a process; without GPUs, these "
        "processes run on the CPU",
    )

    @property
    def idle(self) -> dict[str, str]:
        """The keys without effect because probing is off."""
        return {} if self.probe_every else {"probe_videos": "probe_every is 0"}

    @property
    def processes(self) -> int:
        """Processes on all nodes together; without ``global_batch_size``, the result depends on them."""
        return self.nodes * self.gpus


class TogetherJob(PretrainingJob):
    """Resources for pretraining all views together."""

    without_gpu: ClassVar[int] = 4
    per_gpu: ClassVar[int] = 8
    memory: ClassVar[int] = 8000

    threads: PositiveInt | None = Field(None, description=_describe_threads(without_gpu, per_gpu))
    memory_mb: PositiveInt | None = Field(None, description=_describe_memory(memory))


class RenderingJob(Job):
    """Resources for rendering the demo."""

    threads: PositiveInt = Field(2, description=_THREADS)
    memory_mb: PositiveInt = Field(4000, description=_MEMORY)


class FeaturesJob(GpuJob):
    """Resources for computing features."""

    workers: Workers = Field(
        "auto",
        description="processes that decode frames; with 0, the main process does it; auto is 0 on a CPU, "
        "and on a GPU one less than the threads",
    )
    pin_memory: PinMemory = True
    batch_size: PositiveInt = Field(16, description="windows per forward pass")
    amp: Literal["auto", "off"] = Field(
        "auto", description="auto: a GPU computes in half precision, which rounds like TF32 (10 bits)"
    )


class FinetuningJob(GpuJob, Running):
    """Resources for fine-tuning."""

    runtime_minutes: RuntimeMinutes = 2880


class Jobs(Section):
    """How the stages run: threads, memory and time. Only the number of GPUs can change a result."""

    render: RenderingJob = RenderingJob()
    extract: ExtractionJob = ExtractionJob()
    pretrain_stage1: PretrainingJob = PretrainingJob()
    pretrain_stage2: TogetherJob = TogetherJob()
    features: FeaturesJob = FeaturesJob()
    finetune: FinetuningJob = FinetuningJob()
