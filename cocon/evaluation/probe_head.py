"""Fits the head of a fine-tuning as a linear probe: before the training, and again after it.

The gradients of a random head would distort the pretrained features (Kumar et al. 2022, arXiv 2202.10054).
"""

from collections.abc import Iterator, Mapping

import numpy as np
import torch
from torch import Tensor
from torch.optim.swa_utils import update_bn

from cocon.classifiers.clips.logistic import fit_logistic
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.config.schema import Finetune, Linear
from cocon.evaluation.labelled_clips import LabelledClips, augment_clips
from cocon.features.clips.encode import apply_to_windows
from cocon.features.clips.table import Features
from cocon.files.checked import check_finite
from cocon.models.classifier import Classifier
from cocon.shards import ShardSet

_BATCHES_FOR_STATISTICS = 8
#: The bias of a class without training videos. The probe's own would overflow in half precision.
_LOWEST_BIAS = -30.0


def start_from_probe(
    classifier: Classifier,
    clips: LabelledClips,
    shards: ShardSet,
    settings: Finetune,
    device: torch.device,
    *,
    balanced: bool = False,
) -> None:
    """Make a classifier's head the linear probe of its training videos, in place.

    Args:
        classifier: has the head "probe", and is on ``device``.
        clips: the training clips, of which some are drawn with torch's global generator.
        shards: their frames.
        settings: the batch size, the jitter and the workers.
        device: where to compute.
        balanced: whether every class weighs the same, instead of every video.

    Raises:
        DatasetError: features are not finite.
    """
    if not classifier.frozen:
        # The probe must see the features that training will see, but an untrained encoder has no batch-norm
        # statistics yet.
        update_bn(_random_batches(clips, settings, classifier.mirror), classifier, device)
    x_ND = _training_features(classifier, clips, shards, settings, device)
    labels = [clips.labels[video] for video in clips.video_ids]
    scaler, weight_DC, bias_C = fit_logistic(
        x_ND, labels, classifier.linear.out_features, Linear(), balanced=balanced
    )
    head = {
        "norm.running_mean": scaler.mean_D,
        # A constant feature has the scale 0, and no weight.
        "norm.running_var": np.where(scaler.scale_D > 0, scaler.scale_D, 1) ** -2,
        "linear.weight": weight_DC.T,
        "linear.bias": bias_C.clip(min=_LOWEST_BIAS),
    }
    classifier.load_state_dict({name: torch.from_numpy(array) for name, array in head.items()}, strict=False)


def refit_head(
    classifier: Classifier,
    clips: LabelledClips,
    shards: ShardSet,
    settings: Finetune,
    device: torch.device,
    groups: Mapping[str, str],
) -> None:
    """Replace a trained head by the calibrated ridge regression of the fine-tuned features, in place.

    The trained head is confident even in a weak view. This one is calibrated on held-out groups, so that a
    weak view counts for less in the geometric mean. ``groups`` has the group of each video id; the other
    arguments and the errors are those of :func:`start_from_probe`.
    """
    x_ND = _training_features(classifier, clips, shards, settings, device)
    features = Features.of_vectors(
        clips.video_ids, x_ND, clips.view, "fine-tuned", classifier.pooling, classifier.inner_features
    )
    training = TrainingSet({clips.view: features}, clips.labels, groups)
    _, scaler, weight_DC, bias_C, _ = training.classifier(classifier.linear.out_features).probes[clips.view]
    # The regression reads rows of length 1. A linear layer can only divide all by their mean length.
    mean_length = np.linalg.norm(scaler.standard(x_ND), axis=1).mean() or 1.0
    variance_D = x_ND.var(0)
    head = {
        "norm.running_mean": scaler.mean_D,
        "norm.running_var": variance_D,
        "norm.weight": scaler.scale_D * np.sqrt(variance_D + classifier.norm.eps),
        "norm.bias": np.zeros_like(variance_D),
        "linear.weight": weight_DC.T / mean_length,
        "linear.bias": bias_C.clip(min=_LOWEST_BIAS),
    }
    classifier.load_state_dict({name: torch.from_numpy(array) for name, array in head.items()}, strict=False)


def _training_features(
    classifier: Classifier, clips: LabelledClips, shards: ShardSet, settings: Finetune, device: torch.device
) -> np.ndarray:
    """Return what the head reads of each training video, without augmentation, (N, D)."""
    classifier.eval()
    videos = clips.video_ids
    windows = apply_to_windows(
        classifier.features,
        shards,
        videos,
        clips.clip,
        device=device,
        batch_size=settings.batch_size,
        workers=settings.workers,
        mirrored=classifier.mirror,
    )
    x_ND = np.array([x_WD.mean(0) for x_WD in windows])
    check_finite(f"the features of the view {shards.view}", videos, x_ND, "look at the training losses")
    return x_ND


def _random_batches(clips: LabelledClips, settings: Finetune, mirror: bool) -> Iterator[Tensor]:
    """Yield a few batches of augmented clips, (B, N, C, K, H, W)."""
    for epoch in range(_BATCHES_FOR_STATISTICS):
        numbers = torch.randperm(len(clips))[: settings.batch_size].tolist()
        x_u8_BTCHW = torch.stack([clips[epoch, number].frames for number in numbers])
        yield augment_clips(
            x_u8_BTCHW,
            clips.view,
            clips.clip,
            settings.jitter,
            torch.default_generator,
            mirror,
            as_authors=False,
        )
