"""Scores per test video, the output of a protocol, and their ``.npz`` file."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

import numpy as np

from cocon.datasets.labelled_split import Split
from cocon.errors import DatasetError
from cocon.evaluation.intervals import interval_of
from cocon.evaluation.metrics import Result, Task, Tradeoff, mean_class_accuracy
from cocon.files import atomic_path, write_json
from cocon.files.checked import CHECKSUM, as_type, check_finite, checksum_of_arrays, read_npz, reading

#: A file of metrics says why a table may have other figures; see :mod:`cocon.evaluation.gate`.
OF_ALL_CLIPS = (
    "These figures count every test clip, also any that the training has seen. Report those of summary.json "
    "or of an ablation's table, which leave out such clips of your own."
)
_DIVERGED = "the training diverged, or the encoder is damaged: look at its loss, and lower the learning rate"

#: The arrays that every file of scores has.
_COMMON = {"ids", "classes", "labels", "listed", "chance", "task"}


@dataclass(frozen=True)
class ClassScores:
    """Probabilities of the classes, for each test video.

    Shapes: ``ids`` and ``labels`` (n,), ``probabilities`` (n, classes), float32, rows sum to 1.
    ``listed`` counts all test videos, even those without scores. ``chance`` is the largest class's share.
    """

    task: Task
    ids: list[str]
    classes: tuple[str, ...]
    labels: np.ndarray
    probabilities: np.ndarray
    listed: int
    chance: float

    @classmethod
    def of(cls, task: Task, split: Split, ids: list[str], probabilities_NC: np.ndarray) -> ClassScores:
        """Build the scores of the test videos ``ids``, taking their labels from ``split``."""
        labels_N = np.array([split.test[video] for video in ids])
        return cls(task, ids, split.classes, labels_N, probabilities_NC, len(split.test), split.chance)

    def hits(self) -> np.ndarray:
        """Return whether the most probable class is the right one, bool (n,)."""
        return np.asarray(self.probabilities.argmax(1) == self.labels)

    def recall(self) -> dict[int, float]:
        """Return an empty mapping, because a classifier has no R@k."""
        return {}

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the arrays that only a file of class scores has."""
        return {"probabilities": self.probabilities.astype(np.float32)}

    @classmethod
    def load(cls, path: Path) -> ClassScores:
        """Read the scores that `write_result` wrote.

        Raises:
            DatasetError: The file is missing, damaged or holds no class probabilities.
        """
        return cls.of_arrays(read_scores(path, "probabilities"))

    @classmethod
    def of_arrays(cls, arrays: Mapping[str, np.ndarray]) -> ClassScores:
        """Build the scores from the result of `read_scores`."""
        return cls(
            task=as_type(Task, json.loads(str(arrays["task"]))),
            ids=arrays["ids"].tolist(),
            classes=tuple(arrays["classes"].tolist()),
            labels=arrays["labels"],
            probabilities=arrays["probabilities"],
            listed=int(arrays["listed"]),
            chance=float(arrays["chance"]),
        )


