"""The table of all views: where each comes from, what its values are, and how its features are made.

Networks, crops, augmentation, schema, shards, reports and exports read a view's properties here.
:func:`cocon.plugins.view` adds an entry.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal

from cocon.grouping import lists_by_key


@dataclass(frozen=True)
class View:
    """One view of a recording.

    Stored pictures are ``uint8``; the network sees ``(stored / 255 - mean) / std`` per channel.

    Attributes:
        name: its name in the configuration, in files and in targets.
        channels: the number of channels that its encoder reads.
        mean: the mean of each channel, for values in [0, 1].
        std: the standard deviation of each channel, for values in [0, 1].
        colours: the CSS colours of its curves on a light and on a dark page.
        crop: the default side of the network's square input, in px.
        weight: its default weight in the late fusion.
        flip: probability of a horizontal flip in pretraining, by default.
        flip_note: other effects of a flip, for the manual.
        negated: channels that change their sign about ``zero`` in a flip.
        mirrored: order of the channels in a flip; empty: unchanged.
        zero: the stored byte that means no person or no motion.
        sparse: whether it is mostly background: its crop is the fullest of several (docs/method.md).
        content: what its values are, which decides how it is drawn: ``photograph`` (the augmentation of
            colours applies), ``vectors`` (two lengths in pixels along x and y, which scale with the frame),
            ``silhouette``, ``heatmaps``, ``grey`` (drawn as the mean of the channels), or ``numbers``.
        features: how they are made: ``encoded`` by a network that is trained here, ``described`` by formulas,
            by a ``pretrained`` model, by one that other views have ``taught``, or ``joined`` from others.
        source: the stored view that it is computed from; empty: it is stored itself.
        is_observed: whether it comes from the files of a tracker or a sensor, and not from the video.
        is_cropped: whether it sees the crop that follows the subject.
        origin: the name under ``observed`` of the files that it comes from, which a video may lack; empty:
            it comes from the video itself.
    """

    name: str
    channels: int = 0
    mean: tuple[float, ...] = ()
    std: tuple[float, ...] = ()
    colours: tuple[str, str] = ("#555555", "#bbbbbb")
    crop: int = 128
    weight: float = 1.0
    flip: float = 0.0
    flip_note: str = ""
    negated: tuple[int, ...] = ()
    mirrored: tuple[int, ...] = ()
    zero: int = 0
    sparse: bool = False
    content: Literal["photograph", "vectors", "silhouette", "heatmaps", "grey", "numbers"] = "grey"
    features: Literal["encoded", "described", "pretrained", "taught", "joined"] = "encoded"
    source: str = ""
    is_observed: bool = False
    is_cropped: bool = True
    origin: str = ""

    @property
    def is_picture(self) -> bool:
        """Whether a backend extracts it from a video, as frames."""
        return self.is_encoded and not self.source and not self.is_observed

    @property
    def is_signal_of_recording(self) -> bool:
        """Whether it comes from the tracks or the sensor of recordings, which are read by time steps."""
        return self.is_observed and self.source == self.origin

    @property
    def like(self) -> str:
        """The view whose settings apply to it: rgb for a second video, and otherwise itself."""
        return _RGB.name if self.origin and self.is_picture else self.name

    @property
    def is_encoded(self) -> bool:
        """Whether its features come from an encoder that is trained here."""
        return self.features == "encoded"

    @property
    def is_pretrained(self) -> bool:
        """Whether it is a model that was trained elsewhere."""
        return self.features == "pretrained"

    @property
    def is_frozen(self) -> bool:
        """Whether it is evaluated without an encoder, and so is the same beside every pretraining."""
        return self.features in ("described", "pretrained", "taught")


COCO_KEYPOINTS = (
    "nose",
    "left_eye",
    "right_eye",
    "left_ear",
    "right_ear",
    "left_shoulder",
    "right_shoulder",
    "left_elbow",
    "right_elbow",
    "left_wrist",
    "right_wrist",
    "left_hip",
    "right_hip",
    "left_knee",
    "right_knee",
    "left_ankle",
    "right_ankle",
)
"""The 17 keypoints of COCO, in COCO's order: the channels of the pose view."""

FLOW_ZERO = 128
"""The stored byte of no motion in the view flow."""


def _mirrored_name(name: str) -> str:
    side, _, rest = name.partition("_")
    return {"left": f"right_{rest}", "right": f"left_{rest}"}.get(side, name)


ENSEMBLE = "ensemble"
"""All views together: the result of a run."""

ENSEMBLE_TRAINED = "ensemble_trained"
ENSEMBLE_LOCAL = "ensemble_local"
ENSEMBLE_PUBLISHED = "ensemble_published"
#: Only the pretraining ``random`` has this one. Its :data:`ENSEMBLE` joins the untrained encoders alone.
ENSEMBLE_UNTRAINED = "ensemble_untrained"
ENSEMBLES = {
    ENSEMBLE_TRAINED: "encoders trained here",
    ENSEMBLE_LOCAL: "without pretrained models",
    ENSEMBLE_PUBLISHED: "pretrained models alone",
    ENSEMBLE_UNTRAINED: "all views, with untrained encoders",
    ENSEMBLE: "all views",
}
"""A description of each ensemble, by its name in results, in the order of tables."""

