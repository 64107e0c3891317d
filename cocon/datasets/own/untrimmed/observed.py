"""The tracks and sensors of recordings: which file belongs to which, and whether it fits."""

from collections.abc import Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import NamedTuple

from cocon.config.schema import FolderDataset
from cocon.datasets.own.layout import LAYOUTS
from cocon.datasets.own.untrimmed.chunks import extent_of
from cocon.errors import DatasetError
from cocon.signals.clock import SignalFile
from cocon.signals.layout import Layout, usual_layout
from cocon.signals.matching import match_files, signal_files
from cocon.signals.recordings import as_recordings, files_in, signal_at
from cocon.signals.signal import Signal
from cocon.text.words import counted, listed

_OTHERS = "the other files"


class ObservedFiles(NamedTuple):
    """The files of one view by the id of their recording, and the layout that they all fit into."""

    files: Mapping[str, SignalFile]
    layout: Layout

    def read(self, recording: str) -> Signal:
        """The samples of a recording, on its clock."""
        file = self.files[recording]
        return self.layout.arranged(file.read(), file.path, _OTHERS)


def with_own_files(settings: FolderDataset) -> AbstractContextManager[None]:
    """A block in which the files of a data set without videos count as its recordings."""
    view = settings.observed.get(settings.in_place_of_videos)
    return as_recordings(files_in(settings.videos, view.rate, settings.table) if view else ())


def observed_files(settings: FolderDataset, recordings: Mapping[str, Path]) -> dict[str, ObservedFiles]:
    """Those of each observed view of a data set, within :func:`with_own_files`.

    Raises:
        DatasetError: a file is absent or unreadable, or fits neither its recording nor the other files.
    """
    if settings.in_place_of_videos and (
        absent := [name for name in recordings if not signal_at(recordings[name])]
    ):
        raise DatasetError(
            f"{settings.table} names {counted(len(absent), 'recording')} without a file in "
            f"{settings.videos}: {listed(absent, 3)}",
            "add the files, or correct or delete these rows",
        )
    found = {}
    for name, view in sorted(settings.observed.items()):
        if view.files:
            files = files_beside(recordings, view.files, view.rate, settings.table)
        else:
            files = {recording: file for recording, path in recordings.items() if (file := signal_at(path))}
        if not files:
            raise DatasetError(
                f"{view.files or settings.videos} has no file of a tracker or a sensor",
                f"correct the folder of the view '{name}'",
            )
        if all(file.outline.is_blank for file in files.values()):
            raise DatasetError(
                f"every value is missing in the files of {view.files or settings.videos}", "export them again"
            )
        layout = usual_layout([file.outline.layout for file in files.values()])
        for file in files.values():
            layout.places_of(file.outline.layout, file.path, _OTHERS)
        found[name] = ObservedFiles(files, layout)
    return found


def files_beside(
    recordings: Mapping[str, Path], folder: Path, rate: float | None, table: Path | None, strict: bool = True
) -> dict[str, SignalFile]:
    """The file in a folder of each recording that has one.

    Args:
        recordings: their paths by their names.
        folder: of one tracker's or sensor's files.
        rate: of files without times, Hz.
        table: of events, which may lie in that folder.
        strict: every file has to belong to a recording.

    Raises:
        DatasetError: a file cannot be read, belongs to no recording, or does not fit its recording.
    """
    others, files = [*(signal_files(table) if table else ()), *(folder / name for name in LAYOUTS)], {}
    for name, path in match_files(list(recordings), folder, ignore=others, strict=strict).items():
        if extent := extent_of(recordings[name]):  # a damaged video is reported by its extraction
            files[name] = SignalFile(path, rate, None if signal_at(recordings[name]) else recordings[name])
            files[name].check_fits(recordings[name], extent.end)
    return files
