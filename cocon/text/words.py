"""Compares words as people read them, and lists and counts things for messages."""

import re
import unicodedata
from collections.abc import Iterable
from decimal import Decimal
from functools import lru_cache

#: Matches a number, also with an exponent as spreadsheets write it: 1E+00.
_NUMBER = re.compile(r"(?:(?<![^\W_])-)?[0-9]+(?:\.[0-9]+)?(?:e[+-][0-9]{1,2}(?![0-9]))?")
#: These characters are ignored when words are compared.
_VARIATION_SELECTOR = re.compile(r"[\ufe00-\ufe0f]")
_PUNCTUATION = re.compile(r"[\s._'\u2018\u2019\u02bc`\u00b4-]+")


@lru_cache(maxsize=1024)  # the usual names of columns are compared with every table
def look_alike(word: str) -> str:
    """Return a key that is equal for all spellings of a word, such as "High jump" and "high_jump".

    Capitals, Unicode forms, format characters, blanks and ``_ - . '`` make no difference, and numbers count
    by their value. A sign before a number does: "-1" and "1" are two words.
    """
    if word.isascii() and word.isalpha():
        return word.lower()
    text = unicodedata.normalize("NFKC", word).casefold()
    # Unify all dashes (category Pd) and the minus sign, then drop invisible format characters (Cf).
    text = "".join("-" if unicodedata.category(char) == "Pd" or char == "\u2212" else char for char in text)
    text = "".join(char for char in _VARIATION_SELECTOR.sub("", text) if unicodedata.category(char) != "Cf")
    parts = []
    end = 0
    for number in _NUMBER.finditer(text):
        parts += [_PUNCTUATION.sub("", text[end : number.start()]), _canonical_number(number[0])]
        end = number.end()
    parts.append(_PUNCTUATION.sub("", text[end:]))
    return " ".join(filter(None, parts)) or text


def _canonical_number(number: str) -> str:
    """Write a number without an exponent and without leading or trailing zeros."""
    if "e" in number:
        number = format(Decimal(number), "f")
    whole, _, fraction = number.lstrip("-").partition(".")
    whole = whole.lstrip("0") or "0"
    fraction = fraction.rstrip("0")
    value = f"{whole}.{fraction}" if fraction else whole
    return value if value == "0" or number[0] != "-" else f"-{value}"


def listed(names: Iterable[str], most: int = 8, *, quoted: bool = True) -> str:
    """Join up to ``most`` names for a message, as in ``'a', 'b' and 3 more``."""
    items = [f"'{name}'" if quoted else name for name in names]
    text = ", ".join(items[:most])
    if len(items) > most:
        text += f" and {len(items) - most:,} more"
    return text


def counted(number: int, noun: str) -> str:
    """Return a number with its noun in the singular or plural: ``1 event``, ``1,200 events``."""
    ending = "" if number == 1 else "s"
    return f"{number:,} {noun}{ending}"


def per_cent(share: float | None, absent: str = "") -> str:
    """Format a share from 0 to 1 as per cent without the sign, ``68.8``, and None as ``absent``."""
    return absent if share is None else f"{100 * share:.1f}"


def joined_clauses(*clauses: str) -> str:
    """Join the clauses that are not empty with semicolons."""
    return "; ".join(filter(None, clauses))


def clauses_of(text: str) -> list[str]:
    """Return the clauses that :func:`joined_clauses` has joined."""
    return list(filter(None, text.split("; ")))


def natural_key(name: str) -> tuple[list[tuple[int, str]], str]:
    """Return a sort key that puts clip10 after clip9."""
    parts = [part for part in re.split(r"(\d+)", name) if part]
    key = [(int(part), "") if part.isdecimal() else (0, part) for part in parts]
    return key, name
