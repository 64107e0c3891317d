"""Section ``network`` of a recipe."""

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any, Literal, Self

from pydantic import Field, SerializerFunctionWrapHandler, model_serializer, model_validator

from cocon.config.schema.base import Extensible, Fraction, PositiveInt, ViewName, name_in, sections_of_parts
from cocon.config.schema.clip import Pooling
from cocon.registry.encoders import ENCODERS, KEYPOINT_MLP, SHAPE, TCN, EncoderEntry
from cocon.registry.parts import parts_of
from cocon.registry.views import SIGNAL, VIEWS, view_named

if TYPE_CHECKING:
    EncoderName = str
    SignalEncoderName = str
else:
    EncoderName = name_in(ENCODERS.keys)
    SignalEncoderName = name_in(lambda: [TCN, *parts_of("encoder")])
Layers = tuple[PositiveInt, PositiveInt, PositiveInt, PositiveInt]


class _WithEncoders(Extensible):
    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the sections of the plugins' encoders."""
        return sections_of_parts("encoder")


class NetworkOfView(_WithEncoders):
    """Overrides for the network of one view; D is common to all views, since L_sim compares them."""

    encoder: EncoderName | None = Field(None, description="null: the value shared by all views")
    layers: Layers | None = Field(
        None, description="residual blocks per stage, of resnet2d3d only; null: the value shared by all views"
    )
    width: PositiveInt | None = Field(
        None, description="channels of the stem; null: the value shared by all views"
    )
    differences: bool | None = Field(None, description="null: the value shared by all views")


