"""Packs many paths into a few brace patterns, since a shell's command line is limited (128 kB on Linux).

``results/{a,b}/{x,y}.json`` are four files, as in a shell. Names hold no braces and no commas.
"""

import re
from collections.abc import Iterable
from itertools import product


def one_of(names: Iterable[str]) -> str:
    """Return the brace pattern that stands for each of the names, such as ``{a,b}``."""
    return "{" + ",".join(names) + "}"


def expanded(patterns: Iterable[str]) -> list[str]:
    """Expand brace patterns into paths. A pattern without braces is returned unchanged."""
    paths = []
    for pattern in patterns:
        parts = re.split(r"\{([^{}]*)\}", pattern)
        # The parts at odd positions were inside braces.
        choices = [part.split(",") if number % 2 else [part] for number, part in enumerate(parts)]
        paths += ["".join(chosen) for chosen in product(*choices)]
    return paths
