"""Edits, dry runs, forced stages and interruptions of a tiny project that is really trained."""

import json
import os
import random
import shutil
import subprocess
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import yaml
from safetensors.numpy import load_file

from cocon.cli import main
from cocon.files.locks import hold
from cocon.workflow.watch.journal import read_runs
from tests.tiny import RECIPE, own_videos
from tests.workflow.conftest import MINE, Workflow, jobs_in, with_keys

TARGET = "results/mine/evaluation/cocon/flow/linear_split1.json"
ENCODER = "results/mine/pretrain/stage1/flow.safetensors"
#: by rule, a word of its command and one of its outputs
STAGES = {
    "extract": ("view_extractors", "results/mine/shards/flow/00000.h5"),
    "pretrain_stage1": ("--stage stage1", ENCODER),
    "pretrain_stage2": ("--stage stage2", "results/mine/pretrain/cocon/log.jsonl"),
    "features": ("cocon features", "results/mine/features/cocon/flow.h5"),
}
AFTER_STAGE2 = {"encoder": 1, "features": 1, "evaluate_features": 1}
SETTINGS = {
    "seed": 1,
    "recipes.r.extraction.flow.bound": 4,
    "recipes.r.pretraining.stage1.learning_rate": 0.01,
    "recipes.r.pretraining.loss.cooperation": 1,
}
TRAINING_VIDEO = "0.mp4"
TEST_VIDEO = "19.mp4"
DOCUMENT = {
    "device": "cpu",
    "views": ["rgb", "flow"],
    "datasets": {"mine": MINE},
    "recipes": {
        "r": RECIPE
        | {"extraction": {"rgb": {"short_side": 36}, "flow": {"backend": "dis", "short_side": 36}}}
    },
}
#: The shell of every job reads this. A matching command signals Snakemake, its parent, and fails.
INTERRUPTER = """cocon() {
    if [[ "$*" == *"$STOP_AT"* ]]; then kill -"$STOP_BY" "$PPID"; exit 1; fi
    command cocon "$@"
}"""


class Trained(Workflow):
    """A project whose jobs run one at a time."""

    def command(self, *arguments: str) -> list[str]:
        return [*super().command(*arguments), "--cores", "1"]

    def edit(self, *edits: str) -> None:
        """Return to the first settings and table, except for these keys and these left-out videos."""
        self.configure(with_keys(DOCUMENT, {key: SETTINGS[key] for key in edits if key in SETTINGS}))
        rows = (self.folder / "all.csv").read_text().splitlines()
        (self.folder / "table.csv").write_text(
            "\n".join(row for row in rows if row.split(",")[0] not in edits)
        )

    def interrupt(self, rule: str, signal: str, *options: str) -> bool:
        """Stop a run when a job of this rule starts, and return whether it was stopped."""
        script = self.folder / "interrupter.sh"
        script.write_text(INTERRUPTER)
        environment = os.environ | {"BASH_ENV": str(script), "STOP_AT": STAGES[rule][0], "STOP_BY": signal}
        command = self.command(TARGET, *options)
        return subprocess.run(command, cwd=self.folder, env=environment, capture_output=True).returncode != 0

    def files(self, folder: str = "results") -> dict[Path, tuple[int, bytes]]:
        paths = filter(Path.is_file, (self.folder / folder).rglob("*"))
        return {path: (path.stat().st_mtime_ns, path.read_bytes()) for path in paths}

    def made_at(self, rule: str) -> int:
        output = self.folder / STAGES[rule][1]
        return output.stat().st_mtime_ns if output.exists() else 0

    def outcome(self) -> dict[str, Any]:
        with np.load((self.folder / TARGET).with_suffix(".npz")) as scores:
            return dict(scores) | load_file(self.folder / "results/mine/pretrain/cocon/flow.safetensors")

    def listed_changes(self, kind: str) -> set[str]:
        return {
            line for line in self.run(TARGET, "--list-changes", kind).split() if line.startswith("results/")
        }


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Trained:
    project = Trained(tmp_path_factory.mktemp("finished"))
    own_videos(project.folder)
    shutil.copy(project.folder / "table.csv", project.folder / "all.csv")
    project.edit()
    project.run(TARGET)
    return project


