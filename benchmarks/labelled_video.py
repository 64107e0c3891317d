"""What a labelled video costs, beside its timeline and a plain re-encoding.

    python -m benchmarks.labelled_video MODEL VIDEO [--rounds 3]

All times are medians of CPU seconds in all processes, with a loaded model. ``timeline`` is the prediction,
and ``writing`` is ``Results.save`` to an ``.mp4`` file. ``plain`` decodes the picture with PyAV and encodes
it with the same settings, without sound. ``ratio`` is timeline and writing, over timeline and plain.
The last line is one JSON object.

Last run, on a video of 720p: a ratio of 1.11.
"""

import argparse
import json
import statistics
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

import av

import cocon
from benchmarks.prediction import processes
from cocon.inference.outputs.labelled_video.canvas import even
from cocon.inference.outputs.labelled_video.write import CODEC, CODEC_OPTIONS


def reencode(video: Path, path: Path) -> None:
    with av.open(str(video)) as source, av.open(str(path), "w") as output:
        picture = source.streams.video[0]
        stream = output.add_stream(CODEC, rate=picture.guessed_rate, options=CODEC_OPTIONS)
        stream.width = even(picture.width)
        stream.height = even(picture.height)
        stream.thread_type = "FRAME"
        for number, frame in enumerate(source.decode(picture)):
            frame.pts = number
            frame.time_base = 1 / picture.guessed_rate
            frame.pict_type = av.video.frame.PictureType.NONE  # the encoder chooses its own keyframes
            output.mux(stream.encode(frame))
        output.mux(stream.encode())


def cpu_seconds() -> float:
    return float(sum(sum(process.cpu_times()[:4]) for process in processes()))


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path, help="results/<name>/model")
    parser.add_argument("video", type=Path, help="a video file")
    parser.add_argument("--rounds", type=int, default=3, help="after one that loads the networks")
    args = parser.parse_args(arguments)
    times = defaultdict(list)
    with cocon.load(args.model).set_params(verbose=False) as model, tempfile.TemporaryDirectory() as folder:
        for _ in range(1 + args.rounds):
            started = cpu_seconds()
            results = model.annotate(args.video, timeline=True)
            predicted = cpu_seconds()
            results.save(Path(folder, "labelled.mp4"))
            written = cpu_seconds()
            reencode(args.video, Path(folder, "plain.mp4"))
            times["plain"].append(cpu_seconds() - written)
            times["timeline"].append(predicted - started)
            times["writing"].append(written - predicted)
    figures = {name: statistics.median(seconds[1:]) for name, seconds in times.items()}
    figures["ratio"] = (figures["timeline"] + figures["writing"]) / (figures["timeline"] + figures["plain"])
    print(json.dumps({name: round(value, 3) for name, value in figures.items()}))


if __name__ == "__main__":
    main()
