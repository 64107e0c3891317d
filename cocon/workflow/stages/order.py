"""The order in which a run finishes its results, so that those that matter most can be read first."""

from collections.abc import Mapping
from enum import IntEnum

from cocon.config.schema import Config
from cocon.registry.pretrainings import RANDOM
from cocon.registry.protocols import FRAMES, PROTOCOLS


class Turn(IntEnum):
    """The results of a run, the first first."""

    FROZEN = 0
    FINETUNED = 1  # the pretrained encoders, on the first split
    REPEATED = 2  # further splits and seeds that need a training
    UNTRAINED = 3  # the fine-tuning of random weights


def turn_of(config: Config, wildcards: Mapping[str, str]) -> Turn | None:
    """Return the turn of a job of a protocol. Any other job has none of its own."""
    if not {"dataset", "pretraining", "protocol", "split"} <= wildcards.keys():
        return None
    dataset = wildcards["dataset"]
    kind = config.recipe_of(dataset).evaluation.kind(wildcards["protocol"])
    is_repeated = bool(wildcards.get("run"))
    if PROTOCOLS[kind].reads != FRAMES:
        return Turn.REPEATED if is_repeated else Turn.FROZEN
    if wildcards["pretraining"] == RANDOM:
        return Turn.UNTRAINED
    is_first_split = wildcards["split"] == config.datasets[dataset].first_split
    return Turn.FINETUNED if is_first_split and not is_repeated else Turn.REPEATED
