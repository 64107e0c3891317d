"""The files of tracks or of a sensor that a data set has."""

from collections.abc import Mapping
from typing import NamedTuple, Self

from cocon.signals.clock import SignalFile
from cocon.signals.layout import Layout, usual_layout
from cocon.signals.options import ReadOptions
from cocon.signals.signal import Signal

_OTHERS = "the other files"


class ObservedFiles(NamedTuple):
    """The files of one view by the id of their recording, and the layout that they all fit into."""

    files: Mapping[str, SignalFile]
    layout: Layout

    @classmethod
    def of(cls, files: Mapping[str, SignalFile]) -> Self:
        """Find the layout of some files. Raises DatasetError if one does not fit the others."""
        layout = usual_layout([file.outline.layout for file in files.values()])
        for file in files.values():
            layout.places_of(file.outline.layout, file.path, _OTHERS)
        return cls(files, layout)

    @property
    def options(self) -> ReadOptions:
        """How all the files are read."""
        return next(iter(self.files.values())).options._replace(region=None)

    def read(self, recording: str) -> Signal:
        """Return the samples of a recording, on its clock."""
        file = self.files[recording]
        return self.layout.arranged(file.read(), file.path, _OTHERS)
