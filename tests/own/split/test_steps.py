"""Every entrance gives the same files the same groups, and a test that the training has not seen."""

import os
import shutil
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from random import Random

import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.own.folder.followed_table import TableUpdate, start_following
from cocon.own.folder.known_clips import read_known_clips, write_known_clips
from cocon.own.setup.new_table import write_table_of_folder, write_table_of_given
from cocon.own.split import memory
from cocon.own.split.contents import Contents
from cocon.own.split.links import connected
from cocon.timelines.recordings.listing import Untrimmed
from tests.datasets.cases import film, put, refusal
from tests.own.split.runs import dataset, run

CLASSES = ("run", "sit", "walk")
TABLE = Path("table.csv")
OF_TABLE = {"table": TABLE, "use_unlabelled": True, "known_files": Path("results/known_files.json")}
ENTRANCES = {
    "class folders": OF_TABLE | {"follow_folders": True},
    "no labels": OF_TABLE | {"follow_folders": True},
    "no table": {"known_files": OF_TABLE["known_files"]},
    "table": OF_TABLE | {"auto_split": True},
    "folds": {"table": TABLE, "folds": 2},
    "several labels": OF_TABLE | {"auto_split": True, "multi_label": True},
    "fit": {"table": TABLE},
    "recordings": OF_TABLE | {"auto_split": True, "untrimmed": True, "use_unlabelled": False},
}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(memory, "cache_folder", lambda: tmp_path / "cache")


@dataclass
class Planted:
    """A random folder of clips of one fixed camera, and for each a key of all that it belongs to."""

    has_class_folders: bool
    has_sensors: bool
    labels: dict[str, str] = field(default_factory=dict)
    keys: dict[str, list[str]] = field(default_factory=dict)
    failed: set[str] = field(default_factory=set)

    def grow(self, random: Random, count: int) -> None:
        """Add clips. Some are cut from one recording, are copies, share a sensor, or show nothing."""
        for _ in range(count):
            label = CLASSES[len(self.labels) % len(CLASSES)]
            kind = random.choice(
                ["alone"] * 6 + ["cut"] * 4 + ["failed", "failed", "copy", "coded", "sensor"]
            )
            other = random.choice(sorted(self.keys.keys() - self.failed) or [""])
            recording = f"rec{len(self.labels) // 8}"
            stem = f"{recording}_{len(self.labels):03}" if kind == "cut" else f"x{random.getrandbits(32):x}zz"
            name = f"{label}/{stem}" if self.has_class_folders else stem
            video = film(Path(f"videos/{name}.mp4"), stem, frames=0 if kind == "failed" else 12)
            sensor = put(
                Path(f"imu/{name}.csv"), f"time,x\n0,{(kind != 'failed') * (1 + len(self.keys))}\n1,0\n"
            )
            self.labels[name] = label
            self.keys[name] = [name, stem]
            if kind == "cut":
                self.keys[name].append(recording)
            elif kind == "failed":
                self.failed.add(name)
            elif kind == "copy" and other:
                video.unlink()
                random.choice([shutil.copy, os.link, os.symlink])(
                    os.path.abspath(f"videos/{other}.mp4"), video
                )
                self.keys[name][1] = self.keys[other][1]
            elif kind == "coded" and other:
                film(video.with_suffix(".avi"), self.keys[other][1], "MJPG").replace(video)
                self.keys[name][1] = self.keys[other][1]
            elif kind == "sensor" and other and self.has_sensors:
                shutil.copy(f"imu/{other}.csv", sensor)
                self.keys[name].append(other)

    @property
    def groups(self) -> set[frozenset[str]]:
        return partition(dict(zip(self.keys, connected(self.keys.values()), strict=True)))

    def enter(self, entrance: str, settings: FolderDataset) -> None:
        """Write what the user, or the setup of a project, writes before a run."""
        if entrance == "fit":
            given = [
                Video(name, Path(f"videos/{name}.mp4"), label, "", {}) for name, label in self.labels.items()
            ]
            write_table_of_given(settings, given)
        elif settings.follow_folders and TABLE.exists():
            TableUpdate(settings).write()
        elif settings.follow_folders:
            write_table_of_folder(settings)
            start_following(settings)
        elif entrance == "recordings":
            lines = [
                f"{name}.mp4,{self.labels[name]},0.2,0.8" for name in self.labels if name not in self.failed
            ]
            put(TABLE, "\n".join(["video,label,start,end", *lines]))
        else:
            put(
                TABLE,
                "\n".join(["video,label", *(f"{name}.mp4,{label}" for name, label in self.labels.items())]),
            )


def partition(groups: Mapping[str, object]) -> set[frozenset[str]]:
    members = defaultdict(set)
    for name, group in groups.items():
        members[group].add(name)
    return set(map(frozenset, members.values()))


