"""The files that the last run has used, and what for."""

import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, Self

from pydantic import TypeAdapter

from cocon.datasets.identity import digest_of
from cocon.datasets.known.recognition import SeenFile, look_at, recognise
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video
from cocon.shards.ranges import range_of


class Use(NamedTuple):
    """What the rows of a table say about one file.

    Attributes:
        labels: its classes, sorted.
        roles: its roles in any row and any split, sorted.
        group: that of its first row.
        times: a fingerprint of the times of its rows, with their labels; "" if they have none.
        grouped_by: see :class:`~cocon.datasets.manifest.Video`; None if no run has noted that.
    """

    labels: tuple[str, ...]
    roles: tuple[str, ...]
    group: str
    times: str
    grouped_by: tuple[str, ...] | None = None

    @classmethod
    def of(cls, rows: Sequence[Video]) -> Self:
        """Sum up the rows of one file."""
        labels = {row.label for row in rows} - {""}
        roles = {role for row in rows for role in row.splits.values()}
        # The rows of recordings have no role yet if they are divided into folds.
        roles = {role if role in (TEST, VALIDATION, UNUSED) else TRAIN for role in roles}
        timed = sorted(f"{row.span} {row.label}" for row in rows if row.span)
        times = digest_of(timed) if timed else ""
        return cls(tuple(sorted(labels)), tuple(sorted(roles)), rows[0].group, times, rows[0].grouped_by)

    @property
    def role(self) -> str:
        """The role that sums up the others: a file is trained on if any part of it is."""
        return next((role for role in (TRAIN, TEST, VALIDATION) if role in self.roles), UNUSED)


@dataclass(frozen=True)
class KnownFile:
    """A clip or a recording as a run has used it.

    Attributes:
        file: its file.
        id: its id, without a range.
        first_id: the id that it had when it came.
        use: what its rows said.
        partners: its file in each observed view, by the name of the view.
        family: the first file of which it is a copy; "" if it has no copies, None if no run has noted that.
    """

    file: SeenFile
    id: str
    first_id: str
    use: Use
    partners: Mapping[str, SeenFile] = field(default_factory=dict)
    family: str | None = None


@dataclass(frozen=True)
class KnownFiles:
    """All files that a data set has had.

    Attributes:
        last: those of the last run.
        gone: those that had left before it.
        folder: the folder of the videos, as the settings named it; "" if the results tell the files.
        inherited: the :func:`training_digest` of files that the results have told, for as long as it holds.
        missing: what the table said about files that did not exist, by their paths.
        set_aside: the ids that :mod:`wait for the test <cocon.own.known.set_aside>`.
    """

    last: tuple[KnownFile, ...] = ()
    gone: tuple[KnownFile, ...] = ()
    folder: str = ""
    inherited: str = ""
    missing: Mapping[str, Use] = field(default_factory=dict)
    set_aside: tuple[str, ...] = ()

    @staticmethod
    def from_json(stored: Mapping[str, Any]) -> "KnownFiles":
        """Return the files that :meth:`as_json` has described; raises ValueError for anything else."""
        return _FORMAT.validate_python(stored)

    def as_json(self) -> dict[str, Any]:
        """Return the files as a JSON object."""
        return dict(_FORMAT.dump_python(self))

    def look_at(self, folder: Path, paths: Iterable[str]) -> list[SeenFile]:
        """Return the files at some paths from the folder of the videos."""
        return look_at(folder, paths, (known.file for known in self.last))

    def among(self, files: Sequence[SeenFile]) -> dict[str, KnownFile]:
        """Return what is known about some files of today, by the path of each that is not new."""
        positions = recognise(files, [known.file for known in self.last], [known.file for known in self.gone])
        every = (*self.last, *self.gone)
        return {path: every[position] for path, position in positions.items()}

    def at(self, folder: Path, paths: Iterable[Path]) -> dict[Path, KnownFile]:
        """Return :meth:`among` for paths that begin with the folder of the videos."""
        if not self.last:
            return {}
        by_name = {path_from(folder, path): path for path in paths}
        return {by_name[name]: known for name, known in self.among(self.look_at(folder, by_name)).items()}

    def partners_in(self, view: str) -> list[SeenFile]:
        """Return the files of an observed view, each once."""
        every = (*self.last, *self.gone)
        return list(dict.fromkeys(known.partners[view] for known in every if view in known.partners))


_FORMAT = TypeAdapter(KnownFiles)


def path_from(folder: Path, path: Path) -> str:
    """Return the path of a file from a folder, with ``/``."""
    return Path(os.path.relpath(path, folder)).as_posix()


def whole_id(video: Video) -> str:
    """Return the id of a video without its range."""
    return range_of(video.id)[0]


def training_digest(videos: Iterable[Video]) -> str:
    """Return a fingerprint of the ids of the training videos."""
    return digest_of(sorted(video.id for video in videos if TRAIN in video.splits.values()))
