"""A finished project is copied, purged and killed in any order, and computes only what has changed."""

import contextlib
import filecmp
import os
import random
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import psutil
import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from cocon.config.load import load_config
from cocon.datasets.manifest import TRAIN, read_manifest
from cocon.datasets.registry import list_videos
from cocon.shards import Shard
from tests.slurm.cluster import wait_until
from tests.tiny import RECIPE, own_videos
from tests.video_files import moving, write
from tests.workflow.conftest import (
    FEW_VIDEOS,
    LONG_AGO,
    Workflow,
    config_with,
    jobs_in,
    official_lists,
    started_jobs,
    with_keys,
)

pytestmark = pytest.mark.thorough

NUMBERS = st.integers(0, 1000)
#: What a tool makes of a file's time, given that and a random number between 0 and 1.
TIMES: dict[str, Callable[[float, float], float]] = {
    "new": lambda then, chance: time.time() - chance,
    "equal": lambda then, chance: LONG_AGO,
    "rounded": lambda then, chance: then - then % 2,
}


class Travelling(Workflow):
    """HMDB51 in miniature with encoders of UCF101, or a user's table of clips; two classes in rgb."""

    def __init__(self, folder: Path, kind: str) -> None:
        super().__init__(folder)
        self.kind = kind
        self.target = f"eval_{kind}"
        self.results = "results"
        self.regularisation = 1.0

    def document(self) -> dict[str, Any]:
        public = {"recipe": "r", "shards": 1, "splits": ["1"]}
        datasets = {
            name: public | {"kind": name, "videos": f"videos/{name}", "lists": f"lists/{name}"}
            for name in ("hmdb51", "ucf101")
        }
        datasets["hmdb51"]["pretrain_on"] = "ucf101"
        own = {"kind": "folder", "recipe": "r", "shards": 2, "videos": "videos", "table": "table.csv"}
        evaluation = {"pretrainings": ["cpc"], "linear": {"inverse_regularisation": self.regularisation}}
        return {
            "device": "cpu",
            "views": ["rgb"],
            "results": self.results,
            "jobs": {"extract": {"trial": False}},
            "datasets": datasets if self.kind == "hmdb51" else {"mine": own},
            "recipes": {"r": with_keys(RECIPE, FEW_VIDEOS | {"evaluation": evaluation})},
        }

    def start(self) -> None:
        """Write the lists, the videos and the settings."""
        self.configure(self.document())
        if self.kind != "hmdb51":
            own_videos(self.folder)
            return
        official_lists(self.folder, "lists/{}", takes=2)
        with contextlib.chdir(self.folder):
            sections = load_config(self.folder / "config.yaml").datasets.values()
            for number, video in enumerate(video for section in sections for video in list_videos(section)):
                video.path.parent.mkdir(parents=True, exist_ok=True)
                write(Path("clip.mp4"), moving(18 + number, 48, 48)).rename(video.path)

    def trained_videos(self) -> list[Path]:
        with contextlib.chdir(self.folder):
            name = "ucf101" if self.kind == "hmdb51" else "mine"
            section = config_with(datasets={name: self.document()["datasets"][name]}).datasets[name]
            return [self.folder / video.path for video in list_videos(section) if video.splits["1"] == TRAIN]

    def files(self, folder: str = "") -> list[Path]:
        paths = (self.folder / folder).rglob("*")
        return sorted(path for path in paths if path.is_file() and ".snakemake" not in path.parts)

    def run_without_dating_back(self) -> str:
        before = {path: path.stat().st_mtime_ns for path in self.files()}
        output = self.run(self.target)
        assert not [path for path in self.files() if path.stat().st_mtime_ns < before.get(path, 0)]
        return output


def is_worked_in(folder: Path) -> bool:
    """Return whether any process has this working folder."""
    return any(process.info["cwd"] == str(folder.resolve()) for process in psutil.process_iter(["cwd"]))


