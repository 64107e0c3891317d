"""Tells clips what the last run has made of their files, and stores what today's run makes of them.

Later runs read that from the ledger. ``known_files.csv`` beside it shows the same to the user, so a
spreadsheet that rewrites its hashes and times does no harm.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import KnownFile, path_from, whole_id
from cocon.datasets.known.ledger import read_known_files, update_ledger
from cocon.datasets.label_sets import SEPARATOR
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TEST, VALIDATION, Video
from cocon.errors import CoConError
from cocon.files import write_csv
from cocon.own.known.comparison import Comparison
from cocon.own.split.clips import Clip, Former
from cocon.own.split.contents import Contents
from cocon.own.split.grouping import CONTENT
from cocon.shards.ranges import range_of
from cocon.video import Footage

#: The split of what waits for a test: it is not pretrained on.
_SET_ASIDE = "set aside"


def with_last_run(settings: FolderDataset, clips: Sequence[Clip]) -> list[Clip]:
    """Return some clips with what the last run has made of them."""
    known = read_known_files(settings)
    files = known.at(settings.videos, (clip.video.path for clip in clips))
    has_readings = any(file.use.grouped_by is not None for file in known.last)
    ours = {name for file in (*known.last, *known.gone) for name in (file.id, file.first_id)}
    ours.update(clip.subfolder for clip in clips)

    def former_of(video: Video) -> Former | None:
        file = files.get(video.path)
        use = known.missing.get(path_from(settings.videos, video.path), file.use if file else None)
        if use is None:
            return None
        former_id = file.id if file else whole_id(video)
        role = use.role if len(use.roles) == 1 and use.role != VALIDATION else None
        grouped_by = (CONTENT,) if use.grouped_by is None and has_readings else use.grouped_by
        # Where no readings were noted, any name but ours was the user's.
        is_guessed = use.group in ours or use.group == former_id if grouped_by is None else bool(grouped_by)
        return Former(former_id, use.group if is_guessed else "", role, bool(use.labels), grouped_by)

    return [clip._replace(former=former_of(clip.video)) for clip in clips]


def note_known_files(comparison: Comparison, listing: Listing, results: Path) -> None:
    """Store today's files, given the folder of the data set's results. Read-only results are no error."""
    settings = comparison.settings
    assert settings.known_files is not None
    families = _families(settings, listing.rows)
    files = [replace(known, family=families.get(known.file.video, "")) for known in comparison.today.last]
    update_ledger(settings, results, files=replace(comparison.today, last=tuple(files)))

    divided = {range_of(name)[0] for name in listing.set_aside} - listing.set_aside
    rows = [
        _row(settings, known, comparison.rows[known.file.video], listing, is_divided=known.id in divided)
        for known in files
    ]
    columns = dict.fromkeys(column for row in rows for column in row)
    with suppress(CoConError, OSError):
        write_csv(settings.known_files.with_suffix(".csv"), rows, list(columns))


def _families(settings: FolderDataset, videos: Sequence[Video]) -> dict[str, str]:
    """Return the first of its copies for each whole file that has any, by their paths from the folder."""
    originals = {}
    for video, first in zip(videos, Contents(settings, videos).originals, strict=True):
        if Footage.of(video.location).is_file:
            originals[path_from(settings.videos, video.path)] = path_from(settings.videos, videos[first].path)
    sizes = Counter(originals.values())
    return {path: original for path, original in originals.items() if sizes[original] > 1}


def _row(
    settings: FolderDataset, known: KnownFile, parts: Sequence[Video], listing: Listing, *, is_divided: bool
) -> dict[str, object]:
    """Return the cells of a file, given its rows, and whether a part of its time is set aside."""
    file, use = known.file, known.use
    row: dict[str, object] = {"video": file.video, "label": _cell(use.labels), "group": use.group}
    row |= {"grouped_by": " ".join(use.grouped_by or ()), "family": known.family}
    for split in parts[0].splits:
        roles = {_role(part, split, listing) for part in parts}
        if is_divided and split == "1":
            roles.add(_SET_ASIDE)
        row["split" if split == "1" else f"split_{split}"] = _cell(roles)
    for view, source in settings.observed.items():
        if source.files:
            row[view] = source.files / known.partners[view].video if view in known.partners else ""
    return row | {"hash": file.fingerprint, "size": file.size, "modified": file.modified}


def _cell(values: Iterable[str]) -> str:
    return SEPARATOR.join(sorted(values))


def _role(video: Video, split: str, listing: Listing) -> str:
    """Return the role of a row, or that it is set aside."""
    role = video.splits[split]
    return _SET_ASIDE if role != TEST and whole_id(video) in listing.set_aside else role
