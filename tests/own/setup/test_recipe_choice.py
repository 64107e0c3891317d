import re
from pathlib import Path

import numpy as np
import pytest
import yaml

from cocon.config import PROGRAM, flat, merged
from cocon.config.load import load_config, load_settings
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.own.setup.new_project import start_project
from cocon.own.setup.recipe_choice import PUBLISHED_MODELS
from cocon.timelines.workflow.events import views_of_steps
from tests.video_files import write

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
    ("subjects", "side", "table", "chosen"),
    [
        ("persons", 6, SLOW, ("recordings", "pose", "persons", False)),
        ("persons", 6, QUICK, ("recordings", "pose", "persons", True)),
        ("persons", 50, QUICK, ("recordings", "pose", "whole", True)),
        ("persons", 50, SLOW, ("recordings", "pose", "whole", True)),
        (None, 20, QUICK, ("recordings", "pose", "persons", True)),
        ("other", 6, SLOW, ("recordings", "mask", "mask", True)),
        ("other", 20, QUICK, ("recordings", "mask", "whole", True)),
    ],
)
def test_the_subject_alone_chooses_the_views(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, subjects, side, table, chosen
) -> None:
    """The recipe, the views beside rgb and flow, the framing, and whether motion is a view."""
    found = {"frames": 4, "convincing": 4, "persons": True}
    monkeypatch.setattr("cocon.own.setup.subjects._look_at", lambda *_: found)
    (videos, events), settings = recorded(tmp_path, side, milliseconds=40), tmp_path / "x.yaml"
    events.write_text(f"video,start,end,label\n{table}")
    monkeypatch.chdir(tmp_path)
    options = {"table": events, "subjects": subjects, "overwrite": True}
    for _ in range(2):  # the second time with stored frames
        start_project(load_settings(), "x", videos, settings, print, **options)
        config = load_config(PROGRAM / "config.yaml", settings)
        name, views = config.datasets["x"].recipe, " ".join(config.views_of("x")[2:])
        recipe = config.recipe_of("x")
        assert (name, views, recipe.clip.framing, recipe.evaluation.motion) == chosen
        has_whole = table == QUICK and recipe.clip.framing == "persons"
        assert ("rgb_whole" in views_of_steps(config, "x")) == has_whole
        Path("results/x/shards").mkdir(parents=True, exist_ok=True)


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
