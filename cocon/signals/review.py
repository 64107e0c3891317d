"""Puts into words what was read from the files of a tracker or a sensor."""

import math
from collections.abc import Iterator

from cocon.grouping import grouped
from cocon.signals.clock import SignalFile
from cocon.signals.layout import Layout
from cocon.signals.options import read_as_option
from cocon.text.words import counted, listed

#: So many names of columns are listed in one line.
MOST_COLUMNS = 60


def describe_columns(layout: Layout) -> str:
    """Count the points or channels, as in "8 2D points of 2 individuals"."""
    content = counted(
        len(layout.columns), "channel" if layout.dimensions == 1 else f"{layout.dimensions}D point"
    )
    if len(animals := layout.individuals.keys() - {"single"}) > 1:
        content += f" of {len(animals)} individuals"
    return content


def describe_layout(layout: Layout) -> Iterator[str]:
    """Yield lines that name the channels, or the points of each kind of individual."""
    if layout.dimensions == 1:
        names = sorted(layout.names, key=lambda name: name.zfill(6) if name.isdecimal() else name)
        yield f"channels: {listed(names, MOST_COLUMNS, quoted=False)}"
        return
    individuals_by_parts = grouped(layout.individuals, lambda individual: layout.individuals[individual])
    for parts, individuals in individuals_by_parts.items():
        title = {"": "points", "single": "other points"}.get("".join(individuals))
        title = title or f"points of {listed(individuals, MOST_COLUMNS)}"
        yield f"{title}: {listed(sorted(parts), MOST_COLUMNS, quoted=False)}"


def doubts_about_columns(file: SignalFile) -> Iterator[str]:
    """Yield a sentence on each column of a file that may be misread."""
    details = file.outline.details
    column = details.time_column
    if column and column.alternative:
        yield (
            f"'{column.name}' does not say its unit, and is read as {column.unit}; if that is wrong, give "
            f"the unit of its last digits, as in {read_as_option(column.name, column.alternative)}"
        )
    if column and file.rate and not math.isclose(file.rate, file.usual_rate, rel_tol=0.05):
        rounded = float(f"{file.usual_rate:.2g}")  # Files of nearly one rate share their warning.
        yield f"the times in '{column.name}' give {rounded:g} Hz, so the rate {file.rate:g} is not used"
    for name, changes in details.labels.items():
        is_channel = name in file.outline.layout.names and name not in details.left_out
        if is_channel and len(changes) > 1 and name not in dict(file.options.roles):
            yield (
                f"the channel '{name}' has only a few whole numbers; if these are labels, add "
                f"{read_as_option(name, 'ignore')}, and otherwise {read_as_option(name, 'channel')}"
            )
