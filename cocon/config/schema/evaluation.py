"""Section ``evaluation`` of a recipe."""

from collections.abc import Collection
from typing import TYPE_CHECKING, Annotated, Final, Literal, Self

from pydantic import Field, create_model, model_validator

from cocon.config.schema.base import (
    Name,
    PositiveFloat,
    PositiveInt,
    Section,
    ViewName,
    completed_by,
    name_in,
)
from cocon.config.schema.protocols import OwnProtocol, WithProtocols, sections_of
from cocon.registry.pretrainings import PRESETS, PRETRAININGS, main_of, without_checkpoints
from cocon.registry.protocols import FRAMES, PROTOCOLS, STEP, STEPS
from cocon.registry.views import VIEWS

if TYPE_CHECKING:
    PretrainingName = str
    BuiltIn = WithProtocols
else:
    # Any other name must be that of a checkpoint, which only the whole configuration can tell.
    PretrainingName = name_in(PRETRAININGS.keys) | Name
    BuiltIn = create_model(
        "BuiltIn",
        __base__=WithProtocols,
        __doc__="A section for each protocol of :data:`cocon.registry.protocols.PROTOCOLS`.",
        __module__=__name__,
        **sections_of(PROTOCOLS),
    )

_NAMES = ", ".join(PROTOCOLS)
EnsembleViews = Literal["all", "best", "weighted"]
CHOICE_OF_VIEWS = (
    "views in the ensemble of protocols that read features; all: with the weights of ensemble; best: the "
    "subset that is best on folds of the training videos; weighted: all, with weights learned on such folds"
)
SELF_TRAINING = "with ensemble_views: weighted, the classifier of clips also learns from unlabelled videos"
CHEAPEST_VIEWS = (
    "with ensemble_views: weighted, the model gets a second classifier for `cocon predict --fast`, of cheap "
    "views that do nearly as well as all on folds of the training videos"
)
NO_HEADS: Final = "none"
Heads = Literal["none", "cmc", "cmc_sync"]
HEADS = (
    "with ensemble_views: weighted, the loss by which the views of an ensemble of clips train a linear head "
    "each, on their stored features and without labels; the embeddings of single views gain most"
)
_WEIGHTS = {view.name: view.weight for view in VIEWS.values()}


class ClassifierSwitches(Section):
    """The keys of ``evaluation`` that the weighted classifier reads, as settings of single commands."""

    self_training: bool = Field(False, description=SELF_TRAINING)
    cheapest_views: bool = Field(False, description=CHEAPEST_VIEWS)
    heads: Heads = Field(NO_HEADS, description=HEADS)
    heads_seed: int = Field(0, description="the seed of the heads' training")


class Relations(Section):
    """Do the views agree on which classes are alike? See cocon/evaluation/relations.py."""

    neighbours: PositiveInt = Field(
        5, description="nearest classes that are compared per class (Rai et al. 2021: 5)"
    )
    shared: PositiveInt = Field(
        4,
        description="the views agree on a class if they share this number of its nearest classes (Rai et "
        "al. 2021: 4)",
    )

    @model_validator(mode="after")
    def _can_be_shared(self) -> Self:
        if self.shared > self.neighbours:
            raise ValueError("shared must not be larger than neighbours")
        return self


