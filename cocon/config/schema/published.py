"""How pretrained models are run on videos."""

from typing import ClassVar, Literal

from pydantic import Field

from cocon.config.schema.base import PositiveInt, ViewExtraction


class PublishedExtraction(ViewExtraction):
    """Embeddings of a pretrained model: X-CLIP, DINOv2, or another image encoder of transformers."""

    deprecated: ClassVar[frozenset[str]] = frozenset({"own_processor"})

    frames: PositiveInt = Field(
        2, description="frames that an image encoder sees of every 2.4 s; X-CLIP sees 8"
    )
    precision: Literal["auto", "int8", "float32"] = Field(
        "auto",
        description="int8: ONNX Runtime on the CPU; float32: torch, on a GPU if there is one; auto: int8 for "
        "xclip and dinov2, float32 for other models",
    )
    halve_short: bool = Field(
        False, description="the model sees half as many frames if a video lasts 1.6 s or less"
    )
    own_processor: bool = Field(
        True,
        description="a model other than xclip and dinov2 gets its pixel values from its image processor in "
        "transformers; false: from the mean and std of preprocessor_config.json, or else ImageNet's",
    )


class PublishedSettings(PublishedExtraction):
    """Embeddings of a pretrained model: X-CLIP, DINOv2, or another image encoder of transformers."""

    model: str = Field(
        "xclip",
        min_length=1,
        description="xclip, dinov2, owner/name or owner/name@revision on the Hugging Face Hub, or a folder",
    )
