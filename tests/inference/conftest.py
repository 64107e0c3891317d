from collections.abc import Iterator
from pathlib import Path

import pytest

from cocon.inference.saved_model.load import Model
from cocon.inference.views.extraction import Machine
from tests.inference.project import Project


@pytest.fixture(scope="module", autouse=True)
def forked_workers(warm_python: None) -> None:
    """Each would import transformers for the pretrained model."""


@pytest.fixture(scope="session")
def project(tmp_path_factory: pytest.TempPathFactory) -> Project:
    return Project.made_in(tmp_path_factory.mktemp("colours"))


@pytest.fixture(scope="session")
def folder(project: Project, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A model of the view rgb."""
    return project.model(tmp_path_factory.mktemp("model") / "model", ["rgb"])


@pytest.fixture(scope="session")
def model(folder: Path) -> Iterator[Model]:
    with Model(folder, Machine("cpu", 1)) as opened:
        yield opened
