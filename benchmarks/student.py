"""What distillation gains the model of RGB alone, on four folds of a finished project's training groups.

    cocon run videos/ --model-views mobilenet
    python -m benchmarks.student results/videos [--with-test]

The student is distilled anew for each fold, so it has never seen that fold's test clips. With two labels
per class, the other training clips get pseudo-labels: from the model itself without distillation,
and otherwise from all views. The control has a head that sees the subject everywhere, which shows what the
optical flow gives without distillation. The last line is one JSON object with top-1 in per cent.

Last run, top-1 on JHMDB / UT-Interaction / Hockey Fights / clips of JIGSAWS: the frozen network 56.0 / 83.3 /
95.0 / 74.3, with the flow of the whole frame 59.3 / 87.5 / 93.8 / 74.3, the distilled model 65.9 / 88.3 /
93.1 / 74.3, and all views 75.0 / 98.3 / 92.5 / 77.2. With two labels per class, the frozen network gave 39.4
/ 52.7 / 84.9 / 43.1, and the distilled model 51.2 / 82.2 / 85.9 / 42.4. The three smaller sets were measured
--with-test and with untrained encoders; other folds move them by about three points.
"""

import argparse
import json
import logging
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from statistics import mean

import numpy as np
import torch

from benchmarks.few_labels import fold
from benchmarks.rare_classes import Draw, answers_of, figures_of, two_labels
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.config.schema import Clip
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import TEST, TRAIN, read_manifest, splits_of
from cocon.features.clips.table import Features, read_features
from cocon.inference.saved_model.config import read_config
from cocon.registry.views import MOBILENET, TAUGHT_VIEWS
from cocon.shards import ShardSet
from cocon.student.features import Pictures, VideoFeatures
from cocon.student.network import Head, Student
from cocon.student.runtime import FILE, Network
from cocon.student.teaching import teach
from cocon.text.terminal import aligned

_FOLDS = 4


def taught_views(onnx: bytes, pictures: ShardSet, ids: Sequence[str], clip: Clip) -> dict[str, Features]:
    """Return the features of some videos in the views that a network's head gives."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, FILE).write_bytes(onnx)
        network = Network(Path(folder, FILE))
    rows: dict[str, list[np.ndarray]] = {view: [] for view in TAUGHT_VIEWS}
    for video in ids:
        video_features = VideoFeatures.of(network, Pictures.of(pictures, video), TAUGHT_VIEWS, clip)
        for view, view_rows in rows.items():
            view_rows.append(video_features.features(view, mirror=True).mean(0))
    return {view: Features.of_vectors(ids, np.array(rows[view]), view, "") for view in rows}


def control_network() -> bytes:
    """Return a student whose only heatmap covers the whole frame evenly."""
    head = Head(heatmaps=1)
    for weights in head.parameters():
        torch.nn.init.zeros_(weights)
    return Student(head).as_onnx()


def top1(
    draw: Draw, views: Mapping[str, Features], groups: Mapping[str, str], teachers: Mapping[str, Features]
) -> float:
    """Return the accuracy of the model's classifier on some views, from 0 to 1."""
    training = TrainingSet(views, draw.train, groups, draw.unlabelled, teachers=teachers)
    return figures_of(draw, answers_of(draw, training))["top-1"]


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a finished project with mobilenet")
    parser.add_argument("--draws", type=int, default=5, help="draws of two labels per class in each fold")
    parser.add_argument("--with-test", action="store_true", help="the folds also have the test clips")
    args = parser.parse_args(arguments)
    logging.disable(logging.WARNING)  # a fold may lack a class
    torch.set_num_threads(1)

    config = read_config(args.results / "model")
    files = sorted((args.results / "features" / config.pretraining).glob("[!.]*.h5"))
    others = {path.stem: read_features(path) for path in files if not path.stem.startswith(MOBILENET)}
    untaught = {MOBILENET: read_features(files[0].with_stem(MOBILENET))}
    shards = args.results / "shards"
    pictures = ShardSet.of_folder(shards / MOBILENET)
    teacher = ShardSet.of_folder(shards / "pose" if (shards / "pose").is_dir() else shards / "mask")
    videos = read_manifest(args.results / "manifest.csv")
    name = splits_of(videos)[0]
    roles = (TRAIN, TEST) if args.with_test else (TRAIN,)
    videos = [video for video in videos if video.splits.get(name) in roles and pictures.has(video.id)]
    videos = [replace(video, splits={name: TRAIN}) for video in videos]
    ids = [video.id for video in videos]
    groups = {video.id: video.group for video in videos}
    control = untaught | taught_views(control_network(), pictures, ids, config.clip)

    hits: dict[str, dict[str, list[float]]] = {}
    for number in range(_FOLDS):
        videos_of_fold = fold(videos, name, number)
        split = labelled_split(videos_of_fold, name)
        onnx, _ = teach(videos_of_fold, name, pictures, teacher, seed=number)
        taught = untaught | taught_views(onnx, pictures, ids, config.clip)
        models = {
            "no distillation": (untaught, {}),
            "control": (control, {}),
            "distilled": (taught, others),
            "all views": (taught | others, {}),
        }
        few = [two_labels(split, seed) for seed in range(args.draws)]
        for title, (views, teachers) in models.items():
            accuracies = {
                "all labels": top1(Draw(split.train, split.test), views, groups, teachers),
                "two labels": mean(top1(draw, views, groups, teachers) for draw in few),
            }
            for case, accuracy in accuracies.items():
                hits.setdefault(title, {}).setdefault(case, []).extend([accuracy] * len(split.test))

    results = {
        title: {case: round(100 * mean(values), 1) for case, values in cases.items()}
        for title, cases in hits.items()
    }
    rows = [[title, *map(str, cases.values())] for title, cases in results.items()]
    print(aligned([["model", "all labels", "two labels"], *rows]))
    print(json.dumps({"clips": len(ids), "teacher": teacher.view, **results}))


if __name__ == "__main__":
    main()
