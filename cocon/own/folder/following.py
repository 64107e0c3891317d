"""Reconciles the table that CoCon has written for a folder with what the folder holds today.

It is a merge of three sides: the folders, the table, and the :mod:`known clips
<cocon.own.folder.known_clips>` of the last run, which tell what has changed on the other two.

* A cell follows the folders, unless the user has edited it.
* A moved clip keeps its split and its group, unless its new folder names others.
* A new clip gets a row. A deleted clip loses its row, and gets it back if it returns.
* Where it is not clear what an edit means for today's folders, the run stops and asks.
* :mod:`cocon.own.split.steps` chooses the groups and splits that neither the folders nor the user have.

Nothing is written here, so a dry run sees the same videos as a run.
"""

import os
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.known.recognition import SeenFile, look_at
from cocon.datasets.label_sets import labels_in
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, role_of
from cocon.errors import DatasetError
from cocon.files.videos import lexists
from cocon.own.folder.class_names import renamed_classes, renamed_in_table
from cocon.own.folder.folder_table import clips_below, is_split_by_folders
from cocon.own.folder.known_clips import KnownClip, KnownClips, known_clips_file, read_known_clips
from cocon.own.folder.levels import FolderLevels, Place, places_of, role_in_name
from cocon.own.folder.unlisted import NEARLY_ALL
from cocon.own.labels.cells import manifest_cells
from cocon.own.split.clips import Clip, Former
from cocon.own.split.steps import group_clips, in_given_split, split_clips
from cocon.own.tables.columns import Row, split_number
from cocon.own.tables.group_column import column_of_persons, without_padding
from cocon.signals.recordings import recording_id
from cocon.text.decoding import from_windows_1252
from cocon.text.words import counted, listed, natural_key


class MissingClipsError(DatasetError):
    """So many clips of a table are missing that they are probably only out of reach."""


@dataclass(frozen=True)
class FollowedTable:
    """A table after it has followed its folders.

    Attributes:
        rows: its rows. Those that it had already keep their file and line.
        untrained: further rows that are not written. They keep test clips and unused ones whose rows the
            user has deleted out of the training.
        known: what the next run needs to know.
        notices: sentences on where the table and the folders contradict each other, and on a changed split.
        grouped_by: by the place of each row, how its group was guessed.
    """

    rows: list[Row]
    untrained: list[Row]
    known: KnownClips
    notices: list[str]
    grouped_by: dict[str, tuple[str, ...]]


@dataclass
class _Clip:
    """A file of the folder.

    Attributes:
        file: the file as it is today.
        place: what its folders say today.
        known: what the last run has known about it.
        rows: its row, or one for each of its ranges.
        split: the role that CoCon gives it today, whatever the user makes of that.
        group: likewise its group.
        grouped_by: see :class:`KnownClip`.
    """

    file: SeenFile
    place: Place
    known: KnownClip
    rows: list[Row]
    split: str = field(init=False)
    group: str = field(init=False)
    grouped_by: tuple[str, ...] | None = field(init=False)

    def __post_init__(self) -> None:
        self.split = self.known.split
        self.group = self.known.group
        self.grouped_by = self.known.grouped_by

    @property
    def roles(self) -> set[str]:
        """The roles in its rows."""
        return {role_in(cells) for _, cells in self.rows}

    @property
    def cells(self) -> dict[str, str]:
        """The cells of its first row."""
        return self.rows[0][1]

    @property
    def follows_to_other_class(self) -> bool:
        """Whether it has moved into another class's folder, and its label has not been edited."""
        return bool(self.rows) and self.cells["label"] == self.known.place.label != self.place.label

    def take(self, video: Video, clip: Clip) -> None:
        """Write what CoCon has chosen into the cells that were left to it, given the ``clip`` that it was."""
        role = video.splits.get("1", self.split) if clip.role is None or not clip.former else self.split
        group = self.group if clip.has_group else video.group
        for _, cells in self.rows:
            if cells.get("group") == self.group:
                cells["group"] = group
            if role != self.split and "split" in cells:
                cells["split"] = role
        self.group = group
        self.split = role
        self.grouped_by = video.grouped_by


def is_followed(settings: Dataset) -> bool:
    """Return whether a data set has a table of CoCon's that follows its folders."""
    if not isinstance(settings, FolderDataset) or not settings.follow_folders or settings.untrimmed:
        return False
    return settings.table is not None and known_clips_file(settings.table).exists()


