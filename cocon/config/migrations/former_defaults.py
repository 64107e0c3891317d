"""The defaults that have changed, for the projects of releases that did not store theirs.

Records cannot stand in for these tables, since they do not tell a default from a value of the user's.
"""

from collections.abc import Mapping
from typing import Any

from cocon.config import flat, nested
from cocon.migrations.networks import WITHOUT_GLOBAL_BATCH
from cocon.migrations.releases import number

#: Settings by dotted key.
Values = dict[str, Any]

#: The key of MMPose's network, whose former default has learned a part of HMDB51.
POSE_NETWORK = "extraction.pose.mmpose.model"
#: The defaults of the schema, by the last release that had them.
_OF_SCHEMA: dict[str, Values] = {
    "0.19.0": {POSE_NETWORK: "rtmpose-m"},
    "0.12.0": {"evaluation.finetune.as_authors": False, "evaluation.finetune.milestones": [0.5, 0.7, 0.9]},
    "0.9.0": WITHOUT_GLOBAL_BATCH,
    "0.2.0": {"extraction.mask.selfie.movenet.score": 0.2, "extraction.pose.movenet.score": 0.2},
    "0.1.0": {
        "extraction.rgb.codec": "dct",
        "extraction.mask.backend": "blazepose",
        "extraction.pose.backend": "blazepose",
    },
}


def _unset(*keys: str) -> Values:
    return dict.fromkeys(keys)


