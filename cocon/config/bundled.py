"""The recipes that come with CoCon. They are defaults, unlike the values in any other file."""

from functools import cache
from pathlib import Path
from typing import Any

from cocon.config import PROGRAM, merged
from cocon.config.under_snakemake import as_snakemake_reads

_FILES = tuple(PROGRAM / "config" / f"{name}.yaml" for name in ("recipes", "paper", "improved", "miniature"))


def is_bundled(path: Path) -> bool:
    """Return whether a file of settings is one of those that define our recipes."""
    return path.resolve() in map(Path.resolve, _FILES)


@cache
def bundled_recipes() -> dict[str, dict[str, Any]]:
    """Return the keys that each of our recipes sets, by its name. The result must not be changed."""
    return merged(*(as_snakemake_reads(file)["recipes"] for file in _FILES))
