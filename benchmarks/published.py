"""Pretrained models as they are extracted, against transformers in float32, on one thread; and the ranking.

``ratio`` is the CPU time of transformers over ours, for each model and for X-CLIP and DINOv2 together. Of
V-JEPA 2, transformers runs the whole encoder without the predictor. ``--smoke`` needs no download.
``--folds results/NAME`` instead compares the accuracy of both precisions on the training videos of a project.

Last run, on an Intel Xeon without VNNI: 1.27 for X-CLIP, 1.15 for DINOv2 and 1.50 for V-JEPA 2. What int8
gains depends much on the processor.
"""

import argparse
import json
import resource
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from cocon.config.schema import Linear
from cocon.config.schema.published import VideoEncoding
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import read_manifest, splits_of
from cocon.evaluation.fusion import fit_classifier
from cocon.features.clips.table import Features, read_features
from cocon.files.hub import model_files
from cocon.inference.retrieval.index import Index
from cocon.inference.saved_model.config import read_config
from cocon.inference.views.features import FeatureExtractor
from cocon.training.class_similarity import unit_rows
from view_extractors.base import Resources
from view_extractors.published.inputs import Inputs
from view_extractors.published.int8 import int8_encoder
from view_extractors.published.video_inputs import video_inputs


def _best(function: Callable[[], Any], repeats: int) -> tuple[float, Any]:
    """Return the CPU seconds of the fastest call, and the result of the last."""
    seconds = []
    for _ in range(repeats):
        began = time.process_time()
        result = function()
        seconds.append(time.process_time() - began)
    return min(seconds), result


def _pan(inputs: Inputs) -> list[np.ndarray]:
    """Return one input of a model: a pan across a photograph."""
    from sklearn.datasets import load_sample_image

    photo = load_sample_image("china.jpg")
    lefts = range(0, 160, 160 // inputs.frames)
    return [cv2.resize(photo[:, left : left + 480], inputs.size) for left in lefts]


def _vjepa2(repeats: int) -> dict[str, Any]:
    """Compare V-JEPA 2 with transformers. It must run first, as it reports the process's peak of memory."""
    import torch

    from view_extractors.published.networks import load_model
    from view_extractors.published.video_networks import VideoNetwork, salient_mean

    files = model_files("vjepa2")
    inputs = video_inputs(files, VideoEncoding())
    frames = _pan(inputs)
    network = VideoNetwork(files, inputs, "auto", Resources(1, "cpu"))
    ours, actual_1SD = _best(partial(network, [np.stack(frames)]), repeats)
    peak_gb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e9

    model = load_model(files, crop_size=inputs.size[0])
    clip_1TCHW = torch.from_numpy(inputs.normalised(frames))[None]
    theirs, output = _best(
        partial(model, clip_1TCHW, skip_predictor=True, output_hidden_states=True), repeats
    )
    tokens_1ND = model.encoder.layernorm(output.hidden_states[inputs.layer])
    expected_SD = salient_mean(tokens_1ND.unflatten(1, (actual_1SD.shape[1], -1)))[0].numpy()
    return {
        "transformers": theirs,
        "ours": ours,
        "ratio": theirs / ours,
        "cosine": float((unit_rows(actual_1SD[0]) * unit_rows(expected_SD)).sum(1).mean()),
        "arithmetic": str(network.arithmetic),
        "peak_gb": peak_gb,
    }


def _model(source: str, repeats: int) -> dict[str, float]:
    """Compare our encoder with transformers on a pan across a photograph: CPU seconds and mean cosine."""
    import torch

    from view_extractors.published.networks import load_model

    torch.set_num_threads(1)
    files = model_files(source)
    inputs = Inputs.of(files)
    model = load_model(files)
    x_TCHW = inputs.normalised(_pan(inputs))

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
    figures: dict[str, Any] = {}
    if not args.smoke:
        repeats = 3 if args.quick else 20
        figures["vjepa2"] = _vjepa2(repeats)
        models = {source: _model(source, repeats) for source in ("xclip", "dinov2")}
        theirs, ours = (sum(model[key] for model in models.values()) for key in ("transformers", "ours"))
        figures |= {**models, "ratio": theirs / ours}
    figures["ranking_seconds"] = _ranking(10_000, 256) if args.smoke else _ranking(100_000, 4096)
    print(json.dumps(figures))


if __name__ == "__main__":
    main()
