"""Chooses which clips of a batch are contrasted with each other."""

from torch import Tensor


def same_recording_candidates(recording_M: Tensor, blocks: int) -> Tensor:
    """Return which instances are contrasted with each other, bool (M, M): those of the same recording.

    A clip that is the only one of its recording would have hardly any negatives, so all such clips are
    contrasted with each other. A batch of very short recordings is therefore contrasted as a whole.

    Args:
        recording_M: a number for the recording of each instance.
        blocks: the number of instances in a clip.
    """
    same_MM = recording_M[:, None] == recording_M
    is_alone_M = same_MM.sum(1) <= blocks
    return same_MM | (is_alone_M[:, None] & is_alone_M)
