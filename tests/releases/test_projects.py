"""Finished projects of earlier releases: everything opens, and only what was wrong is computed again."""

import hashlib
import json
import math
import os
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest
import yaml

from cocon.config.defaults import history_of
from cocon.corrections.table import all_corrections
from cocon.datasets.manifest import read_manifest
from cocon.shards import Shard
from cocon.video import duration
from tests import warm
from tests.datasets.cases import film
from tests.inference.project import write_video
from tests.releases.archives import PAIRED, RELEASES, oldest_and_newest, unpacked
from tests.workflow.conftest import Workflow, jobs_in, started_jobs

TRAINING = {
    "clip": {"blocks": 4, "frames_per_block": 4, "stride": 1, "predicted_blocks": 1, "crop": {"rgb": 32}},
    "network": {"layers": [1, 1, 1, 1], "width": 4, "features": 16},
    "pretraining": {"stage1": {"epochs": 400, "batch_size": 2}, "validation_fraction": 0},
}


class Project(Workflow):
    """A finished project of a release that was run by ``snakemake``."""

    name, table, videos, video = "mine", "data/table.csv", "data/clips", "box/box_s01_t1"

    def command(self, *arguments: str) -> list[str]:
        own = self.folder / "mine.yaml"
        return [*super().command(*arguments), *(["--configfile", str(own)] if own.exists() else [])]

    def add_video(self, role: str = "train") -> str:
        """A copy of a training video, in the table as well; returns its id."""
        added = f"{self.video}_again"
        shutil.copy(*(self.folder / self.videos / f"{name}.mp4" for name in (self.video, added)))
        table = self.folder / self.table
        rows = table.read_text()
        (row,) = (row for row in rows.splitlines() if row.startswith(f"{self.video}.mp4,"))
        table.write_text(rows + row.replace(self.video, added).replace(",train", f",{role}") + "\n")
        return added


class FolderProject(Project):
    """A finished project of ``cocon run clips/``."""

    name, table, videos = "clips", "clips.csv", "clips"

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.video = (folder / self.table).read_text().splitlines()[1].partition(".mp4")[0]

    def command(self, *arguments: str) -> list[str]:
        takes_short = (self.folder / "short.yaml").exists() and "--configfile" not in arguments
        short = ["--configfile", "short.yaml"] if takes_short else []
        return [str(warm.folder() / "cocon"), "run", *arguments, "--cores", "2", *short]


class RecordingsProject(FolderProject):
    """A finished project of ``cocon run rec/ --table events.csv``."""

    name, table, videos = "rec", "events.csv", "rec"

    def add_video(self, role: str = "train") -> str:
        """A copy of a recording with its events; only for testing, the table gains the column ``split``."""
        added = f"{self.video}_again"
        shutil.copy(*(self.folder / self.videos / f"{name}.mp4" for name in (self.video, added)))
        table = self.folder / self.table
        header, *rows = table.read_text().splitlines()
        rows += [row.replace(self.video, added) for row in rows if row.startswith(f"{self.video}.mp4,")]
        if role == "test":
            header += ",split"
            rows = [f"{row},{'test' if row.startswith(added) else 'train'}" for row in rows]
        table.write_text("\n".join([header, *rows, ""]))
        return added


def project_of(release: str, parent: Path) -> Project:
    folder = unpacked(release, parent / release)
    kinds = (Project, FolderProject, RecordingsProject)
    return next(kind for kind in kinds if (folder / kind.table).exists())(folder)


@pytest.fixture
def project(tmp_path: Path) -> Callable[[str], Project]:
    return lambda release: project_of(release, tmp_path)


def has_all_corrections(results: Path) -> bool:
    """A project also keeps the name of a correction that a wider one has since replaced."""
    history = history_of(results)
    assert history
    return {entry.name for entry in all_corrections()} <= set(history.corrections or ())


def make_all_files_new(folder: Path) -> None:
    """As `cp -r` and scp do."""
    now = time.time() + 1e5
    for path in (folder, *folder.rglob("*")):
        os.utime(path, (now, now))


def test_every_archive_is_tested() -> None:
    archives = Path(__file__).parent.glob("*.tar.*")
    assert sorted(path.stem.removesuffix(".tar") for path in archives) == sorted(RELEASES)


