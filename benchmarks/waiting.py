"""How long one waits for a corrected model, for a short timeline and for long ones.

    python -m benchmarks.waiting RECORDINGS --table TABLE [options of cocon run]
    python -m benchmarks.waiting RECORDINGS --model MODEL

The last line is one JSON object, with wall-clock seconds of whole commands on all cores, and their ratios:

round   `cocon run` after the last row of the CSV table is deleted or restored, over the first run; a median,
        and not with --model
short   the timeline of 5 s of a recording, over `import torch`; medians
long    the duration of the first ten recordings, over the time for their timelines; with the CPU seconds of
        all processes, which tell how many cores were busy

Last run, on the recordings of Suturing (JIGSAWS): a round took 39 s, a tenth of the first run. The timeline
of 5 s took 2.0 s, and those of 18.5 minutes took 29 s.
"""

import argparse
import json
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from itertools import islice
from pathlib import Path

import numpy as np

from benchmarks.growing import cpu_seconds_of_children
from benchmarks.video_files import write
from cocon.files import videos_below
from cocon.video import duration, open_video


def timed(*arguments: str | Path, folder: Path | None = None) -> float:
    """Run Python with these arguments and return the wall-clock seconds."""
    began = time.perf_counter()
    subprocess.run([sys.executable, *arguments], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return time.perf_counter() - began


def timelines(model: Path, videos: Sequence[Path]) -> float:
    """Return the wall-clock seconds of ``cocon predict --timeline`` on the videos."""
    return timed("-m", "cocon", "predict", *videos, "--model", model, "--timeline", "-q")


def a_round(
    recordings: Path, table: Path, options: Sequence[str], repeats: int, folder: Path
) -> dict[str, float]:
    """Time a first ``cocon run``, and further runs after the table's last row is deleted or restored."""
    copy = Path(shutil.copyfile(table, folder / "events.csv"))
    command = "-m", "cocon", "run", recordings.absolute(), "--table", copy, "-q", *options
    first = timed(*command, folder=folder)
    rows = copy.read_bytes().rstrip().splitlines()
    rounds = []
    for number in range(repeats):
        copy.write_bytes(b"\n".join(rows if number % 2 else rows[:-1]))
        rounds.append(timed(*command, folder=folder))
    median_seconds = float(np.median(rounds))
    return {
        "seconds": median_seconds,
        "slowest": max(rounds),
        "first_run": first,
        "ratio": median_seconds / first,
    }


def short(model: Path, recording: Path, repeats: int, folder: Path) -> dict[str, float]:
    """Time the timeline of a recording's first 5 s against importing torch."""
    with open_video(recording) as video:
        frames = list(islice(video, round(5 * video.rate)))
    times = [round(1000 * number / video.rate) for number in range(len(frames))]
    clip = write(folder / "short.mp4", frames, times=times, options={"crf": "23"})
    pairs = [(timelines(model, [clip]), timed("-c", "import torch")) for _ in range(repeats)]
    seconds, import_seconds = np.median(pairs, axis=0).tolist()
    return {"seconds": seconds, "import_torch": import_seconds, "ratio": seconds / import_seconds}


def long(model: Path, recordings: Sequence[Path]) -> dict[str, float]:
    """Time the timelines of whole recordings against their duration."""
    before = cpu_seconds_of_children()
    seconds = timelines(model, recordings)
    cpu = cpu_seconds_of_children() - before
    played = sum(map(duration, recordings))
    return {"seconds": seconds, "cpu_seconds": cpu, "played": played, "ratio": played / seconds}


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("recordings", type=Path, help="a folder")
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--table", type=Path, help="its events: a model is trained in a temporary folder")
    source.add_argument("--model", type=Path, help="results/NAME/model")
    parser.add_argument("--repeats", type=int, default=5, help="of the round and the short timeline")
    args, options = parser.parse_known_args(arguments)
    if args.model and options:
        parser.error(f"unrecognized arguments: {' '.join(options)}")
    recordings = list(islice(videos_below(args.recordings), 10))
    model = args.model
    rows = {}
    with tempfile.TemporaryDirectory() as temporary:
        if args.table:
            rows["round"] = a_round(args.recordings, args.table, options, args.repeats, Path(temporary))
            (model,) = Path(temporary).glob("results/*/model")
        rows["short"] = short(model, recordings[0], args.repeats, Path(temporary))
        rows["long"] = long(model, recordings)
    print(json.dumps({name: {key: round(x, 3) for key, x in row.items()} for name, row in rows.items()}))


if __name__ == "__main__":
    main()
