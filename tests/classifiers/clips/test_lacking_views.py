"""A clip is learned from and classified with the observed views that it has."""

import numpy as np
import pytest

from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.features.clips.table import Features

LABELS = {f"clip{number}": number % 3 for number in range(30)}
IDS = list(LABELS)
#: the first clips have no sensor
LACKING = 4


@pytest.fixture
def features() -> dict[str, Features]:
    generator = np.random.default_rng(0)
    tables = {}
    for view, ids in (("rgb", IDS), ("imu.signal", IDS[LACKING:])):
        x_ND = np.tile(np.eye(3), 2)[[LABELS[clip] for clip in ids]] + generator.normal(0, 0.1, (len(ids), 6))
        tables[view] = Features.of_vectors(ids, x_ND.astype(np.float32), view, "cmc")
    return tables


def test_clips_that_lack_a_view_are_kept_and_classified(features: dict[str, Features]) -> None:
    training = TrainingSet(features, LABELS, {})
    assert training.ids == IDS
    p_NC = training.classifier(3).probabilities(
        {view: table.vectors(IDS) for view, table in features.items()}
    )
    assert p_NC.argmax(1).tolist() == list(LABELS.values())


def test_without_the_sensor_a_stored_classifier_answers_like_one_of_the_video_alone(
    features: dict[str, Features],
) -> None:
    both = LinearEnsemble.from_arrays(TrainingSet(features, LABELS, {}).classifier(3).arrays())
    x = {view: table.vectors(IDS) for view, table in features.items()}
    expected_NC = TrainingSet({"rgb": features["rgb"]}, LABELS, {}).classifier(3).probabilities(x)

    np.testing.assert_allclose(both.probabilities({"rgb": x["rgb"]}), expected_NC, atol=1e-5)
    is_same_N = np.isclose(both.probabilities(x), expected_NC, atol=1e-5).all(1)
    assert np.flatnonzero(is_same_N).tolist() == list(range(LACKING))
