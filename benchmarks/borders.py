"""How often borders are found in videos as they are, and how exactly after bars were added.

    python -m benchmarks.borders VIDEOS [--every 10] [--copies FOLDER]

A copy counts as exact if its picture lies within 2 px of that of the original. ``--copies`` keeps the copies,
in a folder per kind, so that `cocon predict` can label them.

Last run, on the copies of JHMDB's test clips: a model of RGB alone with a top-1 of 57.2 kept 56.0 between
side bars, and 56.8 in a phone's 9:16, where it fell to 38.9 without cut_borders.
"""

import argparse
import json
import tempfile
from collections import Counter
from pathlib import Path

import cv2
import numpy as np

from cocon.files.videos import videos_below
from cocon.video import Footage, Region, open_video
from cocon.video.borders import without_borders

#: The width over the height of a copy's frame. None adds no bars, and only encodes the video again.
ASPECTS = {"plain": None, "phone": 9 / 16, "wide": 16 / 9}
TOLERANCE = 2  # px


def write_copy(video: Path, copy: Path, aspect: float | None) -> Region:
    """Write a video in the middle of a black frame, and return where it lies in that."""
    with open_video(video, as_displayed=True) as reader:
        frames = list(reader)
    height, width = frames[0].shape[:2]
    left = top = 0
    if aspect:
        left = max(0, round((height * aspect - width) / 2))
        top = max(0, round((width / aspect - height) / 2))
    copy.parent.mkdir(parents=True, exist_ok=True)
    size = (width + 2 * left, height + 2 * top)
    writer = cv2.VideoWriter(str(copy), cv2.VideoWriter.fourcc(*"mp4v"), reader.fps, size)
    for frame in frames:
        barred = cv2.copyMakeBorder(frame, top, top, left, left, cv2.BORDER_CONSTANT)
        writer.write(cv2.cvtColor(barred, cv2.COLOR_RGB2BGR))
    writer.release()
    return Region(left, top, width, height)


def picture_of(video: Path) -> Region | None:
    """Return the region between a video's borders, if it has any."""
    return Footage.of(without_borders(video)).region


def outcome(video: Path, copy: Path, aspect: float | None) -> str:
    """Write a copy of a video, and return how its borders are found: exact, missed or inexact."""
    expected = write_copy(video, copy, aspect)
    if original := picture_of(video):
        expected = original._replace(x=expected.x + original.x, y=expected.y + original.y)
    detected = picture_of(copy)
    if detected is None:
        return "missed" if expected.x or expected.y else "exact"
    left, top, width, height = np.subtract(detected, expected)
    errors = np.abs([left, top, left + width, top + height])
    return "exact" if errors.max() <= TOLERANCE else "inexact"


def main() -> None:
    """Print the numbers of videos, as JSON."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("videos", type=Path, help="a folder")
    parser.add_argument("--every", type=int, default=1, metavar="N", help="take every Nth video")
    parser.add_argument("--copies", type=Path, metavar="FOLDER", help="keep the copies here")
    args = parser.parse_args()
    videos = sorted(videos_below(args.videos))[:: args.every]
    outcomes: dict[str, Counter[str]] = {kind: Counter() for kind in ASPECTS}
    with tempfile.TemporaryDirectory() as scratch:
        for video in videos:
            name = video.relative_to(args.videos).with_suffix(".mp4")
            for kind, aspect in ASPECTS.items():
                outcomes[kind][outcome(video, Path(args.copies or scratch, kind, name), aspect)] += 1
    with_borders = sum(picture_of(video) is not None for video in videos)
    print(json.dumps({"videos": len(videos), "with borders": with_borders, **outcomes}))


if __name__ == "__main__":
    main()
