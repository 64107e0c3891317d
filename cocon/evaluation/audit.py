"""What could make an accuracy misleading, and what to do next: duplicates, label errors, a learning curve."""

from dataclasses import asdict, dataclass, field
from pathlib import Path

from cocon.errors import DatasetError
from cocon.evaluation.metrics import Fraction
from cocon.files import write_json
from cocon.files.checked import as_type, read_object, reading

MOST_SCENES = 10_000
"""Scenes are compared among a random sample of this many videos: the time grows with the square."""


@dataclass(frozen=True)
class Duplicates:
    """Test videos of a split, each with the training video that is most like it; the clearest come first.

    Attributes:
        copies: pictures and motion match.
        same_scene: only the pictures look alike, as in two clips of one recording.
        confirmed: those of ``same_scene`` in which details match, and not only colours.
    """

    copies: dict[str, str] = field(default_factory=dict)
    same_scene: dict[str, str] = field(default_factory=dict)
    confirmed: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class LabelIssue:
    """A video whose label a classifier contradicts that was fitted without it; scores are probabilities."""

    video: str
    given_label: str
    given_score: Fraction
    predicted_label: str
    predicted_score: Fraction


@dataclass(frozen=True)
class CurvePoint:
    """The mean accuracy per class with at most ``per_class`` labelled videos a class, ``videos`` in all.

    It is measured ``on`` folds of the training videos or on the test videos; on unlabelled videos it is no
    accuracy, but the agreement with a fit on all labels.
    """

    per_class: int
    videos: int
    accuracy: Fraction
    on: str = "folds"


@dataclass(frozen=True)
class Audit:
    """What ``audit.json`` holds.

    Attributes:
        duplicates: by split.
        label_issues: of the first split, the clearest first.
        learning_curve: on folds of the training videos of the first split.
        training_videos: how many of them these two used, and how many there are; zeros without features.
    """

    duplicates: dict[str, Duplicates]
    label_issues: list[LabelIssue] = field(default_factory=list)
    learning_curve: list[CurvePoint] = field(default_factory=list)
    training_videos: tuple[int, int] = (0, 0)


def write_audit(audit: Audit, path: Path) -> None:
    """Write it as JSON, atomically."""
    write_json(path, asdict(audit))


def read_audit(path: Path) -> Audit:
    """Read what :func:`write_audit` wrote.

    Raises:
        DatasetError: The file is missing or holds something else.
    """
    again = "delete it and run `cocon audit` again"
    with reading(path, "file of an audit", DatasetError, missing="run `cocon audit` first", damaged=again):
        return as_type(Audit, read_object(path))
