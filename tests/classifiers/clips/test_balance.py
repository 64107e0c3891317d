"""Rare classes are found, scores are calibrated, and other views teach: on made-up features."""

from collections.abc import Sequence

import numpy as np
import pytest

from cocon.classifiers.clips.balance import at_full_size, balanced_sample, balanced_targets
from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.pruning import without_negligible
from cocon.classifiers.clips.self_training import self_trained_folds
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.weighting import usable_groups
from cocon.datasets.labelled_split import Split
from cocon.evaluation.label_quality import label_issues
from cocon.features.clips.table import Features

DIMENSIONS = 100
TESTED = 400


def recall_and_score(
    labelled: Sequence[int],
    unlabelled: Sequence[int] | int = 0,
    *,
    noise: float = 3.0,
    noise_of_teacher: float = 0.0,
    seeds: int = 5,
) -> tuple[np.ndarray, float]:
    """Return each class's recall, and the mean score on equally frequent classes, given their sizes."""
    classes = len(labelled)
    parts = [np.repeat(range(classes), sizes) for sizes in (labelled, unlabelled, TESTED // classes)]
    labels_N = np.concatenate(parts)
    ids = list(map(str, range(len(labels_N))))
    labels = dict(zip(ids, parts[0].tolist(), strict=False))
    first_tested = len(ids) - len(parts[2])
    rng = np.random.default_rng(0)

    def view(name: str, deviation: float) -> dict[str, Features]:
        means_ND = rng.normal(size=(classes, DIMENSIONS))[labels_N]
        return {name: Features.of_vectors(ids, rng.normal(means_ND, deviation), name, "cocon")}

    recalls = []
    scores = []
    for _ in range(seeds):
        features = view("dinov2", noise)
        teachers = view("xclip", noise_of_teacher) if noise_of_teacher else {}
        training = TrainingSet(features, labels, {}, ids[len(labels) : first_tested], teachers=teachers)
        x_ND = features["dinov2"].vectors(ids[first_tested:])
        p_NC = training.classifier(classes).probabilities({"dinov2": x_ND})
        recalls.append((p_NC.argmax(1) == parts[2]).reshape(classes, -1).mean(1))
        scores.append(p_NC.max(1).mean())
    return np.mean(recalls, 0), float(np.mean(scores))


def test_targets_grow_with_the_cube_root_of_rarity() -> None:
    targets_NC = balanced_targets(np.eye(3)[[0] * 8 + [1]])
    assert targets_NC[-2:] == pytest.approx(np.array([[1, 0, 0], [0, 2, 0]]))


@pytest.mark.parametrize("unlabelled", [0, (120, 6)])
def test_a_rare_class_is_found_with_few_false_alarms(unlabelled: Sequence[int] | int) -> None:
    (frequent, rare), _ = recall_and_score((120, 6), unlabelled)
    assert rare > 0.7
    assert frequent > 0.93


@pytest.mark.thorough
def test_equally_many_labels_do_not_give_a_rare_class_half_of_the_unlabelled() -> None:
    (frequent, _), _ = recall_and_score((8, 8), (200, 10), noise=2)
    assert frequent > 0.88


@pytest.mark.parametrize(
    ("sizes", "noise", "seeds"), [((120, 12), 4, 8), ((30, 30, 30, 30), 4, 5), ([5] * 200, 1.2, 1)]
)
@pytest.mark.thorough
def test_the_mean_score_is_the_mean_recall(sizes: Sequence[int], noise: float, seeds: int) -> None:
    recall_C, score = recall_and_score(sizes, noise=noise, seeds=seeds)
    assert score == pytest.approx(recall_C.mean(), abs=0.06)


@pytest.mark.thorough
def test_pseudo_labels_do_not_make_a_weak_view_confident() -> None:
    recall_C, score = recall_and_score([3] * 8, 30, noise=6)
    assert score < recall_C.mean() + 0.1


@pytest.mark.thorough
def test_a_better_view_teaches_a_model_that_lacks_it() -> None:
    alone_C, _ = recall_and_score([2] * 5, 40, noise=4)
    taught_C, _ = recall_and_score([2] * 5, 40, noise=4, noise_of_teacher=1)
    assert taught_C.mean() > alone_C.mean() + 0.15


def test_a_sample_keeps_the_rare_classes_whole() -> None:
    labels_N = np.repeat([0, 1, 2], [500, 6, 300])
    assert np.bincount(labels_N[balanced_sample(labels_N, 106)]).tolist() == [50, 6, 50]
    assert balanced_sample(labels_N, 1000).tolist() == list(range(806))


def test_a_rare_class_of_one_group_is_held_out_video_by_video() -> None:
    labels_N = np.array([0, 0, 0, 0, 1, 1])
    groups_N = usable_groups(labels_N, np.array([0, 0, 1, 1, 1, 1]), balanced=True)
    assert np.unique(groups_N, return_inverse=True)[1].tolist() == [0, 0, 1, 1, 2, 3]


def test_a_frequent_class_of_one_group_leaves_the_other_groups_whole() -> None:
    groups_N = usable_groups(np.repeat([0, 1], [4, 5]), np.repeat([0, 1, 2], [2, 2, 5]), balanced=True)
    assert np.unique(groups_N, return_inverse=True)[1].tolist() == [0, 0, 1, 1, 2, 3, 4, 5, 6]


def test_self_trained_folds_hold_out_whole_groups_and_keep_every_class() -> None:
    labels_L = np.array([0, 0, 1, 1, 2, 2])
    groups_N = np.array([0, 1, 1, 2, 2, 0, *range(4)])
    folds = list(self_trained_folds(np.eye(10), labels_L, groups_N))
    assert [fold.held_out.tolist() for fold in folds] == [[0, 5], [1, 2], [3, 4]]
    assert not any(np.isin(groups_N[fold.fitted], groups_N[fold.held_out]).any() for fold in folds)


def test_scores_that_only_know_the_frequencies_favour_no_class_once_restored() -> None:
    labels_N = np.repeat(range(4), 2)
    frequencies_NC = (2 - np.eye(4)[labels_N]) / 7
    assert at_full_size(frequencies_NC, labels_N, np.arange(8)) == pytest.approx(np.full((8, 4), 2 / 7))


def test_the_calibration_of_labels_is_saved_and_changes_no_label() -> None:
    labels_N = np.repeat([0, 1, 2], [5, 40, 40])
    ids = list(map(str, range(len(labels_N))))
    x_ND, new_ND = np.random.default_rng(0).normal(np.eye(3, 20)[labels_N], 0.5, (2, len(ids), 20))
    features = {"flow": Features.of_vectors(ids, x_ND, "flow", "cocon")}
    fitted = TrainingSet(features, dict(zip(ids, labels_N.tolist(), strict=True)), {}).classifier(3)
    p_NC = fitted.probabilities({"flow": new_ND})
    arrays = fitted.arrays()
    assert LinearEnsemble.from_arrays(arrays).probabilities({"flow": new_ND}) == pytest.approx(p_NC, abs=1e-5)
    del arrays["flow.factors"]
    plain_NC = LinearEnsemble.from_arrays(arrays).probabilities({"flow": new_ND})
    assert plain_NC.argmax(1).tolist() == p_NC.argmax(1).tolist()
    assert plain_NC != pytest.approx(p_NC, abs=0.01)


def test_negligible_views_are_left_out_but_no_whole_sensor() -> None:
    shares = without_negligible({"rgb": 0.99, "xclip": 0.005, "imu.signal": 0.005})
    assert shares == pytest.approx({"rgb": 0.99 / 0.995, "imu.signal": 0.005 / 0.995})


@pytest.mark.parametrize(("falls", "disputed"), [(6, []), (20, ["0"])])
def test_a_missed_clip_of_a_rare_class_is_no_label_error(falls: int, disputed: list[str]) -> None:
    labels = {str(number): int(number >= falls) for number in range(100)}
    probabilities = {video: np.eye(2)[label] for video, label in labels.items()} | {"0": np.eye(2)[1]}
    issues = label_issues(Split("1", ("fall", "normal"), labels, {}), probabilities)
    assert [issue.video for issue in issues] == disputed
