"""Explains how the files in a user's copy of a public data set differ from the listed ones."""

import re
from collections.abc import Iterable
from pathlib import Path

from cocon.datasets.public.local_copy import name_of
from cocon.files.videos import VIDEO_SUFFIXES
from cocon.text.terminal import printable

_TIMES = re.compile(r"(?<=.{11})_\d+_\d+$")  # after the id of a clip of Kinetics
_PART_OF_ARCHIVE = re.compile(r"(.+\.(?:tar|gz|tgz|zip|rar))\.(?:\d+|part.*|[a-z]{2}(?<!gz)(?<!xz))")


def hint_on_other_names(missing: Iterable[Path], unlisted: Iterable[str]) -> str:
    """Return a hint that names a file of the copy and what the lists expect instead, or "".

    Args:
        missing: the listed videos that were not found.
        unlisted: the names of the copy's files that no list has.
    """
    expected = {_identity(path.name): path.name for path in missing}
    names = sorted(unlisted)
    for name in names:
        if name.lower().endswith(VIDEO_SUFFIXES) and (listed := expected.get(_identity(name))):
            return (
                f"your copy has {printable(name)} where the lists have {listed}; if the clips are the same, "
                "give the files the listed names, with the suffix that they have"
            )
    for part in filter(None, map(_PART_OF_ARCHIVE.fullmatch, names)):
        return printable(f"{part[0]} is a part of an archive; join the parts into {part[1]} first")
    return ""


def _identity(name: str) -> str:
    """Return what stays of a name if its container, times, case or punctuation are changed."""
    return re.sub(r"[\W_]", "", _TIMES.sub("", name_of(name)))
