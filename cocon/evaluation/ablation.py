"""Ablation: several pretrainings over several seeds and splits in one table, with paired comparisons.

Source: the ablation of Rai et al. 2021, arXiv 2104.14764, with the number of classes on whose nearest
classes the views agree (see :mod:`cocon.evaluation.relations`).
"""

import logging
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from statistics import mean
from typing import Any

import numpy as np

from cocon.datasets.manifest import in_order
from cocon.errors import DatasetError
from cocon.evaluation.ablation_trainings import TrainingCurve
from cocon.evaluation.accuracy_table import rank, what_is_tested
from cocon.evaluation.gate import Gate
from cocon.evaluation.intervals import Hits, Sample, accuracy_interval, too_few_groups
from cocon.evaluation.linear import FrameSize
from cocon.evaluation.metrics import Result, deviation
from cocon.evaluation.paired import PairedDifference, compare, hits_of
from cocon.evaluation.scores import groups_of, hits_in
from cocon.evaluation.summary import read_results
from cocon.files import fingerprint, write_csv, write_json
from cocon.files.checked import as_type, read_object, reading
from cocon.grouping import grouped

log = logging.getLogger(__name__)

AGREEMENT = "agreeing classes"
NEAR = "same class among the nearest"
COSINE = "cosine of one class"
FIRST_VARIANT = "first_variant"
"""In a sweep, the reference that stands for the same pretraining with the first value of each key."""
REFERENCES = (FIRST_VARIANT, "random", "cmc", "cpc", "cocon")
"""The references of an ablation that names none; every row is compared with those that are present."""

#: In :attr:`AblationCell.hits`, a video without scores.
UNTESTED = "-"

_Key = tuple[str, str, str]
_FLAT = ("difference", "low", "high", "p", "clear")


@dataclass(frozen=True)
class AblationCell:
    """One figure over all seeds and splits.

    Attributes:
        measure: a protocol or its R@k, as in ``retrieval R@5``, whose figures are accuracies in [0, 1];
            :data:`AGREEMENT`, numbers of classes; :data:`NEAR`, shares; or :data:`COSINE`.
        pretraining: what the encoders were trained with.
        view: a view or the ensemble.
        mean: mean over the seeds of the mean over the splits.
        sd: standard deviation over the seeds, of a sample; None of a single seed.
        chance: the figure of guessing; for a cosine, that of videos of different classes. R@k has none.
        seeds: the seeds.
        splits: the splits.
        sd_splits: standard deviation over the splits of the means over the seeds; None of a single split.
        n: tested videos, of all splits together.
        interval: 95 % interval of the mean, see :func:`cocon.evaluation.intervals.accuracy_interval`.
        comparisons: with other pretrainings on the same test videos.
        variant: the values of the swept keys; empty without a sweep.
        groups: the number of groups that the interval rests on.
        left_out: further test videos of these splits, which do not count because the training has seen them.
        paper_convention: the mean over all splits, if the test videos of some were pretrained on.
        hits: for each split of :attr:`AblationResult.tested`, a digit per video: with how many seeds it was
            right. So rows of different ablations can be paired.
    """

    measure: str
    pretraining: str
    view: str
    mean: float
    sd: float | None
    chance: float | None
    seeds: tuple[int, ...]
    splits: tuple[str, ...] = ("1",)
    sd_splits: float | None = None
    n: int = 0
    interval: tuple[float, float] | None = None
    comparisons: tuple[PairedDifference, ...] = ()
    variant: str = ""
    groups: int | None = None
    left_out: int = 0
    paper_convention: float | None = None
    hits: tuple[str, ...] = ()

    @property
    def is_accuracy(self) -> bool:
        """Whether it is the result of a protocol."""
        return self.measure not in (AGREEMENT, NEAR, COSINE)

    @property
    def protocol(self) -> str:
        """The protocol of an accuracy."""
        return self.measure.partition(" R@")[0]

    @property
    def nearest(self) -> int:
        """The k of R@k; 1 for any other figure."""
        return int(self.measure.partition(" R@")[2] or 1)

    @property
    def row_name(self) -> str:
        """The name of the cell's row in printed tables."""
        return f"{self.pretraining} {self.variant}".strip()

    @property
    def deviation(self) -> float | None:
        """The standard deviation that is shown: over the seeds or, with one seed, over the splits."""
        return self.sd if len(self.seeds) > 1 else self.sd_splits


