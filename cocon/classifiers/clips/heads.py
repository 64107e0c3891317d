"""Cooperation of frozen views: a linear head on each view's features, trained without labels.

The loss is that of a pretraining between views, with a video as its instance. Through it a view learns which
of its directions the other views know too. Importing this imports torch.

Axes: N videos, B videos of a batch, D features, K principal components, E features of a head.
"""

from collections.abc import Mapping

import numpy as np
import torch
from torch import Tensor

from cocon.classifiers.clips.constants import (
    HEAD_BATCH,
    HEAD_COMPONENTS,
    HEAD_COOPERATION,
    HEAD_FEATURES,
    HEAD_LEARNING_RATE,
    HEAD_NOISE,
    HEAD_STEPS,
    HEAD_TEMPERATURE,
    HEAD_WHITENING,
)
from cocon.config.schema import Loss
from cocon.features.clips.rows import Rows
from cocon.losses.cocon import CoConLoss

#: The heads learn from a sample of this many videos, which their few steps see about four times.
_MAX_VIDEOS = 2500
#: Is added to the variance of a component, so that whitening does not amplify the faintest ones.
_VARIANCE_FLOOR = 0.003
_INITIAL_DEVIATION = 0.01


def train_heads(z: Mapping[str, Rows], pretraining: str, seed: int) -> dict[str, np.ndarray]:
    """Train a head for each view on the CPU, and return their weights, (D, E).

    Args:
        z: each view's standardised features (N, D), as rows of length 1. A video that lacks the view has a
            row of zeros. Views that show nothing get no head, and neither does a single view.
        pretraining: a preset whose terms all compare two views, such as ``cmc_sync``.
        seed: of the initial weights, the batches and the noise.
    """
    generator = torch.Generator().manual_seed(seed)
    videos = len(next(iter(z.values())))
    sample = torch.randperm(videos, generator=generator)[:_MAX_VIDEOS].numpy()
    sampled = {view: z[view][sample] for view in sorted(z)}
    features = {view: torch.from_numpy(z_ND) for view, z_ND in sampled.items() if z_ND.any()}
    if len(features) < 2:
        return {}
    bases = {view: _whitening_basis(z_ND) for view, z_ND in features.items()}
    components = {view: z_ND @ bases[view] for view, z_ND in features.items()}
    weights = _trained_weights(components, pretraining, generator)
    return {view: (bases[view] @ weight_KE.detach()).numpy() for view, weight_KE in weights.items()}


def _whitening_basis(z_ND: Tensor) -> Tensor:
    """Return the map (D, K) to partly whitened principal components, whose rows have a length of about 1."""
    _, singular_K, directions_KD = torch.linalg.svd(z_ND, full_matrices=False)
    variance_K = singular_K[:HEAD_COMPONENTS] ** 2 / z_ND.any(1).sum()
    scale_K = (variance_K + _VARIANCE_FLOOR) ** -HEAD_WHITENING
    length = (variance_K * scale_K**2).sum().sqrt()
    basis_DK: Tensor = directions_KD[:HEAD_COMPONENTS].T * scale_K / length
    return basis_DK


def _trained_weights(
    x: Mapping[str, Tensor], pretraining: str, generator: torch.Generator
) -> dict[str, Tensor]:
    """Return the weights (K, E) that minimise the loss on noisy copies of each view's rows (N, K)."""
    loss = CoConLoss(Loss(contrast_temperature=HEAD_TEMPERATURE, cooperation=HEAD_COOPERATION), pretraining)
    weights = {}
    for view, x_NK in x.items():
        initial_KE = _INITIAL_DEVIATION * torch.randn(x_NK.shape[1], HEAD_FEATURES, generator=generator)
        weights[view] = initial_KE.requires_grad_()
    optimiser = torch.optim.Adam(weights.values(), HEAD_LEARNING_RATE)
    schedule = torch.optim.lr_scheduler.LinearLR(optimiser, 1.0, 0.0, HEAD_STEPS)
    videos = len(next(iter(x.values())))
    for _ in range(HEAD_STEPS):
        batch = torch.randperm(videos, generator=generator)[:HEAD_BATCH]
        outputs = {}
        present = {}
        for view, x_NK in x.items():
            x_BK = x_NK[batch]
            noisy_BK = x_BK + HEAD_NOISE * torch.randn(x_BK.shape, generator=generator)
            # To the loss, a video is a clip of one block with one location, and nothing is predicted.
            h_B1E11 = (noisy_BK @ weights[view])[:, None, :, None, None]
            outputs[view] = (h_B1E11, h_B1E11[:, :0])
            has_view_B = x_BK.any(1)
            if not has_view_B.all():
                present[view] = has_view_B.tolist()
        optimiser.zero_grad()
        loss(outputs, present=present).total.backward()
        optimiser.step()
        schedule.step()
    return weights
