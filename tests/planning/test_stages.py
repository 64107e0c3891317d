from dataclasses import replace
from pathlib import Path

import pytest

from cocon.config.schema import Config
from cocon.data.windows import eval_windows
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError, DatasetError
from cocon.planning.amount import Roles, count, roles_of
from cocon.planning.costs import Measured, Step, ViewCost
from cocon.planning.document import document_of, tables
from cocon.planning.stages import Plan, PlannedJobs, hours, plan_class
from cocon.timelines.recordings import recording
from cocon.timelines.recordings.listing import list_untrimmed
from cocon.training.memory import Footprint
from cocon.video import Span
from tests.workflow.conftest import MINE, VIEWS, config_with

ROLES = Roles(1000, 800, 1000, 700, 200, 10, "a test")
#: seconds per video and iteration, with 768 features and 10 classes
PROBE = 4 * 768 * 10 / 4e10


def plan(settings: Config, gpus: int = 0, gpu_tflops: float | None = None) -> Plan:
    # A frame takes 10 ms per view, a clip 1 s alone, .25 s to be evaluated, 3 s in all views.
    seconds = {Step((view,), trains=True): 1.0 for view in VIEWS}
    seconds |= {Step((view,), trains=False): 0.25 for view in VIEWS}
    seconds[Step(tuple(VIEWS), trains=True)] = 3.0
    # Videos of 120 frames: one window each.
    measured = Measured(120_000, dict.fromkeys(VIEWS, ViewCost(0.01, 100.0, False)))
    measured.footprints = dict.fromkeys(VIEWS, Footprint(8000, 2**27, 2**26))
    if gpu_tflops is None:
        return Plan(settings, "mine", ROLES, gpus, replace(measured, step_seconds=seconds))
    measured.step_flops = {step: 1e12 * time for step, time in seconds.items()}
    return Plan(settings, "mine", ROLES, gpus, measured, gpu_tflops)


def jobs(plan: Plan) -> dict[str, PlannedJobs]:
    return {jobs.name: jobs for stage in plan.stages() for jobs in stage}


