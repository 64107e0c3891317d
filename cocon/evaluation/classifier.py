"""Saves and loads fine-tuned classifiers, and labels stored videos with them.

The files are like those of the encoders of :mod:`cocon.training.network_file`.
"""

import json
import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Literal

import numpy as np
import torch
from pydantic import TypeAdapter
from torch import Tensor, nn

from cocon.classifiers.clips.logistic import softmax
from cocon.config.schema import Clip, Network
from cocon.config.schema.protocols import Head
from cocon.config.schema.training import Workers
from cocon.data.signal_clips import open_view
from cocon.errors import CheckpointError, DatasetError
from cocon.evaluation.ensemble import mean_of_views, view_weights
from cocon.evaluation.metrics import Task
from cocon.features.clips.encode import apply_to_windows, usable_videos
from cocon.files.checked import as_type, check_finite, reading
from cocon.migrations.evaluations import training_shard
from cocon.models.classifier import Classifier
from cocon.models.network import build_network
from cocon.registry.views import view_named
from cocon.shards import Shard, ShardSet
from cocon.shards.compare import common_parameters
from cocon.shards.writer import VERSIONS, differing
from cocon.training.network_file import built_with, read_network, settings_in, write_network

log = logging.getLogger(__name__)
_KIND = "classifier"


@dataclass(frozen=True)
class ClassifierInfo:
    """The metadata of a classifier.

    Attributes:
        task: what it was trained for: data set, pretraining, view, protocol, split and seed.
        classes: names of the classes, in the order of the logits.
        head: which features of the network are read.
        network: architecture of the network below.
        clip: the clips that it was trained on.
        extraction: the parameters of its training shards; empty if they are unknown.
        followed: the same of the view that its crops follow, if there is one.
        geometric: whether its protocol joins views by their geometric mean.
        mirror: whether it was trained on mirror images too.
        as_authors: whether its features and its crops are those of the authors' code.
    """

    task: Task
    classes: tuple[str, ...]
    head: Head
    network: Network
    clip: Clip
    extraction: dict[str, Any] = field(default_factory=dict)
    followed: dict[str, Any] = field(default_factory=dict)
    geometric: bool = False
    mirror: bool = True
    as_authors: bool = False


def save_classifier(path: Path, classifier: Classifier, info: ClassifierInfo) -> None:
    """Write a classifier with all metadata needed to use it, atomically."""
    document = TypeAdapter(ClassifierInfo).dump_python(info, mode="json")
    write_network(path, classifier, _KIND, {"view": info.task.view, **document})


def load_classifier(path: Path, view: str) -> tuple[Classifier, ClassifierInfo]:
    """Build the classifier of ``view`` that a file describes, in evaluation mode, and load its weights.

    Raises:
        CheckpointError: when the file is missing, damaged, of another kind or of another view, or has weights
            that are not finite.
    """
    document, tensors = read_network(path, _KIND, "run `cocon finetune` first")
    if document["view"] != view:
        raise CheckpointError(f"{path} is a classifier of the view '{document['view']}', not of '{view}'")
    network = settings_in(document, path, "network", Network)
    clip = settings_in(document, path, "clip", Clip)
    with reading(path, "readable classifier", CheckpointError, missing="", damaged="train it again"):
        info = as_type(ClassifierInfo, document | {"network": network, "clip": clip})
        if info.task.view != view or not 0 < len(info.classes) == len(set(info.classes)):
            raise ValueError("its metadata are inconsistent")
    dataset = info.task.dataset
    if not info.extraction and (shard := training_shard(path, dataset, view)):
        info = replace(info, extraction=Shard(shard).parameters)
    if (
        info.clip.follows
        and not info.followed
        and (shard := training_shard(path, dataset, info.clip.follows))
    ):
        info = replace(info, followed=Shard(shard).parameters)

    def build() -> Classifier:
        untrained = build_network(view, network)
        return Classifier(
            untrained,
            len(info.classes),
            0.0,
            head=info.head,
            inner_stages=info.clip.pooling == "inner",
            mirror=info.mirror,
            as_authors=info.as_authors,
        )

    return built_with(path, tensors, network.of(view), build, document).eval(), info


def load_classifiers(files: Mapping[str, Path]) -> dict[str, tuple[Classifier, ClassifierInfo]]:
    """Load a classifier per view; raises as :func:`load_classifier`, and if their classes differ."""
    loaded = {view: load_classifier(path, view) for view, path in files.items()}
    (first_view, classes), *others = ((view, info.classes) for view, (_, info) in loaded.items())
    for view, other_classes in others:
        if other_classes != classes:
            raise CheckpointError(
                f"the classifiers of {first_view} and {view} have different classes",
                "give classifiers of the same dataset",
            )
    return loaded


def reads_whole_height(classifier: Classifier, view: str) -> bool:
    """Return whether a classifier is tested on the largest square of a frame, as the authors test persons."""
    return classifier.as_authors and view_named(view).content in ("silhouette", "heatmaps")


def has_seen_mirror_images(classifier: Classifier, view: str) -> bool:
    """Return whether a classifier's training mirrors clips. That of the authors mirrors only rgb."""
    return classifier.mirror and not (classifier.as_authors and view_named(view).sparse)


