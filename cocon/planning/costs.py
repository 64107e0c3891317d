"""The costs of extracting a frame, and of training or evaluating on a clip."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self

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


@dataclass(frozen=True)
class ExtractionCosts:
    """The cost of a frame of each view, the number of frames of all videos, and the assumptions made."""

    views: dict[str, ViewCost]
    frames: int
    assumed: tuple[str, ...]


@dataclass(frozen=True)
class Rate:
    """The time and computation that one clip takes.

    Attributes:
        seconds: as measured.
        flops: floating point operations, a multiplication and an addition being two.
        loading: the seconds that one core takes to load it, if they are known.
    """

    seconds: float
    flops: float
    loading: float = 0.0


@dataclass(frozen=True)
class Rates:
    """The speeds and sizes of a recipe's networks, and the speeds of its protocols.

    Attributes:
        alone: a clip of stage 1, per view.
        evaluated: inference on a clip, per view.
        together: a clip of stage 2, all views.
        probe: seconds per training video and iteration of the linear probe.
        search: seconds per pair of a query and a gallery video.
        parameters: weights of a network, per view.
        measured_on: the hardware in words, for instance "4 threads".
        footprints: the memory of a training, per view.
    """

    alone: dict[str, Rate]
    evaluated: dict[str, Rate]
    together: Rate
    probe: float
    search: float
    parameters: dict[str, int]
    measured_on: str
    footprints: dict[str, Footprint] = field(default_factory=dict)
