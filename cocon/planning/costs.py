"""What a frame costs in the extraction, and a clip in training and evaluation."""

from dataclasses import dataclass, field

from cocon.training.memory import Footprint


@dataclass(frozen=True)
class ViewCost:
    """What one frame of a view costs.

    Attributes:
        seconds: on one core, or on a GPU together with cores, without the work that another view's pass does
            for it.
        bytes: that are stored.
        on_gpu: whether its network runs on a GPU.
    """

    seconds: float
    bytes: float
    on_gpu: bool


@dataclass(frozen=True)
class ExtractionCosts:
    """Per view the cost of a frame; the frames of all videos; what was assumed."""

    views: dict[str, ViewCost]
    frames: int
    assumed: tuple[str, ...]


@dataclass(frozen=True)
class Rate:
    """What one clip costs.

    Attributes:
        seconds: as measured.
        flops: floating point operations, a multiplication and an addition being two.
    """

    seconds: float
    flops: float


@dataclass(frozen=True)
class Rates:
    """What the networks and the protocols cost.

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
