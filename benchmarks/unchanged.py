"""Extracting a recording that is mostly an empty room, with ``skip_unchanged`` and without; on one thread.

    python -m benchmarks.unchanged [--video TAKE.mp4] [--views flow pose]

The take, by default a rendered one, stands between two stretches of its median frame that make up nine
tenths of the time. All of it gets noise, flicker and a clock. ``times_real_time`` is per core.
"""

import argparse
import json
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path

import cv2
import numpy as np

from benchmarks.one_pass import Timer
from benchmarks.video_files import RATE, moving, write
from cocon.registry.views import VIEWS
from cocon.video import open_video


def filmed(scenes: Iterable[np.ndarray], noise: float = 4.0, rate: float = RATE) -> Iterator[np.ndarray]:
    """Yield RGB frames as from a cheap camera: with noise (sigma in grey levels), 4 % flicker and a clock."""
    random = np.random.default_rng(0)
    grain = None
    for number, scene in enumerate(scenes):
        height, width = scene.shape[:2]
        if grain is None:
            grain = random.normal(0, noise, (2 * height, 2 * width, 3)).astype(np.float32)
        top, left = random.integers((height, width))
        light = scene * np.float32(1 + 0.04 * np.sin(1.3 * number))
        frame = (light + grain[top : top + height, left : left + width]).clip(0, 255).astype(np.uint8)
        clock = "10:{:02}:{:02}".format(*divmod(int(number / rate + 0.4), 60))
        cv2.putText(frame, clock, (4, height // 12), cv2.FONT_HERSHEY_SIMPLEX, height / 480, (255, 255, 255))
        yield frame


def _take(options: argparse.Namespace, folder: Path) -> list[np.ndarray]:
    """Return the frames in which something happens: from the given video, or rendered."""
    if options.smoke:
        return moving(2)
    if not options.video:
        from cocon.renderer.recording import render_recording

        render_recording(folder, ["walk"])
    with open_video(options.video or folder / "recording.mp4") as video:
        frames = list(video)
    shown = np.arange(0, len(frames), video.fps / RATE).astype(int)
    return [cv2.resize(frames[index], (320, 240), interpolation=cv2.INTER_AREA) for index in shown]


def main() -> None:
    """Print one JSON object."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--video", type=Path, help="a take of a few seconds, by a fixed camera")
    parser.add_argument("--views", nargs="+", default=list(VIEWS), help="views, and xclip or dinov2")
    parser.add_argument("--smoke", action="store_true", help="20 small frames")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        take = _take(options, folder)
        empty_room = np.median(take[:: len(take) // 16 + 1], axis=0).astype(np.uint8)
        empty = [empty_room] * (9 * len(take) // 2)
        frames = list(filmed([*empty, *take, *empty]))
        video = write(folder / "room.mp4", frames, options={"crf": "23", "g": "50"})
        timer = Timer(folder)
        timer.seconds(write(folder / "warm.mp4", frames[:2]), options.views)
        skipping = timer.seconds(video, options.views, skip_unchanged=True)
        every_frame = timer.seconds(video, options.views, skip_unchanged=False)
    length = len(frames) / RATE
    figures = {
        "video": length,
        "skipping": skipping,
        "every_frame": every_frame,
        "times_real_time": length / skipping,
    }
    print(json.dumps(figures | {"ratio": every_frame / skipping}))


if __name__ == "__main__":
    main()
