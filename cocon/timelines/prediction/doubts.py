"""Why the timeline of a recording may be wrong, as the sentences of ``Scores.warnings``."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import numpy as np

from cocon.registry.views import PHOTOGRAPH
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.decoding import Decoder, Decoding
from cocon.timelines.features.tracks import Chunk
from cocon.timelines.prediction.subject import seen, stretch_of
from cocon.video.subject import Subject

#: A subject's size, and its ratio of length to width, may leave the training's range by these factors.
_SIZE = 1.2
_SHAPE = 1.3
#: A picture may seem stretched by this factor. From 4:3 to 16:9 it is 1.33.
_STRETCH = 1.18
#: A larger zoom cannot make up for the detail that a distant camera has lost.
_ZOOM = 1.7
#: A subject that turns at all has at least this standard deviation of ``Outline.across``.
_TURNS = 0.15
#: Quick classes suffer if frames are more than the first number of time steps apart, and all from the second.
_STEPS_FOR_QUICK_CLASSES = 1.5
_STEPS_FOR_ALL_CLASSES = 3.0
#: So many seconds show enough of any class.
_ENOUGH = 2.0
#: Scales the out-of-distribution threshold for cropped models, which find most events in a new room too.
_CROP_FAMILIARITY = 0.75


def about_subject(subject: Subject | None, outlines_N3: np.ndarray, zoom: float = 1.0) -> Iterator[str]:
    """Yield warnings on how the subject of a recording differs from that of the training.

    Args:
        subject: the subject of the training; None in a model that does not remember it.
        outlines_N3: see :func:`~cocon.timelines.prediction.subject.outlines_of`.
        zoom: the zoom with which the recording was extracted.
    """
    outlines_N3 = seen(outlines_N3)
    if not len(outlines_N3):
        yield "no subject is seen in it: it is empty, or the subject is too small, too faint or never moves"
        return
    if subject is None:
        return
    size, elongation, _ = np.median(outlines_N3, axis=0)
    small, usual, large = subject.sizes
    stout, ordinary, slender = np.exp(subject.elongations)
    # A subject that keeps its place may seem larger because of a thing that it sits on.
    may_be_joined = zoom < 1 and outlines_N3[:, 2].std() < _TURNS
    if zoom > _ZOOM or may_be_joined or not small / _SIZE <= zoom * size <= large * _SIZE:
        yield f"its subject has {size / usual:.2g} times the size that it had in training: check its timeline"
    elif not stout / _SHAPE <= (ratio := np.exp(elongation)) <= slender * _SHAPE:
        yield (
            f"its subject is {ratio:.2g} times as long as wide, and in training {ordinary:.2g} times: "
            "check its timeline"
        )
    if subject.stretch is not None and (stretch := stretch_of(outlines_N3)) is not None:
        factor = np.exp(abs(stretch - subject.stretch))
        side = "width" if stretch > subject.stretch else "height"
        if factor > _STRETCH:
            yield f"its subject looks stretched to {factor:.2g} times its {side}: check the aspect ratio"


def about_scene(classifier: StepClassifier, chunks: Iterable[Chunk], follows_subject: bool) -> Iterator[str]:
    """Yield a warning if the pictures of a recording are unlike those of the training.

    Args:
        classifier: knows how the training's features were distributed.
        chunks: the features of the recording.
        follows_subject: whether the model sees crops around the subject.
    """
    if follows_subject and PHOTOGRAPH in classifier.familiar:
        classifier = replace(
            classifier, familiar={PHOTOGRAPH: _CROP_FAMILIARITY * classifier.familiar[PHOTOGRAPH]}
        )
    if unfamiliar := classifier.unfamiliar_views(chunks):
        yield f"it is unlike the training recordings (in {', '.join(unfamiliar)}): check its timeline"


def about_frames(
    classifier: StepClassifier, classes: Sequence[str], apart: float, seconds: float
) -> Iterator[str]:
    """Yield warnings if a recording is too short, or has too few frames, for some classes.

    Args:
        classifier: knows how long the events of each class last.
        classes: the names of the classes.
        apart: the seconds between two frames.
        seconds: the length of the recording.
    """
    short_events = {
        classes[number]: duration for number, duration in sorted(_short_events(classifier.decoding).items())
    }
    quick = ", ".join(repr(name) for name, duration in short_events.items() if duration < 2 * apart)
    most_steps = _STEPS_FOR_QUICK_CLASSES if quick or not short_events else _STEPS_FOR_ALL_CLASSES
    if apart > most_steps * classifier.step:
        yield (
            f"it has {1 / apart:.3g} frames/s, and the model {1 / classifier.step:.3g} time steps/s: "
            f"events of {quick or f'under {2 * apart:.2g} s'} may be missed"
        )
    if slow := ", ".join(
        repr(name) for name, duration in short_events.items() if seconds < min(duration, _ENOUGH)
    ):
        yield f"it lasts only {seconds:.2g} s, less than an event of {slow}"


def _short_events(decoding: Decoder) -> dict[int, float]:
    """Return how many seconds the short events of each class last; nothing if the decoder does not know."""
    if not isinstance(decoding, Decoding):
        return {}
    return dict.fromkeys(decoding.peaks, 0.0) | {
        number: short
        for group in decoding.exclusive
        for number, (short, _) in zip(group.classes, group.durations[1:], strict=True)
    }
