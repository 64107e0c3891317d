"""Stops a run in which moved files would lose their rows, their split, or the modality of a whole class.

A user's table is never written to, so the messages say what to write there.
"""

from collections import defaultdict
from collections.abc import Mapping

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import KnownFile, KnownFiles, path_from
from cocon.datasets.manifest import TRAIN
from cocon.errors import DatasetError
from cocon.own.folder.folder_table import clips_below
from cocon.own.folder.following import is_followed
from cocon.own.known.comparison import Comparison
from cocon.signals.finding import signal_files
from cocon.text.words import counted, listed

_WRITE_NAMES = "write each new name into your table, which CoCon never changes, or undo the renaming"
_IF_MEANT = "add `--forcerun index` once"


def refuse_former_names(comparison: Comparison) -> None:
    """Raise DatasetError if a user's table has not kept up with the names of its files."""
    settings = comparison.settings
    if not settings.table or is_followed(settings):
        return
    moves = _moves(settings, comparison.former) if comparison.missing else {}
    if outdated := {path: moves[path] for path in comparison.missing if path in moves}:
        where = comparison.missing[next(iter(outdated))] or settings.table
        raise DatasetError(f"{where}: {_in_words(outdated)}", _WRITE_NAMES)
    _refuse_unlisted_held_out(comparison)


def refuse_likely_mistakes(comparison: Comparison) -> None:
    """Raise DatasetError for the changes that are seldom meant, and that the user has to confirm."""
    _refuse_exchanged_rows(comparison)
    for name, view in comparison.settings.observed.items():
        _refuse_exchanged_partners(name, comparison)
        if view.files and (lost := _classes_that_lose(name, comparison)):
            label, files = min(lost.items())
            examples = listed((known.id for known in files), 3)
            raise DatasetError(
                f"the class '{label}' would lose the view {name}: {view.files} has no file for {examples}",
                f"put its files back under the names of their videos; to go on without them, {_IF_MEANT}",
            )


def _moves(settings: FolderDataset, known: KnownFiles) -> dict[str, str]:
    """Return the new path of each known file that lies elsewhere in the folder, by its former path."""
    folder = settings.videos
    if settings.in_place_of_videos:
        paths = [path_from(folder, file) for file in signal_files(folder)]
    else:
        paths = list(map(str, clips_below(folder)))
    recognised = known.among(known.look_at(folder, paths))
    return {former.file.video: path for path, former in recognised.items() if former.file.video != path}


def _in_words(moves: Mapping[str, str]) -> str:
    phrases = [f"{old} is now {new}" for old, new in moves.items()]
    if len(phrases) == 1:
        return phrases[0]
    # All are named, since the user has to write each into the table.
    return "\n    ".join([f"{counted(len(phrases), 'file')} have new names:", *phrases])


def _refuse_unlisted_held_out(comparison: Comparison) -> None:
    """Refuse to train on a held-out file, or on a copy of it, only because its new path has no row."""
    former = comparison.former
    trained = {known.file.content for known in former.last if known.use.role == TRAIN}
    held_out: dict[tuple[int, str] | None, KnownFile] = {
        known.file.content: known
        for known in (*former.gone, *former.last)
        if known.use.role != TRAIN and known.file.content and known.file.content not in trained
    }
    moved = [now for then, now in comparison.pairs if then.file.video != now.file.video]
    for now in (*moved, *comparison.new):
        path = now.file.video
        row = comparison.rows[path][0]
        is_unlisted = row.origin in ("", str(row.path))  # what stands in for a row has no place in the table
        if is_unlisted and now.use.role == TRAIN and (then := held_out.get(now.file.content)):
            raise DatasetError(
                f"{path} has no row in {comparison.settings.table} and would be trained on, but it was held "
                f"out as {then.file.video}",
                "give it a row with the split 'test', 'none' or 'train', or take it out of the folder",
            )


def _refuse_exchanged_rows(comparison: Comparison) -> None:
    """Refuse files that have taken the names of others, and with them their unchanged rows."""
    settings = comparison.settings
    if not settings.table or is_followed(settings) or not comparison.knows_former_rows:
        return
    said_by_path = {known.file.video: _said_of(known) for known in comparison.former.last}
    moves = {}
    for then, now in comparison.pairs:
        if _said_of(then) != _said_of(now) == said_by_path.get(now.file.video):
            moves[then.file.video] = now.file.video
    if moves:
        raise DatasetError(
            f"{settings.table} would give files the labels or splits of others, since {_in_words(moves)}",
            f"{_WRITE_NAMES}; if the rows are right as they are, {_IF_MEANT}",
        )


def _said_of(known: KnownFile) -> tuple[object, ...]:
    """Return what its rows say about a file, but for its group, which may be named after its path."""
    return known.use.labels, known.use.roles, known.use.times


def _refuse_exchanged_partners(view: str, comparison: Comparison) -> None:
    """Refuse new names that give a video the file of another, as after only the videos were renumbered."""
    owners = {
        known.partners[view].content: known for known in comparison.former.last if view in known.partners
    }
    for then, now in comparison.pairs:
        former = then.partners.get(view)
        partner = now.partners.get(view)
        if not former or not partner or partner.content in (None, former.content):
            continue
        if owner := owners.get(partner.content):
            raise DatasetError(
                f"{now.file.video} would get {partner.video} of the view {view}, which has belonged to "
                f"another video, {owner.file.video} in the last run",
                f"rename the videos and their files alike; if this pair is right, {_IF_MEANT}",
            )


def _classes_that_lose(view: str, comparison: Comparison) -> dict[str, list[KnownFile]]:
    """Return the classes that are left without any file of a view, each with the videos that had one."""
    having = {label for now in comparison.today.last if view in now.partners for label in now.use.labels}
    lost = defaultdict(list)
    for then, now in comparison.pairs:
        for label in set(now.use.labels) - having if view in then.partners else ():
            lost[label].append(now)
    return lost
