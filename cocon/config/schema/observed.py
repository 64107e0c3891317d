"""The key ``observed`` of a data set: second videos, tracks and sensors."""

import re
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import AfterValidator, BeforeValidator, Field

from cocon.config.schema.base import PositiveFloat, Section
from cocon.registry.backends import PRECOMPUTED
from cocon.registry.published_models import TAKEN_NAMES
from cocon.registry.views import REGISTRY
from cocon.signals.options import ColumnRole


def check_name_of_view(name: str) -> str:
    """Return a user's name for an observed view. Raise ValueError if it is invalid or reserved."""
    if not re.fullmatch(r"[A-Za-z][A-Za-z0-9_]{0,39}", name):
        raise ValueError(f"'{name}' cannot name a view: begin with a letter, and use letters, digits and '_'")
    if name in PRECOMPUTED:
        raise ValueError(f"'{name}' is a view of the video; give its images by --view or `precomputed`")
    if name.lower() in (*REGISTRY, *TAKEN_NAMES, "video"):
        raise ValueError(f"'{name}' is the name of a view of the video; choose another, such as 'tracks'")
    return name


ObservedName = Annotated[str, AfterValidator(check_name_of_view)]
if TYPE_CHECKING:
    PrecomputedName = str
else:
    PrecomputedName = Literal[PRECOMPUTED]


def _grey_levels(value: Any) -> Any:
    match value:
        case "each" | ["each"]:  # a section makes a list of a single word
            return "each"
        case [int(black), int(white)] if 0 <= black < white < 2**16:
            return black, white
    raise ValueError("write each, or the black level and then a higher white level, such as [500, 4500]")


GreyLevels = Annotated[tuple[int, int] | Literal["each"], BeforeValidator(_grey_levels)]


class ObservedView(Section):
    """The files of a second camera, a tracker or a sensor, one per video."""

    files: Path | None = Field(
        None, description="their folder; null: the dataset's own, which then needs no videos"
    )
    rate: PositiveFloat | None = Field(
        None,
        le=1e6,
        description="rows or frames per second of files without timestamps; null: the video's rate",
    )
    training_only: bool = Field(False, description="it takes part in pretraining, and no prediction needs it")
    read_as: dict[str, ColumnRole] | None = Field(
        None, description="the role of each column that is guessed wrongly; `--read-as` sets it"
    )
    content: Literal["videos", "signals"] | None = Field(
        None, description="what is read from the folder; null: what it mostly holds"
    )
    grey_levels: GreyLevels | None = Field(None, description="as in a dataset, for second videos")

    @cached_property
    def is_video(self) -> bool:
        """Whether the files are videos or folders of frames, and not those of a tracker or a sensor."""
        from cocon.signals.finding import holds_videos  # it loads all readers

        if self.content or not self.files:
            return self.content == "videos"
        return holds_videos(self.files)
