"""Stands for NVIDIA's driver: an ``nvidia-smi`` that lists the cards which a test names."""

from collections.abc import Sequence
from pathlib import Path


def card(
    number: int,
    free: int = 8000,
    mode: str = "Default",
    driver: str = "580.65",
    name: str = "RTX",
    total: int = 8192,
) -> str:
    """Return the row of a card, in MiB, whose UUID begins with GPU-a for card 0, GPU-b for card 1."""
    return f"{number}, GPU-{'abcd'[number]}1234, {name}, {driver}, {total}, {free}, {mode}, 8.6"


def install(folder: Path, cards: Sequence[str], programs: Sequence[str] = ()) -> None:
    """Write the program into a folder of the path, or change what it says."""
    for name, rows in {"cards": cards, "programs": programs}.items():
        (folder / f"{name}.new").write_text("".join(f"{row}\n" for row in rows))
        (folder / f"{name}.new").replace(folder / name)
    if not (program := folder / "nvidia-smi").exists():
        choice = "case $1 in --query-gpu*) rows=cards;; *) rows=programs;; esac"
        program.write_text(f'#!/bin/sh\n{choice}\n/bin/cat "{folder}/$rows"\n')
        program.chmod(0o700)