def follow_folders(
    settings: FolderDataset, columns: Sequence[str], rows: Sequence[Row], path_of: Callable[[str], str]
) -> FollowedTable:
    """Return the table of a data set as its folders and the user's edits make it today.

    Args:
        settings: a data set that :func:`is_followed`.
        columns: the columns of its table.
        rows: the rows of its table. They are not changed.
        path_of: turns a cell of the column ``video`` into the path below the folder.

    Raises:
        MissingClipsError: most clips are missing, or a link to some of them is broken.
        DatasetError: rows name missing files, or edited labels do not fit the folders.
    """
    assert settings.table is not None
    folder = settings.videos
    known = read_known_clips(settings.table)
    videos = clips_below(folder)
    files = look_at(folder, videos, (clip.file for clip in known.clips if not clip.is_gone))
    recognised, lost = known.among(files)
    levels = _levels_of(videos, known.levels, recognised)
    places = places_of(levels, videos)

    rows_by_path: dict[str, list[Row]] = defaultdict(list)
    for where, cells in _decoded(rows, [clip.file.video for clip in known.clips]):
        rows_by_path[path_of(cells["video"])].append((where, dict(cells)))
    were_sorted = list(rows_by_path) == sorted(rows_by_path, key=natural_key)
    merge = _Merge(settings, columns, rows_by_path, known, {file.video for file in files})
    gone = merge.take_rows_of_lost(lost)
    clips = [
        merge.clip_of(file, place, recognised.get(file.video))
        for file, place in zip(files, places, strict=True)
    ]
    merge.update(clips, recognised, lacks_scenes=not (known.has_scenes or levels.has_classes))

    merged = [row for clip in clips for row in clip.rows]
    merged += [row for unknown in rows_by_path.values() for row in unknown]  # the listing reports these
    positions = {where: position for position, (where, _) in enumerate(rows)}
    if not were_sorted:
        merged.sort(key=lambda row: positions.get(row[0], len(rows)))
    untrained = [
        (str(folder / clip.file.video), merge.cells_of(clip.file, "", "none", clip.known.group))
        for clip in clips
        if (clip.known.is_tested or clip.known.is_left_out) and not clip.rows
    ]
    remembered = (*map(_remembered, clips), *gone)
    grouped_by = {where: clip.grouped_by or () for clip in clips for where, _ in clip.rows}
    today = KnownClips(levels, remembered, has_scenes=True)
    return FollowedTable(merged, untrained, today, merge.notices, grouped_by)


def _decoded(rows: Sequence[Row], paths: Sequence[str]) -> Sequence[Row]:
    """Decode a table that Excel has saved in Windows-1252, if its paths prove that encoding."""
    known = {unicodedata.normalize("NFC", path) for path in paths if not path.isascii()}
    written = {cells["video"] for _, cells in rows} - known
    if known.isdisjoint(map(from_windows_1252, written)):
        return rows
    return [
        (where, {column: from_windows_1252(cell) for column, cell in cells.items()}) for where, cells in rows
    ]


def role_in(cells: Mapping[str, str]) -> str:
    """Return the role in a row's column ``split``. Without that column, the clip is trained on."""
    return (role_of(cells["split"]) or UNUSED) if "split" in cells else TRAIN


def _levels_of(
    videos: Sequence[PurePosixPath], former: FolderLevels, recognised: Mapping[str, KnownClip]
) -> FolderLevels:
    """Read the folders anew, unless that would give another meaning to those that have not changed."""
    levels = FolderLevels.of(videos)
    if levels == former or not former.has_classes:
        return levels
    if not levels.has_classes:
        return former
    loses_split = former.split_level is not None and levels.split_level is None
    for video, then, now in zip(videos, places_of(former, videos), levels.places(videos), strict=True):
        clip = recognised.get(str(video))
        has_stayed = clip is not None and clip.file.video == str(video)
        if has_stayed and then.label and then.role != UNUSED and (loses_split or now.label != then.label):
            return former
    return levels


