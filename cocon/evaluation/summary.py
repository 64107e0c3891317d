"""Gathers rows of metrics into one summary, as JSON, CSV and a table to read in a terminal."""

import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from statistics import mean, stdev
from typing import Any, TypeVar

from cocon.datasets.manifest import in_order
from cocon.datasets.registry import source
from cocon.errors import DatasetError
from cocon.evaluation.ensemble import VIEW
from cocon.evaluation.metrics import Result, deviation, ranks_of
from cocon.evaluation.paper import OURS, SOURCES, PaperCell, Setting, cells_beside
from cocon.files import write_csv, write_json
from cocon.files.checked import as_type, read_object, reading
from cocon.registry.pretrainings import PRETRAININGS
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import VIEWS
from cocon.text.terminal import aligned as in_columns

T = TypeVar("T")
KeyT = TypeVar("KeyT")

_FIRST = "run the evaluation first"
_AGAIN = "pass a .json file that CoCon wrote; if it is one, delete it and run the evaluation again"
_IDENTITY = ["dataset", "pretraining", "view", "protocol", "split"]
_FIGURES = ["top1", "ci95_low", "ci95_high", "coverage", "n", "chance", "seed"]
_ORDERS = {
    "protocol": list(PROTOCOLS),
    "pretraining": list(PRETRAININGS),
    "view": [*VIEWS, VIEW],
}


@dataclass(frozen=True)
class Summary:
    """What ``summary.json`` holds.

    Attributes:
        results: The rows.
        seen: See :func:`seen_sentence`.
        notes: See :func:`notes_on`.
        setting: Which published figures are comparable; None: none are shown.
    """

    results: list[Result]
    seen: dict[str, tuple[int, int]] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    setting: Setting | None = None

    @property
    def published(self) -> list[PaperCell]:
        """The published figures that stand beside results of ours."""
        return cells_beside(self.results, self.setting) if self.setting else []


def read_results(paths: Iterable[Path]) -> dict[Path, Result]:
    """Read files of one row each, and order them: protocol, pretraining, view, split, seed.

    Raises:
        DatasetError: A file is missing or no row of metrics, or two files contain the same row.
    """
    sources: dict[object, Path] = {}
    results = {}
    for path in paths:
        with reading(path, "file of metrics", DatasetError, missing=_FIRST, damaged=_AGAIN):
            result = results[path] = Result.from_row(read_object(path))
        if result.task in sources:
            raise DatasetError(
                f"{sources[result.task]} and {path} contain the same row ({result.task})", "pass one of them"
            )
        sources[result.task] = path
    return dict(sorted(results.items(), key=lambda entry: _position(entry[1])))


def write_summary(summary: Summary, output: Path, csv: Path) -> None:
    """Write the rows as a table to ``csv``; to ``output`` (.json) also their means and what else there is."""
    results = summary.results
    rows = [result.row() for result in results]
    ranks = [f"r{k}" for k in ranks_of(results)]
    flat = [{**row, "ci95_low": row["ci95"][0], "ci95_high": row["ci95"][1]} for row in rows]
    write_csv(csv, flat, [*_IDENTITY, *_FIGURES, *ranks])
    document: dict[str, object] = {"rows": rows, "means": means_over_splits(results)}
    document |= {key: value for key, value in (("seen", summary.seen), ("notes", summary.notes)) if value}
    if summary.setting:
        document["setting"] = summary.setting.model_dump(mode="json")
        document["published"] = [cell.row() for cell in summary.published]
    write_json(output, document)


def read_summary(path: Path) -> Summary:
    """Read what `write_summary` wrote.

    Raises:
        DatasetError: The file is missing, no summary, or has a setting that this version does not support.
    """
    with reading(path, "summary", DatasetError, missing=_FIRST, damaged=_AGAIN):
        document = read_object(path)
        return as_type(Summary, document | {"results": [Result.from_row(row) for row in document["rows"]]})


