"""Writes a classifier's predictions for the test clips as a CSV file."""

from collections.abc import Sequence
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.evaluation.by_class import answers_by_clip
from cocon.evaluation.scores import ClassScores
from cocon.files import write_csv

_COLUMNS = ["split", "id", "path", "true_label", "label", "score", "correct"]


def write_predictions(path: Path, tests: Sequence[ClassScores], videos: Sequence[Video]) -> None:
    """Write a row for each evaluated test clip of each split.

    Args:
        path: the CSV file. Without ``tests`` it has only its header.
        tests: the classifier's scores in each split.
        videos: the manifest, which has the clips' files.
    """
    files = {video.id: video.path for video in videos}
    rows = []
    for scores in tests:
        for clip, answer in answers_by_clip(scores):
            row = {
                "split": scores.task.split,
                "id": clip,
                "path": files.get(clip, ""),
                "true_label": answer.label,
                "label": answer.predicted,
                "score": f"{answer.score:.4f}",
                "correct": int(answer.predicted == answer.label),
            }
            rows.append(row)
    write_csv(path, rows, _COLUMNS)
