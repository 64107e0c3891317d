"""Typical costs, for what has not been measured. They take no time to compute, and no torch.

Times are those of one core of the machine of the benchmarks. Other processors, GPUs, and the backends of
plugins may be off by a factor of two or more. Each backend has its own :class:`~cocon.registry.costs.Cost`.
"""

from cocon.config.schema import Recipe
from cocon.planning.costs import Step, ViewCost
from cocon.registry.backends import backend_named
from cocon.registry.costs import GPU_GAIN
from cocon.registry.encoders import KEYPOINT_MLP
from cocon.registry.published_models import STUDENT_SIDE, may_use_gpu, published_model
from cocon.registry.views import MOBILENET, view_named
from cocon.workflow.stages.extraction import backend_of

#: 10^12 operations a second that a GPU keeps up in a training
GPU_TFLOPS = 10.0
#: The MB of activations in float32 that such a card, of 12 GB, keeps during a step in half precision.
GPU_KEPT_MB = 10_000
#: The operations per second of one core in a training.
_CORE_FLOPS = 4e10
#: The seconds for reading and cropping one frame of a clip; most of them go into JPEG.
_LOADING_SECONDS = {"rgb": 3.5e-4, "flow": 8e-5, "mask": 3e-5, "pose": 4e-5}
#: This many cores load the clips of a GPU.
_LOADING_CORES = 7
#: The preset ``fast`` of TV-L1 takes this share of the time of ``exact``.
_FAST_TVL1 = 0.425
#: The shape of the frame that the costs of backends are given for.
_ASPECT = 4 / 3
_SHORT_SIDE = 240
#: The operations for such a frame with one person, as ``benchmarks.operations`` counts them.
_MMPOSE_FLOPS = {"square": 82e9, "rectangle": 62e9}
_DETECTRON2_HEAD_FLOPS = 30e9
_DETECTRON2_FLOPS_PER_PIXEL = 515e3
_BYTES_PER_PIXEL = {"rgb": 0.25, "flow": 0.15, "mask": 0.2}
_BYTES_PER_FRAME = {"pose": 120}
#: The stored bytes of a pretrained model's vector.
_VECTOR_BYTES = 1500
_FLOAT_BYTES = 4
#: The numbers per frame of a tracker whose files are not known: 25 joints in 3D.
_NUMBERS_PER_FRAME = 75
#: The seconds for reading and storing one number of a tracker or a sensor, and for loading a clip of them.
_NUMBER_SECONDS = 3e-7
_SIGNAL_LOADING_SECONDS = 5e-4
#: The seconds of the student's teaching, and of one of its views for a window.
TEACHING_SECONDS = 60.0
STUDENT_WINDOW_SECONDS = 0.04
#: The seconds of a retrieval per pair of videos.
SEARCH_SECONDS = 2e-8
#: The seconds for decoding one pixel of H.264.
DECODING_SECONDS = 4e-9
#: What a plan leaves out: the jobs of tables, model and report, and the files of these and of small encoders.
SMALL_JOBS_SECONDS = 60.0
SMALL_FILES_BYTES = 150e6
#: An ensemble or a model fits up to this many classifiers.
_FITS = 3


