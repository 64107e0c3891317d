"""What views cost to extract, and the cheapest views that do as well as all."""

from collections.abc import Callable, Iterable, Sequence
from itertools import combinations

from cocon.registry.views import shards_of, view_named

#: the classifiers of a model: of all views, the one that it uses, and that of ``--fast``
ALL_VIEWS, DELIVERED, FAST = "all", "delivered", "fast"
COST_IN_WORDS = (
    "Cost: typical seconds of a core to extract the views from a second of 320 x 240 px. The views were "
    "chosen on folds of the training videos of the first split; no test video had a say."
)
#: the pass that finds them, and the network that draws the masks of persons
_SUBJECTS, _SEGMENTATION = "subjects", "segmentation"
#: all observed views
_FILES = "files"
#: Seconds of a core per second of video at 320 x 240 px, with the recipe ``small``, on clips of a second.
#: Only their ratios decide anything.
_SECONDS = {
    "rgb": 0.04,
    "flow": 0.15,
    _SUBJECTS: 0.2,
    _SEGMENTATION: 0.06,
    "dinov2": 0.17,
    "xclip": 0.32,
    _FILES: 0.001,
}
#: the mask of what moves needs no network, and flow is stored larger for small subjects
_WITHOUT_PERSONS = {_SUBJECTS: 0.04, "flow": 0.39}
#: of a network that was not measured: as much as a transformer of the size "base"
_UNKNOWN = 0.6
_OF_SUBJECTS = ("mask", "pose")


def cost_of(views: Iterable[str], follows_persons: bool = False, *, follows_mask: bool = False) -> float:
    """Seconds of a core per second of video; a network that several views need counts once.

    Args:
        views: trained views, the skeleton, and pretrained models by the name of their view.
        follows_persons: whether the crops of trained views follow the persons, which needs their keypoints.
        follows_mask: whether they follow the mask of what moves, in videos without persons.
    """
    seconds = _SECONDS | (_WITHOUT_PERSONS if follows_mask else {})
    return round(
        sum(seconds.get(name, _UNKNOWN) for name in _networks(views, follows_persons, follows_mask)), 6
    )


def view_sets(
    views: Sequence[str], follows_persons: bool = False, *, follows_mask: bool = False
) -> list[tuple[str, ...]]:
    """The sets of ``views`` to which no view can be added for free, the cheapest first; the last has all."""
    needs = {view: _networks([view], follows_persons, follows_mask) for view in views}
    networks = sorted(set[str]().union(*needs.values()))
    paid = (set(some) for size in range(len(networks)) for some in combinations(networks, size + 1))
    sets = dict.fromkeys(tuple(view for view in views if needs[view] <= some) for some in paid)
    return sorted(
        filter(None, sets), key=lambda some: cost_of(some, follows_persons, follows_mask=follows_mask)
    )


def cheapest_views(
    views: Sequence[str],
    score: Callable[[tuple[str, ...]], float],
    tolerance: float,
    follows_persons: bool = False,
    *,
    follows_mask: bool = False,
) -> tuple[str, ...]:
    """The cheapest of :func:`view_sets` whose score is at most ``tolerance`` below that of all views.

    Args:
        views: to choose from; the result keeps their order.
        score: the cross-validated score of some views, higher is better. It is called once for all views,
            then for sets of rising cost until one is good enough.
        tolerance: in the units of ``score``.
        follows_persons: as of :func:`cost_of`.
        follows_mask: the same.
    """
    *cheaper, every = view_sets(views, follows_persons, follows_mask=follows_mask)
    enough = score(every) - tolerance
    return next((chosen for chosen in cheaper if score(chosen) >= enough), every)


def followed(framing: str) -> dict[str, bool]:
    """The arguments of these functions for a value of ``clip.framing``."""
    return {"follows_persons": framing == "persons", "follows_mask": framing == "mask"}


def _networks(views: Iterable[str], follows_persons: bool, follows_mask: bool) -> set[str]:
    networks = set()
    for view in views:
        if view_named(view).is_observed:  # reading a file costs next to nothing
            networks.add(_FILES)
            continue
        networks.add(_SUBJECTS if shards_of(view) in _OF_SUBJECTS else shards_of(view))
        if (follows_persons or follows_mask) and view_named(view).is_cropped:
            networks.add(_SUBJECTS)
        if shards_of(view) == "mask" and not follows_mask:
            networks.add(_SEGMENTATION)
    return networks
