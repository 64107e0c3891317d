"""Puts the files that a data set lists today beside those of its last run."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from cocon.config.schema import FolderDataset
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.known.files import KnownFile, KnownFiles, Use, path_from, training_digest, whole_id
from cocon.datasets.known.ledger import read_known_files
from cocon.datasets.known.recognition import SeenFile, look_at
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video
from cocon.files.videos import exists
from cocon.grouping import grouped
from cocon.video import Footage

_RowsByPath = dict[str, list[Video]]
Pair = tuple[KnownFile, KnownFile]
"""A file in the last run, and today."""


@dataclass(frozen=True)
class Comparison:
    """The files of a data set in its last run and today. Paths are from the folder of the videos.

    Attributes:
        settings: the data set.
        former: what the last run has noted.
        today: what this run has to note.
        pairs: the files that both runs have.
        new: those that the last run has not had. Some may have returned.
        gone: those that only the last run has had.
        missing: by the path of each listed file that does not exist, the place of its first row.
        rows: the rows of each file that exists, by its path.
    """

    settings: FolderDataset
    former: KnownFiles
    today: KnownFiles
    pairs: list[Pair]
    new: list[KnownFile]
    gone: list[KnownFile]
    missing: dict[str, str]
    rows: _RowsByPath

    @classmethod
    def of(cls, settings: FolderDataset, listing: Listing) -> Self:
        """Compare today's listing with the known files. Only new and changed files are read."""
        former = read_known_files(settings)
        rows_by_path, missing = _rows_by_path(settings.videos, listing.rows)
        with reading_of(settings).applied():
            files = former.look_at(settings.videos, rows_by_path)
        recognised = former.among(files)
        partners = _partners(settings, listing, former, rows_by_path)
        present = []
        for file in files:
            rows = rows_by_path[file.video]
            name = whole_id(rows[0])
            first_id = recognised[file.video].first_id if file.video in recognised else name
            present.append(KnownFile(file, name, first_id, Use.of(rows), partners[file.video]))

        last_files = {known.file for known in former.last}
        stayed = {path: known for path, known in recognised.items() if known.file in last_files}
        found_files = {known.file for known in recognised.values()}
        absent = [known for known in (*former.last, *former.gone) if known.file not in found_files]
        inherited = former.inherited if former.inherited == training_digest(listing.pretrained) else ""
        uses = {path: Use.of(rows) for path, rows in missing.items()}
        set_aside = tuple(sorted(listing.set_aside))
        today = KnownFiles(tuple(present), tuple(absent), str(settings.videos), inherited, uses, set_aside)
        return cls(
            settings,
            former,
            today,
            pairs=[(stayed[now.file.video], now) for now in present if now.file.video in stayed],
            new=[now for now in present if now.file.video not in stayed],
            gone=[known for known in absent if known.file in last_files],
            missing={path: rows[0].origin for path, rows in missing.items()},
            rows=rows_by_path,
        )

    @property
    def knows_former_rows(self) -> bool:
        """Whether the uses of both runs can be compared; results do not tell those of recordings."""
        return bool(self.former.folder) or not self.settings.untrimmed


def _rows_by_path(folder: Path, rows: Sequence[Video]) -> tuple[_RowsByPath, _RowsByPath]:
    """Return the rows of each file that exists, and of each that does not."""
    by_location = grouped(rows, lambda row: row.location)
    present: _RowsByPath = defaultdict(list)
    missing: _RowsByPath = defaultdict(list)
    for location, own_rows in by_location.items():
        for file in Footage.of(location).files:
            by_path = present if exists(file) else missing
            by_path[path_from(folder, file)] += own_rows
    return present, missing


def _partners(
    settings: FolderDataset, listing: Listing, former: KnownFiles, rows_by_path: _RowsByPath
) -> dict[str, dict[str, SeenFile]]:
    """Return, by the path of each video, its file in each observed view that has a folder of its own."""
    partners: dict[str, dict[str, SeenFile]] = {path: {} for path in rows_by_path}
    for name, view in settings.observed.items():
        if not view.files:
            continue
        paths = {}
        for path, rows in rows_by_path.items():
            if file := _partner_of(rows[0], name, listing):
                paths[path] = path_from(view.files, file)
        with reading_of(settings).applied():
            files = look_at(view.files, paths.values(), former.partners_in(name))
        for path, seen in zip(paths, files, strict=True):
            partners[path][name] = seen
    return partners


def _partner_of(video: Video, view: str, listing: Listing) -> Path | None:
    """Return the file that a video has in an observed view, if any."""
    if view in listing.observed:
        signal = listing.observed[view].files.get(video.id)
        return signal.path if signal else None
    second = listing.second_videos.get(view, {}).get(video.path)
    return Footage.of(second).files[0] if second else None
