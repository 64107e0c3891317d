"""Compares words as people read them, whatever their capitals, Unicode form or encoding."""

import re
import unicodedata
from collections.abc import Iterable
from decimal import Decimal
from functools import lru_cache

_BYTE = re.compile("[\udc80-\udcff]")
#: with an exponent as spreadsheets write it: 1E+00
_NUMBER = re.compile(r"(?:(?<![^\W_])-)?[0-9]+(?:\.[0-9]+)?(?:e[+-][0-9]{1,2}(?![0-9]))?")
#: to be left out beside letters: format characters and those that choose a glyph, lines, dots, apostrophes
_UNSEEN, _PUNCTUATION = re.compile(r"[\ufe00-\ufe0f]"), re.compile(r"[\s._'\u2018\u2019\u02bc`\u00b4-]+")


def from_latin_1(text: str) -> str:
    """The same text with letters of Latin-1 in place of bytes that are no UTF-8."""
    return text if text.isascii() else _BYTE.sub(lambda byte: chr(ord(byte[0]) - 0xDC00), text)


@lru_cache(maxsize=1024)  # the usual names of columns are compared with every table
def look_alike(word: str) -> str:
    """What all spellings of one word have in common: "High jump", "high_jump"; "take 1", "Take-01.0".

    Capitals, Unicode forms, format characters, blanks and ``_ - . '`` make no difference, and numbers count
    by their value. A sign before a number does: "-1" and "1" are two words.
    """
    if word.isascii() and word.isalpha():
        return word.lower()
    plain = unicodedata.normalize("NFKC", word).casefold()
    plain = "".join("-" if unicodedata.category(c) == "Pd" or c == "\u2212" else c for c in plain)
    plain = "".join(c for c in _UNSEEN.sub("", plain) if unicodedata.category(c) != "Cf")
    parts, end = [], 0
    for number in _NUMBER.finditer(plain):
        parts += [_PUNCTUATION.sub("", plain[end : number.start()]), _by_value(number[0])]
        end = number.end()
    parts.append(_PUNCTUATION.sub("", plain[end:]))
    return " ".join(filter(None, parts)) or plain


def _by_value(number: str) -> str:
    if "e" in number:
        number = format(Decimal(number), "f")
    whole, _, fraction = number.lstrip("-").partition(".")
    whole, fraction = whole.lstrip("0") or "0", fraction.rstrip("0")
    value = f"{whole}.{fraction}" if fraction else whole
    return value if value == "0" or number[0] != "-" else f"-{value}"


def listed(names: Iterable[str], most: int = 8, *, quoted: bool = True) -> str:
    """``'a', 'b' and 3 more``."""
    every = [f"'{name}'" if quoted else name for name in names]
    return ", ".join(every[:most]) + f" and {len(every) - most:,} more" * (len(every) > most)


def counted(number: int, noun: str) -> str:
    """``1 event``, ``1,200 events``."""
    return f"{number:,} {noun}{'s' * (number != 1)}"
