"""Self-training: the classifier labels unknown time where it is sure, and learns from that as well."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.classifier import StepClassifier
from cocon.classifiers.timelines.curve import Curve
from cocon.classifiers.timelines.intervals import positive, within
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.own.untrimmed.chunks import CHUNK
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.datasets.own.untrimmed.unmarked import gaps
from cocon.features.steps.tracks import Track
from cocon.files import fingerprint
from cocon.video import Span

#: s; less unknown time lies between annotations, and has too little context of its own
_SHORTEST = 2.0
#: s to either side of unknown time that are decoded with it
_AROUND = 60.0


def pseudo_labelled(
    rows: Sequence[Event],
    tracks: Mapping[str, Sequence[Track]],
    classifier: StepClassifier,
    classes: Sequence[str],
) -> list[Event]:
    """Model-labelled rows for the time that ``rows`` leave unknown; none of a recording with test rows."""
    known: dict[str, list[Span]] = defaultdict(list)
    for row in rows:
        known[row.recording].append(Span(row.start, row.end))
    tested = {row.recording for row in rows if row.split == TEST}
    unknown = [
        (recording, track, Span(float(start), min(start + CHUNK, gap.end)))
        for recording, own in tracks.items()
        for track in (() if recording in tested else own)
        for gap in gaps(known[recording], Span(float(track.times_T[0]), track.end), _SHORTEST)
        for start in np.arange(gap.start, gap.end - _SHORTEST / 2, CHUNK)
    ]
    annotated = sum(row.end - row.start for row in rows if row.split != TEST)
    if sum(span.end - span.start for *_, span in unknown) < constants.LEAST_SELF_LABELLED * annotated:
        return []
    left, found = constants.MOST_SELF_LABELLED * annotated, []
    for recording, track, span in sorted(unknown, key=lambda each: fingerprint([each[0], each[2]])):
        if left <= 0:
            break
        left -= span.end - span.start
        labelled = _sure_of(
            track.part(track.rows_of(span.start - _AROUND, span.end + _AROUND)), classifier, span
        )
        found += [
            Event(recording, *time, NONE if c is None else classes[c], TRAIN, recording)
            for time, c in labelled
        ]
    return found


def _sure_of(track: Track, classifier: StepClassifier, span: Span) -> list[tuple[Span, int | None]]:
    """Events with the numbers of their classes, and background, but for the time around doubtful events."""
    curve, step = Curve.of([classifier.scores(track)], classifier.decoding.smoothing), classifier.step
    found = (within(events_E2, np.array([span])) for events_E2 in classifier.decoding.events(curve))
    events = [(Span(*ends), c) for c, events_E2 in enumerate(found) for ends in events_E2.tolist()]
    doubtful = [Span(a - step, b + step) for (a, b), c in events if curve.mean(a, b)[c] <= constants.SURE]
    sure: list[tuple[Span, int | None]] = []
    for event, number in events:
        if event.end > event.start:
            sure += [(part, number) for part in gaps(doubtful, event)]
        elif not any(start <= event.start <= end for start, end in doubtful):
            sure.append((event, number))
    stirring = [Span(*ends) for ends in positive(curve.times_N, curve.p_NC.max(1) - constants.QUIET).tolist()]
    # The flanks of a point that is learned are its background.
    points = [event.start for event, _ in sure if event.start == event.end]
    stirring = [each for each in stirring if not any(each.start <= time <= each.end for time in points)]
    return [
        *sure,
        *((gap, None) for gap in gaps([*doubtful, *stirring, *(event for event, _ in events)], span)),
    ]