SKELETON = "skeleton"
SILHOUETTE = "silhouette"
SPARSE_SILHOUETTE = "silhouette_sparse"
MOTION = "motion"
DIFFERENCES = "differences"
#: The pretrained model that other views teach, and the views that it gains so: see :mod:`cocon.student`.
MOBILENET = "mobilenet"
PARTS = "mobilenet.parts"
MOVEMENT = "mobilenet.movement"
TAUGHT_VIEWS = (MOVEMENT, PARTS)
#: Follows the name of a sensor, as in ``imu.sway``.
SWAY = ".sway"
#: Follows the name of a second camera, as in ``side.video``.
SECOND_VIDEO = ".video"
#: These follow the name of the tracks or the sensor of clips.
SIGNAL = ".signal"
STATISTICS = ".statistics"
# Placeholders in the table for names that users choose: of a pretrained model, and of an observed view.
_MODEL = "<model>"
_OBSERVED = "<observed>"

_numbers = partial(View, content="numbers", is_cropped=False)
_described = partial(_numbers, features="described")
_observed = partial(_numbers, source=_OBSERVED, is_observed=True, origin=_OBSERVED)
_RGB = View(
    "rgb",
    3,
    mean=(0.485, 0.456, 0.406),
    std=(0.229, 0.224, 0.225),
    colours=("#0077bb", "#4cb4f0"),
    weight=2.0,
    flip=0.5,
    content="photograph",
)

REGISTRY: dict[str, View] = {
    view.name: view
    for view in (
        _RGB,
        View(
            "flow",
            2,
            # 128 -> 0 and +-bound -> +-1: (128 + 127 u / bound) is what the extractor stores.
            mean=(FLOW_ZERO / 255,) * 2,
            std=(127 / 255,) * 2,
            colours=("#d65f10", "#f59453"),
            weight=2.0,
            flip_note="; u changes its sign",
            negated=(0,),
            zero=FLOW_ZERO,
            sparse=True,
            content="vectors",
        ),
        View(
            "mask",
            1,
            mean=(0.0,),
            std=(1.0,),
            colours=("#00806f", "#2cc4ae"),
            crop=64,
            sparse=True,
            content="silhouette",
        ),
        View(
            "pose",
            17,
            mean=(0.0,) * 17,
            std=(1.0,) * 17,
            colours=("#d6246e", "#f5739f"),
            crop=64,
            flip_note="; left and right change places",
            mirrored=tuple(COCO_KEYPOINTS.index(_mirrored_name(name)) for name in COCO_KEYPOINTS),
            sparse=True,
            content="heatmaps",
        ),
        # The same encoders on the whole picture, beside a crop.
        View("rgb_whole", content="photograph", source="rgb", is_cropped=False),
        View("flow_whole", content="vectors", source="flow", is_cropped=False),
        # Statistics of the keypoints; of the mask; of the mask at three frames per second; of the flow.
        _described(SKELETON, source="pose"),
        _described(SILHOUETTE, source="mask"),
        _described(SPARSE_SILHOUETTE, source="mask"),
        _described(MOTION, source="flow", is_cropped=True),
        # Where the picture changes.
        _described(DIFFERENCES, source="rgb", is_cropped=True),
        # Posture or level; movement or vibration; and the measures that these two encoders read.
        _observed(f"{_OBSERVED}.static", 128),
        _observed(f"{_OBSERVED}.dynamic", 128),
        _observed(f"{_OBSERVED}.measures", features="described"),
        # Faint, slow deviations of a sensor at rest.
        _observed(_OBSERVED + SWAY, features="described"),
        # Of clips: the coordinates or channels themselves, and statistics of their measures.
        _observed(_OBSERVED + SIGNAL, 160, source=""),
        _observed(_OBSERVED + STATISTICS, features="described", source=_OBSERVED + SIGNAL),
        replace(_RGB, name=_OBSERVED + SECOND_VIDEO, is_cropped=False, origin=_OBSERVED),
        _numbers(_MODEL, features="pretrained"),
        *(_numbers(name, features="taught", source=MOBILENET) for name in TAUGHT_VIEWS),
        *(_numbers(name, features="joined") for name in ENSEMBLES),
    )
}
"""All views by name; :func:`view_named` also finds those whose names users choose."""

VIEWS = {name: view for name, view in REGISTRY.items() if view.is_picture and not view.origin}
"""The video's views that are stored as pictures, in the order of tables and of all computations."""

PHOTOGRAPH = next(view.name for view in VIEWS.values() if view.content == "photograph")
"""The name of the RGB view, over which the other views are drawn."""

WHOLE = {view.source: name for name, view in REGISTRY.items() if view.is_encoded and view.source in VIEWS}
"""The view of the whole picture, by the view whose encoder it uses."""


def view_named(name: str) -> View:
    """Return the entry of any view, such as ``rgb``, ``tracks.static`` or a pretrained model's name."""
    if name in REGISTRY:
        return REGISTRY[name]
    origin, _, part = name.partition(".")
    if entry := REGISTRY.get(f"{_OBSERVED}.{part}"):
        return replace(entry, name=name, source=entry.source.replace(_OBSERVED, origin), origin=origin)
    return replace(REGISTRY[_MODEL], name=name)


def views_of_observed(source: str) -> list[str]:
    """Return the views that are always computed from recordings' tracks or channels of this name."""
    return [f"{source}.{part}" for part in ("static", "dynamic", "measures")]


def by_origin(views: Iterable[str]) -> dict[str, list[str]]:
    """Group views by the files that they come from. Those of the video itself are first, under ""."""
    in_order = sorted(map(view_named, views), key=lambda view: view.origin)
    return lists_by_key((view.origin, view.name) for view in in_order)


def shards_of(view: str) -> str:
    """Return the stored view that the features of a view are computed from."""
    return view_named(view).source or view
