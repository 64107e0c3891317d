"""The model card of an exported encoder, in Markdown."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from cocon.config.schema import Network
from cocon.evaluation.metrics import Result
from cocon.evaluation.text_table import format_tables
from cocon.export.config import EncoderConfig, ExportedView
from cocon.export.input_text import frame_rate
from cocon.registry.encoders import ENCODERS
from cocon.registry.pretrainings import PRESETS, PRETRAININGS, STAGE1, TERMS
from cocon.registry.views import view_named
from cocon.training.network_file import CHOSEN_BY

_POOLED = {
    "encoder": "the mean of its features over blocks and spatial positions",
    "encoder_max": "the maximum of its features over blocks and spatial positions",
    "context": "the mean over spatial positions of the last state of its aggregator",
    "probe": "all that the linear probe reads of it (see `clip.pooling` in `config.json`)",
}
_LICENCE = "Not stated here. Ask those who trained these weights before you use them or pass them on."


def model_card(
    config: EncoderConfig,
    results: Sequence[Result],
    name: str,
    licence: str,
    left_out: Sequence[str] = (),
    without_cocon: str = "",
) -> str:
    """Return the text of the exported folder's ``README.md``.

    Args:
        config: the description of the exported encoder.
        results: the accuracies to show.
        name: the name of the encoder.
        licence: the licence of the weights, or an empty string if none is stated.
        left_out: the other views of the training, whose encoders are not exported.
        without_cocon: Markdown on the files that other programs run, if there are any.
    """
    views = list(config.views)
    pooled = _POOLED[config.embedding]
    blocks = config.clip.blocks
    frames = config.clip.frames_per_block
    rate = frame_rate(config)
    exported = config.views.values()
    labels = labels_used([view.network for view in exported], [view.training for view in exported])
    licence_line = f"license: {licence}\n" if licence else ""
    source = f"the view {views[0]}" if len(views) == 1 else f"{len(views)} views: {', '.join(views)}"
    table = "\n".join(_table_row(view, exported_view, config) for view, exported_view in config.views.items())
    versions = ", ".join(f"{program} {version}" for program, version in config.exported_with.items())
    lacking = f" Those of {', '.join(left_out)} are not exported." if left_out else ""
    accuracy = f"```\n{format_tables(results)}\n```" if results else "Not stated at the export."
    other_use = f"\n## Use without CoCon\n\n{without_cocon}" if without_cocon else ""
    return f"""\
---
library_name: cocon
tags: [video, self-supervised, feature-extraction]
{licence_line}---

# {name}

Embeddings of videos from {source}, learned {labels}. Each view has a network of its own.{lacking}

| view | encoder | embedding size | input | extracted by |
| --- | --- | --- | --- | --- |
{table}

## Use

```python
from cocon import load_encoder
encoder = load_encoder("{name}")
vectors = encoder.embed(["a.mp4", "b.mp4"]).multi_view
```

Or `cocon embed a.mp4 b.mp4 --encoder {name} --output embeddings.h5`. The views are extracted with the
settings of training, which are in `config.json`. The encoder sees half-overlapping windows of {blocks}
blocks of {frames} frames, {rate} of the video; the embedding of a view is {pooled}, averaged over the windows
and L2-normalised. `multi_view` is that of all views, side by side.

`encoder.embed_frames(frames, fps)` does the same for RGB frames in memory, `uint8` (T, H, W, 3).
`encoder.networks[view]` takes windows (B, N, C, K, H, W) that you have cropped: as `uint8`, or as floats
`(x / 255 - mean) / std` with the `normalisation` in `config.json`.
{_describe_observed(config)}{other_use}
## Training

- {_describe_encoders(config)}
- Pretraining `{config.pretraining}`: {_describe_method(config.pretraining)}
- {_describe_training(config)}
- Exported with {versions}

## Accuracy

{accuracy}

## Limits

- It may not tell apart what the training videos did not show (other people, places, cameras).
- A long video is the mean of its windows, in which rare moments vanish; `--per-window` keeps them.
{_limit_of_detector(config)}- Whether it serves all groups of people equally well has not been examined.

## Licence

