"""L_nce: instance discrimination within one view; positives are the other clips of a video.

Sources: Wu et al. 2018, arXiv 1805.01978; the form with two augmented copies in one batch is that of
Chen et al. 2020, arXiv 2002.05709, equation 1.
"""

import torch
from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.clip_vectors import ClipVectors
from cocon.machine.distributed import rank_and_world_size


def nce_term(clips: ClipVectors, loss: Loss) -> dict[str, tuple[Tensor, Tensor]]:
    """Cross-entropy of each clip's similarity to the other clips of its video; a term of kind ``CLIPS``.

    - log(sum over positives p of exp(h_i . h_p / tau) / sum over j != i of exp(h_i . h_j / tau)), a mean
    over this process's clips; j runs over the clips of all processes, positives are those of the same
    video. With two clips per video it is the loss of SimCLR. When all cosines are equal it is
    ln((C - 1) / positives) of C clips.

    Args:
        clips: the batch, with two clips or more of every video.
        loss: ``contrast_temperature`` is tau.

    Returns:
        For each view the loss, and the fraction of clips whose nearest candidate is a positive (no gradient).
    """
    masks = batch_masks(clips.videos_B, clips.videos_C)
    return {
        view: multi_instance_loss(h_BD, clips.everyone[view], *masks, loss.contrast_temperature)
        for view, h_BD in clips.h.items()
    }


def batch_masks(videos_B: Tensor, videos_C: Tensor) -> tuple[Tensor, Tensor]:
    """Return masks (B, C) of the positives and of the candidates of each clip of this process.

    The candidates are the C clips of all processes, except the clip itself. The positives are the
    candidates from the same video.
    """
    rank, _ = rank_and_world_size()
    first = rank * len(videos_B)
    rows_B = torch.arange(first, first + len(videos_B), device=videos_B.device)
    others_BC = rows_B[:, None] != torch.arange(len(videos_C), device=videos_B.device)
    same_video_BC = videos_B[:, None] == videos_C
    return same_video_BC & others_BC, others_BC


def multi_instance_loss(
    queries_RD: Tensor, candidates_CD: Tensor, positive_RC: Tensor, counted_RC: Tensor, temperature: float
) -> tuple[Tensor, Tensor]:
    """Mean over queries of - log(sum over positives of exp(q . c / tau) / sum over counted of the same).

    Args:
        queries_RD: R vectors.
        candidates_CD: C vectors.
        positive_RC: the positive candidates of each query; at least one each, all of them counted.
        counted_RC: the candidates of each query.
        temperature: tau, > 0.

    Returns:
        The loss, and the fraction of queries whose highest counted score is a positive.
    """
    scores_RC = (queries_RD @ candidates_CD.t() / temperature).masked_fill(~counted_RC, -torch.inf)
    positives_RC = scores_RC.masked_fill(~positive_RC, -torch.inf)
    hits_R = positive_RC.gather(1, scores_RC.argmax(1, keepdim=True))
    loss = (scores_RC.logsumexp(1) - positives_RC.logsumexp(1)).mean()
    return loss, hits_R.to(loss.dtype).mean()