class Travels(RuleBasedStateMachine):
    def __init__(self, finished: Travelling) -> None:
        super().__init__()
        self.temporary = TemporaryDirectory()
        self.copies = 0
        self.videos = finished.folder / "videos"
        self.project = Travelling(shutil.copytree(finished.folder, self.new_folder()), finished.kind)
        self.trained = [path.relative_to(self.project.folder) for path in self.project.trained_videos()]
        self.has_all_videos = True

    def teardown(self) -> None:
        self.temporary.cleanup()

    def new_folder(self) -> Path:
        self.copies += 1
        return Path(self.temporary.name, str(self.copies))

    @invariant()
    def nothing_is_to_be_done(self) -> None:
        assert self.project.plan(self.project.target) == {}

    @rule(how=st.sampled_from(list(TIMES)), part=st.sampled_from(["videos", "results", "some"]), dice=NUMBERS)
    def change_times(self, how: str, part: str, dice: int) -> None:
        chance = random.Random(dice)
        folder = {"videos": "videos", "results": self.project.results, "some": ""}[part]
        for file in self.project.files(folder):
            if part != "some" or chance.random() < 0.5:
                changed = TIMES[how](file.stat().st_mtime, chance.random())
                os.utime(file, (changed, changed))

    @rule(dice=NUMBERS, is_run_early=st.booleans(), moves_results=st.booleans())
    def copy_in_any_order(self, dice: int, is_run_early: bool, moves_results: bool) -> None:
        source = self.project
        copy = Travelling(self.new_folder(), source.kind)
        copy.results = f"disk{dice}/results" if moves_results else source.results
        copy.regularisation = source.regularisation
        copy.folder.mkdir()
        copy.configure(copy.document())
        files = [file for file in source.files() if file.name != "config.yaml"]
        chance = random.Random(dice)
        chance.shuffle(files)
        lists = [file for file in files if file.name == "table.csv" or "lists" in file.parts]
        files.sort(key=lists.__contains__)  # without them, a run is refused
        early = chance.randrange(len(files) - len(lists))
        for number, file in enumerate(files):
            if is_run_early and number == early:
                copy.fail(copy.target)
            name = str(file.relative_to(source.folder))
            if name.startswith(source.results):
                name = copy.results + name.removeprefix(source.results)
            (copy.folder / name).parent.mkdir(parents=True, exist_ok=True)
            if not (copy.folder / name).exists():  # as cp -n does
                shutil.copyfile(file, copy.folder / name)
        self.project = copy

    @rule(dice=NUMBERS, is_sorted=st.booleans())
    def copy_a_later_state_back_and_stop(self, dice: int, is_sorted: bool) -> None:
        """Another machine changes a setting. Its files come home, until one is cut short."""
        home = self.project
        away = Travelling(shutil.copytree(home.folder, self.new_folder()), home.kind)
        away.results = home.results
        away.regularisation = home.regularisation = home.regularisation / 2
        away.configure(away.document())
        away.run(away.target)
        home.configure(home.document())
        names = [file.relative_to(away.folder) for file in away.files(away.results)]
        names = [name for name in names if not {"logs", "benchmarks"}.intersection(name.parts)]
        _, changed, new = filecmp.cmpfiles(away.folder, home.folder, names, shallow=False)
        queue = sorted(changed + new, key=lambda name: (len(name.parts), name))
        chance = random.Random(dice)
        if not is_sorted:
            chance.shuffle(queue)
        arrived = queue[: chance.randint(len(queue) // 2, len(queue))]
        for name in arrived:
            (home.folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(away.folder / name, home.folder / name)
        os.truncate(home.folder / arrived[-1], (home.folder / arrived[-1]).stat().st_size // 2)

        home.run(home.target)
        assert "Pretraining" not in started_jobs(home.folder)
        results = [name for name in names if "made" not in name.parts]
        compared = [name for name in results if "evaluation" in name.parts or name.stem == "summary"]
        for name in compared:
            assert (home.folder / name).read_bytes() == (away.folder / name).read_bytes(), (name, arrived)
        assert "</html>" in (home.folder / home.results / home.kind / "report.html").read_text()

    @rule()
    def run(self) -> None:
        assert "Nothing to be done" in self.project.run_without_dating_back()
        assert not list(self.project.folder.rglob("*.last"))

    @precondition(lambda self: self.project.kind == "hmdb51" and self.has_all_videos)
    @rule(which=NUMBERS)
    def purge_a_video(self, which: int) -> None:
        video = self.trained[which % len(self.trained)]
        (self.project.folder / video).unlink()
        self.has_all_videos = False
        assert video.name in self.project.run(self.project.target)

    @precondition(lambda self: (self.project.folder / "videos").exists())
    @rule()
    def leave_the_videos_behind(self) -> None:
        shutil.rmtree(self.project.folder / "videos")
        self.has_all_videos = False
        assert "must be extracted" in self.project.fail(self.project.target, "--forcerun", "extract")

    @rule()
    def unpack_the_videos_again(self) -> None:
        shutil.rmtree(self.project.folder / "videos", ignore_errors=True)
        shutil.copytree(self.videos, self.project.folder / "videos", copy_function=shutil.copyfile)
        self.has_all_videos = True

    @precondition(lambda self: self.has_all_videos)
    @rule(which=NUMBERS)
    def edit_a_video_and_undo_it(self, which: int) -> None:
        video = self.project.folder / self.trained[which % len(self.trained)]
        content = video.read_bytes()
        video.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        said = self.project.run(self.project.target, "--dry-run")
        assert "pretrain_stage1" in jobs_in(said)
        assert f"{video.name} has different content" in said
        video.write_bytes(content)

    @rule(started=st.integers(1, 5), dice=NUMBERS)
    def kill_at_a_job(self, started: int, dice: int) -> None:
        """What has finished before the kill is not computed again, also in a copy."""
        project = self.project
        command = project.command(project.target, "--cores", "1", "--forcerun", "pretrain_stage2")
        lines = []
        with subprocess.Popen(
            command, cwd=project.folder, stderr=subprocess.PIPE, text=True, start_new_session=True
        ) as run:
            assert run.stderr
            for line in run.stderr:
                lines.append(line)
                if sum(line.startswith("Job ") and "stats" not in line for line in lines) == started:
                    os.killpg(run.pid, signal.SIGKILL)
                    break
        assert run.returncode == -signal.SIGKILL, "".join(lines)
        wait_until(lambda: not is_worked_in(project.folder), "the jobs to end with their run")
        self.copy_in_any_order(dice, is_run_early=False, moves_results=False)
        planned = jobs_in(self.project.run_without_dating_back())
        assert not planned.keys() & {"extract", "pretrain_stage1"}
        if any("(Rule: pretrain_stage2)" in line for line in lines):
            assert "pretrain_stage2" not in planned


@pytest.mark.parametrize("kind", ["hmdb51", "mine"])
def test_any_journey(kind: str, tmp_path: Path) -> None:
    finished = Travelling(tmp_path, kind)
    finished.start()
    finished.run(finished.target)
    options = settings(
        max_examples=2,
        stateful_step_count=10,
        deadline=None,
        database=None,
        phases=[Phase.generate],  # shrinking takes an hour
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(0)(lambda: Travels(finished)), settings=options)


def test_copies_that_stop(tmp_path: Path) -> None:
    finished = Travelling(tmp_path, "mine")
    finished.start()
    finished.run(finished.target)
    travels = Travels(finished)
    for dice in range(6):
        travels.copy_a_later_state_back_and_stop(dice, is_sorted=dice == 0)
        travels.nothing_is_to_be_done()
    travels.teardown()


def test_a_label_is_corrected_where_the_videos_are_not(tmp_path: Path) -> None:
    project = Travelling(tmp_path, "mine")
    project.start()
    project.run(project.target)
    shutil.rmtree(tmp_path / "videos")
    table = tmp_path / "table.csv"
    table.write_text(table.read_text().replace("19.mp4,right", "19.mp4,left"))

    planned = jobs_in(project.run(project.target))
    assert "index" in planned
    assert not planned.keys() & {"extract", "pretrain_stage1", "pretrain_stage2"}
    labels = {video.id: video.label for video in read_manifest(tmp_path / "results/mine/manifest.csv")}
    assert labels["19"] == "left"
    assert project.plan(project.target) == {}


def test_a_journey_without_jobs(tmp_path: Path) -> None:
    """Its results are empty files, so that no job has to run."""
    finished = Travelling(tmp_path, "hmdb51")
    finished.start()
    finished.finish(finished.target)
    travels = Travels(finished)
    travels.change_times("equal", "some", dice=0)
    travels.copy_in_any_order(dice=0, is_run_early=True, moves_results=True)
    travels.purge_a_video(0)
    travels.nothing_is_to_be_done()
    travels.leave_the_videos_behind()
    travels.unpack_the_videos_again()
    travels.run()
    travels.teardown()


def test_stored_frames_stand_in_although_the_ledger_is_cut_short(tmp_path: Path) -> None:
    """UCF101 is only pretrained on, so it has no manifest that could tell its videos."""
    project = Travelling(tmp_path, "hmdb51")
    project.start()
    project.run("results/ucf101/pretraining.csv", "results/ucf101/shards/rgb/00000.h5")
    shutil.rmtree(tmp_path / "videos/ucf101")
    os.truncate(tmp_path / "results/ucf101/known_files.json", 100)
    said = project.run(project.target, "--dry-run")
    assert "dataset 'ucf101': stored frames stand in for 8 missing videos" in said
    assert jobs_in(said)["extract"] == 1  # of HMDB51


def test_a_purged_video_keeps_its_frames_and_gets_new_ones_when_it_is_back(tmp_path: Path) -> None:
    project = Travelling(tmp_path, "hmdb51")
    project.start()
    project.run("extract_ucf101")
    purged, replaced, *_ = project.trained_videos()

    def stored_frames() -> int:
        shard = Shard(tmp_path / "results/ucf101/shards/rgb/00000.h5")
        return shard.videos[f"{purged.parent.name}/{purged.stem}"].frames

    frames = stored_frames()
    content = purged.read_bytes()
    purged.unlink()
    replaced.write_bytes(content)
    assert purged.name in project.run("extract_ucf101")
    assert stored_frames() == frames

    other_settings = {"recipes.r.extraction.rgb.short_side": 40, "jobs.extract.max_failed_fraction": 0.2}
    project.configure(with_keys(project.document(), other_settings))
    assert "rgb of ucf101 will be extracted without" in project.run("extract_ucf101")
    assert stored_frames() == 0
    assert project.plan("extract_ucf101") == {}
    purged.write_bytes(content)
    assert "exists again" in project.run("extract_ucf101")
    assert stored_frames() == frames
    assert project.plan("extract_ucf101") == {}