def test_what_jobs_cost(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cocon.planning.stages.KEPT_ON_CPU", 0)
    found = jobs(plan(config_with(mine={"shards": 5})))
    rgb, persons = found["extract rgb"], found["extract pose mask"]
    assert (rgb.count, rgb.seconds, rgb.bytes) == (5, pytest.approx(240), 12e6)
    assert (persons.count, persons.seconds, persons.bytes) == (5, pytest.approx(480), 24e6)
    # 100 epochs of 720 training clips, each with a second forward pass, and 80 that are only looked at
    assert found["stage1 flow"].seconds == pytest.approx(100 * (720 * 4 / 3 + 80 / 3))
    assert found["stage2 cocon"].seconds == pytest.approx(3 * 60 * (720 * 4 / 3 + 80 / 3))
    assert found["features rgb"].seconds == pytest.approx(1000 * 0.25)
    assert found["finetune pose"].seconds == pytest.approx(100 * 700 + 200 * 0.25)
    assert found["linear mask"].seconds == pytest.approx(PROBE * 700 * 2000)


@pytest.mark.parametrize(
    ("recipe", "key", "clips"),
    [
        ({"pretraining": {"stage2": {"batch_size": 32}}}, "pretraining.stage2", 32),
        ({"evaluation": {"finetune": {"batch_size": 900}}}, "evaluation.finetune", 700),  # all that there are
    ],
)
def test_the_memory_of_a_gpu_is_that_of_the_largest_training(recipe: dict, key: str, clips: int) -> None:
    text = tables(document_of(plan(config_with(recipe)), 4))
    assert f"at least {clips / 16:.1f} GiB, below compute capability 8.0 {clips / 8:.1f} GiB; set by " in text
    assert f".{key}.batch_size\n" in text


def test_protocols_cost_what_their_settings_say() -> None:
    own = {"brief": {"like": "finetune", "epochs": 3}, "rough": {"like": "linear", "max_iterations": 10}}
    evaluation = {"protocols": ["finetune_memdpc", "linear_sgd", "brief", "rough"], "own": own}
    found = jobs(plan(config_with({"evaluation": evaluation})))
    assert found["finetune_memdpc rgb"].seconds == pytest.approx(500 * 700 + 10 * 200 * 0.25)
    assert found["linear_sgd rgb"].seconds == pytest.approx(100 * 700 * 0.25 + 200 * 0.25)
    assert found["brief rgb"].seconds == pytest.approx(3 * 700 + 200 * 0.25)
    assert found["rough rgb"].seconds == pytest.approx(PROBE * 700 * 10)


def test_counted_operations_stand_in_for_a_gpu_that_is_not_here(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cocon.planning.memory.activations", lambda *_: 100)
    monkeypatch.setattr("cocon.planning.typical.GPU_KEPT_MB", 64 * 100)
    found = jobs(plan(config_with(), gpus=2, gpu_tflops=10))
    # The card keeps one view of 64 clips, so stage 2 repeats the forward pass of three of its four.
    assert found["stage1 flow"].seconds == pytest.approx(0.1 * 100 * (720 + 80 / 3))
    assert found["stage2 cocon"].seconds == pytest.approx(0.3 * 60 * (720 * (1 + 0.75 / 3) + 80 / 3))
    on_gpus = {each.row for each in found.values() if each.gpus}
    assert on_gpus == {"pretrain_stage1", "pretrain_stage2", "features", "finetune"}
    on_cpu = config_with(device="cpu")
    assert not any(each.gpus for each in jobs(plan(on_cpu, gpus=2, gpu_tflops=10)).values())


def test_a_measurement_replaces_the_typical_cost_of_its_jobs_alone() -> None:
    typical = Plan(config_with(), "mine", ROLES, 1, Measured(frames=120_000))
    measured = Measured(120_000, {"flow": ViewCost(1.0, 1.0, False)}, job_seconds={"stage1 rgb": 1.0})
    before, after = jobs(typical), jobs(replace(typical, measured=measured))
    assert all(each.seconds > 0 for each in before.values())
    assert {name for name in before if before[name] != after[name]} == {"extract flow", "stage1 rgb"}


def test_several_processes_share_the_clips_of_a_training(monkeypatch: pytest.MonkeyPatch) -> None:
    several = {"pretrain_stage2": {"nodes": 2, "gpus": 4, "threads": 8}}
    settings = config_with(jobs=several)
    on_small_cards = jobs(plan(settings, gpus=8))["stage2 cocon"]
    monkeypatch.setattr("cocon.planning.typical.GPU_KEPT_MB", 100_000)
    stage2 = jobs(plan(settings, gpus=8))["stage2 cocon"]
    assert on_small_cards.seconds > stage2.seconds, "they repeat the passes that do not fit"
    assert (stage2.gpus, stage2.threads) == (8, 16)
    assert stage2.seconds == pytest.approx(3 * 60 * (720 + 80 / 3) / 8)
    with pytest.raises(ConfigError, match="stage2 cocon needs 8 GPUs, and there are 4"):
        document_of(plan(settings, gpus=4), 64)
    assert jobs(plan(settings))["stage2 cocon"].seconds == pytest.approx(3 * 60 * (720 + 80 / 3) / 2)


def test_what_another_data_set_has_is_not_planned_twice() -> None:
    def rows(**keys: str) -> tuple[set[str], str]:
        found = plan(config_with(datasets={"mine": MINE | keys, "other": MINE}))
        return {each.row.split()[0] for each in jobs(found).values()}, tables(document_of(found, 8))

    evaluation = {"features", "evaluate_features", "finetune"}
    assert rows(shards_of="other")[0] == evaluation | {"pretrain_stage1", "pretrain_stage2"}
    without, text = rows(pretrain_on="other")
    assert without == evaluation | {"extract"}
    assert "other, which has a plan of its own" in text


def test_a_stage_takes_as_long_as_its_work_or_its_longest_job() -> None:
    extract = [PlannedJobs("a", "a", 5, 3600, 1, 0), PlannedJobs("b", "b", 1, 7200, 2, 0)]
    assert [hours(extract, cores, 0) for cores in (1, 3, 64)] == [9, 3, 2]
    train = [PlannedJobs("train", "train", 4, 3600, 8, 1), *extract]
    assert [hours(train, 64, gpus) for gpus in (1, 2, 8)] == [4, 2, 2]
    with pytest.raises(ConfigError, match="train needs 1 GPU, and there are 0"):
        hours(train, 64, 0)


def test_the_document_adds_up() -> None:
    document = document_of(plan(config_with(mine={"shards": 5}), gpus=4, gpu_tflops=10), cores=16)
    for key in ("jobs", "bytes", "core_hours", "gpu_hours"):
        assert document[key] == pytest.approx(sum(stage[key] for stage in document["stages"]))
    assert document["critical_hours"] <= document["hours"]
    more = document_of(plan(config_with(mine={"shards": 5}), gpus=8, gpu_tflops=10), cores=64)
    assert more["hours"] < document["hours"]
    path = [part["step"] for part in document["critical_path"]]
    assert path == ["extract pose mask", "stage1 rgb", "stage2 cocon", "features rgb", "finetune rgb"]
    assert "NOT MEASURED: a GPU sustains 10 x 10^12" in tables(document)
    assert "NOT MEASURED" not in tables(document_of(plan(config_with()), 16))


def test_numbers_of_videos() -> None:
    videos = [
        Video("a", Path("a"), "x", "", {"1": "train", "2": "test"}),
        Video("b", Path("b"), "x", "", {"1": "test", "2": "train"}),
        Video("c", Path("c"), "", "", {"1": "train", "2": "train"}),
        Video("d", Path("d"), "y", "", {"1": "", "2": "train"}),
        Video("e", Path("e"), "y", "", {"1": "", "2": ""}),
    ]
    assert count(videos, ("1", "2"), ["1"], "here") == Roles(5, 2, 3, 2, 1, 2, "here", ("1", "2"))
    each = count(videos, ("1", "2"), ["1", "2"], "here")
    assert each.pretrained == round((2 + 3) / 2)
    assert [count(videos, ("1",), [name], "here").pretrained for name in ("common", "all")] == [1, 5]


def test_encoders_for_every_split_are_trained_once_for_each() -> None:
    several = replace(plan(config_with()), roles=replace(ROLES, splits=("1", "2", "3")))
    once, found = jobs(plan(config_with())), jobs(several)
    for name in ("stage1 flow", "stage2 cocon"):
        assert found[name].count == 3 * once[name].count
        assert found[name].bytes == 3 * once[name].bytes
        assert found[name].seconds == once[name].seconds
    assert "3 pretrainings" in tables(document_of(several, 8))
    assert "pretrainings" not in tables(document_of(plan(config_with()), 8))


def test_folds_are_planned_with_their_pretrainings(tmp_path: Path) -> None:
    (tmp_path / "t.csv").write_text("video,label\n" + "".join(f"{n}.mp4,{'ab'[n % 2]}\n" for n in range(12)))
    files = {"videos": str(tmp_path), "table": str(tmp_path / "t.csv")}
    for pretrain_split, trainings, pretrained in (("each", 4, 9), ("all", 1, 12)):
        settings = config_with(mine=files | {"folds": 4, "pretrain_split": pretrain_split})
        roles, _ = roles_of("mine", settings.datasets["mine"])
        assert (roles.splits, roles.pretrained) == (("1", "2", "3", "4"), pretrained)
        assert (roles.train, roles.test) == (9, 3)
        assert replace(plan(settings), roles=roles).trainings == trainings


def test_recordings_count_by_their_chunks_and_instants(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two of a minute, one of them to test on; six ranges of 3 s are marked in each."""
    monkeypatch.setattr(recording, "extent_of", lambda _: Span(0.0, 60.0))
    rows = ["video,start,end,label,split"]
    for name, role in (("a.mp4", "train"), ("b.mp4", "test")):
        (tmp_path / name).touch()
        rows += [f"{name},{start},{start + 3},{'xy'[start // 30]},{role}" for start in range(0, 60, 10)]
    (tmp_path / "events.csv").write_text("\n".join(rows))
    settings = config_with(mine={"videos": tmp_path, "table": tmp_path / "events.csv", "untrimmed": True})
    roles, extracted = roles_of("mine", settings.datasets["mine"])
    assert ([video.id for video in extracted], roles.videos, roles.labelled) == (["a", "b"], 2, 12)
    assert roles.pretrained == len(list_untrimmed(settings.datasets["mine"]).stretches) / 2
    usual = plan(settings)
    measured = replace(usual.measured, frames=3600)
    found = plan_class(settings.datasets["mine"])(settings, "mine", roles, 0, measured)
    assert (found.windows, found.instants) == (len(eval_windows(90, found.recipe.clip)), 600)
    assert jobs(found)["instants rgb"].seconds == pytest.approx(600 * 2 / 8 * 0.25)
    assert jobs(found)["events"].count == 1
    assert "events" not in jobs(usual)


def test_before_the_lists_are_there_a_public_data_set_has_its_published_numbers(tmp_path: Path) -> None:
    public = {"kind": "kinetics400", "recipe": "r", "shards": 2, "videos": tmp_path, "lists": tmp_path}
    known = Config.model_validate({"datasets": {"k": public}, "recipes": {"r": {}}})
    expected = Roles(
        240_000, 220_000, 240_000, 220_000, 20_000, 400, "the published dataset, as far as it is available"
    )
    assert roles_of("k", known.datasets["k"]) == (expected, [])
    with pytest.raises(DatasetError):
        roles_of("mine", config_with(mine={"table": tmp_path / "none.csv"}).datasets["mine"])


def test_steps_of_the_optimiser_are_whole_epochs_of_the_videos_there_are(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """720 of 800 videos are trained on: 45 batches of 16, and 5 of 8 processes."""
    monkeypatch.setattr("cocon.planning.typical.GPU_KEPT_MB", 100_000)
    steps = {"stage1": {"steps": 1000, "batch_size": 16}, "stage2": {"steps": 500, "accumulate": 2}}
    evaluation = {
        "pretrainings": ["cocon", "cmc"],
        "protocols": ["linear", "finetune"],
        "finetune": {"steps": 100},
    }
    recipe = {"pretraining": steps, "evaluation": evaluation}
    found = jobs(plan(config_with(recipe)))
    epoch = 720 + 80 / 3
    assert found["stage1 flow"].seconds == pytest.approx(23 * epoch)  # 1000 / 45
    assert found["stage2 cocon"].seconds == pytest.approx(3 * 22 * epoch)  # 500 / 23
    assert found["stage2 cmc"].seconds == pytest.approx(3 * (22 + 44) * epoch)
    assert found["finetune rgb"].seconds == pytest.approx(3 * 700 + 200 * 0.25)  # 43 batches
    several = jobs(plan(config_with(recipe, jobs={"pretrain_stage2": {"gpus": 8}}), gpus=8))
    assert several["stage2 cocon"].seconds == pytest.approx(3 * 167 * epoch / 8)  # 500 / 3


def test_a_training_grows_with_the_videos() -> None:
    recipe = {"pretraining": {"stage2": {"steps": 90, "min_epochs": 10}, "stage1": {"steps": 90}}}
    many = plan(config_with(recipe))
    few = replace(many, roles=replace(ROLES, pretrained=160))
    assert (few.length("cocon"), many.length("cocon")) == ((45, 2), (10, 11))
    assert "cocon trains for 10 epochs of 11 steps" in tables(document_of(many, 8))


def test_observed_views_are_extracted_trained_and_evaluated() -> None:
    observed = {"imu": {"files": "imu", "content": "signals"}, "side": {"files": "side", "content": "videos"}}
    found = jobs(plan(config_with(mine={"shards": 5, "observed": observed})))
    assert (found["extract side.video"].count, found["extract imu.signal"].count) == (5, 1)
    for stage in ("stage1", "features", "finetune"):
        assert 0 < found[f"{stage} imu.signal"].seconds < found[f"{stage} side.video"].seconds


def test_a_job_has_no_more_threads_than_the_run_has_cores() -> None:
    """Stage 2 asks for four threads."""
    typical = Plan(config_with(), "mine", ROLES, 0, Measured(frames=120_000))
    timed = replace(typical, measured=replace(plan(config_with()).measured, step_threads=1))
    for whole in (typical, timed):
        one, two, many = (jobs(replace(whole, cores=cores))["stage2 cocon"] for cores in (1, 2, 64))
        assert (one.threads, two.threads, many.threads) == (1, 2, 4)
        assert one.seconds == pytest.approx(2 * two.seconds) == pytest.approx(4 * many.seconds)