class _Merge:
    """Hands the rows of a table to its clips, and brings them up to date.

    Args:
        settings: the data set.
        columns: the columns of the table.
        rows_by_path: its rows. Those that belong to a clip are taken out.
        known: the clips of the last run.
        paths: the files of today.

    Attributes:
        notices: see :class:`FollowedTable`.
    """

    def __init__(
        self,
        settings: FolderDataset,
        columns: Sequence[str],
        rows_by_path: dict[str, list[Row]],
        known: KnownClips,
        paths: set[str],
    ) -> None:
        self._settings = settings
        self._folder = settings.videos
        self._table = settings.table
        self._columns = columns
        self._has_one_split = "split" in columns and not settings.folds
        self._rows_by_path = rows_by_path
        self._listed = len(rows_by_path)
        self._former_paths = {clip.file.video for clip in known.clips if not clip.is_gone}
        self._paths = paths
        self.notices: list[str] = []

    def take_rows_of_lost(self, lost: Sequence[KnownClip]) -> list[KnownClip]:
        """Return the clips that have no file, each with its last rows.

        Raises:
            MissingClipsError: they have probably not been deleted, and are only out of reach.
        """
        missing = [clip for clip in lost if not clip.is_gone and clip.file.video in self._rows_by_path]
        self._refuse_unreachable([clip.file.video for clip in missing])
        gone = []
        for clip in lost:
            rows = tuple(cells for _, cells in self._take_rows(clip))
            is_tested = role_in(rows[0]) == TEST if rows else clip.is_tested
            gone.append(replace(clip, is_gone=True, is_tested=is_tested, last_rows=rows or clip.last_rows))
        return gone

    def _refuse_unreachable(self, missing: Sequence[str]) -> None:
        folder = self._folder
        hint = (
            f"mount the disk or put them back; if they are gone for good, delete their rows in {self._table}"
        )
        if 2 * len(missing) > self._listed:
            fault = f"{len(missing):,} of {self._listed:,} clips are missing, such as {folder / missing[0]}"
            raise MissingClipsError(fault, hint)
        parents = {folder / parent for video in missing for parent in PurePosixPath(video).parents}
        for parent in sorted(parents):
            if parent.is_symlink() and not parent.exists():
                raise MissingClipsError(
                    f"{parent} is a link to {os.readlink(parent)}, which is missing", hint
                )

    def _take_rows(self, clip: KnownClip) -> list[Row]:
        """Take the rows at a clip's last path, unless another clip has got that path since it has left."""
        path = clip.file.video
        is_taken = clip.is_gone and (path in self._former_paths or path in self._paths)
        return [] if is_taken else self._rows_by_path.pop(path, [])

    def clip_of(self, file: SeenFile, place: Place, known: KnownClip | None) -> _Clip:
        """Return a file with its rows. One that the user has written for a new path comes first."""
        rows = [] if file.video in self._former_paths else self._rows_by_path.pop(file.video, [])
        if known is None:
            cells = rows[0][1] if rows else {}
            as_written = KnownClip(file, place, role_in(cells), cells.get("group", ""), grouped_by=())
            return _Clip(file, place, as_written, rows)
        former_rows = self._take_rows(known)
        rows = rows or former_rows
        if known.is_gone and not rows:
            role = TEST if known.is_tested else known.split
            last_rows = known.last_rows or [self.cells_of(file, known.place.label, role, known.group)]
            for cells in last_rows:  # the table may have other columns by now
                rows.append(self._new_row(file, {column: cells.get(column, "") for column in self._columns}))
        for _, cells in rows:
            cells["video"] = file.video
        return _Clip(file, place, known, rows)

    def update(self, clips: Sequence[_Clip], recognised: Collection[str], *, lacks_scenes: bool) -> None:
        """Bring the rows of the known clips up to date, and give the new clips theirs.

        Args:
            clips: all files of the folder.
            recognised: the paths of the known clips among them.
            lacks_scenes: whether the table has no classes, and its clips have never been grouped by scenes.
        """
        known = [clip for clip in clips if clip.file.video in recognised]
        new = {clip.file.video for clip in clips if clip.file.video not in recognised and not clip.rows}
        self._refuse_former_paths([clip for clip in known if not clip.rows])
        with_rows = [clip for clip in known if clip.rows]
        moves = ((clip.known.place.label, clip.place.label) for clip in with_rows)
        renamed = renamed_classes(moves, {clip.place.label for clip in clips})
        relabelled = renamed_in_table([(clip.known.place.label, clip.cells["label"]) for clip in with_rows])
        # A folder that gets the name that its rows have is no question.
        in_doubt = [clip for clip in with_rows if relabelled.get(clip.known.place.label) != clip.place.label]
        self._refuse_former_classes(in_doubt, renamed)
        arrived = [clip for clip in clips if clip.file.video in new or clip.follows_to_other_class]
        self._refuse_second_names(arrived, {renamed.get(name, name): relabelled[name] for name in relabelled})
        for clip in known:
            self._update_label(clip, renamed)
            self._update_split(clip)
        for clip in (clip for clip in clips if clip.file.video in new):
            cells = self.cells_of(clip.file, clip.place.label, clip.split, clip.group)
            clip.rows = [self._new_row(clip.file, cells)]
        self._choose([clip for clip in clips if clip.rows], new, lacks_scenes=lacks_scenes)

    def _refuse_former_paths(self, without_rows: Sequence[_Clip]) -> None:
        """Refuse rows without a file beside clips without a row, which would lose their labels."""
        stale = [path for path in self._rows_by_path if not lexists(self._folder / path)]
        if stale and without_rows:
            raise DatasetError(
                f"{self._table} has no row for {listed((clip.file.video for clip in without_rows), 3)}, and "
                f"there is no file {listed(stale, 3)}, as if a spreadsheet had been open during a run",
                "write today's paths and labels into such rows, or delete them with their edits and add "
                "--follow-folders",
            )

    def _refuse_former_classes(self, clips: Sequence[_Clip], renamed: Mapping[str, str]) -> None:
        """Refuse the edited labels whose meaning is lost since the folders of classes are ``renamed``."""
        classes = {clip.known.place.label for clip in clips}
        cell_by_text = {cells["label"]: cells["label"] for clip in clips for _, cells in clip.rows}
        if self._settings.is_multi_label:
            cell_by_text = manifest_cells(cell_by_text, self._settings.columns, classes)
        for clip in clips:
            folder = clip.known.place.label
            for where, cells in (row for row in clip.rows if row[1]["label"] != folder):
                label = cells["label"]
                gone = renamed.keys() & labels_in(cell_by_text[label])
                if (
                    label in classes and renamed.get(folder) == label
                ):  # the edit would look like the folder's own
                    gone = {folder}
                for name in sorted(gone):
                    wanted = folder if name == folder else renamed[name]
                    raise DatasetError(
                        f"{where}: you have labelled {cells['video']} '{label}', and the class '{name}' has "
                        f"moved into the folder '{renamed[name]}'",
                        f"move it back, or write '{wanted}' in the place of that class in every edited label",
                    )

    def _refuse_second_names(self, arrived: Sequence[_Clip], relabelled: Mapping[str, str]) -> None:
        """Refuse to give clips the name of a folder whose other clips the user has ``relabelled``."""
        for clip in arrived:
            folder = clip.place.label
            label = relabelled.get(folder, folder)
            if label != folder and folder not in labels_in(label):
                raise DatasetError(
                    f"{clip.file.video} would get the label '{folder}', but in {self._table} you have "
                    f"labelled the other clips of that folder '{label}'",
                    f"rename the folder to {label or '_unlabeled'}, or add its row with a label and a split",
                )

    def _update_label(self, clip: _Clip, renamed: Mapping[str, str]) -> None:
        former_folder = clip.known.place.label
        has_changed_class = clip.place.label not in (former_folder, renamed.get(former_folder))
        for _, cells in clip.rows:
            if cells["label"] == former_folder:
                cells["label"] = clip.place.label
            elif has_changed_class and cells["label"] != clip.place.label:
                self._notice_edit(clip, "label", cells["label"])

    def _update_split(self, clip: _Clip) -> None:
        role = clip.place.role
        former_folders = PurePosixPath(clip.known.file.video).parts[:-1]
        # Its training folder is no news if it only counts since a test folder has been added.
        was_in_training_folder = TRAIN in map(role_in_name, former_folders)
        is_news = role != TRAIN or not was_in_training_folder or clip.known.place.role is not None
        if role is None or role == clip.known.place.role or not is_news or not self._has_one_split:
            return
        for _, cells in clip.rows:
            is_left_out = role_of(cells["split"]) == UNUSED  # CoCon writes an empty cell, and never "none"
            if role_in(cells) == clip.known.split and not is_left_out:
                cells["split"] = role
            elif role_in(cells) != role:
                self._notice_edit(clip, "split", cells["split"])
        clip.split = role

    def _notice_edit(self, clip: _Clip, column: str, cell: str) -> None:
        self.notices.append(
            f"{clip.file.video} keeps the {column} '{cell}' that you have written into {self._table}, "
            "although its folder says otherwise"
        )

    def _choose(self, clips: Sequence[_Clip], new: Collection[str], *, lacks_scenes: bool) -> None:
        """Fill in the groups and roles that are left to CoCon, given the paths of the ``new`` clips."""
        persons = column_of_persons(self._columns)
        if persons and len({clip.cells[persons] for clip in clips} - {""}) < 2:
            persons = ""
        classes = {clip.place.label for clip in clips}
        has_test = any(TEST in clip.roles for clip in clips)
        listed_clips = []
        for clip in clips:
            former = None if clip.file.video in new else self._former(clip, classes, has_test=has_test)
            if former and lacks_scenes:
                former = former._replace(group="")
            listed_clips.append(self._as_clip(clip, persons, former))

        several = self._settings.is_multi_label
        labelled = sum(bool(clip.cells["label"]) for clip in clips)
        if is_split_by_folders(clip.place.role for clip in clips):
            videos = in_given_split(listed_clips)
        elif self._has_one_split and (has_test or any(classes) or labelled >= NEARLY_ALL * len(clips)):
            videos = split_clips(self._settings, listed_clips, several=several)
        else:
            videos = group_clips(self._settings, listed_clips, several=several)
        moved = []
        for clip, video, listed_clip in zip(clips, videos, listed_clips, strict=True):
            former_role = clip.split
            clip.take(video, listed_clip)
            if listed_clip.former and {former_role, clip.split} == {TRAIN, TEST}:
                moved.append(video.id)
        if moved:
            self.notices.append(
                f"the split of {self._table} follows the groups and the copies, and changes for "
                f"{counted(len(moved), 'clip')}: {listed(moved, 3)}"
            )

    def _former(self, clip: _Clip, classes: set[str], *, has_test: bool) -> Former:
        """Return a clip as the last run had it, given the folders of today's ``classes``."""
        was_class = not clip.place.group and clip.known.place.group in classes - {""}
        # A test clip that had lost its label with its folder is tested again once it has a class.
        is_settled = has_test and not (clip.split == UNUSED and clip.place.label)
        has_label = bool(clip.cells["label"]) and bool(is_settled or clip.known.place.label)
        # The side that it has got together with its whole class would leave that class untested or unlearned.
        is_open = was_class or (clip.split == UNUSED and clip.known.place.role == UNUSED)
        group = "" if was_class else clip.group
        role = None if is_open else clip.split
        return Former(self._id(clip.known.file.video), group, role, has_label, clip.grouped_by)

    def _as_clip(self, clip: _Clip, persons: str, former: Former | None) -> Clip:
        """Return a clip with what the user has written, given the column of ``persons``, if there is one."""
        cells = clip.cells
        name = self._id(clip.file.video)
        is_edited = cells.get("group", "") not in ("", clip.group)
        person = without_padding(cells[persons]) if persons else ""
        group = cells["group"] if is_edited else person
        role = clip.place.role
        is_left_out = clip.split == UNUSED and bool(cells["label"]) and bool(former and former.has_label)
        if former and (
            role is not None or clip.roles != {clip.split} or is_left_out or clip.split == VALIDATION
        ):
            role = role_in(cells)
        video = Video(name, os.path.join(self._folder, clip.file.video), cells["label"], group or name, {})
        return Clip(video, bool(group), clip.place.group, role, former)

    def _id(self, path: str) -> str:
        return recording_id(PurePosixPath(path), self._folder / path)

    def cells_of(self, file: SeenFile, label: str, role: str, group: str) -> dict[str, str]:
        """Return a row for the table's columns. In several splits of the user's, a new clip is trained on."""
        values = {"video": file.video, "label": label, "group": group}
        if self._has_one_split:
            values["split"] = role
        values |= dict.fromkeys(filter(split_number, self._columns), TRAIN)
        return {column: values.get(column, "") for column in self._columns}

    def _new_row(self, file: SeenFile, cells: dict[str, str]) -> Row:
        return f"{self._table}, the new row of {file.video}", cells


def _remembered(clip: _Clip) -> KnownClip:
    """Return what the next run will know about a file of the folder."""
    role = role_in(clip.cells) if clip.rows else TEST if clip.known.is_tested else UNUSED
    return KnownClip(
        clip.file,
        clip.place,
        clip.split,
        clip.group,
        is_tested=role == TEST,
        is_left_out=role == UNUSED if clip.rows else clip.known.is_left_out,
        grouped_by=clip.grouped_by,
    )
