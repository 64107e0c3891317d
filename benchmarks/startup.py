"""The fixed cost of a run: ``cocon run`` on eight tiny clips, with two steps in each stage of training.

    python -m benchmarks.startup

Nearly all of it is processes that start. The last line is one JSON object; ``imports_of_torch`` is the run's
CPU time over that of ``python -c "import torch"``. With ``COCON_PRELOAD=0`` every job imports for itself.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import av
import numpy as np

_TWO_STEPS = {"steps": 2, "min_epochs": 0, "batch_size": 2}
_SETTINGS = {
    "datasets": {
        "tiny": {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos", "table": "table.csv"}
    },
    "recipes": {"small": {"pretraining": {"stage1": _TWO_STEPS, "stage2": _TWO_STEPS, "warmup_steps": 0}}},
}


def cpu_seconds(folder: Path, *arguments: str) -> float:
    """CPU time of Python with these arguments, and of all that it starts."""
    before = os.times()
    subprocess.run([sys.executable, *arguments], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def write_project(folder: Path) -> None:
    """Videos of a second, dark and light ones, their table and the settings."""
    (folder / "videos").mkdir()
    rows = ["path,label,split"]
    for number in range(8):
        with av.open(str(folder / "videos" / f"{number}.mp4"), "w") as file:
            stream = file.add_stream("mpeg4", 10, width=96, height=96)
            for pixels in np.random.default_rng(number).integers(60, size=(10, 96, 96, 3), dtype=np.uint8):
                file.mux(stream.encode(av.VideoFrame.from_ndarray(pixels + 60 + 100 * (number % 2))))
            file.mux(stream.encode())
        rows.append(f"{number}.mp4,{('dark', 'light')[number % 2]},{'train' if number < 6 else 'test'}")
    (folder / "table.csv").write_text("\n".join(rows))
    (folder / "settings.yaml").write_text(json.dumps(_SETTINGS))


def fixed_cost() -> dict[str, float]:
    """CPU seconds of the run, and their ratio to those of importing torch."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_project(folder)
        run = cpu_seconds(folder, "-m", "cocon", "run", "eval_tiny", "--configfile", "settings.yaml")
        torch = min(cpu_seconds(folder, "-c", "import torch") for _ in range(2))
    return {"run_cpu_seconds": round(run, 1), "imports_of_torch": round(run / torch, 1)}


if __name__ == "__main__":
    print(json.dumps(fixed_cost()))
