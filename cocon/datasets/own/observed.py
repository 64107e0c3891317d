"""Finds the files of trackers and sensors that belong to recordings, and checks that they fit."""

import os
import re
from collections.abc import Collection, Mapping
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple, Self

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.chunks import extent_of
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.own.label_columns import label_columns
from cocon.datasets.own.offsets import Offsets
from cocon.errors import DatasetError
from cocon.signals.alignment import align_files
from cocon.signals.clock import SignalFile
from cocon.signals.formats.columns import split_unit, words
from cocon.signals.layout import Layout, usual_layout
from cocon.signals.matching import match_files, signal_files
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.signals.recordings import as_recordings, files_in, signal_at
from cocon.signals.signal import Signal
from cocon.text.words import counted, listed
from cocon.video import Footage

_OTHERS = "the other files"

FilesByView = dict[str, dict[str, SignalFile]]
"""Files by the name of their view, and then by the name of their recording."""


class ObservedFiles(NamedTuple):
    """The files of one view by the id of their recording, and the layout that they all fit into."""

    files: Mapping[str, SignalFile]
    layout: Layout

    @classmethod
    def of(cls, files: Mapping[str, SignalFile]) -> Self:
        """Find the layout of some files. Raises DatasetError if one does not fit the others."""
        layout = usual_layout([file.outline.layout for file in files.values()])
        for file in files.values():
            layout.places_of(file.outline.layout, file.path, _OTHERS)
        return cls(files, layout)

    @property
    def options(self) -> ReadOptions:
        """How all the files are read."""
        return next(iter(self.files.values())).options._replace(region=None)

    def read(self, recording: str) -> Signal:
        """Return the samples of a recording, on its clock."""
        file = self.files[recording]
        return self.layout.arranged(file.read(), file.path, _OTHERS)


def with_own_files(settings: Dataset) -> AbstractContextManager[None]:
    """Return a context in which a data set's frames have their rate, or its signals count as recordings."""
    view = settings.in_place_of_videos
    if not view:
        return reading_of(settings).applied()
    assert isinstance(settings, FolderDataset)
    files = files_in(
        settings.videos, settings.observed[view].rate, settings.table, read_options(settings, view)
    )
    offsets = Offsets(settings.videos)
    return as_recordings(replace(file, offset=offsets.get(view, file.path)) for file in files)


def observed_files(
    settings: FolderDataset, recordings: Mapping[str, Path], classes: Collection[str] = ()
) -> dict[str, ObservedFiles]:
    """Return the files of each tracker and sensor of a data set. Call it within :func:`with_own_files`.

    Args:
        settings: the data set.
        recordings: the paths of its recordings, by id.
        classes: the labels of its events. A column of 0 and 1 with such a name is no channel.

    Raises:
        DatasetError: a file is absent or unreadable, or fits neither its recording nor the other files.
    """
    if not settings.observed:
        return {}
    offsets = Offsets(settings.videos)
    offsets.check_names(settings.observed, recordings.values())
    by_view: FilesByView = {}
    # A prediction lacks the training views, so these must not be the ones that others are aligned to.
    for name, view in sorted(settings.observed.items(), key=lambda item: (item[1].training_only, item[0])):
        if view.is_video:
            continue
        if view.files:
            options = read_options(settings, name)
            files = files_beside(recordings, view.files, view.rate, settings.table, options=options)
            for recording, file in files.items():
                files[recording] = replace(file, offset=offsets.get(name, recordings[recording], recording))
        else:
            files = _main_files(settings, recordings)
        folder = view.files or settings.videos
        if not files:
            raise DatasetError(
                f"{folder} has no file of a tracker or a sensor", f"correct the folder of the view '{name}'"
            )
        if all(file.outline.is_blank for file in files.values()):
            raise DatasetError(f"every value is missing in the files of {folder}", "export them again")
        by_view[name] = files if settings.legacy_signals else without_labels(files, settings, classes)
    check_declared_columns(settings, by_view)
    return {name: ObservedFiles.of(files) for name, files in sorted(align_views(by_view, recordings).items())}