@pytest.fixture
def project(finished: Trained, tmp_path: Path) -> Trained:
    return Trained(shutil.copytree(finished.folder, tmp_path / "copy", symlinks=True))


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.thorough
def test_any_sequence_ends_with_the_results_of_a_clean_run(project: Trained, seed: int) -> None:
    chance = random.Random(seed)
    steps = ["edit", "edit", "edit", "undo", "look", "force", "interrupt", "interrupt", "run until"]
    chance.shuffle(steps)
    edits: list[str] = []
    forced: dict[str, int] = {}
    for step in steps:
        rule = chance.choice(list(STAGES))
        signal = chance.choice(["INT", "KILL"])
        print(step, rule, signal, edits)  # shown if the test fails
        if step == "edit":
            edits.append(chance.choice([*SETTINGS, TRAINING_VIDEO, TEST_VIDEO]))
        elif step == "undo":
            edits = edits[:-1]
        elif step == "look":
            before = project.files()
            project.run(TARGET, chance.choice(["--dry-run", "--summary", "--list-changes=params"]))
            assert project.files() == before
        elif step == "force":
            forced[rule] = project.made_at(rule)
            project.interrupt(chance.choice(list(STAGES)), signal, "--forcerun", rule)
        elif step == "interrupt":
            project.interrupt(rule, signal)
        else:
            project.run(TARGET, "--until", rule)
        project.edit(*edits)
        assert list(project.folder.glob("results/mine/**/together/flow.safetensors")), "no encoder is left"

    project.run(TARGET)
    assert all(project.made_at(rule) != former for rule, former in forced.items())
    assert not (project.folder / "results/mine/.replaced").exists()
    outcome = project.outcome()
    shutil.rmtree(project.folder / "results")
    project.run(TARGET)
    np.testing.assert_equal(outcome, project.outcome())


@pytest.mark.thorough
def test_amp_off_repeats_a_training_only_if_it_was_computed_in_bf16(project: Trained) -> None:
    in_float32 = with_keys(DOCUMENT, {"recipes.r.pretraining.amp": "off"})
    project.configure(in_float32)
    assert project.plan(TARGET) == {}
    log = project.folder / STAGES["pretrain_stage2"][1]
    written = log.stat().st_mtime_ns
    log.write_text(log.read_text().replace("{", '{"bf16": 1, ', 1))  # as a GPU writes it
    os.utime(log, ns=(written, written))
    said = project.run("--dry-run", TARGET)
    assert "amp bf16 → off" in said
    assert jobs_in(said) == {"pretrain_stage2": 1} | AFTER_STAGE2
    project.configure(DOCUMENT)
    assert project.plan(TARGET) == {}
    project.configure(in_float32)
    project.run(TARGET)
    assert "bf16" not in log.read_text()
    assert project.plan(TARGET) == {}


@pytest.mark.parametrize("signal", ["INT", "KILL"])
def test_a_mistaken_setting_that_is_stopped_loses_nothing(project: Trained, signal: str) -> None:
    before = project.files("results/mine/pretrain")
    assert project.interrupt("pretrain_stage1", signal, "--config", "seed=1")
    if signal == "INT":
        assert project.files("results/mine/pretrain") == before
    assert "Nothing to be done" in project.run(TARGET)
    assert project.files("results/mine/pretrain") == before


@pytest.mark.thorough
@pytest.mark.parametrize("options", [[], ["--no-hooks"]])
def test_an_interrupted_forced_stage_stays_planned(project: Trained, options: list[str]) -> None:
    assert project.interrupt("pretrain_stage2", "INT", "--forcerun", "pretrain_stage2", *options)
    assert project.plan(TARGET) == {"pretrain_stage2": 1, **AFTER_STAGE2}
    project.run(TARGET, "--touch")
    assert project.plan(TARGET) == {}


def test_forcing_is_exact_after_a_test_video_was_removed(project: Trained) -> None:
    project.edit(TEST_VIDEO)
    before = project.files()
    assert "pretrain_stage2" not in project.plan(TARGET)
    assert "pretrain_stage1" not in project.plan(TARGET, "--forcerun", "pretrain_stage2")
    assert project.plan(TARGET, "--forcerun", STAGES["extract"][1])["pretrain_stage1"] == 1
    assert project.files() == before


@pytest.mark.thorough
def test_a_forced_extraction_does_not_copy_the_former_shard(project: Trained) -> None:
    project.run("results/mine/shards/rgb/00000.h5", "--force")
    assert "[20/20]" in (project.folder / "results/mine/logs/extract/rgb_00000.log").read_text()


def test_a_dry_run_of_a_copy_leaves_the_times_alone(project: Trained) -> None:
    later = project.made_at("features") / 1e9 + 1e5
    for number, path in enumerate(sorted(project.folder.rglob("*"))):  # shards end up newer than encoders
        os.utime(path, (later + number, later + number))
    before = project.files() | project.files("videos")
    assert project.plan(TARGET) == {}
    assert project.files() | project.files("videos") == before
    assert "Nothing to be done" in project.run(TARGET)


