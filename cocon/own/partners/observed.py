"""Lists the observed views of a data set, and checks that their files fit each other."""

import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from cocon.config.schema import Dataset, DemoDataset, FolderDataset
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.manifest import Video
from cocon.datasets.observed_files import ObservedFiles
from cocon.errors import DatasetError
from cocon.own.known.pairs import known_pairs
from cocon.own.partners.cameras import without_second_videos
from cocon.own.partners.offsets import Offsets, offset_in
from cocon.own.partners.placing import ClipFile, FilesByView, place_signals
from cocon.own.partners.search import Partners, PartnerSearch, ViewSource
from cocon.own.tables.label_columns import label_columns
from cocon.registry.forms import CLIPS
from cocon.signals.clock import SignalFile
from cocon.signals.formats.columns import split_unit, words
from cocon.signals.options import ReadOptions
from cocon.signals.read import readable_suffixes
from cocon.signals.recordings import as_recordings, files_in, signal_at
from cocon.text.words import counted, listed
from cocon.video import Footage, Region

#: A larger file has more than a header.
_LONGEST_HEADER = 4096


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
    settings: Dataset, videos: Sequence[Video], classes: Collection[str]
) -> tuple[dict[str, ObservedFiles], Partners]:
    """Return the placed files of each tracker and sensor, and all partners as they were found.

    Call it within :func:`with_own_files`.

    Args:
        settings: the data set.
        videos: its clips or recordings.
        classes: its labels. A column of 0 and 1 with such a name is no channel.

    Raises:
        DatasetError: a pairing is ambiguous, or a file is unreadable or fits neither its recording nor the
            other files.
    """
    if not settings.observed:
        return {}, Partners()
    are_clips = settings.form == CLIPS
    if settings.in_place_of_videos:
        videos = _with_main_file(settings, videos)
    partners = _find_partners(settings, videos, strict=not are_clips)
    by_view: FilesByView = {}
    for name, files in partners.signals.items():
        if are_clips:
            files = {clip: file for clip, file in files.items() if not _is_empty(file)}
        else:
            _check_has_values(settings, name, files.values())
        if isinstance(settings, FolderDataset):
            files = _without_labels(files, settings, classes)
        by_view[name] = files
    if all(by_view.values()):
        _check_declared_columns(settings, by_view)
    observed = {}
    for name, files in sorted(place_signals(by_view, videos, are_clips=are_clips).items()):
        if files := {video: file for video, file in files.items() if not _misses_its_clip(file)}:
            observed[name] = ObservedFiles.of(files)
    return observed, partners


def partner_files(settings: Dataset, videos: Sequence[Video]) -> dict[Path, dict[Path, SignalFile | None]]:
    """Return the footage that each video has in other modalities, by its path; None stands for a video.

    Empty files are left out. So are all if the pairing fails, which :func:`observed_files` reports.
    """
    paths: dict[Path, dict[Path, SignalFile | None]] = defaultdict(dict)
    with suppress(DatasetError), with_own_files(settings):
        clips = list(videos)
        for name, folder in settings.second_cameras.items():
            clips = without_second_videos(clips, name, folder)
        partners = _find_partners(settings, clips, strict=False)
        path_by_id = {clip.id: clip.path for clip in clips}
        for files in partners.signals.values():
            for clip, file in files.items():
                if not _is_empty(file):
                    region = Region(*file.options.region) if file.options.region else None
                    paths[path_by_id[clip]][Footage((file.path,), region).path] = file
        for second_videos in partners.second_videos.values():
            for path, second in second_videos.items():
                paths[path][second] = None
    return dict(paths)


def _find_partners(settings: Dataset, videos: Sequence[Video], *, strict: bool) -> Partners:
    home = home_of(settings)
    offsets = Offsets(home)
    if strict:  # the table of clips may name only some of the folder's
        offsets.check_names(settings.observed, [video.path for video in videos])

    def offset_of(view: str, video: Video) -> float | None:
        in_row = offset_in(video.cells, view, video.origin)
        return offsets.get(view, video.path, video.id) if in_row is None else in_row

    # A prediction lacks the training views, so these must not be the ones that others are aligned to.
    views = sorted(settings.observed.items(), key=lambda item: (not settings.model_may_use(item[0]), item[0]))
    sources = [
        ViewSource(name, view.files, view.is_video, view.rate, read_options(settings, name))
        for name, view in views
    ]
    table = settings.table if isinstance(settings, FolderDataset) else None
    search = PartnerSearch(
        videos,
        offset_of,
        home,
        table if table and table.exists() else None,  # a new one is split by these files
        strict=strict,
        known_pairs=partial(known_pairs, settings),
    )
    return search.find(sources)


def home_of(settings: Dataset) -> Path:
    """Return the folder of a data set's videos."""
    return Path(settings.root if isinstance(settings, DemoDataset) else settings.videos)


def _is_empty(file: SignalFile) -> bool:
    """Return whether a file has no values, or not even a row, as some of MMAct have."""
    try:
        return file.outline.is_blank
    except DatasetError:
        is_small = file.path.is_file() and file.path.stat().st_size <= _LONGEST_HEADER
        if (
            is_small
            and file.path.suffix.lower() in readable_suffixes()
            and b"\n" not in file.path.read_bytes().strip()
        ):
            return True
        raise


def _misses_its_clip(file: SignalFile) -> bool:
    """Return whether a file lies outside its clip. Raises DatasetError if it needs a clock, and has none."""
    if not isinstance(file, ClipFile):
        return False
    is_clip = not (file.video or file.main)
    return bool(file.span or file.offset is not None or is_clip) and file.is_outside


def _check_has_values(settings: Dataset, view: str, files: Collection[SignalFile]) -> None:
    folder = settings.observed[view].files or home_of(settings)
    if not files:
        raise DatasetError(
            f"{folder} has no file of a tracker or a sensor", f"correct the folder of the view '{view}'"
        )
    if all(file.outline.is_blank for file in files):
        raise DatasetError(f"every value is missing in the files of {folder}", "export them again")


def read_options(settings: Dataset, view: str) -> ReadOptions:
    """Return how the files of a data set's tracker or sensor are read."""
    roles = settings.observed[view].read_as or {}
    return ReadOptions(tuple(sorted(roles.items())))


def _with_main_file(settings: Dataset, videos: Sequence[Video]) -> list[Video]:
    """Return the videos for which a file stands in their place. Only clips may lack it."""
    assert isinstance(settings, FolderDataset)
    absent = [video.id for video in videos if not signal_at(video.path)]
    if absent and settings.untrimmed:
        raise DatasetError(
            f"{settings.table} names {counted(len(absent), 'recording')} without a file in "
            f"{settings.videos}: {listed(absent, 3)}",
            "add the files, or correct or delete these rows",
        )
    return [video for video in videos if signal_at(video.path)]


def _without_labels(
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


def _check_declared_columns(settings: Dataset, by_view: FilesByView) -> None:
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
