"""What a backend or a pretrained model typically costs. Each entry of their tables has its own."""

from typing import NamedTuple


class Cost(NamedTuple):
    """The cost of extracting a view of 320 x 240 px, on one core of the machine of the benchmarks.

    Attributes:
        per_frame: the seconds for a frame with the default settings, from which runs are estimated.
        memory_mb: what its libraries and networks add to a job.
        per_second: the seconds of a prediction per second of video, with the recipe ``small``. The views of
            ``cocon predict --fast`` are chosen by it. It is 0 for a backend that this recipe does not use.
    """

    per_frame: float
    memory_mb: int = 0
    per_second: float = 0.0


#: A GPU extracts this many times as fast as a core.
GPU_GAIN = 40
#: Assumed for a network such as an R-CNN, and for a plugin's backend.
LARGE_NETWORK = Cost(per_frame=2.0, memory_mb=3000)
#: Assumed for a pretrained model that is not pinned: a transformer of the size "base".
UNKNOWN_MODEL = Cost(per_frame=0.03, memory_mb=2500, per_second=0.6)
