"""Accuracy over the number of labels: suggested videos, random ones, and random ones with X-CLIP alone.

    python -m benchmarks.few_labels RESULTS [--labels N ...] [--seeds 3] [--folds] [--picture FILE.svg]

RESULTS is ``results/<name>`` of a project with a model and all videos labelled. The training videos lose
theirs, and get them back as they are suggested or drawn; each number of labels is one round. Figures are
means over seeds. Suggestions are not random, so each seed leaves out another tenth of the training videos.
With ``--folds`` each seed is tested on another quarter of the training groups, and no test video is read:
that is for choosing settings. Nothing is extracted or trained. The last line is one JSON object.

For a project of recordings, ``--labels`` counts annotated seconds (default 240), a seed is a split of the
groups, and the figure is the F1@0.5: see ``benchmarks/marked_minutes.py``.

Last run: on JHMDB, three suggested clips per class did about as well as five random ones. Four minutes of
suggested excerpts beat the beginnings of three recordings on Suturing and HuGaDB, and tied with them on the
tracks of rats and mice.
"""

import argparse
import json
import logging
import math
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from statistics import mean

import numpy as np
from sklearn.model_selection import StratifiedGroupKFold

from benchmarks.marked_minutes import measure_recordings
from cocon.classifiers.clips.self_training import unlabelled_ids
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest, splits_of
from cocon.features.clips.table import Features
from cocon.labelling.pool import pool_of, read_views
from cocon.labelling.suggestions import choose
from cocon.shards import ShardSet

SUGGESTED = "suggested, self-training"
RANDOM = "random"
XCLIP = "random, X-CLIP alone"
#: label and colour of the curves in the picture
CURVES = {
    SUGGESTED: ("suggested, self-training", "#0077bb"),
    RANDOM: ("random labels", "#d65f10"),
    XCLIP: ("random, X-CLIP alone", "#62676e"),
}
#: labels per class, by default
ROUNDS = (1, 2, 3, 5, 10)

Curves = dict[str, dict[int, float]]


def hidden(videos: Sequence[Video], labelled: Collection[str], split: str) -> list[Video]:
    """Return the videos with all labels removed, except those of ``labelled`` and of the test videos."""
    return [v if v.id in labelled or v.splits[split] == TEST else replace(v, label="") for v in videos]


def balanced(order: Sequence[str], videos: Sequence[Video]) -> list[str]:
    """Reorder video ids, so that the first of every class precedes the second of any, and so on."""
    labels = {video.id: video.label for video in videos}
    seen = Counter[str]()
    ranks = {}
    for video_id in order:
        ranks[video_id] = seen[labels[video_id]]
        seen[labels[video_id]] += 1
    return sorted(order, key=ranks.__getitem__)


def top1(videos: Sequence[Video], features: Mapping[str, Features], split: str, self_training: bool) -> float:
    """Return the percentage of test videos that the ensemble of these views gets right."""
    parts = labelled_split(videos, split)
    groups = {video.id: video.group for video in videos}
    training = TrainingSet.of(parts, groups, features, unlabelled_ids(videos, split) if self_training else [])
    test = [video for video in parts.test if all(video in table.rows for table in features.values())]
    x = {view: table.vectors(test) for view, table in features.items()}
    predicted_N = training.classifier(len(parts.classes)).probabilities(x).argmax(1)
    return 100 * float(np.mean(predicted_N == [parts.test[video] for video in test]))


