"""Applies a user's choice of rows, columns or panels, such as ``retrieval/rgb/R@5`` or ``cocon:Ours``.

A choice is some words, and perhaps a title after a colon. It stands for all that has each of these words.
"""

import re
from collections.abc import Mapping, Sequence, Set
from typing import TypeVar

from cocon.errors import ConfigError
from cocon.text.brace_paths import expanded

T = TypeVar("T")


def words_of(choice: str) -> set[str]:
    """Return the words of a choice, without its title."""
    return set(re.findall(r"[^/\s]+", choice.partition(":")[0]))


def chosen(choices: Sequence[str], words: Mapping[T, Set[str]], what: str) -> dict[T, str]:
    """Return what some choices stand for, in their order, each with its new title or "".

    Args:
        choices: they may have braces, as in ``R@{1,5}``.
        words: all that can be chosen, each with its words.
        what: such as "row", for the message.

    Raises:
        ConfigError: a choice stands for nothing, or gives several things one title.
    """
    titles: dict[T, str] = {}
    for choice in expanded(choices):
        title = choice.partition(":")[2].strip()
        matches = [item for item, its_words in words.items() if words_of(choice) <= its_words]
        known = ", ".join(sorted(set().union(*words.values())))
        if not matches:
            raise ConfigError(f"there is no {what} '{choice}'", f"join some of these words by /: {known}")
        if title and len(matches) > 1:
            common = set.intersection(*(set(words[item]) for item in matches))
            telling = ", ".join(sorted(set().union(*(words[item] for item in matches)) - common))
            raise ConfigError(
                f"'{choice}' gives {len(matches)} {what}s one title",
                f"add some of these words by /: {telling}",
            )
        for item in matches:
            titles.setdefault(item, title)
    return titles
