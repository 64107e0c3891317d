"""Formats a summary for the terminal."""

from collections.abc import Iterator, Sequence

from cocon.datasets.registry import source
from cocon.evaluation import authors_code
from cocon.evaluation.accuracy_table import aligned, format_tables, in_blocks, terminal_width, wrapped
from cocon.evaluation.class_tables import class_note, class_table
from cocon.evaluation.comparison import Comparison
from cocon.evaluation.headline import Headline
from cocon.evaluation.paper import CONVENTION, OURS, SOURCES, PaperCell
from cocon.evaluation.summary import Summary
from cocon.text.words import counted

#: The terminal shows this many classes.
_MOST_CLASSES = 10
#: The columns of published figures that are often the same in all rows.
_OF_THE_SETTING = ("test", "network", "views", "pretrained on", "splits", "coverage")


def format_summary(summary: Summary, *, brief: bool = False) -> str:
    """Format a summary for the terminal. The result and its warnings come last, where people look.

    A ``brief`` one leaves out the tables and the figures of single views.
    """
    width = terminal_width()
    paragraphs = []
    if summary.multi_label:
        headings, *rows = summary.multi_label.metrics.table()
        shown = rows[:_MOST_CLASSES] if brief else rows
        paragraphs += [wrapped(summary.multi_label.lines(), width), aligned([headings, *shown])]
        lines = [summary.seen_note]
        if len(shown) < len(rows):
            lines.append(f"These are the worst of {len(rows):,} labels; the report has all.")
    elif not summary.results:
        lines = [summary.no_accuracy]
    elif brief:
        lines = _result_lines(summary, brief)
        lines += [summary.trunk_note, summary.seen_note]
    else:
        paragraphs.append(format_tables(summary.reported, width))
        paragraphs.append(format_cells(summary.published))
        paragraphs.append(wrapped([*summary.training_data, *summary.facts_on(summary.headline())], width))
        lines = _result_lines(summary, brief)
    if summary.comparisons:
        paragraphs.append(wrapped(lines, width))
        paragraphs += [_format_comparison(comparison, width) for comparison in summary.comparisons]
        lines = []
    if summary.own and summary.by_class:
        table = aligned(class_table(summary.by_class, _MOST_CLASSES))
        note = wrapped([class_note(summary.by_class, _MOST_CLASSES)], width)
        paragraphs += [wrapped(lines, width), f"{table}\n{note}".rstrip()]
        lines = []
    lines += [f"Warning: {warning}" for warning in summary.warnings]
    if summary.label_issues and not summary.public:
        lines.append(_about_label_issues(summary))
    return "\n\n".join(filter(None, [*paragraphs, wrapped(lines, width)]))


def _format_comparison(comparison: Comparison, width: int) -> str:
    title = wrapped([f"{comparison.title}:"], width)
    remarks = wrapped([comparison.on_untrained, comparison.on_classes], width)
    parts = [title, in_blocks(comparison.table(), width), remarks]
    return "\n".join(filter(None, parts))


def _about_label_issues(summary: Summary) -> str:
    """Return how many labels the audit doubts, and what that is worth."""
    labels = counted(summary.label_issues, "label")
    if summary.setting and summary.setting.kind == "demo":
        return f"The demo's labels are right, so where the report doubts {labels}, the model is wrong."
    return (
        f"The model clearly disagrees with {labels}, which the report shows. That also happens if all "
        "labels are right, since its own mistakes look the same."
    )


def _result_lines(summary: Summary, brief: bool) -> list[str]:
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
    if brief:
        lines.append(f"Baseline of top-1: {headline.table.baseline} {100 * result.chance:.1f} %")
    else:
        lines += _comparisons(headline)
    lines.append(summary.gain_of(headline))
    lines.append(headline.beside_all_views)
    if brief and result.coverage < 1:
        lines.append(f"{100 * result.coverage:.1f} % of the listed test videos could be evaluated.")
    return lines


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
    gains = [
        f"{view} {100 * untrained:.1f} → {100 * pretrained:.1f}"
        for view, (untrained, pretrained) in headline.gains.items()
    ]
    if gains:
        yield f"Untrained → pretrained: {', '.join(gains)}"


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
    whole = aligned(table)
    if max(map(len, whole.split("\n"))) <= width:
        return whole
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
