"""Labels the last seconds of a camera, a stream or a file, as often as a saved model manages.

    python examples/camera.py results/videos/model 0 [--fast]

The source is a camera's number, an address such as rtsp://HOST/PATH, or a file. Ctrl-C ends it.
"""

import sys
from contextlib import suppress

import cocon
from cocon.errors import CoConError


def watch(model: cocon.VideoClassifier, source: str, fast: bool = False) -> None:
    """Print the time in the source and a label."""
    for answer in model.watch(source, fast=fast):
        print(f"{answer.end:.1f} s: {answer.label}", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[3:] not in ([], ["--fast"]):
        sys.exit(__doc__)
    try:
        with cocon.load(sys.argv[1]).set_params(verbose=False) as model, suppress(KeyboardInterrupt):
            watch(model, sys.argv[2], fast="--fast" in sys.argv)
    except CoConError as error:
        sys.exit(str(error))
