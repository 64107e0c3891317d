"""Estimates the main memory of jobs, in MB, from their settings and the amount of data. It needs no torch.

The figures lie somewhat above the peaks that ``python -m benchmarks.scaling`` and real runs have shown on a
CPU. Those of jobs with a GPU are assumed. :mod:`cocon.training.memory` counts the memory of the GPU itself.
"""

from collections.abc import Iterable, Sequence
from statistics import mean

from cocon.config.keys_read import running_settings
from cocon.config.schema import Config, Finetune, Recipe
from cocon.registry.backends import backend_named
from cocon.registry.pretrainings import STAGE1
from cocon.registry.published_models import published_model
from cocon.registry.views import MOBILENET, MOVEMENT, PARTS, SKELETON, view_named
from cocon.training.memory import KEPT_ON_CPU, Footprint
from cocon.workflow.stages.extraction import backend_of

MAY_NOT_FIT = "such a job runs alone and may still not fit; fewer views or a smaller batch_size need less"

_MB = 1e6
_FLOAT_BYTES = 4
_DOUBLE_BYTES = 8
#: A process that has imported torch and OpenCV; what CUDA adds to it; a forked loader of clips.
_PROCESS_MB = 700
CUDA_MB = 2500
_LOADER_MB = 150
#: The rows of a video in the lists, and in the indexes of all shards.
_VIDEO_MB = 0.008
#: A loader has two buffers, and the training's own two count as a third.
_BATCHES_OF_LOADER = 3
#: A step holds this many times what it keeps for the backward pass, and inference this many times.
_TRAINING_FACTOR = 1.6
_INFERENCE_FACTOR = 0.6
#: The weights of a ResNet-18 of width 64, with their gradients and two moments.
_RESNET_MB = 250
#: The same for the aggregator and the predictor, per square of ``network.features``.
_HEAD_BYTES = 200
#: Half precision keeps this share of the activations; some stay in float32.
IN_HALF = 0.56
#: The numbers that describe a clip in the views without an encoder.
_WIDTHS = {SKELETON: 2072, MOBILENET: 5904, PARTS: 5568, MOVEMENT: 360, "xclip": 512, "dinov2": 768}
_OTHER_WIDTH = 2048
#: The features of up to so many videos, or of a sample, are held this many times: as stored, mirrored,
#: standardised and joined. All others are read in blocks.
_HELD_VIDEOS = 2000
_COPIES_OF_HELD = 5
#: A classifier holds targets, scores and probabilities of all videos.
_COPIES_OF_SCORES = 8
#: A job of features holds those that it computes with and without mirroring.
_KINDS_OF_FEATURES = 2
#: A logistic regression holds its view standardised, and older scikit-learn also in double precision.
_COPIES_IN_PROBE = 3
#: The features of the time steps of a stored chunk, in all views.
CHUNK_MB = 3


def of_tables(videos: int) -> float:
    """Return the memory of a job that only holds a row for each of so many videos."""
    return _PROCESS_MB + videos * _VIDEO_MB


def of_extraction(recipe: Recipe, views: Iterable[str], *, on_gpu: bool) -> float:
    """Return the memory for extracting some views in one pass. It does not grow with a video's length."""
    total = _PROCESS_MB + (CUDA_MB if on_gpu else 0)
    for view in views:
        if view_named(view).is_pretrained:
            total += published_model(view).cost.memory_mb
        else:
            total += backend_named(view, backend_of(recipe, view)).cost.memory_mb
    return total


def of_networks(config: Config, dataset: str) -> float:
    """Return the memory of a job that holds the encoders of all views of a data set."""
    recipe = with_evaluated_network(config, dataset)
    views = config.views_of(dataset).encoded_in_training
    return _PROCESS_MB + sum(_weights(recipe, view) for view in views)


def of_pretraining(
    config: Config, dataset: str, stage: str, views: Sequence[str], videos: int, loaders: int | None
) -> float:
    """Return the memory of all processes of a pretraining on one machine.

    Args:
        config: the configuration.
        dataset: the name of the data set.
        stage: ``stage1``, which trains the views one by one, or ``stage2``.
        views: the views that are trained.
        videos: the number of stored videos.
        loaders: the processes that load clips for its GPUs, or None if it computes on the CPU.
    """
    if stage == STAGE1 and len(views) > 1:
        return max(of_pretraining(config, dataset, stage, [view], videos, loaders) for view in views)
    recipe = config.recipe_of(dataset)
    job = getattr(config.jobs, f"pretrain_{stage}")
    section = getattr(recipe.pretraining, stage)
    cache = running_settings(job, recipe.pretraining).get("cache_megabytes", job.cache_megabytes)
    process = of_tables(videos) + cache + sum(_weights(recipe, view) for view in views)
    if loaders is not None:
        return float(job.gpus * (process + CUDA_MB) + loaders * _loader(recipe, views, section.batch_size))
    passes = [section.batch_size * activations(recipe, view) for view in views]
    step = _TRAINING_FACTOR * sum(passes)
    if section.caches_gradients(job.processes):  # one pass at a time, and the small ones that are kept
        batches = section.contrasted_clips(job.processes) // (section.batch_size * job.processes)
        small = batches * sum(size for size in passes if size <= KEPT_ON_CPU / _MB)
        step = _TRAINING_FACTOR * max(passes) + min(small, KEPT_ON_CPU / _MB)
    frames = section.contrasted_clips(job.processes) * section.accumulate * _frames(recipe, views)
    return float(job.gpus * (process + step) + frames)


