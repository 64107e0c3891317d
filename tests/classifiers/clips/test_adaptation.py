"""A fitted classifier is adapted to the features of another camera."""

from dataclasses import replace

import numpy as np
import pytest

from cocon.classifiers.clips.adaptation import UNLABELLED, Adapted, adapt_classifiers
from cocon.classifiers.clips.domain_shift import matching_weights
from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.novelty import Novelty
from cocon.errors import DatasetError
from tests.classifiers.clips.places import CLASSES, Clips, class_mean, filmed, fitted

HOME = filmed([20, 20, 20], seed=0)
THERE = filmed([50, 50, 50], seed=1, elsewhere=True)
CLASSIFIER, NOVELTY = fitted(HOME)


def adapted_to(clips: Clips, *classifiers: LinearEnsemble, labelled: slice = slice(0)) -> Adapted:
    labels_N = np.full_like(clips.labels_N, UNLABELLED)
    labels_N[labelled] = clips.labels_N[labelled]
    return adapt_classifiers(classifiers or [CLASSIFIER], NOVELTY, clips.x, labels_N, CLASSES)


def accuracy(classifier: LinearEnsemble, clips: Clips = THERE) -> float:
    return class_mean([(clips.labels_N, classifier.probabilities(clips.x))])


@pytest.mark.parametrize("sizes", [[12, 12, 12], [4, 3, 3], [3, 3, 34], [3, 34, 3]])
def test_unlabelled_clips_of_any_mix_undo_the_camera(sizes: list[int]) -> None:
    adapted = adapted_to(filmed(sizes, seed=2, elsewhere=True))
    stored = LinearEnsemble.from_arrays(adapted.classifiers[0].arrays())
    assert adapted.is_new_place
    assert accuracy(CLASSIFIER) < 50
    assert accuracy(stored) > 85


def test_the_clips_of_a_frequent_class_count_less() -> None:
    clips = filmed([3, 3, 34], seed=2, elsewhere=True)
    totals_C = np.bincount(clips.labels_N, matching_weights(CLASSIFIER.probes, clips.x))
    assert totals_C.sum() == pytest.approx(1)
    assert totals_C[2] < 0.8  # of the clips it has 0.85


@pytest.mark.parametrize("sizes", [[12, 12, 12], [3, 3, 34], [30, 0, 0], [0, 5, 5]])
def test_at_home_no_mix_of_classes_changes_anything(sizes: list[int]) -> None:
    adapted = adapted_to(filmed(sizes, seed=2))
    assert not adapted.is_new_place
    assert adapted.classifiers[0] is CLASSIFIER


def test_at_home_a_label_corrects_its_clip_and_spares_the_others() -> None:
    clips = filmed([10, 10, 10], seed=2)
    for x_ND in clips.x.values():
        x_ND[0] = 0.4 * x_ND[0] + 0.6 * x_ND[-1]
    (corrected,) = adapted_to(clips, labelled=slice(1)).classifiers
    assert CLASSIFIER.probabilities(clips.x)[0].argmax() == 2
    assert corrected.probabilities(clips.x)[0].argmax() == 0
    assert accuracy(corrected, filmed([30, 30, 30], seed=3)) > 95


def test_labels_teach_classes_that_look_like_each_other_there() -> None:
    def exchanged(clips: Clips) -> Clips:
        return clips._replace(labels_N=2 - clips.labels_N)

    clips = exchanged(filmed([12, 12, 12], seed=2, elsewhere=True))
    assert accuracy(adapted_to(clips).classifiers[0], exchanged(THERE)) < 40
    assert accuracy(adapted_to(clips, labelled=slice(0, None, 2)).classifiers[0], exchanged(THERE)) > 90


@pytest.mark.parametrize("sizes", [[1, 1, 1], [2, 2, 300]])
def test_a_labelled_clip_of_each_class_helps_also_beside_a_flood(sizes: list[int]) -> None:
    clips = filmed(sizes, seed=2, elsewhere=True)
    assert accuracy(adapted_to(clips, labelled=slice(None)).classifiers[0]) > accuracy(CLASSIFIER) + 20


