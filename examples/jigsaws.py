"""Writes a folder of recordings and a table of events from one task of JIGSAWS.

    python examples/jigsaws.py JIGSAWS/Suturing --output suturing

The JHU-ISI Gesture and Skill Assessment Working Set (Gao et al. 2014) is handed out by Johns Hopkins
University after a registration. A task's folder has video/<trial>_capture1.avi and _capture2.avi, of the left
and the right camera, and transcriptions/<trial>.txt. The script writes:

- recordings/: a link to the right camera's video of each trial, or to the left one where that is missing;
- events.csv: the gestures, with the surgeon as the group. Time without a gesture is not scored in the
  literature, so run it with ``--unmarked unknown``.
"""

import argparse
import csv
import sys
from pathlib import Path

_FPS = 30


def rows(transcription: Path) -> list[dict[str, str]]:
    """Return a row for each line ``first last gesture``; frames count from 1, and ``last`` is included."""
    trial = transcription.stem
    lines = [line.split() for line in transcription.read_text().splitlines() if line.strip()]
    return [
        {
            "video": f"{trial}.avi",
            "start": f"{(int(first) - 1) / _FPS:.3f}",
            "end": f"{int(last) / _FPS:.3f}",
            "label": gesture,
            "group": trial.rpartition("_")[2][0],  # Suturing_B001 is a trial of the surgeon B
        }
        for first, last, gesture in lines
    ]


def main() -> None:
    """Write the links and the table."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("task", type=Path, help="the folder of a task, such as Suturing")
    parser.add_argument("--output", type=Path, default=Path(), help="folder for recordings/ and events.csv")
    args = parser.parse_args()
    videos = {}
    for transcription in sorted(args.task.glob("transcriptions/*.txt")):
        cameras = sorted(args.task.glob(f"video/{transcription.stem}_capture[12].avi"))
        if not cameras:
            sys.exit(f"{args.task / 'video'} has no video of {transcription.stem}")
        videos[transcription] = cameras[-1].absolute()
    if not videos:
        sys.exit(f"{args.task} has no transcriptions/<trial>.txt")
    (args.output / "recordings").mkdir(parents=True, exist_ok=True)
    for transcription, video in videos.items():
        link = args.output / "recordings" / f"{transcription.stem}.avi"
        if not link.exists():
            link.symlink_to(video)
    table = [row for transcription in videos for row in rows(transcription)]
    with (args.output / "events.csv").open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, list(table[0]))
        writer.writeheader()
        writer.writerows(table)
    print(f"{args.output}: {len(table)} gestures in {len(videos)} recordings")


if __name__ == "__main__":
    main()
