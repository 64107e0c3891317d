"""What every entrance hands to the grouping and to the dealer."""

from collections.abc import Sequence
from typing import NamedTuple

from cocon.datasets.label_sets import labels_in
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.own.split.scenes import Labels, class_sizes


class Former(NamedTuple):
    """A clip in the last run.

    Attributes:
        id: its id, without a range.
        group: the group that CoCon has guessed for it, or "" if it has guessed none.
        role: its role, or None if it had none, or several.
        has_label: whether it had a label.
        grouped_by: see :class:`~cocon.datasets.manifest.Video`; None if the run has not noted that.
    """

    id: str
    group: str
    role: str | None
    has_label: bool
    grouped_by: tuple[str, ...] | None

    @property
    def is_tested(self) -> bool | None:
        """Whether it was on the side of the test; None if that was still open."""
        if self.role == TEST or (self.role == UNUSED and not self.has_label):
            return True
        return False if self.role == TRAIN and self.has_label else None


class Clip(NamedTuple):
    """A clip, a range or a recording, with all that its user and the last run have said about it.

    Attributes:
        video: its file and its label.
        has_group: whether the user has given the ``group`` of that video. Otherwise it is a name of its own.
        subfolder: the folder below that of its class, or ``g01`` in its name, or "".
        role: the role that the user or a folder has given it, or None if CoCon chooses one.
        former: None if it is new.
    """

    video: Video
    has_group: bool = False
    subfolder: str = ""
    role: str | None = None
    former: Former | None = None

    @property
    def standing_role(self) -> str:
        """The role that the clip was given, or else its former one. A new clip is trained on."""
        if self.role is not None:
            return self.role
        return self.former.role if self.former and self.former.role is not None else TRAIN

    def possible(self, role: str) -> str:
        """Return what it can have of a role: without a label it cannot be tested."""
        return UNUSED if role == TEST and not self.video.label else role


def labels_of(clips: Sequence[Clip], *, several: bool) -> list[Labels]:
    """Return the labels of each clip, given whether its cell may hold ``several``."""
    labels = [_labels_in_cell(clip.video.label, several=several) for clip in clips]
    sizes = class_sizes(labels)
    return [tuple(sorted(classes, key=sizes.__getitem__)) for classes in labels]


def _labels_in_cell(cell: str, *, several: bool) -> Labels:
    if not cell:
        return ()
    listed = tuple(labels_in(cell)) if several else ()
    return listed or (cell,)