def files_beside(
    recordings: Mapping[str, Path],
    folder: Path,
    rate: float | None,
    table: Path | None,
    strict: bool = True,
    options: ReadOptions = DEFAULT_OPTIONS,
) -> dict[str, SignalFile]:
    """Return the file of each recording that has one in a folder. An arena may share that of its video.

    Args:
        recordings: their paths by their names.
        folder: holds the files of one tracker or sensor.
        rate: the samples per second of files without times.
        table: the table of events, which may lie in that folder.
        strict: whether every file has to belong to a recording.
        options: how the files are read.

    Raises:
        DatasetError: a file belongs to no recording, or to several.
    """
    arenas = {name: footage for name, path in recordings.items() if (footage := Footage.of(path)).region}
    tables = signal_files(table) if table and table.resolve() != folder.resolve() else []
    names = list(recordings)
    paths = match_files(names, folder, ignore=tables, strict=strict and not arenas, legacy=options.legacy)
    files = {name: SignalFile(path, rate, options=options) for name, path in paths.items()}
    if arenas:
        videos = {name: os.path.relpath(footage.files[0]) for name, footage in arenas.items()}
        taken = [*tables, *paths.values()]
        shared = match_files(
            list(videos.values()), folder, ignore=taken, strict=strict, legacy=options.legacy
        )
        for name, video in videos.items():
            if name not in files and video in shared:
                in_arena = options._replace(region=arenas[name].region)
                files[name] = SignalFile(shared[video], rate, options=in_arena)
    return {
        name: files[name] if signal_at(path) else replace(files[name], video=path)
        for name, path in recordings.items()
        if name in files and extent_of(path)  # A damaged video is reported by its extraction.
    }


def align_views(by_view: FilesByView, recordings: Mapping[str, Path]) -> FilesByView:
    """Return the files on the clocks of their recordings. Raises DatasetError if one does not fit."""
    aligned = {view: dict(files) for view, files in by_view.items()}
    for name, path in recordings.items():
        main = signal_at(path)
        beside = {view: files[name] for view, files in by_view.items() if name in files}
        beside = {view: file for view, file in beside.items() if not (main and file.path == main.path)}
        if beside and (extent := extent_of(path)):
            for view, file in align_files(beside, path, extent.end, main).items():
                aligned[view][name] = file
    return aligned


def read_options(settings: Dataset, view: str) -> ReadOptions:
    """Return how the files of a data set's tracker or sensor are read."""
    roles = settings.observed[view].read_as or {}
    return ReadOptions(
        tuple(sorted(roles.items())), isinstance(settings, FolderDataset) and settings.legacy_signals
    )


def _main_files(settings: FolderDataset, recordings: Mapping[str, Path]) -> dict[str, SignalFile]:
    """Return the files that stand in the place of videos."""
    files = {name: file for name, path in recordings.items() if (file := signal_at(path))}
    if absent := [name for name in recordings if name not in files]:
        raise DatasetError(
            f"{settings.table} names {counted(len(absent), 'recording')} without a file in "
            f"{settings.videos}: {listed(absent, 3)}",
            "add the files, or correct or delete these rows",
        )
    return files


def without_labels(
    files: dict[str, SignalFile], settings: FolderDataset, classes: Collection[str]
) -> dict[str, SignalFile]:
    """Leave out the channels that are labels, from which a classifier would only read off the answer."""
    class_names = set(map(words, classes))
    labels = set()
    for file in files.values():
        is_table = settings.table and file.path.resolve().is_relative_to(settings.table.resolve())
        read_as_events = label_columns(file, settings.columns) if is_table else []
        for column in file.outline.layout.names & file.outline.details.labels.keys():
            states = {value for _, value in file.outline.details.labels[column]}
            name = re.sub(r"^(is|gt|true) | (flag|gt|true)$", "", words(column))
            if column in read_as_events or (name in class_names and states <= {"-1", "0", "1"}):
                labels.add(column)
    return {
        name: replace(file, options=file.options.with_defaults(dict.fromkeys(labels, "ignore")))
        for name, file in files.items()
    }


def check_declared_columns(settings: Dataset, by_view: FilesByView) -> None:
    """Raise DatasetError if ``read_as`` names a column that none of the files has."""
    declared = {column for view in settings.observed.values() for column in view.read_as or ()}
    outlines = [file.outline for files in by_view.values() for file in files.values()]
    present = dict.fromkeys(column for outline in outlines for column in outline.details.columns)
    if unknown := declared - {*present, *(split_unit(column)[0] for column in present)}:
        raise DatasetError(
            f"no file of a tracker or a sensor has the column '{min(unknown)}'; they have "
            f"{listed(present, 12)}",
            "correct --read-as, or `read_as` in the settings",
        )
