"""Stored models and exports are in today's form once they are open, and their files stay as they are."""

import shutil
from pathlib import Path

import pytest

from cocon.config.schema.published import TrainedSettings
from cocon.errors import CheckpointError
from cocon.export.parameters import settings_of
from cocon.files import fingerprint, read_json, write_json
from cocon.inference.saved_model.config import VERSION, read_config, write_config
from cocon.migrations.exports import upgraded_export
from tests.releases.archives import unpacked


@pytest.fixture
def model(tmp_path: Path) -> Path:
    return unpacked("0.18.0", tmp_path) / "results/clips/model"


def test_a_model_keeps_its_files_and_its_identity_until_it_is_written_anew(model: Path) -> None:
    stored = read_json(model / "model.json")
    config = read_config(model)
    assert read_json(model / "model.json") == stored
    assert config.checksum == stored["checksum"]
    assert "legacy" not in config.model_dump_json()

    copy = shutil.copytree(model, model.with_name("copy"))
    write_config(copy, config)
    assert read_json(copy / "model.json")["version"] == VERSION
    assert read_config(copy).extraction == config.extraction


def test_an_edit_is_found_even_where_the_upgrade_would_drop_it(model: Path) -> None:
    stored = read_json(model / "model.json")
    del stored["extraction"]["rgb"]["legacy_borders"]
    write_json(model / "model.json", stored)
    with pytest.raises(CheckpointError, match="its checksum is wrong"):
        read_config(model)


def test_a_model_of_other_pictures_than_the_colour_frames_says_so(
    model: Path, caplog: pytest.LogCaptureFixture
) -> None:
    stored = read_json(model / "model.json") | {"dataset": "kinect", "table": {"series": "first"}}
    del stored["checksum"]
    write_json(model / "model.json", stored | {"checksum": fingerprint(stored)})
    assert read_config(model).table == {}
    assert "the model of kinect was trained on other pictures" in caplog.text


def test_a_model_keeps_the_pretrained_network_that_it_was_trained_on(tmp_path: Path) -> None:
    parameters = read_config(unpacked("0.5.0", tmp_path) / "results/rec/model").extraction["dinov2"]
    variant = TrainedSettings.model_validate_json(settings_of("dinov2", parameters)).variant
    assert not variant.exact_first_layers


def test_an_export_cuts_borders_as_a_new_one() -> None:
    stored = {"cut_borders": True, "legacy_borders": False}
    export = upgraded_export({"views": {"rgb": {"extraction": stored}}, "keypoints": {"cut_borders": True}})
    today = {"cut_borders": True, "empty_borders": True}
    assert export == {"views": {"rgb": {"extraction": today}}, "keypoints": today}
