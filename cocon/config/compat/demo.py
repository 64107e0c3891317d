"""Keeps the videos of a demo that was rendered before the data set ``demo`` of ``config.yaml`` changed."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.config import flat, merged
from cocon.config.compat.releases import number, release_of
from cocon.config.reading import read_file
from cocon.config.typed import expanded
from cocon.errors import CoConError

#: By release, the value of each changed key before it and since.
_CHANGES = {
    "0.11.0": {
        "shards": (4, 2),
        "train_subjects": (8, 6),
        "test_subjects": (4, 3),
        "frames": (40, 24),
        "size": (160, 128),
    },
    "0.15.0": {"train_subjects": (6, 8), "test_subjects": (3, 10), "takes": (2, 1)},
}


def with_former_demo(document: dict[str, Any], files: Sequence[Path]) -> dict[str, Any]:
    """Return the settings with the former values of an older demo, except for those that the user has set.

    This comes before the validation, which compares the demo with the data sets that read its shards.

    Args:
        document: the merged settings.
        files: the files that they were read from. Those without the key ``release`` are the user's own.
    """
    changes = _changes_since_results(document)
    if not changes:
        return document
    chosen: set[str] = set()
    for file in files:
        content, _ = read_file(file, str(file))
        if content and "release" not in content:
            chosen.update(flat(content))
    shipped = {key: value for key, value in flat(document).items() if key not in chosen}
    former = {
        key: before
        for key, (before, since) in changes.items()
        if str(shipped.get(f"datasets.demo.{key}")) == str(since)  # values of files are still text
    }
    return merged(document, {"datasets": {"demo": former}}) if former else document


def _changes_since_results(document: dict[str, Any]) -> dict[str, tuple[int, int]]:
    """Return the value of each changed key in the release of the results, and in that of the settings."""
    try:
        results = Path(expanded(str(document.get("results", "results"))))
        of_results = number(release_of(results / "demo"))
        of_settings = number(document.get("release", "0"))
    except (ValueError, CoConError):  # reported later, with its place
        return {}
    changes: dict[str, tuple[int, int]] = {}
    for release, keys in _CHANGES.items():
        if of_results < number(release) <= of_settings:
            for key, (before, since) in keys.items():
                oldest = changes[key][0] if key in changes else before
                changes[key] = (oldest, since)
    return changes
