"""Reads the tables that commands write, as another program would."""

import csv
from pathlib import Path


def read_csv(path: Path) -> list[dict[str, str]]:
    with Path(path).open(newline="", encoding="utf-8-sig", errors="surrogateescape") as handle:
        return list(csv.DictReader(handle))