@dataclass(frozen=True)
class AblationResult:
    """The table and what it is made from: rows of ``summary.json`` and of ``cocon relations``.

    ``warnings`` are of few test groups, and of its trainings. ``settings`` are the configuration that it was
    made with, and ``versions`` those of the program and its packages when the table was written.
    ``variants`` has the swept values by key for each variant's label, and ``trainings`` the logs' curves.
    ``tested`` has the group of each test video by split, ``titles`` the title of each pretraining, and
    ``setting`` what decides whether a published figure is comparable. ``fewer_labels`` has the least and the
    most labels of a class, for each swept number of labels that some class does not have.
    """

    cells: list[AblationCell]
    rows: list[dict[str, Any]]
    relations: list[dict[str, Any]]
    frame_sizes: list[FrameSize] = field(default_factory=list)
    seen: dict[str, tuple[int, int]] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    settings: dict[str, Any] = field(default_factory=dict)
    versions: dict[str, str] = field(default_factory=dict)
    left_out: dict[str, list[str]] = field(default_factory=dict)
    variants: dict[str, dict[str, str]] = field(default_factory=dict)
    trainings: list[TrainingCurve] = field(default_factory=list)
    tested: dict[str, dict[str, str]] = field(default_factory=dict)
    titles: dict[str, str] = field(default_factory=dict)
    setting: dict[str, Any] = field(default_factory=dict)
    fewer_labels: dict[str, tuple[int, int]] = field(default_factory=dict)

    def hits_of(self, cell: AblationCell) -> Hits:
        """Return the share of the seeds that were right on each video; nothing if that was not kept."""
        hits = {}
        for (split, videos), digits in zip(self.tested.items(), cell.hits, strict=False):
            counts = {video: digit for video, digit in zip(videos, digits, strict=True) if digit != UNTESTED}
            hits[split] = {
                video: np.array([(ord(digit) - ord("0")) / len(cell.seeds)])
                for video, digit in counts.items()
            }
        return {split: of_split for split, of_split in hits.items() if of_split}


@dataclass(frozen=True)
class _Value:
    """A figure of one seed and split."""

    seed: int
    split: str
    figure: float
    chance: float | None
    n: int = 0
    left_out: int = 0


def gather(
    metrics: Iterable[Path],
    relations: Iterable[Path],
    neighbours: Iterable[Path],
    sizes: Iterable[Path],
    groups: Mapping[str, str],
    seen: dict[str, tuple[int, int]],
    gate: Gate,
    references: Sequence[str] = REFERENCES,
) -> AblationResult:
    """Read the files of all pretrainings, seeds and splits, and compare the pretrainings.

    Args:
        metrics: rows of ``summary.json``, with the scores next to them.
        relations: what ``cocon relations`` wrote.
        neighbours: what ``cocon neighbours`` wrote.
        sizes: what ``cocon sizes`` wrote, a file per split.
        groups: group of each test video; a video that has none is one of its own.
        seen: how many test videos the encoders were pretrained on, and of how many, by split. These splits
            count only by the paper's convention.
        gate: the single test videos that do not count.
        references: the pretrainings that the others are compared with, in the views that both have.

    Raises:
        DatasetError: if a file cannot be used, or pretrainings were repeated with different seeds or splits.
    """
    results = gate.results(read_results(metrics))
    if not results:
        raise DatasetError(
            "the training has seen all test videos", "test on others than those of the training"
        )
    figures: dict[_Key, list[_Value]] = defaultdict(list)
    relation_rows = sorted(
        (_read(path, "relations", "pretraining", "seed", "agreeing", "chance") for path in relations),
        key=lambda row: (*rank("pretraining", row["pretraining"]), row["seed"]),
    )
    for row in relation_rows:  # a row without a split is of the first
        value = _Value(row["seed"], str(row.get("split", "1")), row["agreeing"], row["chance"])
        figures[AGREEMENT, row["pretraining"], "all"].append(value)
    cells = accuracy_cells(results.values(), seen)
    cells += [_unseen_cell(key, values, seen) for key, values in figures.items()]
    for cell in cells:
        _check_repetitions(cell, cells[0])
    hits, groups = read_hits(results, groups, seen, gate)
    cells = [_compared(cell, hits, groups, references) for cell in cells] + _neighbour_cells(neighbours, seen)
    frame_sizes = [FrameSize(**_read(path, "sizes", "sizes", "top1")) for path in sizes]
    rows = [result.row() for result in results.values()]
    ablation = AblationResult(cells, rows, relation_rows, frame_sizes, seen, left_out=gate.as_lists())
    return with_hits(
        ablation, [hits.get((cell.measure, cell.pretraining, cell.view)) for cell in cells], groups
    )


def accuracy_cells(results: Iterable[Result], seen: Collection[str]) -> list[AblationCell]:
    """Average some rows over their seeds and splits. The ``seen`` splits count only without others."""
    figures: dict[_Key, list[_Value]] = defaultdict(list)
    for result in results:
        task = result.task
        for measure, nearest in measures_of(result).items():
            figure, chance = (result.top1, result.chance) if nearest == 1 else (result.recall[nearest], None)
            value = _Value(task.seed, task.split, figure, chance, result.n, result.left_out or 0)
            figures[measure, task.pretraining, task.view].append(value)
    return [_unseen_cell(key, values, seen) for key, values in figures.items()]


