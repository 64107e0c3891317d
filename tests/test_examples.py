"""The scripts in examples/, run as a user would."""

import runpy
import subprocess
from pathlib import Path

import numpy as np
import pytest
import yaml

from cocon.config.schema import FolderDataset
from cocon.own.folder.listing import list_videos
from cocon.shards import Shard
from cocon.shards.codecs import PictureCodec, encode_as
from tests import warm
from tests.shards.written import PICTURES, recorded, write_shard

REPOSITORY = Path(__file__).parent.parent


def run(script: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = warm.python(REPOSITORY / "examples" / script, *arguments)
    return subprocess.run(command, capture_output=True, text=True)


def test_the_tables_of_ut_interaction(tmp_path: Path) -> None:
    videos = tmp_path / "videos"
    names = [
        f"set{s}_seq{n:02}_clip00_{label}.avi" for s in (1, 2) for n in (1, 2) for label in ("hug", "kick")
    ]
    for name in names:
        path = videos / name.split("_")[-1].removesuffix(".avi") / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    (videos / "hug" / "notes.txt").touch()
    done = run("ut_interaction.py", str(videos), "--output", str(tmp_path))
    assert done.returncode == 0, done.stderr

    configured = yaml.safe_load((REPOSITORY / "config" / "ut_interaction.yaml").read_text())["datasets"]
    listed = {}
    for name, section in configured.items():
        place = {"videos": videos, "table": tmp_path / Path(section["table"]).name, "shards": 1}
        keys = section | place | ({"folds": 2} if "folds" in section else {})  # there are four sequences here
        listed[name] = list_videos(FolderDataset.model_validate(keys))
    assert len(listed["ut"]) == len(listed["ut_folds"]) == len(names)
    for video in listed["ut"]:
        first = "/set1_" in video.id
        assert video.splits == {"1": "train" if first else "test", "2": "test" if first else "train"}
    for fold in ("1", "2"):
        tested = {video.group for video in listed["ut_folds"] if video.splits[fold] == "test"}
        trained = {video.group for video in listed["ut_folds"] if video.splits[fold] == "train"}
        assert len(tested) == len(trained) == 2
        assert not tested & trained


def test_a_folder_without_such_names_is_refused(tmp_path: Path) -> None:
    (tmp_path / "hug").mkdir()
    (tmp_path / "hug" / "a.avi").touch()
    done = run("ut_interaction.py", str(tmp_path))
    assert done.returncode == 1
    assert "set<S>_seq<N>" in done.stderr
    assert not list(tmp_path.glob("*.csv"))


@pytest.mark.parametrize(
    ("view", "codec", "channels"), [("flow", "delta", 2), ("mask", "delta", 1), ("rgb", "jpeg", 3)]
)
def test_a_shard_is_read_with_and_without_cocon(
    tmp_path: Path, view: str, codec: PictureCodec, channels: int
) -> None:
    coded = [encode_as(codec, np.dstack(PICTURES[first : first + channels]), 90) for first in range(5)]
    path = write_shard(tmp_path / "00000.h5", view, codec, {"a": coded[:3], "b": "is empty", "c": coded[3:]})
    frames = {"a": Shard(path).read("a", range(3)), "c": Shard(path).read("c", range(2))}
    means = [f"{video} {x.shape} mean {x.mean():.1f}" for video, x in frames.items()]
    printed = run("read_a_shard.py", str(path)).stdout.splitlines()
    assert printed == [means[0], "b was skipped: is empty", means[1], "with h5py alone:", *means]
    with_h5py = runpy.run_path(str(REPOSITORY / "examples" / "read_a_shard.py"))["with_h5py"]
    np.testing.assert_equal(dict(with_h5py(path)), frames)


def test_a_shard_of_dct_is_read_with_cocon(tmp_path: Path) -> None:
    done = run("read_a_shard.py", str(recorded("dct", tmp_path / "00000.h5")))
    assert done.stdout.startswith("45x70 (2, 45, 70, 3) mean ")
    assert done.stdout.endswith("docs/outputs.md describes dct\n")


def test_the_table_of_jigsaws(tmp_path: Path) -> None:
    task = tmp_path / "Needle_Passing"
    for folder in ("video", "transcriptions"):
        (task / folder).mkdir(parents=True)
    for trial, cameras in {"B001": "12", "C002": "1"}.items():
        (task / "transcriptions" / f"Needle_Passing_{trial}.txt").write_bytes(
            b"31 90 G1 \r\n91 105 G5 \r\n\r\n"
        )
        for camera in cameras:
            (task / "video" / f"Needle_Passing_{trial}_capture{camera}.avi").write_text(camera)
    assert run("jigsaws.py", str(task), "--output", str(tmp_path)).returncode == 0
    assert [link.read_text() for link in sorted((tmp_path / "recordings").iterdir())] == ["2", "1"]
    assert (tmp_path / "events.csv").read_text().splitlines()[2:4] == [
        "Needle_Passing_B001.avi,3.000,3.500,G5,B",
        "Needle_Passing_C002.avi,1.000,3.000,G1,C",
    ]


def test_an_own_training_loop_learns() -> None:
    done = run("own_training_loop.py")
    assert done.returncode == 0, done.stderr
    *steps, embeddings = done.stdout.splitlines()
    first, *later = (float(line.split()[3]) for line in steps)
    assert min(later) < 0.75 * first
    assert "sync/rgb-mask" in steps[-1]
    assert embeddings == "embeddings: (5, 32)"
