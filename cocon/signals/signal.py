"""What a tracker or a sensor has recorded."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray


@dataclass(frozen=True, eq=False)
class Signal:
    """N samples of P keypoints, or of P channels of a sensor.

    Attributes:
        values_NPD: in the file's units, NaN where missing. D is 2 or 3 for keypoints, and 1 for channels.
        names: of the P body parts or channels; "1", "2", ... if the file has none.
        individuals: to whom each of them belongs; "" if the file names nobody, and "single" for DeepLabCut's
            unique body parts. No individual has a name twice.
        times_N: seconds since the start, not decreasing. None if the file has no times: row i is frame i.
        confidence_NP: as the tracker gives it; 0 of a missing point, and 1 of a point that a person has set.
    """

    values_NPD: NDArray[np.float32]
    names: tuple[str, ...]
    individuals: tuple[str, ...]
    times_N: NDArray[np.float64] | None = None
    confidence_NP: NDArray[np.float32] | None = None

    @property
    def is_keypoints(self) -> bool:
        """Whether the values are places, not channels."""
        return bool(self.values_NPD.shape[2] > 1)
