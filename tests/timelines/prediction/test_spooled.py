import tracemalloc
from collections.abc import Iterator
from dataclasses import replace

import numpy as np
import pytest

from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.fit import Effort, fit
from cocon.timelines.features.components import Projection
from cocon.timelines.features.presence import ABSENT, MOVING
from cocon.timelines.features.tracks import Chunk, tracks_of
from cocon.timelines.migrations.event_classifiers import former_tracks
from cocon.timelines.migrations.event_network import read_head
from cocon.timelines.prediction import spooled
from cocon.timelines.prediction.spooled import SpooledRecording
from tests.timelines.classifier.made_up import annotated


@pytest.fixture(scope="module")
def classifier() -> StepClassifier:
    """Its heads are centred, and pool three and four time steps; one has the network of earlier releases."""
    data = annotated({name: [(at, at + 4, "a") for at in range(1, 140, 7)] for name in "xyz"}, 145)
    fitted = fit(data, {"rgb": Projection(np.zeros(8), np.ones(8), np.eye(8))}, Effort(300, 40, 8))
    shapes = {"input": (4, 16, 1), "dilated": (6, 4, 4, 3), "mixing": (6, 4, 4, 1), "output": (1, 4, 1)}
    shapes |= {f"{name}_bias": shape[:-2] for name, shape in shapes.items()}
    random, (short, long) = np.random.default_rng(0), fitted.heads
    network = {f"network.{name}": random.normal(0, 0.3, shape) for name, shape in shapes.items()}
    former = read_head(short.arrays() | network | {"pooled": np.array(3)})
    assert (former.reach, long.inputs) == (300 + 63, (8, 4, 151))
    return replace(fitted, heads=[former, long])


def chunks(count: int, frames: int, width: int = 8) -> Iterator[Chunk]:
    """Of 48 s each; the third is missing."""
    random = np.random.default_rng(0)
    for number in (0, 1, *range(3, count)):
        z_TK = random.normal(0, 0.3, (frames, width)).astype(np.float16)
        presence_T = random.choice(np.int8([ABSENT, MOVING]), frames)
        yield Chunk(48 * np.linspace(number, number + 1, frames + 1), {"rgb": z_TK}, presence_T)


@pytest.mark.parametrize("sampling", [tracks_of, former_tracks])
@pytest.mark.parametrize("frames", [143, 240, 287])
def test_sections_have_the_scores_of_the_whole(classifier, sampling, frames: int, monkeypatch) -> None:
    monkeypatch.setattr(spooled, "_SECTION", 499)
    monkeypatch.setattr(spooled, "_IN_MEMORY", 9000)
    classifier, given = replace(classifier, sampling=sampling), list(chunks(16, frames))
    whole = [classifier.scores(track) for track in classifier.tracks(given)]
    with SpooledRecording(classifier) as recording:
        for chunk in given:
            recording.append(chunk)
        sections = list(recording.scores())
        np.testing.assert_equal(list(recording), given)
    assert len(sections) > 4
    assert {each.end for each in sections} - {each.start for each in sections} == {96, 768}
    for name in ("times_T", "p_TC", "presence_T", "boundaries_T2C"):
        found, expected = (np.concatenate([getattr(each, name) for each in own]) for own in (sections, whole))
        np.testing.assert_allclose(found, expected, atol=2e-3, rtol=0)


@pytest.mark.thorough
def test_features_are_not_held_in_memory(classifier: StepClassifier) -> None:
    def peak(hours: int) -> int:
        tracemalloc.start()
        try:
            with SpooledRecording(classifier) as recording:
                for chunk in chunks(75 * hours, 240, width=192):
                    recording.append(chunk)
                list(recording.scores())
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    features_of_an_hour = 18_000 * 192 * 2
    assert (peak(10) - peak(2)) / 8 < features_of_an_hour / 4
