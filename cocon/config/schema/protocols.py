"""The settings of each protocol of :mod:`cocon.registry.protocols`."""

from collections.abc import Iterable
from functools import reduce
from operator import or_
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import Field, create_model

from cocon.config.schema.base import (
    Extensible,
    Fraction,
    PositiveFloat,
    PositiveInt,
    Section,
    by_kind,
    name_in,
    sections_of_parts,
)
from cocon.config.schema.training import Epochs, LearningRate, Length, Training, WeightDecay
from cocon.registry.protocols import PROTOCOLS


class Linear(Section):
    """Logistic regression on cached features of the frozen encoder."""

    inverse_regularisation: PositiveFloat = Field(
        0.1, description="C of logistic regression: the inverse of the weight of the L2 penalty"
    )
    max_iterations: PositiveInt = Field(2000, description="iterations of L-BFGS, at most")


class LinearLast(Linear):
    """The same without the inner stages of `clip.pooling: inner`."""


class Retrieval(Section):
    """Nearest neighbours by cosine; gallery: training videos, queries: test videos (CoCLR's protocol)."""

    ranks: tuple[PositiveInt, ...] = Field((1, 5, 10, 20, 50), description="k of the reported R@k")
    standardise: bool = Field(
        False,
        description="compare mean and maximum of the features, standardised on the training videos; false: "
        "the plain mean, as in published figures",
    )


class Segmentation(Section):
    """Kernel ridge regression on the time steps of untrimmed recordings; it has no settings."""


Optimiser = Annotated[
    Literal["adam", "sgd", "muon"], Field(description="adam (Kingma and Ba 2015), sgd, or muon")
]
Head = Annotated[
    Literal["context", "encoder", "probe"],
    Field(
        description="what is classified; context: the aggregator's last state; encoder: the mean of the "
        "encoder's features, L2-normalised; probe: the linear probe's features, starting from its weights"
    ),
]
Dropout = Annotated[Fraction, Field(description="probability of dropout before the linear layer")]
LabelSmoothing = Annotated[Fraction, Field(description="share of a label that is spread over all classes")]
BackboneRate = Annotated[
    Fraction,
    Field(description="learning rate of encoder and aggregator, as a fraction of learning_rate; 0: frozen"),
]
Decay = Annotated[
    Literal["step", "cosine", "constant"],
    Field(description="how the learning rate falls: tenfold at every milestone, along a cosine to 0, or not"),
]
Milestones = Annotated[
    tuple[Fraction, ...],
    Field(description="with schedule step: the learning rate falls tenfold at these fractions of the epochs"),
]
AsAuthors = Annotated[
    bool,
    Field(
        description="with head context: follow the code of CoCon's authors, where only rgb is mirrored and "
        "resized at random, and the aggregator reads features that are not normalised; false: all views are "
        "treated like rgb, and features have length 1 as in pretraining"
    ),
]
TestCrops = Annotated[
    Literal[1, 10],
    Field(
        description="crops averaged per window: 1, the centre; 10, centre and corners, each mirrored too if "
        "the training mirrors"
    ),
]


class Finetune(Length, Training):
    """The encoder and the aggregator trained further with labels, as in CoCon (Rai et al. 2021)."""

    epochs: Epochs = 100
    batch_size: int = Field(16, ge=2, description="clips per batch; batch norm needs two")
    accumulate: PositiveInt = Field(1, description="batches whose mean gradient makes one step")
    learning_rate: LearningRate = 1e-3
    backbone_rate: BackboneRate = 1.0
    optimiser: Optimiser = "adam"
    momentum: float = Field(
        0.9, ge=0, lt=1, description="with optimiser sgd: part of the last step that is added to the next"
    )
    schedule: Decay = "step"
    milestones: Milestones = (0.5, 0.7)
    head: Head = "context"
    as_authors: AsAuthors = True
    refit: bool = Field(False, description="with head probe: finally refit it by calibrated ridge regression")
    dropout: Dropout = 0.7
    label_smoothing: LabelSmoothing = 0.0
    jitter: Fraction = Field(
        0.3,
        description="probability of a colour jitter of rgb, equal for all frames of a clip (Rai et al. 2021)",
    )
    test_crops: TestCrops = 1

    @property
    def idle(self) -> dict[str, str]:
        """The keys of other schedules, optimisers and heads."""
        reasons = super().idle
        if self.schedule != "step":
            reasons["milestones"] = f"schedule is {self.schedule}"
        if self.optimiser != "sgd":
            reasons["momentum"] = f"optimiser is {self.optimiser}"
        if self.head != "probe":
            reasons["refit"] = f"head is {self.head}"
        if self.head != "context":
            reasons["as_authors"] = f"head is {self.head}"
        return reasons


