"""Reads the comments that mark defaults in users' copies of the ``config.yaml`` of 0.3.0 to 0.7.0.

In ``fps: 10  # default since 0.3.0``, the value is not the user's choice, so an older project keeps its own.
"""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cocon.config.compat.releases import number
from cocon.config.reading import read_file
from cocon.errors import ConfigError
from cocon.text.tables import read_text

_MARK = re.compile(r"# default since (\d+(\.\d+)*)")
#: Each row has the last release with the old value, the key, the old value and the new one. The list is
#: final, because later files have no marks.
_CHANGES: tuple[tuple[str, str, Any, Any], ...] = (
    ("0.2.0", "extraction.fps", 0.0, 10.0),
    ("0.2.0", "extraction.rgb.codec", "dct", "jpeg"),
    ("0.2.0", "clip.stride", 3, 1),
    ("0.2.0", "evaluation.ensemble_views", "all", "best"),
    ("0.2.0", "evaluation.retrieval.standardise", False, True),
    ("0.2.0", "evaluation.pretrainings", ["random", "cmc_sync"], ["random", "cmc"]),
    ("0.2.0", "evaluation.finetune_pretrainings", ["random", "cmc_sync"], ["random", "cmc"]),
    ("0.2.0", "pretraining.loss.cooperation", 10.0, 1.0),
    ("0.2.0", "pretraining.augmentation.flow_flip", 0.0, 0.5),
    ("0.2.0", "pretraining.augmentation.mask_flip", 0.0, 0.5),
    ("0.2.0", "pretraining.augmentation.pose_flip", 0.0, 0.5),
    ("0.3.0", "evaluation.pretrainings", ["random", "cmc"], ["random", "cmc_sync"]),
    ("0.3.0", "extraction.brighten", False, True),
    ("0.3.0", "pretraining.loss.earned", 0.0, 20.0),
    ("0.3.0", "pretraining.optimiser", "adam", "muon"),
    ("0.3.0", "pretraining.stage2.steps", 500, 350),
    ("0.4.0", "extraction.as_displayed", False, True),
    ("0.4.0", "extraction.flow.reference_fps", 0.0, 30.0),
    ("0.4.0", "extraction.rgb.short_side", 52, 96),
    ("0.4.0", "extraction.flow.short_side", 52, 96),
    ("0.4.0", "extraction.flow.bound", 4.0, 8.0),
    ("0.4.0", "extraction.mask.short_side", 36, 72),
    ("0.4.0", "clip.framing", "centre", "persons"),
    ("0.4.0", "clip.pooling", "plain", "temporal"),
    ("0.4.0", "network.keypoint_encoder", False, True),
    ("0.4.0", "pretraining.stage2.min_epochs", 0, 8),
    ("0.4.0", "pretraining.decoupled_weight_decay", False, True),
    ("0.4.0", "evaluation.skeleton", False, True),
    ("0.4.0", "evaluation.ensemble_views", "best", "weighted"),
    ("0.4.0", "extraction.fps", 10.0, 5.0),
    ("0.4.0", "clip.blocks", 8, 4),
    ("0.4.0", "pretraining.stage2.steps", 350, 200),
    ("0.5.0", "evaluation.self_training", False, True),
    ("0.5.0", "evaluation.cheapest_views", False, True),
    ("0.5.0", "extraction.skip_unchanged", False, True),
    ("0.5.0", "extraction.scale_early", False, True),
    ("0.5.0", "extraction.published.halve_short", False, True),
    ("0.5.0", "extraction.mask.selfie.movenet.follow", False, True),
    ("0.5.0", "extraction.pose.movenet.follow", False, True),
    ("0.6.0", "evaluation.keep_views", False, True),
)


def marks_in(files: Sequence[Path]) -> dict[str, str]:
    """Return the release in each key's ``# default since`` comment, by dotted key. Aliases are followed."""
    lines: dict[str, str] = {}
    for file in files:
        text_by_line = dict(enumerate(read_text(file, ConfigError).splitlines(), 1))
        _, line_numbers = read_file(file, str(file))
        lines |= {key: text_by_line.get(line, "") for key, line in line_numbers.items()}
    return {key: match[1] for key, line in lines.items() if (match := _MARK.search(line))}


def before_marks(
    release: str, recipe: str, values: Mapping[str, Any], marks: Mapping[str, str]
) -> dict[str, Any]:
    """Return the values that the marked keys of a recipe had in a release, by dotted key.

    Args:
        release: the release that the project was made with.
        recipe: the name of the recipe.
        values: its current values, by dotted key.
        marks: the result of :func:`marks_in`.
    """
    former: dict[str, Any] = {}
    for until, key, before, after in reversed(_CHANGES):  # newest first: a key may have several rows
        # A value behind an older mark is the user's, even if it equals a later default.
        since = marks.get(f"recipes.{recipe}.{key}", "0")
        if number(release) <= number(until) < number(since) and former.get(key, values.get(key)) == after:
            former[key] = before
    return former