@dataclass(frozen=True)
class NeighbourScores:
    """The nearest training videos of each test video, best first.

    Shapes: ``ids``, ``labels`` (n,); ``gallery_ids``, ``gallery_labels`` (gallery,); ``neighbours``
    (n, k), index into the gallery; ``similarity`` (n, k), cosine (of an ensemble: weighted mean).
    """

    task: Task
    ids: list[str]
    gallery_ids: list[str]
    classes: tuple[str, ...]
    labels: np.ndarray
    gallery_labels: np.ndarray
    neighbours: np.ndarray
    similarity: np.ndarray
    ranks: tuple[int, ...]
    listed: int
    chance: float

    def _found_within(self, k: int) -> np.ndarray:
        same = self.gallery_labels[self.neighbours[:, :k]] == self.labels[:, None]
        return np.asarray(same.any(1))

    def hits(self) -> np.ndarray:
        """Return whether the nearest training video has the right class (R@1), bool (n,)."""
        return self._found_within(1)

    def recall(self) -> dict[int, float]:
        """Return R@k for each reported k above 1: how often the k nearest include the right class."""
        return {k: float(self._found_within(k).mean()) for k in self.ranks if k > 1}

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the arrays that only a file of neighbours has."""
        return {
            "gallery_ids": np.array(self.gallery_ids),
            "gallery_labels": self.gallery_labels.astype(np.int64),
            "neighbours": self.neighbours.astype(np.int64),
            "similarity": self.similarity.astype(np.float32),
        }


#: What a protocol returns.
Scores = ClassScores | NeighbourScores


def write_result(
    scores: Scores,
    output: Path,
    groups: Mapping[str, str],
    weights: Mapping[str, float] | None = None,
    tradeoffs: Mapping[str, Tradeoff] | None = None,
) -> Result:
    """Write ``output`` (.json, one row of metrics) and the scores next to it (.npz).

    Args:
        scores: What a protocol returned.
        output: Path of the ``.json`` file.
        groups: The group of each test video, for the interval; a video that has none is one of its own.
        weights: The weight of each view, for an ensemble.
        tradeoffs: Accuracy against cost, for an ensemble whose views were chosen by their cost.

    Raises:
        DatasetError: Scores are not finite; nothing is written then.
    """
    task = scores.task
    hits_N = scores.hits()
    whose = f"of {task.protocol}, {task.pretraining}, {task.view},"
    if isinstance(scores, ClassScores):
        check_finite(f"the probabilities {whose}", scores.ids, scores.probabilities, _DIVERGED)
    else:
        check_finite(f"the similarities {whose}", scores.ids, scores.similarity, _DIVERGED)
    interval = interval_of(hits_N, scores.ids, groups)
    result = Result(
        task=task,
        top1=float(hits_N.mean()),
        ci95=(interval.low, interval.high),
        coverage=len(hits_N) / scores.listed,
        n=len(hits_N),
        chance=scores.chance,
        recall=scores.recall(),
        weights=weights or {},
        mean_class=mean_class_accuracy(scores.labels, hits_N),
        tradeoffs=tradeoffs or {},
        groups=interval.groups,
    )
    _save(output.with_suffix(".npz"), scores, groups, result.tradeoffs)
    write_json(output, {**result.row(), "note": OF_ALL_CLIPS})
    return result


def _save(path: Path, scores: Scores, groups: Mapping[str, str], rivals: Mapping[str, Tradeoff]) -> None:
    """Write what all scores have, the arrays of their kind and a checksum of it all, atomically."""
    arrays = {
        "ids": np.array(scores.ids),
        "groups": np.array([groups.get(video, "") for video in scores.ids]),
        "classes": np.array(scores.classes),
        "labels": scores.labels.astype(np.int64),
        **scores.arrays(),
        "listed": np.array(scores.listed),
        "coverage": np.array(len(scores.ids) / scores.listed),
        "chance": np.array(scores.chance),
        "task": np.array(json.dumps(asdict(scores.task))),
    }
    for name, rival in rivals.items():
        arrays[f"ids_of_{name}"] = np.array(list(rival.answers), str)
        arrays[f"hits_of_{name}"] = np.array(list(rival.answers.values()), bool)
    arrays[CHECKSUM] = np.array(checksum_of_arrays(arrays))
    with atomic_path(path) as temporary:
        np.savez_compressed(temporary, allow_pickle=False, **arrays)


def read_scores(path: Path, *needed: str) -> dict[str, np.ndarray]:
    """Read the arrays in a file of class scores or of neighbours.

    Raises:
        DatasetError: The file is missing, damaged, holds something else, or lacks a ``needed`` array.
    """
    hint = (
        "pass the .npz file that `cocon evaluate` or `cocon finetune` wrote for this view; "
        "if it is one, delete it and run the protocol again"
    )
    with reading(
        path, "file of scores", DatasetError, missing="run the protocol for this view", damaged=hint
    ):
        arrays = read_npz(path)
        if absent := _COMMON.union(needed) - arrays.keys():
            raise KeyError(min(absent))
    return arrays


def groups_of(scores: Mapping[str, np.ndarray], known: Mapping[str, str]) -> dict[str, str]:
    """Return the group of each test video, or "", given the result of `read_scores`.

    The ``known`` groups of a manifest come first, and a file of scores may have none.
    """
    ids = scores["ids"].tolist()
    stored = scores["groups"].tolist() if "groups" in scores else [""] * len(ids)
    return {video: known.get(video) or group for video, group in zip(ids, stored, strict=True)}


def hits_in(scores: Mapping[str, np.ndarray], nearest: int = 1) -> np.ndarray:
    """Return whether each test video is correct, bool (n,), given the result of `read_scores`.

    In a retrieval, one of so many ``nearest`` videos has to be of its class.
    """
    if "neighbours" in scores:
        labels_NK = scores["gallery_labels"][scores["neighbours"][:, :nearest]]
        return np.asarray((labels_NK == scores["labels"][:, None]).any(1))
    return np.asarray(scores["probabilities"].argmax(1) == scores["labels"])


def answers_of_rival(scores: Mapping[str, np.ndarray], name: str) -> dict[str, bool]:
    """Return whether the classifier of a tradeoff is right on each test video; nothing if that is unknown."""
    if f"ids_of_{name}" not in scores:
        return {}
    return dict(zip(scores[f"ids_of_{name}"].tolist(), scores[f"hits_of_{name}"].tolist(), strict=True))
