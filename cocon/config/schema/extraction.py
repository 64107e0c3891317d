"""Section ``extraction`` of a recipe: a sub-section per view."""

from collections.abc import Iterable, Mapping
from functools import cache
from typing import TYPE_CHECKING, Any, Literal

from pydantic import Field, create_model

from cocon.config.schema.base import Extensible, PositiveInt, ViewExtraction, name_in
from cocon.config.schema.flow import FlowExtraction
from cocon.config.schema.persons import MaskExtraction, PoseExtraction
from cocon.config.schema.published import PublishedExtraction
from cocon.registry.backends import BACKENDS
from cocon.registry.parts import parts_of
from cocon.registry.views import view_named

MAX_FAILED_FRACTION = 0.05
#: The keys that apply to all views. They are passed to ``extract`` and, unless off, stored in each shard.
DECODING = ("fps", "brighten", "as_displayed", "skip_unchanged", "scale_early", "fill_gaps", "cut_borders")


def decoding_of(parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings of all views that a shard with these parameters was extracted with."""
    return {key: parameters.get(key, Extraction.model_fields[key].default) for key in DECODING}


def _with_own_environment() -> list[str]:
    """Return the backends that can live in an environment of their own: all that need more than OpenCV."""
    entries = [entry for backends in BACKENDS.values() for entry in backends.values()]
    names = [entry.name for entry in entries if entry.package or entry.gpu != "never" or entry.part]
    return list(dict.fromkeys(names))


if TYPE_CHECKING:
    BackendName = str
else:
    BackendName = name_in(_with_own_environment)


class RgbExtraction(ViewExtraction):
    """Decoded frames."""

    short_side: PositiveInt = Field(150, description="stored size of the shorter side, px")
    codec: Literal["dct", "jpeg"] = Field(
        "jpeg",
        description="coding of stored frames; new frames are JPEG with either value",
    )
    jpeg_quality: int = Field(90, ge=1, le=100, description="quality of stored frames, on JPEG's scale")


class Extraction(Extensible):
    """How the views are made from videos; one sub-section per view."""

    brighten: bool = Field(
        False, description="amplify dark frames, up to 16 times, before any view is extracted"
    )
    as_displayed: bool = Field(
        False,
        description="store frames as a player shows them: HDR is tone-mapped, pixels that are not square are "
        "stretched, and grey of more than 8 bit is scaled to the range that it uses",
    )
    skip_unchanged: bool = Field(
        False,
        description="a frame that shows nothing new but noise, flicker or a clock gets the results of the "
        "one before, and no flow",
    )
    scale_early: bool = Field(
        False,
        description="large frames are scaled to a shorter side of 240 px while they are decoded, for views "
        "that need no higher resolution",
    )
    fill_gaps: bool = Field(
        False,
        description="where a camera has dropped frames, the one before is repeated, as a player shows it",
    )
    cut_borders: bool = Field(
        False,
        description="borders that are empty in every frame, such as black bars, are cut off your own videos "
        "before any view is extracted",
    )
    fps: float = Field(
        0.0,
        ge=0,
        description="frames per second that are stored, the same ones in every view; flow also "
        "reads frames in between; 0: all",
    )
    rgb: RgbExtraction = RgbExtraction()
    flow: FlowExtraction = FlowExtraction()
    mask: MaskExtraction = MaskExtraction()
    pose: PoseExtraction = PoseExtraction()
    published: PublishedExtraction = PublishedExtraction()

    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the sections of the plugins' views."""
        return {view: _added_section(view, next(iter(BACKENDS[view]))) for view in parts_of("view")}

    def added(self, key: str) -> Any:
        """Return the section of a plugin's view, which is stored at the size of rgb unless it has its own."""
        section = super().added(key)
        if "short_side" in section.model_fields_set:
            return section
        return section.model_copy(update={"short_side": self.rgb.short_side})

    def in_use(self, views: Iterable[str]) -> dict[str, Any]:
        """Return the settings that the shards of these views depend on, as a JSON document."""
        sections = [view_named(view).like for view in views]
        view_settings = {section: getattr(self, section).in_use() for section in sections}
        return decoding_of(dict(self)) | view_settings


def section_of_view(view: str) -> type[ViewExtraction]:
    """Return the class of a view's settings."""
    view = view_named(view).like
    section = Extraction.added_keys().get(view) or Extraction.model_fields[view].annotation
    assert isinstance(section, type)
    assert issubclass(section, ViewExtraction)
    return section


@cache
def _added_section(view: str, default_backend: str) -> type[ViewExtraction]:
    section = create_model(
        view,
        __base__=ViewExtraction,
        __doc__="A view of a plugin.",
        backend=(name_in(lambda: BACKENDS[view]), Field(default_backend, description="the method")),
        short_side=(PositiveInt, RgbExtraction.model_fields["short_side"]),
    )
    section.of_view = view
    return section
