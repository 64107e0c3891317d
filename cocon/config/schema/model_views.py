"""Checks the key ``model_views`` of a data set: the views that its model may use."""

from collections.abc import Iterator, Sequence

from cocon.config.schema.datasets import Dataset
from cocon.registry.published_models import PINNED
from cocon.registry.views import REGISTRY, shards_of


def faults_of_model_views(section: Dataset, views: Sequence[str], followed: str) -> Iterator[str]:
    """Yield each reason why no model can be made of a data set's ``model_views``.

    Args:
        section: the settings of the data set.
        views: the views of its videos.
        followed: the view that the crops of its encoders follow in pretraining, or "".
    """
    available = [*views, *section.observed, *section.published_views]
    for name in section.model_views:
        if name in section.observed and section.observed[name].training_only:
            yield f"{name} is a training view; leave it out, or give its folder with --view"
        elif name in available:
            continue
        elif name in PINNED:
            yield f"{name} needs videos, and this dataset has only tracks or sensors"
        elif name in REGISTRY and shards_of(name) in available:
            yield f"{name} is computed from {shards_of(name)}; name that view instead"
        else:
            choices = dict.fromkeys([*available, *(PINNED if views else ())])
            yield f"the dataset has no view '{name}' (there are: {', '.join(choices)})"
    main_views = [*views, *section.published_views] or [section.in_place_of_videos]
    if not any(map(section.model_may_use, main_views)):
        yield f"name at least one of {', '.join(main_views)}"
    source = section.pretrain_on
    has_crops = any(map(section.model_may_use, views))
    if followed and has_crops and not section.model_may_use(followed):
        yield (
            f"the encoders of '{source}' (pretrain_on) learn on crops that follow {followed}; "
            f"give '{source}' the same model_views, or add {followed}"
        )
