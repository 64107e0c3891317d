"""Downloads and verifies the pretrained weights of third-party networks.

A file is downloaded once into the cache, resumed where a broken connection left it, and used only if its
sha256 is the pinned one. Without a network connection, a user puts it there.

>>> path = resolve("raft_small")
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.errors import AssetError
from cocon.files.assets import bundled, cache_folder, cache_lock
from cocon.files.checked import reading
from cocon.files.download import Pin, download

if TYPE_CHECKING:
    import torch

_PYTORCH = "https://download.pytorch.org/models"
_OPENMMLAB = "https://download.openmmlab.com"
#: Plain HTTP and a second host are tried too, in case OpenMMLab's certificate or domain lapses.
_OPENMMLAB_MIRRORS = ("http://download.openmmlab.com", "https://openmmlab.oss-accelerate.aliyuncs.com")
_RTMPOSE = f"{_OPENMMLAB}/mmpose/v1/projects/rtmposev1"
_BODY7 = "simcc-body7_pt-body7_420e-256x192"
_RTMDET = f"{_OPENMMLAB}/mmdetection/v3.0/rtmdet"
_DETECTRON2 = "https://dl.fbaipublicfiles.com/detectron2"


@dataclass(frozen=True)
class Weights:
    """One published file.

    Attributes:
        url: where it is published; its last part is its name in the cache.
        sha256: the hexadecimal digest. If that is not published, its first digits from the file's name.
        megabytes: its size, roughly, for the estimate of an extraction.
    """

    url: str
    sha256: str
    megabytes: int = 0

    @property
    def filename(self) -> str:
        """The name of the file."""
        return self.url.rsplit("/", 1)[-1]

    @property
    def path(self) -> Path:
        """The path of the file in the cache."""
        return cache_folder() / "weights" / self.filename

    @property
    def urls(self) -> list[str]:
        """The URLs to try, in order. Less trusted mirrors are used only if the whole hash is pinned."""
        urls = [self.url]
        if self.url.startswith(_OPENMMLAB) and len(self.sha256) == 64:
            urls += [self.url.replace(_OPENMMLAB, host) for host in _OPENMMLAB_MIRRORS]
        return urls


WEIGHTS: dict[str, Weights] = {
    # From torchvision, trained on COCO train2017.
    "maskrcnn_resnet50_fpn_v2": Weights(
        f"{_PYTORCH}/maskrcnn_resnet50_fpn_v2_coco-73cbd019.pth",
        "73cbd0190fcbe3ba339921fbce2c3a0b6bb9126c9a133c85e43a2a8e060a109e",
        megabytes=190,
    ),
    "keypointrcnn_resnet50_fpn": Weights(
        f"{_PYTORCH}/keypointrcnn_resnet50_fpn_coco-fc266e95.pth",
        "fc266e953d2b302cdcbb9ae66f71f6b0d4649928bf02dc573961e361e4918926",
        megabytes=240,
    ),
    # From torchvision, trained on FlyingChairs and FlyingThings3D; the large one also on Sintel, KITTI and
    # HD1K.
    "raft_large": Weights(
        f"{_PYTORCH}/raft_large_C_T_SKHT_V2-ff5fadd5.pth",
        "ff5fadd56d26b40647388883af1547351ea17868b765c05b27231e72dd16a322",
        megabytes=20,
    ),
    "raft_small": Weights(
        f"{_PYTORCH}/raft_small_C_T_V2-01064c6d.pth",
        "01064c6dba73b0fc9fc8edf772248560a00a3acfd62ac6677e9eeebad9680e27",
        megabytes=4,
    ),
    # From torchvision, trained on Kinetics-400 with labels.
    "r2plus1d_18": Weights(
        f"{_PYTORCH}/r2plus1d_18-91a641e6.pth",
        "91a641e6c2ab531d1aca5f4321b4d802ec5c3babc15df855cdb6e39c6a1107c8",
    ),
    "s3d": Weights(
        f"{_PYTORCH}/s3d-d76dad2f.pth", "d76dad2f4b2a6701ad7f64e85b294b2d1989f1ea0d3f8b240446ed2152850bbb"
    ),
    # MMPose's RTMPose, 256 x 192; COCO and AI Challenger. The digits in its name are not those of the file,
    # so the hash is the one that several of its users have recorded. For the other sizes, none is known.
    "rtmpose-m-aic-coco": Weights(
        f"{_RTMPOSE}/rtmpose-m_simcc-aic-coco_pt-aic-coco_420e-256x192-63eb25f7_20230126.pth",
        "5e55be2a03f6e5dcd14d088afc4ae5afe94a4f9de93c22e5deb725ad0eee899d",
        megabytes=55,
    ),
    # The same networks; seven data sets of poses, among them a part of HMDB51.
    "rtmpose-t": Weights(
        f"{_RTMPOSE}/rtmpose-t_{_BODY7}-026a1439_20230504.pth",
        "026a1439c5695f74f2e6e744427fc8190b57d630923eb772c1e9b4409a036f2f",
        megabytes=15,
    ),
    "rtmpose-s": Weights(
        f"{_RTMPOSE}/rtmpose-s_{_BODY7}-acd4a1ef_20230504.pth",
        "acd4a1efd8f01669cadd699ce0cceeebfc0f57a008074858e0d3063110c73c94",
        megabytes=20,
    ),
    "rtmpose-m": Weights(
        f"{_RTMPOSE}/rtmpose-m_{_BODY7}-e48f03d0_20230504.pth",
        "e48f03d0cfe1285ee8b6d3457ac3ce33a4594a92b080053ab1ec4a7e300975f2",
        megabytes=55,
    ),
    "rtmpose-l": Weights(f"{_RTMPOSE}/rtmpose-l_{_BODY7}-4dba18fc_20230504.pth", "4dba18fc", megabytes=110),
    # MMDetection's RTMDet; COCO
    "rtmdet-tiny": Weights(
        f"{_RTMDET}/rtmdet_tiny_8xb32-300e_coco/rtmdet_tiny_8xb32-300e_coco_20220902_112414-78e30dcc.pth",
        "78e30dcce0c6f594eaff0d6977b84b4103688b4aff0ad1aa16008a8cc854a7fb",
        megabytes=60,
    ),
    "rtmdet-m": Weights(
        f"{_RTMDET}/rtmdet_m_8xb32-300e_coco/rtmdet_m_8xb32-300e_coco_20220719_112220-229f527c.pth",
        "229f527ca88498e8894a778a62a878a322b4a3ea2cae09ea537d34b7e907792b",
        megabytes=220,
    ),
    # Detectron2's; COCO
    "keypoint_rcnn_R_50_FPN_3x": Weights(
        f"{_DETECTRON2}/COCO-Keypoints/keypoint_rcnn_R_50_FPN_3x/137849621/model_final_a6e10b.pkl",
        "48cc65c6f9ff63dabe64bf6082eb257d8515b42b31f0e44ff43cf9470f5107e4",
        megabytes=240,
    ),
    "panoptic_fpn_R_101_3x": Weights(
        f"{_DETECTRON2}/COCO-PanopticSegmentation/panoptic_fpn_R_101_3x/139514519/model_final_cafdb1.pkl",
        "808c675e647298688589c895c9581f7f3963995c5708bc53f66449200321d147",
        megabytes=260,
    ),
}
"""The files that :func:`resolve` finds, by name. Weights of a new network need one line here."""


def resolve(name: str) -> Path:
    """Return the path of the weights ``name``, after downloading them if necessary and verifying them.

    Args:
        name: a key of :data:`WEIGHTS`.

    Raises:
        AssetError: the file cannot be downloaded, or does not have the pinned hash.
    """
    path = fetch(name)
    if fault := Pin(sha256=WEIGHTS[name].sha256).fault(path):
        raise AssetError(f"{path} is not the pinned file: {fault}", "remove it and try again")
    return path


def fetch(name: str) -> Path:
    """Return the path of the weights like :func:`resolve`, but without verifying a cached file."""
    weights = WEIGHTS[name]
    path = bundled(weights.filename) or weights.path
    if not path.exists():
        with cache_lock(weights.filename):
            if not path.exists():
                _download(weights, path)
    return path


def load_weights(network: torch.nn.Module, name: str) -> None:
    """Load the weights ``name`` into ``network``; nothing of the file is executed.

    Raises:
        AssetError: see :func:`resolve`; or they belong to another network, or are not finite.
    """
    import torch

    path = resolve(name)
    hint = f"delete it, and run it again to download {WEIGHTS[name].url} again"
    with reading(path, "file of weights for this network", AssetError, missing=hint, damaged=hint):
        tensors = torch.load(path, map_location="cpu", weights_only=True)
        check_finite(path, tensors)
        network.load_state_dict(tensors)


def check_finite(path: Path, tensors: Mapping[str, torch.Tensor]) -> None:
    """Reject weights that are not finite numbers.

    Raises:
        AssetError: a tensor contains NaN or infinity.
    """
    for name, tensor in tensors.items():
        if tensor.is_floating_point() and not tensor.isfinite().all():
            raise AssetError(f"{path} has weights that are not finite numbers: {name}", "delete it")


def _download(weights: Weights, path: Path) -> None:
    try:
        download(weights.urls, path, Pin(sha256=weights.sha256))
    except AssetError as error:
        raise AssetError(
            error.message,
            f"{error.hint}; or get {path.name} from {weights.url} or a copy of it "
            f"(its sha256 begins with {weights.sha256}), and put it into {path.parent}",
        ) from error