def measures_of(result: Result) -> dict[str, int]:
    """Return the names of a row's accuracies, each with the k of its R@k."""
    protocol = result.task.protocol
    return {protocol: 1} | {f"{protocol} R@{nearest}": nearest for nearest in result.recall if nearest > 1}


def with_hits(
    ablation: AblationResult, hits: Sequence[Hits | None], groups: Mapping[str, str]
) -> AblationResult:
    """Return an ablation that keeps the hits of each of its cells, and the groups of their videos."""
    videos: dict[str, set[str]] = defaultdict(set)
    for of_cell in filter(None, hits):
        for split, of_split in of_cell.items():
            videos[split].update(of_split)
    tested = {
        split: {video: groups.get(video, "") for video in sorted(videos[split])} for split in in_order(videos)
    }

    def digits(of_split: Mapping[str, np.ndarray], split: str) -> str:
        counts = {video: chr(ord("0") + int(by_seed.sum())) for video, by_seed in of_split.items()}
        return "".join(counts.get(video, UNTESTED) for video in tested[split])

    cells = [
        replace(cell, hits=tuple(digits(of_cell.get(split, {}), split) for split in tested))
        if of_cell
        else cell
        for cell, of_cell in zip(ablation.cells, hits, strict=True)
    ]
    return replace(ablation, cells=cells, tested=tested)


def _read(path: Path, command: str, *entries: str) -> dict[str, Any]:
    """Read a file that ``cocon <command>`` has written, and check that it has these entries."""
    hint = f"run `cocon {command}` for it"
    with reading(path, f"file of {command}", DatasetError, missing=hint, damaged=hint):
        document = read_object(path)
        if absent := [entry for entry in entries if entry not in document]:
            raise KeyError(absent[0])
    return document


def _unseen_cell(key: _Key, values: Sequence[_Value], seen: Collection[str]) -> AblationCell:
    """Return the cell of the splits that were not ``seen``, or of all if there are no others."""
    whole = _cell(*key, values)
    unseen = [value for value in values if value.split not in seen]
    if len(unseen) == len(values):
        return whole
    return replace(_cell(*key, unseen or values), paper_convention=whole.mean)


def _cell(measure: str, pretraining: str, view: str, values: Sequence[_Value]) -> AblationCell:
    """Average the figures of one cell over the splits, and then over the seeds."""
    by_seed = grouped(values, lambda v: v.seed)
    by_split = grouped(values, lambda v: v.split)
    seed_means = [mean(v.figure for v in by_seed[seed]) for seed in sorted(by_seed)]
    splits = tuple(in_order(by_split))
    split_means = [mean(v.figure for v in by_split[split]) for split in splits]
    if len(values) != len(seed_means) * len(splits):
        raise DatasetError(
            f"{pretraining}/{view}, {measure} has no results for a split of some seed",
            "give the files of all splits with every seed",
        )
    chances = [value.chance for value in values if value.chance is not None]
    return AblationCell(
        measure,
        pretraining,
        view,
        mean(seed_means),
        deviation(seed_means),
        mean(chances) if chances else None,
        tuple(sorted(by_seed)),
        splits,
        deviation(split_means),
        sum(value.n for value in by_seed[min(by_seed)]),
        left_out=sum(value.left_out for value in by_seed[min(by_seed)]),
    )


def _check_repetitions(cell: AblationCell, first: AblationCell) -> None:
    """Raise a ``DatasetError`` unless two cells are means over the same seeds and splits."""
    for what, mine, others in (("seeds", cell.seeds, first.seeds), ("splits", cell.splits, first.splits)):
        if mine != others:
            raise DatasetError(
                f"{cell.pretraining}/{cell.view}, {cell.measure} has the {what} {mine}, "
                f"{first.pretraining}/{first.view}, {first.measure} has {others}",
                f"means over different {what} cannot be compared: give files of the same {what}",
            )


def read_hits(
    results: Mapping[Path, Result], known: Mapping[str, str], seen: Collection[str], gate: Gate
) -> tuple[dict[_Key, Hits], dict[str, str]]:
    """Return the hits of every cell, and the ``known`` groups together with those that the scores name.

    Both are empty if scores are missing. As in the cells, the ``seen`` splits count only without others.
    """
    groups = dict(known)
    hits_by_cell: dict[_Key, dict[tuple[int, str], Any]] = defaultdict(dict)
    unseen = {path: result for path, result in results.items() if result.task.split not in seen}
    for path, result in (unseen or results).items():
        task = result.task
        file = gate.scores(path, task.split)
        if not file.path.exists():
            log.warning("there are no scores %s: pairwise comparisons are left out", file.path)
            return {}, {}
        scores = file.read()
        groups |= groups_of(scores, groups)
        for measure, nearest in measures_of(result).items():
            tested = scores["ids"].tolist(), hits_in(scores, nearest)
            hits_by_cell[measure, task.pretraining, task.view][task.seed, task.split] = tested
    return {key: hits_of(repetitions) for key, repetitions in hits_by_cell.items()}, groups


