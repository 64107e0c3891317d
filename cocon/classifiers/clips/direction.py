"""Lets the training labels decide whether left and right tell the classes apart.

Features that are averaged with those of the mirror image suit most actions, and are the same for a swipe to
the left and one to the right. So both kinds are stored, and cross-validated on the training videos.
"""

from collections.abc import Mapping, Sequence

import numpy as np

from cocon.classifiers.clips.constants import MIN_DIRECTION_Z_SCORE
from cocon.classifiers.clips.scaling import Scaler
from cocon.classifiers.clips.weighting import HeldOut, usable_groups
from cocon.datasets.manifest import TRAIN, Video
from cocon.features.clips.table import Features, in_all


def oriented(features: Mapping[str, Features], videos: Sequence[Video], split: str) -> dict[str, Features]:
    """Return the features of each view, without their mirror image if :func:`direction_matters`."""
    if direction_matters(features, videos, split):
        return {view: table.without_mirror() for view, table in features.items()}
    return dict(features)


def direction_matters(features: Mapping[str, Features], videos: Sequence[Video], split: str) -> bool:
    """Return whether held-out training videos are clearly better classified without their mirror image.

    Args:
        features: the features of each view. The answer is no unless some are stored in both kinds.
        videos: the manifest.
        split: the split whose labelled training videos decide.

    Raises:
        DatasetError: features are not finite.
    """
    if all(table.unmirrored is None for table in features.values()):
        return False
    training = {video.id: video for video in videos if video.label and video.splits.get(split) == TRAIN}
    ids = in_all(features, list(training))
    classes, labels_N = np.unique([training[video].label for video in ids], return_inverse=True)
    if len(classes) < 2:
        return False
    groups_N = np.unique([training[video].group or video for video in ids], return_inverse=True)[1]
    groups_N = usable_groups(labels_N, groups_N)

    def hits(tables: Mapping[str, Features]) -> np.ndarray:
        vectors = {view: table.lazy_vectors(ids) for view, table in tables.items()}
        z = {view: Scaler.fit(x_ND).lazy_unit(x_ND) for view, x_ND in vectors.items()}
        held_out = HeldOut(z, labels_N, groups_N)
        return held_out.hits(held_out.shares(tables))

    with_mirror_N = hits(features)
    without_mirror_N = hits({view: table.without_mirror() for view, table in features.items()})
    gained = int((without_mirror_N & ~with_mirror_N).sum())
    lost = int((with_mirror_N & ~without_mirror_N).sum())
    return bool(gained - lost > MIN_DIRECTION_Z_SCORE * np.sqrt(gained + lost))
