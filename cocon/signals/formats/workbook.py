"""Reads tracks or channels from an Excel workbook, which may have a sheet per animal."""

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np

from cocon.signals.formats.table import table_signal
from cocon.signals.formats.text import parse_columns
from cocon.signals.options import ReadOptions
from cocon.signals.signal import Signal
from cocon.text.words import listed
from cocon.text.workbooks import read_sheets

#: EthoVision calls its sheets "Track-Arena 1-Subject 2".
_ANIMAL = re.compile(
    r"(track.*\W)?(subject|animal|individual|mouse|rat|fly|fish|resident|intruder|male|female)[\W_]*(\d*|[a-z])",
    re.IGNORECASE,
)

_Rows = list[tuple[int, list[str]]]


def read_workbook(path: Path, options: ReadOptions) -> Signal:
    """Return the tracks of the sheets that are named after animals, or else the signal of the longest sheet.

    Raises:
        DatasetError: the file is no workbook, or the sheet has no table of samples.
    """
    sheets = {name: rows for name, rows in read_sheets(path).items() if rows}
    roles = dict(options.roles)
    names = [name for name in sheets if roles.get(name) != "ignore"]
    longest = max(names, key=lambda name: len(sheets[name]), default="")
    animals = [name for name in names if roles.get(name) == "individual"]
    if not animals and _ANIMAL.fullmatch(longest):
        animals = [name for name in names if _ANIMAL.fullmatch(name)]

    signals = {
        name: table_signal(parse_columns(path, _as_lines(sheets.get(name, [])), options))
        for name in animals or [longest]
    }
    if len(signals) > 1 and _are_simultaneous(list(signals.values())):
        signal = _side_by_side(signals)
    else:
        longest = longest if longest in signals else animals[0]
        signal = signals[longest]
        signals = {longest: signal}
    signal.details.columns += sheets
    if left_out := [name for name in names if name not in signals]:
        signal.details.doubts.append(f"of its sheets, {listed(signals)} is read, and not {listed(left_out)}")
    return signal


def _as_lines(rows: _Rows) -> Iterator[str]:
    """Yield every row of a sheet, also the empty ones, with tabs between its cells."""
    cells_by_line = dict(rows)
    width = max(map(len, cells_by_line.values()), default=0)
    for line in range(1, max(cells_by_line, default=0) + 1):
        cells = [" ".join(cell.split()) for cell in cells_by_line.get(line, [])]
        yield "\t".join(cells + [""] * (width - len(cells)))


def _are_simultaneous(signals: list[Signal]) -> bool:
    """Return whether all signals are tracks of the same body parts at the same times."""
    first = signals[0]
    return first.is_keypoints and all(
        signal.names == first.names
        and signal.values_NPD.shape == first.values_NPD.shape
        and np.array_equal(np.asarray(signal.times_N), np.asarray(first.times_N))
        for signal in signals
    )


def _side_by_side(signals: dict[str, Signal]) -> Signal:
    first = next(iter(signals.values()))
    confidences = [signal.confidence_NP for signal in signals.values() if signal.confidence_NP is not None]
    return replace(
        first,
        values_NPD=np.hstack([signal.values_NPD for signal in signals.values()]),
        names=first.names * len(signals),
        individuals=tuple(f"{sheet} {name}".strip() for sheet in signals for name in first.individuals),
        confidence_NP=np.hstack(confidences) if len(confidences) == len(signals) else None,
    )