def _compared(
    cell: AblationCell, hits: Mapping[_Key, Hits], groups: Mapping[str, str], references: Sequence[str]
) -> AblationCell:
    """Return the cell with its interval and its paired differences, if its hits are known."""
    mine = hits.get((cell.measure, cell.pretraining, cell.view))
    seed = cell.seeds[0]
    if mine is None:
        return cell
    comparisons = tuple(
        compare(reference, mine, hits[cell.measure, reference, cell.view], groups, seed)
        for reference in references
        if reference != cell.pretraining and (cell.measure, reference, cell.view) in hits
    )
    interval = accuracy_interval(Sample.of(mine, groups))
    return replace(
        cell, interval=(interval.low, interval.high), groups=interval.groups, comparisons=comparisons
    )


def _neighbour_cells(paths: Iterable[Path], seen: Collection[str]) -> list[AblationCell]:
    """Return the cells of what ``cocon neighbours`` has found, without the splits that have no result."""
    figures: dict[_Key, list[_Value]] = defaultdict(list)
    for path in paths:
        document = _read(path, "neighbours", "pretraining", "seed", "split", "views")
        seed = document["seed"]
        split = document["split"]
        for view, measured in document["views"].items():
            for measure, figure, chance in ((NEAR, "share", "chance"), (COSINE, "same", "other")):
                if measured[figure] is not None and measured[chance] is not None:
                    value = _Value(seed, split, measured[figure], measured[chance], measured["n"])
                    figures[measure, document["pretraining"], view].append(value)
    order = sorted(
        figures, key=lambda key: (key[0] == COSINE, rank("pretraining", key[1]), rank("view", key[2]))
    )
    return [_unseen_cell(key, figures[key], seen) for key in order]


def references_in(cells: Iterable[AblationCell]) -> list[str]:
    """Return the references that some cells are compared with; the usual ones come first."""
    compared = dict.fromkeys(paired.reference for cell in cells for paired in cell.comparisons)
    return [name for name in dict.fromkeys([*REFERENCES, *compared]) if name in compared]


def warnings_of_groups(cells: Iterable[AblationCell]) -> list[str]:
    """Return a warning if the intervals of some cells rest on one or two groups."""
    of_groups = (cell for cell in cells if cell.groups != cell.n)
    warnings = (too_few_groups(cell.groups, what_is_tested(cell.protocol)) for cell in of_groups)
    return list(filter(None, dict.fromkeys(warnings)))


def write_ablation(ablation: AblationResult, output: Path, csv: Path) -> None:
    """Write everything to ``output``, and the cells as a table to ``csv``."""
    placed_otherwise = ("interval", "comparisons", "groups", "hits")
    columns = [name for name in AblationCell.__dataclass_fields__ if name not in placed_otherwise]
    for optional in ("variant", "left_out", "paper_convention"):
        if all(getattr(cell, optional) in ("", 0, None) for cell in ablation.cells):
            columns.remove(optional)
    # A table that is passed on alone can still be traced to its JSON file.
    origin = {"version": ablation.versions.get("cocon", ""), "settings": fingerprint(ablation.settings)}
    flat = [_flat(cell) | origin for cell in ablation.cells]
    compared = [f"{name}_{key}" for name in references_in(ablation.cells) for key in _FLAT]
    write_csv(csv, flat, [*columns, "ci95_low", "ci95_high", *compared, *origin, "groups"])
    write_json(output, asdict(ablation) | {"settings_fingerprint": origin["settings"]})


def _flat(cell: AblationCell) -> dict[str, Any]:
    """Return a cell as a row of the CSV file, where ``random_difference`` is its difference to random."""
    row = asdict(cell)
    row["seeds"] = " ".join(map(str, cell.seeds))
    row["splits"] = " ".join(cell.splits)
    row["ci95_low"], row["ci95_high"] = cell.interval or ("", "")
    for comparison in cell.comparisons:
        figures = asdict(comparison) | {"clear": int(comparison.clear)}
        row |= {f"{comparison.reference}_{key}": figures[key] for key in _FLAT}
    return row


def read_ablation(path: Path) -> AblationResult:
    """Read what :func:`write_ablation` wrote.

    Raises:
        DatasetError: if the file is missing or of another kind.
    """
    give = "give a file results/<dataset>/ablation_<name>.json"
    with reading(path, "file of an ablation", DatasetError, missing=give, damaged=give):
        return as_type(AblationResult, read_object(path))
