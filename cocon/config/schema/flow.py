"""Section ``extraction.flow``, and one per method that computes optical flow."""

from typing import TYPE_CHECKING, Any, ClassVar, Literal

from pydantic import ConfigDict, Field

from cocon.config.schema.base import PositiveFloat, PositiveInt, Section, ViewExtraction, name_in
from cocon.registry.backends import BACKENDS

if TYPE_CHECKING:
    FlowBackend = str
else:
    FlowBackend = name_in(BACKENDS["flow"].keys)

# The descriptions of keys that several methods have.
_LAMBDA = "weight of the data term, relative to the total variation"
_THETA = "coupling of the flow and its auxiliary copy, without unit; smaller: tighter"
_SCALES = "levels of the image pyramid, at most"
_SCALE_STEP = "size of a level, as a fraction of the finer one"
_MEDIAN_FILTER = "width of the median filter of the flow, px; 1: off"


class Tvl1Parameters(Section):
    """OpenCV's TV-L1 (Zach, Pock and Bischof 2007), with OpenCV's names and defaults."""

    tau: PositiveFloat = Field(0.25, description="time step of the numerical scheme, without unit")
    lambda_: PositiveFloat = Field(0.15, alias="lambda", description=_LAMBDA)
    theta: PositiveFloat = Field(0.3, description=_THETA)
    scales: PositiveInt = Field(5, description=_SCALES)
    scale_step: float = Field(0.8, gt=0, lt=1, description=_SCALE_STEP)
    warps: PositiveInt = Field(5, description="warps per level")
    epsilon: PositiveFloat = Field(
        0.01, description="iterations end when the update is below this, px (root mean square)"
    )
    inner_iterations: PositiveInt = Field(30, description="iterations between two median filters, at most")
    outer_iterations: PositiveInt = Field(10, description="rounds of inner iterations per warp, at most")
    median_filter: Literal[1, 3, 5] = Field(5, description=_MEDIAN_FILTER)

    model_config = ConfigDict(populate_by_name=True)


class Tvl1PresetParameters(Section):
    """Our TV-L1 (Zach, Pock and Bischof 2007); null is the value of the preset."""

    preset: Literal["exact", "fast"] = Field(
        "exact", description="exact: a little more accurate than OpenCV's; fast: as accurate, twice as fast"
    )
    lambda_: float = Field(0.15, alias="lambda", gt=0, le=100, description=_LAMBDA)
    theta: float = Field(0.3, gt=0, le=100, description=_THETA)
    scales: PositiveInt | None = Field(None, description=_SCALES)
    scale_step: float | None = Field(None, gt=0, lt=1, description=_SCALE_STEP)
    warps: PositiveInt | None = Field(
        None, description="warps at the finest level, at most; twice as many at coarser ones"
    )
    iterations: PositiveInt | None = Field(
        None, description="iterations per warp; coarser levels have more, by scale_step"
    )
    epsilon: float | None = Field(
        None,
        ge=0,
        description="a level ends when a warp changes the flow by less than this, px (root mean square)",
    )
    median_filter: Literal[1, 3, 5] | None = Field(None, description=_MEDIAN_FILTER)

    model_config = ConfigDict(populate_by_name=True)


class DisParameters(Section):
    """Dense inverse search (Kroeger et al. 2016)."""

    preset: Literal["ultrafast", "fast", "medium"] = Field(
        "medium", description="OpenCV's preset: medium is the slowest and the most accurate"
    )


class FarnebackParameters(Section):
    """Polynomial expansion (Farneback 2003) by the names that OpenCV gives its parameters."""

    scale_step: float = Field(0.5, gt=0, lt=1, description=_SCALE_STEP)
    levels: PositiveInt = Field(3, description="levels of the image pyramid")
    window: PositiveInt = Field(15, description="width of the averaging window, px")
    iterations: PositiveInt = Field(3, description="iterations per level")
    neighbourhood: Literal[5, 7] = Field(5, description="width of the polynomial's neighbourhood, px")
    sigma: PositiveFloat = Field(1.2, description="width of the Gaussian of the polynomial, px")


class RaftParameters(Section):
    """RAFT (Teed and Deng 2020) through torchvision, with its pretrained weights."""

    model: Literal["large", "small"] = Field(
        "large", description="small: four times faster on a CPU, errors on Sintel a third larger"
    )
    updates: PositiveInt = Field(12, description="updates (iterations) of the recurrent network")


class FlowFilesParameters(Section):
    """Precomputed flow."""

    bound: PositiveFloat = Field(
        20.0, description="the flow value that white represents, px; denseflow's `-b`"
    )


class FlowExtraction(ViewExtraction):
    """Optical flow from a frame to a later one, 2 channels, 8 bit, zero = 128."""

    of_view: ClassVar[str] = "flow"

    backend: FlowBackend = Field("tvl1", description="the method; each has a section of its name")
    short_side: PositiveInt = Field(150, description="stored size of the shorter side, px")
    compute_short_side: int = Field(
        0, ge=0, description="frames are scaled to this before the flow is computed, px; 0: full size"
    )
    bound: PositiveFloat = Field(
        20.0, description="flow is clipped to +-bound px per frame, at stored size; 20: Rai et al. 2021"
    )
    reference_fps: float = Field(
        0.0,
        ge=0,
        description="flow is scaled to this many frames per second, whatever a video's own rate and even "
        "if it repeats frames; with 0, it is the displacement to the next frame",
    )
    tvl1: Tvl1PresetParameters = Tvl1PresetParameters()
    tvl1_opencv: Tvl1Parameters = Tvl1Parameters()
    dis: DisParameters = DisParameters()
    farneback: FarnebackParameters = FarnebackParameters()
    raft: RaftParameters = RaftParameters()
    files: FlowFilesParameters = FlowFilesParameters()

    def in_use(self) -> dict[str, Any]:
        """Return the settings in use as a JSON document, without ``reference_fps`` while it is 0."""
        document = super().in_use()
        if not self.reference_fps:
            del document["reference_fps"]
        return document
