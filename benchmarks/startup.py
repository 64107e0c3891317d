"""The fixed cost of a run, with the fork server and without: ``cocon run`` on eight tiny clips.

    python -m benchmarks.startup

Each stage of training has two steps, so nearly all of it is processes that start. Measured are the first run
and the round after a changed label. The last line is one JSON object; ``ratio`` is the CPU time of that round
without the server over that with it.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import av
import numpy as np

from cocon.config import merged

_TWO_STEPS = {"steps": 2, "min_epochs": 0, "batch_size": 2}
_SETTINGS = {
    "datasets": {
        "tiny": {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos", "table": "table.csv"}
    },
    "recipes": {"small": {"pretraining": {"stage1": _TWO_STEPS, "stage2": _TWO_STEPS, "warmup_steps": 0}}},
}
#: The smoke test adds these settings: it has one view, and only extracts it.
_SMOKE = {"views": ["rgb"]}
_TARGET = "eval_tiny"
_SMOKE_TARGETS = ("extract_tiny", "results/tiny/manifest.csv")
_RUN = ("-m", "cocon", "run")
_OPTIONS = ("--configfile", "settings.yaml")


def seconds(folder: Path, *arguments: str, forked: bool = True) -> dict[str, float]:
    """Run Python with these arguments and return its CPU and wall time, including its child processes."""
    environment = os.environ | {"COCON_PRELOAD": str(int(forked))}
    before = os.times()
    began = time.perf_counter()
    subprocess.run(
        [sys.executable, *arguments], cwd=folder, env=environment, check=True, stdout=subprocess.DEVNULL
    )
    after = os.times()
    cpu = after.children_user + after.children_system - before.children_user - before.children_system
    return {"cpu": round(cpu, 2), "wall": round(time.perf_counter() - began, 2)}


def write_project(folder: Path, smoke: bool = False) -> None:
    """Write eight dark or light videos of one second, their table and the settings."""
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
    (folder / "settings.yaml").write_text(json.dumps(merged(_SETTINGS, _SMOKE if smoke else {})))


def fixed_cost() -> dict[str, float]:
    """Return the CPU seconds of a tiny run, and their ratio to those of importing torch."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_project(folder)
        run_seconds = seconds(folder, *_RUN, _TARGET, *_OPTIONS)["cpu"]
        import_seconds = min(seconds(folder, "-c", "import torch")["cpu"] for _ in range(2))
    return {
        "run_cpu_seconds": round(run_seconds, 1),
        "imports_of_torch": round(run_seconds / import_seconds, 1),
    }


def run_and_round(forked: bool, smoke: bool) -> dict[str, dict[str, float]]:
    """Return the seconds and jobs of a first run, and of another after one label has changed."""
    figures = {}
    targets = _SMOKE_TARGETS if smoke else (_TARGET,)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        table = Path(name, "table.csv")
        write_project(folder, smoke)
        for step in ("first_run", "round"):
            began = time.time()
            figures[step] = seconds(folder, *_RUN, *targets, *_OPTIONS, forked=forked)
            logs = (folder / "results").rglob("*.log")
            figures[step]["jobs"] = sum(log.stat().st_mtime > began for log in logs)
            table.write_text(table.read_text().replace("0.mp4,dark", "0.mp4,light"))
    return figures


def main() -> None:
    """Print one JSON object."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--smoke", action="store_true", help="only list the videos and extract one view")
    smoke = parser.parse_args().smoke
    forked = run_and_round(True, smoke)
    started = run_and_round(False, smoke)
    ratio = started["round"]["cpu"] / forked["round"]["cpu"]
    print(json.dumps({"ratio": round(ratio, 2), "forked": forked, "started": started}))


if __name__ == "__main__":
    main()