def means_over_splits(results: Sequence[Result]) -> list[dict[str, Any]]:
    """Mean and standard deviation over the splits, for each encoder, view, protocol and seed.

    ``sd`` is that of a sample (divided by one less than the number of splits), and null for one split.
    ``coverage`` is the smallest one.
    """
    return [
        {
            **{key: getattr(task, key) for key in ("dataset", "pretraining", "view", "protocol", "seed")},
            "splits": [result.task.split for result in members],
            "top1": mean(result.top1 for result in members),
            "sd": deviation([result.top1 for result in members]),
            "coverage": min(result.coverage for result in members),
            "n": sum(result.n for result in members),
        }
        for task, members in grouped(results, lambda result: replace(result.task, split="")).items()
    ]


def seen_sentence(seen: Mapping[str, Sequence[int]]) -> str:
    """A note on encoders that were pretrained on test videos; empty if they were not.

    Args:
        seen: how many test videos the encoders were pretrained on, and of how many, by split.
    """
    if not seen:
        return ""
    splits = {split: seen[split] for split in in_order(seen)}
    whole = [split for split, (count, total) in splits.items() if count == total]
    parts = [f"all of split{'s' * (len(whole) > 1)} {listed_splits(whole)}"] if whole else []
    parts += [
        f"{count:,} of {total:,} of split {split}"
        for split, (count, total) in splits.items()
        if count < total
    ]
    return f"Pretraining has seen test videos, without their labels: {', '.join(parts)}."


def notes_on(results: Sequence[Result], encoders: Path | None = None) -> list[str]:
    """Sentences to read with the figures: trainings that taught little, and ensembles without some views.

    Args:
        results: The rows.
        encoders: Folder with one folder per pretraining; those of other splits lie in ``split<N>`` beside it.
    """
    notes: list[str] = []
    for name in dict.fromkeys(result.task.pretraining for result in results):
        for folder in [encoders, *encoders.parent.glob("split*/pretrain")] if encoders else []:
            if (log := folder / name / "log.jsonl").is_file():
                *_, last = list(read_lines(log)) or [{}]
                notes += [f"{name}: {finding}" for finding in last.get("findings", [])]
    ensembles = [result for result in results if result.weights]
    fused = grouped(ensembles, lambda result: (result.task.protocol, result.task.pretraining))
    views = {result.task.view for result in results} - {VIEW}
    for (protocol, pretraining), members in fused.items():
        count = Counter(view for result in members for view in result.weights)
        if views - {view for view, times in count.items() if times == len(members)}:
            parts = [
                v if n == len(members) else f"{v} ({n} of {len(members)} splits)" for v, n in count.items()
            ]
            notes.append(f"{pretraining}, {protocol}: the ensemble is of {', '.join(parts)}")
    return list(dict.fromkeys(notes))


def read_lines(path: Path) -> Iterator[dict[str, Any]]:
    """The objects of a JSON lines file; a line that a killed run left unfinished is passed over."""
    for line in path.read_text(encoding="utf-8", errors="replace").splitlines():
        try:
            value = json.loads(line)
        except (ValueError, RecursionError):
            continue
        if isinstance(value, dict):
            yield value


def format_summary(summary: Summary) -> str:
    """All that a summary says, as text."""
    parts = format_tables(summary.results), seen_sentence(summary.seen), "\n".join(summary.notes)
    return "\n\n".join(filter(None, [*parts, format_cells(summary.published)]))


def format_tables(results: Sequence[Result]) -> str:
    """One aligned table per data set and protocol: a row per pretraining, a column per view, per cent.

    A cell of one result has half the width of its 95 % interval behind it; a cell of several is their mean,
    with their standard deviation. ``cover`` is the coverage of the row, from the smallest to the largest.
    """
    groups = grouped(sorted(results, key=_position), lambda r: (r.task.dataset, r.task.protocol))
    return "\n\n".join(_format_group(*key, members) for key, members in groups.items())


def _format_group(dataset: str, protocol: str, results: list[Result]) -> str:
    cells = grouped(results, lambda result: (result.task.pretraining, result.task.view))
    head, *rows = by_view({place: _cell(members) for place, members in cells.items()}, _cell_text("-"))
    for row in rows:
        row.append(f"{span([round(100 * r.coverage) for r in results if r.task.pretraining == row[0]])} %")
    chance = _cell_text(f"{100 * mean(result.chance for result in results):.1f}")
    table = [[*head, "cover"], *rows, ["chance", *[chance] * (len(head) - 1), ""]]
    splits = in_order({result.task.split for result in results})
    named = f"split {splits[0]}" if len(splits) == 1 else f"mean ± sd of splits {listed_splits(splits)}"
    counts = [max(result.n for result in results if result.task.split == split) for split in splits]
    return f"{dataset}: {heading(protocol)}, % ({named}, {span(counts)} test videos)\n" + aligned(table)


