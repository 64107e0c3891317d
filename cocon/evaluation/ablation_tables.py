"""The tables of an ablation, whose rows are pretrainings and whose columns are views.

The terminal shows all of them. The files for a paper have the accuracies and their paired differences.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from statistics import mean
from typing import Any

from cocon.config.schema import Clip
from cocon.config.sweeps import short_key
from cocon.evaluation.ablation import (
    AGREEMENT,
    COSINE,
    FIRST_VARIANT,
    NEAR,
    AblationCell,
    AblationResult,
    references_in,
)
from cocon.evaluation.accuracy_table import (
    grouped,
    heading,
    in_blocks,
    listed_splits,
    ordered,
    span,
    terminal_width,
    what_is_tested,
    wrapped,
)
from cocon.evaluation.gate import Gate
from cocon.evaluation.paired import PairedDifference
from cocon.evaluation.paper import CONVENTION
from cocon.evaluation.summary import seen_sentence
from cocon.text.result_table import ABSENT, Entry, Row, Table
from cocon.training.class_similarity import NEAREST


def format_ablation(ablation: AblationResult) -> str:
    """Format each protocol's accuracies and paired differences, and then the similarity within classes."""
    measures = grouped(ablation.cells, lambda cell: cell.measure)
    tables = accuracy_tables(ablation)
    tables += [_likeness(ablation, measures[measure]) for measure in (NEAR, COSINE) if measure in measures]
    parts = [*map(_in_terminal, tables), *_notes_on_videos(ablation)]
    if ablation.warnings:
        parts.append("\n".join(f"Warning: {warning}" for warning in ablation.warnings))
    return "\n\n".join(parts)


def accuracy_tables(ablation: AblationResult) -> list[Table]:
    """Return the table of each protocol's accuracies, followed by its differences to each reference."""
    measures = grouped(ablation.cells, lambda cell: cell.measure)
    agreement = {cell.row_name: cell for cell in measures.get(AGREEMENT, [])}
    tables = []
    for measure, cells in measures.items():
        if measure not in (AGREEMENT, NEAR, COSINE):
            tables += [_accuracies(ablation, cells, agreement), *_differences(ablation, cells)]
    name = "".join(f"{name}:" for name in ablation.settings.get("ablations", {}))
    return [replace(table, key=name + table.key) for table in tables]


def setting_of(ablation: AblationResult) -> str:
    """Return what a caption must say for the figures to be understood, as far as it is recorded."""
    sentences = []
    datasets = ablation.settings.get("datasets", {})
    for section in ablation.settings.get("ablations", {}).values():
        name = section["dataset"]
        dataset = datasets.get(name, {})
        tested = f"Tested on {_with_classes(name, dataset)}"
        if source := dataset.get("pretrain_on"):
            tested += f", pretrained on {_with_classes(source, datasets.get(source, {}))}"
        sentences.append(f"{tested}.")
        imported = [row for row in section.get("pretrainings", []) if row in dataset.get("checkpoints", {})]
        sentences += [f"The row {row} was trained elsewhere, maybe on the test videos." for row in imported]
        recipe = ablation.settings.get("recipes", {}).get(dataset.get("recipe"), {})
        followed = Clip(framing=recipe.get("clip", {}).get("framing", "centre")).follows
        if followed and "clip.framing" not in section.get("sweep", {}):
            sentences.append(f"The crops of all views follow the view {followed}.")
    if not ablation.seen.keys().isdisjoint(ablation.cells[0].splits):
        sentences.append(seen_sentence(ablation.seen))
    return " ".join(sentences)


def _with_classes(name: str, dataset: Mapping[str, Any]) -> str:
    """Return the name of a data set, with the number of its classes if only some are used."""
    classes = dataset.get("classes")
    return f"{name} ({len(classes)} of its classes)" if classes else name


def notes_of(ablation: AblationResult) -> list[str]:
    """Return what the terminal says below the tables."""
    return [*_notes_on_videos(ablation), *(f"Warning: {warning}" for warning in ablation.warnings)]


def _notes_on_videos(ablation: AblationResult) -> Iterator[str]:
    """Yield the notes on test videos that the training has seen."""
    if ablation.left_out:
        yield Gate(ablation.left_out).note
    if not ablation.seen:
        return
    if ablation.seen.keys().isdisjoint(ablation.cells[0].splits):
        handling = (
            f"The tables leave these splits out. The CSV file also has the means of all, by {CONVENTION}."
        )
    else:
        handling = f"No other split is tested, so all figures follow {CONVENTION}."
    yield f"{seen_sentence(ablation.seen)} {handling}"


def means_of(cell: AblationCell) -> str:
    """Describe what the means and deviations are taken over."""
    seeds = len(cell.seeds)
    splits = len(cell.splits)
    if seeds == 1:
        return f"mean ± standard deviation of {splits} splits" if splits > 1 else "one seed"
    text = f"mean ± standard deviation of {seeds} seeds"
    return f"{text}; means over splits {listed_splits(cell.splits)}" if splits > 1 else text


def _by_view(ablation: AblationResult, key: str, title: str, entries: Mapping[AblationCell, Entry]) -> Table:
    """Lay out the entries of some cells, with a column per view. A row may lack views."""
    views = ordered("view", (cell.view for cell in entries))
    rows = []
    for name, cells in grouped(entries, lambda cell: cell.row_name).items():
        by_view = {cell.view: entries[cell] for cell in cells}
        labels = [cells[0].pretraining, *_swept(ablation, cells[0]).values()]
        rows.append(Row(name, labels, [by_view.get(view, ABSENT) for view in views]))
    keys = map(short_key, _swept(ablation, next(iter(entries))))
    return Table(key, title, ["pretraining", *keys], views, rows)


