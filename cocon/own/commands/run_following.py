"""How ``cocon run`` follows the files of a project: the list of changes, and ``--follow-folders``."""

from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.known.ledger import knows_its_files, read_known_files
from cocon.datasets.known.recognition import SeenFile
from cocon.datasets.listing import Listing
from cocon.errors import ConfigError
from cocon.own.folder.followed_table import restore_rows, start_following
from cocon.own.folder.following import is_followed
from cocon.own.folder.known_clips import known_clips_file
from cocon.own.known.comparison import Comparison
from cocon.own.known.refusals import refuse_former_names
from cocon.own.workflow.changes import changes_since_last_run
from cocon.text.terminal import printable, say


def may_follow(section: FolderDataset, name: str) -> bool:
    """Return whether a data set of clips has the table that ``cocon run`` writes for its folder."""
    is_given = section.auto_split  # `cocon run` sets it for a table of the user's
    has_our_name = section.table is not None and section.table.resolve() == Path(f"{name}.csv").resolve()
    return has_our_name and not is_given and not section.untrimmed


def say_changes(section: FolderDataset, name: str, listing: Listing) -> None:
    """Say what has changed since the last run. Raises DatasetError if a user's table has former names."""
    if not (knows_its_files(section) and read_known_files(section).last):
        return
    comparison = Comparison.of(section, listing)
    if not may_follow(section, name):  # the run first says that our own table can follow its folders
        refuse_former_names(comparison)
    if changes := changes_since_last_run(comparison):
        say("\n  ".join([f"Since the last run of {section.videos}:", *map(printable, changes)]))


def has_lost_track(section: FolderDataset, name: str) -> bool:
    """Return whether a table that follows its folders lacks its hidden file, as in a copy of the project."""
    return section.follow_folders and may_follow(section, name) and not is_followed(section)


def begin_to_follow(section: FolderDataset, name: str, *, dry_run: bool) -> None:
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
        start_following(section, _files_of_last_run(section))
    elif not dry_run:
        restore_rows(section)


def _files_of_last_run(section: FolderDataset) -> dict[str, SeenFile]:
    """Return what the results know about the files, by their paths. Some may have moved since."""
    files = (known.file for known in read_known_files(section).last)
    return {
        file.video: file for file in files if file.fingerprint or not (section.videos / file.video).exists()
    }