def view_cost(recipe: Recipe, view: str, device: str) -> ViewCost:
    """Return the time and bytes of extracting one frame of a view.

    Args:
        recipe: the recipe, which names the backend and the stored size.
        view: the name of the view.
        device: a value of the key ``device``; ``auto`` stands for a machine with a GPU.
    """
    if view_named(view).is_pretrained:
        seconds = published_model(view).cost.per_frame
        stored = STUDENT_SIDE**2 * _BYTES_PER_PIXEL["rgb"] if view == MOBILENET else _VECTOR_BYTES
        on_gpu = device != "cpu" and may_use_gpu(view, recipe.extraction.published.precision)
        return ViewCost(seconds / GPU_GAIN if on_gpu else seconds, stored, on_gpu)
    if view_named(view).is_observed:
        return signal_cost(_NUMBERS_PER_FRAME)
    view = view_named(view).like
    section = getattr(recipe.extraction, view)
    backend = backend_named(view, backend_of(recipe, view))
    seconds = backend.cost.per_frame
    if backend.name == "tvl1" and section.tvl1.preset == "fast":
        seconds *= _FAST_TVL1
    if view == "flow" and section.compute_short_side:
        seconds *= min(1, section.compute_short_side / _SHORT_SIDE) ** 2
    pixels = section.short_side**2 * _ASPECT
    stored = _BYTES_PER_FRAME.get(view) or pixels * _BYTES_PER_PIXEL.get(view, _BYTES_PER_PIXEL["rgb"])
    on_gpu = backend.may_use_gpu(device)
    flops = _MMPOSE_FLOPS[section.mmpose.padding] if backend.name == "mmpose" else 0.0
    if (view, backend.name) == ("mask", "detectron2"):
        input_pixels = section.detectron2.frame_short_side**2 * _ASPECT
        flops = _DETECTRON2_HEAD_FLOPS + input_pixels * _DETECTRON2_FLOPS_PER_PIXEL
    if flops:
        return ViewCost(flops / (GPU_TFLOPS * 1e12 if on_gpu else _CORE_FLOPS), stored, on_gpu)
    decoding = backend_named("rgb", "").cost.per_frame
    return ViewCost(max(seconds / GPU_GAIN, decoding) if on_gpu else seconds, stored, on_gpu)


def signal_cost(numbers: float) -> ViewCost:
    """Return the time and bytes of storing a tracker or a sensor that has so many numbers per frame."""
    return ViewCost(numbers * _NUMBER_SECONDS, numbers * _FLOAT_BYTES, on_gpu=False)


def step_seconds(recipe: Recipe, step: Step, flops: float | None, threads: int, gpu_tflops: float) -> float:
    """Return the seconds per clip of a step, with the loading of its frames.

    Args:
        recipe: the sizes of clips and networks.
        step: the views, and whether they are trained.
        flops: its operations per clip, if they have been counted.
        threads: the cores that compute it if no GPU does.
        gpu_tflops: the speed of the GPU that computes it, or 0.
    """
    if flops is None:
        passes = 3 if step.trains else 1  # the backward pass costs two
        flops = passes * sum(forward_flops(recipe, view) for view in step.views)
    loading = sum(_loading_seconds(recipe, view) for view in step.views)
    if gpu_tflops:
        return max(flops / (gpu_tflops * 1e12), loading / _LOADING_CORES)
    return (flops / _CORE_FLOPS + loading) / threads


def _loading_seconds(recipe: Recipe, view: str) -> float:
    if view_named(view).is_observed:
        return _SIGNAL_LOADING_SECONDS
    return recipe.clip.frames * _LOADING_SECONDS.get(view, _LOADING_SECONDS["rgb"])


def probe_seconds(features: int, classes: int) -> float:
    """Return the seconds of a linear probe per video and iteration: two products with its weights."""
    return 4 * features * classes / _CORE_FLOPS


def classifier_seconds(videos: int, width: int) -> float:
    """Return the seconds of the ridge regressions on features of this width, or of a search if longer."""
    fits = _FITS * 2 * videos * width * min(videos, width)
    search = 2 * (videos / 4) * (3 * videos / 4) * width
    return max(2 * fits, search) / _CORE_FLOPS  # double precision has half the speed


def forward_flops(recipe: Recipe, view: str) -> float:
    """Estimate the operations of a view's encoder on one clip, as if it were a 2D3D-ResNet."""
    network = recipe.network.of(view)
    if network.encoder == KEYPOINT_MLP or view_named(view).is_observed:  # loading takes longer
        return 0.0
    channels = (network.width, 2 * network.width, 4 * network.width, network.features)
    # By stage: the taps of a kernel, times its share of the frame's pixels and of the clip's frames.
    taps = (9 / 16, 9 / 64, 27 / 256 * 0.6, 27 / 1024 * 0.4)
    stem = 49 / 4 * view_named(view).channels * (1 + network.differences) * network.width
    stages = sum(2 * n * c * c * k for n, c, k in zip(network.layers, channels, taps, strict=True))
    return 2.0 * (stem + stages) * recipe.clip.crop_of(view) ** 2 * recipe.clip.frames
