"""CPU time and memory of the timeline of one file of 24 hours at 25 Hz, and of a tenth of it.

    python -m benchmarks.long_signals results/acc

The project needs a single view of tracks or of a sensor, and no videos. The long file repeats its first
recording, with a date and a time in every row. The last line is one JSON object; its ``ratio`` is that of the
two CPU times, which is at most 10 if the time grows linearly.

Last run, on the tracks of two rats: 113 CPU s and 968 MB.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from datetime import datetime, timedelta
from itertools import cycle
from pathlib import Path

import numpy as np

from cocon.shards.signals import SignalShard
from cocon.signals.signal import Signal

RATE = 25


def write_long_file(path: Path, signal: Signal, hours: float) -> None:
    """Write the samples of a signal again and again, at :data:`RATE` Hz."""
    names = list(signal.names)
    values_NPC = signal.values_NPD
    if signal.is_keypoints:
        axes = [*"xyz"[: values_NPC.shape[2]], "likelihood"]
        animals = sorted(set(signal.individuals) - {"single"})
        prefixes = {animal: f"animal{number}_" for number, animal in enumerate(animals) if len(animals) > 1}
        points = zip(signal.individuals, signal.names, strict=True)
        names = [f"{prefixes.get(animal, '')}{name}_{axis}" for animal, name in points for axis in axes]
        values_NPC = np.dstack([values_NPC, signal.confidence_NP])
    samples = np.searchsorted(signal.times_N, np.arange(0, signal.times_N[-1], 1 / RATE))
    rows = cycle([",".join(f"{value:.5g}" for value in values_NPC[sample].ravel()) for sample in samples])
    with path.open("w") as file:
        file.write(f"time,{','.join(names)}\n")
        for second in range(round(3600 * hours)):
            date = f"{datetime(2024, 5, 16, 10) + timedelta(seconds=second):%d/%m/%Y %H:%M:%S}"
            file.writelines(f"{date}.{part:03},{next(rows)}\n" for part in range(0, 1000, 1000 // RATE))


def measure(results: Path, hours: float) -> dict[str, float]:
    """Return the CPU seconds and the peak memory of ``cocon predict`` on a file of so many hours."""
    (view,) = (path.parent.name for path in results.glob("shards/*/00000.h5"))
    shard = SignalShard(results / "shards", view)
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "long.csv")
        write_long_file(path, shard.signal(next(iter(shard.videos))), hours)
        command = [sys.executable, "-m", "cocon", "predict", path, "--model", results, "--timeline", "-q"]
        command += ["--threads", "1", "--output", f"{folder}/events.csv", "--summary", f"{folder}/bouts.csv"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            _, status, usage = os.wait4(process.pid, 0)  # This gives the peak memory of that process alone.
        if status:
            raise SystemExit("the prediction has failed")
        peak_bytes = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
        return {
            "hours": hours,
            "file_mb": round(path.stat().st_size / 1e6),
            "cpu_seconds": round(usage.ru_utime + usage.ru_stime, 1),
            "memory_mb": round(peak_bytes / 1e6),
        }


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("results", type=Path, help="results/<name> of a finished project")
    parser.add_argument("--hours", type=float, default=24, help="length of the longer file")
    args = parser.parse_args()
    tenth = measure(args.results, args.hours / 10)
    whole = measure(args.results, args.hours)
    ratio = round(whole["cpu_seconds"] / tenth["cpu_seconds"], 1)
    print(json.dumps({"whole": whole, "tenth": tenth, "ratio": ratio}))


if __name__ == "__main__":
    main()
