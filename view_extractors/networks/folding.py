"""Folds batch norms into the convolutions before them, which saves inference a pass over each map."""

from itertools import pairwise

from torch import nn
from torch.nn.utils import fuse_conv_bn_eval


def fold_batch_norms(network: nn.Module) -> None:
    """Change a network in evaluation mode in place; its results change only by rounding."""
    for parent in list(network.modules()):
        children = list(parent.named_children())
        # In torchvision and MMCV, a batch norm is the next child after its convolution. That is replaced and
        # not changed, since the levels of RTMDet share one.
        for (name, child), (next_name, next_child) in pairwise(children):
            if isinstance(child, nn.Conv2d) and _is_batch_norm(next_child):
                setattr(parent, name, fuse_conv_bn_eval(child, next_child))  # type: ignore[arg-type]
                setattr(parent, next_name, nn.Identity())
        # In Detectron2, it is a child of the convolution.
        for name, child in children:
            if isinstance(parent, nn.Conv2d) and _is_batch_norm(child):
                folded = fuse_conv_bn_eval(parent, child)  # type: ignore[arg-type]
                parent.weight = folded.weight
                parent.bias = folded.bias
                setattr(parent, name, nn.Identity())


def _is_batch_norm(module: nn.Module) -> bool:
    """Recognise torch's batch norms, and the frozen ones that the libraries have written themselves."""
    return getattr(module, "running_var", None) is not None
