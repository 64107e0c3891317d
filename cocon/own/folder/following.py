"""Reconciles the table that CoCon has written for a folder with what the folder holds today.

It is a merge of three sides: the folders, the table, and the :mod:`known clips
<cocon.own.folder.known_clips>` of the last run, which tell what has changed on the other two.

* A cell follows the folders, unless the user has edited it.
* A moved clip keeps its split and its group, unless its new folder names others.
* A :mod:`new clip <cocon.own.folder.new_clips>` gets a row. A deleted clip loses its row, and gets it back
  if it returns.
* A layout that is undone gives its clips their labels, groups and held-out splits back.
* Clips that are named after one recording get one group. If no clip is tested, all are split anew.
* A :mod:`group <cocon.own.split.grouping>` that has come to lie on both sides goes to one, unless the folders
  or the user have chosen the split of any of its clips.
* Otherwise a test clip is trained on only after the user has moved it into a training folder, or edited its
  split.

Nothing is written here, so a dry run sees the same videos as a run.
"""

import os
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath

from cocon.config.schema import Columns, Dataset, FolderDataset
from cocon.datasets.known.recognition import SeenFile, look_at
from cocon.datasets.label_sets import cell_of, labels_in
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, role_of
from cocon.errors import DatasetError
from cocon.files.videos import video_id
from cocon.own.folder.class_names import ClassNames, Labelled, renamed_classes
from cocon.own.folder.folder_table import clips_below
from cocon.own.folder.known_clips import (
    KnownClip,
    KnownClips,
    PreviousLocation,
    known_clips_file,
    read_known_clips,
)
from cocon.own.folder.levels import FolderLevels, Place, role_in_name
from cocon.own.folder.new_clips import (
    SplitClip,
    groups_of_names,
    groups_to_test,
    named_group,
    place_new_clips,
)
from cocon.own.labels.cells import manifest_cells
from cocon.own.split.contents import Contents
from cocon.own.split.grouping import find_groups, joined_groups, joining_files
from cocon.own.tables.columns import EMPTY, Row, split_number
from cocon.own.tables.group_column import column_of_persons, without_padding
from cocon.text.decoding import from_windows_1252
from cocon.text.words import counted, listed, natural_key


@dataclass(frozen=True)
class FollowedTable:
    """A table after it has followed its folders.

    Attributes:
        rows: its rows. Those that it had already keep their file and line.
        untrained: further rows that are not written. They keep test clips and unused ones whose rows the
            user has deleted out of the training.
        known: what the next run needs to know.
        notices: sentences on where the table and the folders contradict each other, and on a changed split.
    """

    rows: list[Row]
    untrained: list[Row]
    known: KnownClips
    notices: list[str]


