"""Self-training: the classifier labels unknown time where it is sure, and learns from that as well."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.classifier import InstantClassifier
from cocon.classifiers.timelines.decoding import Curve, Decoding
from cocon.classifiers.timelines.intervals import positive
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.own.untrimmed.events import NONE, Event
from cocon.datasets.own.untrimmed.pieces import PIECE
from cocon.datasets.own.untrimmed.unmarked import gaps
from cocon.features.steps.encode import STEP
from cocon.features.steps.tracks import Track
from cocon.files import fingerprint
from cocon.video import Span

#: s; less unknown time lies between annotations, and has too little context of its own
_SHORTEST = 2.0


def pseudo_labelled(
    rows: Sequence[Event],
    tracks: Mapping[str, Sequence[Track]],
    classifier: InstantClassifier,
    classes: Sequence[str],
) -> list[Event]:
    """Model-labelled rows for the time that ``rows`` leave unknown; none of a recording with test rows."""
    known: dict[str, list[Span]] = defaultdict(list)
    for row in rows:
        known[row.recording].append(Span(row.start, row.end))
    tested = {row.recording for row in rows if row.split == TEST}
    unknown = [
        (recording, track, Span(float(start), min(start + PIECE, gap.end)))
        for recording, own in tracks.items()
        for track in (() if recording in tested else own)
        for gap in gaps(known[recording], Span(float(track.times_T[0]), track.end), _SHORTEST)
        for start in np.arange(gap.start, gap.end - _SHORTEST / 2, PIECE)
    ]
    annotated = sum(row.end - row.start for row in rows if row.split != TEST)
    left, found = constants.MOST_SELF_LABELLED * annotated, []
    for recording, track, span in sorted(unknown, key=lambda each: fingerprint([each[0], each[2]])):
        if left <= 0:
            break
        left -= span.end - span.start
        labelled = _sure_of(
            Curve.of([classifier.scores(track, span)], classifier.decoding.smoothing),
            classifier.decoding,
            span,
        )
        found += [
            Event(recording, *time, NONE if c is None else classes[c], TRAIN, recording)
            for time, c in labelled
        ]
    return found


def _sure_of(curve: Curve, decoding: Decoding, span: Span) -> list[tuple[Span, int | None]]:
    """Events with the numbers of their classes, and background, but for the time around doubtful events."""
    events = [(Span(*ends), c) for c, e_E2 in enumerate(decoding.events(curve)) for ends in e_E2.tolist()]
    doubtful = [Span(a - STEP, b + STEP) for (a, b), c in events if curve.mean(a, b)[c] <= constants.SURE]
    sure: list[tuple[Span, int | None]] = []
    for event, number in events:
        if event.end > event.start:
            sure += [(part, number) for part in gaps(doubtful, event)]
        elif not any(start <= event.start <= end for start, end in doubtful):
            sure.append((event, number))
    stirring = [Span(*ends) for ends in positive(curve.times_N, curve.p_NC.max(1) - constants.QUIET).tolist()]
    return [
        *sure,
        *((gap, None) for gap in gaps([*doubtful, *stirring, *(event for event, _ in events)], span)),
    ]