{licence or _LICENCE}
"""


def _limit_of_detector(config: EncoderConfig) -> str:
    """Return an item of the list of limits if a view or its crops need a detector, and otherwise ""."""
    if config.clip.follows or {"mask", "pose"} & config.views.keys():
        return "- Masks and poses show the subject only as well as the extractor finds it.\n"
    return ""


def _describe_observed(config: EncoderConfig) -> str:
    """Return a paragraph on how to give the files of observed views, or "" if there are none."""
    if not config.observed:
        return ""
    means = ""
    if any(view_named(view).is_signal_of_recording for view in config.views):
        means = " Tracks and sensors give the mean of the last convolution over a window's time steps."
    return f"""
It reads the files of {", ".join(config.observed)}, normalised as in training. Name each folder that
accompanies the videos:
`cocon embed new/ --encoder exported/ --view NAME=FOLDER --output embeddings.h5`,
or in Python `observed={{NAME: FOLDER}}`.{means}
"""


def _describe_method(name: str) -> str:
    """Describe a pretraining, with its loss and its source."""
    if name not in PRETRAININGS:
        return "defined by a plugin that was not loaded for this export"
    pretraining = PRETRAININGS[name]
    parts = [pretraining.description]
    if pretraining.terms:
        loss = ", ".join(TERMS[term].title for term in pretraining.terms)
        first_stage = "each view with L_cpc, then " if name in PRESETS and pretraining.start == STAGE1 else ""
        parts.append(f"{first_stage}{loss} ({pretraining.source})")
    return f"{pretraining.title}: {'; '.join(parts)}"


def _table_row(view: str, exported: ExportedView, config: EncoderConfig) -> str:
    network = exported.network
    extraction = exported.extraction
    if view_named(view).is_observed:
        size = "points or channels"
        backend = "reader of its files"
    else:
        size = f"{config.clip.crop_of(view)} px of {extraction['short_side']}"
        backend = extraction.get("backend", "decoder")
    return f"| {view} | {network.title}, {network.size} | {config.width_of(view)} | {size} | {backend} |"


def _describe_encoders(config: EncoderConfig) -> str:
    entries = dict.fromkeys(view.network.encoder for view in config.views.values())
    named = [f"{ENCODERS[name].title} ({ENCODERS[name].source})" for name in entries]
    heading = "Encoders" if len(named) > 1 else "Encoder"
    return f"{heading}: {'; '.join(named)}"


def labels_used(networks: Sequence[Network], trainings: Iterable[Mapping[str, Any]]) -> str:
    """Return a phrase that says which labels the encoders have seen, to follow the word "learned"."""
    words = "without labels"
    if any(network.weights != "random" for network in networks):
        words = "from weights of rgb that were trained on the labels of Kinetics-400"
    if any(network.entry.part for network in networks):
        words += " (the encoder of a plugin may bring pretrained weights)"
    choices = [training.get(key) for training in trainings for key in ("chosen_by", "start_chosen_by")]
    if CHOSEN_BY["probe"] in choices:
        words += ", but labels of training videos chose the epoch"
    return words


def _describe_epoch(training: Mapping[str, Any]) -> str:
    """Say which epoch the weights are from, and how it was chosen."""
    text = f"epoch {training['epoch']}"
    if "epochs" in training:
        text += f" of {training['epochs']}"
    if "chosen_by" in training:
        text += f", chosen by {training['chosen_by']}"
    if "start_chosen_by" in training:
        text += f", from encoders chosen by {training['start_chosen_by']}"
    return text


def _describe_training(config: EncoderConfig) -> str:
    """Name the training data, the epoch and the seed, as far as they were recorded."""
    training = next(iter(config.views.values())).training
    data = config.dataset or "not named"
    if "training_videos" in training:
        data += f", {training['training_videos']} videos"
    if "data_fingerprint" in training:
        data += f", fingerprint {training['data_fingerprint']}"
    run = []
    if "epoch" in training:
        run.append(_describe_epoch(training))
    if "seed" in training:
        run.append(f"seed {training['seed']}")
    return f"Data: {data}; {', '.join(run)}" if run else f"Data: {data}"
