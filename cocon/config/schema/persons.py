"""Sections ``extraction.mask`` and ``extraction.pose``, and one per backend."""

from typing import TYPE_CHECKING, Any, ClassVar, Literal

from pydantic import Field

from cocon.config.schema.base import Fraction, PositiveFloat, PositiveInt, Section, ViewExtraction, name_in
from cocon.registry.backends import BACKENDS

if TYPE_CHECKING:
    MaskBackend = str
    PoseBackend = str
else:
    MaskBackend = name_in(BACKENDS["mask"].keys)
    PoseBackend = name_in(BACKENDS["pose"].keys)

_BACKEND = "the method; each with options has a section of its name"
#: The largest number of persons that MoveNet finds in a picture.
MOVENET_PERSONS = 6


class RcnnParameters(Section):
    """Mask R-CNN or Keypoint R-CNN (He et al. 2017)."""

    score: Fraction = Field(
        0.8, description="detections below this score, 0 to 1, are left out; 0.8: Rai et al. 2021"
    )
    persons: PositiveInt = Field(
        10, description="largest number of persons per frame; those with the highest scores are kept"
    )
    frame_short_side: PositiveInt = Field(
        480,
        description="shorter side of the frames that the network sees, px; the pretrained weights expect 800",
    )


class PanopticParameters(RcnnParameters):
    """Panoptic FPN (Kirillov et al. 2019)."""

    confidence: Literal["persons", "things"] = Field(
        "persons",
        description="what a pixel's value is; persons: masks of the instances that are persons, times their "
        "scores; things: the semantic branch's probability of anything countable, persons or not, "
        "whatever the score",
    )


class MovenetParameters(Section):
    """MoveNet MultiPose Lightning (Google 2021)."""

    frame_long_side: int = Field(
        256,
        ge=32,
        le=1280,
        description="longer side of the frames that the network sees, px; a larger one finds smaller "
        "persons, and takes longer",
    )
    score: Fraction = Field(
        0.08,
        description="persons below this score, 0 to 1, are left out; with the default, a second person "
        "needs 0.2; a lower value finds more who are small or blurred",
    )
    persons: int = Field(
        MOVENET_PERSONS,
        ge=1,
        le=MOVENET_PERSONS,
        description="largest number of persons per frame; those with the highest scores are kept",
    )
    follow: bool = Field(
        False,
        description="only every fifth frame is searched as a whole, and the others around the persons that "
        "were found in it: faster, and whoever enters is found up to four frames late",
    )


def _without_unused_follow(movenet: dict[str, Any]) -> None:
    """Remove ``follow`` while it is off, since shards that predate the option have no such key."""
    if not movenet.get("follow"):
        movenet.pop("follow", None)


class SelfieParameters(Section):
    """MediaPipe's selfie segmentation, in a square around every person."""

    margin: float = Field(
        1.1,
        ge=1,
        le=4,
        description="side of the square, as a multiple of the longer side of the person's box",
    )
    movenet: MovenetParameters = Field(
        MovenetParameters(),
        description="the person detector; with equal settings in pose.movenet the two views share it",
    )


class MotionParameters(Section):
    """What differs from the still scene."""

    preset: Literal["exact", "fast"] = Field(
        "exact",
        description="fast: extraction.scale_early applies to masks of up to 120 px, which saves a second "
        "decoding, and a shake of the camera is only looked for if most corners of the scene have changed",
    )


class MaskExtraction(ViewExtraction):
    """Confidence that a pixel shows a person or, with the backend motion, any subject; 1 channel."""

    of_view: ClassVar[str] = "mask"

    backend: MaskBackend = Field("selfie", description=_BACKEND)
    short_side: PositiveInt = Field(75, description="stored size of the shorter side, px")
    selfie: SelfieParameters = SelfieParameters()
    motion: MotionParameters = MotionParameters()
    torchvision: RcnnParameters = RcnnParameters()
    detectron2: PanopticParameters = PanopticParameters()

    def in_use(self) -> dict[str, Any]:
        """Return the settings in use, without ``follow`` and ``motion`` while they have their defaults."""
        document = super().in_use()
        _without_unused_follow(document.get("selfie", {}).get("movenet", {}))
        if self.motion.preset == "exact":
            document.pop("motion", None)
        return document


class MmposeParameters(Section):
    """RTMPose (Jiang et al. 2023): the keypoints of the persons that a detector has found."""

    model: Literal["rtmpose-m-aic-coco", "rtmpose-t", "rtmpose-s", "rtmpose-m", "rtmpose-l"] = Field(
        "rtmpose-m-aic-coco",
        description="pretrained network: the first has learned COCO and AI Challenger; the others, from tiny "
        "to large, seven datasets, among them a part of HMDB51, for which they are refused",
    )
    detector: Literal["rtmdet-m", "rtmdet-tiny", "frame"] = Field(
        "rtmdet-m",
        description="the person detector: RTMDet (Lyu et al. 2022); frame: none, one person fills the frame",
    )
    padding: Literal["square", "rectangle"] = Field(
        "square",
        description="the detector's input: a square of 640 px, as in MMDetection, or the smallest rectangle "
        "around the scaled frame, which saves a quarter of the work at 4:3, and two fifths at 16:9",
    )
    detection_score: Fraction = Field(0.3, description="detections below this score, 0 to 1, are left out")
    persons: PositiveInt = Field(
        10, description="largest number of persons per frame; those with the highest scores are kept"
    )
    score: Fraction = Field(
        0.3, description="persons whose keypoints have a lower mean score, 0 to 1, are left out"
    )

    @property
    def has_learned_hmdb51(self) -> bool:
        """Whether the network is one of MMPose's "body7", which have learned the joints of sub-JHMDB."""
        return not self.model.endswith("-aic-coco")


class OneEuroParameters(Section):
    """One-Euro filter (Casiez, Roussel and Vogel 2012): the faster a keypoint, the less it is smoothed."""

    min_cutoff: PositiveFloat = Field(2.0, description="cutoff of a keypoint at rest, Hz; lower: steadier")
    beta: float = Field(
        20.0, ge=0, description="Hz that the cutoff rises by at a speed of one person's size per second"
    )
    speed_cutoff: PositiveFloat = Field(1.0, description="cutoff of the speed itself, Hz")


class PoseExtraction(ViewExtraction):
    """Persons x 17 COCO keypoints; the reader renders them as 17 heatmaps."""

    of_view: ClassVar[str] = "pose"

    backend: PoseBackend = Field("movenet", description=_BACKEND)
    short_side: PositiveInt = Field(75, description="size of the heatmaps' shorter side, px")
    sigma: PositiveFloat = Field(1.5, description="width of a keypoint's Gaussian, px of the heatmap")
    smoothing: Literal["none", "one_euro"] = Field(
        "none", description="one_euro: keypoints are filtered along time"
    )
    movenet: MovenetParameters = MovenetParameters()
    torchvision: RcnnParameters = RcnnParameters()
    detectron2: RcnnParameters = RcnnParameters()
    mmpose: MmposeParameters = MmposeParameters()
    one_euro: OneEuroParameters = OneEuroParameters()

    def in_use(self) -> dict[str, Any]:
        """Return the settings in use, without ``smoothing``, ``follow`` and ``padding`` at their defaults."""
        document = super().in_use()
        _without_unused_follow(document.get("movenet", {}))
        if self.smoothing == "none":
            del document["smoothing"]
        if self.mmpose.padding == "square":
            document.get("mmpose", {}).pop("padding", None)
        return document
