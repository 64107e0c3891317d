"""What a step of the optimiser has measured, and the error if that is not finite."""

import math
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass

from cocon.errors import CoConError
from cocon.machine.host_to_device import PendingCopy
from cocon.training.devices import World


class TrainingDivergedError(CoConError):
    """The loss or gradient is not finite."""


@dataclass(frozen=True)
class StepValues:
    """Loss, other scalars and gradient norm of a step: means over its batches and over all processes.

    They are read while the next step runs. That step may compute with non-finite weights, but this step is
    read before anything is written, so none of it is kept.

    Attributes:
        names: the name of each value.
        means: the values, equal in all processes, so that all stop or none.
        video_ids: the videos of this process in the step.
        world: all processes.
        scaled: whether the loss is scaled: a non-finite gradient then skips the step and lowers the scale.
        place: epoch and step, for the message.
        section: the name of the settings, for the hint.
    """

    names: Sequence[str]
    means: PendingCopy
    video_ids: Sequence[str]
    world: World
    _: KW_ONLY
    scaled: bool
    place: str
    section: str

    def read(self) -> dict[str, float]:
        """Return the values by name. With a scaled loss, the gradient norm of a skipped step is 0.

        All processes must call this at the same point.

        Raises:
            TrainingDivergedError: loss or gradient are not finite; the message lists the step's videos of all
                processes.
        """
        means = dict(zip(self.names, self.means.read(), strict=True))
        if not math.isfinite(means["loss"]):
            what = "loss"
        elif math.isfinite(means["gradient_norm"]):
            return means
        elif self.scaled:
            return means | {"gradient_norm": 0.0}
        else:
            what = "gradient"
        videos = [name for part in self.world.gather(list(self.video_ids)) for name in part]
        terms = ", ".join(f"{name} {value:.4g}" for name, value in means.items())
        raise TrainingDivergedError(
            f"the {what} is not finite in {self.place} ({terms}); videos of the batch: {', '.join(videos)}",
            f"lower the learning_rate of {self.section}, look at these videos, or turn amp off; "
            "other settings start again at epoch 1",
        )
