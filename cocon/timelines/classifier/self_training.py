"""Self-training: a classifier pseudo-labels the time around marked excerpts, and the next learns from both.

The decoded events are better than the scores of any single view or moment, and they show what excerpts of a
few seconds cannot: how long events last, and in which order they come.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace

import numpy as np

from cocon.timelines.classifier import constants
from cocon.timelines.classifier.annotated import Annotated, Stretch
from cocon.timelines.classifier.brief import brief_classes
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.classifier.decoding import Decoding
from cocon.timelines.classifier.intervals import complement, covered, holding, merged, within
from cocon.timelines.classifier.targets import targets_of
from cocon.timelines.classifier.tuning import decoding_of


def suits_self_training(data: Annotated) -> bool:
    """Return whether the marked time is a few excerpts, and no class is so brief that it would be blurred."""
    marked_steps = float(np.diff(data.known_K2).sum() / data.step)
    has_brief_class = any(data.points) or bool(brief_classes(data))
    return data.has_excerpts and marked_steps < constants.FEW_MARKED_STEPS and not has_brief_class


def self_trained(marked: Annotated, fit: Callable[[Annotated], StepClassifier]) -> StepClassifier:
    """Return a classifier that has learned from excerpts, and from its own predictions around them.

    Args:
        marked: the excerpts.
        fit: fits a classifier on all annotated time.
    """
    classifier = fit(marked)
    of_marked = classifier.decoding
    assert isinstance(of_marked, Decoding)
    classifier = replace(classifier, decoding=_with_capped_rate(of_marked))
    for _ in range(constants.SELF_TRAINING_ROUNDS):
        extended = with_pseudo_labels(marked, classifier)
        decoding = _combined_decoding(of_marked, decoding_of(extended))
        classifier = replace(fit(extended), decoding=_with_capped_rate(decoding))
    return classifier


def with_pseudo_labels(data: Annotated, teacher: StepClassifier) -> Annotated:
    """Return the data with the time around its excerpts annotated by a classifier.

    The marked time keeps its true events, and time that is reserved for a test stays unknown.
    """
    scores = list(_scores_near_excerpts(data, teacher))
    scored_S2 = np.array([(part.start, part.end) for part in scores])
    added_A2 = within(scored_S2, complement(merged(np.concatenate([data.known_K2, data.reserved_R2]))))
    if not len(added_A2):
        return data
    predicted = teacher.decoding.events(Curve.of(scores, teacher.decoding.smoothing, teacher.decoding.delay))
    events = [
        merged(np.concatenate([true_E2, within(predicted_E2, added_A2)]))
        for true_E2, predicted_E2 in zip(data.events, predicted, strict=True)
    ]
    stretches = list(data.stretches)
    for start, end in added_A2.tolist():
        nearest = min(data.stretches, key=lambda marked: max(marked.start - end, start - marked.end))
        stretches.append(Stretch(start, end, nearest.fold))
    return replace(data, stretches=sorted(stretches), events=events)


def _combined_decoding(of_marked: Decoding, of_predicted: Decoding) -> Decoding:
    """Take durations and transitions from the predicted events, and all else from the marked ones.

    Only the user can say which classes overlap, whether there is a background, and what a still scene shows.
    """
    predicted_sets = {
        (class_set.classes, class_set.has_background): class_set for class_set in of_predicted.exclusive
    }
    exclusive = tuple(
        predicted_sets.get((class_set.classes, class_set.has_background), class_set)
        for class_set in of_marked.exclusive
    )
    return of_marked.model_copy(update={"exclusive": exclusive})


def _with_capped_rate(decoding: Decoding) -> Decoding:
    """Limit the weight of the scores to what events that are not brief need.

    That weight follows the shortest events. Here these are remnants at the edges of excerpts, or flicker that
    the next round would learn.
    """
    highest = constants.SHARPER * constants.EVIDENCE / constants.BRIEF_SECONDS
    exclusive = tuple(
        class_set.model_copy(update={"rate": min(class_set.rate, highest)})
        for class_set in decoding.exclusive
    )
    return decoding.model_copy(update={"exclusive": exclusive})


def _scores_near_excerpts(data: Annotated, teacher: StepClassifier) -> Iterator[TrackScores]:
    """Yield the scores of equally much time around each excerpt, with the truth in place of marked time."""
    reach = constants.SELF_TRAINED_STEPS * data.step / len(data.known_K2) / 2
    for track in data.watched:
        track_12 = np.array([[track.times_T[0], track.end]])
        excerpts_X2 = data.known_K2[covered(track_12, data.known_K2) > 0]
        near_N2 = merged(excerpts_X2 + np.array([-reach, reach]))
        for first, stop in np.searchsorted(track.times_T, near_N2).tolist():
            if stop == first:
                continue
            begin = max(0, first - teacher.margin)
            with_margins = teacher.scores(track.part(slice(begin, stop + teacher.margin)))
            scores = with_margins.part(slice(first - begin, stop - begin))
            is_marked_T = holding(data.known_K2, scores.times_T) >= 0
            scores.p_TC[is_marked_T], _ = targets_of(data, scores.times_T[is_marked_T])
            yield scores
