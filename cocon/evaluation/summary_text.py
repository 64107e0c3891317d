"""Formats a summary for the terminal."""

from collections.abc import Iterator, Sequence

from cocon.datasets.registry import source
from cocon.evaluation import authors_code
from cocon.evaluation.accuracy_table import in_blocks, terminal_width, wrapped
from cocon.evaluation.class_tables import class_table
from cocon.evaluation.comparison import Comparison
from cocon.evaluation.headline import Headline
from cocon.evaluation.paper import CONVENTION, OURS, SOURCES, PaperCell
from cocon.evaluation.summary import Summary
from cocon.evaluation.text_table import format_tables
from cocon.text.terminal import aligned

#: The columns of published figures that are often the same in all rows.
_OF_THE_SETTING = ("test", "network", "views", "pretrained on", "splits", "coverage")


def format_summary(summary: Summary) -> str:
    """Format all tables of a summary. The result and its warnings come last, where people look."""
    width = terminal_width()
    if summary.multi_label:
        lines = [*summary.multi_label.lines(), summary.seen_note]
        paragraphs = [in_blocks(summary.multi_label.metrics.table(), width), wrapped(lines, width)]
    elif not summary.results:
        paragraphs = [wrapped([summary.no_accuracy], width)]
    else:
        paragraphs = [
            format_tables(summary.reported, width),
            format_cells(summary.published),
            wrapped([*summary.training_data, *summary.facts_on(summary.headline())], width),
            wrapped(_result_lines(summary), width),
        ]
    paragraphs += [_format_comparison(comparison, width) for comparison in summary.comparisons]
    if summary.own and summary.by_class:
        paragraphs.append(in_blocks(class_table(summary.by_class), width))
    paragraphs.append(wrapped((f"Warning: {warning}" for warning in summary.warnings), width))
    return "\n\n".join(filter(None, paragraphs))


def _format_comparison(comparison: Comparison, width: int) -> str:
    title = wrapped([f"{comparison.title}:"], width)
    remarks = wrapped([comparison.on_untrained, comparison.on_classes], width)
    parts = [title, in_blocks(comparison.table(), width), remarks]
    return "\n".join(filter(None, parts))


def _result_lines(summary: Summary) -> list[str]:
    """Return the result, what to compare it with, and what pretraining has gained."""
    headline = summary.headline()
    result = headline.accuracy
    interval = f"95 % interval {100 * result.low:.1f} to {100 * result.high:.1f}"
    if result.basis:
        interval += f", from {result.basis}"
    lines = [f"{headline.title}: {100 * result.value:.1f} % ({interval})"]
    if headline.class_mean:
        lines.insert(0, headline.class_mean.in_words)
    elif result.mean_class is not None and not summary.own:
        lines.append(f"Mean accuracy per class: {100 * result.mean_class:.1f} %")
    return [*lines, *_comparisons(headline), summary.gain_of(headline), headline.beside_all_views]


def _comparisons(headline: Headline) -> Iterator[str]:
    """Yield a line for each kind of figure that stands beside a result."""
    comparisons = {
        "Beside the paper": headline.paper,
        "By origin": headline.parts,
        "Baselines": headline.baselines,
    }
    for name, figures in comparisons.items():
        if figures:
            yield f"{name}: " + ", ".join(f"{what} {100 * x:.1f}" for what, x in figures.items())


def format_cells(cells: Sequence[PaperCell]) -> str:
    """Format published figures beside ours, in per cent and with their sources, or "" without any."""
    if not cells:
        return ""
    head = ["test", "model", "sees", "network", "views", "pretrained on", "published", "ours"]
    table = [[*head, "splits", "coverage"]]
    for cell in cells:
        figure = cell.published
        name = figure.model + (f" ({figure.note})" if figure.note else "")
        setting = [figure.judged, figure.network, str(figure.views), figure.pretrained_on or "-"]
        cover = "" if cell.coverage is None else f"{100 * cell.coverage:.0f} %"
        figures = [f"{100 * figure.accuracy:.1f}", _ours_text(cell), ", ".join(cell.splits), cover]
        table.append([source(figure.dataset).title, name, *setting, *figures])
    has_convention = any(cell.convention is not None for cell in cells)
    if has_convention:
        means = ["" if cell.convention is None else f"{100 * cell.convention:.1f}" for cell in cells]
        table = [[*row, text] for row, text in zip(table, [CONVENTION, *means], strict=True)]
    sources = "; ".join(SOURCES[key] for key in dict.fromkeys(cell.published.source for cell in cells))
    width = terminal_width()
    title = "Fine-tuning and published figures, top-1, %"
    lines = [title, _fitted(table, width), wrapped([f"published: {sources}"], width)]
    if has_convention:
        about = f"{CONVENTION}: the mean of all splits, though the encoders have seen test videos of some"
        lines.append(wrapped([about], width))
    if differences := dict.fromkeys(line for cell in cells for line in cell.differences):
        lines += ["differences from the paper:", *(f"  {line}" for line in differences)]
    lines += authors_code.in_brief()
    return "\n".join(lines)


def _fitted(table: list[list[str]], width: int) -> str:
    """Format published figures. If they are too wide, what all rows share stands once, above them."""
    if max(map(len, aligned(table).split("\n"))) <= width:
        return in_blocks(table, width)
    shared = []
    columns = []
    for title, *texts in zip(*table, strict=True):
        values = set(texts) - {"", "-"}
        if title in _OF_THE_SETTING and len(values) <= 1:
            shared += [f"{title}: {value}" for value in values]
        else:
            columns.append([title, *texts])
    rows = [list(row) for row in zip(*columns, strict=True)]
    return f"{wrapped(['; '.join(shared)], width)}\n{in_blocks(rows, width)}".lstrip()


def _ours_text(cell: PaperCell) -> str:
    if cell.ours is None:
        return "-" if cell.published.model in OURS else "another method"
    spread = "" if cell.sd is None else f" ± {100 * cell.sd:.1f}"
    return f"{100 * cell.ours:.1f}{spread}"
