"""What a stopped prediction of 0.18.0 has left is not computed again."""

import base64
import hashlib
import io
import json
from pathlib import Path

import numpy as np
import pytest

from cocon.inference.outputs.result import Result
from cocon.inference.outputs.scores_file import to_arrays
from cocon.inference.saved_model.load import Model
from tests.inference.project import cocon
from tests.tables import read_csv


def line_of(video: str, checksum: str) -> str:
    """A line of that release's journal, in which a video has the label `kept`."""
    path = Path(video).absolute()
    state = [path.stat().st_size, path.stat().st_mtime_ns, ""]
    described = [[checksum, None, False, False], video, str(path), None, state]
    key = hashlib.sha256(json.dumps(described, separators=(",", ":")).encode()).hexdigest()[:16]
    memory = io.BytesIO()
    np.savez_compressed(memory, **to_arrays([Result(video, path, scores={"kept": 1.0})], timeline=False))
    return f"\n{key} {base64.b64encode(memory.getvalue()).decode()}"


@pytest.mark.usefixtures("lab")
@pytest.mark.parametrize("has_another_model", [False, True])
def test_its_videos_are_taken_over(has_another_model: bool, model: Model, computed: list[str]) -> None:
    lines = [line_of("archive/day0.mp4", model.config.checksum), "\n0123 cut sh"]
    if has_another_model:
        lines.append(line_of("archive/day1.mp4", "another"))
    Path(".out.csv.partial").write_text("".join(lines))
    assert cocon("predict", "archive", "--model", "model", "--output", "out.csv") == 0
    assert computed == ["day1.mp4", "day2.mp4", "day3.mp4"]
    assert read_csv(Path("out.csv"))[0]["label"] == "kept"
    assert Path(".out.csv.partial").exists() == has_another_model
