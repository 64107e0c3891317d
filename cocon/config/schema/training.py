"""Keys that several sections share: how a training runs, is probed and learns."""

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Literal, Self

from pydantic import Field, SerializerFunctionWrapHandler, model_serializer, model_validator

from cocon.config.schema.base import PositiveFloat, PositiveInt, Section

_LENGTHS = {"epochs", "steps"}

#: The number of processes that load data.
Workers = Annotated[int, Field(ge=0)] | Literal["auto"]
PinMemory = Annotated[
    bool, Field(description="batches are in page-locked memory, so that copies to the GPU are asynchronous")
]


class Running(Section):
    """How a training loop runs; nothing is retrained because of it. Belongs under ``jobs``.

    On a CPU none of it changes the networks that come out; on a GPU ``tf32`` and ``fused_optimiser`` change
    how numbers are rounded, as another GPU does.
    """

    checkpoint_every: PositiveInt = Field(
        1, description="epochs between two checkpoints, which are always at least a minute apart"
    )
    checkpoint_minutes: float = Field(
        30.0, ge=0, description="a long epoch also gets a checkpoint every so many minutes; 0 turns that off"
    )
    keep_checkpoints: PositiveInt = Field(
        2,
        description="number of checkpoints that are kept; an older one is used if the newest is damaged",
    )
    workers: Workers = Field(
        "auto",
        description="processes that load data; with 0, the training process does it; auto is 0 on a CPU, "
        "and on a GPU one less than the threads",
    )
    cache_megabytes: int = Field(
        1000, ge=0, description="memory for decoded frames, MB, of all workers together; 0: decode every time"
    )
    copy_shards_to: str = Field(
        "",
        description="a folder of the node, such as $TMPDIR, to copy the shards to if they fit; empty: none",
    )
    loggers: tuple[Literal["wandb", "mlflow"], ...] = Field(
        (), description="where the curves go in addition to log.jsonl and tensorboard/"
    )
    tf32: bool = Field(
        True,
        description="a GPU rounds the inputs of float32 multiplications to 10 bits (TF32), and is faster",
    )
    fused_optimiser: bool = Field(True, description="on a GPU a step of the optimiser is one kernel")
    pin_memory: PinMemory = True


class Probing(Section):
    """Measurements during pretraining, for the curves. Belongs under ``jobs``."""

    probe_every: Annotated[int, Field(ge=0)] | Literal["auto"] = Field(
        "auto",
        description="epochs between two measurements of the encoders on labelled training videos, by a "
        "linear probe, k-NN and neighbours; 0: none; auto: first, last and as 3 % of the time allow, in long "
        "trainings whose length is given in epochs",
    )
    probe_videos: Annotated[int, Field(ge=8)] | None = Field(
        None,
        description="number of training videos in such a measurement; null: 400, and with auto half of them, "
        "up to 2,000",
    )

    @property
    def probes_on_request(self) -> bool:
        """Whether ``probe_every`` is a number of epochs."""
        return self.probe_every not in (0, "auto")


#: Keys of several sections, which have defaults of their own.
Epochs = Annotated[
    PositiveInt | None,
    Field(description="passes over the training videos, one clip of each; null: steps are given"),
]
LearningRate = Annotated[PositiveFloat, Field(description="learning rate at its highest, per step")]
WeightDecay = Annotated[
    float, Field(ge=0, description="strength of the L2 penalty on the weights; 1e-5: Rai et al. 2021")
]


class Length(Section):
    """How long a training run is: ``epochs``, or ``steps`` in their place."""

    epochs: Epochs = None
    steps: PositiveInt | None = Field(
        None,
        description="steps of the optimiser, in place of epochs and rounded up to whole ones; a small "
        "dataset then trains as long as a large one",
    )

    min_epochs: int = Field(
        0,
        ge=0,
        description="with steps: at least this many epochs, so that many videos are trained on longer",
    )

    @property
    def idle(self) -> dict[str, str]:
        """The keys without effect because the length is given in epochs."""
        return {} if self.epochs is None else {"min_epochs": "epochs is given"}

    @model_validator(mode="before")
    @classmethod
    def _one_of_two(cls, data: Any) -> Any:
        if not isinstance(data, Mapping):
            return data
        given = {key: value for key, value in data.items() if key not in _LENGTHS or value is not None}
        if given.keys() >= _LENGTHS:
            raise ValueError(
                "epochs and steps exclude each other: leave one of them out (null, where another file has it)"
            )
        if "steps" in given:
            given["epochs"] = None  # replaces the section's default
        return given

    @model_validator(mode="after")
    def _has_one(self) -> Self:
        if self.epochs is None and self.steps is None:
            raise ValueError("epochs or steps is missing")
        return self

    @model_serializer(mode="wrap")
    def _what_is_given(self, handler: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Serialise the section with only the one of ``epochs`` and ``steps`` that is set."""
        document: dict[str, Any] = handler(self)
        return {key: value for key, value in document.items() if key not in _LENGTHS or value is not None}

    def whole_epochs(self, steps: int) -> int:
        """Return the number of epochs, given the optimiser's steps per epoch."""
        if self.epochs is not None:
            return self.epochs
        assert self.steps is not None
        return max(-(-self.steps // steps), self.min_epochs)


class Training(Running):
    """How networks are trained; pretraining and fine-tuning share these keys."""

    of_jobs: ClassVar[frozenset[str]] = frozenset(Running.model_fields)
    #: On a CPU these act like the defaults.
    as_default: ClassVar[Mapping[str, Any]] = {"amp": "off", "channels_last_3d": False}

    weight_decay: WeightDecay = 1e-5
    warmup_epochs: float = Field(
        0.0, ge=0, description="epochs in which the learning rate rises linearly, step by step; 0: off"
    )
    warmup_steps: int = Field(
        0, ge=0, description="steps of the optimiser, in place of warmup_epochs; 0: off"
    )
    clip_gradient: float = Field(
        0.0, ge=0, description="largest L2 norm of the gradient; a larger one is scaled down to it; 0: off"
    )
    amp: Literal["auto", "bf16", "fp16", "off"] = Field(
        "auto",
        description="mixed precision: the type that convolutions compute in; auto: bf16 on a GPU that has it,"
        " and off elsewhere; off repeats a training that has computed in bf16; fp16 has a loss scale",
    )
    compile: bool = Field(
        False,
        description="training steps run the networks through torch.compile; not together with amp on a CPU",
    )
    channels_last_3d: bool | None = Field(
        None,
        description="weights of convolutions have their channels last in memory; null: on a GPU (results are "
        "not recomputed between null and false)",
    )

    @model_validator(mode="after")
    def _one_warm_up(self) -> Self:
        if self.warmup_epochs and self.warmup_steps:
            raise ValueError("warmup_epochs and warmup_steps exclude each other: leave one of them out")
        return self

    def warmup(self, steps: int) -> float:
        """Return the length of the warm-up in epochs, given the optimiser's steps per epoch."""
        return self.warmup_steps / steps if self.warmup_steps else self.warmup_epochs
