"""Features that stay in their files give the answers of those in memory, and no job holds them all."""

import tracemalloc
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
import pytest

from cocon.classifiers.clips.constants import PENALTY
from cocon.classifiers.clips.direction import direction_matters
from cocon.classifiers.clips.model import Examples, fit_weighted
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.config.schema import Linear, Retrieval
from cocon.config.schema.evaluation import ClassifierSwitches
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import Video
from cocon.evaluation import linear, retrieval
from cocon.evaluation.fusion import fuse_weighted
from cocon.evaluation.label_quality import held_out_probabilities
from cocon.evaluation.multi_label import LabelScores
from cocon.evaluation.relations import agreement_on_classes
from cocon.evaluation.scores import ClassScores, NeighbourScores
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import Features, read_features, write_features
from tests.evaluation.conftest import TASK

VIEWS = ("rgb", "flow")
CLASSES = 4
STANDARDISED = Retrieval(standardise=True)
Tables = Mapping[str, Features]


@dataclass(frozen=True)
class Stored:
    """Clips, and the file of each view's features."""

    videos: list[Video]
    split: Split
    groups: dict[str, str]
    files: dict[str, Path]

    def read(self) -> dict[str, Features]:
        return {view: read_features(path) for view, path in self.files.items()}


def store(folder: Path, clips: int, width: int) -> Stored:
    """Half of the clips are one group, and the others stand alone. Each view has ``width`` features."""
    videos = []
    for number in range(clips):
        role = "test" if number % 5 == 0 else "train"
        group = "first half" if number < clips // 2 else ""
        videos.append(Video(f"clip{number}", "", str(number % CLASSES), group, {"1": role}))
    generator = np.random.default_rng(0)
    files = {view: folder / f"{view}.h5" for view in VIEWS}
    for view, path in files.items():
        means_ND = generator.normal(size=(CLASSES, width))[np.arange(clips) % CLASSES]
        x_ND = (means_ND + 2 * generator.normal(size=means_ND.shape)).astype(np.float32)
        features = Features.of_vectors([video.id for video in videos], x_ND, view, "cocon")
        write_features(path, replace(features, unmirrored=x_ND))
    return Stored(videos, labelled_split(videos, "1"), {video.id: video.group for video in videos}, files)


@pytest.fixture(scope="module")
def few(tmp_path_factory: pytest.TempPathFactory) -> Stored:
    return store(tmp_path_factory.mktemp("few"), 700, 30)


@pytest.fixture(scope="module")
def many(tmp_path_factory: pytest.TempPathFactory) -> Stored:
    return store(tmp_path_factory.mktemp("many"), 10_000, 300)


