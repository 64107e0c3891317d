"""Keeps the scores of videos in an ``.npz`` file, so that another threshold needs neither model nor video."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import fields
from pathlib import Path
from typing import Any

import numpy as np

from cocon.errors import DatasetError
from cocon.files import atomic_path
from cocon.files.checked import parse_object, read_npz, reading
from cocon.inference.events import StepScores
from cocon.inference.outputs.result import Result
from cocon.inference.scores import Scores
from cocon.inference.timeline import WindowScores

FORMAT, VERSION = "cocon-scores", 1
_KINDS: dict[str, type[Scores]] = {WindowScores.kind: WindowScores, StepScores.kind: StepScores}


def write_scores(path: Path, results: Sequence[Result], timeline: bool) -> None:
    """Write all of the results but their segments."""
    with atomic_path(path) as temporary, temporary.open("wb") as file:
        np.savez_compressed(file, allow_pickle=False, **to_arrays(results, timeline))


def read_scores(path: Path) -> tuple[list[Result], bool]:
    """The results, without segments, and whether they are timelines; raises DatasetError."""
    hint = "write one with `cocon predict ... --output scores.npz`"
    with reading(path, "file of scores", DatasetError, missing=hint, damaged=hint):
        results, timeline = from_arrays(read_npz(path))
        for result in results:
            result.decoded()  # arrays that do not fit together fail here, and get a sentence
    return results, timeline


def to_arrays(results: Sequence[Result], timeline: bool) -> dict[str, np.ndarray]:
    """``results`` is JSON; the arrays of the n-th video are ``n.times``, ``n.probabilities`` and so on."""
    arrays: dict[str, np.ndarray] = {}
    videos = []
    for number, result in enumerate(results):
        video: dict[str, Any] = {"video": result.video, "path": str(result.path), "reason": result.reason}
        video["scores"] = list(result.scores.items())  # as keys, labels would lose their type
        video["cells"] = dict(result.cells)
        if (scores := result.over_time) is not None:
            values = {field.name: getattr(scores, field.name) for field in fields(scores)}
            large = {name: value for name, value in values.items() if isinstance(value, np.ndarray)}
            arrays |= {f"{number}.{name}": value for name, value in large.items()}
            video |= {"kind": scores.kind, "fields": {k: v for k, v in values.items() if k not in large}}
        videos.append(video)
    document = {"format": FORMAT, "version": VERSION, "timeline": timeline, "videos": videos}
    return arrays | {"results": np.array(json.dumps(document, default=str))}


def from_arrays(arrays: Mapping[str, np.ndarray]) -> tuple[list[Result], bool]:
    """The inverse of :func:`to_arrays`; for use within :func:`~cocon.files.checked.reading`."""
    document = parse_object(str(arrays["results"]))
    if (document["format"], document["version"]) != (FORMAT, VERSION):
        raise ValueError("it is of another kind, or of a later release")
    results = []
    for number, video in enumerate(document["videos"]):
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
        path, cells = Path(video["path"]), dict(video.get("cells", {}))
        results.append(Result(video["video"], path, video["reason"], scores, over_time, cells=cells))
    return results, bool(document["timeline"])