class Network(_WithEncoders):
    """An encoder, a one-layer ConvGRU and a predictor."""

    encoder: EncoderName = Field(
        "resnet2d3d",
        description="; ".join(
            f"{name}: {entry.title} ({entry.source.partition(',')[0]})" for name, entry in ENCODERS.items()
        ),
    )
    layers: Layers = Field(
        (2, 2, 2, 2),
        description="residual blocks per stage, of resnet2d3d only: 2 2 2 2 is ResNet-18, 3 4 6 3 ResNet-34",
    )
    width: PositiveInt = Field(
        64, description="channels of the stem; those of all stages but the last are in proportion"
    )
    differences: bool = Field(
        False,
        description="the stem of resnet2d3d also reads how each frame differs from the next one of its block "
        "(Wang et al. 2016)",
    )
    features: PositiveInt = Field(
        256, description="D, channels of the last stage, in all views (Han et al. 2019)"
    )
    weights: Literal["random", "kinetics400"] = Field(
        "random",
        description="what the encoder of rgb starts from; kinetics400: torchvision's weights of r2plus1d_18 "
        "(width 64, features 512) or s3d (64, 1024), trained with labels",
    )
    dropout: Fraction = Field(
        0.1, description="probability of dropout on the state of the ConvGRU (Han et al. 2019)"
    )
    keypoint_encoder: bool = Field(
        False,
        description=f"pose has the encoder {KEYPOINT_MLP}, unless views.pose names an encoder or layers",
    )
    signal_encoder: SignalEncoderName = Field(
        TCN, description=f"the encoder of the tracks and sensors of clips: {TCN}, or a plugin's"
    )
    views: dict[ViewName, NetworkOfView] = Field(
        {}, description="the encoder and its shape in single views, where they differ"
    )

    @model_validator(mode="after")
    def _check_encoder_keys(self) -> Self:
        given = [("", self.encoder, self.model_fields_set)]
        for view, overrides in self.views.items():
            set_keys = {key for key, value in overrides if value}
            given.append((f"views.{view}.", overrides.encoder or self.encoder, set_keys))
        for where, encoder, keys in given:
            entry = ENCODERS[encoder]
            if entry.part:  # views with other encoders may read these keys
                continue
            for key in SHAPE:
                if key in keys and key not in entry.reads:
                    able = " or ".join(name for name, other in ENCODERS.items() if key in other.reads)
                    raise ValueError(
                        f"the encoder {encoder} does not read '{where}{key}'; leave it out, or choose {able}"
                    )
            if self.features < (least := entry.least_features):
                raise ValueError(f"the encoder {encoder} needs {least} features or more, not {self.features}")
        return self

    @model_validator(mode="after")
    def _weights_fit(self) -> Self:
        rgb = self.of("rgb") if self.views else self
        if self.weights != "random" and (rgb.width, rgb.features) != (64, rgb.entry.published_features):
            sizes = [
                f"encoder: {name}, width: 64, features: {entry.published_features}"
                for name, entry in ENCODERS.items()
                if entry.published_features
            ]
            raise ValueError(f"weights of {self.weights} are for rgb with {'; or '.join(sizes)}")
        return self

    @model_serializer(mode="wrap")
    def _without_unread_keys(self, handler: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Serialise the section without the keys that the encoder does not read or that are off."""
        document: dict[str, Any] = handler(self)
        unread = {key for key in SHAPE if key not in self.entry.reads}
        if self.entry.part:
            unread -= self.model_fields_set  # views with other encoders read them
        if self.weights == "random":
            unread.add("weights")
        if not self.keypoint_encoder:
            unread.add("keypoint_encoder")
        if self.signal_encoder == TCN:
            unread.add("signal_encoder")
        return {key: value for key, value in document.items() if key not in unread}

    @property
    def idle(self) -> dict[str, str]:
        """The sections of the plugins' encoders that no view has, and the keys that those replace."""
        if not self.added_keys():
            return {}
        read = {key for view in VIEWS for key in self.of(view).entry.reads} | {self.signal_encoder}
        keys = [*self.added_keys(), *SHAPE] if self.entry.part else self.added_keys()
        return {key: f"encoder is {self.encoder}" for key in keys if key not in read}

    @property
    def entry(self) -> EncoderEntry:
        """The encoder's entry in the registry."""
        return ENCODERS[self.encoder]

    @property
    def title(self) -> str:
        """The encoder's name in reports, with its depth, for instance "2D3D-ResNet-18"."""
        return self.entry.titled(self.layers)

    @property
    def size(self) -> str:
        """The encoder's size in reports: its width, or all settings of a plugin's."""
        if not self.entry.part:
            return f"width {self.width}" + (", with differences of frames" if self.differences else "")
        return ", ".join(f"{key} {value}" for key, value in self.added(self.encoder)) or "no settings"

    def inner_features(self, pooling: Pooling) -> int:
        """Return how many of a clip's features come from inner stages: four statistics of each channel."""
        return 4 * self.entry.inner_channels * self.width if pooling == "inner" else 0

    def pooled_features(self, pooling: Pooling) -> int:
        """Return the number of all features of a clip; see :func:`cocon.models.pooling.clip_features`."""
        return (3 if pooling == "plain" else 5) * self.features + self.inner_features(pooling)

    def of(self, view: str) -> "Network":
        """Return the settings of one view's network. Keys that its encoder does not read get defaults."""
        overrides = {
            key: value for key, value in self.views.get(view_named(view).like, ()) if value is not None
        }
        if view == "pose" and self.keypoint_encoder and "layers" not in overrides:
            overrides.setdefault("encoder", KEYPOINT_MLP)
        signal_encoder = self.signal_encoder if view.endswith(SIGNAL) else TCN
        if view_named(view).is_observed:
            overrides = {"encoder": signal_encoder}
        overrides["signal_encoder"] = signal_encoder
        keys_read = ENCODERS[overrides.get("encoder", self.encoder)].reads
        settings = {**dict(self.with_added_keys()), **overrides, "views": {}, "keypoint_encoder": False}
        if view != "rgb":
            settings["weights"] = "random"
        unread = {*SHAPE, *self.added_keys()}.difference(keys_read)
        return Network(**{key: value for key, value in settings.items() if key not in unread})


def without_unread_shape(recipe: Any, given: Collection[str]) -> Any:
    """Return the document of a recipe without the keys of ``SHAPE`` that its encoders do not read.

    So another encoder can be chosen on top of a recipe, whose keys cannot be taken back. The ``given`` dotted
    keys stay, and so does all that is malformed, for the validation to refuse.
    """

    def pruned(section: Any, where: str, shared_encoder: Any = None) -> Any:
        if not isinstance(section, Mapping):
            return section
        encoder = section.get("encoder") or shared_encoder
        entry = ENCODERS.get(str(encoder))
        unread = set(SHAPE).difference(entry.reads) if entry and not entry.part else set()
        kept = {
            key: value for key, value in section.items() if key not in unread or f"{where}.{key}" in given
        }
        if isinstance(views := kept.get("views"), Mapping):
            # A view with an encoder of its own may read what the shared one does not.
            dropped = {key: value for key, value in section.items() if key not in kept}
            kept["views"] = {}
            for view, overrides in views.items():
                inherited = {**dropped, **overrides} if isinstance(overrides, Mapping) else overrides
                kept["views"][view] = pruned(inherited, f"{where}.views.{view}", encoder)
        return kept

    if not isinstance(recipe, Mapping) or "network" not in recipe:
        return recipe
    return {**recipe, "network": pruned(recipe["network"], "network")}
