from pathlib import Path

import numpy as np
import pytest
import yaml

from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.own.commands.run_folder import describe_folder
from cocon.own.commands.run_guide import Choices
from cocon.own.setup.new_project import start_project
from cocon.timelines.recordings.time_step import time_step_of
from tests.releases.archives import begin_with
from tests.timelines.classifier.made_up import Marked, rows_of
from tests.video_files import write

CONFIG = PROGRAM / "config.yaml"
SLOW = [(at, at + 4.0, "groom") for at in range(0, 80, 10)]
POINTS = [(at + 6.0, at + 6.0, "peck") for at in range(0, 80, 10)]


@pytest.mark.parametrize(
    ("marked", "rate", "seconds", "reason"),
    [
        (SLOW, 25, 0.2, "no class is too quick"),
        ([*SLOW, (5, 5.04, "groom"), (7, 7, "slip")], 25, 0.2, "no class is too quick"),
        (
            [(at / 25, (at + 1) / 25, "a row per frame") for at in range(100)],
            25,
            0.2,
            "no class is too quick",
        ),
        (SLOW + POINTS, 25, 0.04, "'peck' are points"),
        (POINTS, 240, 0.025, "'peck' are points"),
        (POINTS, 3, 0.2, "only 3 frames/s"),
        ([(at, at + 0.1, "hit") for at in range(9)], 25, 0.04, "events of 'hit' last only 0.10 s"),
        ([(at, at + 3.75, "lick") for at in range(0, 40, 4)], 25, 0.08, "pauses of 'lick' last only 0.25 s"),
    ],
)
def test_the_step_follows_the_events(marked: Marked, rate: float, seconds: float, reason: str) -> None:
    step = time_step_of(rows_of("x", marked, 80), 1 / rate)
    assert step.seconds == pytest.approx(seconds)
    assert reason in step.reason


def recorded(side: int) -> None:
    frames = np.full((100, 96, 96, 3), 90, np.uint8)
    for number, frame in enumerate(frames):
        frame[30 : 30 + side, number // 2 : number // 2 + side] = 240
    Path("rec").mkdir()
    write(Path("rec/a.mp4"), list(frames))
    Path("slow.csv").write_text("video,start,end,label\na.mp4,1,3,turn\n")
    Path("quick.csv").write_text(
        "video,start,end,label\n" + "".join(f"a.mp4,{at},{at},hit\n" for at in (1, 2, 3))
    )


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("side", "subjects", "framing", "encoder"),
    [
        (30, "other", "whole", "convnet"),
        (6, "other", "mask", "convnet"),
        (6, "persons", "persons", "convnet"),
    ],
)
def test_a_new_project_of_points_stores_every_frame(
    side: int, subjects: str | None, framing: str, encoder: str, capsys: pytest.CaptureFixture[str]
) -> None:
    recorded(side)
    describe_folder(
        Path("rec"), Choices(table=Path("quick.csv"), subjects=subjects), load_config(CONFIG), [CONFIG]
    )
    assert "Time step: 0.04 s (one frame), since the events of 'hit' are points" in capsys.readouterr().out
    recipe = load_config(CONFIG, Path("rec.yaml")).recipe_of("rec")
    assert (recipe.evaluation.time_step, recipe.extraction.fps) == (0.04, 25)
    assert (recipe.clip.framing, recipe.network.encoder) == (framing, encoder)


def test_a_later_table_keeps_the_step_and_says_what_a_finer_one_computes(
    capsys: pytest.CaptureFixture[str],
) -> None:
    recorded(30)
    for table in ("slow.csv", "quick.csv"):
        describe_folder(
            Path("rec"), Choices(table=Path(table), subjects="other"), load_config(CONFIG), [CONFIG]
        )
    assert "it extracts 4.0 s of video again" in capsys.readouterr().out
    assert "time_step" not in Path("rec.yaml").read_text()


@pytest.mark.parametrize("tables", [("slow.csv", "quick.csv"), ("quick.csv", "slow.csv")])
def test_a_second_fit_keeps_the_step_of_the_stored_frames(tables: tuple[str, str]) -> None:
    recorded(30)
    recipes, settings = [], Path("rec.yaml")
    for table in map(Path, tables):
        start_project(
            load_config(CONFIG),
            "rec",
            Path("rec"),
            settings,
            print,
            table=table,
            overwrite=True,
            subjects="other",
        )
        recipes.append(yaml.safe_load(settings.read_text()).get("recipes"))
        Path("results/rec/shards").mkdir(parents=True, exist_ok=True)
        begin_with(Path("results/rec"))
    assert recipes[0] == recipes[1]