def groups_in(videos: Iterable[Video]) -> set[frozenset[str]]:
    return partition({video.id: video.group for video in videos})


@pytest.mark.parametrize("entrance", ENTRANCES)
@pytest.mark.parametrize(
    "seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.thorough) for seed in range(2, 8))]
)
def test_no_entrance_tests_what_was_seen_or_loses_its_test(entrance: str, seed: int) -> None:
    random = Random(seed)
    planted = Planted(has_class_folders=entrance != "no labels", has_sensors=seed % 2 == 1)
    observed = {"imu": {"files": "imu"}} if planted.has_sensors else {}
    settings = dataset(videos=Path("videos").absolute(), observed=observed, **ENTRANCES[entrance])
    for count in (24, 9):
        planted.grow(random, count)
        planted.enter(entrance, settings)
        listing = run(settings)
        assert list_videos(settings) == listing.videos, "the jobs of a run list what it has planned"
        if count == 24:
            assert groups_in(listing.rows) == planted.groups

        for split in listing.videos[0].splits:
            tested = {video.id for video in listing.videos if video.splits[split] == "test"}
            if entrance == "no labels" or isinstance(listing, Untrimmed):
                tested = set(listing.set_aside)
            trained = listing.pretrained_on(split) - listing.set_aside
            assert len(tested) >= len(planted.groups) // 8 > 0
            assert not any(group & tested and group & trained for group in planted.groups)
            idle = planted.labels.keys() - tested - trained - planted.failed
            assert all(group & tested for group in planted.groups if group & idle), "no clip is lost"


