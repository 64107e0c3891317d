"""The costs of extracting a frame, and of training or evaluating on a clip."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Self

from cocon.training.memory import Footprint


@dataclass(frozen=True)
class ViewCost:
    """The time and storage that one frame of a view takes.

    Attributes:
        seconds: on one core, or on a GPU together with cores, without the work that another view's pass does
            for it.
        bytes: the size of the stored frame.
        on_gpu: whether its network runs on a GPU.
    """

    seconds: float
    bytes: float
    on_gpu: bool

    @classmethod
    def from_stages(cls, cost: Mapping[str, Any]) -> Self:
        """Sum up what ``view-extractors`` has measured. With a GPU, its stages run at the same time."""
        stages = (cost["decode"], cost["inference"], cost["write"])
        return cls(max(stages) if cost["on_gpu"] else sum(stages), cost["bytes"], cost["on_gpu"])


class Step(NamedTuple):
    """A pass of one process through the networks of some views: a step of training, or else inference."""

    views: tuple[str, ...]
    trains: bool


@dataclass
class Measured:
    """What is known about the work on a data set. Any part may be missing.

    Attributes:
        frames: the stored frames of all videos.
        per_frame: the cost of the extraction, by view.
        job_seconds: the seconds per clip of real jobs with all their processes, by their names in a plan.
        step_seconds: the seconds per clip of steps, for the jobs that were not measured themselves.
        job_threads: the threads that a job had when it was timed on a CPU, or 0.
        step_threads: those of the timed steps, or 0.
        step_flops: the steps' operations per clip, for a device that was not measured. A multiply-add is two.
        footprints: the memory of a training, by view.
        assumed: a line for each assumption of the measurements.
    """

    frames: int = 0
    per_frame: dict[str, ViewCost] = field(default_factory=dict)
    job_seconds: dict[str, float] = field(default_factory=dict)
    step_seconds: dict[Step, float] = field(default_factory=dict)
    job_threads: dict[str, int] = field(default_factory=dict)
    step_threads: int = 0
    step_flops: dict[Step, float] = field(default_factory=dict)
    footprints: dict[str, Footprint] = field(default_factory=dict)
    assumed: list[str] = field(default_factory=list)

    def add_trial(self, speeds: Mapping[str, Any]) -> None:
        """Take over the speeds that ``trial.json`` has for the data set."""
        self.per_frame |= {view: ViewCost.from_stages(cost) for view, cost in speeds["per_frame"].items()}
        self.job_seconds |= speeds["seconds_per_clip"]
        for name in speeds["seconds_per_clip"]:
            self.job_threads[name] = speeds.get("threads", {}).get(name, 0)
