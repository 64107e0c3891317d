"""``cocon clean`` on files that are laid out by hand; ../test_reruns.py cleans a trained project."""

from pathlib import Path

import pytest

from cocon.cli import main
from cocon.datasets.manifest import Video, write_manifest
from cocon.files import write_text
from cocon.files.locks import hold
from tests.workflow.watch.test_status import NOW, journal, waiting

STATES = {"pretrain/.state/finished/a/step_01.pt", "seed1/split2/evaluation/.state/finished/b/best.pt"}
COPIES = {"pretrain/cocon/together/rgb.safetensors", "pretrain/cocon/together/.snakemake_timestamp"}
UNFINISHED = {"pretrain/.state/c/step_02.pt"}
KEPT = {
    "made/manifest.csv.json",
    "pretrain/cocon/rgb.safetensors",
    "pretrain/.state/finished/a/notes.txt",
    "pretrain/cpc/together/rgb.safetensors",  # it has no copy
    "shards/rgb/00000.h5",
}
ALL = STATES | COPIES | UNFINISHED | KEPT
MINE = Path("results/miniature/mine")


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("time.time", lambda: NOW)
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    Path(".snakemake").mkdir()
    for name in ALL:
        write_text(MINE / name, "x" * 1_000_000)
    write_manifest(MINE / "manifest.csv", [Video("a", Path("videos/a.mp4"), "x", "a", {"1": "train"})])


def deleted_by(*options: str) -> set[str]:
    assert main(["clean", *options]) == 0
    return {name for name in ALL if not (MINE / name).exists()}


def test_it_only_shows_unless_it_is_told_to_delete(capsys: pytest.CaptureFixture[str]) -> None:
    (MINE / "shards/rgb/.00000.h5").hardlink_to(MINE / "shards/rgb/00000.h5")
    assert deleted_by() == set()
    said = " ".join(capsys.readouterr().out.split())
    assert f"{MINE} 10 MB 4 MB 1 MB 4 MB 1 MB" in said
    assert "states 2 MB the last checkpoints of finished trainings cost: if you raise their epochs" in said
    assert deleted_by("--delete") == STATES | COPIES
    assert not (MINE / "pretrain/cocon/together").exists()
    assert deleted_by("--delete", "unfinished") == ALL - KEPT


@pytest.mark.parametrize("other", ["pretrain/cocon/rgb.safetensors", "pretrain/cocon/together/notes.txt"])
def test_encoders_stay_beside_an_edited_copy_or_a_users_file(other: str) -> None:
    write_text(MINE / other, "y" * 1_000_000)
    assert deleted_by("--delete", "copies") == set()


def test_nothing_of_a_living_run_is_deleted(capsys: pytest.CaptureFixture[str]) -> None:
    journal([waiting("finetune")])
    assert deleted_by("--delete", "states", "unfinished") == set()
    assert "A run is using mine" in capsys.readouterr().out
    journal([waiting("finetune")], age=999, is_cluster=True)
    assert deleted_by("--delete") == set(), "the jobs of a killed run may be on the cluster"
    journal([waiting("finetune")], age=999)
    lock = hold(Path(".snakemake/cocon.mine.lock"), wait=False)
    assert lock
    assert deleted_by("--delete") == set(), "a run that is still planning has no journal"
    lock.release()
    assert deleted_by("--delete") == STATES | COPIES


def test_elsewhere_it_cannot_see_the_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir("results")
    assert main(["clean", "--results", ".", "--delete"]) == 2