@dataclass
class _Clip:
    """A file of the folder.

    Attributes:
        file: the file as it is today.
        place: what its folders say today.
        known: what was known about it when its rows were written.
        rows: its row, or one for each of its ranges.
        split: the role that CoCon gives it today, whatever the user makes of that.
        group: likewise its group.
        label_folder: the folder of a class that it was in when its rows got their labels.
        labels: see :class:`KnownClip`; they begin with the row as it was read.
    """

    file: SeenFile
    place: Place
    known: KnownClip
    rows: list[Row]
    split: str = field(init=False)
    group: str = field(init=False)
    label_folder: str = field(init=False)
    labels: tuple[tuple[str, str], ...] = field(init=False)

    def __post_init__(self) -> None:
        self.split = self.known.split
        self.group = self.known.group
        self.label_folder = self.known.place.label
        as_read = tuple((self.label_folder, cells["label"]) for _, cells in self.rows[:1])
        is_edited = self.known.labels[:1] != as_read
        self.labels = as_read if is_edited else self.known.labels

    @property
    def last_time_here(self) -> PreviousLocation | None:
        """The record of its last stay in today's folders, if it has just returned to them."""
        if self.place == self.known.place:
            return None
        return next((earlier for earlier in self.known.earlier if earlier.place == self.place), None)

    @property
    def roles(self) -> set[str]:
        """The roles in its rows."""
        return {role_in(cells) for _, cells in self.rows}

    @property
    def has_dealt_split(self) -> bool:
        """Whether CoCon has chosen its role, and neither its folder nor the user."""
        return self.place.role is None and self.roles == {self.split}

    @property
    def has_kept_group(self) -> bool:
        """Whether its folder and its row name the group that CoCon had given it."""
        groups = {cells.get("group", self.group) for _, cells in self.rows}
        return self.place.group == self.known.place.group and groups == {self.known.group}

    def take_side(self, side: str) -> None:
        """Give it the role of its group. Without a label it cannot be tested."""
        has_label = all(cells["label"] for _, cells in self.rows)
        self.split = side if has_label or side != TEST else UNUSED
        for _, cells in self.rows:
            cells["split"] = self.split

    def as_split_clip(self) -> SplitClip:
        if not self.rows:
            role = TEST if self.known.is_tested else UNUSED
            return SplitClip(self.file, self.place, "", role, self.group)
        _, cells = self.rows[0]
        group = cells.get("group") or self.group
        return SplitClip(self.file, self.place, cells["label"], role_in(cells), group, group != self.group)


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
        DatasetError: most clips are missing, or a link to some of them is broken.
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
    has_first_classes = levels.has_classes and not known.levels.has_classes
    lacks_scenes = not (known.has_scenes or levels.has_classes)
    merge.update(clips, recognised, gone, has_first_classes=has_first_classes, lacks_scenes=lacks_scenes)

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
    return FollowedTable(merged, untrained, KnownClips(levels, remembered, has_scenes=True), merge.notices)


def _decoded(rows: Sequence[Row], paths: Sequence[str]) -> Sequence[Row]:
    """Decode a table that Excel has saved in Windows-1252, if its paths prove that encoding."""
    known = {unicodedata.normalize("NFC", path) for path in paths if not path.isascii()}
    written = {cells["video"] for _, cells in rows} - known
    if known.isdisjoint(map(from_windows_1252, written)):
        return rows
    return [
        (where, {column: from_windows_1252(cell) for column, cell in cells.items()}) for where, cells in rows
    ]


def places_of(levels: FolderLevels, videos: Sequence[PurePosixPath]) -> list[Place]:
    """Return what the folders say about videos. As in a new table, a class needs a clip to learn from."""
    places = levels.places(videos)
    classes = {place.label for place in places if place.role in (TRAIN, None)} - EMPTY - {""}
    return [place if place.label in classes else _without_label(place) for place in places]