#: The rules that fit a classifier of clips again, and those that only follow from any other.
CLASSIFIER = "ensemble audit"
FOLLOWING = {"summary", "page", "model", "encoder", "features", "instants", "evaluate_features"}
#: The rule that judges rare classes again, without their training clips.
BY_CLASS = "summary"
#: The rules that set time aside for a test, where timelines were measured on time that was pretrained on.
HELD_OUT = "index_events index_for_pretraining pretrain_stage2 events"
CLIPS = "clips/ --published-models none"
PATTERNS = f"{CLIPS} --subjects other"
TAKES = "takes/ --published-models none --subjects other"
RECORDINGS = "rec/ --table events.csv --recipe recordings"
TRACKS = "tracks/ --table events.csv --rate 10"
MOTIFS = "unmarked/ --rate 10 --motifs 4"
PAIRED_CLIPS = f"{PAIRED} --published-models none --configfile paired_short.yaml"
#: Each project by the arguments that made it, with the rules that its upgrade runs, besides FOLLOWING.
PROJECTS = [
    ("0.1.0", "eval_mine", ""),
    ("0.2.0", "eval_mine", ""),
    # It ignored the times in its table.
    (
        "0.4.0",
        "clips/",
        "index index_for_pretraining extract extract_persons pretrain_stage2 finetune evaluate_finetuned "
        + CLASSIFIER,
    ),
    ("0.5.0", CLIPS, CLASSIFIER),
    ("0.5.0", "rec/ --table events.csv --published-models dinov2", f"extract {CLASSIFIER}"),  # int8
    ("0.6.0", "flat/ --table labels.csv --published-models none", "audit"),
    ("0.6.0", "rec/ --table events.csv --published-models none", f"{HELD_OUT} {CLASSIFIER}"),
    ("0.7.0", CLIPS, CLASSIFIER),
    ("0.7.0", RECORDINGS, f"{HELD_OUT} segmentation"),
    ("0.8.0", CLIPS, CLASSIFIER),
    ("0.8.0", RECORDINGS, f"{HELD_OUT} segmentation"),
    ("0.9.0", CLIPS, CLASSIFIER),
    ("0.9.0", RECORDINGS, f"{HELD_OUT} segmentation"),
    ("0.9.0", TRACKS, f"extract_signals {HELD_OUT} segmentation"),
    ("0.10.0", CLIPS, CLASSIFIER),
    ("0.10.0", RECORDINGS, f"{HELD_OUT} segmentation"),
    ("0.10.0", TRACKS, f"extract_signals {HELD_OUT} segmentation"),
    ("0.10.0", MOTIFS, ""),
    ("0.12.0", CLIPS, CLASSIFIER),
    ("0.12.0", RECORDINGS, f"{HELD_OUT} segmentation"),
    ("0.12.0", TRACKS, f"extract_signals {HELD_OUT} segmentation"),
    ("0.12.0", MOTIFS, ""),
    ("0.12.0", PAIRED_CLIPS, f"extract_signals pretrain_stage2 {CLASSIFIER}"),  # its sensor was stretched
    ("0.13.0", CLIPS, CLASSIFIER),
    ("0.14.0", f"{CLIPS} --model-views rgb", f"finetune evaluate_finetuned {CLASSIFIER}"),  # unequal classes
    ("0.15.0", PATTERNS, CLASSIFIER),
    ("0.16.0", PATTERNS, BY_CLASS),
    ("0.17.0", PATTERNS, BY_CLASS),
    ("0.18.0", PATTERNS, BY_CLASS),
    ("0.18.0", "several/ --table several_labels.csv --configfile several_short.yaml", ""),
    ("0.19.0", CLIPS, f"audit {BY_CLASS}"),  # it doubted a right label
    ("0.19.0", RECORDINGS, f"{HELD_OUT} segmentation"),
    ("0.19.0", TRACKS, f"extract_signals {HELD_OUT} segmentation"),
    ("0.19.0", MOTIFS, ""),
    ("0.19.0", PAIRED_CLIPS, BY_CLASS),
    ("0.19.0", "tagged/ --table tags.csv", ""),
    ("0.20.0", PATTERNS, ""),
    ("0.20.0", "several/ --table several_labels.csv --configfile several_short.yaml", ""),
    ("0.21.0", TAKES, f"index index_for_pretraining pretrain_stage2 {CLASSIFIER}"),  # it divided persons
    ("0.21.0", "flat/ --table saved.csv --published-models none --subjects other", ""),
    ("0.21.0", PATTERNS, ""),
]


