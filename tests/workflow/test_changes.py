"""What runs again after a change, and what does not: Snakemake's dry runs of a finished project."""

import os
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Literal, get_args, get_origin

import pytest
from pydantic import BaseModel
from safetensors.numpy import save_file

from cocon.config.keys_read import RUNNING, defaults_of, differences
from cocon.config.schema import Config, Recipe
from cocon.config.schema import Jobs as JobSettings
from cocon.workflow.project import Project
from cocon.workflow.stages import encoders, evaluation, extraction, tables
from tests.workflow.conftest import (
    LONG_AGO,
    VIEWS,
    Workflow,
    document_with,
    with_keys,
    write_table,
    write_video,
)

PRETRAININGS = ("random", "stage1", "cocon")
FINETUNED = ("random", "cocon")
TARGET = "eval_mine"
DOCUMENT = document_with(mine={"shards": 2})
#: enough videos for batches of 34
ROWS = [f"{label}{n},{label},{'test' if n > 19 else 'train'}" for label in "ab" for n in range(22)]


class Finished(Workflow):
    """A finished project, whose configuration, videos and table a test may change."""

    def restore(self) -> None:
        self.configure(DOCUMENT)
        shutil.rmtree(self.folder / "videos", ignore_errors=True)
        write_table(self.folder, ROWS)

    def after(self, keys: dict[str, Any]) -> dict[str, int]:
        """The plan with other values of some keys."""
        self.configure(with_keys(DOCUMENT, keys))
        return self.plan(TARGET)


@pytest.fixture(scope="module")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Finished:
    project = Finished(tmp_path_factory.mktemp("project"))
    project.restore()
    project.finish(TARGET)
    return project


@pytest.fixture
def project(finished: Finished) -> Finished:
    finished.restore()
    return finished


@pytest.fixture
def copied(project: Finished, tmp_path: Path) -> Finished:
    """A copy, whose results a test may change as well."""
    return Finished(shutil.copytree(project.folder, tmp_path / "copy", symlinks=True))


# ------------------------------------------------------------------ what follows from what


def follows(
    shards: Iterable[str] = (),
    initial: Iterable[str] = (),
    stage1: Iterable[str] = (),
    stage2: bool = False,
    features: bool = False,
    linear: bool = False,
    retrieval: bool = False,
    finetune: bool = False,
    test: bool = False,
    fusion: bool = False,
    more: dict[str, int] | None = None,
    summary: bool = False,
) -> dict[str, int]:
    """The jobs that run when these results have to be made again, by rule; ``more`` are those before them."""
    jobs: Counter[str] = Counter(more or {})
    shards, initial, stage1 = set(shards), set(initial), {*stage1, *shards}
    stage2 = stage2 or bool(stage1)
    encoders = {("random", view) for view in initial} | {("stage1", view) for view in stage1}
    encoders |= {("cocon", view) for view in VIEWS if stage2}
    again = encoders | {(name, view) for name in PRETRAININGS for view in shards}
    everything = {(name, view) for name in PRETRAININGS for view in VIEWS}
    found = everything if features else again
    tuned = {(name, view) for name, view in (everything if finetune else again) if name in FINETUNED}
    by_features = {name for name, _ in found}
    jobs["audit"] = int("cocon" in by_features or linear or fusion)
    jobs["initialise"] = len(initial)
    jobs["pretrain_stage1"] = len(stage1)
    jobs["pretrain_stage2"] = int(stage2)
    jobs["encoder"] = len(VIEWS) * int(stage2)
    jobs["features"] = len(found)
    jobs["evaluate_features"] = len(everything if linear else found) + len(everything if retrieval else found)
    jobs["finetune"] = len(tuned)
    tested = {(name, view) for name, view in (everything if test else tuned) if name in FINETUNED}
    jobs["evaluate_finetuned"] = len(tested)
    by_linear = set(PRETRAININGS) if linear or fusion else by_features
    by_tuned = set(FINETUNED) if fusion else {name for name, _ in tested}
    by_retrieval = set(PRETRAININGS) if retrieval or fusion else by_features
    jobs["ensemble"] = len(by_linear) + len(by_tuned) + len(by_retrieval)
    if any(jobs.values()) or summary:
        jobs.update(summary=1, page=1, eval_mine=1)
    return {name: count for name, count in jobs.items() if count}


