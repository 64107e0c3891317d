"""L_coclr: instance discrimination with additional positives mined from the other views.

Source: Han, Xie and Zisserman 2020, "Self-supervised co-training for video representation learning",
arXiv 2010.09709, for two views; docs/method.md lists the differences. A queue of past features without a
momentum encoder: Wang et al. 2020, "Cross-batch memory for embedding learning", arXiv 1912.06798.
"""

import torch
from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.clip_vectors import ClipVectors
from cocon.losses.nce import batch_masks, multi_instance_loss, nce_term


def coclr_term(clips: ClipVectors, loss: Loss) -> dict[str, tuple[Tensor, Tensor]]:
    """Return the cross-entropy of a clip's similarity to its positives; a term of kind ``CLIPS``.

    The candidates are the other clips of the batch of all processes, with gradient, and the clips of the
    queue, without. The positives of a clip are those of its video, and for every other view the ``nearest``
    clips of the queue that are not of its video and have the highest cosines with the clip in that view.
    Without a queue this is L_nce.

    Args:
        clips: the batch, with two clips or more of every video. Other views add positives only if
            ``clips.mining`` is set.
        loss: ``contrast_temperature`` is tau, ``nearest`` is K.

    Returns:
        For each view the loss, a mean over this process's clips, and the fraction of clips whose nearest
        candidate is a positive (no gradient).
    """
    h = clips.h
    queue = clips.queue
    if queue is None:
        return nce_term(clips, loss)
    nearest = loss.nearest if clips.mining else 0
    positive_BC, counted_BC = batch_masks(clips.videos_B, clips.videos_C)
    filled_Q = queue.filled()
    same_video_BQ = clips.videos_B[:, None] == queue.videos_Q
    other_video_BQ = filled_Q & ~same_video_BQ
    counted = torch.cat([counted_BC, filled_Q.expand_as(same_video_BQ)], 1)
    mined = {view: nearest_clips(h_BD, queue.of(view), other_video_BQ, nearest) for view, h_BD in h.items()}
    result = {}
    for view, h_BD in h.items():
        positive_BQ = same_video_BQ.clone()
        for other_view in mined:
            if other_view != view:
                positive_BQ |= mined[other_view]
        candidates = torch.cat([clips.everyone[view], queue.of(view)])
        positive = torch.cat([positive_BC, positive_BQ], 1)
        result[view] = multi_instance_loss(h_BD, candidates, positive, counted, loss.contrast_temperature)
    return result


@torch.no_grad()
def nearest_clips(h_BD: Tensor, queue_QD: Tensor, allowed_BQ: Tensor, nearest: int) -> Tensor:
    """Return a mask (B, Q) of each clip's nearest neighbours in the queue, by cosine.

    Args:
        h_BD: clips of the batch, L2-normalised.
        queue_QD: clips of the queue, L2-normalised.
        allowed_BQ: the rows of the queue that each clip may choose from.
        nearest: K, the number of neighbours; a clip with fewer allowed rows gets all of them.
    """
    cosines_BQ = (h_BD @ queue_QD.t()).masked_fill(~allowed_BQ, -torch.inf)
    highest_BK, indices_BK = cosines_BQ.topk(min(nearest, len(queue_QD)))
    return torch.zeros_like(allowed_BQ).scatter_(1, indices_BK, highest_BK.isfinite())
