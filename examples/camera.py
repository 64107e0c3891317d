"""Labels the last seconds of a camera, a stream or a file, as often as a saved model manages.

    python examples/camera.py results/videos/model 0 [--fast]

The source is whatever OpenCV opens; 0 is the first camera. Ctrl-C ends it.
"""

import sys
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import cv2

import cocon

SECONDS = 2.0  # best about the length of the training clips


def watch(model: cocon.VideoClassifier, source: str, fast: bool = False) -> None:
    """Print the time in the source and a label, until the source ends."""
    capture = cv2.VideoCapture(int(source) if source.isdecimal() else source)
    if not capture.isOpened():
        sys.exit(f"OpenCV cannot open {source}")
    fps = capture.get(cv2.CAP_PROP_FPS)
    if fps <= 0:  # some cameras do not tell
        fps = 25
    is_file = capture.get(cv2.CAP_PROP_FRAME_COUNT) > 0
    recent = deque(maxlen=max(1, round(SECONDS * fps)))  # while the model is busy, old frames drop out

    def label(frames: list, count: int) -> None:
        (result,) = model.annotate(frames, rate=fps, fast=fast)
        print(f"{count / fps:.1f} s: {result.label}", flush=True)

    with ThreadPoolExecutor(1) as background:
        answer = None
        count = labelled = 0
        while (frame := capture.read()[1]) is not None:
            recent.append(cv2.cvtColor(frame, cv2.COLOR_BGR2RGB))
            count += 1
            if answer and answer.done():
                answer.result()  # raises an error of the model
                answer = None
            if not answer and len(recent) == recent.maxlen:
                answer = background.submit(label, list(recent), count)
                labelled = count
            if is_file:
                time.sleep(1 / fps)  # plays it as a camera would
    if answer:
        answer.result()
    if count > labelled:
        label(list(recent), count)


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[3:] not in ([], ["--fast"]):
        sys.exit(__doc__)
    with cocon.load(sys.argv[1]).set_params(verbose=False) as model, suppress(KeyboardInterrupt):
        watch(model, sys.argv[2], fast="--fast" in sys.argv)
