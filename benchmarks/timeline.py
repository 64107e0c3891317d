"""Accuracy and speed of ``cocon predict --timeline``, on annotated recordings that are joined into one.

    python -m benchmarks.timeline MODEL RECORDINGS TABLE [--empty] [--alternative]

TABLE has the events of the folder RECORDINGS, as for ``cocon run``; a recording without rows is left out. The
times are those of the whole command, on all cores. The last line is one JSON object.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from fractions import Fraction
from itertools import chain, islice, repeat
from pathlib import Path

import av
import cv2
import numpy as np

from benchmarks.unchanged import filmed
from cocon.inference.outputs.results import Results
from cocon.inference.saved_model.config import read_config
from cocon.inference.timeline_metrics import timeline_metrics
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.listing import annotated_time
from cocon.video import open_video

SIZE = 320, 240


def join(recordings: Sequence[Path], output: Path, empty: int = 0) -> dict[Path, float]:
    """Write recordings one after the other, each after ``empty`` times its length of its median picture.

    Returns:
        The start of each recording in seconds, and the total duration under the key ``output``.
    """
    starts = {}
    count = 0
    with open_video(recordings[0]) as first:
        rate = Fraction(first.rate).limit_denominator(1001)
    with av.open(str(output), "w") as container:
        stream = container.add_stream("libx264", rate, {"preset": "veryfast", "crf": "20"})
        stream.width, stream.height = SIZE
        for path in recordings:
            with open_video(path) as video:
                assert abs(video.rate - rate) < 0.01, f"{path} has another frame rate"
                frames = [cv2.resize(frame, SIZE, interpolation=cv2.INTER_AREA) for frame in video]
            empty_room = np.median(frames[:: len(frames) // 16 + 1], axis=0).astype(np.uint8)
            starts[path] = float((count + empty * len(frames)) / rate)
            for frame in chain(filmed(repeat(empty_room, empty * len(frames)), 2.0, float(rate)), frames):
                container.mux(stream.encode(av.VideoFrame.from_ndarray(frame, format="rgb24")))
                count += 1
        container.mux(stream.encode(None))
    return starts | {output: float(count / rate)}


def measured(
    model: Path, videos: Path, annotated: Mapping[Path, Sequence[Event]], scores: Path, *options: str
) -> dict[str, float]:
    """Return the accuracy of the timelines, and the seconds of video per second of the command."""
    command = [sys.executable, "-m", "cocon", "predict", str(videos), "--model", str(model), "--timeline"]
    began = time.perf_counter()
    subprocess.run([*command, "-q", "--output", str(scores), *options], check=True, stdout=subprocess.DEVNULL)
    seconds = time.perf_counter() - began
    results = Results.load(scores).decode()
    figures = timeline_metrics(annotated, results, read_config(model).classes).model
    return {
        "frame_accuracy": figures.frame_accuracy,
        "f1_at_25": figures.f1[1],
        "f1_at_50": figures.f1[2],
        "ratio": sum(result.segments[-1].end for result in results) / seconds,
    }


def joined_events(
    annotated: Mapping[Path, Sequence[Event]], starts: Mapping[Path, float], video: Path
) -> dict[Path, list[Event]]:
    """Shift the annotations to the times of the video from :func:`join`, all of which counts as annotated."""
    events = [
        event._replace(start=event.start + starts[path], end=event.end + starts[path])
        for path, recording_events in annotated.items()
        for event in recording_events
    ]
    return {video.resolve(): [*events, Event("", 0.0, starts[video], NONE, "", "")]}


def transformers_xclip(video: Path, seconds: float = 24.0) -> float:
    """Return how many times faster than real time X-CLIP runs in transformers.

    It reads 8 frames of every 2.4 s. Loading the model is not timed.
    """
    import torch
    from transformers import AutoProcessor, XCLIPModel

    from cocon.files.hub import model_files

    folder = model_files("xclip").folder
    model = XCLIPModel.from_pretrained(folder).eval()
    processor = AutoProcessor.from_pretrained(folder)
    began = time.perf_counter()
    windows = 0
    with open_video(video) as reader, torch.inference_mode():
        frames = (instant.frame for instant in reader.instants(8 / 2.4))
        while 2.4 * windows < seconds and len(window := list(islice(frames, 8))) == 8:
            model.get_video_features(**processor.image_processor([window], return_tensors="pt"))
            windows += 1
    return 2.4 * windows / (time.perf_counter() - began)


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path, help="results/NAME/model")
    parser.add_argument("recordings", type=Path, help="a folder that the model has not learned from")
    parser.add_argument("table", type=Path, help="its events")
    parser.add_argument("--empty", action="store_true", help="also with nine tenths of an empty room")
    parser.add_argument("--alternative", action="store_true", help="also time X-CLIP in transformers")
    args = parser.parse_args(arguments)
    annotated = annotated_time(args.recordings, args.table)
    rows = {}
    with tempfile.TemporaryDirectory() as temporary:
        scores = Path(temporary, "scores.npz")
        video = Path(temporary, "joined.mp4")
        events = joined_events(annotated, join(list(annotated), video), video)
        rows["joined"] = measured(args.model, video, events, scores)
        rows["fast"] = measured(args.model, video, events, scores, "--fast")
        if args.alternative:
            rows["transformers_xclip"] = {"ratio": transformers_xclip(video)}
        if args.empty:
            events = joined_events(annotated, join(list(annotated), video, empty=9), video)
            rows["empty_room"] = measured(args.model, video, events, scores)
    print(
        json.dumps({name: {key: round(value, 3) for key, value in row.items()} for name, row in rows.items()})
    )


if __name__ == "__main__":
    main()
