"""Checks the fine-tuned classifiers that take the place of a model's linear one."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from cocon.config.keys_read import clip_settings
from cocon.errors import CheckpointError
from cocon.evaluation.classifier import check_extraction, load_classifiers, reads_whole_height
from cocon.evaluation.ensemble import view_weights
from cocon.inference.saved_model.config import Finetuned
from cocon.inference.saved_model.ingredients import Ingredients

_HINT = "give the classifiers of one protocol and split, and the encoders that they started from"


def describe_classifiers(
    files: Mapping[str, Path], ingredients: Ingredients, weights: Mapping[str, float]
) -> tuple[Finetuned, tuple[str, ...]]:
    """Return what ``model.json`` says about some classifiers, and their classes.

    Args:
        files: the file of a classifier, by view.
        ingredients: the encoders and shards of the model.
        weights: the weights of the views; those not named have 1.

    Raises:
        CheckpointError: the classifiers do not belong to each other, or to the encoders and shards.
    """
    if files.keys() != ingredients.checkpoints.keys():
        encoded = ", ".join(ingredients.checkpoints)
        raise CheckpointError(
            f"there are classifiers of {', '.join(files)}, but encoders of {encoded}", _HINT
        )
    loaded = load_classifiers(files)
    _, first = next(iter(loaded.values()))
    for view, (_, info) in loaded.items():
        if info.task != replace(first.task, view=view, pretraining=ingredients.pretraining):
            raise CheckpointError(
                f"{files[view]} comes from another training run than the other files", _HINT
            )
        trained = clip_settings(info.clip, [view], without={"predicted_blocks"})
        if trained != clip_settings(ingredients.clip, [view], without={"predicted_blocks"}):
            raise CheckpointError(
                f"{files[view]} was fine-tuned on other clips than the model would read",
                "give the section clip of the fine-tuning in --settings",
            )
        check_extraction(files[view], info, ingredients.stored[view])
    weights = view_weights(files, {**dict.fromkeys(files, 1.0), **weights})
    description = Finetuned(
        protocol=first.task.protocol,
        split=first.task.split,
        shares={view: weight / sum(weights.values()) for view, weight in weights.items()},
        geometric=first.geometric,
        whole_height=tuple(
            view for view, (network, _) in loaded.items() if reads_whole_height(network, view)
        ),
    )
    return description, first.classes