class FinetuneDpc(Finetune):
    """Fine-tuning as in DPC (Han et al. 2019); milestones for UCF101 at 128 px."""

    epochs: Epochs = 300
    weight_decay: WeightDecay = 1e-3
    milestones: Milestones = (60 / 300, 80 / 300)
    as_authors: AsAuthors = False
    dropout: Dropout = 0.5


class FinetuneMemdpc(Finetune):
    """Fine-tuning as in MemDPC (Han et al. 2020); epochs and milestones for UCF101."""

    epochs: Epochs = 500
    weight_decay: WeightDecay = 1e-3
    milestones: Milestones = (0.6,)
    as_authors: AsAuthors = False
    dropout: Dropout = 0.9
    test_crops: TestCrops = 10


class FinetuneCoclr(Finetune):
    """Fine-tuning as in CoCLR (Han et al. 2020): the backbone learns ten times more slowly."""

    epochs: Epochs = 500
    weight_decay: WeightDecay = 1e-3
    backbone_rate: BackboneRate = 0.1
    milestones: Milestones = (0.8, 0.9)
    as_authors: AsAuthors = False
    dropout: Dropout = 0.9
    test_crops: TestCrops = 10


class FinetuneProbe(Finetune):
    """A short fine-tuning for few videos, which starts from the linear probe (Kumar et al. 2022)."""

    epochs: Epochs = 3
    schedule: Decay = "cosine"
    milestones: Milestones = (0.5, 0.7, 0.9)
    head: Head = "probe"
    as_authors: AsAuthors = False
    dropout: Dropout = 0.3
    label_smoothing: LabelSmoothing = 0.1


class LinearSgd(Finetune):
    """A linear layer on the frozen encoder, trained on augmented clips by SGD, as in CoCLR."""

    weight_decay: WeightDecay = 1e-3
    learning_rate: LearningRate = 0.1
    backbone_rate: BackboneRate = 0.0
    optimiser: Optimiser = "sgd"
    milestones: Milestones = (0.6, 0.8)
    head: Head = "encoder"
    as_authors: AsAuthors = False
    dropout: Dropout = 0.0


#: The settings of every protocol, by its name; the table of protocols has the names of the classes above.
SECTIONS: dict[str, type[Section]] = {name: globals()[entry.section] for name, entry in PROTOCOLS.items()}


class WithProtocols(Extensible):
    """The base of the sections that have a sub-section per protocol."""

    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the sections of the plugins' protocols."""
        return sections_of_parts("protocol")


def sections_of(names: Iterable[str]) -> dict[str, tuple[type[Section], Section]]:
    """Return the fields for ``create_model`` that give a section one sub-section per protocol of ours.

    A section comes after the one that it is derived from, so that the manual can refer to that one.
    """
    ours = [name for name in names if name in SECTIONS]
    ordered = sorted(ours, key=lambda name: len(SECTIONS[name].__mro__))
    return {name: (SECTIONS[name], SECTIONS[name]()) for name in ordered}


class Own(Section):
    """A protocol of a user: the section of a built-in one, with other values.

    Each is also an instance of that section's class.
    """

    like: str = Field(description="the built-in protocol that it is a variant of")


def _variant_class(name: str) -> Any:
    """Create the class for users' variants of a built-in protocol: its section, plus the key ``like``."""
    bases: Any = (SECTIONS[name], Own)
    like: Any = (Literal[name], Field(description=Own.model_fields["like"].description))
    return create_model(
        f"Own{SECTIONS[name].__name__}",
        __base__=bases,
        __doc__=f"Your own variant of `{name}`.",
        __module__=__name__,
        like=like,
    )


if TYPE_CHECKING:
    Protocol = str
    OwnProtocol = Own
else:
    Protocol = name_in(PROTOCOLS.keys)
    OwnProtocol = Annotated[
        reduce(or_, map(_variant_class, PROTOCOLS)), Field(discriminator="like"), by_kind("like")
    ]
