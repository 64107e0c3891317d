"""Any week of a folder: its labels, splits and groups are those that the rules give.

A model of the rules runs beside the real table. The clips are a few bytes each, which no decoder reads.
"""

import contextlib
import csv
import itertools
import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeVar
from unittest import mock

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    precondition,
    rule,
    run_state_machine_as_test,
)

from cocon.config.schema import FolderDataset
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.folder.followed_table import TableUpdate, start_following
from cocon.own.setup.new_table import write_table_of_folder

T = TypeVar("T")
ANY = st.integers(0, 10**6)
ROLES = ("train", "test")
UNUSED_FOLDER = "incoming"


@dataclass
class Clip:
    """What the rules say about a clip. ``split`` and ``group`` are None until a run has chosen them."""

    folder: str
    name: str
    split_folder: str = ""
    is_present: bool = True
    listed_as: str = ""
    edited_label: str = ""
    split: str | None = None
    is_split_edited: bool = False
    group: str | None = None

    @property
    def path(self) -> str:
        return "/".join(filter(None, [self.split_folder, self.folder, f"{self.name}.mp4"]))


class Week(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.temporary = TemporaryDirectory()
        self.videos = Path(self.temporary.name, "videos")
        self.table = Path(self.temporary.name, "videos.csv")
        self.section = FolderDataset(
            kind="folder",
            recipe="small",
            shards=1,
            videos=self.videos,
            table=self.table,
            use_unlabelled=True,
            follow_folders=True,
        )
        self.numbers = itertools.count()
        self.clips: dict[bytes, Clip] = {}
        self.split_folders: tuple[str, ...] = ("",)

    @initialize(has_split_folders=st.booleans())
    def first_run(self, has_split_folders: bool) -> None:
        self.split_folders = ROLES if has_split_folders else ("",)
        # The clips of these two classes stay where they are, so that the levels keep their meaning.
        for folder, number in itertools.product(("run", "walk"), range(4)):
            self.put(folder, number)
        self.fixed = set(self.clips)
        for folder, number in itertools.product(("run", "walk", "jump"), range(4)):
            self.put(folder, number)
        write_table_of_folder(self.section)
        start_following(self.section)
        self.check()

    def teardown(self) -> None:
        try:
            if self.clips:
                self.run()
        finally:
            self.temporary.cleanup()

    # ---- the folders

    def put(self, folder: str, choice: int) -> None:
        number = next(self.numbers)
        clip = Clip(folder, f"clip{number}", self.split_folders[choice % len(self.split_folders)])
        content = f"the content of clip {number}".encode()
        self.clips[content] = clip
        self.write(content)

    def write(self, content: bytes) -> None:
        path = self.videos / self.clips[content].path
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        # Each file has a time of its own, whatever the clock's resolution is.
        os.utime(path, (0, 1_600_000_000 + next(self.numbers)))

    def relocate(self, clip: Clip, **changes: str) -> None:
        source = self.videos / clip.path
        vars(clip).update(changes)
        (self.videos / clip.path).parent.mkdir(parents=True, exist_ok=True)
        source.rename(self.videos / clip.path)

    def movable(self) -> list[Clip]:
        return [clip for content, clip in self.clips.items() if clip.is_present and content not in self.fixed]

    def classes(self) -> list[str]:
        return sorted({clip.folder for clip in self.clips.values() if clip.is_present})

    @rule(folder=ANY, split=ANY)
    def add_clip(self, folder: int, split: int) -> None:
        self.put(pick(self.classes(), folder), split)

    @rule(count=st.integers(1, 5))
    def add_class(self, count: int) -> None:
        folder = f"class{next(self.numbers)}"
        for number in range(count):
            self.put(folder, number)

    @precondition(lambda self: self.movable())
    @rule(which=ANY, folder=st.sampled_from(["run", "walk"]), split=ANY)
    def move_clip(self, which: int, folder: str, split: int) -> None:
        clip = pick(self.movable(), which)
        self.relocate(clip, folder=folder, split_folder=pick(self.split_folders, split))

    @precondition(lambda self: self.movable())
    @rule(which=ANY)
    def rename_clip(self, which: int) -> None:
        self.relocate(pick(self.movable(), which), name=f"{next(self.numbers)}renamed")

    @precondition(lambda self: len(self.movable()) > 1)
    @rule(which=ANY, other=ANY)
    def swap_names(self, which: int, other: int) -> None:
        first = pick(self.movable(), which)
        second = pick([clip for clip in self.movable() if clip is not first], other)
        if not first.listed_as or not second.listed_as:
            return  # a new clip at the path of one that is then deleted counts as that clip, coded anew
        places = [
            {key: getattr(clip, key) for key in ("folder", "name", "split_folder")}
            for clip in (first, second)
        ]
        self.relocate(first, name="aside")
        self.relocate(second, **places[0])
        self.relocate(first, **places[1])

    @precondition(lambda self: set(self.classes()) - {"run", "walk"})
    @rule(which=ANY, is_deleted=st.booleans())
    def rename_or_delete_class(self, which: int, is_deleted: bool) -> None:
        folder = pick(sorted(set(self.classes()) - {"run", "walk"}), which)
        new_name = f"class{next(self.numbers)}"
        for clip in (clip for clip in self.movable() if clip.folder == folder):
            if is_deleted:
                self.delete(clip)
            else:
                self.relocate(clip, folder=new_name)

    @precondition(lambda self: self.movable())
    @rule(which=ANY)
    def delete_clip(self, which: int) -> None:
        self.delete(pick(self.movable(), which))

    def delete(self, clip: Clip) -> None:
        (self.videos / clip.path).unlink()
        clip.is_present = False

    @precondition(lambda self: not all(clip.is_present for clip in self.clips.values()))
    @rule(which=ANY)
    def restore_clip(self, which: int) -> None:
        content = pick([content for content, clip in self.clips.items() if not clip.is_present], which)
        self.clips[content].is_present = True
        self.write(content)

    @precondition(lambda self: self.split_folders == ROLES and self.movable())
    @rule(which=ANY)
    def set_aside(self, which: int) -> None:
        self.relocate(pick(self.movable(), which), split_folder=UNUSED_FOLDER)

    @rule(which=ANY, layout=st.sampled_from(["day{day}/{folder}", "", "{folder}/day{day}", "all"]))
    def undo_wrong_layout(self, which: int, layout: str) -> None:
        """Correct a label to another class, run on a wrong layout, and move all clips back."""
        if self.is_stopped():
            return
        self.run()
        corrected = pick([self.clips[content] for content in sorted(self.fixed)], which)
        # A folder whose clips all have the label of another counts as merged with it.
        if not any(clip.edited_label in ("run", "walk") for clip in self.clips.values()):
            corrected.edited_label = "run" if corrected.folder == "walk" else "walk"
            self.write_cell(corrected, "label", corrected.edited_label)
        present = [clip for clip in self.clips.values() if clip.is_present]
        folders = [clip.folder for clip in present]
        for number, clip in enumerate(present):
            self.relocate(clip, folder=layout.format(day=int(number % 4 == 0), folder=clip.folder))
        with contextlib.suppress(DatasetError):  # it stops where the corrected label would lose its meaning
            TableUpdate(self.section).write()
            for clip in present:  # the split has followed the groups of that layout
                clip.split = clip.split if clip.is_split_edited else None
                clip.group = clip.group if (clip.group or "").startswith("person") else None
        for clip, folder in zip(present, folders, strict=True):
            self.relocate(clip, folder=folder)
        self.run()

    # ---- the table

    def rows(self) -> list[dict[str, str]]:
        with self.table.open(newline="") as file:
            return list(csv.DictReader(file))

    @rule(which=ANY, edit=st.sampled_from(["label", "group", "validation", "none"]))
    def edit(self, which: int, edit: str) -> None:
        clip = pick([clip for clip in self.clips.values() if clip.listed_as], which)
        if edit == "label":
            clip.edited_label = f"own{next(self.numbers)}"
            self.write_cell(clip, "label", clip.edited_label)
        elif edit == "group":
            clip.group = f"person{next(self.numbers)}"
            self.write_cell(clip, "group", clip.group)
        else:
            clip.split = "" if edit == "none" else edit
            clip.is_split_edited = True
            self.write_cell(clip, "split", edit)

    def write_cell(self, clip: Clip, column: str, text: str) -> None:
        rows = self.rows()
        (row,) = (row for row in rows if row["video"] == clip.listed_as)
        row[column] = text
        with self.table.open("w", newline="") as file:
            writer = csv.DictWriter(file, list(row))
            writer.writeheader()
            writer.writerows(reversed(rows))

    # ---- the runs

    @rule()
    def run(self) -> None:
        if not self.is_stopped():
            planned = list_videos(self.section)
            TableUpdate(self.section).write()
            assert list_videos(self.section) == planned, "the jobs list what the plan has listed"
            assert not TableUpdate(self.section).is_needed
            self.check()

    @rule(renames=st.integers(0, 3))
    def killed_run(self, renames: int) -> None:
        """Each file gets its content by a rename. The run is killed before one of these."""
        if self.is_stopped():
            return
        before = self.table.read_bytes()
        replace = Path.replace
        counter = itertools.count()

        def replace_until_killed(source: Path, target: Path) -> Path:
            if next(counter) == renames:
                raise KeyboardInterrupt
            return replace(source, target)

        update = TableUpdate(self.section)
        with mock.patch.object(Path, "replace", replace_until_killed), contextlib.suppress(KeyboardInterrupt):
            update.write()
        if self.table.read_bytes() != before or not TableUpdate(self.section).is_needed:
            self.check()

    def is_stopped(self) -> bool:
        listed = [clip for clip in self.clips.values() if clip.listed_as]
        if 2 * sum(not clip.is_present for clip in listed) <= len(listed):
            return False
        with pytest.raises(DatasetError, match="clips are missing"):
            list_videos(self.section)
        return True

    def check(self) -> None:
        videos = {video.path.read_bytes(): video for video in list_videos(self.section)}
        present = {content: clip for content, clip in self.clips.items() if clip.is_present}
        assert videos.keys() == present.keys()
        assert sorted(row["video"] for row in self.rows()) == sorted(clip.path for clip in present.values())
        learned = {clip.folder for clip in present.values() if clip.split_folder in ("", "train")}
        for content, clip in present.items():
            video = videos[content]
            assert video.label == (clip.edited_label or (clip.folder if clip.folder in learned else ""))
            if clip.split_folder and not clip.is_split_edited:
                is_used = clip.folder in learned and clip.split_folder != UNUSED_FOLDER
                clip.split = clip.split_folder if is_used else ""
            assert video.splits["1"] in (ROLES if clip.split is None else [clip.split])
            assert clip.group in (None, video.group)
            clip.split = video.splits["1"]
            clip.group = video.group
        for clip in self.clips.values():
            clip.listed_as = clip.path if clip.is_present else ""


def pick(items: Sequence[T], number: int) -> T:
    return items[number % len(items)]


def test_test_clips_that_have_lain_without_classes_are_tested_again() -> None:
    week = Week()
    week.first_run(has_split_folders=False)
    tested = [clip for clip in week.clips.values() if clip.split == "test"]
    # This clip keeps its label meanwhile, so the project is never without a test.
    tested[0].edited_label = "run" if tested[0].folder == "walk" else "walk"
    week.write_cell(tested[0], "label", tested[0].edited_label)
    week.undo_wrong_layout(which=0, layout="")
    assert {clip.split for clip in tested} == {"test"}
    week.teardown()


@pytest.mark.parametrize("examples", [6, pytest.param(20, marks=pytest.mark.thorough)])
def test_labels_splits_and_groups_follow_the_rules(examples: int) -> None:
    options = settings(
        max_examples=examples,
        stateful_step_count=25,
        deadline=None,
        database=None,
        phases=[Phase.generate],  # shrinking takes minutes
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(0)(Week), settings=options)
