"""How a project without labels begins, and goes on with its first ones. test_anywhere.py runs one."""

import shutil
from pathlib import Path
from typing import Any

import pytest

from cocon.config.load import load_config
from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.own.commands.run_folder import describe_folder
from cocon.own.commands.run_guide import Choices
from cocon.own.partners.given_views import GivenViews
from cocon.own.setup.subjects import Subjects
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.time_step import time_step_of
from cocon.timelines.workflow.events import instants
from cocon.timelines.workflow.motifs import motifs
from cocon.workflow.project import Project
from cocon.workflow.stages.encoders import pretrain_stage2
from tests.releases.archives import begin_with
from tests.timelines.workflow.test_time_step import CONFIG, recorded
from tests.workflow.test_observed import write_tracks

RATE = GivenViews.of(None, 20)


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def describe(subjects: Subjects = "other", **choices: Any) -> tuple[list[str], Config]:
    """Return the targets and the settings of ``cocon run rec`` with these options."""
    targets, files = describe_folder(
        Path("rec"), Choices(subjects=subjects, **choices), load_config(CONFIG), [CONFIG]
    )
    return targets, load_config(CONFIG, *files)


def test_tracks_without_a_table_get_motifs_whose_number_is_kept() -> None:
    write_tracks("rec/a.csv", [])
    targets, config = describe(views=RATE)
    assert (targets, config.datasets["rec"].motifs) == (["eval_rec", "model_rec"], 12)
    describe(motifs=5)
    assert describe()[1].datasets["rec"].motifs == 5


def test_a_table_without_labels_names_the_individuals() -> None:
    for name in "ab":
        write_tracks(f"rec/{name}.csv", [])
    Path("animals.csv").write_text("video,label,group\na.csv,,Ida\n")
    project = Project(describe(views=RATE, table=Path("animals.csv"))[1])
    assert project.lists.listing("rec").groups == {"a": "Ida"}
    assert "--dataset" in motifs(project, "rec").options


def test_with_motifs_short_videos_are_recordings_and_subfolders_no_classes() -> None:
    recorded(30)
    for animal in ("ida", "max"):
        Path("rec", animal).mkdir()
        shutil.copy("rec/a.mp4", f"rec/{animal}")
    targets, config = describe(motifs=3)
    assert targets == ["export_rec", "eval_rec", "model_rec"]
    assert motifs(Project(config), "rec").depends["motifs"] == 3


def test_motifs_beside_labels_are_refused_before_anything_is_written() -> None:
    recorded(30)
    with pytest.raises(
        ConfigError, match=r"--motifs is for recordings without labels, and slow\.csv has some"
    ):
        describe(motifs=3, table=Path("slow.csv"))
    assert not Path("rec.yaml").exists()


@pytest.mark.parametrize("kind", ["videos", "tracks"])
def test_quick_first_labels_are_told_the_command_for_a_finer_step(
    kind: str, capsys: pytest.CaptureFixture[str]
) -> None:
    recorded(30)
    if kind == "tracks":
        Path("rec/a.mp4").unlink()
        write_tracks("rec/a.csv", [], seconds=200)
        begin_with(Path("results/rec"), "0.10.0")
    describe(motifs=3, views=GivenViews.of(None, 25 if kind == "tracks" else None))
    _, config = describe(table=Path("quick.csv"))
    assert "\n  cocon run rec --table quick.csv --new-defaults\n" in capsys.readouterr().out
    assert config.recipe_of("rec").evaluation.time_step == 0.2

    _, config = describe(table=Path("quick.csv"), new_defaults=True)
    assert "Time step: 0.04 s (one frame), since the events of 'hit' are points" in capsys.readouterr().out
    assert kind == "tracks" or config.recipe_of("rec").extraction.fps == 25
    assert describe(new_defaults=True)[1].recipe_of("rec") == config.recipe_of("rec")


@pytest.mark.parametrize(
    ("subjects", "table", "views"),
    [("persons", "quick", ("rgb_whole", "flow_whole")), ("persons", "slow", ()), ("other", "quick", ())],
)
def test_a_finer_step_adds_the_full_frame_to_crops_of_persons(
    subjects: Subjects, table: str, views: tuple[str, ...]
) -> None:
    recorded(6)
    describe(motifs=3, subjects=subjects)
    _, config = describe(table=Path(f"{table}.csv"), subjects=subjects, new_defaults=True)
    assert config.datasets["rec"].extra_views == views


def test_the_labels_of_tracks_choose_the_step_of_their_features_but_not_of_their_pretraining() -> None:
    write_tracks("rec/a.csv", [], seconds=200)
    Path("quick.csv").write_text("video,start,end,label\na,1,1,hit\na,2,2,hit\na,3,3,hit\n")
    projects = [Project(describe(views=RATE, table=table)[1]) for table in (None, Path("quick.csv"))]
    steps = [
        instants(project, "rec", "rec.static").depends["evaluation"]["time_step"] for project in projects
    ]
    assert steps == pytest.approx([0.2, 0.05])
    before, after = (pretrain_stage2(project, "rec", "", "cmc").depends for project in projects)
    # No run has kept its choice, so the table decides which time is set aside.
    assert before | {"videos": None} == after | {"videos": None}


def test_the_table_of_names_is_kept_and_a_changed_name_repeats_the_motifs() -> None:
    write_tracks("rec/a.csv", [])
    names = Path("names.csv")
    names.write_text("motif,name\n1,walk\n")
    before = motifs(Project(describe(views=RATE, motif_names=names)[1]), "rec")
    names.write_text("motif,name\n1,run\n")
    after = motifs(Project(describe()[1]), "rec")
    assert "names.csv" in after.options
    assert before.depends["motifs"] != after.depends["motifs"]


@pytest.mark.parametrize(("start", "seconds"), [(3.875, 0.2), (2.0, 0.04)])
def test_an_event_that_an_excerpt_cuts_off_is_not_quick(start: float, seconds: float) -> None:
    excerpt = [(0, start, NONE), (start, start + 0.125, "groom"), (start + 0.125, 4, NONE)]
    rows = [
        Event(name, 20 + a, 20 + b, label, "train", "") for name in "abcd" for a, b, label in excerpt if b > a
    ]
    assert time_step_of(rows, 0.04).seconds == pytest.approx(seconds)