def extracted(*views: str, shards: int = 2) -> dict[str, int]:
    """Jobs that extract these views of so many shards, with the default backends."""
    jobs = {"extract": shards * len({"rgb", "flow"} & set(views))}
    jobs["extract_persons"] = shards * bool({"mask", "pose"} & set(views))
    return {name: count for name, count in jobs.items() if count}


TABLES = {"index": 1, "index_for_pretraining": 1}
PERSONS = follows(["mask", "pose"], more=extracted("mask", "pose"))
TRAINED = follows(stage1=VIEWS)
NOTHING: dict[str, int] = {}

# ------------------------------------------------------------------------ every key, once


def of_extraction(path: str) -> dict[str, int]:
    match path.split("."):
        case ["max_failed_fraction"]:
            return NOTHING
        case [
            "fps"
            | "brighten"
            | "as_displayed"
            | "skip_unchanged"
            | "scale_early"
            | "fill_gaps"
            | "cut_borders"
        ]:
            return follows(VIEWS, more=extracted(*VIEWS))
        case ["rgb", _]:
            return follows(["rgb"], more=extracted("rgb"))
        case ["flow", _] | ["flow", "tvl1", _]:
            return follows(["flow"], more=extracted("flow"))
        case ["mask" | "pose", "backend"] | ["mask", "selfie", "movenet", _] | ["pose", "movenet", _]:
            # Then they are not one pass, and what the other one has stays.
            view = path.partition(".")[0]
            return follows([view], more={"extract": 2})
        case ["mask" | "pose", _] | ["mask", "selfie", _]:
            return PERSONS
    return NOTHING  # the section of pretrained models, or of a backend that is not used


def of_clip(path: str) -> dict[str, int]:
    if path == "predicted_blocks":
        return follows(initial=VIEWS, stage1=VIEWS)
    if path == "pooling":
        return follows(features=True)
    if path.startswith("crop."):
        view = path.removeprefix("crop.")
        return follows(initial=[view], stage1=[view])
    return follows(initial=VIEWS, stage1=VIEWS, features=True, finetune=True)


def of_pretraining(path: str) -> dict[str, int]:
    head, _, key = path.partition(".")
    if head in RUNNING or path in ("milestones", "sync_batch_norm", "loss.contrast_temperature"):
        return NOTHING
    if key == "min_epochs":  # of a length in steps
        return NOTHING
    if path == "decoupled_weight_decay":  # of muon
        return NOTHING
    if head.startswith("best_"):  # the result is the last epoch
        return NOTHING
    if path in ("loss.recordings_per_batch", "loss.measures"):  # of cmc
        return NOTHING
    if path in ("loss.queue", "loss.nearest", "loss.earned"):  # of coclr, of cmc_sync
        return NOTHING
    if head == "stage2" or (head == "loss" and key != "temperature"):
        return follows(stage2=True)
    if head != "augmentation":
        return TRAINED
    if key in ("crop_area", "crop_aspect"):  # no crop has another size
        return NOTHING
    if key in ("time_shift", "dropped_measures"):  # of tracks and sensors
        return NOTHING
    if key == "crop_candidates":
        return follows(stage1=["flow", "mask", "pose"])
    if key == "shared_crop":
        return TRAINED
    view = key.removesuffix("_flip") if key.endswith("_flip") else "rgb"
    return follows(stage1=[view])


def of_evaluation(path: str) -> dict[str, int]:
    head, _, key = path.partition(".")
    match head:
        case "pretrainings" | "protocols" | "finetune_pretrainings" | "model_protocol":
            return follows(summary=True)
        case "linear":
            return follows(linear=True)
        case "retrieval":
            return follows(retrieval=True)
        case "finetune" if key == "test_crops":
            return follows(test=True)
        case "finetune":
            is_idle = key in (*RUNNING, "momentum", "min_epochs", "refit")
            return NOTHING if is_idle else follows(finetune=True)
        case "ensemble":
            return follows(fusion=True)
        case "ensemble_views":  # of protocols that read features
            return follows(summary=True) | {"ensemble": 2 * len(PRETRAININGS), "audit": 1}
        case "skeleton":  # beside stage1 and cocon; `ensemble_trained` and `ensemble_untrained` are new
            more = {"features": 2, "evaluate_features": 4, "ensemble": 4 + 4 + 2, "audit": 1}
            return follows(summary=True) | more
        case "relations":
            return {"page": 1, TARGET: 1}
    return NOTHING  # protocols that are not used