@pytest.mark.parametrize("entrance", ["class folders", "no labels", "no table", "table", "fit"])
def test_the_clips_of_a_room_are_a_group_whatever_their_names(entrance: str) -> None:
    planted = Planted(has_class_folders=entrance != "no labels", has_sensors=False)
    for number in range(32):
        name = f"{CLASSES[number % 2]}/" * planted.has_class_folders + f"IMG_{number:04}"
        film(Path(f"videos/{name}.mp4"), name, room=1 + number // 2 % 8)
        planted.labels[name] = CLASSES[number % 2]
        planted.keys[name] = [str(number // 2 % 8)]
    settings = dataset(videos=Path("videos").absolute(), **ENTRANCES[entrance])
    planted.enter(entrance, settings)
    assert groups_in(run(settings).videos) == groups_in(run(settings).videos) == planted.groups


def in_class_folders(names: Iterable[str], rooms: Mapping[str, int] | None = None) -> FolderDataset:
    for name in names:
        film(Path(f"videos/{name}.mp4"), name, room=(rooms or {}).get(name))
    settings = dataset(**ENTRANCES["class folders"])
    write_table_of_folder(settings)
    start_following(settings)
    return settings


def classes_in_test(settings: FolderDataset) -> set[str]:
    return {video.label for video in list_videos(settings) if video.splits["1"] == "test"}


@pytest.mark.parametrize("entrance", ["class folders", "table"])
def test_the_clips_that_have_waited_are_the_test_once_all_have_labels(entrance: str) -> None:
    planted = Planted(has_class_folders=False, has_sensors=False)
    for number in range(24):
        film(Path(f"videos/{number}.mp4"), str(number))
    settings = dataset(**ENTRANCES["no labels"])
    planted.enter("no labels", settings)
    waiting = sorted(run(settings).set_aside)
    for number, name in enumerate([*waiting, *sorted(set(map(str, range(24))) - set(waiting))]):
        planted.labels[name] = CLASSES[number % 2]
        if entrance == "class folders":
            os.renames(f"videos/{name}.mp4", f"videos/{CLASSES[number % 2]}/{name}.mp4")
    settings = dataset(**ENTRANCES[entrance])
    planted.enter(entrance, settings)
    videos = run(settings).videos
    assert sorted(video.path.stem for video in videos if video.splits["1"] == "test") == waiting
    assert list_videos(settings) == videos


def test_an_empty_file_is_not_all_that_a_class_is_learned_from() -> None:
    put(Path("videos/fall/empty.mp4"))
    settings = in_class_folders(["fall/real", *(f"{label}/{n}" for label in CLASSES for n in range(4))])
    assert classes_in_test(settings) == set(CLASSES)


def test_a_folder_without_groups_cannot_leave_one_out() -> None:
    for number in range(4):
        film(Path(f"videos/{CLASSES[number % 2]}/{number}.mp4"), str(number))
    with refusal("has no column 'group'"):
        list_videos(dataset(folds="leave_one_group_out"))


def test_few_scenes_without_labels_leave_clips_to_set_aside() -> None:
    for number in range(12):
        film(Path(f"videos/{number}.mp4"), str(number), room=1 + number % 3)
    assert len(run(in_folder_without_labels()).set_aside) == 3


def test_a_table_without_labels_that_has_no_scenes_gets_them_once() -> None:
    for number in range(24):
        film(Path(f"videos/{number}.mp4"), str(number), room=1 + number % 6)
    settings = in_folder_without_labels()
    rows = [f"{number}.mp4,,train,{number}" for number in range(24)]
    put(TABLE, "\n".join(["video,label,split,group", *rows]))
    start_following(settings)
    assert len(groups_in(list_videos(settings))) == 24
    write_known_clips(TABLE, replace(read_known_clips(TABLE), has_scenes=False))
    put(TABLE, TABLE.read_text().replace("train,23", "train,mine"))
    TableUpdate(settings).write()
    assert sorted(map(len, groups_in(list_videos(settings)))) == [4] * 6
    assert "23.mp4,,train,mine" in TABLE.read_text()
    assert not TableUpdate(settings).is_needed


def in_folder_without_labels() -> FolderDataset:
    settings = dataset(**ENTRANCES["no labels"])
    Planted(has_class_folders=False, has_sensors=False).enter("no labels", settings)
    return settings


def test_equal_files_of_a_sensor_without_times_are_a_family() -> None:
    videos = [Video(name, film(Path(f"videos/{name}.mp4"), name), "", "", {}) for name in "abcd"]
    for name, rows in zip("abcd", ["1\n2\n", "1\n2\n", "0\n0\n", "0\n0\n"], strict=True):
        put(Path(f"imu/{name}.csv"), f"acc_x\n{rows}")
    assert Contents(dataset(observed={"imu": {"files": "imu"}}), videos).families == [0, 0, 2, 3]


def test_a_camera_for_each_class_keeps_the_test() -> None:
    rooms = {f"{label}/{number}": room for room, label in enumerate(CLASSES, 1) for number in range(8)}
    assert classes_in_test(in_class_folders(rooms, rooms)) == set(CLASSES)


def test_a_rare_class_does_not_divide_its_only_recording() -> None:
    names = [
        f"{label}/rec{rec}_{label[0] == 'r':d}{n}" for label in CLASSES[:2] for rec in range(4) for n in "12"
    ]
    settings = in_class_folders([*names, *(f"fall/rec3_9{number}" for number in range(8))])
    assert classes_in_test(settings) == {"run", "sit"}
    assert len({(video.group, video.splits["1"]) for video in list_videos(settings)}) == 4


def test_a_divided_recording_is_mended_except_where_the_user_has_edited() -> None:
    names = [f"{label}/{label[0]}{rec}_{n}" for label in CLASSES[:2] for rec in range(4) for n in range(3)]
    settings = in_class_folders(names)
    rows = [
        f"{name}.mp4,{name[:3]},{'test' if name.endswith(('0_2', '1_2')) else 'train'},{name}"
        for name in names
    ]
    put(TABLE, "\n".join(["video,label,split,group", *rows]))
    start_following(settings)
    put(TABLE, TABLE.read_text().replace("test,run/r0_2", "test,mine"))
    videos = {video.id: video for video in list_videos(settings)}
    assert (videos["run/r0_2"].group, videos["run/r0_2"].splits["1"]) == ("mine", "test")
    assert len({(video.group, video.splits["1"]) for video in videos.values()}) == 8 + 1


def test_a_table_whose_groups_left_no_test_gets_one() -> None:
    names = [f"{label}/p{person}/{take}" for label in CLASSES[:2] for person in range(4) for take in "ab"]
    settings = in_class_folders(names)
    put(TABLE, "\n".join(["video,label,split,group", *(f"{name}.mp4,{name[:3]},train,p0" for name in names)]))
    start_following(settings)
    assert classes_in_test(settings) == {"run", "sit"}
    assert {video.group for video in list_videos(settings)} == {"p0", "p1", "p2", "p3"}


def test_recordings_that_only_begin_alike_are_no_copies() -> None:
    paths = [film(Path(f"videos/{number}.avi"), "a", "MJPG", frames=80) for number in range(2)]
    paths.append(film(Path("videos/2.mp4"), "a", frames=80))
    film(paths[1], "a", "MJPG", frames=80, later_seed="b")
    assert Contents(None, [Video(path.stem, path, "", "", {}) for path in paths]).families == [0, 1, 0]


def test_a_second_listing_reads_no_video(monkeypatch: pytest.MonkeyPatch) -> None:
    for number in range(12):
        film(Path(f"videos/{CLASSES[number % 2]}/{number}.mp4"), str(number), room=1 + number // 2)
    first = list_videos(dataset())
    memory._opened.cache_clear()
    for reader in (
        "comparing.look_of",
        "comparing.window",
        "contents.fingerprint_of",
        "contents.distinct_scenes",
    ):
        monkeypatch.delattr(f"cocon.own.split.{reader}")
    assert list_videos(dataset()) == first
