"""Section ``clip`` of a recipe."""

from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import Field, ValidationInfo, field_validator, model_validator

from cocon.config.schema.base import PositiveInt, Section, ViewName, completed_by
from cocon.registry.views import PHOTOGRAPH, VIEWS

_CROPS = {view.name: view.crop for view in VIEWS.values()}
_FOLLOWED = {"persons": "pose", "mask": "mask"}
#: The context for validating the settings in a stored file.
STORED = "stored"
Pooling = Literal["plain", "temporal", "inner"]


class Clip(Section):
    """What the network sees of a video: N blocks of K frames."""

    blocks: PositiveInt = Field(8, description="N, blocks per clip (Rai et al. 2021)")
    frames_per_block: PositiveInt = Field(5, description="K, frames per block (Rai et al. 2021)")
    stride: PositiveInt = Field(
        3,
        description="stored frames from one used frame to the next; fewer in a video that is too short",
    )
    predicted_blocks: PositiveInt = Field(
        3, description="the last blocks of a clip, which are predicted from the others (Rai et al. 2021)"
    )
    crop: Annotated[dict[ViewName, PositiveInt], completed_by(_CROPS)] = Field(
        _CROPS,
        description="side of the square that the network sees, px, by view; those not named keep these "
        "values (Rai et al. 2021)",
    )
    framing: Literal["centre", "whole", "persons", "mask"] = Field(
        "centre",
        description="the part of the frames that is scaled to the crop; centre: none is scaled, the crop is "
        "cut out (Rai et al. 2021); whole: the whole frame; persons: a box around the persons of the clip, "
        "and the whole frame if there is nobody or no pose view; mask: the same around what the mask "
        "view shows, for subjects that are not persons",
    )
    pooling: Pooling = Field(
        "plain",
        description="how an encoder's blocks become the features of a clip; plain: mean, maximum and the "
        "aggregator's state; temporal: also deviation and trend, and all averaged with those of the mirrored "
        "clip unless pretraining.augmentation.pose_flip is 0, or evaluation.learn_direction finds a "
        "direction; inner: as temporal, and of resnet2d3d also from its second and third stage",
    )

    @field_validator("crop", mode="before")
    @classmethod
    def _without_unknown_views(cls, crops: Any, info: ValidationInfo) -> Any:
        """Let an encoder open without the plugins of the other views that it was trained with."""
        if info.context != STORED or not isinstance(crops, Mapping):
            return crops
        return {view: side for view, side in crops.items() if view in VIEWS}

    @model_validator(mode="after")
    def _context_remains(self) -> Self:
        if self.predicted_blocks >= self.blocks:
            raise ValueError("predicted_blocks must be smaller than blocks, or no context remains")
        return self

    def crop_of(self, view: str) -> int:
        """Return the side of a view's crop, px. A view that is not named has that of rgb."""
        return self.crop.get(view) or self.crop.get(PHOTOGRAPH, _CROPS[PHOTOGRAPH])

    @property
    def frames(self) -> int:
        """Frames per clip, N * K."""
        return self.blocks * self.frames_per_block

    @property
    def is_mirrored(self) -> bool:
        """Whether the pooling averages features with those of the mirror image, where that is allowed."""
        return self.pooling != "plain"

    @property
    def follows(self) -> str:
        """The stored view that places the crops of all views; empty if the framing needs none."""
        return _FOLLOWED.get(self.framing, "")
