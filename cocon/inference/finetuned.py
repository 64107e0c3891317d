"""Labels video files with fine-tuned classifiers."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path

from cocon.config.schema import Clip
from cocon.errors import CheckpointError
from cocon.evaluation.classifier import (
    ClassifierInfo,
    load_classifiers,
)
from cocon.evaluation.ensemble import mean_of_views, view_weights
from cocon.inference.labeller import Labeller
from cocon.inference.views.extraction import Machine, Parameters
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.probabilities import WindowProbabilities


def finetuned_labeller(
    files: Mapping[str, Path], weights: Mapping[str, float], machine: Machine, batch_size: int
) -> Labeller:
    """Return a labeller that averages the probabilities of fine-tuned classifiers over windows and views.

    Args:
        files: the file of a classifier, by view.
        weights: the weight of each view.
        machine: device, threads and interpreters.
        batch_size: windows per forward pass.

    Raises:
        CheckpointError: the files are no classifiers that belong together, or how their views were extracted
            is unknown.
    """
    shares = view_weights(files, weights)
    loaded = load_classifiers(files)
    classifiers = {view: classifier for view, (classifier, _) in loaded.items()}
    infos = {view: info for view, (_, info) in loaded.items()}
    features = FeatureExtractor(
        _common_clip(infos), _extraction(files, infos), machine=machine, batch_size=batch_size
    )
    geometric = all(info.geometric for info in infos.values())
    fuse = partial(mean_of_views, weights=shares, geometric=geometric)
    classes = next(iter(infos.values())).classes
    probabilities = WindowProbabilities(features, files, loaded=classifiers)
    return Labeller(probabilities, classes, list(files), fuse, threshold=0.0)


def _common_clip(infos: Mapping[str, ClassifierInfo]) -> Clip:
    """Return the windows that all classifiers read, with the crop of each."""
    crops = {view: info.clip.crop_of(view) for view, info in infos.items()}
    first, *others = (info.clip.model_copy(update={"crop": crops}) for info in infos.values())
    if any(dict(clip) != dict(first) for clip in others):
        raise CheckpointError("the classifiers were trained on different clips", "give those of one recipe")
    return first


def _extraction(files: Mapping[str, Path], infos: Mapping[str, ClassifierInfo]) -> Parameters:
    """Return the parameters of the classifiers' training shards, and of the view that their crops follow."""
    extraction = {}
    for view, info in infos.items():
        is_followed_only = info.clip.follows and info.clip.follows not in infos
        for stored in [view, info.clip.follows] if is_followed_only else [view]:
            extraction[stored] = info.extraction if stored == view else info.followed
            if not extraction[stored]:
                raise CheckpointError(
                    f"{files[view]} does not record how the view {stored} was extracted",
                    "use the file in its project, or extract the videos yourself and give --shards",
                )
    return extraction
