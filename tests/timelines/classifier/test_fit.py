from dataclasses import replace

import numpy as np
import pytest

from cocon.timelines.classifier import classifier, constants, ridge
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.fit import Effort, fit
from cocon.timelines.classifier.learner import learn
from cocon.timelines.classifier.targets import pooled_sample, sample_of
from cocon.timelines.evaluation.prediction import predict
from cocon.timelines.evaluation.result import measure
from cocon.timelines.features.components import Projection, StepFeatures
from cocon.timelines.features.tracks import Track, Windows
from tests.timelines.classifier.made_up import annotated

PROJECTIONS = {"rgb": Projection(np.zeros(8), np.ones(8), np.eye(8))}


@pytest.fixture(scope="module")
def cued() -> Annotated:
    """Two responses look alike, and only a cue 8 s before tells them apart."""
    random, marked = np.random.default_rng(0), {}
    for name in "vwxyz":
        trials = zip(range(0, 120, 20), random.permutation([0, 1] * 3), strict=True)
        marked[name] = [
            row
            for at, c in trials
            for row in [(at + 1, at + 4, f"cue{c}"), (at + 12, at + 15, f"response{c}")]
        ]
    return annotated(marked, 120, looks_like={"response1": "response0"})


@pytest.fixture(scope="module")
def fitted(cued: Annotated) -> StepClassifier:
    return fit(cued.in_turn[0][0], PROJECTIONS, Effort(600, 150, 16))


def test_the_long_context_gets_the_classes_that_need_it(
    cued: Annotated, fitted: StepClassifier, monkeypatch: pytest.MonkeyPatch
) -> None:
    others, own = cued.in_turn[0]
    monkeypatch.setattr(constants, "POOLED", 1)
    without = fit(others, PROJECTIONS, Effort(600, 150, 16))
    alone, joined = (measure(own, predict(own, each), 0.2).f1[-1] for each in (without, fitted))
    assert alone < 0.9
    assert joined == 1
    short, long = fitted.heads
    assert (short.shares_C > long.shares_C).tolist() == [True, True, False, False], "cues, and responses"


@pytest.mark.parametrize(("seconds", "pause"), [(4, 3), (6, 1), (1, 6)])
def test_pooling_blurs_neither_short_events_nor_short_pauses(seconds: int, pause: int) -> None:
    marked = [(at, at + seconds, "a") for at in range(1, 140, seconds + pause)]
    data = annotated(dict.fromkeys("xyz", marked), 145)
    others, own = data.in_turn[0]
    fitted = fit(others, PROJECTIONS, Effort(600, 100, 16))
    assert predict(own, fitted).events[0] == pytest.approx(own.events[0], abs=0.3)