def of_finetuning(
    config: Config, dataset: str, protocol: str, view: str, videos: int, loaders: int | None
) -> float:
    """Return the memory of a protocol that trains on frames; see :func:`of_pretraining`."""
    recipe = with_evaluated_network(config, dataset)
    section = recipe.evaluation.section(protocol)
    assert isinstance(section, Finetune)
    job = config.jobs.finetune
    cache = running_settings(job, section).get("cache_megabytes", job.cache_megabytes)
    process = of_tables(videos) + float(cache) + _weights(recipe, view)
    batch_size = min(section.batch_size, videos)
    if loaders is not None:
        return process + CUDA_MB + loaders * _loader(recipe, [view], batch_size)
    factor = _TRAINING_FACTOR if section.backbone_rate else _INFERENCE_FACTOR
    return process + factor * batch_size * activations(recipe, view)


def of_features(config: Config, dataset: str, view: str, videos: int, loaders: int | None) -> float:
    """Return the memory for computing the features of a view; see :func:`of_pretraining`."""
    recipe = with_evaluated_network(config, dataset)
    views = [MOBILENET, PARTS, MOVEMENT] if view == MOVEMENT else [view]  # one pass gives all three
    width = width_of(config, dataset, views)
    total = of_tables(videos) + _held(videos, width) + _KINDS_OF_FEATURES * _features(videos, width)
    if not view_named(view).is_encoded:
        return total
    batch_size = config.jobs.features.batch_size
    if loaders is not None:
        return total + CUDA_MB + loaders * _loader(recipe, [view], batch_size)
    return total + _INFERENCE_FACTOR * batch_size * activations(recipe, view)


def of_classifier(videos: int, width: int, classes: int) -> float:
    """Return the memory of a job that fits ridge regressions to features of this width."""
    rank = min(videos, width)
    # The rows or their Gram matrix, and two squares with which a large group is held out.
    regression = rank * (width + 2 * rank) * _DOUBLE_BYTES / _MB
    return _with_scores(videos, width, classes) + regression


def of_search(videos: int, width: int, classes: int) -> float:
    """Return the memory of a retrieval, which holds the features of its gallery once."""
    return _with_scores(videos, width, classes) + _features(videos, width)


def of_probe(videos: int, width: int, classes: int) -> float:
    """Return the memory of a logistic regression on one view of this width."""
    return _with_scores(videos, width, classes) + _COPIES_IN_PROBE * _features(videos, width)


def of_time_steps(chunks: int) -> float:
    """Return the memory of a job that holds the features of all time steps in so many stored chunks."""
    return 2 * _PROCESS_MB + chunks * CHUNK_MB


def width_of(config: Config, dataset: str, views: Iterable[str]) -> int:
    """Return about how many numbers describe a clip in some views together."""
    recipe = with_evaluated_network(config, dataset)
    return sum(
        recipe.network.of(view).pooled_features(recipe.clip.pooling)
        if view_named(view).is_encoded
        else _WIDTHS.get(view, _OTHER_WIDTH)
        for view in views
    )


def activations(recipe: Recipe, view: str) -> float:
    """Return the MB that a view's encoder keeps of one clip for the backward pass, in float32."""
    network = recipe.network.of(view)
    per_pixel = network.entry.activations * network.width
    if "layers" in network.entry.reads:  # half of them are the stem's
        per_pixel *= (1 + mean(network.layers) / 2) / 2
    return _pixels(recipe, view) * (view_named(view).channels + per_pixel) * _FLOAT_BYTES / _MB


def footprint(recipe: Recipe, view: str) -> Footprint:
    """Estimate what :func:`cocon.training.memory.footprint_of` counts; nothing is known of a plugin."""
    if recipe.network.of(view).entry.part or view_named(view).is_observed or not view_named(view).is_encoded:
        return Footprint(0, 0, 0)
    per_clip = _MB * activations(recipe, view)
    weights = _MB * _weights(recipe, view) / 2  # without their gradients and the second moment
    return Footprint(round(weights), round(per_clip), round(IN_HALF * per_clip))


def _features(videos: int, width: int) -> float:
    """Return the MB of one copy of the features."""
    return videos * width * _FLOAT_BYTES / _MB


def _held(videos: int, width: int) -> float:
    """Return the MB of the features that a job holds although it reads in blocks."""
    return _COPIES_OF_HELD * _features(min(videos, _HELD_VIDEOS), width)


def _with_scores(videos: int, width: int, classes: int) -> float:
    """Return the MB that every job needs which reads features in blocks and scores the videos."""
    scores = _COPIES_OF_SCORES * videos * classes * _DOUBLE_BYTES / _MB
    return of_tables(videos) + _held(videos, width) + scores


def with_evaluated_network(config: Config, dataset: str) -> Recipe:
    """Return a data set's recipe, with the network of the data set that its encoders come from."""
    network = config.recipe_of(config.trained_on(dataset)).network
    return config.recipe_of(dataset).model_copy(update={"network": network})


def _pixels(recipe: Recipe, view: str) -> int:
    """Return the pixels of all frames of a clip; tracks and sensors have none."""
    return 0 if view_named(view).is_observed else recipe.clip.frames * recipe.clip.crop_of(view) ** 2


def _frames(recipe: Recipe, views: Iterable[str]) -> float:
    """Return the MB of a loaded clip, which has a byte for each value."""
    return sum(_pixels(recipe, view) * view_named(view).channels for view in views) / _MB


def _loader(recipe: Recipe, views: Iterable[str], batch_size: int) -> float:
    return _LOADER_MB + _BATCHES_OF_LOADER * batch_size * _frames(recipe, views)


def _weights(recipe: Recipe, view: str) -> float:
    network = recipe.network.of(view)
    return _RESNET_MB * (network.width / 64) ** 2 + _HEAD_BYTES * network.features**2 / _MB
