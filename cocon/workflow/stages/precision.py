"""Notices a finished training that ``amp: off`` has not applied to.

Records count ``off`` as ``auto``, so that a CPU repeats nothing for it. Only the result knows its precision.
"""

import json
from contextlib import suppress
from pathlib import Path

from cocon.config.schema import Training
from cocon.migrations.precision import says_bf16
from cocon.training.provenance import IN_BF16


def other_precision(settings: Training, log: Path, network: Path) -> str:
    """Return why a training with this ``log.jsonl`` and this result must be repeated in float32, or ""."""
    if settings.amp != "off":
        return ""
    with suppress(OSError, ValueError):
        rows = map(json.loads, log.read_text(encoding="utf-8").splitlines())
        if any(IN_BF16 in row for row in rows) or says_bf16(network):
            return "amp bf16 → off"
    return ""