def _without_label(place: Place) -> Place:
    return Place("", UNUSED if place.role == TEST else place.role, place.group)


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
        self._of_label_sets = settings.columns if settings.is_multi_label else None
        self._has_one_split = "split" in columns and not settings.folds
        self._rows_by_path = rows_by_path
        self._listed = len(rows_by_path)
        self._former_paths = {clip.file.video for clip in known.clips if not clip.is_gone}
        self._paths = paths
        self.notices: list[str] = []

    def take_rows_of_lost(self, lost: Sequence[KnownClip]) -> list[KnownClip]:
        """Return the clips that have no file, each with its last rows.

        Raises:
            DatasetError: they have probably not been deleted, and are only out of reach.
        """
        missing = [clip for clip in lost if not clip.is_gone and clip.file.video in self._rows_by_path]
        self._refuse_unreachable([clip.file.video for clip in missing])
        gone = []
        for last_known in lost:
            taken, clip = self._take_rows(last_known)
            rows = tuple(cells for _, cells in taken)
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
            raise DatasetError(fault, hint)
        parents = {folder / parent for video in missing for parent in PurePosixPath(video).parents}
        for parent in sorted(parents):
            if parent.is_symlink() and not parent.exists():
                raise DatasetError(f"{parent} is a link to {os.readlink(parent)}, which is missing", hint)

    def _take_rows(self, clip: KnownClip) -> tuple[list[Row], KnownClip]:
        """Take the rows at a clip's last path, or else at an earlier one that no other clip has had since.

        Returns:
            The rows, and the clip as it was known when these were written.
        """
        taken = []
        for location in clip.locations:
            path = location.video
            is_own = path == clip.file.video and not clip.is_gone
            is_free = path not in self._former_paths and path not in self._paths
            if (is_own or is_free) and path in self._rows_by_path:
                taken.append((self._rows_by_path.pop(path), clip.as_at(location)))
        return taken[0] if taken else ([], clip)

    def clip_of(self, file: SeenFile, place: Place, known: KnownClip | None) -> _Clip:
        """Return a file with its rows. One that the user has written for a new path comes first."""
        rows = [] if file.video in self._former_paths else self._rows_by_path.pop(file.video, [])
        if known is None:
            cells = rows[0][1] if rows else {}
            return _Clip(file, place, KnownClip(file, place, role_in(cells), cells.get("group", "")), rows)
        former_rows, known = self._take_rows(known)
        rows = rows or former_rows
        if known.is_gone and not rows:
            role = TEST if known.is_tested else known.split
            last_rows = known.last_rows or [self.cells_of(file, known.place.label, role, known.group)]
            for cells in last_rows:  # the table may have other columns by now
                rows.append(self._new_row(file, {column: cells.get(column, "") for column in self._columns}))
        for _, cells in rows:
            cells["video"] = file.video
        return _Clip(file, place, known, rows)

    def update(
        self,
        clips: Sequence[_Clip],
        recognised: Mapping[str, KnownClip],
        gone: Sequence[KnownClip],
        *,
        has_first_classes: bool,
        lacks_scenes: bool,
    ) -> None:
        """Bring the rows of the known clips up to date, and give the new clips theirs.

        Args:
            clips: all files of the folder.
            recognised: the known clips among them, by path.
            gone: the clips that have no file.
            has_first_classes: whether the folders had no classes before. The clips that get their first
                label from them are then split like new ones.
            lacks_scenes: whether the table has no classes, and its clips have never been grouped by scenes.
        """
        known = [clip for clip in clips if clip.file.video in recognised]
        new = [clip for clip in clips if clip.file.video not in recognised and not clip.rows]
        if has_first_classes:
            new += [clip for clip in known if clip.place.label and _is_untouched(clip)]
        if lacks_scenes:
            new += [clip for clip in known if clip.roles == {TRAIN} and _is_untouched(clip)]
        classes = {clip.place.label for clip in clips}
        _undo_merged_classes(known, classes)
        if self._of_label_sets:
            _rename_among_several(known, classes, self._of_label_sets)
        names = ClassNames.of(
            [_labelled(clip, cells) for clip in known for _, cells in clip.rows[:1]], classes
        )
        stayed = (clip for clip in known if clip.place.group == clip.known.place.group)
        groups_by_name = groups_of_names(clip.as_split_clip() for clip in stayed)
        renamed_parts = _renamed_parts_of_groups(known)
        for clip in known:
            self._update_label(clip, names)
            self._update_split(clip)
            if (clip.known.place.group, clip.place.group) not in renamed_parts:
                self._update_group(clip, named_group(clip.place, groups_by_name), classes)

        if self._has_one_split and not has_first_classes and _have_no_test(known, gone):
            new += [clip for clip in known if clip.rows]
        new_paths = {clip.file.video for clip in new}
        settled = [clip.as_split_clip() for clip in clips if clip.file.video not in new_paths]
        new.sort(key=lambda clip: natural_key(clip.file.video))
        unplaced = [SplitClip(clip.file, clip.place, names.of_folder(clip.place.label)) for clip in new]
        absent = [_as_absent(clip) for clip in gone]
        placed = place_new_clips(self._settings, unplaced, settled, absent) if new else []
        for clip, assigned in zip(new, placed, strict=True):
            self._assign(clip, assigned)
        self._join_recordings([clip for clip in clips if clip.rows])
        if self._has_one_split:
            self._unite_groups([clip for clip in clips if clip.rows], new_paths)

    def _update_label(self, clip: _Clip, names: ClassNames) -> None:
        former_folder = clip.label_folder
        has_changed_class = clip.place.label not in (former_folder, names.renamed.get(former_folder))
        for _, cells in clip.rows:
            cells["label"] = names.of_clip(_labelled(clip, cells))
            if has_changed_class and cells["label"] != names.of_folder(clip.place.label):
                self._notice_edit(clip, "label", cells["label"])

    def _update_split(self, clip: _Clip) -> None:
        role = clip.place.role
        former_folders = PurePosixPath(clip.known.file.video).parts[:-1]
        # Its training folder is no news if it only counts since a test folder has been added.
        was_in_training_folder = TRAIN in map(role_in_name, former_folders)
        is_news = role != TRAIN or not was_in_training_folder or clip.known.place.role is not None
        # It may have come into the test only with the group of a layout that is now undone.
        has_left_group = clip.known.place.role is None and clip.known.place.group not in (
            "",
            clip.place.group,
        )
        if role is None and clip.last_time_here and (clip.known.split != TEST or has_left_group):
            role = clip.last_time_here.split
        if role is None or role == clip.known.place.role or not is_news or not self._has_one_split:
            return
        for _, cells in clip.rows:
            is_left_out = role_of(cells["split"]) == UNUSED  # CoCon writes an empty cell, and never "none"
            if role_in(cells) == clip.known.split and not is_left_out:
                cells["split"] = role
            elif role_in(cells) != role:
                self._notice_edit(clip, "split", cells["split"])
        clip.split = role

    def _update_group(self, clip: _Clip, group: str, classes: Collection[str]) -> None:
        """Give a clip that has moved the ``group`` that its new path names, or the one that it had there."""
        has_moved = clip.file.video != clip.known.file.video
        if not has_moved or clip.place.group == clip.known.place.group or "group" not in self._columns:
            return
        if clip.last_time_here:
            group = clip.last_time_here.group
        elif not clip.place.group and clip.known.place.group in classes:  # a class was taken for a group
            group = video_id(PurePosixPath(clip.file.video), self._folder / clip.file.video)
        elif not clip.place.group:
            return
        for _, cells in clip.rows:
            if cells["group"] == clip.known.group:
                cells["group"] = group
            elif cells["group"] != group:
                self._notice_edit(clip, "group", cells["group"])
        clip.group = group

    def _notice_edit(self, clip: _Clip, column: str, cell: str) -> None:
        self.notices.append(
            f"{clip.file.video} keeps the {column} '{cell}' that you have written into {self._table}, "
            "although its folder says otherwise"
        )

    def _join_recordings(self, clips: Sequence[_Clip]) -> None:
        """Give one group to the clips of each recording, in the cells that the user has not edited."""
        if any(clip.place.role == TEST for clip in clips):
            return
        settled = [clip.as_split_clip().as_clip(self._folder, is_settled=True) for clip in clips]
        groups = find_groups(settled, Contents(self._settings, [clip.video for clip in settled]))
        for clip, before, group in zip(clips, settled, groups, strict=True):
            if group != before.video.group:
                for _, cells in clip.rows:
                    if cells.get("group") == clip.group:
                        cells["group"] = group
                clip.group = group

    def _unite_groups(self, clips: Sequence[_Clip], new_paths: Collection[str]) -> None:
        """Give one side to each group that only CoCon's own split divides."""
        if not any(clip.place.role is None and clip.split == TEST for clip in clips):
            return
        members: dict[str, list[_Clip]] = defaultdict(list)
        for clip, group in zip(clips, self._joined_groups(clips), strict=True):
            if clip.roles != {UNUSED}:
                members[group].append(clip)
        divided = {
            group: in_group
            for group, in_group in members.items()
            if {TRAIN, TEST} <= {clip.split for clip in in_group}
            and all(clip.has_dealt_split for clip in in_group)
        }
        if not divided:
            return
        sides = {group: _side_of(in_group, new_paths) for group, in_group in divided.items()}
        settled: list[SplitClip] = []
        undecided: list[SplitClip] = []
        for group, in_group in members.items():
            for member in map(_Clip.as_split_clip, in_group):
                if side := sides.get(group, member.role):
                    settled.append(replace(member, role=side))
                else:
                    undecided.append(replace(member, role=TRAIN, group=group))
        mostly_tested = {
            group
            for group, in_group in divided.items()
            if 2 * sum(clip.split == TEST for clip in in_group) > len(in_group)
        }
        tested = groups_to_test(undecided, undecided, settled, mostly_tested)
        moved = []
        for group, in_group in divided.items():
            side = sides[group] or (TEST if group in tested else TRAIN)
            for clip in (clip for clip in in_group if clip.split != side):
                clip.take_side(side)
                if clip.file.video not in new_paths:
                    moved.append(clip.file.video)
        if moved:
            self.notices.append(
                f"the split of {self._table} follows the groups, and changes for "
                f"{counted(len(moved), 'clip')}: {listed(moved, 3)}{self._copies_of(moved, clips)}"
            )

    def _copies_of(self, moved: Collection[str], clips: Sequence[_Clip]) -> str:
        """Return a clause on the files that tie some clips to other groups, or "" if there are none."""
        videos = [clip.as_split_clip().as_clip(self._folder, is_settled=True).video for clip in clips]
        groups = {video.group for video in videos if video.id in moved}
        pairs = [
            f"{a.id} = {b.id}"
            for a, b in joining_files(self._settings, videos)
            if a.group != b.group and {a.group, b.group} & groups
        ]
        return f"; copies or shared files join groups: {listed(pairs, 3, quoted=False)}" if pairs else ""

    def _joined_groups(self, clips: Sequence[_Clip]) -> list[str]:
        """Return the group of each clip. Its folder counts unless the user has written another."""
        persons = column_of_persons(self._columns)
        if persons and len({clip.rows[0][1][persons] for clip in clips} - {""}) < 2:
            persons = ""
        videos = []
        names = []
        for clip in clips:
            _, cells = clip.rows[0]
            path = clip.file.video
            group = cells.get("group") or clip.group
            videos.append(Video(path, os.path.join(self._folder, path), cells["label"], group or path, {}))
            own_names = {"folder": clip.place.group if group == clip.group else ""}
            own_names["person"] = without_padding(cells[persons]) if persons else ""
            names.append([(kind, name) for kind, name in own_names.items() if name])
        return joined_groups(videos, Contents(self._settings, videos), names)

    def _assign(self, clip: _Clip, assigned: SplitClip) -> None:
        """Write the label, the split and the group of a new clip into its row."""
        cells = self.cells_of(clip.file, assigned.label, assigned.role, assigned.group)
        clip.rows = clip.rows or [self._new_row(clip.file, cells)]
        for _, row in clip.rows:
            row.update({column: cells[column] for column in ("split", "group") if column in cells})
        clip.split = assigned.role
        clip.group = assigned.group

    def cells_of(self, file: SeenFile, label: str, role: str, group: str) -> dict[str, str]:
        """Return a row for the table's columns. In several splits of the user's, a new clip is trained on."""
        values = {"video": file.video, "label": label, "group": group}
        if self._has_one_split:
            values["split"] = role
        values |= dict.fromkeys(filter(split_number, self._columns), TRAIN)
        return {column: values.get(column, "") for column in self._columns}

    def _new_row(self, file: SeenFile, cells: dict[str, str]) -> Row:
        return f"{self._table}, the new row of {file.video}", cells


