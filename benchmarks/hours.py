"""How time and memory of ``cocon run`` and ``cocon predict`` on recordings grow with their hours.

    python -m benchmarks.hours [--hours 1 10]

Each recording lasts an hour, at 32 x 32 px and 5 frames/s, and has an event every two minutes. There is one
view and no pretraining. The last line is one JSON object: CPU seconds of the run and of a second run after a
changed row, and the memory of the largest process; the same for the timeline of one recording of all hours.

Last run, on ten hours: the training took 353 CPU s and 597 MiB, and the timeline 252 s and 281 MiB.
"""

import argparse
import functools
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from benchmarks.video_files import write

RATE = 5
RUN = "run rec --table events.csv --configfile tiny.yaml --recipe small --published-models none --cores 1"
PREDICT = "predict all.mp4 --model results/rec/model --timeline --output all.csv --device cpu --threads 1"
SETTINGS = """
views: [rgb]
device: cpu
recipes:
  small:
    extraction: {rgb: {short_side: 32}}
    clip: {crop: {rgb: 24}}
    network: {views: {rgb: {width: 8}}}
    evaluation: {pretrainings: [random], protocols: [linear]}
"""


@functools.cache
def _picture(top: int, left: int) -> np.ndarray:
    """Return a frame with a square at this position.

    Frames are cached and shared, because the peak memory of a child process is at least that of its
    parent.
    """
    frame = np.full((32, 32, 3), 100, np.uint8)
    frame[top : top + 10, left : left + 10] = 250
    return frame


def film(path: Path, seconds: int) -> list[str]:
    """Write a video of a square that paces and sometimes hops for 3 s; return the hops as CSV rows."""
    times = np.arange(RATE * seconds) / RATE
    frames = []
    for time in times:
        place = round(11 + 10 * np.sin(3 * time))
        frames.append(_picture(place, 11) if 20 <= time % 120 < 23 else _picture(11, place))
    write(path, frames, times=(1000 * times).round().astype(int).tolist(), options={"g": "50"})
    return [f"{start},{start + 3},hop" for start in range(20, seconds - 3, 120)]


def run(folder: Path, arguments: str) -> tuple[float, float]:
    """Run ``cocon`` and return the CPU seconds of all its processes and the MiB of the largest.

    The fork server is turned off, because its jobs would not be counted.
    """
    command = [sys.executable, "-m", "cocon", *arguments.split(), "-q"]
    with subprocess.Popen(
        command, cwd=folder, env=os.environ | {"COCON_PRELOAD": "0"}, stdout=subprocess.DEVNULL
    ) as process:
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = status
    assert not status, "the run failed"
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--hours", type=int, nargs="+", default=[1, 10], help="numbers of recordings")
    parser.add_argument("--seconds", type=int, default=3600, help="of a recording")
    args = parser.parse_args(arguments)
    figures = {}
    with tempfile.TemporaryDirectory() as temporary:
        events = film(Path(temporary, "hour.mp4"), args.seconds)
        for hours in args.hours:
            folder = Path(temporary, str(hours))
            (folder / "rec").mkdir(parents=True)
            (folder / "tiny.yaml").write_text(SETTINGS)
            for hour in range(hours):
                shutil.copy(Path(temporary, "hour.mp4"), folder / "rec" / f"{hour}.mp4")
            rows = [
                "video,start,end,label",
                *(f"{hour}.mp4,{event}" for hour in range(hours) for event in events),
            ]
            (folder / "events.csv").write_text("\n".join(rows))
            seconds, memory = run(folder, RUN)
            (folder / "events.csv").write_text("\n".join(rows).replace(",20,23,", ",20,22.8,", 1))
            rerun_seconds, _ = run(folder, RUN)
            evaluation = json.loads((folder / "results/rec/events/events.json").read_text())
            figures[hours] = {"cpu": round(seconds), "again": round(rerun_seconds), "mib": round(memory)}
            figures[hours]["f1"] = round(evaluation["delivered"]["figures"]["f1"][-1], 2)
            film(folder / "all.mp4", hours * args.seconds)
            seconds, memory = run(folder, PREDICT)
            figures[hours] |= {"timeline_cpu": round(seconds), "timeline_mib": round(memory)}
            figures[hours]["hops"] = (folder / "all.csv").read_text().count(",hop,")
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
