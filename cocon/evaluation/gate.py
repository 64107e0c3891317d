"""The gate between the scores of test clips and every figure: it keeps out the clips that were seen.

A protocol scores all test clips, and its file of metrics says so. Tables, intervals, comparisons and reports
read these scores only through a :class:`ScoreFile`, so they all leave out the same clips.
:mod:`cocon.own.split.seen` tells which.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from cocon.datasets.labelled_split import Split
from cocon.datasets.manifest import Video, in_order
from cocon.errors import ConfigError, DatasetError
from cocon.evaluation.intervals import interval_of
from cocon.evaluation.metrics import Result, Tradeoff, mean_class_accuracy
from cocon.evaluation.scores import answers_of_rival, groups_of, hits_in, read_scores
from cocon.text.terminal import printable
from cocon.text.words import counted, listed

#: The arrays of a file of scores that have a row for each test clip.
_BY_CLIP = ("ids", "groups", "labels", "probabilities", "neighbours", "similarity")


class ScoreFile(NamedTuple):
    """The ``.npz`` file of one row of metrics, and the ids of the clips that do not count in it."""

    path: Path
    left_out: Collection[str] = frozenset()

    def read(self, *needed: str) -> dict[str, np.ndarray]:
        """Return the arrays of the clips that count; see :func:`~cocon.evaluation.scores.read_scores`."""
        arrays = read_scores(self.path, *needed)
        is_new_N = self._are_new(arrays["ids"])
        if is_new_N.all():
            return arrays
        arrays |= {name: arrays[name][is_new_N] for name in _BY_CLIP if name in arrays}
        scored = len(arrays["ids"])
        arrays["listed"] = np.array(max(arrays["listed"] - np.sum(~is_new_N), scored))
        arrays["chance"] = np.array(np.bincount(arrays["labels"], minlength=1).max() / max(scored, 1))
        return arrays

    def result(self, stored: Result) -> Result | None:
        """Return a row with the figures of the clips that count, or None if there are none."""
        if not (self.left_out or stored.left_out):
            return stored
        arrays = self.read()
        ids = arrays["ids"].tolist()
        if len(ids) == stored.n and not stored.left_out:
            return stored
        if not ids:
            return None
        hits_N = hits_in(arrays)
        interval = interval_of(hits_N, ids, groups_of(arrays, {}))
        return replace(
            stored,
            top1=float(hits_N.mean()),
            ci95=(interval.low, interval.high),
            groups=interval.groups,
            coverage=len(ids) / int(arrays["listed"]),
            n=len(ids),
            left_out=stored.n + (stored.left_out or 0) - len(ids) or None,
            chance=float(arrays["chance"]),
            recall={k: float(hits_in(arrays, k).mean()) for k in stored.recall},
            mean_class=mean_class_accuracy(arrays["labels"], hits_N),
            tradeoffs=self._tradeoffs(stored.tradeoffs, arrays),
        )

    def _tradeoffs(
        self, stored: Mapping[str, Tradeoff], arrays: Mapping[str, np.ndarray]
    ) -> dict[str, Tradeoff]:
        """Score the rival classifiers on the clips that count. Without all their answers there are none."""
        tradeoffs = {}
        for name, tradeoff in stored.items():
            answers = answers_of_rival(arrays, name)
            hits = [is_right for clip, is_right in answers.items() if clip not in self.left_out]
            if not hits:
                return {}
            tradeoffs[name] = replace(tradeoff, top1=float(np.mean(hits)))
        return tradeoffs

    def _are_new(self, ids_N: np.ndarray) -> np.ndarray:
        return np.array([clip not in self.left_out for clip in ids_N.tolist()], bool)


@dataclass(frozen=True)
class Gate:
    """The ids of the test clips that an encoder or a classifier has seen, by split."""

    left_out: Mapping[str, Collection[str]] = field(default_factory=dict)

    @classmethod
    def of_rows(cls, rows: Mapping[str, str], manifest: Sequence[Video]) -> Self:
        """Read the clips of each split from what :func:`row_numbers` has written.

        Raises:
            ConfigError: these are not rows of the manifest.
        """
        return cls({split: _ids_in(numbers, manifest) for split, numbers in rows.items() if numbers})

    def with_clips(self, clips: Mapping[str, Iterable[str]]) -> Self:
        """Return a gate that also keeps out these clips of each split."""
        joined = {
            split: {*self.left_out.get(split, ()), *clips.get(split, ())}
            for split in in_order({*self.left_out, *clips})
        }
        return replace(self, left_out={split: ids for split, ids in joined.items() if ids})

    def scores(self, path: Path, split: str) -> ScoreFile:
        """Return the scores that lie at a path, or beside the metrics there."""
        return ScoreFile(path.with_suffix(".npz"), frozenset(self.left_out.get(split, ())))

    def results(self, stored: Mapping[Path, Result]) -> dict[Path, Result]:
        """Return the rows in some files of metrics as they count, without those of which nothing is left.

        Raises:
            DatasetError: scores that are needed for that are missing or damaged.
        """
        rows = {path: self.scores(path, row.task.split).result(row) for path, row in stored.items()}
        return {path: row for path, row in rows.items() if row}

    def split(self, split: Split) -> Split:
        """Return a split with the test clips that count, or raise DatasetError if none of them does."""
        left_out = self.left_out.get(split.name, ())
        test = {clip: label for clip, label in split.test.items() if clip not in left_out}
        if split.test and not test:
            raise DatasetError(
                f"the training has seen all test clips of split {split.name}, if only as copies",
                "test on other clips than those of the training",
            )
        return replace(split, test=test)

    def as_lists(self) -> dict[str, list[str]]:
        """Return the ids in a form that JSON can hold."""
        return {split: sorted(ids) for split, ids in self.left_out.items()}

    @property
    def note(self) -> str:
        """The sentence that counts the clips beside a figure, or "" if none is left out."""
        clips = sorted({clip for ids in self.left_out.values() for clip in ids})
        if not clips:
            return ""
        return (
            f"Left out of all figures: {counted(len(clips), 'test clip')} that the training has seen, "
            f"if only as a copy or in a shared file: {printable(listed(clips, 3))}."
        )


def row_numbers(ids: Collection[str], manifest: Sequence[Video]) -> str:
    """Name some rows of a manifest as "1-12,15". Thousands of ids would not fit into a command line."""
    runs = []
    numbered = enumerate(manifest, start=1)
    for is_chosen, rows in groupby(numbered, lambda row: row[1].id in ids):
        first, *others = (number for number, _ in rows)
        if is_chosen:
            runs.append(f"{first}-{others[-1]}" if others else str(first))
    return ",".join(runs)


def _ids_in(numbers: str, manifest: Sequence[Video]) -> set[str]:
    ids: set[str] = set()
    for run in numbers.split(","):
        first, _, last = run.partition("-")
        last = last or first
        if not (first.isdecimal() and last.isdecimal() and 1 <= int(first) <= int(last) <= len(manifest)):
            raise ConfigError(
                f"'{run}' is not among the {len(manifest):,} rows of the manifest",
                "give the manifest, and count its videos from 1",
            )
        ids.update(video.id for video in manifest[int(first) - 1 : int(last)])
    return ids