def of_jobs(path: str) -> dict[str, int]:
    match path.split("."):
        case ["pretrain_stage1", "gpus" | "nodes"]:
            return TRAINED
        case ["pretrain_stage2", "gpus" | "nodes"]:
            return follows(stage2=True)
    return NOTHING


#: where another_value() finds none
VALUES: dict[str, Any] = {
    "network.views": {"rgb": {"width": 32}},
    "pretraining.stage1.global_batch_size": 32,
    "pretraining.stage2.global_batch_size": 32,
    "pretraining.result": "best",
    "pretraining.milestones": [0.5],
    "pretraining.loggers": ["wandb"],
    "pretraining.augmentation.resized_crop": ["rgb"],
    "evaluation.own": {"near": {"like": "retrieval", "ranks": [1]}},
    "evaluation.pretrainings": ["random", "cocon"],
    "evaluation.finetune_pretrainings": ["cocon"],
    "evaluation.protocols": ["linear", "retrieval"],
    "evaluation.model_protocol": "finetune",
    "evaluation.retrieval.ranks": [1],
    "evaluation.relations.shared": 3,
    "evaluation.relations.neighbours": 6,
    "pretraining.augmentation.crop_area": [0.6, 1.0],
    "pretraining.augmentation.crop_aspect": [0.8, 1.25],
    "network.layers": [1, 1, 1, 1],
    "extraction.mask.selfie.margin": 1.5,
    "extraction.mask.selfie.movenet.persons": 2,
    "extraction.pose.movenet.persons": 2,
}


def another_value(path: str, annotation: Any, default: Any) -> Any:
    """A valid value that is not the default."""
    if path in VALUES:
        return VALUES[path]
    if path.endswith(("milestones", "loggers")):
        return VALUES[f"pretraining.{path.rpartition('.')[2]}"]
    if path.endswith("copy_shards_to"):
        return "$TMPDIR"
    if path.endswith("probe_videos"):
        return 50
    if path.endswith("channels_last_3d"):
        return True
    choices = [value for value in _literals(annotation) if value != default]
    if choices:
        return choices[0]
    if isinstance(default, bool):
        return not default
    if isinstance(default, float):
        return default / 2 if default else 0.25
    if isinstance(default, int):
        return default + 1
    assert default in (None, "auto"), path
    return 0.5 if "float" in str(annotation) else 3


def _literals(annotation: Any) -> list[Any]:
    if get_origin(annotation) is Literal:
        return list(get_args(annotation))
    return [value for part in get_args(annotation) for value in _literals(part)]