def test_results_of_edited_code_are_named_and_repeated_on_request(project: Trained) -> None:
    as_if_edited(project, "pretrain/cocon/log.jsonl", "cocon/losses")
    said = project.run(TARGET, "--dry-run", "--workflow-profile", "none")
    assert "from other code, since cocon/losses changed\n  hint: `--forcerun pretrain_stage2` reruns" in said
    assert "Nothing to be done" in said
    assert project.plan(TARGET, "--rerun-triggers", "code") == {"pretrain_stage2": 1, **AFTER_STAGE2}
    assert {Path(file).name for file in project.listed_changes("code")} == {"together", "log.jsonl"}


def as_if_edited(project: Trained, result: str, code: str) -> None:
    path = project.folder / f"results/mine/made/{result}.json"
    record = json.loads(path.read_text())
    assert code in record["code"]
    record["code"][code] = "former"
    path.write_text(json.dumps(record))


def test_the_hint_after_an_edit_of_a_backend_repeats_only_its_view(project: Trained) -> None:
    as_if_edited(project, "shards/flow/00000.h5", "view_extractors/ (flow)")
    said = project.run(TARGET, "--dry-run")
    hint = "--forcerun results/mine/shards/flow/00000.h5"
    assert f"since view_extractors/ (flow) changed\n  hint: `{hint}` reruns" in said
    plan = project.plan(TARGET, *hint.split())
    assert (plan["extract"], plan["pretrain_stage1"]) == (1, 1)


def test_no_seed_is_added_to_one_of_other_code(project: Trained) -> None:
    ablation = {"dataset": "mine", "seeds": 2, "pretrainings": ["cocon"], "protocols": ["linear"]}
    project.configure(DOCUMENT | {"ablations": {"a": ablation}})
    as_if_edited(project, "pretrain/cocon/log.jsonl", "cocon/losses")
    said = project.fail("ablation_a")
    assert "the seeds or splits of encoders by cocon of mine would mix versions of the code" in said
    hint = "--forcerun results/mine/pretrain/cocon/together"
    assert f"`{hint}` reruns" in said
    said = project.run("ablation_a", "--dry-run", *hint.split())
    assert "would mix" not in said
    assert (jobs_in(said)["pretrain_stage1"], jobs_in(said)["pretrain_stage2"]) == (2, 2)