def _swept(ablation: AblationResult, cell: AblationCell) -> Mapping[str, str]:
    """Return the swept values of a cell by key; without these, the label of its variant."""
    return ablation.variants.get(cell.variant) or ({"variant": cell.variant} if cell.variant else {})


def _baseline(table: Table, name: str, share: float, *further: Entry) -> Row:
    """Return a row with the same percentage in all columns of a table, and ``further`` entries."""
    labels = [name, *[""] * (len(table.label_columns) - 1)]
    return Row(name, labels, [*[Entry(f"{100 * share:.1f}")] * len(table.columns), *further])


def _accuracies(
    ablation: AblationResult, cells: Sequence[AblationCell], agreement: Mapping[str, AblationCell]
) -> Table:
    """Return the accuracies of a protocol with their baselines.

    Further columns count the test videos, and the classes on whose nearest classes all views agree.
    """
    first = cells[0]
    title = f"{heading(first.measure)}, % ({means_of(first)})"
    table = _by_view(ablation, first.measure, title, {cell: _entry(cell) for cell in cells})
    rows = []
    for row in table.rows:
        further = [Entry(span([cell.n for cell in cells if cell.row_name == row.name]))]
        if agreement:
            further.append(_entry(agreement[row.name], scale=1) if row.name in agreement else ABSENT)
        rows.append(replace(row, entries=[*row.entries, *further]))
    expected = [Entry(f"{cell.chance:.1f}") for cell in agreement.values()][:1]
    baselines = [_baseline(table, "chance", first.chance, Entry(), *expected)]
    sizes = ablation.frame_sizes
    if any(size.sizes > 1 for size in sizes):
        further = [Entry(str(sum(size.n for size in sizes))), *[Entry()] * len(expected)]
        baselines.insert(0, _baseline(table, "frame size", mean(size.top1 for size in sizes), *further))
    columns = [*table.columns, "n", *(["classes agreeing"] if agreement else [])]
    return replace(table, columns=columns, rows=rows, baselines=baselines)


def _differences(ablation: AblationResult, cells: Sequence[AblationCell]) -> Iterator[Table]:
    """Yield a table of the paired differences to each reference, unless earlier tables have all its pairs."""
    measure = cells[0].measure
    references = references_in(cells)
    for position, reference in enumerate(references):
        differences = {
            cell: paired for cell in cells for paired in cell.comparisons if paired.reference == reference
        }
        earlier = references[:position]
        is_pretraining = any(cell.pretraining == reference for cell in cells)
        if is_pretraining and all(cell.pretraining in earlier for cell in differences):
            continue
        name = next(iter(ablation.variants), cells[0].variant) if reference == FIRST_VARIANT else reference
        title = f"{heading(measure)}: difference to {name} on the same {what_is_tested(measure)}"
        entries = {cell: _difference(paired) for cell, paired in differences.items()}
        table = _by_view(ablation, f"{measure}:{reference}", f"{title}, points [95 % interval]", entries)
        count = span([paired.groups for paired in differences.values()])
        are_alone = all(paired.groups == paired.n for paired in differences.values())
        units = "videos" if are_alone else "group" if count == "1" else "groups"
        yield replace(
            table, legend=f"intervals from {count} {units}; *: the interval excludes 0, and p < 0.05"
        )


def _difference(paired: PairedDifference) -> Entry:
    interval = f"{100 * paired.low:+.1f}", f"{100 * paired.high:+.1f}"
    return Entry(f"{100 * paired.difference:+.1f}", interval=interval, is_clear=paired.clear)


def _likeness(ablation: AblationResult, cells: Sequence[AblationCell]) -> Table:
    """Return the table of nearest videos, or that of cosines."""
    first = cells[0]
    if first.measure == COSINE:
        title = (
            f"Mean cosine of test videos of one class (in brackets: of different classes; {means_of(first)})"
        )
        return _by_view(ablation, COSINE, title, {cell: _cosine(cell) for cell in cells})
    title = f"Test videos of the same class among the {NEAREST} nearest, % ({means_of(first)})"
    table = _by_view(ablation, NEAR, title, {cell: _entry(cell) for cell in cells})
    return replace(table, baselines=[_baseline(table, "chance", first.chance)])


def _entry(cell: AblationCell, scale: float = 100, digits: int = 1) -> Entry:
    deviation = "" if cell.deviation is None else f"{scale * cell.deviation:.{digits}f}"
    return Entry(f"{scale * cell.mean:.{digits}f}", deviation)


def _cosine(cell: AblationCell) -> Entry:
    entry = _entry(cell, scale=1, digits=2)
    return Entry(f"{entry.value}{_behind(entry)} ({cell.chance:.2f})")


def _in_terminal(table: Table) -> str:
    """Format a table below its title, within the width of the terminal."""
    rows = [*table.rows, *table.baselines]
    columns = [[row.name for row in rows]]
    for entries in zip(*(row.entries for row in rows), strict=True):
        longest = max(len(_behind(entry)) for entry in entries)  # so that the values stand below each other
        columns.append([entry.value + _behind(entry).ljust(longest) for entry in entries])
    lines = [[table.label_columns[0], *table.columns], *map(list, zip(*columns, strict=True))]
    width = terminal_width()
    return f"{wrapped([table.title, table.legend], width)}\n{in_blocks(lines, width)}"


def _behind(entry: Entry) -> str:
    """Return what follows a value in the terminal."""
    if entry.interval:
        return f" [{entry.interval[0]}, {entry.interval[1]}]{'*' * entry.is_clear}"
    return f" ±{entry.deviation}" if entry.deviation else ""
