"""How pretrained models are run on videos."""

from typing import Literal

from pydantic import Field

from cocon.config.schema.base import PositiveInt, Section, ViewExtraction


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
    video: VideoEncoding = VideoEncoding()


class PublishedSettings(PublishedExtraction):
    """Embeddings of a pretrained model: an image or video encoder of transformers."""

    model: str = Field(
        "xclip",
        min_length=1,
        description="xclip, dinov2, vjepa2, mobilenet, owner/name or owner/name@revision on the Hugging Face "
        "Hub, or a folder",
    )


class NetworkVariant(Section):
    """How a pretrained network computes. These are no settings: new shards are made with the defaults.

    The parameters of a shard name those that are on and matter to its network. A saved model has these
    parameters, and extracts new videos with the very network that it was trained on.
    """

    exact_first_layers: bool = Field(True, description="int8 leaves the first layers in float32")
    pooled_norm: bool = Field(True, description="a fine-tuned VideoMAE ends with the norm of its classifier")
    own_processor: bool = Field(
        True,
        description="an image encoder gets its pixel values from its image processor in transformers; "
        "false: from the mean and std of preprocessor_config.json, or else ImageNet's",
    )


class TrainedSettings(PublishedSettings):
    """How a saved model runs a pretrained one."""

    variant: NetworkVariant = NetworkVariant()
