"""With real jobs: a setting is tried and taken back, or a training gets longer, and no work is lost."""

import json
import re
import shlex
import shutil
from pathlib import Path

import pytest

from tests import tiny
from tests.workflow.conftest import Workflow, with_keys

pytestmark = pytest.mark.thorough

STOP = "would stop"
SHARPER = {"recipes.tiny.extraction.flow.short_side": 40}
STAGE1_EPOCHS = "recipes.tiny.pretraining.stage1.epochs"
STAGE2_EPOCHS = "recipes.tiny.pretraining.stage2.epochs"
PRETRAIN = Path("results/mine/pretrain")


class Project(Workflow):
    def edit(self, keys: dict[str, object]) -> None:
        """Write the settings of the first run with some other values."""
        self.configure(with_keys(json.loads((self.folder / "first.json").read_text()), keys))

    def added(self, keys: dict[str, object]) -> list[str]:
        """The options that add a file with some settings."""
        (self.folder / "added.yaml").write_text(json.dumps(with_keys({}, keys)))
        return ["--configfile", "added.yaml"]

    def remade(self, *arguments: str) -> set[str]:
        """The results that a run writes again, by the names of their records."""
        made = self.folder / "results/mine/made"

        def runs() -> dict[Path, str]:
            return {file: json.loads(file.read_text()).get("run") for file in made.rglob("*.json")}

        before = runs()
        self.run(*arguments)
        return {str(file.relative_to(made).parent) for file, run in runs().items() if run != before.get(file)}

    def took_days(self, log: str) -> None:
        file = self.folder / PRETRAIN / log
        rows = list(map(json.loads, file.read_text().splitlines()))
        rows[0]["compute_seconds"] = 72 * 3600
        file.write_text("".join(json.dumps(row) + "\n" for row in rows))
        self.run("eval_mine", "--touch")


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Project:
    project = Project(tmp_path_factory.mktemp("finished"))
    datasets = {"mine": tiny.own_videos(project.folder) | {"shards": 1}}
    first = {
        "device": "cpu",
        "views": ["rgb", "flow"],
        "datasets": datasets,
        "recipes": {"tiny": tiny.RECIPE},
    }
    first = with_keys(first, {STAGE2_EPOCHS: 2, "recipes.tiny.extraction.flow.backend": "dis"})
    (project.folder / "first.json").write_text(json.dumps(first))
    project.edit({})
    project.run("eval_mine")
    return project


@pytest.fixture
def project(finished: Project, tmp_path: Path) -> Project:
    return Project(shutil.copytree(finished.folder, tmp_path / "copy", symlinks=True))


def forcerun_in(output: str) -> list[str]:
    return shlex.split(re.findall("`(--forcerun .*?)`", output)[0])


def test_the_way_past_the_stop_keeps_all_that_was_made_with_the_former_setting(project: Project):
    project.took_days("cocon/log.jsonl")
    project.run("eval_mine", "--until", "extract", *project.added(SHARPER))
    stop = project.fail("eval_mine")
    assert "3 days to compute: flow of mine; and, unless their inputs come out as before, encoders by" in stop
    remade = project.remade("eval_mine", *forcerun_in(stop))
    assert "shards/flow" in remade
    assert not [name for name in remade if name.startswith(("pretrain", "features", "evaluation"))]
    assert project.plan("eval_mine") == {}


def test_a_later_run_plans_nothing_but_what_has_read_the_trial(project: Project):
    project.edit(SHARPER)
    project.run("results/mine/features/random/flow.h5")
    project.edit({})
    project.run("extract_mine")
    assert project.plan("pretrain_mine", "results/mine/features/cocon/flow.h5") == {}
    assert project.plan("results/mine/features/random/flow.h5") == {"features": 1}


def test_an_encoder_that_comes_out_as_before_keeps_what_follows(project: Project):
    project.edit({"recipes.tiny.pretraining.stage1.learning_rate": 0.01})
    project.run("eval_mine", "--until", "pretrain_stage1")
    project.edit({})
    assert project.remade("pretrain_mine") == {"pretrain/stage1"}
    assert project.plan("pretrain_mine") == {}


def test_the_former_setting_keeps_nothing_that_has_read_other_frames(project: Project):
    project.edit(SHARPER | {"results": "other"})
    project.run("other/mine/shards/flow/00000.h5")
    shutil.copyfile(*(project.folder / root / "mine/shards/flow/00000.h5" for root in ("other", "results")))
    project.edit({})
    assert project.remade("pretrain_mine") == {"pretrain/stage1", "pretrain/cocon"}  # from the user's shard
    project.edit({"recipes.tiny.extraction.flow.short_side": 44})
    project.run("extract_mine")
    project.edit({})
    assert project.remade("pretrain_mine") == {"shards/flow", "pretrain/stage1", "pretrain/cocon"}


def test_forcing_a_current_shard_repeats_what_follows(project: Project):
    remade = project.remade("pretrain_mine", "--forcerun", "results/mine/shards/flow/00000.h5")
    assert remade == {"shards/flow", "pretrain/stage1", "pretrain/cocon"}


def test_more_epochs_do_not_stop_and_are_continued(project: Project):
    project.took_days("cocon/log.jsonl")
    project.run("pretrain_mine", *project.added({STAGE2_EPOCHS: 3}))
    log = (project.folder / "results/mine/logs/pretrain/cocon.log").read_text()
    assert "epoch 3/3" in log
    assert "epoch 1/3" not in log


@pytest.mark.parametrize(
    "keys", [{STAGE2_EPOCHS: 1}, {STAGE2_EPOCHS: 3, "seed": 1}, {STAGE1_EPOCHS: 2, STAGE2_EPOCHS: 3}]
)
def test_other_changes_of_the_length_stop(project: Project, keys: dict[str, object]):
    project.took_days("cocon/log.jsonl")
    assert "days to compute: encoders by cocon" in project.fail("pretrain_mine", *project.added(keys))


def test_more_epochs_stop_if_no_checkpoint_fits(project: Project):
    project.took_days("cocon/log.jsonl")
    longer = ["-n", "pretrain_mine", *project.added({STAGE2_EPOCHS: 3})]
    finished = project.folder / PRETRAIN / ".state/finished"
    finished.rename(project.folder / "aside")
    assert STOP in project.run(*longer)
    (project.folder / "aside").rename(finished)
    assert STOP not in project.run(*longer)
    project.edit({"recipes.tiny.pretraining.stage2.learning_rate": 0.01})
    project.run("pretrain_mine", "--touch")
    assert STOP in project.run(*longer)


def test_a_longer_first_stage_stops_for_the_second_alone(project: Project):
    project.took_days("stage1/rgb.log.jsonl")
    longer = ["pretrain_mine", *project.added({STAGE1_EPOCHS: 2})]
    assert STOP not in project.run("-n", *longer)
    project.took_days("cocon/log.jsonl")
    assert "3 days to compute: encoders by cocon of mine; the cause" in project.fail(*longer)
    project.run(*longer, "--until", "pretrain_stage1")
    assert "the cause: an earlier run has replaced their inputs" in project.fail(*longer)
