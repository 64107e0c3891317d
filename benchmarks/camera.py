"""What the model of the rendered animal finds in short files, and from other distances.

    python -m benchmarks.arena . && cocon run rec/ --table events.csv
    python -m benchmarks.camera results/rec/model

A new recording is rendered from each distance. Files of 8 s are cut around its events, and compared with the
same ranges of the long file. The last line is one JSON object: F1@0.5 of all events and of each class, and
how many videos got a warning.
"""

import argparse
import json
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from benchmarks.arena import Arena, Event
from benchmarks.video_files import write
from cocon.datasets.manifest import Video
from cocon.inference.outputs.result import Result
from cocon.inference.saved_model.load import Model
from cocon.inference.timeline_metrics import timeline_metrics
from cocon.timelines.recordings.events import NONE
from cocon.timelines.recordings.events import Event as Row
from cocon.video import Span, open_video

_FPS = 20
_SHORT_SECONDS = 8
#: A bout that is cut off counts only if more than this remains of it.
_MIN_BOUT_SECONDS = 0.4


class Case(NamedTuple):
    """A video to predict, a path that identifies it within its condition, and its true events."""

    video: Video
    path: Path
    events: Sequence[Event]


def whole(path: Path, events: Sequence[Event]) -> Case:
    """Return the case of a whole file."""
    return Case(Video(path.stem, path, "", "", {}), path, events)


def cuts(arena: Arena, long: Path) -> dict[str, list[Case]]:
    """Cut short files around the events, and return them with the same ranges of the long file.

    No two of them overlap by more than half.
    """
    files = []
    ranges = []
    last_start = -_SHORT_SECONDS
    bouts = [event for event in arena.events if event.label != "curl"]
    starts = sorted(round((bout.start + bout.end - _SHORT_SECONDS) / 2) for bout in bouts)
    for start in starts:
        if not max(0, last_start + _SHORT_SECONDS / 2) <= start <= arena.seconds - _SHORT_SECONDS:
            continue
        span = Span(start, start + _SHORT_SECONDS)
        last_start = start
        with open_video(long, span) as video:
            path = write(
                long.with_stem(f"from_{start}"),
                list(video),
                times=range(0, 1000 * _SHORT_SECONDS, 1000 // _FPS),
            )
        events = [Event(*span, NONE)]
        for event in arena.events:
            cut = Event(max(event.start, span.start), min(event.end, span.end), event.label)
            if cut == event or cut.end - cut.start > _MIN_BOUT_SECONDS:
                events.append(cut)
        ranges.append(Case(Video(path.stem, long, "", "", {}, span=span), path, events))
        files.append(whole(path, [Event(e.start - start, e.end - start, e.label) for e in events]))
    return {"ranges": ranges, "short files": files}


def measured(model: Model, cases: Sequence[Case]) -> dict[str, float]:
    """Return the F1@0.5 of the cases, overall and per class, with counts of events and warnings."""
    scored = zip(cases, model.segmenter().scores([case.video for case in cases]), strict=True)
    results = [Result(case.video.id, case.path, over_time=scores).decoded() for case, (scores, _) in scored]
    truth = {case.path.resolve(): [Row("", *event, "", "") for event in case.events] for case in cases}
    figures = timeline_metrics(truth, results, model.config.classes).model
    return {
        "f1": round(figures.f1[-1], 2),
        **{row.label: round(row.f1, 2) for row in figures.classes if row.f1 is not None},
        "events": sum(row.events for row in figures.classes),
        "videos": len(results),
        "warned": sum(bool(result.warnings) for result in results),
    }


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("model", type=Path, help="results/rec/model")
    parser.add_argument("--seconds", type=int, default=120, help="of the recording (default: 120)")
    parser.add_argument("--seed", type=int, default=7, help="of the recording; 0 to 2 are the training's")
    parser.add_argument(
        "--distances", type=float, nargs="+", default=[1, 0.67, 1.5], help="the first is cut into files"
    )
    args = parser.parse_args(arguments)
    cases: dict[str, list[Case]] = {}
    with tempfile.TemporaryDirectory() as folder, Model(args.model) as model:
        for distance in args.distances:
            arena = Arena(args.seconds, args.seed, fps=_FPS, distance=distance)
            path = arena.write(Path(folder, f"{distance}.mp4"))
            if not cases:
                cases = cuts(arena, path)
            cases[f"distance {distance:g}"] = [whole(path, [Event(0, args.seconds, NONE), *arena.events])]
        print(json.dumps({name: measured(model, condition_cases) for name, condition_cases in cases.items()}))


if __name__ == "__main__":
    main()