def test_the_main_classifier_teaches_the_fast_one() -> None:
    probe = CLASSIFIER.probes["flow"]
    useless_DC = np.random.default_rng(9).standard_normal(probe.weight_DC.shape)
    fast = LinearEnsemble({"flow": probe._replace(share=1.0, weight_DC=useless_DC)}, joint=True)
    _, taught = adapted_to(filmed([30, 30, 30], seed=2, elsewhere=True), CLASSIFIER, fast).classifiers
    assert list(taught.weights) == ["flow"]
    assert accuracy(taught) > 80


def test_a_classifier_per_view_is_adapted_too() -> None:
    adapted = adapted_to(filmed([12, 12, 12], seed=2, elsewhere=True), replace(CLASSIFIER, joint=False))
    assert accuracy(adapted.classifiers[0]) > 90


def test_a_view_that_shows_nothing_there_has_no_say() -> None:
    clips = filmed([12, 12, 12], seed=2, elsewhere=True)
    clips.x["flow"][:] = 0.3
    (adapted,) = adapted_to(clips).classifiers
    other_flow = {**THERE.x, "flow": -THERE.x["flow"]}
    assert np.array_equal(adapted.probabilities(THERE.x), adapted.probabilities(other_flow))
    assert accuracy(adapted) > 90


@pytest.mark.parametrize(("lacking", "views_left"), [(slice(0, None, 2), 2), (slice(None), 1)])
def test_clips_may_lack_a_second_camera(lacking: slice, views_left: int) -> None:
    views = ["xclip", "side.video"]
    classifier, _ = fitted(filmed([20, 20, 20], seed=0, views=views))
    clips = filmed([12, 12, 12], seed=2, elsewhere=True, views=views)
    clips.x["side.video"][lacking] = np.nan
    (adapted,) = adapted_to(clips, classifier).classifiers
    assert len(adapted.weights) == views_left
    assert accuracy(adapted) > 90  # without the second camera
    assert accuracy(adapted, filmed([30, 30, 30], seed=3, elsewhere=True, views=views)) > 90


def test_clips_that_cannot_support_it_are_told_what_to_film() -> None:
    with pytest.raises(DatasetError, match="only 6 clips, and adapting takes 8 or more"):
        adapted_to(filmed([2, 2, 2], seed=2, elsewhere=True))
    with pytest.raises(DatasetError, match="no clip shows 'fall', 'lie'"):
        adapted_to(filmed([0, 0, 30], seed=2, elsewhere=True), labelled=slice(None))
    with pytest.raises(DatasetError, match="as if they showed an empty room"):
        adapted_to(THERE.rows(np.zeros(20, int)))


def test_another_camera_is_unfamiliar_and_new_clips_at_home_are_not() -> None:
    stored = Novelty.from_arrays(CLASSIFIER.arrays() | NOVELTY.arrays())
    of_earlier_release = Novelty.of_classifier(CLASSIFIER, training_clips=60)
    assert Novelty.from_arrays(CLASSIFIER.arrays()) is None
    for novelty in (stored, of_earlier_release):
        assert novelty.is_unfamiliar(THERE.x).all()
        assert not novelty.is_unfamiliar(filmed([50, 50, 50], seed=2).x).any()


def test_the_limit_allows_for_what_held_out_groups_differ_in() -> None:
    random = np.random.default_rng(0)
    persons_N = np.arange(70) // 10
    x_ND = 9 * random.standard_normal((7, 2000))[persons_N] + random.standard_normal((70, 2000))
    training = {"xclip": x_ND[:60]}
    new_person = {"xclip": x_ND[60:]}
    assert not Novelty.fit(training, list(map(str, persons_N[:60]))).is_unfamiliar(new_person).any()
    assert Novelty.fit(training, list(map(str, range(60)))).is_unfamiliar(new_person).all()
    of_two_groups = Novelty.fit({"xclip": x_ND[:20]}, list(map(str, persons_N[:20])))
    assert of_two_groups.limit == pytest.approx(0.7 + np.log(21 / 17))


def test_a_strange_scene_is_noticed_even_if_little_changes_in_it() -> None:
    home = filmed([20, 20, 20], seed=0, views=["mobilenet"])
    classifier, novelty = fitted(home)
    calm_1D = home.x["mobilenet"].mean(0, keepdims=True)
    calm_1D[:, : calm_1D.shape[1] // 3] += 2
    assert novelty.is_unfamiliar({"mobilenet": calm_1D}).all()
    assert Novelty.of_classifier(classifier, training_clips=60).is_unfamiliar({"mobilenet": calm_1D}).all()