def _have_no_test(clips: Sequence[_Clip], gone: Sequence[KnownClip]) -> bool:
    """Return whether CoCon's own groups have left the classes no test, so that all may be chosen again."""
    if len({clip.place.label for clip in clips} - {""}) < 2 or any(clip.is_tested for clip in gone):
        return False
    return all(clip.roles == {TRAIN} and clip.has_dealt_split and clip.has_kept_group for clip in clips)


def _side_of(clips: Sequence[_Clip], new_paths: Collection[str]) -> str:
    """Return the role on which the labelled clips that were in a group first agree, or "" if they do not."""
    known = [clip for clip in clips if clip.file.video not in new_paths and clip.as_split_clip().label]
    roles = {clip.split for clip in known if clip.has_kept_group} or {clip.split for clip in known}
    return roles.pop() if len(roles) == 1 else ""


def _renamed_parts_of_groups(clips: Sequence[_Clip]) -> set[tuple[str, str]]:
    """Return the former and the new name of each renamed folder that shares its group with other folders.

    Such folders have been found to show one scene, which a new name does not change.
    """
    new_names: dict[str, set[str]] = defaultdict(set)
    folders_by_group: dict[str, set[str]] = defaultdict(set)
    for clip in clips:
        if clip.known.place.group:
            new_names[clip.known.place.group].add(clip.place.group)
            folders_by_group[clip.known.group].add(clip.known.place.group)
    parts = {name for names in folders_by_group.values() if len(names) > 1 for name in names}
    renamed = [name for name in parts if len(new_names[name]) == 1]
    return {(name, new_name) for name in renamed for new_name in new_names[name] if new_name not in new_names}


