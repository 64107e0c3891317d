"""Which points or channels a view has. Those of a file are matched by name, never by their order."""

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
    """The individual and the name of each point or channel, and its coordinates: 1 of a channel."""

    columns: tuple[tuple[str, str], ...]
    dimensions: int

    @classmethod
    def of(cls, signal: Signal) -> Self:
        """In the order of the file."""
        return cls(tuple(zip(signal.individuals, signal.names, strict=True)), signal.values_NPD.shape[2])

    @property
    def names(self) -> frozenset[str]:
        """Of the body parts or channels, whoever has them."""
        return frozenset(name for _, name in self.columns)

    @property
    def individuals(self) -> dict[str, frozenset[str]]:
        """The names that each has."""
        return {
            owner: frozenset(name for individual, name in self.columns if individual == owner)
            for owner in sorted(dict(self.columns))
        }

    def places_of(self, other: "Layout", path: Path, whose: str) -> list[int]:
        """Where the columns of a file belong. Its animals may have other names, and some may be absent.

        Args:
            other: of the file.
            path: of the file, for errors.
            whose: this layout is, for errors: "the model".

        Raises:
            DatasetError: it has other body parts or channels, or more animals.
        """
        hint = "export all files of a view with the same names, or say what a column is with --read-as"
        if other.dimensions != self.dimensions:
            kinds = _KINDS[other.dimensions], _KINDS[self.dimensions]
            raise DatasetError(f"{path} has {kinds[0]}, unlike {whose} with {kinds[1]}", hint)
        if other.names != self.names:
            differences = {"lacks": self.names - other.names, "also has": other.names - self.names}
            how = " and ".join(f"{verb} {listed(sorted(own), 4)}" for verb, own in differences.items() if own)
            what = "channels" if self.dimensions == 1 else "body parts"
            raise DatasetError(f"{path} has other {what} than {whose}: it {how}", hint)
        free, theirs = self.individuals, other.individuals
        ours: dict[str, str] = {}
        for individual in sorted(theirs, key=lambda individual: individual not in free):
            fitting = [owner for owner, names in free.items() if names == theirs[individual]]
            if not fitting:
                raise DatasetError(
                    f"{path} has other individuals than {whose}: {listed(list(theirs), 4)}",
                    "join the tracks of each animal in your tracker, and export them again",
                )
            ours[individual] = individual if individual in fitting else fitting[0]
            del free[ours[individual]]
        return [self.columns.index((ours[individual], name)) for individual, name in other.columns]

    def arranged(self, signal: Signal, path: Path, whose: str) -> Signal:
        """A file's samples in this layout, with confidences; arguments and errors as of :meth:`places_of`."""
        places = self.places_of(Layout.of(signal), path, whose)
        values_NPD = np.full((len(signal.values_NPD), len(self.columns), self.dimensions), np.nan, np.float32)
        values_NPD[:, places] = signal.values_NPD
        confidence_NP = np.ones(values_NPD.shape[:2], np.float32)
        if signal.confidence_NP is not None:
            confidence_NP[:, places] = signal.confidence_NP
        confidence_NP *= np.isfinite(values_NPD).all(2)
        individuals, names = zip(*self.columns, strict=True)
        return Signal(values_NPD, names, individuals, signal.times_N, confidence_NP, signal.details)


def usual_layout(layouts: Sequence[Layout]) -> Layout:
    """The names that most files have, sorted, for as many animals as any of them has."""
    usual, _ = Counter((each.names, each.dimensions) for each in layouts).most_common(1)[0]
    alike = [each for each in layouts if (each.names, each.dimensions) == usual]
    fullest = max(alike, key=lambda each: len(each.columns))
    return fullest._replace(columns=tuple(sorted(fullest.columns)))