def _cell(results: list[Result]) -> str:
    accuracies = [result.top1 for result in results]
    low, high = results[0].ci95
    spread = stdev(accuracies) if len(results) > 1 else (high - low) / 2
    return _cell_text(f"{100 * mean(accuracies):.1f}", f"±{100 * spread:.1f}")


def _cell_text(number: str, interval: str = "") -> str:
    return f"{number:>5} {interval:<5}"


def format_cells(cells: Sequence[PaperCell]) -> str:
    """Published figures and ours as a table in per cent, with their sources below; empty without any."""
    if not cells:
        return ""
    table = [["test", "model", "sees", "network", "views", "pretrained on", "published", "ours", "cover"]]
    for cell in cells:
        figure = cell.published
        name = figure.model + (f" ({figure.note})" if figure.note else "")
        setting = [figure.judged, figure.network, str(figure.views), figure.pretrained_on or "-"]
        cover = "" if cell.coverage is None else f"{100 * cell.coverage:.0f} %"
        figures = [f"{100 * figure.accuracy:.1f}", _ours_text(cell), cover]
        table.append([source(figure.dataset).title, name, *setting, *figures])
    sources = "; ".join(SOURCES[key] for key in dict.fromkeys(cell.published.source for cell in cells))
    return f"Fine-tuning and published figures, top-1, %\n{aligned(table)}\npublished: {sources}"


def _ours_text(cell: PaperCell) -> str:
    if cell.ours is None:
        return "-" if cell.published.model in OURS else "another method"
    spread = "" if cell.sd is None else f" ± {100 * cell.sd:.1f}"
    return f"{100 * cell.ours:.1f}{spread} (split {', '.join(cell.splits)})"


def by_view(texts: Mapping[tuple[str, str], str], absent: str) -> list[list[str]]:
    """Headings and a row per pretraining, with a column per view; ``texts`` are by pretraining and view."""
    views = sorted({view for _, view in texts}, key=lambda view: rank("view", view))
    names = dict.fromkeys(pretraining for pretraining, _ in texts)
    rows = [[name, *(texts.get((name, view), absent) for view in views)] for name in names]
    return [["pretraining", *views], *rows]


def grouped(items: Iterable[T], key: Callable[[T], KeyT]) -> dict[KeyT, list[T]]:
    """The items by their key, both in the order in which they come."""
    groups: dict[KeyT, list[T]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return groups


def span(counts: Sequence[int]) -> str:
    """From the smallest to the largest, "70-79"; one number if all are the same."""
    return "-".join(map(str, sorted({min(counts), max(counts)})))


def heading(protocol: str) -> str:
    """What a table of a protocol shows; a row with a name of its own has that."""
    return PROTOCOLS[protocol].heading if protocol in PROTOCOLS else protocol


def listed_splits(splits: Sequence[str]) -> str:
    """Names of splits in a few words: "1, 2, 3", or "1 to 10" where there are many."""
    many = len(splits) > 5 and list(splits) == [str(n) for n in range(1, len(splits) + 1)]
    return f"1 to {len(splits)}" if many else ", ".join(splits)


def aligned(table: list[list[str]]) -> str:
    """The table in columns, with a rule below the headings."""
    head, *lines = in_columns(table).split("\n")
    return "\n".join([head, "-" * max(map(len, [head, *lines])), *lines])


def rank(kind: str, name: str) -> tuple[int, str]:
    """Position of a known name in its natural order; unknown names follow in alphabetical order."""
    order = _ORDERS[kind]
    return (order.index(name) if name in order else len(order), name)


def _position(result: Result) -> tuple[object, ...]:
    """Sort key of a row: protocol, pretraining, view, split, seed."""
    task = result.task
    ranks = (rank(kind, getattr(task, kind)) for kind in ("protocol", "pretraining", "view"))
    return (task.dataset, *ranks, len(task.split), task.split, task.seed)
