"""Draws the chart docs/results.svg from the tables of docs/results.md.

python docs/figures/results_chart.py
"""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from markupsafe import Markup

from cocon.report.charts import element, svg

DOCS = Path(__file__).parents[1]


class Experiment(NamedTuple):
    """A column of the chart.

    Attributes:
        section: the heading in results.md whose first table has its figures.
        title: the data set and the protocol.
        note: a smaller line below the title.
        panels: the caption of each panel, by its column in that table.
    """

    section: str
    title: str
    note: str
    panels: dict[str, str]


JHMDB = {"rgb": "RGB, cropped to persons", "all four": "RGB, flow, mask and pose"}
UTD_MHAD = {"depth": "depth alone", "all three": "depth, sensor and skeleton"}
EXPERIMENTS = (
    Experiment("Ablation of the loss", "JHMDB, linear probe", "mean of three seeds", JHMDB),
    Experiment("Fine-tuning", "JHMDB, fine-tuned", "one seed", JHMDB),
    Experiment("Other modalities", "UTD-MHAD, linear probe", "one seed", UTD_MHAD),
)
#: The label and the colour of each pretraining.
BARS = {
    "random": ("untrained", "#b4bac2"),
    "cpc": ("CPC", "#8cc5e8"),
    "cocon": ("the paper's loss", "#e69f00"),
    "cmc": ("contrast alone", "#009e73"),
    "cmc_sync": ("our default", "#0072b2"),
}
INK = "#1c2430"
FAINT = "#66707c"

# Sizes in px
WIDTH = 900
HEIGHT = 432
LEFT = 140
TOP = 86
PANEL_WIDTH = 252
PANEL_HEIGHT = 164
ROW_HEIGHT = 24
PER_CENT = 1.85


def cells_of(line: str) -> list[str]:
    """Return the cells of a line of a Markdown table."""
    return [cell.strip() for cell in line.split("|")[1:-1]]


def read_accuracies(page: str, section: str, column: str) -> dict[str, float]:
    """Return a column of the first table of a section, by pretraining.

    Of several rows of one pretraining the first counts, which has as many steps as the other pretrainings.
    """
    text = page.split(f"\n## {section}\n")[1]
    table = next(paragraph for paragraph in text.split("\n\n") if paragraph.startswith("|"))
    header, _, *rows = map(cells_of, table.splitlines())
    accuracies: dict[str, float] = {}
    for row in rows:
        if name := re.fullmatch(r"`(\w+)`[^`]*", row[0]):  # a row of differences has two names
            mean = row[header.index(column)].split()[0]
            accuracies.setdefault(name[1], float(mean.strip("*")))
    return accuracies


def draw_panel(accuracies: dict[str, float], left: int, top: int) -> Iterator[Markup]:
    """Yield a bar from 0 to 100 % for each pretraining, and a line at the untrained encoders."""
    for row, (name, (label, colour)) in enumerate(BARS.items()):
        y = top + row * ROW_HEIGHT
        if left == LEFT:
            yield element("text", "", label, x=left - 10, y=y + 14, text_anchor="end")
        if name not in accuracies:
            yield element("text", "", "not measured", x=left, y=y + 14, fill=FAINT, font_style="italic")
            continue
        yield element("rect", "", x=left, y=y, width=100 * PER_CENT, height=18, fill="#f1f3f5")
        yield element("rect", "", x=left, y=y, width=accuracies[name] * PER_CENT, height=18, fill=colour)
        figure = f"{accuracies[name]:.1f}"
        if accuracies[name] < accuracies["random"]:
            figure += " ▾"
        yield element("text", "", figure, x=left + 100 * PER_CENT + 6, y=y + 14)
        untrained = left + accuracies["random"] * PER_CENT
        yield element("path", "", d=f"M{untrained:.1f} {y - 3}v{ROW_HEIGHT}", stroke=INK)


def draw_chart(page: str) -> str:
    """Return the chart as SVG, given the text of results.md."""
    parts = [element("rect", "", width=WIDTH, height=HEIGHT, fill="#fff")]
    for number, experiment in enumerate(EXPERIMENTS):
        left = LEFT + number * PANEL_WIDTH
        parts.append(element("text", "", experiment.title, x=left, y=26, font_weight="bold", font_size=15))
        parts.append(element("text", "", experiment.note, x=left, y=45, fill=FAINT))
        for row, (column, caption) in enumerate(experiment.panels.items()):
            top = TOP + row * PANEL_HEIGHT
            parts.append(element("text", "", caption, x=left, y=top - 10))
            parts += draw_panel(read_accuracies(page, experiment.section, column), left, top)
    legend = "Top-1 accuracy in per cent. The line marks the untrained encoders, and ▾ a result below them."
    parts.append(element("text", "", legend, x=LEFT, y=HEIGHT - 26, fill=FAINT))
    drawing = svg(
        "",
        f"0 0 {WIDTH} {HEIGHT}",
        "Accuracy by pretraining",
        [part + "\n" for part in parts],
        xmlns="http://www.w3.org/2000/svg",
        font_family="sans-serif",
        font_size="14",
        fill=INK,
    )
    return f"{drawing}\n"


if __name__ == "__main__":
    chart = draw_chart((DOCS / "results.md").read_text(encoding="utf-8"))
    (DOCS / "results.svg").write_text(chart, encoding="utf-8")
