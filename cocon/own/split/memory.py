"""Keeps what has been found out about the videos of a folder, so that a second listing reads none of them.

The file lies in the cache, since a dry run writes no results. Without it, the same is found out again.
"""

import json
import os
import zipfile
from contextlib import suppress
from functools import cached_property, lru_cache
from pathlib import Path

import numpy as np

from cocon.errors import CoConError
from cocon.files import atomic_path, fingerprint
from cocon.files.assets import cache_folder
from cocon.own.split.looks import Look
from cocon.video.reading import Reading

#: It is part of the file's name, and is raised with every change of what is found.
_VERSION = 1
_UNREADABLE = (OSError, ValueError, KeyError, EOFError, zipfile.BadZipFile)


class Memory:
    """The findings on one folder. A content is named by its fingerprint and its size.

    Attributes:
        contents: the size, the time and the content of each file, by its absolute path.
        shows_something: whether each content that has been decoded has a look.
        copies: for each content that has been compared, those of which it is a copy.
        scenes: a fingerprint of the contents that were last compared by their colours, and their close pairs.
        has_news: whether anything has been added since it was saved.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        findings = {}
        with suppress(*_UNREADABLE), np.load(path) as arrays:
            findings = json.loads(arrays["findings"].tobytes())
        self.contents: dict[str, tuple[int, int, str]] = findings.get("contents", {})
        self.shows_something: dict[str, bool] = findings.get("shows_something", {})
        self.copies: dict[str, list[str]] = findings.get("copies", {})
        self.scenes: tuple[str, list[tuple[int, int]]] = findings.get("scenes", ("", []))
        self.has_news = False

    @cached_property
    def looks(self) -> dict[str, Look]:
        """The look of each content. Most listings need none, so they are loaded on first use."""
        with suppress(*_UNREADABLE), np.load(self._path) as arrays:
            rows = zip(arrays["seconds"].tolist(), *(arrays[name] for name in Look._fields[1:]), strict=True)
            return {name: Look(*row) for name, row in zip(arrays["names"].tolist(), rows, strict=True)}
        return {}

    def save(self) -> None:
        """Write the file, unless the cache is read-only."""
        self.has_news = False
        if not self.looks:
            return
        names = ("contents", "shows_something", "copies", "scenes")
        findings = json.dumps({name: getattr(self, name) for name in names})
        columns = zip(*self.looks.values(), strict=True)
        arrays = {name: np.array(column) for name, column in zip(Look._fields, columns, strict=True)}
        arrays["names"] = np.array(list(self.looks))
        arrays["findings"] = np.frombuffer(findings.encode(), np.uint8)
        with (
            suppress(CoConError, OSError),
            atomic_path(self._path) as temporary,
            temporary.open("wb") as file,
        ):
            np.savez(file, allow_pickle=False, **arrays)


def memory_of(folder: Path, reading: Reading) -> Memory:
    """Return the findings on a folder, whose folders of frames are read in this way."""
    key = fingerprint([_VERSION, os.path.abspath(folder), reading.parameters()])
    return _opened(cache_folder() / "contents" / f"{key}.npz")


@lru_cache(maxsize=4)  # a run lists its videos several times
def _opened(path: Path) -> Memory:
    return Memory(path)
