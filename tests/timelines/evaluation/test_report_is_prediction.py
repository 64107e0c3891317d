"""For each kind of table, the report's figures are those of ``predict --evaluate`` on the same recording."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.inference import timeline_metrics
from cocon.inference.events import EventSegmenter
from cocon.inference.outputs.result import Result
from cocon.timelines.annotations import NONE
from cocon.timelines.classifier.annotated import classes_in
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.files import EVENTS, FAST_EVENTS
from cocon.timelines.classifier.fit import Effort
from cocon.timelines.evaluation import protocol
from cocon.timelines.evaluation.summary import caveat, class_tables, figures_table
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.features.presence import ABSENT, MOVING, SEEN
from cocon.timelines.prediction.spooled import SpooledRecording
from tests.timelines.classifier.made_up import rows_of

SECONDS = 80
#: the time step, and what happens in every 20 s
KINDS = {
    "in turn": (0.2, [(0, 7, "a"), (7, 12, "b"), (12, 20, "c")]),
    "in quick turns": (0.2, [(at, at + 2.5, "abc"[n % 3]) for n, at in enumerate(np.arange(8) * 2.5)]),
    "quick": (0.04, [(5, 5.12, "a"), (5.12, 5.5, "b"), (9, 15, "c")]),
    "still": (0.2, [(3, 11, "freeze"), (14, 17, "rear")]),
    "overlapping": (0.2, [(2, 9, "a"), (6, 13, "b"), (8, 17, "c")]),
    "pauses": (0.2, [(2, 8, "a"), (9, 15, "a")]),
    "bursts": (0.04, [(at, at, "peck") for at in (5, 5.16, 5.36, 5.52)]),
    "unknown gaps": (0.2, [(1, 7, "a"), (11, 17, "b")]),
    "dropped frames": (0.2, [(3, 11, "freeze"), (14, 17, "rear")]),
}


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.thorough
def test_the_report_is_the_prediction(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    step, pattern = KINDS[kind]
    for name in ("FULL", "PROBE"):
        monkeypatch.setattr(protocol, name, Effort(600, 120, 16))
    monkeypatch.setattr(protocol, "learning_curve", lambda *_: ())
    monkeypatch.setattr(timeline_metrics, "frame_seconds", lambda _: step)
    marked = [(at + start, at + end, label) for at in range(0, SECONDS, 20) for start, end, label in pattern]
    rows = [row for name in "xyz" for row in rows_of(name, marked, SECONDS)]
    rows = [row for row in rows if row.label != NONE or kind != "unknown gaps"]
    learned, tested = ([row for row in rows if (row.recording == "z") == own] for own in (False, True))
    times, classes = step * np.arange(round(SECONDS / step) + 1), classes_in(rows)
    if kind == "dropped frames":
        times = times[(np.abs(times % 20 - 7) > 3) | (np.arange(len(times)) % 10 == 0)]
    x_TD, random = np.zeros((len(times) - 1, 3), np.float32), np.random.default_rng(0)
    for start, end, label in marked:
        x_TD[np.abs(times[:-1] - (start + end) / 2) <= (end - start + step) / 2, classes.index(label)] = 1
    instants = {}
    for view, still in (("rgb", ABSENT), ("pose", SEEN)):
        own = StepFeatures.compute(
            dict.fromkeys("xyz", times), lambda _: random.normal(x_TD, 0.05), "xy", False
        )
        presence_T = np.where(x_TD[:, 0] * (classes[0] == "freeze"), still, MOVING)
        instants[view] = replace(own, step=step, presence=dict.fromkeys("xyz", presence_T))

    report, _ = protocol.train([*learned, *(row._replace(split="test") for row in tested)], instants, "whole")
    assert report.delivered.figures.f1[-1] > 0.9
    assert report.delivered.figures.f1[-1] == 1 or kind == "bursts"
    assert ("border on unknown time" in caveat(report)) == (kind == "unknown gaps")
    as_fold = protocol.train(rows, instants, "whole")[0].timelines[-1]
    assert np.array(as_fold.found) == pytest.approx(np.array(report.timelines[0].found), abs=step / 2)
    models, path = protocol.train(learned, instants, "whole")[1], Path("z.mp4").resolve()
    for file, reported in ((EVENTS, report.delivered), (FAST_EVENTS, report.fast)):
        chunk = {view: instants[view].components["z"] for view in reported.views}
        chunk |= {"times": times, ".presence": np.max([instants[view].presence["z"] for view in chunk], 0)}
        segmenter = EventSegmenter(None, classes, StepClassifier.from_arrays(models[file].arrays()))
        with SpooledRecording(segmenter.classifier) as recording:
            recording.append(segmenter._chunk(chunk))
            scores = segmenter._scores(recording, blank_B2=np.zeros((0, 2)))
        result = Result("z", path, over_time=scores).decoded()
        figures = timeline_metrics.timeline_metrics({path: tested}, [result], classes).model
        assert class_tables(figures) == class_tables(reported.figures)
        assert figures_table({"": figures}) == figures_table({"": reported.figures})
