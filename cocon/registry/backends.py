"""The table of the views' backends, shared by extractors, schema and workflow.

A backend of ours is a class in ``view_extractors/<view>/``, an entry here, and a section of its name in
the schema if it has options. The first backend of a view is the recommended one; the default is in the
schema.
"""

from dataclasses import dataclass
from functools import partial
from typing import Literal

from cocon.registry.costs import LARGE_NETWORK, Cost
from cocon.registry.parts import Part
from cocon.registry.views import view_named


@dataclass(frozen=True)
class Backend:
    """One backend of one view.

    Attributes:
        view: name of the view.
        name: the value of ``backend`` that chooses it in the settings.
        title: the method and its source.
        path: module:class of the extractor; imported only when used.
        cost: its typical time and memory.
        gpu: when it uses a GPU. ``auto`` means whenever there is one, and ``cuda`` only with ``device:
            cuda``, because all cores of a machine are often as fast.
        network: backends of different views with the same network get all views from one pass, if their
            settings of the network are equal too. Empty: it shares nothing.
        package: the optional package that it imports.
        advice: how to install the package, unless an extra of this project does that.
        environment: its file in ``workflow/envs`` without the suffix, or the whole path of a plugin's. Empty:
            the packages installed with Snakemake are enough.
        assets: its weights among :data:`cocon.files.assets.ASSETS`; a run fetches them before its first job.
        weights: its keys in :data:`cocon.files.weights.WEIGHTS`. Fields such as ``{model}`` are filled from
            the backend's options.
        part: the code and settings of a plugin's entry; None for ours.
    """

    view: str
    name: str
    title: str
    path: str
    cost: Cost
    gpu: Literal["never", "cuda", "auto"] = "never"
    network: str = ""
    package: str = ""
    advice: str = ""
    environment: str = ""
    assets: tuple[str, ...] = ()
    weights: tuple[str, ...] = ()
    part: Part | None = None

    @property
    def gpu_part(self) -> str:
        """The entry of :data:`cocon.machine.gpu.check.PARTS` that tests a GPU for this backend."""
        return {"tvl1": "flow", "movenet": "persons"}.get(self.network or self.name, "convolutions")

    def may_use_gpu(self, device: str) -> bool:
        """Return whether the backend tries to use a GPU, given the value of the key ``device``."""
        return device != "cpu" and self.gpu in ("auto", device)


_CONDA_ADVICE = (
    "use `cocon run --sdm conda`, which creates an environment for it; a prediction needs its Python, as in "
    "`cocon predict VIDEO --interpreter BACKEND PYTHON`"
)
# Fields common to the backends of one network or package, in all views.
_movenet = partial(Backend, gpu="cuda", network="movenet", package="ai_edge_litert", assets=("movenet",))
_blazepose = partial(
    Backend,
    cost=Cost(0.015, memory_mb=200),
    network="blazepose",
    package="ai_edge_litert",
    assets=("blazepose_detector", "blazepose_landmarks"),
)
_torchvision = partial(
    Backend, cost=LARGE_NETWORK, gpu="auto", package="torchvision", environment="torchvision"
)
_detectron2 = partial(
    Backend,
    cost=LARGE_NETWORK,
    gpu="auto",
    package="detectron2",
    advice=_CONDA_ADVICE,
    environment="detectron2",
)
_mmpose = partial(
    Backend, cost=LARGE_NETWORK, gpu="auto", package="mmpose", advice=_CONDA_ADVICE, environment="mmpose"
)

_BLAZEPOSE = "BlazePose (Bazarevsky et al. 2020)"
_KEYPOINT_RCNN = "Keypoint R-CNN (He et al. 2017)"
_FLOW = "view_extractors.flow"
_MASK = "view_extractors.mask"
_POSE = "view_extractors.pose"

#: The backend that reads what another program has computed, and the views that have it.
FROM_FILES = "files"
PRECOMPUTED = ("flow", "mask")