def window_probabilities(
    classifier: nn.Module, shards: ShardSet, video_ids: Sequence[str], clip: Clip, **options: Any
) -> Iterator[np.ndarray]:
    """Yield the softmax (windows, classes) of each video; see :func:`class_probabilities`."""
    classifier.eval()
    if isinstance(classifier, Classifier) and classifier.averages_mirror_image:
        return map(softmax, apply_to_windows(classifier, shards, video_ids, clip, mirrored=True, **options))

    def classify(x_BNCKHW: Tensor) -> Tensor:
        logits_BC: Tensor = classifier(x_BNCKHW)
        return logits_BC.float().softmax(1)

    mirrored = options.get("crops") == 10
    whole_height = False
    if isinstance(classifier, Classifier):
        mirrored = mirrored and has_seen_mirror_images(classifier, shards.view)
        whole_height = reads_whole_height(classifier, shards.view)
    return apply_to_windows(
        classify, shards, video_ids, clip, mirrored=mirrored, whole_height=whole_height, **options
    )


def class_probabilities(
    classifier: nn.Module,
    shards: ShardSet,
    video_ids: list[str],
    clip: Clip,
    *,
    device: torch.device,
    batch_size: int,
    workers: Workers,
    crops: Literal[1, 10] = 1,
) -> np.ndarray:
    """Return each video's mean softmax over its half-overlapping windows and their crops, (n, classes).

    Args:
        classifier: Maps clips (B, N, C, K, H, W) to logits; it is put into evaluation mode.
        shards: The frames of its view.
        video_ids: The videos; none may have been skipped.
        clip: The blocks, frames and crop of a window.
        device: The device that the classifier is on.
        batch_size: Windows per forward pass.
        workers: Processes that decode; 0: this one; auto: several on a GPU.
        crops: 1 for the centre; 10 for the centre and the corners, each also mirrored if the training was.

    Raises:
        DatasetError: Probabilities are not finite numbers.
    """
    outputs = window_probabilities(
        classifier,
        shards,
        video_ids,
        clip,
        device=device,
        batch_size=batch_size,
        workers=workers,
        crops=crops,
    )
    means_NC = np.array([p_WC.mean(0, np.float64) for p_WC in outputs], np.float32)
    what = f"the probabilities of the view {shards.view}"
    check_finite(what, video_ids, means_NC, "look at these videos, or at the training loss")
    return means_NC


def predict(
    classifiers: Mapping[str, Path],
    shards: Path,
    weights: Mapping[str, float],
    *,
    device: torch.device,
    batch_size: int,
    workers: Workers,
    shard_count: int | None,
) -> list[dict[str, str]]:
    """Classify every video of the shards: the weighted mean of the views' mean softmax over windows.

    Args:
        classifiers: File of a classifier by view.
        shards: Folder with one folder of shards per view.
        weights: Weight by view.
        device: Where to compute.
        batch_size: Windows per forward pass.
        workers: Processes that decode; 0: this one; auto: several on a GPU.
        shard_count: Shards of a view; None: all that are there.

    Returns:
        A row of a table per video that all views have: its label, the label's probability, and those of all
        classes.

    Raises:
        CheckpointError: A classifier is missing, something else, has other classes than another one, or
            was trained on shards of other settings.
        ConfigError: A view has no usable weight.
        DatasetError: No video is usable in all views.
    """
    checked_weights = view_weights(classifiers, weights)
    loaded = load_classifiers(classifiers)
    classes = next(info.classes for _, info in loaded.values())
    shard_sets = {view: open_view(shards, view, shard_count) for view in classifiers}
    for view, (_, info) in loaded.items():
        check_extraction(classifiers[view], info, shard_sets[view])
    listed = list(dict.fromkeys(video for shard_set in shard_sets.values() for video in shard_set.videos))
    ids = listed
    for shard_set in shard_sets.values():
        ids = usable_videos(shard_set, ids)
    if not ids:
        raise DatasetError(
            f"none of the {len(listed)} videos is usable in all of: {', '.join(classifiers)}",
            "look at the status rows of the shards: `cocon shards info`",
        )
    by_view = {}
    for view, (classifier, info) in loaded.items():
        by_view[view] = class_probabilities(
            classifier.to(device),
            shard_sets[view],
            ids,
            info.clip,
            device=device,
            batch_size=batch_size,
            workers=workers,
        )
    geometric = all(info.geometric for _, info in loaded.values())
    mean_NC = mean_of_views(by_view, checked_weights, geometric=geometric)
    kept = set(ids)
    if left_out := [video for video in listed if video not in kept]:
        log.warning("%d videos cannot be classified: %s", len(left_out), ", ".join(left_out[:5]))
    rows = []
    for video, p_C in zip(ids, mean_NC, strict=True):
        row = {"video": video, "label": classes[int(p_C.argmax())], "probability": f"{p_C.max():.4f}"}
        row |= {f"p_{name}": f"{value:.4f}" for name, value in zip(classes, p_C, strict=True)}
        rows.append(row)
    return rows


def check_extraction(path: Path, info: ClassifierInfo, shards: ShardSet) -> None:
    """Refuse shards that were extracted with other settings than the classifier's training shards."""
    view = info.task.view
    expected = info.extraction
    if not expected:
        log.warning("%s does not record how its training shards were extracted: use the same settings", path)
        return
    given = common_parameters(shards.shards)
    if keys := sorted(differing(view, expected, given) - {*VERSIONS}):
        changes = (
            f"{key}: {json.dumps(expected.get(key))}, not {json.dumps(given.get(key))}" for key in keys
        )
        raise CheckpointError(
            f"{path} was trained on shards with different settings: {'; '.join(changes)}",
            "extract the videos as in training, or use `cocon predict VIDEO --model FOLDER`",
        )
