"""Estimates what views cost to extract, and which sets of them cost less than all."""

from collections.abc import Iterable, Sequence
from itertools import combinations

from cocon.registry.backends import BACKENDS
from cocon.registry.costs import UNKNOWN_MODEL
from cocon.registry.published_models import PINNED
from cocon.registry.views import shards_of, view_named

#: The name of the classifier that reads all views.
ALL_VIEWS = "all"
#: The name of the classifier that a model uses by default.
DELIVERED = "delivered"
#: The name of the classifier without the distilled views.
UNTAUGHT = "untaught"
#: The name of the classifier of ``cocon predict --fast``.
FAST = "fast"
COST_IN_WORDS = (
    "Cost: typical CPU seconds to extract the views from a second of 320 x 240 px. The weights of the "
    "views were chosen on folds of the training videos of the first split; no test video was used."
)
#: The extraction pass that detects the subjects.
_SUBJECTS = "subjects"
#: The pass that draws the masks of persons.
_SEGMENTATION = "segmentation"
#: The pass that reads all files of tracks and sensors.
_FILES = "files"
#: Seconds of a core per second of video at 320 x 240 px, with the recipe ``small``, on clips of a second.
#: Only their ratios decide anything.
_SECONDS = {
    "rgb": BACKENDS["rgb"]["decode"].cost.per_second,
    "flow": BACKENDS["flow"]["tvl1"].cost.per_second,
    _SUBJECTS: BACKENDS["pose"]["movenet"].cost.per_second,
    _SEGMENTATION: BACKENDS["mask"]["selfie"].cost.per_second,
    **{view: model.cost.per_second for view, model in PINNED.items()},
    _FILES: 0.001,
}
#: Overrides for videos without persons: the mask needs no network, and flow is stored at a larger size.
_WITHOUT_PERSONS = {_SUBJECTS: BACKENDS["mask"]["motion"].cost.per_second, "flow": 0.39}
_SUBJECT_VIEWS = ("mask", "pose")


def cost_of(views: Iterable[str], framing: str = "whole") -> float:
    """Return the CPU seconds that views take per second of video. A pass that they share counts once.

    Args:
        views: trained views, the skeleton, and pretrained models by the name of their view.
        framing: the value of ``clip.framing``. With ``persons``, the crops of trained views need keypoints.
            With ``mask``, they need the mask of what moves, and the videos are assumed to have no persons.
    """
    seconds = _SECONDS | (_WITHOUT_PERSONS if framing == "mask" else {})
    passes = _required_passes(views, framing)
    return round(sum(seconds.get(view_named(name).like, UNKNOWN_MODEL.per_second) for name in passes), 6)


def view_sets(views: Sequence[str], framing: str = "whole") -> list[tuple[str, ...]]:
    """Return the subsets of the views to which no view can be added for free.

    The cheapest comes first, and the last has all views. The arguments are those of :func:`cost_of`.
    """
    passes_by_view = {view: _required_passes([view], framing) for view in views}
    all_passes = sorted(set[str]().union(*passes_by_view.values()))
    subsets = []
    for size in range(1, len(all_passes) + 1):
        for passes in combinations(all_passes, size):
            subset = tuple(view for view in views if passes_by_view[view].issubset(passes))
            if subset and subset not in subsets:
                subsets.append(subset)
    return sorted(subsets, key=lambda subset: cost_of(subset, framing))


def _required_passes(views: Iterable[str], framing: str) -> set[str]:
    """Return the names of the extraction passes that these views need."""
    passes = set()
    for view in views:
        if view_named(view).is_observed:  # reading a file costs next to nothing
            passes.add(_FILES)
            continue
        passes.add(_SUBJECTS if shards_of(view) in _SUBJECT_VIEWS else shards_of(view))
        if framing in ("persons", "mask") and view_named(view).is_cropped:
            passes.add(_SUBJECTS)
        if shards_of(view) == "mask" and framing != "mask":
            passes.add(_SEGMENTATION)
    return passes