def _undo_merged_classes(clips: Sequence[_Clip], classes: Collection[str]) -> None:
    """Give the rows their former labels where the folders of classes have returned, in place."""
    returned = {clip.place.label for clip in clips}
    returned -= {clip.known.place.label for clip in clips if not clip.known.is_gone}
    names = ClassNames.of([_labelled(clip, cells) for clip in clips for _, cells in clip.rows[:1]], classes)
    for clip in (clip for clip in clips if len(clip.rows) == 1):
        _, cells = clip.rows[0]
        label = names.label_before_merge(_labelled(clip, cells), clip.labels[1:], returned)
        if label is not None:
            cells["label"] = label
            clip.label_folder = clip.place.label


def _rename_among_several(clips: Sequence[_Clip], classes: Collection[str], columns: Columns) -> None:
    """Give a class whose folder has been renamed its new name in the cells with several labels, in place."""
    renamed = renamed_classes(((clip.label_folder, clip.place.label) for clip in clips), classes)
    rows = [cells for clip in clips for _, cells in clip.rows] if renamed else []
    label_sets = manifest_cells((cells["label"] for cells in rows), columns, [*classes, *renamed])
    for cells in rows:
        labels = labels_in(label_sets[cells["label"]])
        if len(labels) > 1 and not renamed.keys().isdisjoint(labels):
            cells["label"] = cell_of(renamed.get(label, label) for label in labels)


