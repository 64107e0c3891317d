"""Keeps the videos of a demo that was rendered before the data set ``demo`` of ``config.yaml`` shrank."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.config import flat, merged
from cocon.config.compat.releases import number, release_of
from cocon.config.reading import read_file
from cocon.config.typed import expanded
from cocon.errors import CoConError

_SMALLER_SINCE = "0.11.0"
#: The value of each changed key before that release, and since.
_CHANGES = {
    "shards": (4, 2),
    "train_subjects": (8, 6),
    "test_subjects": (4, 3),
    "frames": (40, 24),
    "size": (160, 128),
}


def with_former_demo(document: dict[str, Any], files: Sequence[Path]) -> dict[str, Any]:
    """Return the settings with the former values of an older demo, except for those that the user has set.

    This comes before the validation, which compares the demo with the data sets that read its shards.

    Args:
        document: the merged settings.
        files: the files that they were read from. Those without the key ``release`` are the user's own.
    """
    if not _demo_is_older(document):
        return document
    chosen: set[str] = set()
    for file in files:
        content, _ = read_file(file, str(file))
        if content and "release" not in content:
            chosen.update(flat(content))
    shipped = {key: value for key, value in flat(document).items() if key not in chosen}
    former = {
        key: before
        for key, (before, since) in _CHANGES.items()
        if str(shipped.get(f"datasets.demo.{key}")) == str(since)  # values of files are still text
    }
    return merged(document, {"datasets": {"demo": former}}) if former else document


def _demo_is_older(document: dict[str, Any]) -> bool:
    """Return whether the settings have the smaller demo, and the results the larger one."""
    try:
        results = Path(expanded(str(document.get("results", "results"))))
        of_results = number(release_of(results / "demo"))
        of_settings = number(document.get("release", "0"))
    except (ValueError, CoConError):  # reported later, with its place
        return False
    return of_results < number(_SMALLER_SINCE) <= of_settings
