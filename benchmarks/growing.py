"""What a change of the folder costs: five more clips and a renamed class, against the first run.

    python -m benchmarks.growing VIDEOS [--keep FOLDER] [options of cocon run]

VIDEOS has a folder per class. It is copied without five of its clips, and `cocon run` makes a project of the
copy. Then the five are added, the largest class is renamed, and the same command runs again.

The last line is one JSON object, with the CPU seconds of all processes of both runs, and their ratio.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from cocon.files import videos_below

ADDED = 5


def cpu_seconds_of_children() -> float:
    """Return the CPU time of all child processes that have been waited for, and of theirs."""
    times = os.times()
    return times.children_user + times.children_system


def cpu_seconds_of_run(project: Path, options: Sequence[str]) -> float:
    """Run ``cocon run videos`` in a folder, and return the CPU time of all its processes."""
    before = cpu_seconds_of_children()
    subprocess.run([sys.executable, "-m", "cocon", "run", "videos", *options], cwd=project, check=True)
    return cpu_seconds_of_children() - before


def copy_clips(clips: Sequence[Path], source: Path, target: Path) -> None:
    for clip in clips:
        (target / clip).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source / clip, target / clip)


def measure(source: Path, project: Path, options: Sequence[str]) -> dict[str, float]:
    """Make a project, change its folder, and return the figures."""
    clips = [path.relative_to(source) for path in videos_below(source)]
    later = clips[:: len(clips) // ADDED][:ADDED]
    videos = project / "videos"
    copy_clips([clip for clip in clips if clip not in later], source, videos)
    first = cpu_seconds_of_run(project, options)

    copy_clips(later, source, videos)
    largest, moved = Counter(clip.parts[0] for clip in clips).most_common(1)[0]
    (videos / largest).rename(videos / f"{largest}_renamed")
    second = cpu_seconds_of_run(project, options)
    return {
        "clips": len(clips),
        "moved": moved,
        "first_run": first,
        "second_run": second,
        "ratio": second / first,
    }


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("videos", type=Path, help="a folder with a folder of video files per class")
    parser.add_argument("--keep", type=Path, help="a new folder for the project; default: a temporary one")
    args, options = parser.parse_known_args(arguments)
    with tempfile.TemporaryDirectory() as temporary:
        figures = measure(args.videos, args.keep or Path(temporary), options)
    print(json.dumps({name: round(value, 3) for name, value in figures.items()}))


if __name__ == "__main__":
    main()
