"""Keeps track of the classes of a followed table while their folders are renamed, or their labels are."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import NamedTuple, Self

from cocon.grouping import lists_by_key


class Labelled(NamedTuple):
    """The class of a clip: by its folder in the last run, by its folder today, and in its row."""

    former_folder: str
    folder: str
    label: str


@dataclass(frozen=True)
class ClassNames:
    """The label that each folder stands for: its own name, unless the user has renamed it in the table.

    Attributes:
        former_labels: the labels that differed from the folders' names of the last run.
        labels: the same for today's folders.
        renamed: the new label of each class whose folder has been renamed.
    """

    former_labels: Mapping[str, str]
    labels: Mapping[str, str]
    renamed: Mapping[str, str]

    @classmethod
    def of(cls, clips: Collection[Labelled], folders: Collection[str]) -> Self:
        """Find the renamed classes, given the clips that have rows and the names of all folders of today."""
        former_folders = {clip.former_folder for clip in clips}
        former_labels = _renamed_in_table(clips, former_folders)
        new_folders = renamed_classes(((clip.former_folder, clip.folder) for clip in clips), folders)
        labels = dict(former_labels)
        for former, folder in new_folders.items():
            if former in former_labels and folder not in former_folders:
                labels[folder] = former_labels[former]
        renamed = {
            former: labels.get(folder, folder)
            for former, folder in new_folders.items()
            if former not in former_labels
        }
        labels = {folder: renamed.get(label, label) for folder, label in labels.items()}
        return cls(former_labels, labels, renamed)

    def of_folder(self, folder: str) -> str:
        """Return the label of the clips that arrive in a folder."""
        return self.labels.get(folder, folder)

    def is_edited(self, clip: Labelled) -> bool:
        """Return whether the user has given a clip another label than the rest of its folder."""
        return clip.label != self.former_labels.get(clip.former_folder, clip.former_folder)

    def of_clip(self, clip: Labelled) -> str:
        """Return today's label of a clip that has a row. An edit stays, under the new name of its class."""
        if self.is_edited(clip):
            return self.renamed.get(clip.label, clip.label)
        return self.of_folder(clip.folder)

    def label_before_merge(
        self, clip: Labelled, earlier: Iterable[tuple[str, str]], returned: Collection[str]
    ) -> str | None:
        """Return the label that a clip gets back since a class has returned, or None if there is none.

        Merged classes hide the edits between them: a clip of ``slide`` that was corrected to ``fall`` looks
        like any other once both lie in ``day1``.

        Args:
            clip: the clip.
            earlier: its earlier folders, each with its label there, the latest first.
            returned: the folders that known clips have moved into, and that the last run has not had.
        """
        for folder, label in earlier:
            if folder == clip.folder and (
                label in returned or (folder in returned and not self.is_edited(clip))
            ):
                return label
        return None


def renamed_classes(moves: Iterable[tuple[str, str]], classes: Collection[str]) -> dict[str, str]:
    """Return the new name of each class that is gone, and most of whose clips have gone into one other.

    Args:
        moves: the former and the present class of each clip.
        classes: all classes of today.
    """
    renamed = {}
    for former, counts in _counts_by_first(moves).items():
        name, count = counts.most_common(1)[0]
        if former and name and former not in classes and 2 * count > counts.total():
            renamed[former] = name
    return renamed


def _renamed_in_table(clips: Iterable[Labelled], folders: Collection[str]) -> dict[str, str]:
    """Return the folders whose clips the user has relabelled as a whole, each with their label.

    A new name needs most of a folder's clips. The name of another folder, or none, needs all of them.
    """
    labels = {}
    for folder, counts in _counts_by_first((clip.former_folder, clip.label) for clip in clips).items():
        label, count = counts.most_common(1)[0]
        is_new_name = bool(label) and label not in folders
        is_whole = 2 * count > counts.total() if is_new_name else count == counts.total()
        if folder and label != folder and count > 1 and is_whole:
            labels[folder] = label
    return labels


def _counts_by_first(pairs: Iterable[tuple[str, str]]) -> dict[str, Counter[str]]:
    return {first: Counter(seconds) for first, seconds in lists_by_key(pairs).items()}
