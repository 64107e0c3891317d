"""A ``VideoClassifier`` that an earlier release has pickled opens with its classes and its model."""

import pickle
from pathlib import Path

import pytest

import cocon
from cocon.errors import CheckpointError
from tests.releases.archives import unpacked


@pytest.fixture(scope="module")
def model(tmp_path_factory: pytest.TempPathFactory) -> cocon.VideoClassifier:
    project = unpacked("0.5.0", tmp_path_factory.mktemp("project"))
    return cocon.load(min(project.glob("results/*/model")))


def without_its_model(model: cocon.VideoClassifier, folder: Path, checksum: str) -> bytes:
    """The pickle of 0.5.0, which names a folder."""
    later = ("interpreters", "model_views", "_copy", "_folder", "_interpreters")
    estimator = cocon.VideoClassifier.__new__(cocon.VideoClassifier)
    vars(estimator).update({name: value for name, value in vars(model).items() if name not in later})
    vars(estimator).update(folder_=folder, _checksum=checksum)
    return pickle.dumps(estimator)


def test_a_pickle_that_names_a_folder_gets_its_model(model: cocon.VideoClassifier) -> None:
    checksum = model._model.config.checksum
    with pickle.loads(without_its_model(model, model.folder_, checksum)) as loaded:
        assert loaded._model.config.checksum == checksum
        assert loaded.classes_.tolist() == model.classes_.tolist()
        assert loaded.get_params() == model.get_params()


def test_another_model_in_that_folder_is_refused(model: cocon.VideoClassifier) -> None:
    with pytest.raises(CheckpointError, match="holds a different model"):
        pickle.loads(without_its_model(model, model.folder_, "0" * 64))


def test_a_pickle_with_the_module_of_0_6_0(model: cocon.VideoClassifier) -> None:
    today = pickle.dumps(model, protocol=2)  # which has the names as lines of text
    stored = today.replace(b"cocon.inference.saved_model.copy\n", b"cocon.inference.model_copy\n")
    assert stored != today
    with pickle.loads(stored) as loaded:
        assert loaded._model.config.checksum == model._model.config.checksum
