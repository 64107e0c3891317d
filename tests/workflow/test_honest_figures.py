"""Whatever lies in a project, and however its split changes, no figure counts a clip that was seen.

The test draws every file itself, so it knows which are copies. It takes from a run only the lists of what was
trained on and scored, and remembers those of the pretraining for as long as the encoders stay the same.
"""

import csv
import json
import shutil
from dataclasses import dataclass
from itertools import product
from pathlib import Path

import cv2
import numpy as np
import pytest
import yaml

from cocon.renderer.clip import FRAMES_PER_SECOND, write_video
from cocon.shards.ranges import range_of
from cocon.video import open_video
from tests.commands.test_run import cocon_run

RESULTS = Path("results/data")
CLASSES = ("down", "right")
PERSONS = [f"p{number}" for number in range(6)]
RECIPE = {
    "network": {"width": 4, "features": 8},
    "pretraining": {
        "warmup_steps": 1,
        "stage1": {"steps": 1, "min_epochs": 0},
        "stage2": {"steps": 1, "min_epochs": 0},
    },
    "evaluation": {"pretrainings": ["cmc"], "protocols": ["linear"]},
}
OF_VIDEOS = {"evaluation": {"pretrainings": ["cpc"], "protocols": ["linear"]}, "clip": {"framing": "whole"}}


@dataclass
class Clip:
    """A clip or a recording, and a name for the content of each of its files."""

    name: str
    label: str
    person: str
    contents: set[str]