def test_a_long_track_is_scored_in_parts_with_the_same_result(
    cued: Annotated, fitted: StepClassifier, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole_TC = fitted.scores(cued.tracks[0]).p_TC
    monkeypatch.setattr(classifier, "_BATCH", 70)
    np.testing.assert_allclose(fitted.scores(cued.tracks[0]).p_TC, whole_TC, atol=1e-5)


def test_a_row_more_or_less_hardly_changes_the_shares() -> None:
    shares = []
    for stop in (150, 154, 158):
        table = annotated({"x": [(at, at + 2, "a") for at in range(1, stop, 4)]}, 160)
        shares.append([head.shares_C[0] for head in fit(table, PROJECTIONS, Effort(800, 100, 16)).heads])
    assert np.ptp(shares, axis=0).max() < 0.05


def test_invariant_views_count_most_where_the_others_change_with_the_room() -> None:
    data = annotated({name: [(at, at + 3, "ab"[at % 2]) for at in range(0, 60, 5)] for name in "wxyz"}, 60)
    projections = dict.fromkeys(("rgb", "motion"), PROJECTIONS["rgb"])
    for steady, turned in (("motion", "rgb"), ("rgb", "motion")):
        tracks = [
            track._replace(
                components={steady: (z_TK := track.components["rgb"]), turned: np.roll(z_TK, room, 1)}
            )
            for room, track in enumerate(data.tracks)
        ]
        fitted = fit(replace(data, tracks=tracks), projections, Effort(600, 100, 16))
        share_C = sum(head.shares_C for head in fitted.heads if list(head.kernel.scales) == ["motion"])
        assert np.all(share_C > 0.6 if steady == "motion" else share_C < 0.3)
        assert sum(head.shares_C for head in fitted.heads) == pytest.approx([1, 1])


def test_a_view_that_generalises_counts_alone_beside_one_that_changes_with_the_room() -> None:
    data = annotated({name: [(at, at + 3, "ab"[at % 2]) for at in range(0, 60, 5)] for name in "wxyz"}, 60)
    tracks = [
        track._replace(components={"flow": (z_TK := track.components["rgb"]), "rgb": np.roll(z_TK, room, 1)})
        for room, track in enumerate(data.tracks)
    ]
    projections = dict.fromkeys(("rgb", "flow"), PROJECTIONS["rgb"])
    fitted = fit(replace(data, tracks=tracks), projections, Effort(600, 100, 16))
    alone = {
        view: head.shares_C for head in fitted.heads for view in head.kernel.scales if head.inputs.pooled == 2
    }
    assert np.all(alone["flow"] > 2 * alone.get("rgb", 0))
    assert np.all(alone["flow"] > 0.3), "its prior share is a sixth"


def test_only_a_recording_of_few_frames_is_scored_by_the_sparse_silhouette() -> None:
    data, views = annotated({"x": [(3, 8, "a"), (15, 21, "a")]}, 30), ("silhouette", "silhouette_sparse")
    z_TK = data.tracks[0].components["rgb"]
    track = data.tracks[0]._replace(components=dict.fromkeys(views, z_TK))
    fitted = fit(replace(data, tracks=[track]), dict.fromkeys(views, PROJECTIONS["rgb"]), Effort(150, 50, 16))
    stored = StepClassifier.from_arrays(fitted.arrays())
    for apart, (read, unread) in ((0.05, views), (1 / 3, views[::-1])):
        frames = Track(apart * np.arange(150), apart * 150, {read: z_TK, unread: np.nan * z_TK})
        p_TC = stored.scores(frames.resampled(apart).part(slice(0, 60))).p_TC
        assert p_TC[[5, 12, 18, 37, 43, 55], 0].round().tolist() == [0, 0, 1, 1, 0, 0]


def test_a_stored_classifier_depends_on_no_constant(
    cued: Annotated, fitted: StepClassifier, monkeypatch: pytest.MonkeyPatch
) -> None:
    before, arrays = predict(cued, fitted), fitted.arrays()
    for name in filter(str.isupper, dir(constants)):
        monkeypatch.delattr(constants, name)
    monkeypatch.setattr(ridge, "WINDOWS", Windows((1,), (1,), (1,)))
    after = predict(cued, StepClassifier.from_arrays(arrays))
    np.testing.assert_allclose(after.curve.p_NC, before.curve.p_NC, atol=1e-6)
    np.testing.assert_allclose(np.concatenate(after.events), np.concatenate(before.events), atol=1e-3)


def test_features_that_the_components_do_not_keep_are_unfamiliar(cued: Annotated) -> None:
    known = cued.tracks[0]
    instants = {"rgb": StepFeatures({}, {"v": known.components["rgb"]}, PROJECTIONS["rgb"])}
    stored = StepClassifier.from_arrays(learn(cued, instants, Effort(200, 20, 16)).arrays())
    strange = known._replace(components={"rgb": known.components["rgb"] / 2})
    assert (stored.unfamiliar_views([known]), stored.unfamiliar_views([strange])) == ([], ["rgb"])


def test_a_rare_class_is_spread_over_the_folds() -> None:
    for first in range(9):
        rare = {first, (first + 5) % 10}
        marked = {f"r{n}": [(1, 3, "walk"), (5, 6, "rare" if n in rare else "walk")] for n in range(10)}
        assert sorted(len(own.events[0]) for _, own in annotated(marked, 8).in_turn) == [0, 0, 0, 1, 1]


def test_one_recording_has_folds_of_stretches_with_gaps() -> None:
    others, own = annotated({"x": [(5, 9, "a"), (38, 45, "a")]}, 200).in_turn[1]
    assert own.known_K2.tolist() == [[40, 80]]
    assert others.known_K2.tolist() == [[0, 37], [83, 200]]
    assert (others.events[0].tolist(), own.events[0].tolist()) == ([[5, 9]], [[40, 45]])


def test_merging_equal_steps_leaves_the_regression_as_it_is(cued: Annotated) -> None:
    sample = sample_of(cued, ["rgb"], 2000)
    assert sample
    merged, row_N = pooled_sample(sample, 4)
    assert len(merged.weights_N) < len(row_N) / 2
    contexts = {"rgb": np.random.default_rng(0).normal(size=(len(merged.weights_N), 1, 5)).astype(np.float32)}
    kernel = ridge.Kernel.fit(contexts, merged.weights_N, 50)
    k_RM = kernel(contexts)
    _, p_NC = ridge.Regression.fit(kernel, k_RM[row_N], sample.targets_NC, sample.weights_N, sample.folds_N)
    _, p_RC = ridge.Regression.fit(
        kernel, k_RM, merged.targets_NC, merged.weights_N, merged.folds_N, len(row_N) / len(k_RM)
    )
    np.testing.assert_allclose(p_RC[row_N], p_NC, atol=1e-3)


@pytest.mark.parametrize(("seconds", "apart"), [(40, 0.5), (120, 1.0)])
def test_points_get_their_threshold_and_spacing_from_the_table(
    seconds: int, apart: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    starts = range(2, seconds, 4)
    visible = annotated({name: [(at, at + 0.2, "hit") for at in starts] for name in "xyz"}, seconds)
    data = replace(visible, events=[visible.events[0][:, [0, 0]]], points=(True,))
    monkeypatch.setattr(constants, "PEAK", 1.0)  # which no score exceeds
    fitted = fit(data, PROJECTIONS, Effort(600, 150, 16))
    assert fitted.decoding.peaks[0].apart == apart
    assert measure(data, predict(data, fitted), 0.2).f1[-1] > 0.95


@pytest.mark.parametrize(("seconds", "longest"), [(4, 4), (40, 12)])
def test_only_long_events_get_the_longest_context(seconds: int, longest: int) -> None:
    data = annotated({name: [(10, 10 + seconds, "sleep")] for name in "xyz"}, 90)
    tracks = [track._replace(components={"motion": track.components["rgb"]}) for track in data.tracks]
    fitted = fit(replace(data, tracks=tracks), {"motion": PROJECTIONS["rgb"]}, Effort(600, 150, 16))
    assert max(head.inputs.pooled for head in fitted.heads) == longest