def hold_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shrink the limits, so that small projects take the way of large ones."""
    monkeypatch.setattr("cocon.features.clips.rows.MAX_HELD_BYTES", 0)
    monkeypatch.setattr("cocon.classifiers.clips.ridge._BATCH", 200)


def of_ensemble(stored: Stored, tables: Tables) -> np.ndarray:
    scores, _ = fuse_weighted(TASK, stored.split, stored.groups, tables, Linear())
    assert isinstance(scores, ClassScores)
    return scores.probabilities


def of_search(stored: Stored, tables: Tables) -> np.ndarray:
    scores, _ = fuse_weighted(TASK, stored.split, stored.groups, tables, STANDARDISED)
    assert isinstance(scores, NeighbourScores)
    return scores.similarity


def of_model(stored: Stored, tables: Tables) -> np.ndarray:
    examples = Examples.of(stored.videos, "1", 0, self_training=False)
    classifier, *_ = fit_weighted(examples, tables, "mask", ClassifierSwitches(cheapest_views=True))
    return np.array(list(classifier.held_out.values()))


def of_audit(stored: Stored, tables: Tables) -> np.ndarray:
    settings = EnsembleSettings(ensemble_views="weighted")
    probabilities, _ = held_out_probabilities(stored.split, stored.groups, tables, settings)
    return np.array(list(probabilities.values()))


def of_several_labels(stored: Stored, tables: Tables) -> np.ndarray:
    return LabelScores.of_split(TASK, tables, stored.videos).scores_NC


def of_probe(stored: Stored, tables: Tables) -> np.ndarray:
    return linear.evaluate(TASK, stored.split, tables["rgb"].without_mirror(), Linear()).probabilities


def of_direction(stored: Stored, tables: Tables) -> np.ndarray:
    return np.array(direction_matters(tables, stored.videos, "1"), float)


def of_summary(stored: Stored, tables: Tables) -> np.ndarray:
    labels = {video.id: video.label for video in stored.videos}
    return np.array(agreement_on_classes(tables.values(), labels))


Job = Callable[[Stored, Tables], np.ndarray]
#: The most that each job may allocate, as a multiple of the features. A search holds its gallery, and a probe
#: the training clips of its view. All else is what does not grow with the features.
MEMORY_OF_JOBS: dict[Job, float] = {
    of_ensemble: 0.7,
    of_search: 1.5,
    of_model: 0.7,
    of_audit: 0.7,
    of_several_labels: 0.7,
    of_probe: 1.5,
    of_direction: 0.4,
    of_summary: 0.4,
}


@pytest.mark.parametrize("job", MEMORY_OF_JOBS)
def test_blocks_give_the_answers_of_whole_arrays(
    job: Job, few: Stored, monkeypatch: pytest.MonkeyPatch
) -> None:
    expected = job(few, few.read())
    hold_nothing(monkeypatch)
    np.testing.assert_allclose(job(few, few.read()), expected, atol=1e-4)


@pytest.mark.parametrize(("job", "copies"), MEMORY_OF_JOBS.items())
@pytest.mark.thorough
def test_no_job_copies_the_features(
    job: Job, copies: float, few: Stored, many: Stored, monkeypatch: pytest.MonkeyPatch
) -> None:
    hold_nothing(monkeypatch)
    monkeypatch.setattr("cocon.classifiers.clips.weighting.MAX_VIDEOS", 200)
    monkeypatch.setattr("cocon.classifiers.clips.multi_label.MAX_VIDEOS", 200)
    monkeypatch.setattr("cocon.evaluation.retrieval._QUERIES_AT_ONCE", 32)
    job(few, few.read())  # its imports do not count
    tracemalloc.start()
    try:
        job(many, many.read())
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    feature_bytes = sum(table.vectors(table.ids).nbytes for table in many.read().values())
    assert peak_bytes < copies * feature_bytes


def dense_unit_rows(x_ND: np.ndarray, fitted_MD: np.ndarray) -> np.ndarray:
    z_ND = (x_ND - fitted_MD.mean(0, float)) / fitted_MD.std(0, float)
    return z_ND / np.linalg.norm(z_ND, axis=1, keepdims=True)


def test_the_classifier_is_a_plain_ridge_regression(few: Stored, monkeypatch: pytest.MonkeyPatch) -> None:
    hold_nothing(monkeypatch)
    tables = few.read()
    train = list(few.split.train)
    test = list(few.split.test)
    classifier = TrainingSet(tables, few.split.train, few.groups).classifier(CLASSES)

    def inputs(ids: list[str]) -> np.ndarray:
        parts = [
            share**0.5 * dense_unit_rows(tables[view].vectors(ids), tables[view].vectors(train))
            for view, share in classifier.weights.items()
        ]
        return np.column_stack([*parts, np.ones(len(ids))])

    x_ND = inputs(train)
    y_NC = np.eye(CLASSES)[list(few.split.train.values())] - 1 / CLASSES
    weight_DC = np.linalg.solve(x_ND.T @ x_ND + PENALTY * np.eye(x_ND.shape[1]), x_ND.T @ y_NC)
    expected_MC = inputs(test) @ weight_DC
    logits_MC = sum(
        probe.scaler.unit(tables[view].vectors(test)) @ probe.weight_DC + probe.bias_C
        for view, probe in classifier.probes.items()
    )
    logits_MC -= logits_MC.mean(1, keepdims=True)  # no softmax sees what all classes share
    inverse_temperature = np.vdot(logits_MC, expected_MC) / np.vdot(expected_MC, expected_MC)
    np.testing.assert_allclose(logits_MC / inverse_temperature, expected_MC, atol=1e-5)


def test_the_search_finds_the_largest_mean_cosines(few: Stored, monkeypatch: pytest.MonkeyPatch) -> None:
    hold_nothing(monkeypatch)
    tables = few.read()
    weights = {"rgb": 3.0, "flow": 1.0}
    scores = retrieval.evaluate_views(TASK, few.split, tables, weights, STANDARDISED)
    cosines_NM = np.zeros((len(scores.ids), len(scores.gallery_ids)))
    for view, table in tables.items():
        compared = slice(2 * table.encoder.shape[1])  # the mean and the maximum
        query_ND = table.vectors(scores.ids)[:, compared]
        gallery_MD = table.vectors(scores.gallery_ids)[:, compared]
        of_view_NM = dense_unit_rows(query_ND, gallery_MD) @ dense_unit_rows(gallery_MD, gallery_MD).T
        cosines_NM += weights[view] / 4 * of_view_NM
    largest_NK = -np.sort(-cosines_NM)[:, : scores.neighbours.shape[1]]
    np.testing.assert_allclose(scores.similarity, largest_NK, atol=1e-5)
    np.testing.assert_allclose(np.take_along_axis(cosines_NM, scores.neighbours, 1), largest_NK, atol=1e-5)
