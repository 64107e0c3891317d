"""L_cpc: the contrastive loss of dense predictive coding, within one view.

With a row for each prediction in p, and for its target in z, it equals::

    F.cross_entropy(p @ z.T / temperature, torch.arange(len(p)))

Source: Han et al. 2019, arXiv 1909.04656; Rai et al. 2021, arXiv 2104.14764.

Its cross-entropy, which the InfoNCE between views uses too, never stores all scores.
With 64 clips the scores of one view are a matrix of 3072 x 3072. The usual way keeps three of that size:
scores, their logarithmic softmax, and its gradient. Here the gradient is computed along with the loss, for a
few rows at a time, so that only a slice of one matrix exists at any moment, and nothing is computed twice.
"""

from typing import Any

import torch
from torch import Tensor
from torch.autograd.function import once_differentiable

from cocon.config.schema import Loss
from cocon.machine.distributed import rank_and_world_size

#: Number of scores computed at a time on a CPU (4 MB in float32). A slice has at least one row.
SLICE = 2**20
#: Number of scores computed at a time on a GPU (64 MB), where larger slices launch fewer kernels.
GPU_SLICE = 2**24


def location_rows(p_BPDSS: Tensor, z_BPDSS: Tensor) -> tuple[Tensor, Tensor]:
    """Reshape predictions and features to one row per (clip, predicted block, location), (R, D) each.

    Raises:
        ValueError: if the shapes differ.
    """
    if p_BPDSS.dim() != 5 or p_BPDSS.shape != z_BPDSS.shape:
        raise ValueError(
            "predictions and features must have one shape (B, P, D, S, S), "
            f"not {tuple(p_BPDSS.shape)} and {tuple(z_BPDSS.shape)}"
        )
    p_RD, z_RD = (x.permute(0, 1, 3, 4, 2).flatten(0, 3) for x in (p_BPDSS, z_BPDSS))
    return p_RD, z_RD


def cpc_term(p_RD: Tensor, z_CD: Tensor, loss: Loss) -> tuple[Tensor, Tensor]:
    """Cross-entropy of each prediction against the features of the batch; a term of kind ``PREDICTIONS``.

    Row i is one (clip, predicted block, location), see :func:`location_rows`. Its candidates are the features
    of every such row in the batch of all processes, the right one is the feature at the row itself, and the
    score is p_i . z_j / tau. Gradient flows into predictions and features.

    Args:
        p_RD: predictions of this process, L2-normalised.
        z_CD: features of the same blocks, of all processes in the order of their ranks, L2-normalised.
        loss: ``temperature`` is tau.

    Returns:
        The loss, a mean over this process's rows, and the fraction of rows whose right candidate scores
        highest (top-1 accuracy, no gradient).
    """
    rank, _ = rank_and_world_size()
    first = rank * len(p_RD)
    return matching_cross_entropy(p_RD, z_CD, loss.temperature, first)


def matching_cross_entropy(
    queries_RD: Tensor, candidates_CD: Tensor, temperature: float, first: int = 0
) -> tuple[Tensor, Tensor]:
    """Mean cross-entropy of every query against all candidates; query i belongs to candidate first + i.

    The score of query i and candidate j is q_i . c_j / temperature. Gradient flows to queries and
    candidates, once (there is no second derivative).

    Args:
        queries_RD: R vectors.
        candidates_CD: C vectors, C >= first + R.
        temperature: tau, > 0.
        first: number of the candidate that belongs to query 0.

    Returns:
        The loss, and the fraction of queries whose own candidate scores highest (no gradient).
    """
    needs_grad = torch.is_grad_enabled() and (queries_RD.requires_grad or candidates_CD.requires_grad)
    arguments = queries_RD, candidates_CD, temperature, first, needs_grad
    loss, accuracy = _MatchingCrossEntropy.apply(*arguments)  # type: ignore[no-untyped-call]
    return loss, accuracy


class _MatchingCrossEntropy(torch.autograd.Function):
    """Computes the loss and its gradients slice by slice in ``forward``; ``backward`` only scales them."""

    @staticmethod
    def forward(
        ctx: Any, queries: Tensor, candidates: Tensor, temperature: float, first: int, needs_grad: bool
    ) -> tuple[Tensor, Tensor]:
        rows = len(queries)
        scaled = queries / temperature
        targets = torch.arange(first, first + rows, device=queries.device)
        losses = queries.new_empty(rows)
        hits = torch.empty_like(targets, dtype=torch.bool)
        grad_queries = torch.empty_like(queries) if needs_grad else None
        grad_candidates = torch.zeros_like(candidates) if needs_grad else None
        scores_per_slice = SLICE if queries.device.type == "cpu" else GPU_SLICE
        rows_per_slice = max(1, scores_per_slice // len(candidates))
        for begin in range(0, rows, rows_per_slice):
            part = slice(begin, begin + rows_per_slice)
            scores = scaled[part] @ candidates.t()
            highest, predicted = scores.max(1)
            torch.eq(predicted, targets[part], out=hits[part])
            target_scores = scores.diagonal(first + begin)  # shares its memory with scores
            torch.sub(highest, target_scores, out=losses[part])
            total = scores.sub_(highest[:, None]).exp_().sum(1)
            losses[part].add_(total.log())
            if grad_queries is not None and grad_candidates is not None:
                # The gradient of the scores is their softmax, minus 1 at the target.
                scores.div_(total[:, None])
                target_scores.sub_(1)
                torch.mm(scores, candidates, out=grad_queries[part])
                grad_candidates.addmm_(scores.t(), scaled[part])
        if grad_queries is not None and grad_candidates is not None:
            ctx.save_for_backward(grad_queries.div_(rows * temperature), grad_candidates.div_(rows))
        accuracy = hits.to(losses.dtype).mean()
        ctx.mark_non_differentiable(accuracy)
        return losses.mean(), accuracy

    @staticmethod
    @once_differentiable
    def backward(ctx: Any, grad: Tensor, _: Tensor) -> tuple[Tensor | None, ...]:
        grad_queries, grad_candidates = ctx.saved_tensors
        return grad * grad_queries, grad * grad_candidates, None, None, None
