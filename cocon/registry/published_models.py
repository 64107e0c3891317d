"""The pretrained models that can be views: four that are pinned here, and other encoders of transformers.

A *source* names a model: a key of :data:`PINNED`, ``owner/name`` or ``owner/name@revision`` on the Hugging
Face Hub, or a folder.
"""

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, field

from cocon.registry.costs import UNKNOWN_MODEL, Cost
from cocon.registry.views import ENSEMBLES, MOBILENET, SKELETON, VIEWS

PUBLISHED = "published"
"""The command of ``view-extractors`` that extracts the view of any pretrained model."""


@dataclass(frozen=True)
class PublishedModel:
    """The facts about a pretrained model that are known without downloading it.

    Attributes:
        view: name of its view.
        title: its name in tables and reports.
        licence: the licence of its weights.
        trained_on: a sentence on its training data.
        cost: its typical time and memory.
        size: the size of the download in bytes, or 0 if it is not known.
        text: whether it is known to have a text encoder.
        video: whether it is known to be one of :data:`cocon.files.model_config.VIDEO_ENCODERS`.
        repository: its name on the Hugging Face Hub; empty unless it is pinned.
        revision: the pinned commit.
        files: sha256 of the files that are read, by name.
    """

    view: str
    title: str
    licence: str
    trained_on: str
    cost: Cost
    size: int = 0
    text: bool = False
    video: bool = False
    repository: str = ""
    revision: str = ""
    files: Mapping[str, str] = field(default_factory=dict)


PINNED = {
    "xclip": PublishedModel(
        "xclip",
        "X-CLIP B/32",
        "MIT",
        "X-CLIP was trained on CLIP's image captions and then on the labels of Kinetics-400, whose classes "
        "overlap those of HMDB51 and UCF101.",
        Cost(0.03, memory_mb=700, per_second=0.32),
        size=788_645_277,
        text=True,
        repository="microsoft/xclip-base-patch32",
        revision="a2e27a78a2b5d802e894b8a1ef14f3a8ce490963",
        files={
            "config.json": "13bb919d1ef16f3b80b03cdf5c575d688dfafd21d12566849cc557b00e058ce3",
            "model.safetensors": "abf286e8cdd0612761c3e42d3a55eca998382dfa67a04a0f3fdcdfa4f150cdbb",
            "preprocessor_config.json": "c14b2b5c8f26a754df62235ba79d1ca63cfdd9b3de76ee688e4a30ea1e5c6986",
            "special_tokens_map.json": "c4864a9376a8401918425bed71fc14fc0e81f9b59ec45c1cf96cccb2df508eac",
            "tokenizer.json": "a75dc79c6ec004a7e2d346c20e0af8d29aa2b251ea356964718aef8b8f052e80",
            "tokenizer_config.json": "7e28810d55aafb02f6b216f05fa1208a4aac62abf794796288a70314eed5ddf3",
        },
    ),
    "dinov2": PublishedModel(
        "dinov2",
        "DINOv2 S/14",
        "Apache-2.0",
        "DINOv2 was trained on images without labels.",
        Cost(0.012, memory_mb=500, per_second=0.17),
        size=88_250_943,
        repository="facebook/dinov2-small",
        revision="ed25f3a31f01632728cabb09d1542f84ab7b0056",
        files={
            "config.json": "1809f83e3bdb1609a501a610ad4a742f4fd8ae44d72ca4aa0df52d1f2ac8628d",
            "model.safetensors": "ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1",
            "preprocessor_config.json": "14e780d86fa1861f8751f868d7f45425b5feb55c38ca26f152ca5097ab30f828",
        },
    ),
    "vjepa2": PublishedModel(
        "vjepa2",
        "V-JEPA 2 L/16",
        "MIT",
        "V-JEPA 2 was trained on videos without labels.",
        Cost(0.28, memory_mb=2500, per_second=2.8),
        size=1_303_949_947,
        video=True,
        repository="facebook/vjepa2-vitl-fpc64-256",
        revision="b3c1679b7c34d3255ef3547f27c7b226aefab26f",
        files={
            "config.json": "3dec96fe962e94e569182d3a7b9ef0dd74b6b8c89c337a428e43e10d593e70c9",
            "model.safetensors": "25466aef85727d16546c6cf8c99f12fcfad9cbca8225d45f23685e2e025b786b",
            "video_preprocessor_config.json": (
                "d2fab4418fc0390b62c4cd72ade56908a7929f80c62288adbe10dd8d23421227"
            ),
        },
    ),
    MOBILENET: PublishedModel(
        MOBILENET,
        "MobileNetV3",
        "Apache-2.0",
        "MobileNetV3 was trained on images with the labels of ImageNet.",
        Cost(0.002, per_second=0.08),  # the extraction only stores its pictures
        size=22_058_905,
        repository="timm/mobilenetv3_large_100.ra_in1k",
        revision="96f46a1c52932f27492dff66c72378eb99b443a7",
        files={
            "config.json": "0823b9dd769e485a33b12783116b511ed7035961db29372c792577193e44f751",
            "model.safetensors": "f425af34cc1cead2b5d6211f789a1f30b94835dc32f9c0fcc5a916e4fd2dde85",
        },
    ),
}
"""The pinned models by short name, which is also the name of the view."""

TAKEN_NAMES = ("xclip", "dinov2")
"""No observed view and no plugin's view has these names. Models that are pinned later take no name away."""

DEFAULT_TEXT_MODEL = "xclip"

#: The shards of ``mobilenet`` hold square pictures of this side (px), in JPEG of this quality.
STUDENT_SIDE = 192
STUDENT_QUALITY = 90

#: A user's own model that is called mobilenet keeps that name.
_RESERVED = {"", PUBLISHED, SKELETON, *VIEWS, *ENSEMBLES, *PINNED} - {MOBILENET}


def published_model(source: str) -> PublishedModel:
    """Return the description of a model, by its source or by the name of its view."""
    is_own_folder = source == MOBILENET and os.path.isfile(os.path.join(source, "config.json"))
    for model in PINNED.values():
        if source in (model.view, model.repository) and not is_own_folder:
            return model
    path = source if source.startswith(("/", ".", "~")) else source.partition("@")[0]
    name = path.rstrip("/").rpartition("/")[2]
    view = re.sub(r"[^a-z0-9]+", "_", name.lower()).strip("_")
    if view in _RESERVED:
        view = f"model_{view}".rstrip("_")
    return PublishedModel(
        view,
        name,
        "see its model card",
        f"{name} was trained elsewhere, perhaps with labels; see its model card.",
        UNKNOWN_MODEL,
    )


def is_student(source: str) -> bool:
    """Return whether a source names the pinned MobileNetV3, which other views can teach."""
    return published_model(source) is PINNED[MOBILENET]


def is_of_student(parameters: Mapping[str, object]) -> bool:
    """Return whether the ``parameters`` of some shards are those of the student.

    The name of the view does not tell, since a folder of another model may be called ``mobilenet``.
    """
    return parameters.get("model") == MOBILENET


def may_use_gpu(view: str, precision: str) -> bool:
    """Return whether a model uses a GPU where there is one, with this ``extraction.published.precision``."""
    if view == MOBILENET:
        return False
    if precision == "auto" and view in PINNED:
        return PINNED[view].video
    return precision != "int8"


def view_name(source: str) -> str:
    """Return the view's name for a model that is given by a short name, a name on the hub or a folder."""
    return published_model(source).view
