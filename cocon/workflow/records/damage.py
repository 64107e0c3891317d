"""Tells a result that is cut short from one that a user has edited or replaced."""

import csv
import json
import zipfile
from pathlib import Path

from cocon.shards.format import shard_hash


def is_editable(file: Path) -> bool:
    """Return whether users may put their own in the place of a result: text, encoders, shards and videos."""
    return is_shard(file) or file.suffix not in (".h5", ".npz", ".onnx")


def is_cut_short(file: Path) -> bool:
    """Return whether a result ends too early, as far as its format shows that."""
    if is_shard(file):
        return not shard_hash(file)
    try:
        match file.suffix:
            case ".json":
                json.loads(file.read_bytes())
            case ".jsonl":
                for line in file.read_bytes().splitlines()[-1:]:
                    json.loads(line)
            case ".html":
                return b"</html>" not in file.read_bytes()
            case ".csv":
                return _ends_within_a_row(file.read_text(encoding="utf-8", errors="replace"))
            case ".npz":
                return not zipfile.is_zipfile(file)
            case ".safetensors":
                return _lacks_tensors(file)
    except (ValueError, csv.Error):
        return True
    return file.stat().st_size == 0


def is_shard(file: Path) -> bool:
    """Return whether a result is a shard, by its path."""
    return file.suffix == ".h5" and file.parent.parent.name == "shards"


def _ends_within_a_row(text: str) -> bool:
    """Some editors leave out the last newline, so the last row must also be unlike the others."""
    if text.endswith("\n"):
        return False
    rows = [row for row in csv.reader(text.splitlines()) if row]
    if len(rows) < 2 or len(rows[-1]) < len(rows[0]):
        return True
    *cells_above, last_cell = (row[-1] for row in rows)
    return last_cell not in cells_above and any(cell.startswith(last_cell) for cell in cells_above)


def _lacks_tensors(file: Path) -> bool:
    from safetensors import SafetensorError, safe_open

    try:
        with safe_open(file, "numpy"):  # type: ignore[no-untyped-call, unused-ignore]
            return False
    except SafetensorError:
        return True
