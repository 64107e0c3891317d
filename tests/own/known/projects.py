"""Small projects of every kind, whose runs list and note their files as real ones do, but start no job."""

import csv
import itertools
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cocon.config.load import load_settings
from cocon.config.schema import FolderDataset
from cocon.datasets.listing import Listing
from cocon.datasets.registry import listing_of
from cocon.own.folder.followed_table import TableUpdate, start_following
from cocon.own.setup.new_table import write_table_of_folder
from cocon.own.workflow.lists import OwnLists
from cocon.workflow.project import Project
from tests.inference.project import write_video

FOLDERS = "folders"
OWN_TABLE = "own table"
WITHOUT_SPLIT = "own table without splits"
RECORDINGS = "recordings"
KINDS = (FOLDERS, OWN_TABLE, WITHOUT_SPLIT, RECORDINGS)
SUFFIXES = {"videos": ".mp4", "imu": ".csv", "side": ".mp4"}


@dataclass(eq=False)
class Take:
    """A video, a sensor and a second camera, with their ``names`` by folder, and the name in its ``row``."""

    names: dict[str, str]
    label: str
    split: str
    row: str


class SmallProject:
    """Ten takes of two classes in a ``root`` folder, after a first run. Each class has the numbers 0 to 4."""

    def __init__(self, root: Path, kind: str, **keys: Any) -> None:
        self.root = root
        self.kind = kind
        self.table = root / "table.csv"
        self.numbers = itertools.count(10)
        self.takes: list[Take] = []
        self.keys = {
            "kind": "folder",
            "recipe": "recordings" if kind == RECORDINGS else "observed",
            "shards": 1,
            "videos": str(root / "videos"),
            "table": str(self.table),
            "observed": {
                "imu": {"files": str(root / "imu"), "rate": 10},
                "side": {"files": str(root / "side")},
            },
            "untrimmed": kind == RECORDINGS,
            "use_unlabelled": kind != RECORDINGS,
            "follow_folders": kind == FOLDERS,
            "auto_split": kind != FOLDERS,
            **keys,
        }
        for label in ("run", "walk"):
            for number, split in enumerate(["train", "train", "train", "none", "test"]):
                self.add(f"{label}/{number}", split)
        self.configure()
        if kind == FOLDERS:
            write_table_of_folder(self.section.model_copy(update={"observed": {}}))
            start_following(self.section)
        self.write_table()
        self.run()

    def configure(self) -> None:
        changes = {"results": str(self.root / "results"), "datasets": {"mine": self.keys}}
        self.config = load_settings(self.root, changes=changes)
        section = self.config.datasets["mine"]
        assert isinstance(section, FolderDataset)
        self.section = section

    def path(self, take: Take, folder: str = "videos") -> Path:
        return self.root / folder / (take.names[folder] + SUFFIXES[folder])

    def add(self, name: str, split: str) -> Take:
        take = Take(dict.fromkeys(SUFFIXES, name), name.partition("/")[0], split, name)
        for folder in SUFFIXES:
            path = self.path(take, folder)
            number = next(self.numbers)
            if folder == "imu":
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text("acc\n" + "".join(f"{number * (row % 3)}.5\n" for row in range(10)))
            else:
                write_video(path, [0] * 10, number)
            os.utime(path, (0, 1_600_000_000 + number))  # whatever the clock's resolution is
        self.takes.append(take)
        return take

    def rename(self, take: Take, name: str, folder: str = "videos") -> None:
        source = self.path(take, folder)
        take.names[folder] = name
        os.renames(source, self.path(take, folder))

    def write_table(self) -> None:
        """Write the user's table with today's names, if the project has one."""
        for take in self.takes:
            take.row = take.names["videos"]
        if self.kind == FOLDERS:
            return
        width = {WITHOUT_SPLIT: 2, OWN_TABLE: 3, RECORDINGS: 5}[self.kind]
        rows = [["video", "label", "split", "start", "end"]]
        rows += [[f"{take.row}.mp4", take.label, take.split, "0.2", "0.8"] for take in self.takes]
        with self.table.open("w", newline="") as file:
            csv.writer(file).writerows(row[:width] for row in rows)

    def run(self) -> Listing:
        self.project = Project(self.config)
        planned = self.project.lists.listing("mine")
        if self.kind == FOLDERS:
            TableUpdate(self.section).write()
        self.project.lists.note_files("mine", self.project.times)
        assert isinstance(self.project.lists, OwnLists)
        self.project.lists.note_uses("mine")
        of_job = listing_of(self.section)
        assert (of_job.videos, of_job.second_videos) == (planned.videos, planned.second_videos)
        return of_job
