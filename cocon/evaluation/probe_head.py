"""Starts a fine-tuning from the linear probe.

The gradients of a random head would distort the pretrained features (Kumar et al. 2022, arXiv 2202.10054).
"""

from collections.abc import Iterator

import numpy as np
import torch
from torch import Tensor
from torch.optim.swa_utils import update_bn

from cocon.classifiers.clips.logistic import fit_logistic
from cocon.config.schema import Finetune, Linear
from cocon.evaluation.labelled_clips import LabelledClips, augment_clips
from cocon.features.clips.encode import apply_to_windows
from cocon.files.checked import check_finite
from cocon.models.classifier import Classifier
from cocon.shards import ShardSet

_BATCHES_FOR_STATISTICS = 8
#: The bias of a class without training videos. The probe's own would overflow in half precision.
_LOWEST_BIAS = -30.0


def start_from_probe(
    classifier: Classifier, clips: LabelledClips, shards: ShardSet, settings: Finetune, device: torch.device
) -> None:
    """Make a classifier's head the linear probe of its training videos, in place.

    Args:
        classifier: has the head "probe", and is on ``device``.
        clips: the training clips, of which some are drawn with torch's global generator.
        shards: their frames.
        settings: the batch size, the jitter and the workers.
        device: where to compute.

    Raises:
        DatasetError: features are not finite.
    """
    if not classifier.frozen:
        # The probe must see the features that training will see, but an untrained encoder has no batch-norm
        # statistics yet.
        update_bn(_random_batches(clips, settings, classifier.mirror), classifier, device)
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
    check_finite(f"the features of the view {shards.view}", videos, x_ND, "look at the pretraining's loss")
    labels = [clips.labels[video] for video in videos]
    scaler, weight_DC, bias_C = fit_logistic(x_ND, labels, classifier.linear.out_features, Linear())
    head = {
        "norm.running_mean": scaler.mean_D,
        "norm.running_var": scaler.scale_D**-2,
        "linear.weight": weight_DC.T,
        "linear.bias": bias_C.clip(min=_LOWEST_BIAS),
    }
    classifier.load_state_dict({name: torch.from_numpy(array) for name, array in head.items()}, strict=False)


def _random_batches(clips: LabelledClips, settings: Finetune, mirror: bool) -> Iterator[Tensor]:
    """Yield a few batches of augmented clips, (B, N, C, K, H, W)."""
    for epoch in range(_BATCHES_FOR_STATISTICS):
        numbers = torch.randperm(len(clips))[: settings.batch_size].tolist()
        x_u8_BTCHW = torch.stack([clips[epoch, number].frames for number in numbers])
        yield augment_clips(
            x_u8_BTCHW, clips.view, clips.clip, settings.jitter, torch.default_generator, mirror
        )