@pytest.mark.parametrize(
    ("release", "command", "rules"),
    [
        PROJECTS[0],
        *(pytest.param(*case, marks=pytest.mark.thorough) for case in PROJECTS[1:-1]),
        PROJECTS[-1],
    ],
)
def test_an_upgrade_plans_only_what_a_fault_has_touched(
    project: Callable[[str], Project],
    release: str,
    command: str,
    rules: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Also in a copy, and on a machine that does not have the pretrained model."""
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("HF_HUB_CACHE", str(tmp_path / "hub"))
    finished = project(release)
    planned = finished.plan(*command.split())
    steps = {rule for rule in planned if not rule.startswith(("eval_", "model_"))}
    following = FOLLOWING | ({"index"} if HELD_OUT in rules else set())  # ranges get the roles of their time
    assert steps - following == set(rules.split()) - following
    assert bool(steps) == bool(rules)
    shutil.rmtree(finished.folder / ".snakemake")
    make_all_files_new(finished.folder)
    said = finished.shown(*command.split())
    assert ({} if "Nothing to be done" in said else jobs_in(said)) == planned
    assert "would stop" not in said


@pytest.mark.thorough
def test_read_only_results_of_a_former_release_are_finished_and_stay_as_they_are(
    project: Callable[[str], Project],
) -> None:
    """They may belong to somebody else, so that the upgrade cannot be noted in them."""
    finished = project("0.1.0")
    results = finished.folder / "results"
    paths = set(results.rglob("*"))
    subprocess.run(["chmod", "-R", "a-w", results], check=True)
    run = finished.run_without_privilege("eval_mine")
    assert run.returncode == 0, run.stderr
    assert "Nothing to be done" in run.stderr
    assert set(results.rglob("*")) == paths


def runs_to_the_end(case: tuple[str, str, str]) -> object:
    release, command, _ = case
    if "dinov2" in command:
        return pytest.param(release, command, marks=pytest.mark.hub)
    is_usual = (release, command) == ("0.15.0", PATTERNS)
    return pytest.param(release, command, marks=() if is_usual else pytest.mark.thorough)


@pytest.mark.parametrize(("release", "command"), [runs_to_the_end(case) for case in PROJECTS])
@pytest.mark.thorough
def test_a_project_runs_to_its_end_and_then_accepts_one_more_video(
    project: Callable[[str], Project], release: str, command: str
) -> None:
    upgraded = project(release)
    arguments = command.split()
    name = "mine" if command == "eval_mine" else arguments[0].rstrip("/")
    upgraded.run(*arguments)
    assert upgraded.plan(*arguments) == {}
    results = upgraded.folder / "results" / name
    assert has_all_corrections(results)
    added = add_file(upgraded.folder, name)
    upgraded.run(*arguments)
    assert any(added in table.read_text() for table in results.glob("*.csv"))
    assert upgraded.plan(*arguments) == {}


def add_file(folder: Path, dataset: str) -> str:
    """Add a near copy of a data set's first file, with its partners and its rows; return its name."""
    names = (f"{dataset}.yaml", "config.yaml")
    settings = next(folder / name for name in names if (folder / name).exists())
    section = yaml.safe_load(settings.read_text())["datasets"][dataset]
    videos = folder / section["videos"]
    first = min(videos.rglob("*.*")).relative_to(videos).with_suffix("").as_posix().partition("DLC")[0]
    added = f"{first}77"
    partners = [folder / view["files"] for view in section.get("observed", {}).values() if view.get("files")]
    for place in (videos, *partners):
        for file in [*place.glob(f"{first}.*"), *place.glob(f"{first}DLC*")]:
            copy = place / file.relative_to(place).as_posix().replace(first, added, 1)
            copy.write_bytes(nearly(file))
    if "table" in section and not section.get("follow_folders"):
        table = folder / section["table"]
        rows = table.read_text().splitlines()
        rows += [row.replace(first, added, 1) for row in rows if row.startswith(f"{first}.")]
        table.write_text("\n".join([*rows, ""]))
    return added


def nearly(file: Path) -> bytes:
    """A video with an empty box, or a table without its last row. A copy would get its original's frames."""
    if file.suffix == ".mp4":
        return file.read_bytes() + b"\0\0\0\x08free"
    return file.read_bytes().rstrip().rpartition(b"\n")[0] + b"\n"


@pytest.mark.thorough
def test_a_corrected_result_stays_until_its_successor_is_complete(project: Callable[[str], Project]) -> None:
    finished = project("0.15.0")
    model = finished.folder / "results/clips/model/classifier.npz"
    former = model.read_bytes()
    reason = "model of clips: its classifier neglected rare classes"
    assert reason in finished.run("clips/", "--until", "audit")
    assert model.read_bytes() == former
    assert reason in finished.run("clips/", "--dry-run")
    finished.run("clips/", "--touch")
    assert finished.plan("clips/") == {}
    assert model.read_bytes() == former


def persons_in(manifest: Path, role: str) -> set[str]:
    """The persons who have a role, given names such as ``walk_subject03_take1``."""
    return {video.id.split("_")[1] for video in read_manifest(manifest) if video.splits["1"] == role}


@pytest.mark.thorough
def test_a_split_that_divided_persons_is_corrected_once(project: Callable[[str], Project]) -> None:
    finished = project("0.21.0")
    results = finished.folder / "results/takes"
    manifest = results / "manifest.csv"
    assert persons_in(manifest, "test") & persons_in(manifest, "train") == {"subject02", "subject03"}
    shards = {shard: shard.stat().st_mtime_ns for shard in results.glob("shards/*/*.h5")}
    assert len(shards) == 2

    said = finished.run(*TAKES.split())
    assert "clips that belong together were in different groups" in said
    assert "Pretraining" in started_jobs(finished.folder)
    assert {shard: shard.stat().st_mtime_ns for shard in shards} == shards
    (tested,) = persons_in(manifest, "test")
    others = {"subject01", "subject02", "subject03", "subject04"} - {tested}
    assert persons_in(manifest, "train") == others
    assert persons_in(results / "pretraining.csv", "train") == others
    assert finished.plan(*TAKES.split()) == {}


@pytest.mark.thorough
def test_the_first_run_stops_if_it_lacks_the_file_that_no_run_has_noted(
    project: Callable[[str], Project],
) -> None:
    finished = project("0.17.0")
    settings = (finished.folder / "short.yaml").rename(finished.folder / "mine.yml")
    said = finished.fail("clips/", status=2)
    assert "the command lacks settings with which clips was made" in said
    forced = said.partition("--forcerun ")[2].partition("`")[0]
    assert "would stop" not in finished.run("clips/", "--dry-run", "--forcerun", forced)
    # A value that the user gives is meant.
    settings.write_text(settings.read_text().replace("warmup_steps: 2", "warmup_steps: 1"))
    said = finished.run("clips/", "--dry-run", "--configfile", "mine.yml")
    assert "warmup_steps 2 → 1" in said
    assert "would stop" not in said


@pytest.mark.thorough
def test_the_framing_that_follows_from_the_model_views_shows_no_lost_file(
    project: Callable[[str], Project],
) -> None:
    said = project("0.19.0").run("clips/", "--dry-run", "--model-views", "rgb")
    assert "framing persons → whole" in said
    assert "would stop" not in said


@pytest.mark.thorough
def test_the_first_split_keeps_its_encoders_beside_a_second_one(project: Callable[[str], Project]) -> None:
    finished = project("0.19.0")
    table = finished.folder / "clips.csv"
    _, *rows = table.read_text().splitlines()
    second = [f"{row},{'test' if '/1.' in row else 'train'}" for row in rows]
    table.write_text("\n".join(["video,label,split_1,group,split_2", *second]))
    write_video(finished.folder / "clips/wave/new.mp4", [1] * 10, 99)
    assert finished.plan("clips/")["pretrain_stage2"] == 1


@pytest.mark.thorough
def test_new_defaults_are_stored_by_a_run_and_not_by_a_dry_run(project: Callable[[str], Project]) -> None:
    finished = project("0.16.0")
    defaults = finished.folder / "results/clips/defaults.yaml"
    before = defaults.read_bytes()
    assert "extraction.cut_borders: False (now True)" in finished.run("clips/", "--dry-run")
    assert "extract" in finished.plan("clips/", "--new-defaults")
    assert defaults.read_bytes() == before
    finished.run("clips/", "--new-defaults", "--until", "index")
    assert "extract" in finished.plan("clips/")


#: The releases whose first project keeps all its shards.
WITH_SOUND_SHARDS = [release for release in RELEASES if release != "0.4.0"]


@pytest.mark.thorough
@pytest.mark.parametrize("release", WITH_SOUND_SHARDS)
def test_a_new_video_is_extracted_like_its_neighbours(
    project: Callable[[str], Project], release: str
) -> None:
    grown = project(release)
    added, target = grown.add_video(), f"extract_{grown.name}"
    copy = grown.folder / grown.videos / f"{added}.mp4"
    copy.write_bytes(nearly(copy))
    results = grown.folder / "results" / grown.name
    of_patterns = ("0.15.0", "0.16.0", "0.17.0", "0.18.0", "0.20.0", "0.21.0")
    fewer_views = {later: ["rgb", "flow"] for later in of_patterns}
    fewer_views["0.1.0"] = ["rgb", "pose"]
    views = fewer_views.get(release, ["rgb", "flow", "mask", "pose"])
    shards = {view: sorted((results / "shards" / view).glob("*.h5")) for view in views}
    before = {view: Shard(files[-1]).parameters for view, files in shards.items()}
    assert grown.plan(target)["extract"] == 2
    grown.run(target)
    for view, files in shards.items():
        assert Shard(files[-1]).parameters == before[view]
        assert sum(added in Shard(file).videos for file in files) == 1
    logs = [text for log in (results / "logs/extract").glob("*.log") if added in (text := log.read_text())]
    assert logs
    assert all(f"[1/1] {added}" in text for text in logs), logs
    assert grown.plan(target) == {}


@pytest.mark.parametrize("release", oldest_and_newest(WITH_SOUND_SHARDS))
def test_a_new_test_video_trains_nothing(project: Callable[[str], Project], release: str) -> None:
    grown = project(release)
    added = grown.folder / grown.videos / f"{grown.add_video('test')}.mp4"
    film(added, "new", frames=math.ceil(10 * duration(added)))
    planned = grown.plan(f"eval_{grown.name}")
    assert "extract" in planned
    assert not [rule for rule in planned if rule.startswith("pretrain")]


@pytest.mark.thorough
@pytest.mark.parametrize("is_copied", [False, True])
def test_a_classifier_that_one_job_trained_and_tested_is_only_tested_again(
    project: Callable[[str], Project], is_copied: bool
) -> None:
    finished = project("0.14.0")
    if is_copied:
        make_all_files_new(finished.folder)
    finished.run("eval_clips", "--touch")  # accepts its unbalanced classes
    assert finished.plan("eval_clips") == {}
    short = finished.folder / "short.yaml"
    settings = short.read_text()
    short.write_text(settings.replace("{epochs: 3}", "{epochs: 3, test_crops: 10}"))
    planned = finished.plan("eval_clips")
    assert (planned["evaluate_finetuned"], planned.get("finetune")) == (1, None)
    short.write_text(settings.replace("{epochs: 3}", "{epochs: 4}"))
    assert finished.plan("eval_clips")["finetune"] == 1


@pytest.mark.thorough
def test_a_followed_table_remembers_the_row_of_a_clip_that_has_left(
    project: Callable[[str], Project],
) -> None:
    finished = project("0.14.0")
    table = finished.folder / finished.table
    before = table.read_text().splitlines()
    shutil.move(finished.folder / "aside/4.mp4", finished.folder / "clips/wave/back.mp4")
    finished.run("clips/", "--until", "index")
    assert set(table.read_text().splitlines()) == {*before, "wave/back.mp4,wave,train,wave/4,seen"}


@pytest.mark.thorough
def test_a_copy_stays_finished_and_its_videos_keep_their_times(project: Callable[[str], Project]) -> None:
    copied = project("0.6.0")
    target = f"eval_{copied.name}"
    make_all_files_new(copied.folder)
    times = {video: video.stat().st_mtime_ns for video in (copied.folder / copied.videos).rglob("*.mp4")}
    copied.run(target)
    assert "Extracting" not in started_jobs(copied.folder)
    assert copied.plan(target) == {}
    assert {video: video.stat().st_mtime_ns for video in times} == times


@pytest.mark.thorough
def test_results_that_were_copied_without_their_videos_hinder_no_other_target(
    project: Callable[[str], Project],
) -> None:
    copied = project("0.2.0")
    copied.plan("eval_mine")
    shutil.rmtree(copied.folder / "data")
    make_all_files_new(copied.folder)
    assert "eval_mine" in copied.run("--list-target-rules")


def test_a_project_that_was_only_extracted_keeps_its_shards(project: Callable[[str], Project]) -> None:
    extracted = project("0.2.0")
    results = extracted.folder / "results/mine"
    (results / "logs/extract").mkdir(parents=True)  # the archive has no logs; each job left its table there
    (results / "manifest.csv").rename(results / "logs/extract/rgb_00000.videos.csv")
    (results / "pretraining.csv").unlink()
    assert extracted.plan("extract_mine") == {}


def test_a_refused_run_leaves_an_early_project_as_it_is(project: Callable[[str], Project]) -> None:
    """It may be a newer one whose records have not arrived yet."""
    early = project("0.1.0")
    results = early.folder / "results/mine"
    table = (early.folder / early.table).rename(early.folder / "aside.csv")
    before = sorted(results.rglob("*"))
    early.fail("eval_mine")
    assert sorted(results.rglob("*")) == before
    table.rename(early.folder / early.table)
    assert "Nothing to be done" in early.run("eval_mine")
    assert has_all_corrections(results)
    make_all_files_new(early.folder)
    assert early.plan("eval_mine") == {}


@pytest.mark.thorough
def test_the_videos_are_unpacked_again_or_stay_behind(project: Callable[[str], Project]) -> None:
    finished = project("0.16.0")
    finished.run("clips/", "--touch")  # accepts its figures by class
    make_all_files_new(finished.folder / "clips")
    assert finished.plan("clips/") == {}
    shutil.rmtree(finished.folder / "clips")
    assert "Nothing to be done" in finished.run("model_clips", "--dry-run")
    finished.run("model_clips")
    assert not list(finished.folder.rglob("*.last")), "a copy would hold each shard twice"


def test_an_unfinished_training_resumes(project: Callable[[str], Project]) -> None:
    folder = project("0.1.0").folder
    command = [warm.folder() / "cocon", "pretrain", "--stage", "stage1", "--preset", "cpc", "--views", "rgb"]
    command += ["--manifest", "results/mine/manifest.csv", "--shards", "results/mine/shards", "--split", "1"]
    command += ["--settings", json.dumps(TRAINING), "--seed", "0", "--device", "cpu", "--threads", "1"]
    command += ["--state", "unfinished/state", "--output-dir", "out", "--log", "log.jsonl"]
    with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE, text=True) as training:
        assert training.stderr is not None
        lines = []
        for line in training.stderr:
            lines.append(line)
            if "resuming" in line or "starting" in line or "epoch 1/" in line:
                break
        training.terminate()
        training.communicate()
    assert "resuming after epoch 0, step 1" in lines[-1], "".join(lines)


def test_shards_have_the_same_frames(project: Callable[[str], Project]) -> None:
    shards = project("0.1.0").folder / "results/mine/shards"
    found = {}
    for view in ("rgb", "pose"):
        frames = Shard(shards / view / "00000.h5").read("bow/bow_s01_t1", range(18))
        found[view] = hashlib.sha256(np.ascontiguousarray(frames)).hexdigest()[:16]
    assert found == {"rgb": "50ab65e01e2b9bef", "pose": "847f2ddc32bbfc67"}