def other_values(section: BaseModel, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """The path of every key below a section, and another value for it."""
    for name, field in type(section).model_fields.items():
        value, path = getattr(section, name), f"{prefix}{field.alias or name}"
        if isinstance(value, BaseModel):
            yield from other_values(value, f"{path}.")
        elif isinstance(value, dict) and value:
            for key, part in value.items():
                yield f"{path}.{key}", another_value(f"{path}.{key}", type(part), part)
        elif path not in ("network.weights", "network.signal_encoder"):  # they need other keys, or a plugin
            yield path, another_value(path, field.annotation, value)


OF = {
    "extraction": of_extraction,
    "clip": of_clip,
    "network": lambda path: (
        follows(initial=["rgb"], stage1=["rgb"]) if path == "views" else follows(initial=VIEWS, stage1=VIEWS)
    ),
    "pretraining": of_pretraining,
    "evaluation": of_evaluation,
}
RECIPE_KEYS = dict(other_values(Recipe()))
JOB_KEYS = dict(other_values(JobSettings()))
KEYS = {f"recipes.r.{path}": value for path, value in RECIPE_KEYS.items()}
KEYS |= {f"jobs.{path}": value for path, value in JOB_KEYS.items()}
EXPECTED = {f"recipes.r.{path}": OF[path.partition(".")[0]](path.partition(".")[2]) for path in RECIPE_KEYS}
EXPECTED |= {f"jobs.{path}": of_jobs(path) for path in JOB_KEYS}
IDLE = [path for path, plan in EXPECTED.items() if not plan]
ACTIVE = [path for path, plan in EXPECTED.items() if plan]


#: keys of one length, which exclude each other
UNITS = {"epochs": ("epochs", "warmup_epochs"), "steps": ("steps", "warmup_steps")}


@pytest.mark.parametrize("other", UNITS)
def test_keys_without_effect_plan_nothing(project: Finished, other: str) -> None:
    """All of them at once: how jobs run, and what belongs to a backend or a protocol not in use."""
    assert set(RUNNING) <= {path.rpartition(".")[2] for path in IDLE}
    keys = {path: KEYS[path] for path in IDLE if path.rpartition(".")[2] not in UNITS[other]}
    assert project.after(keys) == NOTHING


@pytest.mark.thorough
def test_inner_stages_change_what_a_fine_tuned_probe_reads(copied: Finished) -> None:
    probing = {"recipes.r.evaluation.finetune.head": "probe", "recipes.r.clip.pooling": "temporal"}
    copied.configure(with_keys(DOCUMENT, probing))
    copied.finish(TARGET)
    assert copied.after(probing | {"recipes.r.clip.pooling": "inner"})["finetune"] == len(FINETUNED) * len(
        VIEWS
    )


def keys_by_plan() -> list[dict[str, Any]]:
    """The keys of a section with the same plan, which can be changed together, with their values."""
    groups: dict[str, dict[str, Any]] = {}
    for path in ACTIVE:
        section, _, key = path.rpartition(".")
        alone = key in (*UNITS["steps"], *VIEWS, "encoder", "backend", "nodes", "gpus") or "_flip" in key
        alone |= key == "global_batch_size"  # it has to be a multiple of batch_size
        alone |= key == "model_protocol"  # it has to be among the protocols
        group = path if alone else f"{section}{sorted(EXPECTED[path].items())}"
        groups.setdefault(group, {})[path] = KEYS[path]
    return list(groups.values())


@pytest.mark.thorough
@pytest.mark.parametrize("keys", keys_by_plan(), ids=lambda keys: " ".join(keys)[:80])
def test_keys_plan_their_stage_and_what_follows(project: Finished, keys: dict[str, Any]) -> None:
    assert project.after(keys) == EXPECTED[next(iter(keys))]


@pytest.mark.thorough
def test_each_key_by_itself_changes_a_result(project: Finished, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(project.folder)
    usual = depends(DOCUMENT)
    assert [path for path in ACTIVE if depends(with_keys(DOCUMENT, {path: KEYS[path]})) == usual] == []


@pytest.mark.thorough
def test_each_way_back_to_a_default_is_noticed(project: Finished, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(project.folder)
    now, usual = depends(DOCUMENT), defaults_of()

    def is_noticed(path: str) -> bool:
        then = depends(with_keys(DOCUMENT, {path: KEYS[path]}))
        return any(differences(*pair, usual) for pair in zip(then, now, strict=True))

    assert [path for path in ACTIVE if not is_noticed(path)] == []


@pytest.mark.parametrize(
    ("path", "beside"),
    [
        ("pretraining.decoupled_weight_decay", {"pretraining.optimiser": "muon"}),
        ("pretraining.stage2.min_epochs", {"pretraining.stage2.steps": 9}),
        ("evaluation.finetune.min_epochs", {"evaluation.finetune.steps": 9}),
        ("evaluation.finetune.refit", {"evaluation.finetune.head": "probe"}),
    ],
)
def test_keys_that_count_beside_another(
    project: Finished, monkeypatch: pytest.MonkeyPatch, path: str, beside: dict[str, Any]
) -> None:
    monkeypatch.chdir(project.folder)
    recipes = with_keys({}, beside), with_keys({}, beside | {path: RECIPE_KEYS[path]})
    without, given = (depends(with_keys(DOCUMENT, {"recipes.r": recipe})) for recipe in recipes)
    assert given != without


@pytest.mark.parametrize(
    ("view", "backend", "key", "value"),
    [
        ("flow", "dis", "reference_fps", 30),
        ("mask", "selfie", "selfie.movenet.follow", True),
        ("mask", "motion", "motion.preset", "fast"),
        ("pose", "movenet", "movenet.follow", True),
        ("pose", "movenet", "smoothing", "one_euro"),
    ],
)
def test_turning_an_option_off_is_a_change(view: str, backend: str, key: str, value: Any) -> None:
    def recorded(keys: dict[str, Any]) -> dict[str, Any]:
        recipe = Recipe.model_validate(with_keys({}, {f"extraction.{view}.backend": backend, **keys}))
        return {"extraction": recipe.extraction.in_use([view])}

    path = f"extraction.{view}.{key}"
    on, off = recorded({path: value}), recorded({})
    usual = defaults_of()
    assert differences(on, off, usual) == {path: (value, usual[path])}
    assert differences(on, on, usual) == differences(off, off, usual) == {}
    assert differences(on, {"extraction": {}}, usual) == {}, "a job that no longer reads the view"


def depends(document: dict[str, Any], presets: Iterable[str] = ("cocon",)) -> list[Any]:
    """What a result of each kind depends on."""
    project = Project(Config.model_validate(document))
    run = (project, "mine", "")
    found = [tables.summary(project, "mine"), tables.page(project, "mine")]
    found += [encoders.pretrain_stage2(*run, preset) for preset in presets]
    for view in VIEWS:
        found += [
            extraction.extract(project, "mine", "00000", view),
            encoders.initialise(*run, view),
            encoders.pretrain_stage1(*run, view),
            evaluation.features(*run, "cocon", view),
            evaluation.evaluate_features(*run, "cocon", view, "linear", "1"),
            evaluation.evaluate_features(*run, "cocon", view, "retrieval", "1"),
            evaluation.finetune(*run, "cocon", view, "finetune", "1"),
            evaluation.evaluate_finetuned(*run, "cocon", view, "finetune", "1"),
        ]
    found += [evaluation.ensemble(*run, "cocon", name, "1") for name in ("linear", "retrieval", "finetune")]
    return [job.depends for job in found]


# ---------------------------------------------------------------------- the list of videos


#: what a change of one video plans: its shard of every view, the tables, and all trainings
ONE_VIDEO = follows(VIEWS, more=TABLES | extracted(*VIEWS, shards=1))
EVALUATED_AGAIN = follows(features=True, linear=True, retrieval=True, finetune=True)
ADDED, RELABELLED = "a99,a,train", "a0,b,train"


@pytest.mark.parametrize(
    ("rows", "plan"),
    [
        pytest.param([*ROWS, ADDED], ONE_VIDEO, id="added"),
        pytest.param(ROWS[1:], ONE_VIDEO, id="removed"),
        pytest.param([RELABELLED, *ROWS[1:], ADDED], ONE_VIDEO, id="relabelled and added"),
        pytest.param(["a0,a,test", *ROWS[1:]], follows(VIEWS) | EVALUATED_AGAIN | TABLES, id="now tested"),
        pytest.param([RELABELLED, *ROWS[1:]], EVALUATED_AGAIN | {"index": 1}, id="relabelled"),
        pytest.param(ROWS, NOTHING, id="written again"),
        pytest.param(ROWS[::-1], NOTHING, id="reordered"),
    ],
)
@pytest.mark.thorough
def test_a_change_of_the_table(project: Finished, rows: list[str], plan: dict[str, int]) -> None:
    write_table(project.folder, rows)
    assert project.plan(TARGET) == plan


@pytest.mark.thorough
@pytest.mark.parametrize(
    "file",
    [{"time": LONG_AGO + 1000}, {"time": LONG_AGO - 1000}, {"time": 2_130_000_000}, {"content": b"longer"}],
    ids=["newer", "older", "of the future", "longer, of the same time"],
)
def test_a_video_is_replaced(project: Finished, file: dict[str, Any]) -> None:
    write_video(project.folder, "a0", **{"content": b"other", **file})
    assert project.plan(TARGET) == ONE_VIDEO


#: what one more test video plans: its shard of every view, the manifest, and the evaluations
ONE_TEST_VIDEO = follows(features=True, test=True) | {"index": 1} | extracted(*VIEWS, shards=1)


@pytest.mark.thorough
def test_a_test_video_trains_nothing(copied: Finished) -> None:
    write_table(copied.folder, [*ROWS, "a99,a,test"])
    assert copied.plan(TARGET) == ONE_TEST_VIDEO
    assert copied.plan("export_mine") == {"export": 1, "export_mine": 1}
    assert copied.plan("pretrain_mine", "--forcerun", "pretrain_stage2")["index_for_pretraining"] == 1
    assert "Nothing to be done" in copied.run("pretrain_mine")  # unlike a dry run, it notes the other list
    write_table(copied.folder, ROWS)
    for shard in (copied.folder / "results/mine/shards").rglob("*.h5"):
        shard.write_bytes(b"written anew")
    assert copied.plan("pretrain_mine") == NOTHING, "the video is gone again, and the shards are newer"
    write_video(copied.folder, "a0", content=b"a training video")
    assert copied.plan("pretrain_mine")["pretrain_stage1"] == len(VIEWS)
    write_video(copied.folder, "a0")
    copied.configure(with_keys(DOCUMENT, {"recipes.r.extraction.flow.bound": 4}))
    assert copied.plan("pretrain_mine")["pretrain_stage1"] == 1
    copied.configure(with_keys(DOCUMENT, {"recipes.r.pretraining.stage1.epochs": 3}))
    assert "--shards ''" not in copied.shown("pretrain_mine"), "stage 2 runs again too, and needs its inputs"


def test_an_extraction_that_is_forced_trains_again(project: Finished) -> None:
    assert project.plan("pretrain_mine", "--forcerun", "extract_persons")["pretrain_stage1"] == 2


@pytest.mark.thorough
def test_videos_that_moved_to_another_folder_are_the_same(project: Finished) -> None:
    shutil.copytree(project.folder / "videos", project.folder / "elsewhere", copy_function=shutil.copy2)
    assert project.after({"datasets.mine.videos": "elsewhere"}) == NOTHING
    os.utime(project.folder / "elsewhere" / "a0.mp4")
    assert project.plan(TARGET) == NOTHING
    (project.folder / "elsewhere" / "a0.mp4").write_bytes(b"other")
    assert project.plan(TARGET) == ONE_VIDEO


def test_the_plan_says_why_and_a_change_back_repeats_nothing(project: Finished) -> None:
    write_table(project.folder, [*ROWS, ADDED])
    project.configure(with_keys(DOCUMENT, {"recipes.r.extraction.flow.bound": 4}))
    said = project.run("-n", TARGET)
    assert "flow of mine: extraction.flow.bound 20.0 → 4.0" in said
    assert "table of mine: 44 videos → 45" in said
    project.restore()
    assert project.plan(TARGET) == NOTHING


@pytest.mark.thorough
def test_the_plan_names_the_files_that_changed(copied: Finished) -> None:
    copied.run("--force", "results/mine/manifest.csv")
    write_video(copied.folder, "a0", content=b"another video")
    for name in ("a1", "b1", "b2", "b3"):
        write_video(copied.folder, name, content=b"other", time=LONG_AGO + 5)
    named = (
        "videos/a0.mp4 has a different size, videos/a1.mp4 has different content, "
        "videos/b1.mp4 has different content"
    )
    assert copied.run("-n", TARGET).count(f"files of mine: {named}, and 2 more") == 1
    command = [sys.executable, "-m", "cocon", "run", "results/mine/manifest.csv"]
    said = subprocess.run(command, cwd=copied.folder, capture_output=True, text=True, check=True).stderr
    assert f"changed: files of mine: {named}" in said


@pytest.mark.thorough
def test_a_training_names_what_it_runs_again_for(copied: Finished) -> None:
    copied.run("--touch", "--force", "results/mine/pretrain/stage1/rgb.safetensors")
    save_file({}, copied.folder / "results/mine/pretrain/stage1/flow.safetensors")
    said = copied.run("-n", "pretrain_mine")
    assert "encoders by cocon of mine: it is older than results/mine/pretrain/stage1/flow.safetensors" in said
    said = copied.run("-n", "pretrain_mine", "--forcerun", "results/mine/shards/rgb/00000.h5")
    assert "encoders by stage1 of mine: this run replaces its input results/mine/shards/rgb/00000.h5" in said
    copied.run("--force", "results/mine/pretraining.csv")
    write_table(copied.folder, [*ROWS[1:], ADDED])
    said = copied.run("-n", "pretrain_mine")
    assert f"videos/{ADDED.partition(',')[0]}.mp4 is new, videos/a0.mp4 has left the list" in said


def test_several_changes_at_once_are_one_run(project: Finished) -> None:
    write_table(project.folder, [RELABELLED, *ROWS[1:], ADDED])
    keys = {"recipes.r.pretraining.stage2.learning_rate": 0.01, "recipes.r.extraction.flow.bound": 10}
    more = {**TABLES, **extracted("rgb", "mask", shards=1)}
    more["extract"] += 2  # flow of both shards
    assert project.after(keys) == follows(VIEWS, more=more)


# ------------------------------------------------------------------- everything else


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("path", "value", "plan"),
    [
        ("device", "cpu", NOTHING),
        ("interpreters", {"mmpose": "/opt/python"}, NOTHING),
        ("container", "cocon.sif", NOTHING),
        ("ablations", {"few": {"dataset": "mine"}}, NOTHING),
        ("datasets.other", DOCUMENT["datasets"]["mine"], NOTHING),
        ("datasets.mine.card_accuracies", True, NOTHING),
        ("datasets.mine.shards", 3, follows(VIEWS, more=extracted(*VIEWS, shards=3))),
        ("datasets.mine.shards", 1, follows(VIEWS, more=extracted(*VIEWS, shards=1))),
        ("recipes.unused", {"clip": {"stride": 5}}, NOTHING),
        ("seed", 1, follows(initial=VIEWS, stage1=VIEWS)),
        ("views", ["pose", "mask", "flow", "rgb"], NOTHING),
    ],
)
def test_keys_outside_of_recipes(project: Finished, path: str, value: Any, plan: dict[str, int]) -> None:
    assert project.after({path: value}) == plan


def test_a_configuration_that_cannot_be_trained_is_an_error_of_a_finished_project(project: Finished) -> None:
    project.configure(
        with_keys(
            DOCUMENT, {"jobs.pretrain_stage1.gpus": 8, "recipes.r.pretraining.stage1.global_batch_size": 960}
        )
    )
    for target in (TARGET, "pretrain_mine"):
        assert "cannot be divided among 8 processes" in project.fail("-n", target)


def test_a_protocol_more_evaluates_only_that(project: Finished) -> None:
    keys = {"recipes.r.evaluation.protocols": ["linear", "retrieval", "finetune", "linear_sgd"]}
    assert project.after(keys) == {"finetune": 8, "evaluate_finetuned": 8, "ensemble": 2} | follows(
        summary=True
    )


def test_a_pretraining_more_trains_only_that(project: Finished) -> None:
    plan = project.after({"recipes.r.evaluation.pretrainings": [*PRETRAININGS, "cmc"]})
    more = {"pretrain_stage2": 1, "encoder": 4, "features": 4, "evaluate_features": 4 + 4, "ensemble": 2}
    assert plan == more | follows(summary=True)


# ------------------------------------------------------- jobs that failed in between


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("path", "value", "lost"),
    [
        ("recipes.r.evaluation.linear.max_iterations", 50, "evaluation/*/*/linear_split1.*"),
        ("recipes.r.pretraining.stage2.epochs", 3, "pretrain/cocon/*o*"),
        ("recipes.r.pretraining.stage1.epochs", 3, "pretrain/stage1/rgb.*"),
        ("recipes.r.extraction.flow.bound", 10, "shards/flow/*"),
        ("recipes.r.clip.stride", 2, "features/cocon/*"),
    ],
)
def test_what_was_planned_stays_planned_when_a_job_fails(
    copied: Finished, path: str, value: Any, lost: str
) -> None:
    """Snakemake removes the outputs of a failed job and their records; what follows is still there."""
    planned = copied.after({path: value})
    gone = list((copied.folder / "results" / "mine").glob(lost))
    assert gone
    for file in gone:
        copied.lose(file)
    assert copied.plan(TARGET) == planned
