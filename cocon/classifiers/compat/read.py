"""Opens the classifier of timelines, and the decoding of stored scores, of any release."""

import json
from collections.abc import Mapping
from dataclasses import replace

import numpy as np

from cocon.classifiers.compat.classifier import completed, former_tracks
from cocon.classifiers.compat.decoding import FormerDecoding
from cocon.classifiers.compat.network import read_head
from cocon.classifiers.timelines.classifier import StepClassifier
from cocon.classifiers.timelines.decoding import Decoder, Decoding


def read_classifier(arrays: Mapping[str, np.ndarray]) -> StepClassifier:
    """From the arrays of ``events.npz``; raises KeyError or ValueError if they are damaged."""
    decoding = read_decoding(str(arrays["decoding"]))
    if "step" in arrays:
        return StepClassifier.from_arrays(arrays, decoding, read_head)
    return replace(StepClassifier.from_arrays(completed(arrays), decoding, read_head), sampling=former_tracks)


def read_decoding(text: str) -> Decoder:
    """A decoding from its JSON; raises ValueError if that is damaged."""
    if "exclusive" in json.loads(text):
        return Decoding.model_validate_json(text)
    return FormerDecoding.model_validate_json(text)
