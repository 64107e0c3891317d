"""How well --per-person labels two held-out clips of a finished project side by side.

    python -m benchmarks.persons results/videos [--rgb-alone] [--fold 0] [--pairs 60]

Run it in the project's folder. The saved model has learned the test clips, so its classifier is fitted again
without them. A clip gets the label of the most prominent person in its half, and counts as wrong without one.
The shorter clip of a pair ends on a still frame. The output is one JSON object, in per cent of the clips.

Last run, on JHMDB: against single clips, the default model lost 43 points on the whole frame and 7 per
person, and RGB alone lost 45 and 4. Nobody was found in 5 % of the clips.
"""

import argparse
import json
import logging
import random
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np

from benchmarks.few_labels import fold
from cocon.classifiers.clips.novelty import Novelty
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import Video, read_manifest, splits_of
from cocon.features.clips.table import read_features
from cocon.inference.in_memory import write_losslessly
from cocon.inference.labeller import Labeller
from cocon.inference.outputs.result import Result
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.views.reference import MORE_PERSONS
from cocon.registry.views import MOBILENET
from cocon.video import open_video

#: The size of one half, px.
WIDTH = 320
HEIGHT = 240


def side_by_side(pair: Sequence[Video], path: Path) -> Video:
    """Write two clips beside each other."""
    halves = []
    for video in pair:
        with open_video(video.path, video.span) as reader:
            halves.append(np.array([cv2.resize(frame, (WIDTH, HEIGHT)) for frame in reader]))
    frames_T = np.arange(max(map(len, halves)))
    padded = [half_THWC[frames_T.clip(max=len(half_THWC) - 1)] for half_THWC in halves]
    write_losslessly(path, np.concatenate(padded, axis=2), reader.fps)
    return Video(path.stem, path, "", "", {})


def main_person(results: Sequence[Result], half: int) -> Result | None:
    """Return the result of the person with the largest boxes, summed over time, in the half 0 or 1."""
    best = None
    largest_area = 0
    for result in results:
        if result.person is None:
            continue
        box = result.person.box()
        area = box.width * box.height * len(result.person.times)
        if (box.x + box.width / 2) // WIDTH == half and area > largest_area:
            best = result
            largest_area = area
    return best


def changes_half(result: Result | None) -> bool:
    """Return whether a number went from the person of one clip to that of the other."""
    if result is None or result.person is None:
        return False
    halves_T = result.person.boxes[:, [0, 2]].mean(1) // WIDTH
    return bool(np.ptp(halves_T))


def refitted(
    model: Model, results: Path, videos: Sequence[Video], rgb_alone: bool
) -> tuple[Labeller, dict[str, str]]:
    """Return a labeller that knows only the training clips, and its label for each test clip alone."""
    labeller = Predictor.of_model(model).for_persons().labeller
    split = labelled_split(videos, splits_of(videos)[0])
    folder = results / "features" / model.config.pretraining
    views = [view for view in model.config.views if view.startswith(MOBILENET) or not rgb_alone]
    features = {view: read_features(folder / f"{view}.h5") for view in views}
    groups = {video.id: video.group for video in videos}
    classifier = TrainingSet(features, split.train, groups).classifier(len(split.classes))
    ids = list(split.test)
    p_NC = classifier.probabilities({view: features[view].vectors(ids) for view in views})
    labels = {video: split.classes[number] for video, number in zip(ids, p_NC.argmax(1), strict=True)}
    labeller = replace(
        labeller,
        views=list(classifier.weights),
        probabilities=classifier.probabilities,
        novelty=Novelty(),
        classifier=classifier,
    )
    return labeller, labels


def outcomes(
    labeller: Labeller, pair: Sequence[Video], labels_alone: Mapping[str, str], scratch: Path
) -> list[dict[str, bool]]:
    """Label a pair as a whole and per person, and return what has happened to each of its clips."""
    joint = side_by_side(pair, scratch / "pair.mov")
    (whole,) = Predictor(labeller).results([joint])
    (persons,) = Predictor(labeller).for_persons().results_by_video([joint])
    rows = []
    for half, video in enumerate(pair):
        result = main_person(persons, half)
        rows.append(
            {
                "top-1 alone": labels_alone[video.id] == video.label,
                "top-1 side by side": whole.label == video.label,
                "top-1 per person": result is not None and result.label == video.label,
                "nobody found": result is None,
                "number exchanged": changes_half(result),
                "remark on more persons": MORE_PERSONS in whole.reason,
            }
        )
    return rows


def main() -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a project with one person per clip")
    parser.add_argument("--rgb-alone", action="store_true", help="use only the views of MobileNet")
    parser.add_argument("--fold", type=int, help="test this quarter of the training clips, from 0 to 3")
    parser.add_argument("--pairs", type=int, help="stop after so many pairs")
    args = parser.parse_args()
    logging.disable(logging.WARNING)

    videos = read_manifest(args.results / "manifest.csv")
    if args.fold is not None:
        videos = fold(videos, splits_of(videos)[0], args.fold)
    rows = []
    with Model(args.results) as model, tempfile.TemporaryDirectory() as scratch:
        labeller, labels_alone = refitted(model, args.results, videos, args.rgb_alone)
        tested = [video for video in videos if video.id in labels_alone]
        random.Random(0).shuffle(tested)
        for pair in list(zip(tested[::2], tested[1::2], strict=False))[: args.pairs]:
            rows += outcomes(labeller, pair, labels_alone, Path(scratch))
    shares = {name: round(100 * np.mean([row[name] for row in rows]), 1) for name in rows[0]}
    print(json.dumps({"clips": len(rows), **shares}))


if __name__ == "__main__":
    main()
