"""Pretrained models as they are extracted, against transformers in float32, on one thread; and the ranking.

``ratio`` is the CPU time of transformers over ours, for both models together. ``--smoke`` needs no download.
``--folds results/NAME`` instead compares the accuracy of both precisions on the training videos of a project.
"""

import argparse
import json
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from cocon.config.schema import Linear
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import read_manifest, splits_of
from cocon.evaluation.fusion import fit_classifier
from cocon.features.clips.table import Features, read_features
from cocon.files.hub import model_files
from cocon.inference.retrieval.index import Index
from cocon.inference.saved_model.config import read_config
from cocon.inference.views.features import FeatureExtractor
from cocon.registry.published_models import PINNED
from cocon.training.class_similarity import unit_rows
from view_extractors.published.inputs import Inputs
from view_extractors.published.int8 import int8_encoder


def _best(function: Callable[[], Any], repeats: int) -> tuple[float, Any]:
    """Return the CPU seconds of the fastest call, and the result of the last."""
    seconds = []
    for _ in range(repeats):
        began = time.process_time()
        result = function()
        seconds.append(time.process_time() - began)
    return min(seconds), result


def _model(source: str, repeats: int) -> dict[str, float]:
    """Compare our encoder with transformers on a pan across a photograph: CPU seconds and mean cosine."""
    import torch
    from sklearn.datasets import load_sample_image

    from view_extractors.published.networks import load_model

    torch.set_num_threads(1)
    files = model_files(source)
    inputs = Inputs.of(files)
    model = load_model(files)
    photo = load_sample_image("china.jpg")
    frames = [cv2.resize(photo[:, 20 * step :][:, :480], inputs.size) for step in range(inputs.frames)]
    x_TCHW = inputs.normalised(frames)

    def plain() -> np.ndarray:
        if source == "xclip":
            return model.visual_projection(model.vision_model(torch.from_numpy(x_TCHW)).pooler_output).numpy()
        hidden = model(torch.from_numpy(x_TCHW)).last_hidden_state
        return torch.cat([hidden[:, 0], hidden[:, 1:].mean(1)], 1).numpy()

    theirs, expected = _best(plain, repeats)
    ours, actual = _best(partial(int8_encoder(files, inputs, 1), x_TCHW), repeats)
    cosine = float((unit_rows(actual) * unit_rows(expected)).sum(1).mean())
    return {"transformers": theirs, "ours": ours, "ratio": theirs / ours, "cosine": cosine}


def _ranking(windows: int, width: int) -> float:
    """Return the CPU seconds needed to find the nearest 10 among this many windows."""
    vectors = np.random.default_rng(0).random((windows, width), np.float32)
    times = np.arange(windows)[:, None] * 1.2 + [0, 2.4]
    index = Index(["video"], np.zeros(windows, int), times, np.zeros(windows, bool), vectors)
    return _best(partial(index.nearest, vectors[0], 10, whole=False, file_of=str), 3)[0]


def _folds(results: Path) -> dict[str, dict[str, float]]:
    """Compare the accuracy (%) of the stored features with that of the pretrained models in float32.

    Each group of the training videos is held out in turn.
    """
    config = read_config(results / "model")
    videos = read_manifest(results / "manifest.csv")
    split = labelled_split(videos, splits_of(videos)[0])
    groups = {video.id: video.group for video in videos}
    stored = {
        view: read_features(results / "features" / config.pretraining / f"{view}.h5") for view in config.views
    }
    training = [
        replace(v, location=results.absolute().parents[1] / v.path) for v in videos if v.id in split.train
    ]
    extraction = {view: config.extraction[view] | {"precision": "float32"} for view in config.published}
    with FeatureExtractor(config.clip, extraction) as extractor:
        means = {
            video.id: video.mean() for video in extractor.of_videos(training, extraction) if video.usable
        }
    exact = {
        view: Features.of_vectors(list(means), np.concatenate([x[view] for x in means.values()]), view, "")
        for view in extraction
    }

    def accuracy(features: dict[str, Features]) -> float:
        fitted = fit_classifier(features, split.train, len(split.classes), groups, "weighted", {}, Linear())
        correct = [p_C.argmax() == split.train[video_id] for video_id, p_C in fitted.held_out.items()]
        return round(100 * float(np.mean(correct)), 1)

    return {
        name: {view: accuracy({view: features[view]}) for view in exact} | {"all views": accuracy(features)}
        for name, features in (("stored", stored), ("float32", stored | exact))
    }


def main() -> None:
    """Print one JSON object."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="best of 3 passes instead of 20")
    parser.add_argument("--smoke", action="store_true", help="only a small ranking")
    parser.add_argument(
        "--folds", type=Path, metavar="RESULTS", help="results/NAME of a project with a model"
    )
    args = parser.parse_args()
    if args.folds:
        print(json.dumps(_folds(args.folds)))
        return
    figures: dict[str, Any] = {
        "ranking_seconds": _ranking(10_000, 256) if args.smoke else _ranking(100_000, 4096)
    }
    if not args.smoke:
        models = {source: _model(source, 3 if args.quick else 20) for source in PINNED}
        theirs, ours = (sum(model[key] for model in models.values()) for key in ("transformers", "ours"))
        figures |= {**models, "ratio": theirs / ours}
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
