"""All tables of an ablation for the terminal; their rows are pretrainings, and their columns are views."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from statistics import mean

from cocon.evaluation.ablation import (
    AGREEMENT,
    COSINE,
    FIRST_VARIANT,
    NEAR,
    AblationCell,
    AblationResult,
    references_in,
)
from cocon.evaluation.accuracy_table import heading, listed_splits, ordered, span, what_is_tested
from cocon.evaluation.gate import Gate
from cocon.evaluation.paired import PairedDifference
from cocon.evaluation.paper import CONVENTION
from cocon.evaluation.summary import seen_sentence
from cocon.evaluation.text_table import as_text, behind
from cocon.grouping import grouped
from cocon.text.result_table import ABSENT, Entry, Row, Table
from cocon.training.class_similarity import NEAREST


def format_ablation(ablation: AblationResult) -> str:
    """Format each protocol's accuracies and paired differences, and then the similarity within classes."""
    measures = grouped(ablation.cells, lambda cell: cell.measure)
    agreement = {cell.row_name: cell for cell in measures.get(AGREEMENT, [])}
    tables = []
    for cells in measures.values():
        if cells[0].is_accuracy and cells[0].nearest == 1:
            tables += [_accuracies(ablation, cells, agreement), *_differences(ablation, cells)]
    tables += [_likeness(measures[measure]) for measure in (NEAR, COSINE) if measure in measures]
    return "\n\n".join([*map(as_text, tables), "\n".join(notes_of(ablation))]).rstrip()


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


def _by_view(title: str, entries: Mapping[AblationCell, Entry]) -> Table:
    """Lay out the entries of some cells, with a column per view. A row may lack views."""
    views = ordered("view", (cell.view for cell in entries))
    rows = []
    for name, cells in grouped(entries, lambda cell: cell.row_name).items():
        by_view = {cell.view: entries[cell] for cell in cells}
        rows.append(Row([name], [by_view.get(view, ABSENT) for view in views]))
    return Table(title, ["pretraining"], views, rows)


def _baseline(table: Table, name: str, share: float | None, *further: Entry) -> Row:
    """Return a row with the same percentage in all columns of a table, and ``further`` entries."""
    return Row([name], [*[Entry(f"{100 * (share or 0):.1f}")] * len(table.columns), *further])


def _accuracies(
    ablation: AblationResult, cells: Sequence[AblationCell], agreement: Mapping[str, AblationCell]
) -> Table:
    """Return the accuracies of a protocol with their baselines.

    Further columns count the test videos, and the classes on whose nearest classes all views agree.
    """
    first = cells[0]
    title = f"{heading(first.measure)}, % ({means_of(first)})"
    table = _by_view(title, {cell: _entry(cell) for cell in cells})
    rows = []
    for row in table.rows:
        (name,) = row.labels
        further = [Entry(span([cell.n for cell in cells if cell.row_name == name]))]
        if agreement:
            further.append(_entry(agreement[name], scale=1) if name in agreement else ABSENT)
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
        entries = {cell: difference_entry(paired) for cell, paired in differences.items()}
        table = _by_view(f"{title}, points [95 % interval]", entries)
        count = span([paired.groups for paired in differences.values()])
        are_alone = all(paired.groups == paired.n for paired in differences.values())
        units = "videos" if are_alone else "group" if count == "1" else "groups"
        yield replace(
            table, legend=f"intervals from {count} {units}; *: the interval excludes 0, and p < 0.05"
        )


def difference_entry(paired: PairedDifference) -> Entry:
    """Return a paired difference in points, with its interval and its star."""
    interval = f"{100 * paired.low:+.1f}", f"{100 * paired.high:+.1f}"
    return Entry(f"{100 * paired.difference:+.1f}", interval=interval, is_clear=paired.clear)


def _likeness(cells: Sequence[AblationCell]) -> Table:
    """Return the table of nearest videos, or that of cosines."""
    first = cells[0]
    if first.measure == COSINE:
        title = (
            f"Mean cosine of test videos of one class (in brackets: of different classes; {means_of(first)})"
        )
        return _by_view(title, {cell: _cosine(cell) for cell in cells})
    title = f"Test videos of the same class among the {NEAREST} nearest, % ({means_of(first)})"
    table = _by_view(title, {cell: _entry(cell) for cell in cells})
    return replace(table, baselines=[_baseline(table, "chance", first.chance)])


def _entry(cell: AblationCell, scale: float = 100, digits: int = 1) -> Entry:
    deviation = "" if cell.deviation is None else f"{scale * cell.deviation:.{digits}f}"
    return Entry(f"{scale * cell.mean:.{digits}f}", deviation)


def _cosine(cell: AblationCell) -> Entry:
    entry = _entry(cell, scale=1, digits=2)
    return Entry(f"{entry.value}{behind(entry)} ({cell.chance:.2f})")
