"""Runs fine-tuned classifiers on the windows of videos, with ONNX Runtime or with torch."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from cocon.classifiers.clips.logistic import softmax
from cocon.config.schema import Clip
from cocon.data.reader import read_windows
from cocon.inference.saved_model.onnx_files import Encodes
from cocon.inference.views.features import FeatureExtractor, borrowed_torch
from cocon.shards import ShardSet

if TYPE_CHECKING:
    from cocon.models.classifier import Classifier


class WindowProbabilities(FeatureExtractor):
    """An extractor whose features of a window are the class probabilities of each view's classifier.

    Args:
        features: its settings, ONNX files and extraction processes are shared; closing either closes both.
        files: the file of a classifier, by view.
        whole_height: the views whose ONNX files read the largest square of a frame, scaled to the crop.
        loaded: the classifiers that the caller has already read from ``files``, by view.
    """

    _of_windows = Encodes.CLASSES

    def __init__(
        self,
        features: FeatureExtractor,
        files: Mapping[str, Path],
        whole_height: Collection[str] = (),
        loaded: Mapping[str, Classifier] | None = None,
    ) -> None:
        super().__init__(
            features.clip,
            features.extraction,
            files,
            batch_size=features.batch_size,
            onnx=features._onnx,
            reference=features.reference,
            untrimmed=features.untrimmed,
            corrections=features.corrections,
        )
        self.machine = features.machine
        self._extractor = features._extractor
        self._whole_height = whole_height
        self._loaded = loaded or {}
        self._classifiers: dict[str, Classifier] = {}

    def _load_in_torch(self, view: str) -> None:
        from cocon.evaluation.classifier import load_classifier
        from cocon.training.devices import resolve_device

        if view not in self._classifiers:
            with borrowed_torch(self.machine.threads):
                classifier = self._loaded.get(view)
                if classifier is None:
                    classifier, _ = load_classifier(self._encoders[view], view)
                self._classifiers[view] = classifier.to(resolve_device(self.machine.device))

    def _read_windows(
        self, view: str, shards: ShardSet, video_id: str, clip: Clip, part: slice
    ) -> np.ndarray:
        return read_windows(shards, video_id, clip, view, whole_height=view in self._whole_height, part=part)

    def _encode_by_onnx(self, view: str, shards: ShardSet, video_id: str, clip: Clip) -> np.ndarray:
        return softmax(super()._encode_by_onnx(view, shards, video_id, clip))

    def _encode(self, view: str, shards: ShardSet, ids: Sequence[str], clip: Clip) -> Iterator[np.ndarray]:
        from cocon.evaluation.classifier import window_probabilities

        classifier = self._classifiers[view]
        device = next(classifier.parameters()).device
        return window_probabilities(classifier, shards, ids, clip, device=device, batch_size=self.batch_size)
