"""Opens the classifier of timelines, ``events.npz``, and the decoding in a file of scores.

Those of 0.6.0 to 0.8.0 keep their own methods, since no conversion gives their answers: see
:mod:`cocon.timelines.migrations.event_decoding` and :mod:`cocon.timelines.migrations.event_network`.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.decoding import Decoder, Decoding
from cocon.timelines.features.tracks import Chunk, Track, joined_frames
from cocon.timelines.migrations.event_decoding import FormerDecoding
from cocon.timelines.migrations.event_network import read_head

#: The values that 0.6.0 did not store. Files of 0.7.0 lack only the last three.
_UNSTORED = {
    "kernel": '{"gamma": 0.4, "windows": [[1, 5, 13, 31], [3, 7, 15], [7]]}',
    "familiar": "{}",
    "centred": 0,
    "components": 48,
    "pooled": 1,
    "step": 0.2,
}


def read_classifier(stored: Mapping[str, np.ndarray]) -> StepClassifier:
    """Restore a classifier from the arrays of ``events.npz``; damaged ones raise KeyError or ValueError."""
    decoding = read_decoding(str(stored["decoding"]))
    arrays = {"losses": np.array("{}"), **stored}
    if "step" in arrays:
        return StepClassifier.from_arrays(arrays, decoding, read_head)
    # The file is from 0.6.0 or 0.7.0.
    unstored = {name: np.array(value) for name, value in _UNSTORED.items()}
    unstored["shares"] = np.ones_like(arrays["bias_C"])
    return replace(StepClassifier.from_arrays(unstored | arrays, decoding, read_head), sampling=former_tracks)


def read_decoding(text: str) -> Decoder:
    """Parse the JSON of a decoding. Raise ValueError if it is damaged."""
    if "exclusive" in json.loads(text):
        return Decoding.model_validate_json(text)
    return FormerDecoding.model_validate_json(text)


def former_tracks(chunks: Sequence[Chunk], step: float) -> list[Track]:
    """Join chunks into tracks as 0.6.0 and 0.7.0 did: without resampling, and without thumbnails."""
    return joined_frames([chunk._replace(thumbnails_SHW=None) for chunk in chunks], gap=5 * step)
