"""Finds the encoder whose scale the files of a view have to be stored on.

An encoder's file notes the parameters of its training's shards: the grey levels of depth, or the scales of
tracks and channels. These hold for as long as the encoder is used, here or in another project.
"""

import contextlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from cocon.config import flat
from cocon.config.keys_read import Document
from cocon.errors import CheckpointError, DatasetError
from cocon.registry.views import view_named
from cocon.workflow.project import Project
from cocon.workflow.records.store import FOLDER, read
from cocon.workflow.stages.given_encoders import read_metadata
from cocon.workflow.stages.pretrained_clips import threshold_of


class TrainedEncoder(NamedTuple):
    """The file of an encoder, and the parameters of the shards that it was trained on."""

    path: Path
    extraction: Document


def given_encoder(project: Project, dataset: str, origin: str) -> TrainedEncoder | None:
    """Return an encoder of the data set's ``encoders`` or ``start_from``.

    Args:
        project: the project.
        dataset: the name of the data set.
        origin: the extra modality that it has to read, or "" for the videos.
    """
    section = project.config.datasets[dataset]
    folders = [section.start_from] if section.start_from else []
    if section.encoders:
        evaluation = project.config.recipe_of(dataset).evaluation
        folders = [section.encoders / name for name in (evaluation.chosen, *evaluation.pretrainings)]
    return next((encoder for folder in folders for encoder in _encoders_in(folder, origin)), None)


def kept_encoder(
    project: Project, dataset: str, origin: str, training_files: Callable[[str], Document]
) -> TrainedEncoder | None:
    """Return an encoder that was trained here, on files that have changed too little to train it again.

    Args:
        project: the project.
        dataset: the name of the data set.
        origin: the extra modality that it has to read, or "" for the videos.
        training_files: given a split, returns how the record of a training would identify today's files.
    """
    root = project.config.results / dataset
    for record in training_records(project, dataset):
        recorded = read(record).get("with", {})
        try:
            current = training_files(recorded.get("split", ""))
        except DatasetError:  # that split is gone
            continue
        if _has_same_files(project, dataset, recorded, current):
            for encoder in _encoders_in(root / record.parent.relative_to(root / FOLDER), origin):
                return encoder
    return None


def _has_same_files(project: Project, dataset: str, recorded: Document, current: Document) -> bool:
    """Return whether some entries of a training's record hold today, exactly or within its threshold."""
    values = flat(recorded)
    if all(values.get(key) == value for key, value in flat(current).items()):
        return True
    threshold = threshold_of(project, dataset, recorded.get("split", ""), current)
    return threshold is not None and set(threshold.excused(recorded)) == current.keys()


def training_records(project: Project, dataset: str) -> list[Path]:
    """Return the records of a data set's finished pretrainings, the latest first."""
    records = (project.config.results / dataset / FOLDER).glob("**/pretrain/*/*log.jsonl.json")
    return sorted(records, key=lambda record: (-read(record).get("at", 0), record))


def _encoders_in(folder: Path, origin: str) -> Iterator[TrainedEncoder]:
    for path in sorted(folder.glob("*.safetensors")):
        if view_named(path.stem).origin == origin:
            with contextlib.suppress(CheckpointError):  # whatever needs its weights reports it
                if extraction := read_metadata(path).get("extraction"):
                    yield TrainedEncoder(path, extraction)