@pytest.mark.thorough
def test_status_follows_a_run_and_nothing_is_to_be_done_after_cleaning(
    project: Trained, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(project.folder)
    assert main(["status", "--json"]) == 0
    (status,) = json.loads(capsys.readouterr().out)
    assert {status["state"], *(stage["state"] for stage in status["stages"])} == {"done"}
    (results,) = status["results"]
    row = json.loads(Path(TARGET).read_text())
    del row["note"]
    assert (results["is_complete"], results["rows"]) == (False, [row])

    project.run("results/mine/pretrain/cocon/rgb.safetensors")
    assert main(["clean", "--delete"]) == 0
    assert not [*Path().rglob("together"), *Path().rglob("*.pt")]
    said = project.run(TARGET)
    assert "Nothing to be done" in said
    assert "missing" not in said
    encoder = Path("results/mine/pretrain/cocon/flow.safetensors")
    encoder.write_bytes(encoder.read_bytes()[:100])
    assert project.plan(TARGET) == {}, "a damaged encoder is not trained again unasked"


@pytest.mark.parametrize(("signal", "state"), [("INT", "stopped"), ("KILL", "killed"), ("0", "failed")])
@pytest.mark.thorough
def test_status_says_how_a_run_has_ended(project: Trained, signal: str, state: str) -> None:
    assert project.interrupt("features", signal, "--forcerun", "features")
    run = read_runs(project.folder)[0]
    (job,) = [job for job in run.jobs.values() if job.rule == "features"]
    assert (run.state, job.state) == (state, "failed" if state == "failed" else "stopped")
    assert job.title == "Computing the features cocon/flow of mine"


def test_the_summary_calls_only_those_results_changed_that_are(project: Trained) -> None:
    def changed() -> set[str]:
        rows = [line.split("\t") for line in project.run(TARGET, "--summary").splitlines()]
        statuses = {row[0]: row[-2] for row in rows if row[0].startswith("results/")}
        assert ENCODER in statuses
        return {file for file, status in statuses.items() if status != "ok"}

    assert changed() == set()
    project.edit("recipes.r.extraction.flow.bound")
    assert {file for file in changed() if "/shards/" in file} == {"results/mine/shards/flow/00000.h5"}


def test_only_what_changed_is_named(project: Trained) -> None:
    project.edit("recipes.r.extraction.flow.bound")
    assert not any("rgb" in file for file in project.listed_changes("params"))
    said = project.run("pretrain_mine", "-n", "--rerun-triggers", "mtime", "--config", "views=[rgb]")
    assert "encoders by cocon of mine: views ['flow', 'rgb'] → ['rgb']\n" in said
    assert "--rerun-triggers cannot ignore changed settings" in said


def test_jobs_without_an_executor_is_a_local_run(project: Trained, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    before = project.files()
    assert "--gpus 0" in project.shown(ENCODER, "--force", "--jobs", "1", "--config", "device=auto")
    assert "no CUDA device" in project.fail(ENCODER, "--force", "--jobs", "1", "--config", "device=cuda")
    assert project.files() == before


@pytest.mark.thorough
def test_a_run_keeps_others_from_its_own_data_set_only(project: Trained) -> None:
    project.configure(with_keys(DOCUMENT, {"datasets.other": MINE}))
    lock = hold(project.folder / ".snakemake/cocon.mine.lock", wait=False)
    assert "another run is using the dataset mine" in project.fail(TARGET, "--force")
    assert jobs_in(project.run("results/other/manifest.csv")) == {"index": 1}
    lock.release()


def test_a_settings_file_goes_on_top_of_the_bundled_recipe_unless_results_were_made_without(
    project: Trained,
) -> None:
    document = with_keys(
        DOCUMENT,
        {
            "datasets.mine.recipe": "large",
            "recipes.large.clip": RECIPE["clip"],
            "recipes.large.extraction": DOCUMENT["recipes"]["r"]["extraction"],
        },
    )
    shutil.rmtree(project.folder / "results/mine/made/pretrain")
    (project.folder / "config.yaml").unlink()
    (project.folder / "mine.yaml").write_text(yaml.safe_dump(document))
    assert "extraction.as_displayed False → True" in project.run(
        "-n", "extract_mine", "--configfile", "mine.yaml"
    )
    (project.folder / "results/mine/defaults.yaml").write_text("release: 0.9.0\n")
    assert project.plan("extract_mine", "--configfile", "mine.yaml") == {}


@pytest.mark.thorough
def test_given_encoders_are_evaluated_and_never_trained_over(project: Trained) -> None:
    results = project.folder / "results/mine"
    project.run("pretrain_mine")
    metrics = (project.folder / TARGET).read_text()
    shutil.rmtree(results / "made/pretrain")
    assert "set `encoders: FOLDER`" in project.fail(TARGET, "--config", "datasets={mine: {shards: 2}}")

    theirs = (results / "pretrain").rename(project.folder / "theirs")
    project.configure(with_keys(DOCUMENT, {"datasets.mine.encoders": "theirs"}))
    said = project.run("eval_mine")
    assert "features of mine: other encoders" in said
    assert "The encoders were trained elsewhere" in said
    assert "other settings" not in said
    assert not (results / "pretrain").exists()
    assert (project.folder / TARGET).read_text() == metrics

    (theirs / "cocon/flow.safetensors").touch()
    assert project.plan("eval_mine") == {}
    project.configure(with_keys(DOCUMENT, {"datasets.mine.encoders": "theirs", "recipes.r.clip.stride": 2}))
    (theirs / "cocon/flow.safetensors").unlink()
    said = project.fail("eval_mine", "-n")
    assert "clip.stride 1 (here 2)" in said
    assert "only what it has" in said


@pytest.mark.thorough
def test_nothing_runs_after_a_shard_that_is_rebuilt_equal(project: Trained) -> None:
    shard = project.folder / STAGES["extract"][1]
    content = shard.read_bytes()
    before = project.files("results/mine/pretrain") | project.files("results/mine/features")
    shard.write_bytes(content[: len(content) // 2])
    assert "00000.h5 is incomplete" in project.run(TARGET)
    assert shard.read_bytes() == content
    assert project.files("results/mine/pretrain") | project.files("results/mine/features") == before
    assert project.plan(TARGET) == {}


@pytest.mark.thorough
def test_the_jobs_run_after_a_rebuilt_result_that_differs(project: Trained) -> None:
    encoder = project.folder / "results/mine/pretrain/cocon/flow.safetensors"
    shutil.copy(project.folder / ENCODER, encoder)
    project.run(TARGET, "--touch")
    before = project.made_at("features")
    encoder.write_bytes(b"")
    project.run(TARGET)
    assert project.made_at("features") != before
    assert project.plan(TARGET) == {}
