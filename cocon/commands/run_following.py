"""What ``cocon run`` does with ``--follow-folders``, and what it says to a project that lacks it."""

from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import read_manifest
from cocon.datasets.own.folder import path_below
from cocon.datasets.own.followed_table import differences_from_folders, restore_rows, start_following
from cocon.datasets.own.following import is_followed
from cocon.datasets.own.known_clips import ClipFile, known_clips_file
from cocon.errors import ConfigError
from cocon.text.words import counted
from cocon.workflow.records.copies import noted_fingerprints


def may_follow(section: FolderDataset, name: str) -> bool:
    """Return whether a data set of clips has the table that ``cocon run`` writes for its folder."""
    is_given = section.auto_split  # `cocon run` sets it for a table of the user's
    has_our_name = section.table is not None and section.table.resolve() == Path(f"{name}.csv").resolve()
    return has_our_name and not is_given and not section.untrimmed


def begin_to_follow(section: FolderDataset, name: str, results: Path, *, dry_run: bool) -> None:
    """Prepare a data set's table to follow the folders, with the rows that have been deleted from it.

    Raises:
        ConfigError: the table is the user's own, or the data set has none.
    """
    if not may_follow(section, name) or section.table is None:
        raise ConfigError(
            f"--follow-folders is for the table {name}.csv that `cocon run` writes for a folder of clips",
            "a table of your own is never written to: add the rows yourself, or work in another folder",
        )
    if not known_clips_file(section.table).exists():
        start_following(section, _files_of_last_run(section, results))
    elif not dry_run:
        restore_rows(section)


def disagreement(section: FolderDataset, name: str) -> str:
    """Return a line on how a table that could follow its folders differs from them, or "" if it does not."""
    if is_followed(section) or not may_follow(section, name):
        return ""
    unlisted, missing = differences_from_folders(section)
    differences = []
    if unlisted:
        differences.append(f"{counted(unlisted, 'clip')} without a row, and so without a label")
    if missing:
        differences.append(f"{counted(missing, 'row')} without a file")
    if not differences:
        return ""
    return (
        f"{section.table} differs from the folders in {section.videos}: {'; '.join(differences)}. "
        "Add --follow-folders once, and the table follows them and keeps your edits."
    )


def _files_of_last_run(section: FolderDataset, results: Path) -> dict[str, ClipFile]:
    """Return what the results know about the files, by their paths. Some may have moved since."""
    if not (results / "manifest.csv").exists():
        return {}
    fingerprints = noted_fingerprints(results)
    files = {}
    for video in read_manifest(results / "manifest.csv"):
        path = path_below(section.videos, str(video.path.absolute()))
        if video.id in fingerprints or not video.path.exists():
            files[path] = ClipFile(
                path, video.source.size, video.source.modified, fingerprints.get(video.id, "")
            )
    return files
