"""A folder with a file of arrays for each input of one computation: for videos, or for their chunks.

A file is called ``OUTLINE-CONTENT-CHECKSUM.npz``, after its :mod:`input <cocon.inference.archive.inputs>`
and its own bytes. So the list of the folder is its only index, and jobs write into it without any lock.
"""

import contextlib
import errno
import io
import os
import re
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path

import numpy as np
import xxhash

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files import atomic_path, fingerprint
from cocon.files.checked import read_npz, reading
from cocon.inference.archive.inputs import Inputs

_NAME = re.compile(r"(?P<outline>[0-9a-f]{16})-(?P<content>[0-9a-f]{16})-(?P<checksum>[0-9a-f]{16})\.npz")
#: Begins the name of a file that serves only the run that has computed it.
_PROVISIONAL = "provisional-"
#: Reasons pass through other processes and shards as text. With these words, they tell of a fault of access.
_FAULTS_OF_ACCESS = (
    "cannot be opened",
    "cannot be read",
    "file is missing",
    "is a directory",  # as which a folder of frames counts while it cannot be listed
    os.strerror(errno.ENOMEM),
)


def may_pass(reason: str) -> bool:
    """Return whether what is wrong with a video may be gone at the next try, though its bytes stay."""
    return any(words in reason for words in _FAULTS_OF_ACCESS)


def is_provisional(name: str) -> bool:
    """Return whether the file of this name serves only the run that has computed it."""
    return name.startswith(_PROVISIONAL)


class Store:
    """The files of one computation.

    Args:
        folder: where they are.
        inputs: identifies the videos.
        by_id: whether a file serves only a video of the same id.
    """

    def __init__(self, folder: Path, inputs: Inputs, *, by_id: bool = False) -> None:
        self.folder = folder
        self._inputs = inputs
        self._by_id = by_id

    def file_names(self) -> list[str]:
        """Return the names of all finished files, of whichever video."""
        names = os.listdir(self.folder) if self.folder.is_dir() else []
        return [name for name in names if name.endswith(".npz") and not name.startswith(".")]

    def find(self, video: Video) -> str | None:
        """Return the name of an intact file that an earlier run has written for the same input, if any."""
        by_content = self._earlier.get(self._outline(video))
        content = self._inputs.content(video) if by_content else None
        if not (by_content and content):
            return None
        return next((match.string for match in by_content.get(content, ()) if self._is_intact(match)), None)

    def write(self, video: Video, arrays: Mapping[str, np.ndarray], *, is_lasting: bool) -> str:
        """Write the arrays of a video atomically, and return the name of their file.

        Later runs find it only if it ``is_lasting``, and the video could be read whole and has not changed.
        """
        memory = io.BytesIO()
        np.savez_compressed(memory, allow_pickle=False, **arrays)
        outline = self._outline(video)
        content = self._inputs.content(video) if is_lasting and self._inputs.are_unchanged(video) else None
        if content:
            name = f"{outline}-{content}-{xxhash.xxh3_64_hexdigest(memory.getbuffer())}.npz"
        else:
            name = f"{_PROVISIONAL}{fingerprint([outline, video.id])}.npz"
        with atomic_path(self.folder / name) as temporary:
            temporary.write_bytes(memory.getbuffer())
        return name

    def read(self, name: str) -> dict[str, np.ndarray]:
        """Read a file. Raises DatasetError if it was damaged or deleted during this run."""
        path = self.folder / name
        again = "the same command computes it again"
        with reading(path, "kept result", DatasetError, missing=again, damaged=again):
            return read_npz(path)

    def _outline(self, video: Video) -> str:
        outline = self._inputs.outline(video)
        return fingerprint([outline, video.id]) if self._by_id else outline

    @cached_property
    def _earlier(self) -> dict[str, dict[str, list[re.Match[str]]]]:
        """The parsed names of the files that were there at the first search, by outline and content."""
        earlier: dict[str, dict[str, list[re.Match[str]]]] = {}
        for match in filter(None, map(_NAME.fullmatch, sorted(self.file_names()))):
            earlier.setdefault(match["outline"], {}).setdefault(match["content"], []).append(match)
        return earlier

    def _is_intact(self, match: re.Match[str]) -> bool:
        with contextlib.suppress(OSError):
            return xxhash.xxh3_64_hexdigest((self.folder / match.string).read_bytes()) == match["checksum"]
        return False
