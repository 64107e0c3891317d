"""The key ``checkpoints`` of a data set: weights that another code base has trained."""

from pathlib import Path
from typing import Annotated, Any

from pydantic import AfterValidator, Field, model_validator

from cocon.config.schema.base import Name, Place, PositiveFloat, PositiveInt, Section
from cocon.registry.pretrainings import PRETRAININGS


def _check_is_free(name: str) -> str:
    # Folders of results have these names, and some file systems ignore case.
    if name.lower() in (*PRETRAININGS, "taught"):
        raise ValueError(f"'{name}' is the name of a pretraining; choose another, such as '{name}_theirs'")
    return name


CheckpointName = Annotated[Name, AfterValidator(_check_is_free)]


class Checkpoint(Section):
    """The weights of one view, and what their file does not say. A path alone stands for ``file``."""

    file: Place = Field(
        examples=["weights/dpc.pth.tar"],
        description="a checkpoint of DPC, MemDPC or CoCon's authors, or a state dict of torchvision's "
        "r3d_18, mc3_18, r2plus1d_18 or s3d",
    )
    size: PositiveInt | None = Field(
        None, description="side to which the recipe's crops are scaled for it, px; null: as published"
    )
    frames_per_block: PositiveInt | None = Field(
        None, description="frames that it reads at once; null: as published"
    )
    mean: tuple[float, ...] = Field(
        (), description="subtracted from its input's channels, which run from 0 to 1; empty: as published"
    )
    std: tuple[PositiveFloat, ...] = Field((), description="then divides these channels; empty: as published")

    @model_validator(mode="before")
    @classmethod
    def _from_path(cls, value: Any) -> Any:
        return {"file": value} if isinstance(value, str | Path) else value