_ALL = (
    Backend(
        "rgb", "decode", "decoded frames", "view_extractors.rgb.decode:Rgb", Cost(0.002, per_second=0.04)
    ),
    Backend(
        "flow",
        "tvl1",
        "TV-L1, our own (Zach et al. 2007)",
        f"{_FLOW}.tvl1.extractor:Tvl1",
        Cost(0.094, memory_mb=100, per_second=0.15),
        gpu="auto",
    ),
    Backend(
        "flow",
        "tvl1_opencv",
        "TV-L1 of OpenCV (Zach et al. 2007)",
        f"{_FLOW}.tvl1_opencv:Tvl1OpenCv",
        Cost(1.2),
    ),
    Backend("flow", "dis", "dense inverse search (Kroeger et al. 2016)", f"{_FLOW}.dis:Dis", Cost(0.01)),
    Backend(
        "flow",
        "farneback",
        "polynomial expansion (Farneback 2003)",
        f"{_FLOW}.farneback:Farneback",
        Cost(0.02),
    ),
    _torchvision(
        "flow", "raft", "RAFT (Teed and Deng 2020)", f"{_FLOW}.raft:Raft", weights=("raft_{model}",)
    ),
    _movenet(
        "mask",
        "selfie",
        "selfie segmentation (MediaPipe 2021)",
        f"{_MASK}.selfie:SelfieMask",
        Cost(0.007, memory_mb=100, per_second=0.06),
        assets=("movenet", "selfie"),
    ),
    _blazepose("mask", "blazepose", _BLAZEPOSE, f"{_MASK}.blazepose:BlazePoseMask"),
    _torchvision(
        "mask",
        "torchvision",
        "Mask R-CNN (He et al. 2017)",
        f"{_MASK}.torchvision:MaskRcnnMask",
        weights=("maskrcnn_resnet50_fpn_v2",),
    ),
    _detectron2(
        "mask",
        "detectron2",
        "panoptic FPN (Kirillov et al. 2019)",
        f"{_MASK}.detectron2:Detectron2Mask",
        weights=("panoptic_fpn_R_101_3x",),
    ),
    Backend(
        "mask",
        "motion",
        "what differs from the still scene",
        f"{_MASK}.motion:MotionMask",
        Cost(0.002, per_second=0.04),
    ),
    _movenet(
        "pose",
        "movenet",
        "MoveNet MultiPose Lightning (Google 2021)",
        f"{_POSE}.movenet:MoveNetPose",
        Cost(0.028, memory_mb=100, per_second=0.2),
    ),
    _blazepose("pose", "blazepose", _BLAZEPOSE, f"{_POSE}.blazepose:BlazePosePose"),
    _torchvision(
        "pose",
        "torchvision",
        _KEYPOINT_RCNN,
        f"{_POSE}.torchvision:KeypointRcnnPose",
        weights=("keypointrcnn_resnet50_fpn",),
    ),
    _detectron2(
        "pose",
        "detectron2",
        _KEYPOINT_RCNN,
        f"{_POSE}.detectron2:Detectron2Pose",
        weights=("keypoint_rcnn_R_50_FPN_3x",),
    ),
    _mmpose(
        "pose",
        "mmpose",
        "RTMPose (Jiang et al. 2023)",
        f"{_POSE}.mmpose:MmposePose",
        weights=("{model}", "{detector}"),
    ),
    Backend("flow", FROM_FILES, "your flow_x and flow_y images", f"{_FLOW}.files:FlowFiles", Cost(0.003)),
    Backend("mask", FROM_FILES, "your mask images", f"{_MASK}.files:MaskFiles", Cost(0.003)),
)

BACKENDS: dict[str, dict[str, Backend]] = {
    view: {entry.name: entry for entry in _ALL if entry.view == view}
    for view in dict.fromkeys(entry.view for entry in _ALL)
}
"""All backends, by view and name."""


def backend_named(view: str, name: str) -> Backend:
    """Return the entry of a view's backend; the name is empty for a view with only one."""
    backends = BACKENDS[view_named(view).like]
    return backends[name or next(iter(backends))]
