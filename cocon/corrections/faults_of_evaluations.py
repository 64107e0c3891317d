"""The corrections of classifiers, fine-tunings, summaries and exports."""

import re
from collections import Counter
from typing import NamedTuple

from cocon.config.keys_read import mirror_settings
from cocon.config.schema import Finetune, Recipe
from cocon.corrections.correction import Correction, StoredResult
from cocon.datasets.label_counts import are_unequal
from cocon.datasets.manifest import TEST, TRAIN, VALIDATION
from cocon.evaluation.training_notes import stored_metadata
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import ENSEMBLES, view_named

#: The metrics or the fine-tuned classifier of one row of a summary.
_ROW = re.compile(
    r"(.+/)?evaluation/[^/]+/(?P<view>[^/]+)/(?P<protocol>[^/]+)_split(?P<split>[^/]+)\.(json|safetensors)"
)
#: From this version of their stages (0.16.0), ensembles, audits and models calibrate each label's score.
_CALIBRATED = 4
#: From this version of its stage (0.14.0), the intervals of an ablation respect groups.
_ABLATION_WITH_GROUPS = 2
#: From this version of its stage (0.19.0), the test of a fine-tuning is a job of its own.
_TESTED_APART = 2


class _FineTuning(NamedTuple):
    """What a fine-tuned classifier, or its metrics, are of.

    The settings are today's. A result that was made with others is out of date anyway.
    """

    recipe: Recipe
    settings: Finetune
    view: str
    split: str

    @property
    def was_mirrored(self) -> bool:
        """Whether its training mirrored clips, in the releases that ignored flips that are turned off."""
        if self.settings.head == "probe":
            return bool(mirror_settings(self.recipe, [self.view]).get("mirror", True))
        as_authors = self.settings.head == "context" and self.settings.as_authors
        return not (as_authors and view_named(self.view).sparse)


def _fine_tuning_of(result: StoredResult) -> _FineTuning | None:
    """Return the fine-tuning of a single view that a result belongs to, if there is one."""
    row = _ROW.fullmatch(result.name)
    if not row or row["view"] in ENSEMBLES:
        return None
    recipe = result.config.recipe_of(result.dataset)
    protocol = row["protocol"]
    if protocol not in PROTOCOLS and protocol not in recipe.evaluation.own:
        return None
    settings = recipe.evaluation.section(protocol)
    return (
        _FineTuning(recipe, settings, row["view"], row["split"]) if isinstance(settings, Finetune) else None
    )


def _version(result: StoredResult) -> int:
    """Return the version of a result's stage. Releases without records had the first."""
    return int(result.made_with.get("version", 1))


def _is_uncalibrated_or_pruned(result: StoredResult) -> bool:
    """Return whether the record of an ensemble, an audit or a model is not of today's weighted classifier."""
    return (
        _version(result) < _CALIBRATED
        or result.made_with.get("evaluation.legacy_classifier") is True
        or result.made_with.get("evaluation.keep_views") is False
    )


def _has_former_classifier(result: StoredResult) -> bool:
    """Return whether an ensemble or a model has a weighted classifier of one label that is not today's."""
    made_with = result.made_with
    if made_with.get("evaluation.ensemble_views") != "weighted" or made_with.get("evaluation.multi_label"):
        return False
    if result.name == "model":
        has_classifier = (result.path / "classifier.npz").exists()
    else:
        has_classifier = made_with.get("kind") == "linear"
    return has_classifier and _is_uncalibrated_or_pruned(result)


def _is_unbalanced_fine_tuning(result: StoredResult) -> bool:
    """Return whether a fine-tuning from the probe has not balanced a user's classes of unequal size."""
    tuning = _fine_tuning_of(result)
    if not (tuning and tuning.settings.head == "probe" and result.section.own):
        return False
    if not result.made_with.get("evaluation.legacy_classifier", result.began_before("0.15.0")):
        return False
    labels = (
        video.label for video in result.listed_videos().values() if video.splits.get(tuning.split) == TRAIN
    )
    return are_unequal(Counter(filter(None, labels)).values())


def _is_former_audit(result: StoredResult) -> bool:
    return result.name == "audit.json" and _is_uncalibrated_or_pruned(result)


def _has_narrow_intervals(result: StoredResult) -> bool:
    """Return whether a table has counted test videos of one group as independent."""
    if result.name in ("summary.json", "paper.json"):
        # The rows tell, since a later release may have written the record. Timelines always had groups.
        rows = result.document().get("rows", [])
        ignores_groups = any("groups" not in row and row.get("protocol") != "segmentation" for row in rows)
        ignores_groups = ignores_groups and result.began_before("0.14.0")
    else:
        is_ablation = re.fullmatch(r"ablation_[^/]+\.json", result.name) is not None
        ignores_groups = is_ablation and _version(result) < _ABLATION_WITH_GROUPS
    if not ignores_groups:
        return False
    tested = [
        video for video in result.listed_videos().values() if {TEST, VALIDATION} & {*video.splits.values()}
    ]
    sizes = Counter(video.group for video in tested if video.group)
    return max(sizes.values(), default=0) > 1


def _is_mirrored_against_settings(result: StoredResult) -> bool:
    """Return whether a fine-tuning has mirrored clips although their flips are turned off."""
    tuning = _fine_tuning_of(result)
    if not tuning or tuning.recipe.pretraining.augmentation.allows_flips(tuning.view):
        return False
    if not tuning.was_mirrored:
        return False
    if result.path.suffix == ".json":
        return _version(result) < _TESTED_APART
    metadata = stored_metadata(result.path)  # no record says whether it was trained on mirror images
    return bool(metadata and metadata.get("mirror", True))


def _is_tested_on_unseen_mirror_images(result: StoredResult) -> bool:
    """Return whether five of ten crops were mirrored for a classifier whose training mirrored nothing."""
    tuning = _fine_tuning_of(result)
    if not tuning or result.path.suffix != ".json" or _version(result) >= _TESTED_APART:
        return False
    return tuning.settings.test_crops == 10 and not tuning.was_mirrored


def _exports_other_encoders(result: StoredResult) -> bool:
    """Return whether an export has encoders of its own data set, in spite of ``pretrain_on``."""
    if not result.name.startswith("export/") or result.config.trained_on(result.dataset) == result.dataset:
        return False
    return result.document("config.json").get("dataset") == result.dataset


CORRECTIONS: tuple[Correction, ...] = (
    Correction(
        "former_classifier",
        "its classifier neglected rare classes or dropped views; choose your threshold again",
        _has_former_classifier,
    ),
    Correction(
        "unbalanced_fine_tuning", "its fine-tuning neglected rare classes", _is_unbalanced_fine_tuning
    ),
    Correction("former_audit", "its checks of labels and scenes have been corrected", _is_former_audit),
    Correction(
        "narrow_intervals", "its intervals ignored the groups of the test videos", _has_narrow_intervals
    ),
    Correction(
        "mirrored_against_settings",
        "it was mirrored although flips are turned off",
        _is_mirrored_against_settings,
    ),
    Correction(
        "tested_on_unseen_mirror_images",
        "its ten crops were mirrored although its training was not",
        _is_tested_on_unseen_mirror_images,
    ),
    Correction(
        "exports_other_encoders", "it does not have the encoders of pretrain_on", _exports_other_encoders
    ),
)
