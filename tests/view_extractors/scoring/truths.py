"""Files of the truth, as the renderer writes them."""

import numpy as np


def save_truth(path, masks, **arrays):
    """``masks`` are bool: (T, H, W) of one person, or (T, P, H, W) of several; all ``joints`` are visible."""
    everywhere = np.ones(arrays["joints"].shape[:-1], bool)
    known = {"joints_visible": everywhere, "size": np.array(masks.shape[-2:], np.int32)}
    if masks.ndim == 4:
        known |= {"joints_inside": everywhere, "persons_packed": np.packbits(masks, axis=-1)}
        masks = masks.any(axis=1)
    path.parent.mkdir(parents=True, exist_ok=True)
    np.savez_compressed(path, mask_packed=np.packbits(masks, axis=-1), **known | arrays)
