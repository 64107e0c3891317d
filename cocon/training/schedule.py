"""Learning rate schedules, by steps of the optimiser."""

import math
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Literal

from cocon.errors import ConfigError

Kind = Literal["plateau", "step", "cosine", "constant"]
_STEP = 0.1
_IMPROVEMENT = 1e-4  # least relative improvement on the best loss


def depends_on_length(kind: Kind, milestones: Sequence[float]) -> bool:
    """Return whether the learning rate of an epoch depends on how many epochs there are in all."""
    return kind == "cosine" or (kind == "step" and bool(milestones))


@dataclass
class Schedule:
    """Learning rate of every step: a linear warm-up, then one of four schedules.

    - ``constant``: the same in every step.
    - ``step``: tenfold lower from every milestone on.
    - ``cosine``: half a cosine (Loshchilov and Hutter 2017) from the end of the warm-up down to the minimum.
    - ``plateau``: lower by ``factor`` whenever the loss given to :meth:`observe` has not improved for more
      than ``patience`` epochs.

    Args:
        kind: the schedule.
        learning_rate: the highest learning rate.
        epochs: length of the training.
        minimum: lower bound for cosine and plateau.
        warmup_epochs: length of the warm-up.
        milestones: when ``step`` lowers the rate, as fractions of the epochs.
        factor: what ``plateau`` multiplies the rate by.
        patience: the epochs without improvement that ``plateau`` accepts.

    Raises:
        ConfigError: when the warm-up is longer than the training.
    """

    kind: Kind
    learning_rate: float
    epochs: int
    _: KW_ONLY
    minimum: float = 0.0
    warmup_epochs: float = 0.0
    milestones: Sequence[float] = ()
    factor: float = 0.1
    patience: int = 10

    def __post_init__(self) -> None:
        if not self.warmup_epochs <= self.epochs:
            raise ConfigError(
                f"a warm-up of {self.warmup_epochs:g} epochs does not fit into {self.epochs} epochs",
                "lower warmup_epochs or warmup_steps",
            )
        self.minimum = min(self.minimum, self.learning_rate)
        self.drops = 0
        self.best = math.inf
        self.waited = 0

    def rate(self, epoch: int, step: int, steps: int) -> float:
        """Return the learning rate of step ``step`` of the ``steps`` of an epoch; both count from 0."""
        progress = epoch + step / steps
        if self.warmup_epochs and progress < self.warmup_epochs:
            return self.learning_rate * min(1.0, (progress + 1 / steps) / self.warmup_epochs)
        if self.kind == "step":
            return self.learning_rate * _STEP ** sum(epoch >= m * self.epochs for m in self.milestones)
        if self.kind == "cosine":
            part = (progress - self.warmup_epochs) / (self.epochs - self.warmup_epochs)
            return self.minimum + (self.learning_rate - self.minimum) * (1 + math.cos(math.pi * part)) / 2
        return max(self.minimum, self.learning_rate * self.factor**self.drops)

    def observe(self, loss: float) -> None:
        """Record the validation loss of an epoch; only ``plateau`` uses it."""
        if loss < self.best * (1 - _IMPROVEMENT):
            self.best = loss
            self.waited = 0
            return
        self.waited += 1
        if self.waited > self.patience:
            self.waited = 0
            if self.kind == "plateau":
                self.drops += 1

    def state_dict(self) -> dict[str, Any]:
        """Return the state that :meth:`observe` changes."""
        return {"drops": self.drops, "best": self.best, "waited": self.waited}

    def load_state_dict(self, state: dict[str, Any]) -> None:
        """Continue from a :meth:`state_dict`."""
        self.drops = state["drops"]
        self.best = state["best"]
        self.waited = state["waited"]
