"""Why the timeline of a recording may be wrong, as the sentences of ``Scores.warnings``."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import numpy as np

from cocon.classifiers.timelines.classifier import StepClassifier
from cocon.classifiers.timelines.decoding import Decoder, Decoding
from cocon.features.steps.tracks import Chunk
from cocon.inference.subject import seen, stretch_of
from cocon.registry.views import PHOTOGRAPH
from cocon.video.subject import Subject

#: factors beyond the sizes, and beyond the ratios of length and width, that the training had
_SIZE, _SHAPE = 1.2, 1.3
#: factor by which a picture may seem stretched; from 4:3 to 16:9 it is 1.33
_STRETCH = 1.18
#: a larger zoom cannot make up for the detail that a distant camera has lost
_ZOOM = 1.7
#: standard deviation of ``Outline.across`` of a subject that turns at all
_TURNS = 0.15
#: time steps between two frames from which quick classes suffer, and from which all do
_FEW, _SPARSE = 1.5, 3.0
#: s that show enough of any class
_ENOUGH = 2.0
#: share of the usual familiarity that a crop needs: a model of crops finds most events in a new room too
_OF_CROPS = 0.75


def about_subject(subject: Subject | None, outlines_N3: np.ndarray, zoom: float = 1.0) -> Iterator[str]:
    """How the subject of a recording differs from that of the training.

    Args:
        subject: None in a model that does not remember it.
        outlines_N3: see :func:`~cocon.inference.subject.outlines_of`.
        zoom: with which the recording was extracted.
    """
    if not len(outlines_N3 := seen(outlines_N3)):
        yield "no subject is seen in it: it is empty, or the subject is too small, too faint or never moves"
        return
    if subject is None:
        return
    size, elongation, _ = np.median(outlines_N3, axis=0)
    (small, usual, large), (stout, ordinary, slender) = subject.sizes, np.exp(subject.elongations)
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
        factor, side = (
            np.exp(abs(stretch - subject.stretch)),
            "width" if stretch > subject.stretch else "height",
        )
        if factor > _STRETCH:
            yield f"its subject looks stretched to {factor:.2g} times its {side}: check the aspect ratio"


def about_scene(classifier: StepClassifier, chunks: Iterable[Chunk], follows_subject: bool) -> Iterator[str]:
    """Whether the pictures of a recording are unlike those of the training."""
    if follows_subject and PHOTOGRAPH in classifier.familiar:
        classifier = replace(classifier, familiar={PHOTOGRAPH: _OF_CROPS * classifier.familiar[PHOTOGRAPH]})
    if unfamiliar := classifier.unfamiliar_views(chunks):
        yield f"it is unlike the training recordings (in {', '.join(unfamiliar)}): check its timeline"


def about_frames(
    classifier: StepClassifier, classes: Sequence[str], apart: float, seconds: float
) -> Iterator[str]:
    """For which classes a recording of this length, whose frames are ``apart`` s apart, has too few."""
    short = {classes[number]: own for number, own in sorted(_short_events(classifier.decoding).items())}
    quick = ", ".join(repr(name) for name, own in short.items() if own < 2 * apart)
    if apart > (_FEW if quick or not short else _SPARSE) * classifier.step:
        yield (
            f"it has {1 / apart:.3g} frames/s, and the model {1 / classifier.step:.3g} time steps/s: "
            f"events of {quick or f'under {2 * apart:.2g} s'} may be missed"
        )
    if slow := ", ".join(repr(name) for name, own in short.items() if seconds < min(own, _ENOUGH)):
        yield f"it lasts only {seconds:.2g} s, less than an event of {slow}"


def _short_events(decoding: Decoder) -> dict[int, float]:
    """By the number of each class, how long its short events last, s; earlier releases did not keep that."""
    if not isinstance(decoding, Decoding):
        return {}
    return dict.fromkeys(decoding.peaks, 0.0) | {
        number: short
        for each in decoding.exclusive
        for number, (short, _) in zip(each.classes, each.durations[1:], strict=True)
    }
