import re
import shutil
from pathlib import Path

import numpy as np
import pytest
import yaml

from benchmarks.video_files import write
from cocon.config import PROGRAM, flat, merged
from cocon.config.compat.defaults import recipe_as_of
from cocon.config.compat.releases import keep_release
from cocon.config.load import load_config, load_settings
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.timelines.workflow.events import views_of_steps
from cocon.workflow.setup.new_project import start_project
from cocon.workflow.setup.recipe_choice import PUBLISHED_MODELS

SLOW, QUICK = "a.mp4,0.2,2,turn\n", "".join(f"a.mp4,{at},{at},hit\n" for at in (0.5, 1, 2))


def recorded(folder: Path, side: int, milliseconds: int = 1000) -> tuple[Path, Path]:
    """A square of ``side`` px crosses a picture of 96 x 96 px; the folder and its table of events."""
    frames = np.full((60, 96, 96, 3), 90, np.uint8)
    for number, frame in enumerate(frames):
        frame[30 : 30 + side, number : number + side] = 240
    (folder / "videos").mkdir()
    write(folder / "videos" / "a.mp4", list(frames), times=range(0, 60 * milliseconds, milliseconds))
    (folder / "events.csv").write_text("video,start,end,label\na.mp4,5,9,turn\n")
    return folder / "videos", folder / "events.csv"


@pytest.mark.parametrize(
    ("side", "changed", "recipe", "views"),
    [
        (30, {}, "recordings", ["rgb", "flow"]),
        (6, {}, "recordings", ["rgb", "flow", "mask"]),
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


@pytest.mark.parametrize(
    ("release", "subjects", "side", "table", "chosen"),
    [
        ("0.10.0", "persons", 6, SLOW, ("recordings", "pose", "persons", False)),
        ("0.10.0", "persons", 6, QUICK, ("recordings", "pose", "persons", True)),
        ("0.10.0", "persons", 50, QUICK, ("recordings", "pose", "whole", True)),
        ("0.9.0", "persons", 6, SLOW, ("recordings", "pose", "persons", False)),
        ("0.9.0", "persons", 50, SLOW, ("recordings", "pose", "whole", True)),
        ("0.9.0", None, 20, QUICK, ("recordings", "pose", "persons", True)),
        ("0.9.0", "other", 6, SLOW, ("recordings", "mask", "mask", True)),
        ("0.9.0", "other", 20, QUICK, ("recordings", "mask", "whole", True)),
        ("0.8.0", "persons", 6, SLOW, ("recordings_cropped", "mask pose", "persons", False)),
        ("0.8.0", "persons", 50, SLOW, ("recordings", "mask pose", "whole", True)),
        ("0.8.0", None, 20, QUICK, ("recordings", "", "whole", True)),
        ("0.8.0", "other", 6, SLOW, ("recordings_cropped", "mask", "mask", True)),
        ("0.8.0", "other", 6, QUICK, ("recordings", "mask", "mask", True)),
        ("0.8.0", "other", 20, SLOW, ("recordings", "mask", "whole", True)),
        ("0.7.0", "other", 6, QUICK, ("recordings_cropped", "mask", "mask", False)),
        ("0.7.0", "other", 20, SLOW, ("recordings", "", "whole", False)),
    ],
)
def test_the_subject_alone_chooses_the_views_but_in_projects_of_earlier_releases(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, release, subjects, side, table, chosen
) -> None:
    """The recipe, the views beside rgb and flow, the framing, and whether motion is a view."""
    found = {"frames": 4, "convincing": 4, "persons": True}
    monkeypatch.setattr("cocon.datasets.own.subjects._look_at", lambda *_: found)
    (videos, events), settings = recorded(tmp_path, side, milliseconds=40), tmp_path / "x.yaml"
    events.write_text(f"video,start,end,label\n{table}")
    keep_release(tmp_path / "results" / "x", release)
    monkeypatch.chdir(tmp_path)
    options = {"table": events, "subjects": subjects, "overwrite": True}
    for _ in range(2):  # the second time with stored frames
        start_project(load_settings(), "x", videos, settings, print, **options)
        config = load_config(PROGRAM / "config.yaml", settings)
        name, views = config.datasets["x"].recipe, " ".join(config.views_of("x")[2:])
        recipe = recipe_as_of(release, config, name, [PROGRAM / "config.yaml", settings])
        assert (name, views, recipe.clip.framing, recipe.evaluation.motion) == chosen
        may_have_whole = release == "0.8.0" or (release, table) == ("0.10.0", QUICK)
        has_whole = may_have_whole and recipe.clip.framing == "persons"
        assert ("rgb_whole" in views_of_steps(config, "x")) == has_whole
        Path("results/x/shards").mkdir(exist_ok=True)


def test_persons_keep_their_mask_where_it_is_chosen_in_the_place_of_pose(tmp_path: Path) -> None:
    (videos, table), settings = recorded(tmp_path, 50), tmp_path / "x.yaml"
    config = load_settings().model_copy(update={"views": ["rgb", "mask"]})
    start_project(config, "x", videos, settings, print, table=table, subjects="persons")
    assert yaml.safe_load(settings.read_text())["datasets"]["x"]["views"] == ["rgb", "mask"]


def test_pretrained_models_are_the_default_of_clips_alone(tmp_path: Path) -> None:
    videos, table = recorded(tmp_path, 30)

    def models(name: str, table: Path | None) -> tuple[str, ...]:
        settings = tmp_path / f"{name}.yaml"
        start_project(
            load_settings(), "x", videos, settings, print, table=table, subjects="other", download=False
        )
        return tuple(yaml.safe_load(settings.read_text())["datasets"]["x"]["published_models"])

    assert models("with_times", table) == models("long", None) == ()
    table.write_text("video,label\na.mp4,turn\n")
    assert models("clips", table) == PUBLISHED_MODELS

    keep_release(tmp_path / "results" / "x", "0.15.0")
    settings = tmp_path / "fit.yaml"
    start_project(
        load_settings(), "x", videos, settings, print, table=table, subjects="other", overwrite=True
    )
    assert yaml.safe_load(settings.read_text())["datasets"]["x"]["published_models"] == ["xclip", "dinov2"]
