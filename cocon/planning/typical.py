"""A plan from typical costs, which takes no time and no torch; ``cocon plan`` measures the costs instead.

Times are those of one core of the machine of the benchmarks. Other processors, GPUs, and
backends without an entry here may be off by a factor of two or more.
"""

from cocon.config.schema import Config, Recipe
from cocon.datasets.published import Extent
from cocon.datasets.registry import Listing, source
from cocon.planning.amount import roles_of
from cocon.planning.costs import ExtractionCosts, Rate, Rates, ViewCost
from cocon.planning.stages import Plan
from cocon.registry.backends import backend_named
from cocon.registry.encoders import KEYPOINT_MLP
from cocon.registry.views import VIEWS
from cocon.video.decoder import share_kept
from cocon.workflow.extraction import backend_of

#: 10^12 operations a second that a GPU keeps up in a training
GPU_TFLOPS = 10.0
#: operations a second of a core in a training, and seconds for reading and augmenting a clip of one view
_CORE_FLOPS, _LOADING = 4e10, 0.004
#: seconds for a frame of 320 x 240 px, by backend or pretrained model; TV-L1 by its preset
_SECONDS = {"decode": 0.002, "exact": 0.094, "fast": 0.04, "tvl1_opencv": 1.2, "dis": 0.01, "farneback": 0.02}
_SECONDS |= {"movenet": 0.028, "selfie": 0.007, "blazepose": 0.015, "motion": 0.002}
_SECONDS |= {"xclip": 0.03, "dinov2": 0.012}
#: seconds of any other network, such as an R-CNN, and how many times as fast a GPU is as a core
_LARGE_NETWORK, _GPU_GAIN = 2.0, 40
#: stored bytes for a pixel, by view; those of a frame of keypoints or of a pretrained model's vector
_PER_PIXEL, _PER_FRAME = {"rgb": 0.25, "flow": 0.15, "mask": 0.2}, {"pose": 120}
_VECTOR = 1500
#: seconds of the linear probe for a video and an allowed iteration, and of the search for a pair of videos
_PROBE, _SEARCH = 2e-6, 2e-8


def typical_plan(config: Config, dataset: str, gpus: int, listing: Listing | None = None) -> Plan:
    """The plan of a public data set, whose lists need not be there.

    Args:
        config: the configuration.
        dataset: name of the data set.
        gpus: of the machine; 0: everything runs on its cores.
        listing: its lists, if they have been read.
    """
    settings, recipe = config.datasets[dataset], config.recipe_of(dataset)
    roles, _ = roles_of(dataset, settings, listing)
    extent = source(settings.kind).official.extent
    assert extent, "every public data set has one"
    frames = extent.frames / extent.videos * roles.videos * share_kept(extent.fps, recipe.extraction.fps)
    device = config.device if gpus else "cpu"
    views = config.views_of(dataset)
    costs = {view: typical_view_cost(recipe, view, extent, device) for view in views}
    for view in config.published_views_of(dataset):
        costs[view] = ViewCost(_SECONDS.get(view, _SECONDS["xclip"]), _VECTOR, on_gpu=False)
    extraction = ExtractionCosts(costs, round(frames), ())
    return Plan(config, dataset, roles, extraction, _rates(config, recipe, views), gpus, GPU_TFLOPS)


def typical_view_cost(recipe: Recipe, view: str, extent: Extent, device: str) -> ViewCost:
    """Return the typical time and bytes of extracting one frame of a view.

    Args:
        recipe: the recipe, which names the backend and the stored size.
        view: the name of the view.
        extent: the size of the data set's videos.
        device: a value of the key ``device``; ``auto`` stands for a machine with a GPU.
    """
    section, backend = getattr(recipe.extraction, view), backend_named(view, backend_of(recipe, view))
    seconds = _SECONDS.get(section.tvl1.preset if backend.name == "tvl1" else backend.name, _LARGE_NETWORK)
    if view == "flow" and section.compute_short_side:
        seconds *= min(1, section.compute_short_side / min(extent.size)) ** 2
    pixels = section.short_side**2 * max(extent.size) / min(extent.size)
    stored = _PER_FRAME.get(view) or pixels * _PER_PIXEL.get(view, _PER_PIXEL["rgb"])
    on_gpu = backend.may_use_gpu(device)
    return ViewCost(max(seconds / _GPU_GAIN, _SECONDS["decode"]) if on_gpu else seconds, stored, on_gpu)


def _rates(config: Config, recipe: Recipe, views: list[str]) -> Rates:
    def rate(flops: float, threads: int, loaded: int = 1) -> Rate:
        return Rate((flops / _CORE_FLOPS + loaded * _LOADING) / threads, flops)

    jobs, forward = config.jobs, {view: forward_flops(recipe, view) for view in views}
    return Rates(
        alone={view: rate(3 * each, jobs.pretrain_stage1.threads_with(0)) for view, each in forward.items()},
        evaluated={view: rate(each, jobs.features.threads_with(0)) for view, each in forward.items()},
        together=rate(3 * sum(forward.values()), jobs.pretrain_stage2.threads_with(0), len(views)),
        probe=_PROBE,
        search=_SEARCH,
        parameters=dict.fromkeys(views, 0),  # little beside the shards
        measured_on="no machine",
    )


def forward_flops(recipe: Recipe, view: str) -> float:
    """Operations of a view's encoder, taken for a 2D3D-ResNet, on a clip; a third of a training's."""
    network = recipe.network.of(view)
    if network.encoder == KEYPOINT_MLP:
        return 0.0
    channels = (network.width, 2 * network.width, 4 * network.width, network.features)
    # By stage: the taps of a kernel, times its share of the frame's pixels and of the clip's frames.
    taps = (9 / 16, 9 / 64, 27 / 256 * 0.6, 27 / 1024 * 0.4)
    stem = 49 / 4 * VIEWS[view].channels * network.width
    stages = sum(2 * n * c * c * k for n, c, k in zip(network.layers, channels, taps, strict=True))
    return 2.0 * (stem + stages) * recipe.clip.crop[view] ** 2 * recipe.clip.frames
