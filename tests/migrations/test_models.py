"""Stored models and exports are in today's form once they are open, and their files stay as they are."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema.published import TrainedSettings
from cocon.datasets.manifest import Video
from cocon.errors import CheckpointError
from cocon.export.parameters import settings_of
from cocon.files import fingerprint, read_json, sha256_of, write_json
from cocon.inference.observed import with_signals
from cocon.inference.readings import with_readings
from cocon.inference.saved_model.config import VERSION, read_config, write_config
from cocon.inference.saved_model.load import Model
from cocon.migrations.exports import upgraded_export
from cocon.own.partners.given_views import GivenViews
from tests.releases.archives import unpacked
from tests.video.test_reading import write_series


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


def test_a_model_of_other_pictures_than_the_colour_frames_is_not_given_these(
    model: Path, tmp_path: Path
) -> None:
    unaffected = read_config(model)
    stored = read_json(model / "model.json") | {"dataset": "kinect", "table": {"series": "first"}}
    del stored["checksum"]
    write_json(model / "model.json", stored | {"checksum": fingerprint(stored)})
    write_config(model, read_config(model))  # as an adaptation does
    config = read_config(model)
    assert config.table == {}
    videos = [Video("take", tmp_path / "take", "", "", {})]
    write_series(videos[0].path, "depth", range(4))
    assert with_readings(videos, config, GivenViews())
    write_series(videos[0].path, "rgb", range(4))
    assert with_readings(videos, unaffected, GivenViews())
    with pytest.raises(CheckpointError, match="has learned other pictures than the colour frames"):
        with_readings(videos, config, GivenViews())


def test_a_model_keeps_the_pretrained_network_that_it_was_trained_on(tmp_path: Path) -> None:
    parameters = read_config(unpacked("0.5.0", tmp_path) / "results/rec/model").extraction["dinov2"]
    variant = TrainedSettings.model_validate_json(settings_of("dinov2", parameters)).variant
    assert not variant.exact_first_layers


def test_an_export_cuts_borders_as_a_new_one() -> None:
    stored = {"cut_borders": True, "legacy_borders": False}
    export = upgraded_export({"views": {"rgb": {"extraction": stored}}, "keypoints": {"cut_borders": True}})
    today = {"cut_borders": True, "empty_borders": True}
    assert export == {"views": {"rgb": {"extraction": today}}, "keypoints": today}


@pytest.mark.parametrize(("options", "is_misread"), [([[], False], True), ([[], False, None, True], False)])
def test_a_model_of_hands_at_the_wrong_depth_opens_and_takes_no_new_files(
    options: list[object], is_misread: bool, tmp_path: Path
) -> None:
    project = unpacked("0.19.0", tmp_path)
    folder = project / "results/tracks/model"
    file = folder / "tracks.observed.npz"
    arrays = dict(np.load(file))
    measures = json.loads(str(arrays["measures"])) | {"options": options}
    measures["layout"] = [[["", "pose_0"], ["", "left_hand_0"]], 3]
    np.savez(file, **arrays | {"measures": np.array(json.dumps(measures))})
    stored = read_json(folder / "model.json")
    del stored["checksum"]
    stored["files"][file.name] = sha256_of(file)
    write_json(folder / "model.json", stored | {"checksum": fingerprint(stored)})

    model = Model(folder)
    assert model.observed["tracks"].is_misread == is_misread
    if is_misread:
        with pytest.raises(CheckpointError, match="has learned misread files of 'tracks'"):
            with_signals([Video("a", project / "tracks/a.csv", "", "", {})], model, GivenViews())
