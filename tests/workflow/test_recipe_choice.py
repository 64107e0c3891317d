import re
import shutil
from pathlib import Path

import numpy as np
import pytest
import yaml

from benchmarks.video_files import write
from cocon.config import PROGRAM, flat, merged
from cocon.config.compat.releases import keep_release
from cocon.config.load import load_config, load_settings
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.workflow.new_project import start_project
from cocon.workflow.recipe_choice import PUBLISHED_MODELS, usual_models


def recorded(folder: Path, side: int) -> tuple[Path, Path]:
    """A square of ``side`` px crosses a picture of 96 x 96 px; the folder and its table of events."""
    frames = np.full((60, 96, 96, 3), 90, np.uint8)
    for number, frame in enumerate(frames):
        frame[30 : 30 + side, number : number + side] = 240
    (folder / "videos").mkdir()
    write(folder / "videos" / "a.mp4", list(frames), times=range(0, 60_000, 1000))
    (folder / "events.csv").write_text("video,start,end,label\na.mp4,5,9,turn\n")
    return folder / "videos", folder / "events.csv"


@pytest.mark.parametrize(
    ("side", "changed", "recipe", "views"),
    [
        (30, {}, "recordings", ["rgb", "flow"]),
        (6, {}, "recordings_cropped", ["rgb", "flow", "mask"]),
        (30, {"recipes": {"small": {"clip": {"stride": 2}}}}, "small", ["rgb", "flow", "mask"]),
    ],
)
def test_only_a_small_subject_is_cropped_and_a_changed_recipe_is_used(
    tmp_path: Path, side: int, changed: dict, recipe: str, views: list[str], caplog: pytest.LogCaptureFixture
) -> None:
    (videos, table), settings = recorded(tmp_path, side), tmp_path / "x.yaml"
    config = load_config(
        PROGRAM / "config.yaml", overrides=merged(as_snakemake_reads(PROGRAM / "config.yaml"), changed)
    )
    start_project(config, "x", videos, settings, print, table=table, published_models=(), subjects="other")
    section = yaml.safe_load(settings.read_text())["datasets"]["x"]
    assert (section["recipe"], section["views"]) == (recipe, views)
    assert ("you have changed its clip.stride." in caplog.text) == bool(changed)
    assert ("you have changed" if changed else "What moves covers") in settings.read_text()


def test_the_settings_give_a_reason_for_each_chosen_value(tmp_path: Path) -> None:
    (videos, table), settings = recorded(tmp_path, 6), tmp_path / "x.yaml"
    overrides = {"datasets": {"x": {"shards": 7}}}
    start_project(
        load_settings(), "x", videos, settings, print, table=table, subjects="other", overrides=overrides
    )
    text = settings.read_text()
    explained = [(key, yaml.safe_load(value)) for key, value in re.findall(r"^# +(\S+) = (.*)", text, re.M)]
    written = [(key.split(".", 2)[2], value) for key, value in flat(yaml.safe_load(text)).items()]
    assert sorted(explained) == sorted(each for each in written if each[0] not in ("kind", "videos", "table"))
    assert "since the table has times.\n#     untrimmed = true" in text


@pytest.mark.parametrize(
    ("release", "chosen"),
    [("0.5.0", ("small", None, 2)), ("0.6.0", ("small", True, 2)), ("0.7.0", ("recordings", True, 0))],
)
def test_a_repeated_fit_chooses_as_its_release_did(tmp_path: Path, release: str, chosen: tuple) -> None:
    (videos, table), settings = recorded(tmp_path, 30), tmp_path / "fit.yaml"
    shutil.copy(videos / "a.mp4", videos / "b.mp4")
    table.write_text(table.read_text() + "b.mp4,5,9,turn\n")
    keep_release(tmp_path / "results" / "x", release)
    start_project(
        load_settings(), "x", videos, settings, print, table=table, subjects="other", overwrite=True
    )
    section = yaml.safe_load(settings.read_text())["datasets"]["x"]
    assert (section["recipe"], section.get("untrimmed"), len(section["published_models"])) == chosen


def test_pretrained_models_are_the_default_of_clips_alone(tmp_path: Path) -> None:
    videos, table = recorded(tmp_path, 30)
    assert usual_models(videos, table) == usual_models(videos, None) == ()
    table.write_text("video,label\na.mp4,turn\n")
    assert usual_models(videos, table) == PUBLISHED_MODELS
