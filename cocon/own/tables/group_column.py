"""Finds the column that names the groups of a table which has no column "group"."""

import re
from collections.abc import Collection, Iterable

from cocon.own.tables.columns import EMPTY, named
from cocon.text.tables import Table


def _titles(words: str) -> tuple[str, ...]:
    """Return the titles that people make of some words: "mouse" gives ``Mouse ID`` and ``id_mouse``."""
    endings = ("", " id", " name", " number", " no", " nr", " num", " code", " index", " tag")
    return tuple(
        title for word in words.split() for title in (*(word + ending for ending in endings), f"id {word}")
    )


_KINDS = (
    "volunteer speaker player athlete dancer driver worker surgeon student child infant baby mouse mice rat "
    "pup monkey macaque marmoset dog cow calf pig sheep goat horse rabbit bird fish zebrafish larva fly bee"
)
_PERSONS = "subject participant person individual patient animal performer actor signer subjects participants"
#: The words for who is seen, in the titles of columns and in the names of files.
INDIVIDUALS = f"{_PERSONS} subj pid {_KINDS}".split()
#: The titles of a column that says who is seen. Here and below, the first that a table has counts.
_INDIVIDUALS = _titles(" ".join(INDIVIDUALS))
#: Such a column may also say who has labelled a row, so it counts only if each video has one user.
USERS = _titles("user users")
_GROUPS = _titles("group groups grp")
#: The titles of a column that says from what a clip was cut.
_RECORDINGS = (*_titles("recording"), "session id", "session name", "source video", "source file")
#: A column "dog" of these cells says whether a clip shows a dog, and not which one.
_YES_OR_NO = frozenset({"yes", "no", "y", "n", "true", "false", "x", "0", "1"})
_BLANK = frozenset({"", *EMPTY})
_PADDING = re.compile(r"(?<![\d.,])0+(?=\d)|(?<=\d)[.,]0+$")


def without_padding(group: str) -> str:
    """Return a group's name without the zeros that programs add to a number: ``04`` and ``4.0`` are ``4``."""
    return _PADDING.sub("", group)


def column_of_persons(columns: Iterable[str]) -> str:
    """Return the column that says who is seen, such as ``subject``, or "" if there is none."""
    return next(iter(named(columns, _INDIVIDUALS).values()), "")


def column_like_group(free: Collection[str]) -> str:
    """Return a column such as ``groups`` or ``group_id``, or "" if there is none."""
    return next(iter(named(free, _GROUPS).values()), "")


def name_groups(table: Table, but: Collection[str] = ()) -> None:
    """Give an open table of clips the column "group", if another one names two or more of them.

    Individuals come first, since a column ``group_id`` beside them may name a treatment that they share.

    Args:
        table: a table whose column of videos is named.
        but: the columns to which the user has given another meaning.
    """
    if "group" in table.columns:
        return
    free = [column for column in table.free_columns if column not in named(table.columns, but).values()]
    candidates = named(free, _INDIVIDUALS + USERS + _GROUPS + _RECORDINGS)
    rows = table.peek().values() if candidates else ()
    for title, column in candidates.items():
        pairs = {
            (row.get("video"), without_padding(row[column])) for row in rows if row[column] not in _BLANK
        }
        names = {name.lower() for _, name in pairs}
        is_remark = title in _KINDS.split() and names <= _YES_OR_NO
        is_of_observers = title in USERS and len(pairs) > len(dict(pairs))
        if len(names) > 1 and not (is_remark or is_of_observers):
            table.rename(column, "group")
            return
