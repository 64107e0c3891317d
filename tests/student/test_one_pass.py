"""MobileNet runs once for its three views, which get the same files as from a pass each."""

import json
from pathlib import Path

import numpy as np
import pytest

from cocon.cli import main
from cocon.commands import features as command
from cocon.registry.views import MOBILENET, MOVEMENT, PARTS
from cocon.student.maps import Maps
from cocon.student.network import Head, Student
from cocon.student.runtime import Network
from tests.student.test_features import square_at
from tests.student.test_teaching import shards_of

KEY_FRAMES = 6


def compute_features(view: str, folder: str, *options: str) -> bytes:
    """Run the command as the workflow does, and return the file that it writes."""
    output = Path(folder, f"{view}.h5")
    settings = {"mirror": False, "learn_direction": True} if view == MOVEMENT else {}
    arguments = ["--view", view, "--shards", ".", "--settings", json.dumps(settings), "--output", str(output)]
    if view != MOBILENET:
        arguments += ["--checkpoint", "student.onnx"]
    assert main(["features", *arguments, *options]) == 0
    return output.read_bytes()


@pytest.mark.usefixtures("cached_mobilenet")
@pytest.mark.thorough
def test_each_key_frame_passes_the_network_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("student.onnx").write_bytes(Student(Head(heatmaps=2)).as_onnx())
    batch_sizes = []
    run_network = Network.__call__

    def counted(network: Network, frames_NHWC: np.ndarray) -> Maps:
        batch_sizes.append(len(frames_NHWC))
        return run_network(network, frames_NHWC)

    monkeypatch.setattr(Network, "__call__", counted)
    monkeypatch.setattr(command, "is_of_student", lambda parameters: True)
    other_caches = ["--fill-caches", f"{MOBILENET}=.{MOBILENET}.h5", f"{PARTS}=.{PARTS}.h5"]
    videos = {}
    for speed in (3, 9):  # the second run has one more video
        videos[str(speed)] = square_at([(speed * frame, 64) for frame in range(8)])
        Path(MOBILENET, "00000.h5").unlink(missing_ok=True)
        shards_of(tmp_path, MOBILENET, "jpeg", videos)
        files = {MOVEMENT: compute_features(MOVEMENT, "together", "--reuse", ".movement.h5", *other_caches)}
        for view in (MOBILENET, PARTS):
            files[view] = compute_features(view, "together", "--reuse", f".{view}.h5")
        assert sum(batch_sizes) == KEY_FRAMES * len(videos)

    for view, content in files.items():
        assert compute_features(view, "alone") == content