class Project:
    """A folder ``data`` of one kind, with planted copies, links and shared files."""

    def __init__(self, kind: str, seed: int) -> None:
        self.is_untrimmed = "recording" in kind
        self.kind = "recordings" if self.is_untrimmed else kind
        #: what the table of recordings has, if it has no whole ones for the test
        self.variant = kind
        kind = self.kind
        self.random = np.random.default_rng(seed)
        self.suffix = ".csv" if kind in ("sensors", "recordings") else ".mp4"
        self.clips: dict[str, Clip] = {}
        self.tested = [str(person) for person in self.random.permutation(PERSONS)[:2]]
        labels = CLASSES[:1] if kind == "recordings" else CLASSES * 2
        for person in PERSONS:
            for label in labels:
                self._add(label, person)
        originals = list(self.clips.values())
        for person in self.tested:
            self._plant([clip for clip in originals if clip.person == person])
        #: the state of the files of each pretraining, and the ids that it has read
        self.pretrained: dict[str, tuple[object, list[str]]] = {}

    def _plant(self, clips: list[Clip]) -> None:
        """Let the clips of a person who will be tested turn up elsewhere. One of them stays alone."""
        first, second, third = (clips[number % len(clips)] for number in self.random.permutation(4)[:3])
        other = str(self.random.choice([person for person in PERSONS if person not in self.tested]))
        self._add(first.label, other, video_of=first)
        self._add("", "", video_of=second)
        self._add("", "", video_of=second, is_link=True)
        if self.kind == "table":
            self._add_recoded(third)
        if self.kind == "paired":
            self._add(str(self.random.choice(["", third.label])), other, sensor_of=third)

    def _add(
        self,
        label: str,
        person: str,
        video_of: Clip | None = None,
        sensor_of: Clip | None = None,
        is_link: bool = False,
    ) -> None:
        folder = f"{label}/{person}/" if label and self.kind == "folders" else ""
        name = f"{folder}take{len(self.clips):02}"
        path = Path("data", name + self.suffix)
        path.parent.mkdir(parents=True, exist_ok=True)
        if video_of and is_link:
            path.symlink_to(Path("data", video_of.name + self.suffix).absolute())
        elif video_of:
            shutil.copy(Path("data", video_of.name + self.suffix), path)
        elif self.suffix == ".csv":
            self._write_sensor(path, 300 if self.kind == "recordings" else 40)
        else:
            pattern = cv2.resize(self.random.integers(0, 255, (6, 6, 3), np.uint8), (48, 48))
            write_video(path, np.stack([np.roll(pattern, 2 * step, label == "right") for step in range(24)]))
        contents = {f"video {(video_of.name if video_of else name)}"}
        if self.kind == "paired":
            sensor = Path("imu", f"{name}.csv")
            if sensor_of:
                shutil.copy(Path("imu", f"{sensor_of.name}.csv"), sensor)
            else:
                self._write_sensor(sensor, 24)
            contents.add(f"sensor {(sensor_of.name if sensor_of else name)}")
        self.clips[name] = Clip(name, label, person, contents)

    def _add_recoded(self, original: Clip) -> None:
        """Add an unlabelled copy with other bytes, which shows only once its frames are stored."""
        name = f"recoded{len(self.clips):02}"
        with open_video(Path("data", f"{original.name}.mp4")) as video:
            frames = [instant.frame for instant in video.instants(FRAMES_PER_SECOND)]
        write_video(Path("data", f"{name}.mp4"), frames)
        self.clips[name] = Clip(name, "", "", original.contents)

    def _write_sensor(self, path: Path, samples: int) -> None:
        path.parent.mkdir(exist_ok=True)
        values = self.random.normal(size=(samples, 3))
        np.savetxt(path, values, "%.3f", ",", header="acc_x,acc_y,acc_z", comments="")

    def run(self, tested: str | None) -> None:
        """Run with a table that tests one person, or else with the split that CoCon chooses."""
        options = ["data", "--configfile", "tiny.yaml", "--cores", "1"]
        recipes = {"small": RECIPE | OF_VIDEOS, "observed": RECIPE, "signals": RECIPE}
        settings = {"device": "cpu", "jobs": {"extract": {"trial": False}}, "recipes": recipes}
        if self.suffix == ".mp4":
            settings["views"] = ["rgb"]
            options += ["--published-models", "none", "--subjects", "other"]
        else:
            options += ["--rate", "10"]
        if self.kind == "paired":
            options += ["--view", "imu=imu"]
        if self.kind == "sensors":
            recipes["observed"] = RECIPE | {"evaluation": {"pretrainings": ["nce"], "protocols": ["linear"]}}
        if self.kind == "recordings":
            recipes["signals"] = RECIPE | {"evaluation": {"pretrainings": ["cmc"]}}
        if tested:
            self._write_table(tested)
            options += ["--table", "labels.csv"]
        if self.kind == "several labels":
            options += ["--column", "separator=;"]
        Path("tiny.yaml").write_text(yaml.safe_dump(settings))
        cocon_run(*options)

    def _write_table(self, tested: str) -> None:
        rows = []
        for clip in filter(lambda clip: clip.label, self.clips.values()):
            row = {"video": clip.name + self.suffix, "label": clip.label, "group": clip.person}
            role = "test" if clip.person == tested else "train"
            if self.kind == "two splits":
                other = PERSONS[PERSONS.index(tested) - 1]
                row |= {"split_1": role, "split_2": "test" if clip.person == other else "train"}
            else:
                row["split"] = role
            if self.kind == "several labels" and clip.label == "down":
                row["label"] = "down;moving"
            if self.is_untrimmed:
                rows += self._events(clip, row, tested)
            else:
                rows.append(row)
        with Path("labels.csv").open("w", newline="") as file:
            writer = csv.DictWriter(file, list(rows[0]))
            writer.writeheader()
            writer.writerows(rows)

    def _events(self, clip: Clip, row: dict[str, str], tested: str) -> list[dict[str, str]]:
        """Return the rows of a recording. Without a split, ``tested`` is the person who is not annotated."""
        rows = [row | {"start": str(start), "end": str(start + 4)} for start in (2, 12, 24)]
        if self.variant == "test rows in a recording":
            rows[0]["split"] = rows[1]["split"] = "train"
        elif self.variant != "recordings":
            rows = [{key: cell for key, cell in row.items() if key != "split"} for row in rows]
            if self.variant == "one recording":
                return rows if clip.person == self.tested[0] else []
            return [] if clip.person == tested else rows
        return rows

    def contents_of(self, ids: list[str]) -> set[str]:
        return {content for name in ids for content in self.clips[name.partition("@")[0]].contents}

    def read_by_encoders(self, split: str) -> list[str]:
        """Return the ids that the encoders of a split have read when they were last written."""
        folder = RESULTS / ("" if split == "1" else f"split{split}") / "pretrain"
        state = {log: log.stat().st_mtime_ns for log in folder.rglob("*log.jsonl")}
        assert state
        if split not in self.pretrained or self.pretrained[split][0] != state:
            table = f"pretraining_split{split}.csv" if self.kind == "two splits" else "pretraining.csv"
            ids = [row["id"] for row in rows_of(RESULTS / table) if row[f"split_{split}"] == "train"]
            self.pretrained[split] = state, ids
        return self.pretrained[split][1]

    def check_clips(self) -> None:
        manifest = rows_of(RESULTS / "manifest.csv")
        predictions = rows_of(RESULTS / "test_predictions.csv")
        summary = json.loads((RESULTS / "summary.json").read_text())
        for split in ("1", "2") if self.kind == "two splits" else ("1",):
            trained = [row["id"] for row in manifest if row[f"split_{split}"] == "train"]
            seen = self.contents_of(trained) | self.contents_of(self.read_by_encoders(split))
            counted = [row["id"] for row in predictions if row["split"] == split]
            assert not self.contents_of(counted) & seen
            # A clip is left out only for a learned label or a re-encoded copy, and is counted beside it.
            learned = self.contents_of(
                [name for name in trained if self.clips[name].label or "recoded" in name]
            )
            tested = [row["id"] for row in manifest if row[f"split_{split}"] == "test"]
            new = [name for name in tested if not self.clips[name].contents & learned]
            assert self.contents_of(counted) == self.contents_of(new) != set()
            assert set(summary.get("left_out", {}).get(split, ())) == set(tested) - set(new)
            if self.kind == "several labels":
                assert summary["multi_label"]["metrics"]["n"] == len(counted)
            else:
                sizes = {int(row["n"]) for row in rows_of(RESULTS / "summary.csv") if row["split"] == split}
                assert sizes == {len(counted)}

    def check_recordings(self) -> None:
        events = rows_of(RESULTS / "events.csv")
        evaluation = json.loads((RESULTS / "events/events.json").read_text())
        counted = [(each["recording"], *span) for each in evaluation["timelines"] for span in each["known"]]
        seen = list(map(range_of, self.read_by_encoders("1")))
        seen += [
            (row["recording"], float(row["start"]), float(row["end"]))
            for row in events
            if row["split"] == "train"
        ]
        assert counted
        for (name, start, end), (other, first, last) in product(counted, seen):
            assert not (self.contents_of([name]) & self.contents_of([other]) and start < last and first < end)
        seconds = sum(end - start for _, start, end in counted)
        assert evaluation["delivered"]["figures"]["seconds"] == pytest.approx(seconds, abs=1)
        if self.variant == "recordings":
            assert seconds == pytest.approx(30 * len(evaluation["timelines"]), abs=1)


def rows_of(path: Path) -> list[dict[str, str]]:
    with path.open(encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


KINDS: tuple[str, ...] = (
    "sensors",
    "table",
    "folders",
    "paired",
    "two splits",
    "several labels",
    "recordings",
)
KINDS += ("recordings without a split", "one recording", "test rows in a recording")
CASES = [
    pytest.param(kind, seed, marks=() if (kind, seed) == ("sensors", 0) else pytest.mark.thorough)
    for seed in range(2)
    for kind in KINDS
]


@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_no_figure_counts_a_clip_that_was_seen(
    kind: str, seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    project = Project(kind, seed)
    first, second = project.tested
    for tested in (None if kind == "folders" else first, second):
        project.run(tested)
        if project.is_untrimmed:
            project.check_recordings()
        else:
            project.check_clips()
