"""How a manifest holds the labels of a clip that may have several, or none, and which names are one label.

Its cell has them sorted and joined by semicolons. An empty cell stays a clip that nobody has labelled.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence

import numpy as np

from cocon.text.words import look_alike

SEPARATOR = ";"
#: The cell of a clip that shows none of the classes, and the label of such a prediction.
NONE = "none of the classes"


def class_named(name: str, classes: Collection[str]) -> str | None:
    """Return the class that a name means, whatever its capitals, spaces and underscores; None unless one."""
    if name in classes:
        return name
    alike = [known for known in classes if look_alike(known) == look_alike(name)]
    return alike[0] if len(alike) == 1 else None


def cell_of(labels: Iterable[str]) -> str:
    """Return the cell of a clip that has these labels and no others."""
    return SEPARATOR.join(sorted(set(labels))) or NONE


def labels_in(*cells: str) -> list[str]:
    """Return the labels that occur in some cells, sorted."""
    return sorted({label for cell in cells for label in cell.split(SEPARATOR)} - {"", NONE})


def indicators(cells: Sequence[str], classes: Sequence[str]) -> np.ndarray:
    """Return whether each of N cells has each of C classes, ``bool`` (N, C)."""
    label_sets = [set(labels_in(cell)) for cell in cells]
    rows = [[name in labels for name in classes] for labels in label_sets]
    return np.array(rows, bool).reshape(len(cells), len(classes))


def rarest_labels(cells: Sequence[str]) -> list[str]:
    """Return each cell's rarest label, or the cell itself if it has none.

    Splits and folds are stratified by these, since most combinations of labels are too rare for that.
    """
    counts = Counter(label for cell in cells for label in labels_in(cell))
    return [min(labels_in(cell), key=counts.__getitem__, default=cell) for cell in cells]


def every_label(cells: Iterable[str], *, several: bool) -> list[str]:
    """Return every label of every clip. Unless a clip may have ``several``, each filled cell is one."""
    if several:
        return [label for cell in cells for label in labels_in(cell)]
    return [cell for cell in cells if cell]
