"""Extracting the four views of ``small`` in one pass, against a pass per job of the workflow; on one thread.

``ratio`` is the CPU time of separate passes over that of one, for H.264 of 1920 x 1080 px.
"""

import argparse
import json
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from benchmarks.video_files import moving, write
from cocon.config import PROGRAM
from cocon.config.load import dump_settings, load_config
from cocon.registry.views import VIEWS
from cocon.workflow.extraction import passes
from view_extractors.base import Output, Resources
from view_extractors.pipeline.run import extract
from view_extractors.registry import extractor_of


def _measure(width: int, height: int, frames: int, folder: Path) -> dict[str, float]:
    """CPU seconds for a pan across a texture with the noise of a camera, at about 0.25 bit per pixel."""
    recipe, networks = load_config(PROGRAM / "config.yaml").recipes["small"], dict[Any, Any]()
    noise = np.random.default_rng(0).integers(0, 7, (height + frames, width, 3), np.uint8)
    pictures = [cv2.resize(frame, (width, height)) for frame in moving(frames, 240, 320)]
    pictures = [cv2.add(picture, noise[row : row + height]) for row, picture in enumerate(pictures)]
    options = {"b": str(round(0.25 * 25 * width * height)), "preset": "veryfast"}
    video = write(folder / f"{height}.mp4", pictures, options=options)

    def seconds(views: Sequence[str]) -> float:
        output, began = Path(tempfile.mkdtemp(dir=folder)), time.process_time()
        settings = {view: dump_settings(getattr(recipe.extraction, view)) for view in views}
        outputs = [Output(extractor_of(view, settings[view]), output / f"{view}.h5") for view in views]
        decoding: dict[str, Any] = recipe.extraction.model_dump(include={"fps", "brighten", "as_displayed"})
        extract({"video": video}, outputs, resources=Resources(1, "cpu"), networks=networks, **decoding)
        return time.process_time() - began

    together = min(seconds(list(VIEWS)) for _ in range(2))  # the first time loads the networks
    apart = sum(map(seconds, passes(recipe, list(VIEWS))))
    return {"one_pass": together, "separate": apart, "ratio": apart / together}


def main() -> None:
    """Print one JSON object."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="100 frames instead of 400")
    parser.add_argument("--smoke", action="store_true", help="3 small frames")
    args = parser.parse_args()
    sizes = [(320, 240)] if args.smoke else [(320, 240), (640, 480), (1920, 1080)]
    frames = 3 if args.smoke else 100 if args.quick else 400
    with tempfile.TemporaryDirectory() as folder:
        found = {
            f"{width}x{height}": _measure(width, height, frames, Path(folder)) for width, height in sizes
        }
    print(json.dumps(found | {"ratio": [*found.values()][-1]["ratio"]}))


if __name__ == "__main__":
    main()
