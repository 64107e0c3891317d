"""Packs many paths into a few brace patterns, since a shell's command line is limited (128 kB on Linux).

``results/{a,b}/{x,y}.json`` are four files, as in a shell. Names hold no braces and no commas.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from itertools import product


def one_of(names: Iterable[str]) -> str:
    """Return the brace pattern that stands for each of the names, such as ``{a,b}``."""
    return "{" + ",".join(names) + "}"


def packed(paths: Iterable[str]) -> list[str]:
    """Return a few brace patterns that expand to just these paths, though perhaps in another order."""
    patterns = [tuple(path.split("/")) for path in paths]
    for position in reversed(range(max(map(len, patterns), default=0))):
        # Patterns that differ only in the name at this position become one.
        names_by_context: dict[tuple[tuple[str, ...], tuple[str, ...], int], list[str]] = defaultdict(list)
        for parts in patterns:
            context = (parts[:position], parts[position + 1 :], len(parts))
            names_by_context[context] += parts[position : position + 1]
        patterns = []
        for (before, after, _), names in names_by_context.items():
            middle = [one_of(names)] if len(names) > 1 else names
            patterns.append((*before, *middle, *after))
    return ["/".join(parts) for parts in patterns]


def expanded(patterns: Iterable[str]) -> list[str]:
    """Expand brace patterns into paths. A pattern without braces is returned unchanged."""
    paths = []
    for pattern in patterns:
        parts = re.split(r"\{([^{}]*)\}", pattern)
        # The parts at odd positions were inside braces.
        choices = [part.split(",") if number % 2 else [part] for number, part in enumerate(parts)]
        paths += ["".join(chosen) for chosen in product(*choices)]
    return paths
