"""Opens the classifier of timelines, and the decoding of stored scores, of any release."""

import json
from collections.abc import Mapping
from dataclasses import replace

import numpy as np

from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.decoding import Decoder, Decoding
from cocon.timelines.compat.classifier import completed, former_tracks
from cocon.timelines.compat.decoding import FormerDecoding
from cocon.timelines.compat.network import read_head


def read_classifier(arrays: Mapping[str, np.ndarray]) -> StepClassifier:
    """Restore a classifier from the arrays of ``events.npz``; damaged ones raise KeyError or ValueError."""
    decoding = read_decoding(str(arrays["decoding"]))
    if "step" in arrays:
        return StepClassifier.from_arrays(arrays, decoding, read_head)
    # The file is from 0.6.0 or 0.7.0.
    return replace(StepClassifier.from_arrays(completed(arrays), decoding, read_head), sampling=former_tracks)


def read_decoding(text: str) -> Decoder:
    """Parse the JSON of a decoding. Raise ValueError if it is damaged."""
    if "exclusive" in json.loads(text):
        return Decoding.model_validate_json(text)
    return FormerDecoding.model_validate_json(text)
