"""Keeps the scores of videos in an ``.npz`` file, so that another threshold needs neither model nor video."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, fields
from pathlib import Path
from typing import Any

import numpy as np

from cocon.errors import DatasetError
from cocon.files import atomic_path
from cocon.files.checked import parse_object, read_npz, reading
from cocon.inference.events import StepScores
from cocon.inference.outputs.result import Result
from cocon.inference.persons.person import Person
from cocon.inference.timeline import MultiLabelScores, WindowScores
from cocon.migrations.scores import upgraded_video
from cocon.timelines.prediction.scores import Scores
from cocon.video import Span
from cocon.video.reading import READING, Reading

FORMAT = "cocon-scores"
VERSION = 3
_KINDS: dict[str, type[Scores]] = {kind.kind: kind for kind in (WindowScores, MultiLabelScores, StepScores)}


def write_scores(path: Path, results: Sequence[Result], timeline: bool) -> None:
    """Write the results atomically, without their segments. ``timeline`` says whether they are timelines."""
    with atomic_path(path) as temporary, temporary.open("wb") as file:
        np.savez_compressed(file, allow_pickle=False, **to_arrays(results, timeline))


def read_scores(path: Path) -> tuple[list[Result], bool]:
    """Return the stored results, without segments, and whether they are timelines.

    Raises:
        DatasetError: the file is missing or damaged.
    """
    hint = "write one with `cocon predict ... --output scores.npz`"
    with reading(path, "file of scores", DatasetError, missing=hint, damaged=hint):
        results, timeline = from_arrays(read_npz(path))
        for result in results:
            result.decoded()  # so that inconsistent arrays are reported as a damaged file
    return results, timeline


def to_arrays(results: Sequence[Result], timeline: bool) -> dict[str, np.ndarray]:
    """Convert results into named arrays.

    The array ``results`` holds a JSON document. The arrays of the n-th video are ``n.times``,
    ``n.probabilities`` and so on.
    """
    arrays: dict[str, np.ndarray] = {}
    videos = []
    for number, result in enumerate(results):
        video: dict[str, Any] = {"video": result.video, "path": str(result.path), "reason": result.reason}
        video["scores"] = list(result.scores.items())  # as keys, labels would lose their type
        video["cells"] = dict(result.cells)
        video["file_size"] = result.file_size
        video["model"] = result.model_fingerprint
        if result.is_multi_label:
            video["label_thresholds"] = list(result.label_thresholds.items())
        if person := result.person:
            video["person"] = {"number": person.number, "span": person.span}
            arrays[f"{number}.person.times"] = person.times
            arrays[f"{number}.person.boxes"] = person.boxes
        if result.over_time is not None:
            video["kind"] = result.over_time.kind
            video["fields"] = {}
            for field in fields(result.over_time):
                value = getattr(result.over_time, field.name)
                if isinstance(value, np.ndarray):
                    arrays[f"{number}.{field.name}"] = value
                else:
                    video["fields"][field.name] = value
        if result.reading:
            video[READING] = asdict(result.reading)
        videos.append(video)
    document = {"format": FORMAT, "version": VERSION, "timeline": timeline, "videos": videos}
    return arrays | {"results": np.array(json.dumps(document, default=str))}


def from_arrays(arrays: Mapping[str, np.ndarray]) -> tuple[list[Result], bool]:
    """Restore the arguments of :func:`to_arrays`.

    Damaged arrays raise errors such as KeyError, which :func:`~cocon.files.checked.reading` explains to the
    user.
    """
    document = parse_object(str(arrays["results"]))
    if document["format"] != FORMAT or not 0 < document["version"] <= VERSION:
        raise ValueError("it is a different kind of file, or from a later release")
    results = []
    for number, video in enumerate(map(upgraded_video, document["videos"])):
        over_time = None
        if "kind" in video:
            kind = _KINDS[video["kind"]]
            values: dict[str, Any] = {
                name: tuple(value) if isinstance(value, list) else value
                for name, value in video["fields"].items()
            }
            names = [field.name for field in fields(kind) if f"{number}.{field.name}" in arrays]
            over_time = kind(**values | {name: arrays[f"{number}.{name}"] for name in names})
        scores = {label: float(score) for label, score in video["scores"]}
        path = Path(video["path"])
        cells = dict(video["cells"])
        read_as = Reading.of(video) if READING in video else None
        person = None
        if "person" in video:
            times_T = arrays[f"{number}.person.times"]
            boxes_T4 = arrays[f"{number}.person.boxes"].reshape(len(times_T), 4)
            person = Person(int(video["person"]["number"]), Span(*video["person"]["span"]), times_T, boxes_T4)
        results.append(
            Result(
                video["video"],
                path,
                video["reason"],
                scores,
                over_time,
                cells=cells,
                person=person,
                reading=read_as,
                file_size=int(video["file_size"]),
                label_thresholds=dict(video.get("label_thresholds", ())),
                model_fingerprint=str(video["model"]),
            )
        )
    return results, bool(document["timeline"])
