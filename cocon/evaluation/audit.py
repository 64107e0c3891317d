"""The findings of an audit and their file: duplicates, label errors, shortcuts and a learning curve."""

from dataclasses import asdict, dataclass, field
from pathlib import Path

from cocon.errors import DatasetError
from cocon.evaluation.metrics import Fraction
from cocon.files import write_json
from cocon.files.checked import as_type, read_object, reading
from cocon.migrations.evaluations import upgraded_audit

MOST_SCENES = 10_000
"""Scenes are compared among a random sample of this many videos: the time grows with the square."""
#: The ends of the sentences on shortcuts. Stored audits and summaries are recognised by these very words.
ADVICE_ON_PROPERTIES = "Take all classes from the same sources, and cut them alike."
ADVICE_ON_SOURCES = "Add clips of every class from there, or take these out and use `cocon adapt`."


@dataclass(frozen=True)
class Duplicates:
    """Test videos of a split, each with the training video that is most like it; the clearest come first.

    Attributes:
        copies: the pairs whose pictures and motion match.
        same_scene: the pairs in which only the pictures look alike, as in two clips of one recording.
        confirmed: the test videos of ``same_scene`` whose details match too, and not only their colours.
    """

    copies: dict[str, str] = field(default_factory=dict)
    same_scene: dict[str, str] = field(default_factory=dict)
    confirmed: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class LabelIssue:
    """A video whose label disagrees with a classifier that has not seen it. Scores are probabilities."""

    video: str
    given_label: str
    given_score: Fraction
    predicted_label: str
    predicted_score: Fraction


@dataclass(frozen=True)
class CurvePoint:
    """One point of a learning curve.

    Attributes:
        per_class: the maximum number of labelled videos per class.
        videos: the total number of labelled videos.
        accuracy: the mean accuracy per class, on folds of the training videos.
    """

    per_class: int
    videos: int
    accuracy: Fraction


@dataclass(frozen=True)
class Audit:
    """The content of ``audit.json``.

    Attributes:
        duplicates: the duplicates of each split.
        label_issues: the doubtful labels of the first split, the clearest first.
        learning_curve: accuracy against the number of labels, for the first split.
        training_videos: how many training videos the last two used, and how many there are; zeros without
            features.
        more_labels_help: what the end of the learning curve shows; None if it is not clear.
        shortcuts: sentences on what gives a class away, other than its action.
    """

    duplicates: dict[str, Duplicates]
    label_issues: list[LabelIssue] = field(default_factory=list)
    learning_curve: list[CurvePoint] = field(default_factory=list)
    training_videos: tuple[int, int] = (0, 0)
    more_labels_help: bool | None = None
    shortcuts: list[str] = field(default_factory=list)

    @property
    def copies(self) -> dict[str, list[str]]:
        """The test videos that are copies of training videos, by the splits that have any."""
        return {
            split: list(duplicates.copies)
            for split, duplicates in self.duplicates.items()
            if duplicates.copies
        }


def without_advice(note: str) -> str:
    """Return a sentence on a shortcut without the advice to change the data set; other notes stay whole."""
    return note.removesuffix(f" {ADVICE_ON_PROPERTIES}").removesuffix(f" {ADVICE_ON_SOURCES}")


def write_audit(audit: Audit, path: Path) -> None:
    """Write an audit as JSON, atomically."""
    write_json(path, asdict(audit))


def read_audit(path: Path) -> Audit:
    """Read what :func:`write_audit` wrote.

    Raises:
        DatasetError: The file is missing or holds something else.
    """
    hint = "delete it and run `cocon audit` again"
    with reading(path, "file of an audit", DatasetError, missing="run `cocon audit` first", damaged=hint):
        return as_type(Audit, upgraded_audit(read_object(path)))
