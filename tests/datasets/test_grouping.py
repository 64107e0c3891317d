"""Clips that belong together stay on one side of every split that CoCon chooses."""

from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.grouping import connected, families
from cocon.datasets.manifest import Video


def write(path: Path, content: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content)
    return path


def as_videos(*paths: Path) -> list[Video]:
    return [Video(path.stem, path, "", "", {}) for path in paths]


def test_shared_keys_connect_transitively() -> None:
    assert connected(["a", "b", "c", "cb", "", "d", "da"]) == [0, 1, 1, 1, 4, 0, 0]


def test_a_family_has_copies_and_links_but_no_empty_files_or_other_regions(tmp_path: Path) -> None:
    contents = {"a": "one.....", "b": "two.....", "c": "one.....", "d": "", "e": ""}
    paths = [write(tmp_path / f"{name}.mp4", content) for name, content in contents.items()]
    (tmp_path / "link.mp4").symlink_to(paths[1])
    others = ["link.mp4", "a.mp4#xywh=0,0,8,8", "a.mp4#xywh=8,0,8,8", "c.mp4#xywh=8,0,8,8"]
    videos = as_videos(*paths, *(tmp_path / name for name in others))
    assert families(None, videos) == [0, 1, 0, 3, 4, 1, 6, 7, 7]


def test_a_family_has_the_clips_that_share_a_file_of_a_sensor(tmp_path: Path) -> None:
    videos = as_videos(*(write(tmp_path / f"videos/{name}.mp4", name) for name in "abcde"))
    for name, rows in zip("abcde", ["0,1\n1,2\n", "0,1\n1,3\n", "0,1\n1,2\n", "", ""], strict=True):
        write(tmp_path / f"imu/{name}.csv", f"time,x\n{rows}")
    keys = {"videos": tmp_path / "videos", "observed": {"imu": {"files": tmp_path / "imu"}}}
    settings = FolderDataset.model_validate({"kind": "folder", "recipe": "small", "shards": 1} | keys)
    assert families(settings, videos) == [0, 1, 0, 3, 4]
