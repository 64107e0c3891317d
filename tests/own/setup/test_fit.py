"""``fit`` makes its choices once, so that a later release does not train again for other ones."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from cocon.own.setup import fit
from tests.own.split.test_recordings import video

WIDE = {"recipes": {"small": {"network": {"width": 32}}}}


@pytest.fixture(autouse=True)
def without_training(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(fit, "_run", lambda *_: None)
    monkeypatch.setattr("cocon.own.setup.chooser.subjects_in", lambda *_, **__: "persons")
    for seed in range(6):
        video(Path("videos", "ab"[seed % 2], f"{seed}.mp4"), seed, 10)


def fitted(**arguments: Any) -> dict[str, Any]:
    """The settings that a call leaves."""
    usual = {"columns": None, "recipe": None, "published_models": None, "overrides": {}}
    with fit.trained(Path("run"), Path("videos"), None, cores=1, verbose=False, **usual | arguments):
        return yaml.safe_load(Path("run/fit.yaml").read_text())


def choose_as_another_release() -> None:
    settings = Path("run/fit.yaml")
    settings.write_text(settings.read_text().replace("mobilenet", "dinov2"))


@pytest.mark.parametrize(
    ("first", "second", "stays"),
    [
        ({}, {}, True),
        ({"overrides": WIDE, "recipe": "small"}, {"overrides": WIDE, "recipe": "small"}, True),
        ({}, {"overrides": WIDE}, False),
        ({"overrides": WIDE}, {}, False),
        ({"recipe": "large"}, {}, False),
        ({}, {"recipe": "large"}, False),
    ],
)
def test_the_choices_stay_unless_the_arguments_change(
    first: dict[str, Any], second: dict[str, Any], stays: bool
) -> None:
    fitted(**first)
    choose_as_another_release()
    settings = fitted(**second)
    assert ("dinov2" in settings["datasets"]["videos"]["published_models"]) == stays
    assert settings.get("recipes") == second.get("overrides", {}).get("recipes")
    assert fitted(**second) == settings
