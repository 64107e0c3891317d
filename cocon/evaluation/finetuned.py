"""Tests a classifier that was trained on frames, see :mod:`cocon.evaluation.finetune`."""

from dataclasses import replace
from pathlib import Path

import torch

from cocon.config.schema import Finetune
from cocon.data.signal_clips import open_view
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import dataset_name, read_manifest
from cocon.errors import CheckpointError
from cocon.evaluation.classifier import class_probabilities, load_classifier
from cocon.evaluation.metrics import Result
from cocon.evaluation.scores import ClassScores, write_result
from cocon.features.clips.encode import usable_videos
from cocon.files import check_output
from cocon.training.switches import Switches


def evaluate_classifier(
    path: Path,
    *,
    manifest: Path,
    shards: Path,
    shard_count: int | None,
    view: str,
    split: str,
    settings: Finetune,
    output: Path,
    device: torch.device,
) -> Result:
    """Classify the test videos of a split, and write the metrics and the scores.

    Args:
        path: The ``.safetensors`` file of the classifier.
        manifest: The table of videos.
        shards: Folder with one folder of shards per view.
        shard_count: Shards of the view; None: all that are there.
        view: The view of the classifier.
        split: Name of the split.
        settings: The protocol, of which the crops, the batch size and the workers count.
        output: The ``.json`` of metrics; the scores (.npz) go to the same folder.
        device: Where to compute.

    Raises:
        CheckpointError: The classifier is missing, something else, of another view or of other classes.
        DatasetError: The split has no test videos, or the probabilities are not finite.
        OutputError: A result could not be written.
        ShardError: The shards are missing or damaged, or hold other videos than the manifest.
    """
    for suffix in (".json", ".npz"):
        check_output(output.with_suffix(suffix))
    classifier, info = load_classifier(path, view)
    frames = open_view(shards, view, shard_count)
    videos = read_manifest(manifest)
    frames.check_videos(videos)
    labelled = labelled_split(videos, split)
    if labelled.classes != info.classes:
        raise CheckpointError(
            f"{path} was trained for other classes than those of split {split} in {manifest}",
            "fine-tune it again with this table",
        )
    _, test = labelled.available(set(usable_videos(frames, [*labelled.train, *labelled.test])))
    classifier.to(device)
    Switches.of(settings, device).apply(classifier, device)
    probabilities_NC = class_probabilities(
        classifier,
        frames,
        test,
        info.clip,
        device=device,
        batch_size=settings.batch_size,
        workers=settings.workers,
        crops=settings.test_crops,
    )
    task = replace(info.task, dataset=dataset_name(manifest), split=split)
    scores = ClassScores.of(task, labelled, test, probabilities_NC)
    return write_result(scores, output, {video.id: video.group for video in videos})