_FLIPS = [f"pretraining.augmentation.{view}_flip" for view in ("flow", "mask", "pose")]
_FOLLOW = ["extraction.mask.selfie.movenet.follow", "extraction.pose.movenet.follow"]
_PAPER = "r18_128 r18_128_kinetics r34_224 r34_224_kinetics"
#: The last release, the recipes, and the values that these had up to then; None if a key was not set.
_OF_RECIPES: list[tuple[str, str, Values]] = [
    ("0.21.0", "improved large", _unset("network", "pretraining.augmentation.steady_colours")),
    ("0.21.0", "improved large", {"clip.pooling": "temporal"}),
    ("0.21.0", "improved", _unset("clip.blocks", "evaluation.ensemble_views", "evaluation.retrieval")),
    ("0.21.0", "improved", {"evaluation.protocols": ["linear", "retrieval", "finetune_probe"]}),
    ("0.20.0", _PAPER, _unset("extraction.pose.mmpose.padding")),
    ("0.19.0", "improved large", _unset("clip.framing", "clip.pooling")),
    ("0.19.0", "improved large", _unset("pretraining.stage1.learning_rate")),
    ("0.18.0", "large", _unset("pretraining.stage2.learning_rate", "pretraining.loss.earned", *_FLIPS)),
    ("0.18.0", "large", _unset("pretraining.optimiser", "pretraining.decoupled_weight_decay")),
    ("0.18.0", "large", _unset("evaluation.learn_direction")),
    ("0.18.0", "large", {"evaluation.pretrainings": ["random", "cmc"]}),
    ("0.18.0", "large", {"evaluation.finetune_pretrainings": ["random", "cmc"]}),
    ("0.18.0", "miniature miniature_every_frame", {"evaluation.finetune.epochs": 10}),
    ("0.18.0", "miniature miniature_every_frame", _unset("evaluation.finetune.dropout")),
    ("0.18.0", "miniature miniature_every_frame", _unset("evaluation.pretrainings")),
    ("0.16.0", "small observed recordings recordings_cropped large", _unset("extraction.cut_borders")),
    ("0.13.0", "small observed demo", _unset("evaluation.learn_direction")),
    ("0.12.0", _PAPER, _unset("extraction.flow.bound", "extraction.mask", "extraction.pose")),
    ("0.12.0", _PAPER, _unset("evaluation.finetune.batch_size")),
    ("0.12.0", "r34_224 r34_224_kinetics", {"evaluation.finetune.milestones": [0.3, 0.6, 0.9]}),
    ("0.11.0", "small demo", _unset("evaluation.finetune_probe")),
    ("0.10.0", "demo", {"extraction.flow.compute_short_side": 120, "clip.frames_per_block": 3}),
    ("0.10.0", "demo", {"extraction.mask.selfie.movenet.frame_long_side": 192}),
    ("0.10.0", "demo", {"extraction.pose.movenet.frame_long_side": 192, **_unset(*_FOLLOW)}),
    ("0.9.0", "recordings signals", _unset("pretraining.loss.recordings_per_batch")),
    ("0.9.0", "recordings signals", _unset("pretraining.loss.measures")),
    ("0.9.0", "signals", _unset("pretraining.augmentation.dropped_measures")),
    ("0.8.0", "recordings recordings_cropped", {"evaluation.self_training": True}),
    ("0.8.0", "recordings", _unset("extraction.mask.motion")),
    ("0.7.0", "recordings recordings_cropped", _unset("extraction.fill_gaps")),
    ("0.7.0", "recordings", _unset("evaluation.motion")),
    ("0.5.0", "small", _unset("extraction.skip_unchanged", "extraction.scale_early", "extraction.published")),
    ("0.5.0", "small", dict.fromkeys(_FOLLOW, False)),
    ("0.5.0", "small large demo", _unset("evaluation.self_training", "evaluation.cheapest_views")),
    ("0.4.0", "small large demo", _unset("extraction.as_displayed", "extraction.flow.reference_fps")),
    ("0.4.0", "small large demo", {"evaluation.ensemble_views": "best", "evaluation.skeleton": None}),
    ("0.4.0", "small demo", {"extraction.rgb.short_side": 52, "extraction.mask.short_side": 36}),
    ("0.4.0", "small demo", {"extraction.flow.short_side": 52, "extraction.flow.bound": 4}),
    ("0.4.0", "small demo", _unset("clip.framing", "clip.pooling", "network.keypoint_encoder")),
    ("0.4.0", "small demo", _unset("pretraining.stage2.min_epochs", "pretraining.decoupled_weight_decay")),
    ("0.4.0", "demo", {"extraction.fps": 10, "clip.blocks": 8, "pretraining.stage2.steps": 350}),
    ("0.3.0", "small", _unset("extraction.brighten")),
    ("0.3.0", "small demo", {"pretraining.stage2.steps": 500, "evaluation.pretrainings": ["random", "cmc"]}),
    ("0.3.0", "small demo", _unset("pretraining.loss.earned", "pretraining.optimiser")),
    ("0.2.0", "small demo", {"extraction.fps": None, "extraction.rgb.codec": "dct", "clip.stride": 3}),
    ("0.2.0", "small demo", _unset(*_FLIPS, "evaluation.retrieval.standardise")),
    ("0.2.0", "small large demo", _unset("pretraining.loss.cooperation", "evaluation.ensemble_views")),
    ("0.2.0", "small large demo", {"evaluation.pretrainings": ["random", "cmc_sync"]}),
    ("0.2.0", "large", {"evaluation.finetune_pretrainings": ["random", "cmc_sync"]}),
]


def schema_of(release: str) -> Values:
    """Return the defaults of a release's schema that have changed since."""
    values: Values = {}
    for last_release, former in _OF_SCHEMA.items():
        if number(release) <= number(last_release):
            values |= former
    return values


def recipe_of(release: str, name: str, later: Mapping[str, Any]) -> dict[str, Any]:
    """Return one of our recipes as a release had it, given the keys that it has in a later one."""
    values = flat(later)
    for last_release, names, former in _OF_RECIPES:
        if number(release) > number(last_release) or name not in names.split():
            continue
        for key, value in former.items():
            values = {other: kept for other, kept in values.items() if not f"{other}.".startswith(f"{key}.")}
            if value is not None:
                values[key] = value
    return nested(values)
