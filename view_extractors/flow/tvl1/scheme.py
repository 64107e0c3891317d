"""The parameters of TV-L1, and presets for them."""

from dataclasses import dataclass

from cocon.config.schema import Tvl1PresetParameters

#: The time step of the dual. Larger ones diverge; Chambolle (2004) proves convergence for half of it.
TAU = 0.25
#: The smallest side of a pyramid level, in px.
_LEAST_SIDE = 16


@dataclass(frozen=True)
class Scheme:
    """The parameters of TV-L1, the same for both implementations.

    Attributes:
        lambda_: weight of the data term.
        theta: tightness between the flow and its auxiliary copy.
        scales: levels of the pyramid, at most.
        scale_step: size of a level relative to the finer one.
        warps: times that the second picture is warped at the finest level, at most.
        iterations: per warp, at the finest level.
        epsilon: a level ends after a warp that changes the flow by less than this (root mean square, px).
        median_filter: width of the filter before each warp, px; 1: none.
    """

    lambda_: float
    theta: float
    scales: int
    scale_step: float
    warps: int
    iterations: int
    epsilon: float
    median_filter: int

    @property
    def rate(self) -> float:
        """Step of the dual, tau / theta."""
        return TAU / self.theta

    def iterations_at(self, level: int) -> int:
        """Return the iterations per warp; coarser levels get more, which costs little."""
        return round(self.iterations / self.scale_step**level)

    def warps_at(self, level: int) -> int:
        """Return the largest number of warps; coarse levels use all only while the flow is far off."""
        return self.warps if level == 0 else 2 * self.warps

    def sizes(self, height: int, width: int) -> list[tuple[int, int]]:
        """Return the sizes (h, w) of the pyramid's levels, the finest first."""
        sizes = [(height, width)]
        for level in range(1, self.scales):
            factor = self.scale_step**level
            size = (round(height * factor), round(width * factor))
            if min(size) < _LEAST_SIDE:
                break
            sizes.append(size)
        return sizes


_PRESETS = {
    "exact": {
        "scales": 5, "scale_step": 0.8, "warps": 5, "iterations": 20, "epsilon": 0.05, "median_filter": 3,
    },
    "fast": {
        "scales": 4, "scale_step": 0.65, "warps": 4, "iterations": 15, "epsilon": 0.05, "median_filter": 3,
    },
}  # fmt: skip


def scheme_of(options: Tvl1PresetParameters) -> Scheme:
    """Return the preset's parameters, overridden by the options."""
    given = options.model_dump(exclude={"preset"}, exclude_none=True)
    return Scheme(**{**_PRESETS[options.preset], **given})
