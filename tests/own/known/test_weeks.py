"""Any week of paired clips or recordings: each keeps its partners, its rows and its split under any name.

tests/own/folder/test_following_machine.py has the rules of the table that follows its folders.
"""

import os
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule, run_state_machine_as_test

from cocon.datasets.listing import Listing
from cocon.datasets.manifest import write_manifest
from cocon.errors import CoConError
from cocon.workflow.stages.pretrained_clips import threshold_of
from cocon.workflow.stages.training_data import TrainingData
from tests.own.folder.test_following_machine import ANY, pick
from tests.own.known.projects import FOLDERS, KINDS, OWN_TABLE, RECORDINGS, SUFFIXES, SmallProject, Take

SPLITS = st.sampled_from(["train", "test", "none"])


class Weeks(RuleBasedStateMachine):
    def __init__(self, kind: str) -> None:
        super().__init__()
        self.temporary = TemporaryDirectory()
        self.user = SmallProject(Path(self.temporary.name), kind)
        self.has_own_splits = kind in (OWN_TABLE, RECORDINGS)
        # These keep a training clip and a test clip in each class.
        self.fixed = [take for take in self.user.takes if take.row.endswith(("0", "4"))]
        self.listed: list[Take] = []
        self.learned: set[Take] = set()
        self.recorded: dict[str, object] = {}
        self.check(self.user.project.lists.listing("mine"))

    def teardown(self) -> None:
        try:
            self.run()
        finally:
            self.temporary.cleanup()

    def known(self) -> list[Take]:
        return [take for take in self.user.takes if take in self.listed]

    def changeable(self) -> list[Take]:
        return [take for take in self.user.takes if take not in self.fixed]

    @rule(which=ANY, folder=st.sampled_from(list(SUFFIXES)))
    def rename_file(self, which: int, folder: str) -> None:
        take = pick(self.known(), which)
        parent = take.names[folder].partition("/")[0]
        has_namesake = sum(Path(other.row).name == Path(take.row).name for other in self.user.takes) > 1
        self.user.rename(take, f"{parent}/renamed{next(self.user.numbers)}", folder)
        if self.user.kind == RECORDINGS and has_namesake:  # its rows would find that by the name alone
            self.user.write_table()

    @rule(label=st.sampled_from(["run", "walk"]), folder=st.sampled_from(list(SUFFIXES)))
    def rename_class_folder(self, label: str, folder: str) -> None:
        parent = f"{label}{next(self.user.numbers)}"
        for take in (take for take in self.known() if take.label == label):
            self.user.rename(take, f"{parent}/{take.names[folder].partition('/')[2]}", folder)
        if self.user.kind == RECORDINGS:  # their rows would find them by the name of the file alone
            self.user.write_table()

    @rule(label=st.sampled_from(["run", "walk"]), split=SPLITS)
    def add_take(self, label: str, split: str) -> None:
        self.user.add(f"{label}/{next(self.user.numbers)}", split)
        self.user.write_table()

    @precondition(lambda self: len(self.changeable()) > 3)
    @rule(which=ANY)
    def delete_take(self, which: int) -> None:
        take = pick(self.changeable(), which)
        for folder in SUFFIXES:
            self.user.path(take, folder).unlink()
        self.user.takes.remove(take)
        self.user.write_table()

    @precondition(lambda self: self.has_own_splits)
    @rule(which=ANY, split=SPLITS)
    def edit_split(self, which: int, split: str) -> None:
        pick(self.changeable(), which).split = split
        self.user.write_table()

    @rule(how=st.sampled_from(["new", "equal", "rounded"]), folder=st.sampled_from(list(SUFFIXES)))
    def change_times(self, how: str, folder: str) -> None:
        for take in self.user.takes:
            path = self.user.path(take, folder)
            then = path.stat().st_mtime
            now = {"new": then + 10**6, "equal": 10**9, "rounded": then - then % 2}[how]
            os.utime(path, (now, now))

    @rule()
    def run_without_the_videos(self) -> None:
        self.run()
        listed = self.user.project.lists.listing("mine")
        depends = self.depends()
        for folder in ("videos", "side"):
            (self.user.root / folder).rename(self.user.root / f"{folder} aside")
        listing = self.user.run()
        assert (listing.videos, listing.second_videos) == (listed.videos, listed.second_videos)
        assert self.depends() == depends
        for folder in ("videos", "side"):
            shutil.copytree(
                self.user.root / f"{folder} aside", self.user.root / folder, copy_function=shutil.copy
            )
            shutil.rmtree(self.user.root / f"{folder} aside")
        self.user.run()
        assert self.depends() == depends

    @rule()
    def run(self) -> None:
        outdated = [take for take in self.user.takes if take.row != take.names["videos"]]
        if outdated and self.user.kind != FOLDERS:
            table = self.user.table.read_bytes()
            with pytest.raises(CoConError) as stop:
                self.user.run()
            assert any(f" is now {take.names['videos']}.mp4" in stop.value.message for take in outdated)
            assert self.user.table.read_bytes() == table
            self.user.write_table()
        self.check(self.user.run())

    def check(self, listing: Listing) -> None:
        rows = {video.path: video for video in listing.videos if video.label}
        assert rows.keys() == set(map(self.user.path, self.user.takes))
        for take in self.user.takes:
            video = rows[self.user.path(take)]
            assert video.label.startswith(take.label)
            assert listing.observed["imu"].files[take.names["videos"]].path == self.user.path(take, "imu")
            assert listing.second_videos["side"][video.path] == self.user.path(take, "side")
            if take not in self.listed and not self.has_own_splits:
                take.split = video.splits["1"]
            assert (video.splits["1"] or "none") == take.split
        self.listed = list(self.user.takes)
        self.check_encoders(listing)

    def depends(self) -> dict[str, object]:
        views = list(map(self.user.section.stored_view, ["imu", "side"]))
        return TrainingData(self.user.project, "mine", "1", ["rgb", *views], "").depends()

    def check_encoders(self, listing: Listing) -> None:
        project = self.user.project
        depends = self.depends()
        threshold = threshold_of(project, "mine", "1", depends)
        excused = threshold.excused(self.recorded) if threshold else ()
        are_kept = all(self.recorded.get(key) == value or key in excused for key, value in depends.items())

        trained = {take for take in self.listed if take.split == "train"}
        changed = len(trained - self.learned) + len(self.learned.difference(self.listed))
        held_out = {take for take in self.listed if take.split == "test" or self.user.kind == RECORDINGS}
        leaks = self.learned & held_out - trained
        assert are_kept == (4 * changed < len(self.learned) and not leaks)
        if not are_kept:
            write_manifest(Path(project.paths.training_videos("mine")), listing.pretrained)
            if threshold:
                threshold.note(self.recorded, will_run=True)
            self.recorded = depends
            self.learned = trained


@pytest.mark.thorough
@pytest.mark.parametrize("kind", KINDS)
def test_files_keep_what_they_have_under_any_name(kind: str) -> None:
    options = settings(
        max_examples=4,
        stateful_step_count=15,
        deadline=None,
        database=None,
        phases=[Phase.generate],  # shrinking takes minutes
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(0)(lambda: Weeks(kind)), settings=options)
