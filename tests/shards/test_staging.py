"""A training may read a copy of its shards, which changes no result and leaves nothing behind."""

import json
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from safetensors.numpy import load_file

from cocon.cli import main
from cocon.data.framing import shards_of_box
from cocon.files.leftovers import scratch_prefix
from cocon.shards import ShardSet
from cocon.shards.staging import staged
from tests.training.conftest import dataset
from tests.training.small import CLIP, NETWORK

__all__ = ["dataset"]  # a fixture


def test_the_processes_of_a_node_share_a_copy_of_their_views(
    dataset: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NODE_DISK", str(tmp_path))
    monkeypatch.setenv("LOCAL_RANK", "0")
    (tmp_path / f"{scratch_prefix('shards', 2**22 + 1)}copy").mkdir()  # of a job that was killed
    shards = dataset / "shards"
    with staged(shards, ["rgb"], "$NODE_DISK") as first, staged(shards, ["rgb"], "$NODE_DISK") as second:
        (copy,) = tmp_path.rglob("*.h5")
        assert copy == first / "rgb/00000.h5" == second / "rgb/00000.h5"
        assert copy.read_bytes() == (shards / "rgb/00000.h5").read_bytes()
    assert not list(tmp_path.iterdir())
    with pytest.raises(KeyboardInterrupt), staged(shards, ["rgb"], "$NODE_DISK"):
        raise KeyboardInterrupt
    assert not list(tmp_path.iterdir())


def test_the_view_that_places_the_crops_lies_beside_the_copy(dataset: Path, tmp_path: Path) -> None:
    shards = dataset / "shards"
    with staged(shards, ["rgb"], str(tmp_path)) as copy:
        followed = shards_of_box(ShardSet.of_folder(copy / "rgb"), "mask")
        assert followed.shards[0].path.samefile(shards / "mask/00000.h5")
    assert (shards / "mask/00000.h5").exists()


@pytest.mark.parametrize(("folder", "reason"), [("", "they do not fit"), ("$UNSET", "No such file")])
def test_without_a_copy_the_shards_are_read_where_they_are(
    dataset: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    folder: str,
    reason: str,
) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda path: SimpleNamespace(free=1000))
    with staged(dataset / "shards", ["rgb"], str(tmp_path / folder)) as shards:
        assert shards == dataset / "shards"
    assert reason in caplog.text
    assert not list(tmp_path.iterdir())


def test_a_copy_changes_no_weight(dataset: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    weights = []
    for name, disk in (("shared", ""), ("copied", str(tmp_path))):
        keys = {"stage1": {"epochs": 1, "batch_size": 8}, "validation_fraction": 0, "copy_shards_to": disk}
        settings = json.dumps({"clip": CLIP, "network": NETWORK, "pretraining": keys})
        output = tmp_path / name
        inputs = f"--manifest {dataset}/manifest.csv --shards {dataset}/shards --views rgb --stage stage1"
        outputs = f"--state {output}/state --output-dir {output} --log {output}/log.jsonl"
        assert main(["pretrain", *inputs.split(), *outputs.split(), "--settings", settings]) == 0
        assert ("read from a copy" in capsys.readouterr().err) == bool(disk)
        weights.append({key: array.tobytes() for key, array in load_file(output / "rgb.safetensors").items()})
    assert weights[0] == weights[1]
