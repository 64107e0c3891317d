"""How pretrained models are run on videos."""

from typing import ClassVar, Literal

from pydantic import Field

from cocon.config.schema.base import PositiveInt, Section, ViewExtraction

#: The settings of a shard that lacks these keys. Shards store them only if they have the other value.
UNSTORED_SETTINGS = {"own_processor": False, "legacy_networks": True}


class VideoEncoding(Section):
    """What V-JEPA 2, VideoMAE, TimeSformer, ViViT and VideoPrism see, and which of their layers is read."""

    frames: int = Field(
        0, ge=0, description="frames per 2.4 s; 0: 16 for V-JEPA 2, and for others as they were trained"
    )
    size: int = Field(
        0,
        ge=0,
        description="side of the frames, px; 0: 192 for V-JEPA 2, and for others as they were trained",
    )
    layer: int = Field(
        0,
        ge=0,
        description="number of layers that are computed, of which the last is read; 0: five sixths of "
        "V-JEPA 2's layers (20 of 24), and the last of others",
    )


class PublishedExtraction(ViewExtraction):
    """Embeddings of a pretrained model: an image or video encoder of transformers."""

    deprecated: ClassVar[frozenset[str]] = frozenset({"legacy_networks", "own_processor"})

    frames: PositiveInt = Field(2, description="frames that an image encoder sees per 2.4 s; X-CLIP sees 8")
    precision: Literal["auto", "int8", "float16", "float32"] = Field(
        "auto",
        description="int8: on the CPU; float32: on a GPU if there is one; float16: half precision on a GPU; "
        "auto: int8 for xclip and dinov2, float32 for other image encoders, and for video encoders the "
        "fastest of their device",
    )
    halve_short: bool = Field(
        False, description="the model sees half as many frames if a video lasts 1.6 s or less"
    )
    own_processor: bool = Field(
        True,
        description="an image encoder other than dinov2 gets its pixel values from its image processor in "
        "transformers; false: from the mean and std of preprocessor_config.json, or else ImageNet's",
    )
    legacy_networks: bool = Field(
        False,
        description="the models run as in release 0.13.0: in int8 also their first layers are rounded, and a "
        "fine-tuned VideoMAE lacks its last norm",
    )
    video: VideoEncoding = VideoEncoding()

    @property
    def rounds_first_layers(self) -> bool:
        """Whether int8 applies to the first layers too."""
        return self.legacy_networks

    @property
    def has_pooled_norm(self) -> bool:
        """Whether a fine-tuned VideoMAE ends with the norm of its classifier."""
        return not self.legacy_networks

    @property
    def network_parameters(self) -> dict[str, bool]:
        """The parameters by which a shard tells how its first layers and its last norm were computed."""
        return {} if self.legacy_networks else {"legacy_networks": False}


class PublishedSettings(PublishedExtraction):
    """Embeddings of a pretrained model: an image or video encoder of transformers."""

    model: str = Field(
        "xclip",
        min_length=1,
        description="xclip, dinov2, vjepa2, mobilenet, owner/name or owner/name@revision on the Hugging Face "
        "Hub, or a folder",
    )
