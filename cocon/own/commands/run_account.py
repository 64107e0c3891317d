"""Accounts for the files of a user's folders after a run: each is used, or is listed under a reason."""

import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cocon.config.schema import Config, FolderDataset
from cocon.datasets.equal_files import left_out_copies
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import LAYOUTS, TEST, TRAIN, read_manifest
from cocon.datasets.registry import listing_of
from cocon.errors import CoConError
from cocon.files import write_csv
from cocon.files.videos import videos_below
from cocon.grouping import lists_by_key
from cocon.registry.forms import CLIPS
from cocon.registry.views import view_named
from cocon.shards import Shard
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.video import Footage
from cocon.workflow.project import Paths

_FILE = "unused_files.csv"
_NAMED = 3


class _Unused(NamedTuple):
    """A file that is not used, or only in part. Files are counted by ``reason``."""

    file: Path
    reason: str
    detail: str = ""


def account_for_files(config: Config, name: str) -> str:
    """Write the list of a data set's unused files, and return a sentence on them; "" if all are used."""
    section = config.datasets[name]
    if not isinstance(section, FolderDataset):
        return ""
    listing = listing_of(section)
    copies = _copies(config.results / name / "manifest.csv")
    unused: dict[Path, _Unused] = {}
    unlisted = _unlisted(section, listing, config.results)
    for entry in (*_damaged(config, name, listing), *_set_aside(section, listing), *copies, *unlisted):
        unused.setdefault(entry.file, entry)

    table = config.results / name / _FILE
    heading = "Files that are not used, or only in part"
    with suppress(CoConError, OSError):  # results may be read-only
        table.unlink(missing_ok=True)
        if unused:
            write_csv(table, (entry._asdict() for entry in unused.values()), list(_Unused._fields))
            heading += f" (all are in {table})"
    files_by_reason = lists_by_key((entry.reason, printable(str(entry.file))) for entry in unused.values())
    clauses = [
        f"{reason} ({len(files):,}): {listed(files, _NAMED, quoted=False)}"
        for reason, files in files_by_reason.items()
    ]
    return f"{heading}: {'; '.join(clauses)}" if clauses else ""


def _damaged(config: Config, name: str, listing: Listing) -> Iterator[_Unused]:
    """Yield the files that the extraction has skipped or repaired, as far as its shards are here."""
    section = config.datasets[name]
    views = [*config.views_of(name).of_video, *map(section.stored_view, section.observed)]
    for view in views:
        origin = view_named(view).origin
        if origin in listing.observed:
            files = {video: file.path for video, file in listing.observed[origin].files.items()}
        elif origin in listing.second_videos:
            seconds = listing.second_videos[origin]
            files = {video.id: seconds[video.path] for video in listing.stored if video.path in seconds}
        else:
            files = {} if origin else {video.id: video.path for video in listing.stored}
        shards = filter(Path.is_file, map(Path, Paths(config).shards(name, view)))
        rows = [row for shard in shards for row in Shard(shard).videos.values() if row.id in files]
        readable = {files[row.id] for row in rows if row.usable}
        for row in (row for row in rows if row.status != "ok"):
            file = files[row.id]
            if file in readable:
                reason = "incomplete, and used as far as they go"
            elif not Footage.of(file).files[0].exists():
                reason = "missing"
            else:
                reason = "cannot be read" if origin or view == views[0] else f"without {view}"
            yield _Unused(file, reason, row.reason)


def _set_aside(section: FolderDataset, listing: Listing) -> Iterator[_Unused]:
    """Yield the clips that have no role. The time of recordings is accounted for before the run."""
    if section.form == CLIPS:
        used = {video.path for video in listing.videos if {TRAIN, TEST} & {*video.splits.values()}}
        for video in listing.videos:
            if video.path not in used:
                yield _Unused(video.path, "neither trained on nor tested, by their split")


def _copies(manifest: Path) -> Iterator[_Unused]:
    """Yield the copies that neither classifier nor test counts."""
    contradicted, repeated = left_out_copies(read_manifest(manifest) if manifest.is_file() else [])
    yield from (_Unused(video.path, "copies with different labels") for video in contradicted)
    yield from (_Unused(video.path, "copies, which count once", video.copy_of) for video in repeated)


def _unlisted(section: FolderDataset, listing: Listing, results: Path) -> Iterator[_Unused]:
    """Yield the files of all folders that no list has."""
    paths = [video.path for video in listing.videos if not section.in_place_of_videos]
    paths += [file.path for view in listing.observed.values() for file in view.files.values()]
    paths += [path for seconds in listing.second_videos.values() for path in seconds.values()]
    paths += [results, *section.precomputed.values()]
    used = {Path(os.path.realpath(file)) for path in set(paths) for file in Footage.of(path).files}
    tables = {table.resolve() for table in (section.table, section.motif_names) if table}

    folders = {"": section.videos} | {name: view.files for name, view in section.observed.items()}
    for view, folder in folders.items():
        if folder is None or not folder.is_dir():
            continue
        others: list[Path] = []
        videos = list(videos_below(folder, left_out=others))
        others = [path for path in _outside(others, tables) if path.name not in LAYOUTS]
        if view:
            of_videos = of_others = f"empty, or not the {view} of any video"
        elif section.in_place_of_videos:
            of_videos = of_others = "empty, not in the table, or not tracks or a sensor"
        else:
            of_videos = "not in the table" if section.form == CLIPS else "beyond max_hours or the layout"
            of_others = "not a video, or another format of one"
        yield from (_Unused(path, of_videos) for path in _outside(videos, used))
        yield from (_Unused(path, of_others) for path in _outside(others, used))


def _outside(paths: Iterable[Path], places: set[Path]) -> Iterator[Path]:
    """Yield the paths that are neither among some resolved places nor below one."""
    for path in paths:
        resolved = Path(os.path.realpath(path))
        if resolved not in places and places.isdisjoint(resolved.parents):
            yield path
