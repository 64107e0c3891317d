"""Keeps the scores of the miniature's runs in a small table, and prints README's table with its intervals.

    python -m benchmarks.four_views [--add results/miniature]

`--add` first enters every finished result of that folder into `benchmarks/four_views.csv`, in place of one
with the same data set, pretraining, seed, protocol, view and split. A row has a bit for each test video, in
hexadecimal: whether it was classified correctly. The rows of the pretraining `videos` instead list the test
videos of a split, each as its number and that of its group. The last line is one JSON object.
"""

import argparse
import csv
import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from cocon.datasets.manifest import read_manifest
from cocon.evaluation.intervals import Hits, Sample
from cocon.evaluation.paired import compare
from cocon.evaluation.scores import hits_in, read_scores
from cocon.files.atomic import atomic_text
from cocon.text.terminal import aligned

TABLE = Path(__file__).with_suffix(".csv")
#: In the place of a pretraining: the row lists the test videos.
VIDEOS = "videos"
DATASETS = ("hmdb51", "ucf101")
VIEWS = ("rgb", "flow", "mask", "pose", "ensemble")
#: Untrained encoders with the crops and the pooling of our recipe.
FRAMED = "random_framed"
#: Each pretraining that is compared, with its reference. `_centre` marks the paper's crops and pooling.
PAIRS = (
    ("cpc", "random"),
    ("cocon", "cpc"),
    ("cmc_sync_centre", "cocon"),
    ("cmc_sync", "cmc_sync_centre"),
    ("cmc_sync", "cocon"),
    (FRAMED, "random"),
    ("cmc_sync", FRAMED),
)


class Key(NamedTuple):
    """What a row of the table is about."""

    dataset: str
    pretraining: str
    protocol: str
    view: str
    seed: str
    split: str


Table = dict[Key, str]


def read_table(path: Path) -> Table:
    """Return the rows of a table; none if its file is missing."""
    if not path.exists():
        return {}
    with path.open(newline="") as file:
        _, *rows = csv.reader(file)
    return {Key(*key): values for *key, values in rows}


def write_table(path: Path, table: Table) -> None:
    """Write the rows in their order. A stop leaves the former table."""
    with atomic_text(path) as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow([*Key._fields, "values"])
        writer.writerows([*key, table[key]] for key in sorted(table))


def rows_of_results(results: Path, dataset: str) -> Iterator[tuple[Key, str]]:
    """Yield the rows of the results of a data set, by the paper's recipe and by ours."""
    for folder in (results / dataset, results / f"{dataset}_improved"):
        files = sorted(folder.glob("**/evaluation/*/*/*.npz"))
        if not files:
            continue
        videos = read_manifest(folder / "manifest.csv")
        groups = sorted({video.group for video in videos})
        names = {video.id: f"{number}:{groups.index(video.group)}" for number, video in enumerate(videos)}
        for file in files:
            scores = read_scores(file)
            task = json.loads(str(scores["task"]))
            key = Key(dataset, *(str(task[field]) for field in Key._fields[1:]))
            if key.pretraining == "random" and folder.name != dataset:
                key = key._replace(pretraining=FRAMED)
            yield key, np.packbits(hits_in(scores)).tobytes().hex()
            yield _key_of_videos(key), " ".join(names[video] for video in scores["ids"].tolist())


def _key_of_videos(key: Key) -> Key:
    return Key(key.dataset, VIDEOS, "", "", "", key.split)


def add_results(table: Table, results: Path) -> None:
    """Enter the results below a folder, in place; exits if they have other test videos than the table."""
    for dataset in DATASETS:
        for key, values in rows_of_results(results, dataset):
            if key.pretraining == VIDEOS and table.get(key, values) != values:
                raise SystemExit(f"{results} has other test videos in split {key.split} of {dataset}")
            table[key] = values


def hits_by_seed(table: Table, *cell: str) -> dict[str, Hits]:
    """Return the hits of a data set, pretraining, protocol and view; a video is named `number:group`."""
    by_seed: dict[str, dict[str, dict[str, np.ndarray]]] = defaultdict(dict)
    for key, values in table.items():
        if key[:4] == cell:
            videos = table[_key_of_videos(key)].split()
            bits_N = np.unpackbits(np.frombuffer(bytes.fromhex(values), np.uint8), count=len(videos))
            by_seed[key.seed][key.split] = dict(zip(videos, bits_N[:, None].astype(float), strict=True))
    return dict(by_seed)


def mean_over_seeds(by_seed: Sequence[Hits]) -> Hits:
    """Return each video's share of hits, so that pretrainings with different seeds can be paired."""
    return {
        split: {video: np.mean([hits[split][video] for hits in by_seed], axis=0) for video in videos}
        for split, videos in by_seed[0].items()
    }


def report(table: Table, dataset: str, protocol: str) -> dict[str, float]:
    """Print the accuracies and the paired differences of one protocol, and return the accuracies."""
    rows = [[f"{dataset}, {protocol}", "seeds", *VIEWS]]
    accuracies = {}
    hits: dict[tuple[str, str], Hits] = {}
    for pretraining in sorted({key.pretraining for key in table if key[:3:2] == (dataset, protocol)}):
        cells = []
        seeds = 0
        for view in VIEWS:
            by_seed = list(hits_by_seed(table, dataset, pretraining, protocol, view).values())
            if not by_seed:
                cells.append("")
                continue
            seeds = max(seeds, len(by_seed))
            hits[pretraining, view] = mean_over_seeds(by_seed)
            accuracy = round(100 * Sample.of(hits[pretraining, view], {}).mean, 1)
            accuracies[f"{dataset} {protocol} {pretraining} {view}"] = accuracy
            cells.append(str(accuracy))
        rows.append([pretraining, str(seeds), *cells])
    for pretraining, reference in PAIRS:
        cells = [_difference(hits.get((pretraining, view)), hits.get((reference, view))) for view in VIEWS]
        if any(cells):
            rows.append([f"{pretraining} - {reference}", "", *cells])
    print(aligned(rows), end="\n\n")
    return accuracies


def _difference(hits: Hits | None, others: Hits | None) -> str:
    if hits is None or others is None:
        return ""
    groups = {video: video.partition(":")[2] for videos in hits.values() for video in videos}
    paired = compare("", hits, others, groups, seed=0)
    return f"{100 * paired.difference:+.1f} [{100 * paired.low:+.1f}, {100 * paired.high:+.1f}]"


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--add", type=Path, metavar="RESULTS", help="the folder of the miniature's results")
    parser.add_argument("--table", type=Path, default=TABLE, help="another table, for other videos")
    args = parser.parse_args(arguments)
    table = read_table(args.table)
    if args.add:
        add_results(table, args.add)
        write_table(args.table, table)
    accuracies: dict[str, float] = {}
    for dataset, protocol in sorted({(key.dataset, key.protocol) for key in table if key.protocol}):
        accuracies |= report(table, dataset, protocol)
    print(json.dumps(accuracies))


if __name__ == "__main__":
    main()
