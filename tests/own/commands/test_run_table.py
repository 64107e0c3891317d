"""``cocon run FOLDER --table FILE``: labels and times from a table of the user's, which needs no split."""

from pathlib import Path

import pytest

from cocon.config.load import load_config
from cocon.datasets.registry import list_videos
from cocon.own.commands.run_draft import forget_draft
from cocon.own.commands.run_folder import describe_folder
from cocon.own.commands.run_guide import Choices
from cocon.workflow.project import Project
from cocon.workflow.stages.evaluation import features
from cocon.workflow.stages.form_jobs import model
from tests.commands.test_run import CONFIG, cocon_run
from tests.video_files import moving, write

COMMAND = "recordings", "--table", "actions.csv", "--published-models", "none", "-n"


@pytest.fixture(autouse=True)
def recordings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("recordings").mkdir()
    for number in range(1, 5):
        write(Path(f"recordings/rec{number}.mp4"), moving(100 + number, 32, 32))


def write_table(numbers: str, column: str = "", cell: str = "") -> None:
    """Four ranges in each of these recordings, the classes in turn."""
    rows = [f"rec{n}.mp4;0:0{s};0:0{s + 1};{'ab'[s % 2]}{cell}" for n in numbers for s in range(4)]
    Path("actions.csv").write_text("\n".join([f"File;Start;End;Label{column}", *rows]))


def ids_under_test() -> list[str]:
    section = load_config(CONFIG, Path("recordings.yaml")).datasets["recordings"]
    return [video.id for video in list_videos(section) if video.splits["1"] == "test"]


@pytest.mark.thorough
def test_whole_recordings_are_tested_and_the_table_stays_the_users() -> None:
    write_table("1234")
    output = cocon_run(*COMMAND, "-v")
    assert "eval_recordings" in output
    assert output.count("'File' is read as video") == 1
    assert ids_under_test() == [f"rec1@{s}.000-{s + 1}.000" for s in range(4)]
    assert "eval_recordings" in cocon_run("recordings", "-n", "-p")
    assert not Path("recordings.csv").exists()

    write_table("1")
    assert ids_under_test() == ["rec1@2.000-3.000", "rec1@3.000-4.000"], "of one recording, the end"
    write_table("1", ";group", ";anna")
    assert ids_under_test() == [], "a group that is given is never divided"
    write_table("12", ";Subset", ";test")
    table = Path("actions.csv")
    table.write_text(table.read_text() + "\nrec3.mp4;0:00;0:01;a;train")
    assert len(ids_under_test()) == 8, "the table's own split counts"

    write_table("1234")
    forget_draft(Path("recordings.yaml"))
    Path("other.csv").write_bytes(Path("actions.csv").read_bytes())
    assert "eval_recordings" in cocon_run("recordings", "--table", "other.csv", "-n", "-p")
    settings = Path("recordings.yaml")  # as of a project of 0.5.0
    settings.write_text(settings.read_text().replace("untrimmed: true", "auto_split: true"))
    refused = cocon_run("recordings", "--table", "other.csv", "-n", status=2)
    assert "--table other.csv is not the table in the settings of recordings" in refused


def test_a_missing_table_writes_nothing() -> None:
    assert "there is no table actions.csv" in cocon_run(*COMMAND, status=2)
    assert list(Path().glob("*.*")) == []


def test_marked_ranges_get_features_not_the_stored_chunks() -> None:
    write_table("1234")
    describe_folder(
        Path("recordings"),
        Choices(dry_run=True, table=Path("actions.csv"), subjects="persons"),
        load_config(CONFIG),
        [CONFIG],
    )
    Path("more.yaml").write_text("recipes: {recordings: {evaluation: {self_training: true}}}")
    project = Project(load_config(CONFIG, Path("recordings.yaml"), Path("more.yaml")))
    assert project.config.recipe_of("recordings").evaluation.self_training
    assert "--manifest" in features(project, "recordings", "", "random", "rgb").options


def test_the_model_is_told_how_the_table_was_read() -> None:
    write_table("1234")
    choices = Choices(
        table=Path("actions.csv"), subjects="persons", unmarked="unknown", columns={"unit": "s"}
    )
    describe_folder(Path("recordings"), choices, load_config(CONFIG), [CONFIG])
    job = model(Project(load_config(CONFIG, Path("recordings.yaml"))), "recordings")
    assert '"table":{"columns":{"unit":"s"},"unmarked":"unknown"}' in " ".join(job.options)
