"""What the login node fetches before the first job."""

from typing import Any

import pytest

from cocon.workflow.checks import prerequisites
from tests.workflow.conftest import config_with

TAUGHT = ["rgb", "pose"]


@pytest.mark.parametrize(
    ("views", "keys", "jobs", "expected"),
    [
        (TAUGHT, {}, [("teach", None)], ["network", "mobilenet"]),
        (TAUGHT, {}, [("features", "mobilenet")], ["network"]),
        (["rgb"], {}, [("instants", "mobilenet")], ["network"]),
        (["rgb"], {}, [("model", None)], ["network"]),
        (["rgb"], {"model_views": ["rgb"]}, [("model", None)], []),
        (TAUGHT, {}, [("model", None), ("features", "rgb"), ("evaluate_features", "mobilenet")], []),
        (TAUGHT, {}, [("download", "mobilenet"), ("teach", None)], []),
        (["rgb"], {"published_models": ["xclip"]}, [("model", None)], []),
    ],
)
def test_mobilenet_is_fetched_for_the_jobs_that_run_it(
    views: list[str], keys: Any, jobs: Any, expected: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Copied results have the receipt of its download, but not the cache."""
    fetched: list[str] = []
    monkeypatch.setattr(prerequisites, "untaught_file", lambda: fetched.append("network"))
    monkeypatch.setattr(prerequisites, "model_files", fetched.append)
    config = config_with(mine={"published_models": ["mobilenet"], **keys}, views=views)
    prerequisites.fetch_other_files(config, [(rule, "mine", view) for rule, view in jobs])
    assert fetched == expected
