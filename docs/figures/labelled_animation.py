"""Renders clips of two persons, labels each person with the demo's model, and writes docs/labelled.webp.

make demo && python docs/figures/labelled_animation.py
"""

import tempfile
from pathlib import Path

import numpy as np
from PIL import Image

import cocon
from cocon.renderer.clip import FRAMES_PER_SECOND, write_video
from cocon.renderer.pairs import make_pair
from cocon.video import decode
from cocon.video.halving import resized

PAIRS = ("apart", "near_and_far", "enters")
SIDE = 300  # px


def labelled_frames(model: cocon.VideoClassifier, pair: str, folder: Path) -> np.ndarray:
    """Return the frames of a pair's labelled video, (T, H, W, 3)."""
    frames_THWC, _ = make_pair(pair, size=SIDE)
    write_video(folder / f"{pair}.mp4", frames_THWC)
    model.annotate(folder / f"{pair}.mp4", per_person=True).save(folder / "labelled.mp4")
    return np.array([resized(frame, SIDE, SIDE) for frame in decode(folder / "labelled.mp4")])


def main() -> None:
    """Write the animation."""
    with cocon.load("results/demo/model") as model, tempfile.TemporaryDirectory() as folder:
        clips = [labelled_frames(model, pair, Path(folder)) for pair in PAIRS]
    first, *others = map(Image.fromarray, np.concatenate(clips, axis=2))
    path = Path(__file__).parents[1] / "labelled.webp"
    first.save(path, save_all=True, append_images=others, duration=1000 // FRAMES_PER_SECOND, quality=75)


if __name__ == "__main__":
    main()
