"""Measures whether the heat maps of ``cocon predict --explain`` are true, and what they cost.

    python -m benchmarks.explanation RESULTS [--clips 40] [--rgb-alone] [--mark]

RESULTS is ``results/<name>`` of a finished project. Its classifier is fitted again without the test clips. In
random test clips, the hottest fifth of the picture is then covered, and for comparison random fifths.
With ``--mark``, the classifier learns two marks in a corner instead, on which the map's peak should lie.
The last line is one JSON object.

Last run, on JHMDB: covering the hottest fifth lowered the score by 0.45 with RGB alone (40 clips) and by 0.36
with the default model (12 clips), and a random fifth by 0.11 and 0.12. With --mark, the peak lay on the mark
in all 38 clips. A mark that the model learns only weakly, such as a mere colour, is found much less often.
"""

import argparse
import json
import logging
import tempfile
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import psutil

from benchmarks.persons import refitted
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.datasets.manifest import TEST, TRAIN, Video, read_manifest, splits_of, videos_of
from cocon.features.clips.table import Features
from cocon.inference.explanation.explain import explain, predict_copies
from cocon.inference.explanation.occlusion import GRID, Occluder
from cocon.inference.in_memory import write_losslessly
from cocon.inference.labeller import Labeller
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.views.chunked_windows import concatenated
from cocon.inference.views.extraction import Machine

_RANDOM_FIFTHS = 3
_MARKED_FOR_TRAINING = 100
#: A mark has this share of the picture's width and height.
_MARK_SIZE = 0.18
_MARKS = ("chequered", "striped")
_SQUARE = 12  # px


def cpu_seconds() -> float:
    """Return the CPU time of this process and of those that extract its views."""
    workers = psutil.Process().children(recursive=True)
    return time.process_time() + float(sum(sum(worker.cpu_times()[:2]) for worker in workers))


def covering(predictor: Predictor, videos: Sequence[Video]) -> dict[str, float]:
    """Return by how much covering lowers the label's score, and an explanation's cost in predictions."""
    generator = np.random.default_rng(0)
    fifth = GRID**2 // 5
    list(predictor.results(videos[:1]))  # loads the networks
    drops = []
    times = []
    for video in videos:
        start = cpu_seconds()
        list(predictor.results([video]))
        predicted = cpu_seconds()
        ((_, (explanation,)),) = explain(predictor, [video])
        times.append([predicted - start, cpu_seconds() - predicted])
        assert explanation.heat_map is not None
        hottest = np.argsort(-explanation.heat_map, axis=None)[:fifth]
        at_random = [generator.permutation(GRID**2)[:fifth] for _ in range(_RANDOM_FIFTHS)]
        clip = Occluder.of(video)
        p_NC = predict_copies(predictor, video, clip, map(clip.without_cells, [[], hottest, *at_random]))
        whole, without_hottest, *without_random = p_NC[:, predictor.classes.index(explanation.label)]
        drops.append([whole - without_hottest, whole - np.mean(without_random)])
    of_hottest, of_random = np.mean(drops, axis=0)
    predicting, explaining = np.sum(times, axis=0)
    return {
        "hottest": of_hottest,
        "random": of_random,
        "ratio": of_hottest / of_random,
        "cost": explaining / predicting,
    }


def marked(video: Video, number: int, folder: Path) -> tuple[Video, int]:
    """Write a clip with the mark and the corner of this number. Return it, and the cell of the mark."""
    clip = Occluder.of(video)
    label = _MARKS[number % 2]
    is_low, is_right = divmod(number // 2 % 4, 2)
    x, y, width, height = clip.picture
    frames_THWC = clip.frames_THWC[:, y : y + height, x : x + width]
    turned_THWC = frames_THWC[:, :: -1 if is_low else 1, :: -1 if is_right else 1]
    rows, columns = np.indices((round(_MARK_SIZE * height), round(_MARK_SIZE * width)))
    if label == "chequered":
        is_white = (rows // _SQUARE + columns // _SQUARE) % 2 == 1
        turned_THWC[:, rows, columns] = np.where(is_white[..., None], 255, (0, 0, 0))
    else:
        is_yellow = (rows + columns) // _SQUARE % 2 == 1
        turned_THWC[:, rows, columns] = np.where(is_yellow[..., None], (255, 255, 0), (255, 0, 0))
    path = folder / f"{number}.mov"
    write_losslessly(path, frames_THWC, clip.fps)
    return Video(str(number), path, label, video.group, {}), (GRID - 1) * (GRID * is_low + is_right)


def fitted_on_marks(labeller: Labeller, videos: Sequence[Video]) -> Labeller:
    """Return a labeller of the same views, which has learned the labels of marked clips."""
    labels = {video.id: _MARKS.index(video.label) for video in videos}
    x = concatenated(*(windows.mean() for windows in labeller.features.of_videos(videos, labeller.views)))
    pooling = labeller.features.clip.pooling
    features = {view: Features.of_vectors(list(labels), x_ND, view, "", pooling) for view, x_ND in x.items()}
    classifier = TrainingSet(features, labels, {video.id: video.group for video in videos}).classifier(2)
    views = list(classifier.weights)
    return replace(
        labeller, classes=_MARKS, views=views, probabilities=classifier.probabilities, classifier=classifier
    )


def marking(predictor: Predictor, train: Sequence[Video], test: Sequence[Video]) -> dict[str, float]:
    """Return how often the mark's class is predicted, and how often the map's peak lies on the mark."""
    outcomes = []
    with tempfile.TemporaryDirectory() as folder:
        # Each clip is learned with both marks. Otherwise the differences between films would hide them.
        twice = [video for video in train for _ in _MARKS]
        training = [marked(video, number, Path(folder))[0] for number, video in enumerate(twice)]
        predictor = replace(predictor, scorer=fitted_on_marks(predictor.labeller, training))
        for number, original in enumerate(test, len(training)):
            video, cell = marked(original, number, Path(folder))
            ((result, (explanation,)),) = explain(predictor, [video])
            assert explanation.heat_map is not None
            outcomes.append([result.label == video.label, explanation.heat_map.argmax() == cell])
    accuracy, on_mark = np.mean(outcomes, axis=0)
    return {"accuracy": accuracy, "peak on the mark": on_mark}


def main() -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a project of clips")
    parser.add_argument("--clips", type=int, default=40, help="number of test clips")
    parser.add_argument("--rgb-alone", action="store_true", help="use only the views of MobileNet")
    parser.add_argument("--mark", action="store_true", help="let a mark in a corner give the class")
    args = parser.parse_args()
    logging.disable(logging.WARNING)

    videos = read_manifest(args.results / "manifest.csv")
    shuffled = [videos[row] for row in np.random.default_rng(0).permutation(len(videos))]
    split = splits_of(videos)[0]
    test = videos_of(shuffled, split, TEST)[: args.clips]
    with Model(args.results, Machine(threads=1)) as model:
        labeller, _ = refitted(model, args.results, videos, args.rgb_alone)
        predictor = Predictor(labeller, takes_frames=model.features.reads_frames_in_memory(labeller.views))
        if args.mark:
            figures = marking(predictor, videos_of(shuffled, split, TRAIN)[:_MARKED_FOR_TRAINING], test)
        else:
            figures = covering(predictor, test)
    print(json.dumps({name: round(float(value), 3) for name, value in figures.items()}))


if __name__ == "__main__":
    main()
