"""Tells clips what the :mod:`table of files <cocon.datasets.known.table>` says of them, and writes it."""

import os
from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import KnownFiles, path_from, whole_id
from cocon.datasets.known.ledger import files_in_results, read_known_files
from cocon.datasets.known.recognition import look_at
from cocon.datasets.known.table import FileRow, read_file_rows, rows_at, with_table, write_file_rows
from cocon.datasets.label_sets import SEPARATOR
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.errors import CoConError
from cocon.own.known.comparison import partner_of
from cocon.own.split.clips import Clip, Former
from cocon.own.split.contents import Contents
from cocon.own.split.grouping import CONTENT
from cocon.shards.ranges import range_of
from cocon.video import Footage

#: The split of what waits for a test: it is not pretrained on.
_SET_ASIDE = "set aside"


def with_last_run(settings: FolderDataset, clips: Sequence[Clip]) -> list[Clip]:
    """Return some clips with what the last run has made of them."""
    if not settings.known_files:
        return list(clips)
    paths = [clip.video.path for clip in clips]
    rows = rows_at(settings, paths)
    # The ledger has the files that return, and those of a project from before the table.
    known = read_known_files(settings) if len(rows) < len(set(paths)) else KnownFiles()
    if not (rows or known.last):
        known = files_in_results(settings, settings.known_files.parent)
    in_ledger = known.at(settings.videos, paths)
    ours = {name for file in (*known.last, *known.gone) for name in (file.id, file.first_id)}
    ours.update(clip.subfolder for clip in clips)  # any other name was the user's

    def former_of(video: Video) -> Former | None:
        name = path_from(settings.videos, video.path)
        if row := rows.get(video.path):
            former_id = whole_id(video) if row.file.video == name else os.path.splitext(row.file.video)[0]
            role = row.split if row.split in (TRAIN, TEST, UNUSED) else None
            group = row.group if row.grouped_by else ""
            return Former(former_id, group, role, bool(row.label), row.grouped_by)
        file = in_ledger.get(video.path)
        if use := known.missing.get(name) or (file and file.use):
            former_id = file.id if file else whole_id(video)
            group = use.group if rows or use.group in ours or use.group == former_id else ""
            role = use.role if len(use.roles) == 1 else None
            return Former(former_id, group, role, bool(use.labels), (CONTENT,) if rows else None)
        return None

    return [clip._replace(former=former_of(clip.video)) for clip in clips]


def note_file_rows(settings: FolderDataset, listing: Listing) -> None:
    """Write the table of a listing, unless the results are read-only."""
    if not settings.known_files:
        return
    _, table = with_table(settings.known_files)
    videos = listing.rows
    parts_by_name = defaultdict(list)
    original_of = {}
    for video, original in zip(videos, Contents(settings, videos).originals, strict=True):
        for file in _files_of(video):
            name = path_from(settings.videos, file)
            parts_by_name[name].append(video)
            original_of[name] = (
                path_from(settings.videos, _files_of(videos[original])[0]) if file == video.path else ""
            )
    family_sizes = Counter(original_of.values())
    partly_set_aside = {range_of(name)[0] for name in listing.set_aside} - listing.set_aside

    rows = []
    for seen in look_at(settings.videos, parts_by_name, (row.file for row in read_file_rows(settings))):
        parts = parts_by_name[seen.video]
        first = parts[0]
        roles = {split: {_role(part, split, listing) for part in parts} for split in first.splits}
        if whole_id(first) in partly_set_aside:
            roles["1"].add(_SET_ASIDE)
        splits = {f"split_{split}": SEPARATOR.join(sorted(of_parts)) for split, of_parts in roles.items()}
        split = splits.pop("split_1", "")
        files = {view: partner_of(first, view, listing) for view in settings.observed}
        partners = {view: str(file) for view, file in files.items() if file}
        label = SEPARATOR.join(sorted({part.label for part in parts} - {""}))
        family = original_of[seen.video] if family_sizes[original_of[seen.video]] > 1 else ""
        rows.append(FileRow(seen, label, first.group, first.grouped_by, family, split, splits | partners))
    with suppress(CoConError, OSError):
        write_file_rows(table, rows)


def _files_of(video: Video) -> Sequence[Path]:
    return Footage.of(video.location).files


def _role(video: Video, split: str, listing: Listing) -> str:
    """Return the role of a row, or that it is set aside."""
    role = video.splits[split]
    return _SET_ASIDE if role != TEST and whole_id(video) in listing.set_aside else role
