import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

from cocon.cli import main
from cocon.training.network_file import load_network
from tests import warm
from tests.training.small import read_log, settings

ROOT = Path(__file__).parents[2]


@pytest.fixture
def arguments(dataset: Path, tmp_path: Path) -> list[str]:
    return [
        *("pretrain", "--manifest", f"{dataset}/manifest.csv", "--shards", f"{dataset}/shards"),
        *("--views", "rgb", "--stage", "stage1", "--device", "cpu", "--threads", "1"),
        *("--output-dir", f"{tmp_path}/stage1", "--log", f"{tmp_path}/stage1/rgb.log.jsonl"),
        *("--state", f"{tmp_path}/state", "--settings", settings().model_dump_json()),
    ]


def test_pretrain(arguments: list[str], tmp_path: Path) -> None:
    assert main(arguments) == 0
    assert load_network(tmp_path / "stage1" / "rgb.safetensors")[1].pretraining == "stage1"
    assert len(read_log(tmp_path / "stage1" / "rgb.log.jsonl")) == 3
    stage2 = ["--stage", "stage2", "--init", f"{tmp_path}/stage1", "--output-dir", str(tmp_path)]
    assert main([*arguments, *stage2]) == 0
    assert load_network(tmp_path / "rgb.safetensors")[1].pretraining == "cocon"


def test_shards_of_another_list_are_not_trained_on(
    arguments: list[str], dataset: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The first run after a change of the table: shards that lack a video, or have a removed one."""
    lines = (dataset / "manifest.csv").read_text().splitlines()
    table = tmp_path / "manifest.csv"
    arguments += ["--manifest", str(table)]
    table.write_text("\n".join([*lines, lines[-1].replace("p8_1", "new")]))
    assert main(arguments) == 2
    assert "1 in no shard (first: 'new')" in capsys.readouterr().err
    table.write_text("\n".join(lines[:-1]))
    assert main(arguments) == 2
    assert "1 in the shards and not in the list (first: 'p8_1')" in capsys.readouterr().err
    assert not (tmp_path / "stage1").exists()


def test_shards_that_are_left_over_are_not_trained_on(
    arguments: list[str], dataset: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    folder = tmp_path / "shards" / "rgb"
    folder.mkdir(parents=True)
    for name in ("00000.h5", "00001.h5"):
        (folder / name).write_bytes((dataset / "shards" / "rgb" / "00000.h5").read_bytes())
    arguments += ["--shards", str(folder.parent)]
    assert main(arguments) == 2
    assert "is listed in" in capsys.readouterr().err
    assert main([*arguments, "--shard-count", "1"]) == 0
    assert capsys.readouterr().err.count("and ignored: 00001.h5") == 1


def test_init(tmp_path: Path) -> None:
    document = settings().model_dump(mode="json", include={"clip", "network"})
    settings_ = ["--settings", json.dumps(document)]
    assert main(["init", "--views", "rgb", "mask", "--output-dir", str(tmp_path), *settings_]) == 0
    assert {load_network(path)[1].view for path in tmp_path.glob("*.safetensors")} == {"rgb", "mask"}


def test_help_needs_no_torch() -> None:
    code = "import sys, cocon.commands.pretrain, cocon.commands.init; sys.exit('torch' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False, cwd=ROOT).returncode == 0


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
@pytest.mark.thorough
def test_a_killed_command_goes_on(arguments: list[str], tmp_path: Path, number: signal.Signals) -> None:
    longer = settings(stage1={"epochs": 15, "batch_size": 4})
    arguments += ["--settings", longer.model_dump_json()]
    command = [warm.folder() / "cocon", *arguments]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, cwd=ROOT) as process:
        assert process.stderr is not None
        for line in process.stderr:
            if "epoch 2/15" in line:
                process.send_signal(number)
                break
        rest = process.stderr.read()
    assert process.returncode == (75 if number == signal.SIGTERM else -signal.SIGKILL)
    assert ("run the same command again" in rest) == (number == signal.SIGTERM)
    assert not list((tmp_path / "stage1").glob("*.safetensors"))
    assert main(arguments) == 0
    resumed = load_file(tmp_path / "stage1" / "rgb.safetensors")
    assert main(arguments) == 0
    whole = load_file(tmp_path / "stage1" / "rgb.safetensors")
    assert all(torch.equal(tensor, whole[name]) for name, tensor in resumed.items())
