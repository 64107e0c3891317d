"""Measures the classifier of several labels on the stored features of JHMDB or HMDB51.

    python -m benchmarks.multi_label RESULTS

RESULTS is ``results/<name>`` of a finished project. Besides its action, each clip gets the tags that HMDB51's
authors have put into its file name. The last line is one JSON object, in per cent of the test clips.

Last run, on JHMDB with the default model and 29 labels: an mAP of 82.5 (12.1 by chance), and a macro F1 of
74.8.
"""

import argparse
import json
import re
from dataclasses import replace
from pathlib import Path

from cocon.classifiers.clips.direction import oriented
from cocon.datasets.label_sets import cell_of
from cocon.datasets.manifest import Video, read_manifest, splits_of
from cocon.evaluation.metrics import Task
from cocon.evaluation.multi_label import LabelScores, MultiLabelResult
from cocon.features.clips.table import read_features
from cocon.inference.saved_model.config import read_config
from cocon.registry.views import ENSEMBLE
from cocon.text.terminal import aligned

TAGS = {
    "f": "whole body",
    "u": "upper body",
    "cm": "camera moves",
    "np2": "two persons",
    "fr": "front",
    "ba": "back",
    "le": "left",
    "ri": "right",
}
_TAGS_IN_NAME = re.compile(r"_(.)_(.m)_(np\d+)_(..)_\w+_\d+")


def with_tags(video: Video) -> Video:
    """Return a clip with its action and its tags as labels."""
    match = _TAGS_IN_NAME.search(video.id)
    tags = [TAGS[tag] for tag in match.groups() if tag in TAGS] if match else []
    return replace(video, label=cell_of([video.label, *tags]))


def main() -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("results", type=Path, help="results/<name> of a project of HMDB51's clips")
    results = parser.parse_args().results

    model = read_config(results / "model")
    videos = list(map(with_tags, read_manifest(results / "manifest.csv")))
    task = Task(model.dataset, model.pretraining, ENSEMBLE, "linear", splits_of(videos)[0], 0)
    folder = results / "features" / model.pretraining
    features = {view: read_features(folder / f"{view}.h5") for view in model.views}
    scores = LabelScores.of_split(task, oriented(features, videos, task.split), videos)
    metrics = MultiLabelResult.of([scores], videos).metrics
    at_one_half = replace(scores, thresholds=dict.fromkeys(scores.thresholds, 0.5))
    print(aligned(metrics.table()), *metrics.lines(), sep="\n")
    figures = {
        "mAP": metrics.map,
        "macro F1": metrics.macro_f1,
        "macro F1 at one half": MultiLabelResult.of([at_one_half], videos).metrics.macro_f1,
    }
    print(json.dumps({name: round(100 * figure.value, 1) for name, figure in figures.items()}))


if __name__ == "__main__":
    main()
