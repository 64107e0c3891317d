"""Which points or channels a view has. Those of a file are matched by name, never by their order."""

import re
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from cocon.errors import DatasetError
from cocon.signals.signal import Signal
from cocon.text.words import listed

_KINDS = {1: "channels of a sensor", 2: "keypoints in 2D", 3: "keypoints in 3D"}


class Layout(NamedTuple):
    """The points or channels of a view.

    Attributes:
        columns: the individual and the name of each point or channel.
        dimensions: the number of coordinates of a point; 1 for channels.
    """

    columns: tuple[tuple[str, str], ...]
    dimensions: int

    @classmethod
    def of(cls, signal: Signal) -> Self:
        """Return the layout of a signal, in the order of its file."""
        return cls(tuple(zip(signal.individuals, signal.names, strict=True)), signal.values_NPD.shape[2])

    @property
    def names(self) -> frozenset[str]:
        """The names of the body parts or channels, whichever animal has them."""
        return frozenset(name for _, name in self.columns)

    @property
    def individuals(self) -> dict[str, frozenset[str]]:
        """The names of each individual's body parts."""
        return {
            owner: frozenset(name for individual, name in self.columns if individual == owner)
            for owner in sorted(dict(self.columns))
        }

    def places_of(self, other: "Layout", path: Path, whose: str) -> list[int]:
        """Return the index in this layout of each column of a file.

        The file's animals may have other names, and some may be absent. ``ACC X`` stands for ``acc_x``.

        Args:
            other: the layout of the file.
            path: the file, for errors.
            whose: what errors call this layout, such as "the model".

        Raises:
            DatasetError: it has other body parts or channels, or more animals.
        """
        hint = "export all files of a view with the same names, or say what a column is with --read-as"
        if other.dimensions != self.dimensions:
            kinds = _KINDS[other.dimensions], _KINDS[self.dimensions]
            raise DatasetError(f"{path} has {kinds[0]}, unlike {whose} with {kinds[1]}", hint)
        other = self._respelled(other)
        if other.names != self.names:
            differences = {"lacks": self.names - other.names, "also has": other.names - self.names}
            how = " and ".join(
                f"{verb} {listed(sorted(names), 4)}" for verb, names in differences.items() if names
            )
            what = "channels" if self.dimensions == 1 else "body parts"
            raise DatasetError(f"{path} has different {what} from {whose}: it {how}", hint)
        unassigned = self.individuals
        in_file = other.individuals
        assigned: dict[str, str] = {}
        # Animals whose names this layout knows come first, so that they keep their places.
        for individual in sorted(in_file, key=lambda individual: individual not in unassigned):
            fitting = [owner for owner, names in unassigned.items() if names == in_file[individual]]
            if not fitting:
                raise DatasetError(
                    f"{path} has different individuals from {whose}: {listed(in_file, 4)}",
                    "join the tracks of each animal in your tracker, and export them again",
                )
            assigned[individual] = individual if individual in fitting else fitting[0]
            del unassigned[assigned[individual]]
        return [self.columns.index((assigned[individual], name)) for individual, name in other.columns]

    def holds(self, other: "Layout") -> bool:
        """Return whether files of another layout can be arranged in this one."""
        try:
            self.places_of(other, Path(), "")
        except DatasetError:
            return False
        return True

    def _respelled(self, other: "Layout") -> "Layout":
        """Give another layout these names, where its own differ only in case and in what parts the words."""
        lacking = {_plain(name): name for name in sorted(self.names - other.names)}
        spellings = {name: lacking.pop(_plain(name), name) for name in sorted(other.names - self.names)}
        columns = tuple((individual, spellings.get(name, name)) for individual, name in other.columns)
        return other._replace(columns=columns)

    def arranged(self, signal: Signal, path: Path, whose: str) -> Signal:
        """Return a file's samples in this layout, with confidences.

        Args:
            signal: the samples.
            path: the file, for errors.
            whose: what errors call this layout, such as "the model".

        Raises:
            DatasetError: the file has other body parts or channels, or more animals.
        """
        places = self.places_of(Layout.of(signal), path, whose)
        values_NPD = np.full((len(signal.values_NPD), len(self.columns), self.dimensions), np.nan, np.float32)
        values_NPD[:, places] = signal.values_NPD
        confidence_NP = np.ones(values_NPD.shape[:2], np.float32)
        if signal.confidence_NP is not None:
            confidence_NP[:, places] = signal.confidence_NP
        confidence_NP *= np.isfinite(values_NPD).all(2)
        individuals, names = zip(*self.columns, strict=True)
        return Signal(values_NPD, names, individuals, signal.times_N, confidence_NP, signal.details)


def _plain(name: str) -> str:
    return re.sub(r"[\s._-]", "", name).casefold()


def usual_layout(layouts: Sequence[Layout]) -> Layout:
    """Return a sorted layout with the names that most files have, for as many animals as any has."""
    usual, _ = Counter((layout.names, layout.dimensions) for layout in layouts).most_common(1)[0]
    alike = [layout for layout in layouts if (layout.names, layout.dimensions) == usual]
    fullest = max(alike, key=lambda layout: len(layout.columns))
    return fullest._replace(columns=tuple(sorted(fullest.columns)))