def _labelled(clip: _Clip, cells: Mapping[str, str]) -> Labelled:
    return Labelled(clip.label_folder, clip.place.label, cells["label"])


def _is_untouched(clip: _Clip) -> bool:
    """Return whether a clip has a row without a label, in which the user has edited nothing."""
    ours = ("", clip.known.split, clip.known.group)
    rows = {(cells["label"], role_in(cells), cells.get("group", clip.known.group)) for _, cells in clip.rows}
    return rows == {ours}


def _as_absent(clip: KnownClip) -> SplitClip:
    rows = [("", cells) for cells in clip.last_rows]
    return _Clip(clip.file, clip.place, clip, rows).as_split_clip()


def _remembered(clip: _Clip) -> KnownClip:
    """Return what the next run will know about a file of the folder."""
    by_path = {location.video: location for location in clip.known.locations}
    earlier = tuple(location for path, location in by_path.items() if path != clip.file.video)
    role = clip.as_split_clip().role
    as_written = [(clip.place.label, cells["label"]) for _, cells in clip.rows[:1]]
    labels = tuple(dict.fromkeys([*as_written, *clip.labels]))
    return KnownClip(
        clip.file,
        clip.place,
        clip.split,
        clip.group,
        is_tested=role == TEST,
        earlier=earlier,
        is_left_out=role == UNUSED if clip.rows else clip.known.is_left_out,
        labels=labels if len(labels) > 1 else (),
    )