def fold(videos: Sequence[Video], split: str, number: int) -> list[Video]:
    """Return the training videos, with a quarter of their groups turned into the test set."""
    train = [video for video in videos if video.splits[split] == TRAIN]
    folds = StratifiedGroupKFold(4, shuffle=True, random_state=number // 4)
    parts = folds.split(train, [v.label for v in train], [v.group or v.id for v in train])
    tested = set(list(parts)[number % 4][1])
    return [replace(v, splits={split: TEST if row in tested else TRAIN}) for row, v in enumerate(train)]


def measure(
    results: Path, counts: Sequence[int], seeds: int, folds: bool = False
) -> tuple[Curves, dict[int, float]]:
    """Return the top-1 accuracy by labelling strategy and number of labels, and the accuracy with all."""
    listed = read_manifest(results / "manifest.csv")
    features = read_views(results)
    split = splits_of(listed)[0]
    pictures = ShardSet.of_folder(results / "shards" / "rgb")
    tables = [fold(listed, split, seed) if folds else listed for seed in range(seeds)]
    training_ids = [
        [
            video_id
            for video_id in labelled_split(videos, split).train
            if all(video_id in table.rows for table in features.values())
        ]
        for videos in tables
    ]
    classes = len(labelled_split(listed, split).classes)
    total = min(map(len, training_ids))
    counts = [n for n in sorted(counts or [n * classes for n in ROUNDS]) if n < total]
    figures: dict[str, dict[int, list[float]]] = {}
    for seed, (videos, train) in enumerate(zip(tables, training_ids, strict=True)):
        order = np.random.default_rng(seed).permutation(train).tolist()
        left_out = set(order[max(len(order) * 9 // 10, counts[-1]) :])
        kept = [video for video in videos if video.id not in left_out]
        labelled = set[str]()
        for count in counts:
            table = hidden(kept, labelled, split)
            chosen = choose(table, pool_of(table, features), count - len(labelled), pictures)
            labelled |= {video.id for video, _ in chosen}
            suggested, drawn = (hidden(kept, ids, split) for ids in (labelled, set(order[:count])))
            per_class = hidden(videos, balanced(order, videos)[:count], split)
            strategies = {
                SUGGESTED: (suggested, features, True),
                "suggested": (suggested, features, False),
                "equally many per class, self-training": (per_class, features, True),
                "equally many per class": (per_class, features, False),
                "random, self-training": (drawn, features, True),
                RANDOM: (drawn, features, False),
            }
            if "xclip" in features:
                strategies[XCLIP] = drawn, {"xclip": features["xclip"]}, False
            for strategy, (table, views, self_training) in strategies.items():
                figures.setdefault(strategy, {}).setdefault(count, []).append(
                    top1(table, views, split, self_training)
                )
    curves = {
        strategy: {n: round(mean(accuracies), 1) for n, accuracies in by_count.items()}
        for strategy, by_count in figures.items()
    }
    return curves, {total: round(mean(top1(videos, features, split, False) for videos in tables), 1)}


def picture(curves: Curves, every: Mapping[int, float]) -> str:
    """Draw the curves as SVG, over a logarithmic number of labels."""
    ((total, best),) = every.items()
    counts = list(curves[SUGGESTED])
    shown = {way: curves[way] for way in CURVES if way in curves}
    figures = [best, *(value for curve in shown.values() for value in curve.values())]
    low = 10 * math.floor(min(figures) / 10)
    high = 10 * math.floor(max(figures) / 10 + 1)

    def x(count: int) -> float:
        return round(60 + 400 * math.log(count / counts[0]) / (math.log(counts[-1] / counts[0]) or 1), 1)

    def y(value: float) -> float:
        return round(280 - 245 * (value - low) / (high - low), 1)

    def text(left: float, top: float, words: object, anchor: str = "start", colour: str = "#1b1d20") -> str:
        return f'<text x="{left}" y="{top + 4:.1f}" text-anchor="{anchor}" fill="{colour}">{words}</text>'

    parts = [
        '<rect width="640" height="330" rx="6" fill="#fff"/>',
        text(20, 16, "top-1 on the test videos, %"),
    ]
    for value in range(low, high + 1, 10):
        parts += [f'<path d="M48 {y(value)}H466" stroke="#e4e5e1"/>', text(40, y(value), value, "end")]
    parts += [
        *(text(x(count), 295, count, "middle") for count in counts),
        text(260, 315, "labelled videos", "middle"),
    ]
    parts += [f'<path d="M48 {y(best)}H466" stroke="#1b1d20" stroke-dasharray="4 4"/>']
    ends = [(y(best), f"all {total:,} labels: {best}", "#1b1d20")]
    for way, curve in shown.items():
        (title, colour) = CURVES[way]
        points = [(x(count), y(value)) for count, value in curve.items()]
        line = " ".join(f"{left},{top}" for left, top in points)
        parts.append(f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2.5"/>')
        parts += [f'<circle cx="{left}" cy="{top}" r="4" fill="{colour}"/>' for left, top in points]
        ends.append((points[-1][1], title, colour))
    last = 0.0
    for top, title, colour in sorted(ends):
        last = max(top, last + 16)  # titles do not overlap
        parts.append(text(474, last, title, colour=colour))
    head = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 640 330" width="640"'
    head += ' font-family="sans-serif" font-size="13">'
    return "\n".join([head, "<title>Accuracy over the number of labels</title>", *parts, "</svg>\n"])


def print_table(unit: str, curves: Curves) -> None:
    """Print the curves as a table in Markdown."""
    amounts = [str(amount) for amount in next(iter(curves.values()))]
    rows = [[unit, *amounts], ["---"] * (len(amounts) + 1)]
    rows += [[way, *map(str, curve.values())] for way, curve in curves.items()]
    print("\n".join(f"| {' | '.join(row)} |" for row in rows))


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a finished project")
    parser.add_argument(
        "--labels", nargs="+", type=int, default=[], help="default: 1 to 10 times the classes"
    )
    parser.add_argument("--seeds", type=int, default=3, help="runs that are averaged")
    parser.add_argument("--folds", action="store_true", help="test on folds of the training videos")
    parser.add_argument("--picture", type=Path, help="the .svg file to write")
    args = parser.parse_args(arguments)
    logging.disable(logging.WARNING)  # silences the warnings about classes that have no label yet
    if (args.results / "instants").is_dir():
        if args.folds or args.picture:
            parser.error("--folds and --picture are for projects of clips")
        curves, with_all = measure_recordings(args.results, sorted(args.labels or [240]), args.seeds)
        print_table("seconds", curves)
        print(f"all labels: {with_all}")
        print(json.dumps({**curves, "all": with_all}))
        return
    curves, every = measure(args.results, args.labels, args.seeds, args.folds)
    print_table("labels", curves)
    print(*(f"all {count:,} labels: {value}" for count, value in every.items()))
    if args.picture:
        args.picture.write_text(picture(curves, every))
    print(json.dumps(curves | {"all": every}))


if __name__ == "__main__":
    main()
