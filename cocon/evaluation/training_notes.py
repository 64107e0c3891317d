"""Reads what a result must say about its trainings: that one failed, had labels, or ran elsewhere."""

import json
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from cocon.datasets.registry import source
from cocon.files.checked import parse_object
from cocon.registry.views import PHOTOGRAPH


def notes_on(pretrainings: Iterable[str], encoders: Path | None) -> list[str]:
    """Return notes on trainings that failed, and on encoders that started from supervised weights.

    Args:
        pretrainings: Their names, which may recur.
        encoders: Folder with one folder per pretraining; those of other splits lie in ``split<N>`` beside it.
    """
    if encoders is None:
        return []
    notes: list[str] = []
    for name in dict.fromkeys(pretrainings):
        for folder in [encoders, *encoders.parent.glob("split*/pretrain")]:
            notes += notes_of_training(folder / name / "log.jsonl", name)
    return list(dict.fromkeys(notes))


def notes_of_training(log: Path, name: str) -> list[str]:
    """Return the warnings at the end of a training's log, each after a ``name``, and one of initial weights.

    The log may be missing, as that of untrained encoders is.
    """
    entries = list(read_lines(log)) if log.is_file() else []
    last = entries[-1] if entries else {}
    notes = [f"{name}: {finding}" for finding in last.get("findings", [])]
    if weights := _initial_weights(log.with_name(f"{PHOTOGRAPH}.safetensors")):
        notes.append(
            f"The {PHOTOGRAPH} encoder starts from pretrained weights, trained with the labels of "
            f"{source(weights).title}: its figures and its ensembles' are not self-supervised."
        )
    return notes


def notes_of_checkpoints(encoders: Sequence[Path]) -> list[str]:
    """Return a note on each row from ``checkpoints``, given the files that ``cocon import`` wrote."""
    notes: dict[str, list[str]] = {}
    for path in encoders:
        name = path.parent.name
        notes.setdefault(name, [f"{name} was trained elsewhere, and may have seen the test videos."])
        notes[name].append(str(stored_metadata(path).get("note", "")))
    return [" ".join(dict.fromkeys(sentences)).strip() for sentences in notes.values()]


def _initial_weights(checkpoint: Path) -> str:
    """Return the data set whose weights an encoder started from, or "" if none or unknown."""
    weights = str(stored_metadata(checkpoint).get("network", {}).get("weights", "random"))
    return "" if weights == "random" else weights


def stored_metadata(network: Path) -> dict[str, Any]:
    """Return what a network's file says of itself; nothing if it is missing or damaged."""
    with suppress(OSError, ValueError, KeyError, MemoryError, OverflowError), network.open("rb") as file:
        # The header of a safetensors file: a summary needs neither that package nor torch.
        header_length = int.from_bytes(file.read(8), "little")
        header = parse_object(file.read(header_length))
        return parse_object(header["__metadata__"]["cocon"])
    return {}


def read_lines(path: Path) -> Iterator[dict[str, Any]]:
    """Yield the objects of a JSON lines file, skipping a line that a killed run left unfinished."""
    for line in path.read_text(encoding="utf-8", errors="replace").splitlines():
        try:
            value = json.loads(line)
        except (ValueError, RecursionError):
            continue
        if isinstance(value, dict):
            yield value
