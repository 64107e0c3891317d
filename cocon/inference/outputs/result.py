"""The prediction of a model for one video."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Self

from cocon.datasets.manifest import Video
from cocon.inference.persons.person import Person
from cocon.inference.timeline import MultiLabelScores
from cocon.inference.views.blank import BLANK
from cocon.shards.format import FileState
from cocon.signals.clock import SignalFile
from cocon.text.words import clauses_of
from cocon.timelines.prediction.scores import Scores, Segment
from cocon.video.reading import Reading

#: The remark on a video whose features lie far from those that a model of clips has learned from.
UNFAMILIAR = "it is unlike the training clips"
#: The same, from a model that was adapted to a new place.
UNLIKE_ADAPTATION = "it is unlike the footage that the model was adapted to"
#: The reason why a readable video has no label per person.
NO_PERSON = "no person was found"
#: The remark on a person whose crops show somebody else too.
OVERLAPPED = "two persons overlap, so their actions may be confused"


@dataclass(frozen=True)
class Result:
    """The label of a whole video, or its timeline, or the reason why it has neither.

    Attributes:
        video: its id: the path as it was given, with the range if it is one.
        path: the absolute path of its file.
        reason: what is wrong with it; empty if nothing is. A damaged video may still have an answer.
        scores: the probability of each class for the whole video; empty in a timeline.
        over_time: a timeline's ``times`` (T, 2) in seconds, ``probabilities`` (T, C) and ``classes``.
        segments: a timeline's segments, ordered by start.
        cells: the further columns of its row in a table of videos, such as animal or treatment.
        signals: its files of tracks and sensors, by the name of their view.
        threshold: the score that the likeliest class of a whole video needs to be its label.
        person: in a prediction per person, whose label or timeline this is; None if nobody was found.
        reading: how its frames were read, such as the rate of a folder of frames; None if unknown.
        file_size: the bytes of its file at the prediction; 0 if unknown.
        label_thresholds: if a video may have several labels, the model's threshold of each. They apply while
            ``threshold`` is None.
        model_fingerprint: identifies what has scored it: the model with its options; empty if unknown.
    """

    video: str
    path: Path
    reason: str = ""
    scores: Mapping[Any, float] = field(default_factory=dict)
    over_time: Scores | None = field(default=None, repr=False)
    segments: Sequence[Segment] = ()
    cells: Mapping[str, str] = field(default_factory=dict)
    signals: Mapping[str, SignalFile] = field(default_factory=dict, repr=False)
    threshold: float | None = field(default=0.0, repr=False)
    person: Person | None = field(default=None, repr=False)
    reading: Reading | None = field(default=None, repr=False, compare=False)
    file_size: int = field(default=0, repr=False, compare=False)
    label_thresholds: Mapping[Any, float] = field(default_factory=dict, repr=False)
    model_fingerprint: str = field(default="", repr=False, compare=False)

    @classmethod
    def of(cls, video: Video, reason: str) -> Self:
        """Return a video's result without any scores."""
        return cls(
            video.id,
            video.path.absolute(),
            reason,
            cells=video.cells,
            signals=video.signals,
            reading=video.readings.get(""),
            file_size=FileState.of(video.path).size,
        )

    @property
    def label(self) -> Any:
        """A whole video's likeliest class; None below the threshold, in a timeline, or without scores."""
        return next(iter(self.labels), None)

    @property
    def labels(self) -> list[Any]:
        """A whole video's labels, the likeliest first. Only a model of several labels gives more than one."""
        ranked = sorted(self.scores, key=self.scores.__getitem__, reverse=True)
        candidates = ranked if self.label_thresholds else ranked[:1]
        return [label for label in candidates if self.scores[label] >= self.threshold_of(label)]

    @property
    def is_multi_label(self) -> bool:
        """Whether it is of a model that may give a video several labels."""
        return bool(self.label_thresholds) or isinstance(self.over_time, MultiLabelScores)

    def threshold_of(self, label: Any) -> float:
        """Return the score that a whole video needs for a label."""
        return self.label_thresholds[label] if self.threshold is None else self.threshold

    @property
    def remarks(self) -> list[str]:
        """The single remarks of ``reason``."""
        return clauses_of(self.reason)

    @property
    def usable(self) -> bool:
        """Whether the video could be read."""
        shows_nothing = any(remark.endswith((NO_PERSON, BLANK)) for remark in self.remarks)
        return bool(self.scores) or self.over_time is not None or shows_nothing

    @property
    def warnings(self) -> tuple[str, ...]:
        """The reasons to doubt the prediction: ``reason``, and the warnings of the timeline."""
        timeline_warnings = self.over_time.warnings if self.over_time else ()
        further = [warning for warning in timeline_warnings if warning not in self.reason]
        return tuple(filter(None, [self.reason, *further]))

    def decoded(self, threshold: float | None = None, min_duration: float | None = None) -> Self:
        """Return a copy with the label or the segments that these values give; see :meth:`Results.decode`."""
        if self.label_thresholds:
            return replace(self, threshold=threshold)
        if self.over_time is None:
            return replace(self, threshold=threshold or 0.0)
        return replace(self, segments=self.over_time.segments(threshold, min_duration))

    def renamed(self, labels: Mapping[str, Any]) -> Self:
        """Return a copy whose class names are mapped through ``labels``. Call it before :meth:`decoded`."""
        over_time = self.over_time
        if over_time is not None:
            over_time = replace(over_time, classes=tuple(labels[name] for name in over_time.classes))
        scores = {labels[name]: p for name, p in self.scores.items()}
        thresholds = {labels[name]: p for name, p in self.label_thresholds.items()}
        return replace(self, scores=scores, over_time=over_time, label_thresholds=thresholds)


def are_per_person(results: Iterable[Result]) -> bool:
    """Return whether results come from a prediction per person, so that their tables name the person."""
    return any(result.person or NO_PERSON in result.remarks for result in results)