class Evaluation(BuiltIn):
    """Which encoders are evaluated, how, and with what weights the views are fused."""

    pretrainings: tuple[PretrainingName, ...] = Field(
        ("random", "stage1", "cocon"),
        description="encoders that are evaluated: pretrainings, or a dataset's checkpoints",
    )
    protocols: tuple[str, ...] = Field(
        ("linear", "retrieval", "finetune"),
        description=f"ways to evaluate: {_NAMES}, and the names under own",
    )
    finetune_pretrainings: tuple[PretrainingName, ...] = Field(
        ("random", "cocon"),
        description="encoders that are evaluated by the slow protocols, which train on frames: linear_sgd "
        "and the kinds of finetune",
    )
    model_protocol: str = Field(
        "linear",
        description="the protocol whose classifier the saved model has; linear: on frozen features, fitted "
        "on all labels; a kind of finetune: the fine-tuned networks of the first split",
    )
    own: dict[Name, OwnProtocol] = Field(
        {},
        description="your own protocols by name; each names an existing one under like, and gives the keys "
        "that differ from it",
    )
    relations: Relations = Relations()
    ensemble: Annotated[dict[ViewName, PositiveFloat], completed_by(_WEIGHTS)] = Field(
        _WEIGHTS,
        description="weights of the views in the late fusion, relative to each other; those not named keep "
        "these values",
    )
    ensemble_views: EnsembleViews = Field("all", description=CHOICE_OF_VIEWS)
    self_training: bool = Field(False, description=SELF_TRAINING)
    cheapest_views: bool = Field(False, description=CHEAPEST_VIEWS)
    heads: Heads = Field(NO_HEADS, description=HEADS)
    learn_direction: bool = Field(
        False,
        description="features of clips are not averaged with those of the mirror image if the training "
        "labels show that left and right tell classes apart",
    )
    skeleton: bool = Field(
        False, description="statistics of the keypoints of the view pose are a further view, skeleton"
    )
    motion: bool = Field(
        False,
        description="adds two views for timelines that need no network: motion (statistics of the flow) "
        "and differences (where the frame changes)",
    )
    time_step: float = Field(
        STEP,
        ge=0.001,
        le=STEP,
        description="seconds between the steps of a timeline; `cocon run` chooses a finer one for quick "
        "events, together with extraction.fps",
    )

    @model_validator(mode="after")
    def _protocols_exist(self) -> Self:
        if taken := sorted(set(self.own) & set(PROTOCOLS)):
            raise ValueError(f"own.{taken[0]}: '{taken[0]}' is a protocol already; choose another name")
        known = [*PROTOCOLS, *self.own]
        for name in self.protocols:
            if name not in known:
                raise ValueError(f"protocols: there is no '{name}' (there are: {', '.join(known)})")
        return self

    @model_validator(mode="after")
    def _model_is_evaluated(self) -> Self:
        if not self.saves_finetuned:
            return self
        protocol = self.model_protocol
        on_frames = [name for name in (*PROTOCOLS, *self.own) if PROTOCOLS[self.kind(name)].reads == FRAMES]
        if protocol not in on_frames:
            raise ValueError(f"model_protocol: write linear or one of {', '.join(on_frames)}")
        if protocol not in self.protocols:
            raise ValueError(f"model_protocol: add {protocol} to protocols as well")
        if self.delivered not in self.finetune_pretrainings:
            raise ValueError(
                f"model_protocol: the model has the encoders of {self.delivered}; "
                "add that to finetune_pretrainings"
            )
        return self

    @property
    def saves_finetuned(self) -> bool:
        """Whether the saved model classifies with fine-tuned networks instead of frozen features."""
        return self.model_protocol != "linear"

    @property
    def idle(self) -> dict[str, str]:
        """The keys without effect because of the kind of ensemble."""
        return (
            {} if self.ensemble_views == "weighted" else {"heads": f"ensemble_views is {self.ensemble_views}"}
        )

    @property
    def chosen(self) -> str:
        """The pretraining of pretrain_<name> and export_<name>: the main one of the listed methods."""
        return main_of([name for name in self.pretrainings if name in PRESETS])

    @property
    def delivered(self) -> str:
        """The pretraining in the saved model. It is like :attr:`chosen`, but always an evaluated one."""
        return main_of(without_checkpoints(self.pretrainings))

    def weights_of(self, views: Collection[str]) -> dict[str, float]:
        """Return the weights in the late fusion of those of ``views`` that are pictures."""
        return {name: self.ensemble.get(name, view.weight) for name, view in VIEWS.items() if name in views}

    def kind(self, protocol: str) -> str:
        """Return the built-in protocol that a protocol is, or is a variant of."""
        return self.own[protocol].like if protocol in self.own else protocol

    def reads_steps(self, protocol: str) -> bool:
        """Return whether a protocol evaluates the time steps of recordings instead of clips."""
        return PROTOCOLS[self.kind(protocol)].reads == STEPS

    @property
    def of_clips(self) -> bool:
        """Whether clips are classified, which they are unless all protocols evaluate time steps."""
        return not (self.protocols and all(map(self.reads_steps, self.protocols)))

    def fuses_features(self, protocol: str) -> bool:
        """Return whether a protocol's ensemble combines the views' features instead of their scores."""
        return PROTOCOLS[self.kind(protocol)].fuses_features(self.ensemble_views)

    def evaluated_by(self, protocol: str) -> tuple[PretrainingName, ...]:
        """Return the pretrainings that a protocol evaluates."""
        on_frames = PROTOCOLS[self.kind(protocol)].reads == FRAMES
        return self.finetune_pretrainings if on_frames else self.pretrainings

    def section(self, protocol: str) -> Section:
        """Return the settings of a built-in or custom protocol."""
        section: Section = self.own[protocol] if protocol in self.own else getattr(self, protocol)
        return section
