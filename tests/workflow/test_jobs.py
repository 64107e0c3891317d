"""What jobs read, depend on and are told, without Snakemake."""

import hashlib
import json
from pathlib import Path
from typing import Any

import pytest

from cocon.config import keys_read
from cocon.config.keys_read import defaults_of, shown_in_report
from cocon.config.schema import Config, Recipe, RgbExtraction
from cocon.datasets.identity import table_of
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.errors import CoConError
from cocon.evaluation.settings import FinetuneSettings
from cocon.own.workflow.lists import OwnLists
from cocon.training.pretrain import PretrainSettings
from cocon.workflow.checks.trainings import check_pretraining
from cocon.workflow.project import Paths, Project
from cocon.workflow.stages import encoders, evaluation, export, extraction
from tests.workflow.conftest import DEMO, MINE, VIEWS, config_with, write_table, write_video


def chosen(document: Any, *, prefix: str = "") -> Any:
    """The keys of a document that do not have their default."""
    if not isinstance(document, dict):
        return document
    usual, found = defaults_of(), {}
    for key, value in document.items():
        inner = chosen(value, prefix=f"{prefix}{key}.")
        if inner not in ({}, usual.get(f"{prefix}{key}", {})):
            found[key] = inner
    return found


def pretraining(stage: str = "stage2", preset: str = "cocon", views: Any = VIEWS, **keys: Any) -> Any:
    """What a training reads of the section `pretraining`."""
    recipe = Recipe.model_validate({"pretraining": keys})
    document = chosen(keys_read.pretraining_settings(recipe, stage, preset, views))
    return document.get("pretraining", {})


@pytest.mark.parametrize(
    ("keys", "read"),
    [
        ({"schedule": "step", "milestones": [0.5]}, {"schedule", "milestones"}),
        ({"schedule": "cosine", "milestones": [0.5], "plateau_patience": 3}, {"schedule"}),
        ({"schedule": "cosine", "minimum_learning_rate": 1e-4}, {"schedule", "minimum_learning_rate"}),
        ({"schedule": "constant", "minimum_learning_rate": 1e-4}, {"schedule"}),
        ({"validation_fraction": 0, "plateau_factor": 0.5}, {"validation_fraction"}),
        ({"plateau_factor": 0.5}, {"plateau_factor"}),
        ({"workers": 3, "loggers": ["wandb"], "probe_every": 1, "checkpoint_every": 9}, set()),
        ({"stage1": {"epochs": 3}}, set()),
        ({"warmup_steps": 9}, {"warmup_steps"}),
        ({"best_by": "probe", "best_every": 3, "best_videos": 60}, set()),
        ({"result": "best", "best_every": 3, "best_videos": 60}, {"result"}),
        (
            {"result": "best", "best_by": "probe", "best_every": 3, "best_videos": 60, "probe_every": 2},
            {"result", "best_by", "best_every", "best_videos"},
        ),
    ],
)
def test_schedules_read_their_own_keys(keys: dict[str, Any], read: set[str]) -> None:
    assert set(pretraining(**keys)) == read


LOSS = {
    "temperature": 0.1,
    "cooperation": 3,
    "similarity": 2,
    "sync": "squared",
    "margin": 0.5,
    "contrast_temperature": 0.2,
    "queue": 7,
    "nearest": 3,
}


@pytest.mark.parametrize(
    ("preset", "loss", "read"),
    [
        ("cpc", LOSS, {"temperature"}),
        ("cpc_sync", LOSS, {"temperature", "cooperation", "sync"}),
        ("cpc_sim", LOSS, {"temperature", "cooperation", "similarity", "margin"}),
        ("cocon", LOSS, {"temperature", "cooperation", "similarity", "sync", "margin"}),
        (
            "cocon",
            LOSS | {"sim": "infonce"},
            {"temperature", "cooperation", "similarity", "sync", "sim", "contrast_temperature"},
        ),
        ("cmc", LOSS, {"contrast_temperature"}),
        ("cmc_sync", LOSS, {"contrast_temperature", "cooperation", "sync"}),
        (
            "cocon_nce",
            LOSS | {"sim": "infonce"},
            {"temperature", "cooperation", "similarity", "sync", "contrast_temperature"},
        ),
        ("coclr", LOSS, {"contrast_temperature", "queue", "nearest"}),
    ],
)
def test_losses_read_the_keys_of_their_terms(preset: str, loss: dict[str, Any], read: set[str]) -> None:
    assert set(pretraining(preset=preset, loss=loss)["loss"]) == read
    one_view = pretraining(preset=preset, loss=loss, views=["rgb"]).get("loss", {})
    assert set(one_view) == read & {"temperature"}, "there is nothing to compare a single view with"


def test_a_single_view_reads_what_it_discriminates_instances_with() -> None:
    for views in (["rgb"], ["rgb", "flow"]):
        assert set(pretraining(preset="nce", loss=LOSS, views=views)["loss"]) == {"contrast_temperature"}


@pytest.mark.parametrize("unit", ["epochs", "steps"])
def test_what_predicts_nothing_trains_as_long_as_both_stages(unit: str) -> None:
    keys = {"stage1": {unit: 70, "batch_size": 3}, "stage2": {unit: 50}}
    assert pretraining(preset="cmc", **keys) == {"stage1": {unit: 70}, "stage2": {unit: 50}}
    assert pretraining(preset="cocon", **keys) == {"stage2": {unit: 50}}
    stage1 = keys["stage1"] | {"global_batch_size": None}
    assert pretraining(stage="stage1", preset="cpc", views=["rgb"], **keys) == {"stage1": stage1}


@pytest.mark.parametrize(
    ("views", "keys", "read"),
    [
        (["rgb"], {"grey": 0.1, "flow_flip": 0.5, "crop_candidates": 9}, {"grey"}),
        (["flow"], {"grey": 0.1, "flow_flip": 0.5, "crop_candidates": 9}, {"flow_flip", "crop_candidates"}),
        (["flow"], {"shared_crop": True, "crop_candidates": 9}, {"shared_crop"}),
        (["flow"], {"resized_crop": ["rgb"], "crop_area": [0.2, 1]}, set()),
        (["rgb", "flow"], {"resized_crop": ["rgb"], "crop_area": [0.2, 1]}, {"resized_crop", "crop_area"}),
    ],
)
def test_views_read_their_own_augmentation(views: list[str], keys: dict[str, Any], read: set[str]) -> None:
    assert set(pretraining(views=views, augmentation=keys).get("augmentation", {})) == read


def test_normalisation_over_processes_counts_where_there_are_several() -> None:
    recipe = {"pretraining": {"sync_batch_norm": True, "stage1": {"global_batch_size": None}}}
    several = {"pretrain_stage1": {"nodes": 2, "gpus": 2}}
    projects = (Project(config_with(recipe, datasets={"demo": DEMO}, jobs=jobs)) for jobs in ({}, several))
    alone, together = (encoders.pretrain_stage1(project, "demo", "", "rgb").depends for project in projects)
    assert ("sync_batch_norm" in alone["pretraining"], alone["processes"]) == (False, 1)
    assert (together["pretraining"]["sync_batch_norm"], together["processes"]) == (True, 4)


@pytest.mark.parametrize("processes", [1, 4])
def test_a_global_batch_records_whether_batch_norm_was_really_shared(processes: int) -> None:
    recipe = Recipe.model_validate({"pretraining": {"sync_batch_norm": True}})
    recorded = keys_read.pretraining_settings(recipe, "stage1", "cpc", ["rgb"], processes)
    assert recorded["pretraining"]["sync_batch_norm"] == (processes > 1)


def test_a_table_by_view_counts_as_if_all_views_were_named() -> None:
    part, whole = (
        Recipe.model_validate({"clip": {"crop": crop}, "evaluation": {"ensemble": weights}})
        for crop, weights in (
            ({"rgb": 64}, {"rgb": 1}),
            ({"rgb": 64, "flow": 128, "mask": 64, "pose": 64}, {"rgb": 1, "flow": 2, "mask": 1, "pose": 1}),
        )
    )
    for views in (["rgb"], ["flow"], list(VIEWS)):
        of_part, of_whole = (
            keys_read.pretraining_settings(r, "stage2", "cocon", views) for r in (part, whole)
        )
        assert of_part == of_whole
        assert shown_in_report(part, views) == shown_in_report(whole, views)
    assert chosen(keys_read.clip_settings(part.clip, ["flow", "mask"])) == {}
    assert chosen(keys_read.clip_settings(part.clip, ["rgb"])) == {"clip": {"crop": {"rgb": 64}}}


MIXED = {
    "layers": [1, 1, 1, 1],
    "features": 64,
    "views": {"rgb": {"encoder": "s3d"}, "mask": {"encoder": "r2plus1d_18", "width": 32}},
}


def test_the_document_of_a_view_has_the_keys_that_its_encoder_reads() -> None:
    network = Recipe.model_validate({"network": MIXED}).network
    documents = {view: chosen(keys_read.network_settings(network, [view]))["network"] for view in VIEWS}
    assert documents == {
        "rgb": {"encoder": "s3d", "features": 64},
        "flow": {"layers": [1, 1, 1, 1], "features": 64},
        "mask": {"encoder": "r2plus1d_18", "width": 32, "features": 64},
        "pose": {"layers": [1, 1, 1, 1], "features": 64},
    }


@pytest.mark.parametrize(
    ("recipe", "preset", "expected"),
    [
        ({}, "cocon", {}),
        ({"clip": {"crop": {"rgb": 224, "flow": 96}}}, "cocon", {}),
        ({"clip": {"crop": {"rgb": 160, "flow": 128}}}, "cocon", {"pooling": 2}),
        ({"clip": {"crop": {"rgb": 160, "flow": 128}}}, "cpc", {}),
        ({"clip": {"crop": {"rgb": 128, "flow": 128, "mask": 160}}}, "cocon", {}),
        ({"network": {"encoder": "r2plus1d_18"}}, "cmc", {"pooling": 2}),
    ],
)
def test_maps_that_were_pooled_otherwise_are_trained_again(
    recipe: Any, preset: str, expected: dict[str, int]
) -> None:
    learning = Recipe.model_validate(recipe)
    assert keys_read.pooling(learning, preset, ["rgb", "flow"]) == expected
    assert keys_read.pooling(learning, preset, ["rgb"]) == {}


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working folder, with four videos of `mine`."""
    monkeypatch.chdir(tmp_path)
    write_table(tmp_path, ["a,x,train", "b,x,train", "c,x,test", "d,x,test"])
    return tmp_path


def relabel(video: str) -> None:
    table = Path("table.csv")
    table.write_text(table.read_text().replace(f"{video}.mp4,x,", f"{video}.mp4,y,"))


def identities(**keys: Any) -> list[Any]:
    lists = OwnLists(config_with(mine={"shards": 2, **keys}))
    return [*(lists.members("mine", shard) for shard in range(2)), lists.table("mine", labels=True)]


def test_videos_are_known_by_their_files(folder: Path) -> None:
    before, untracked = identities(), identities(track_videos=False)
    assert before == identities()
    write_video(folder, "a", time=500_000_000)
    assert sum(old != new for old, new in zip(before, identities(), strict=True)) == 2, "a shard, the table"
    assert untracked == identities(track_videos=False)


def test_a_video_that_is_added_or_missing_is_noticed(folder: Path) -> None:
    def table() -> Any:
        return OwnLists(config_with(mine={}), look=False).table("mine", labels=True)

    before = table()
    write_table(folder, ["a,x,train", "b,x,train", "c,x,test", "d,x,test", "e,x,test"])
    assert (added := table())["number"] == before["number"] + 1
    (folder / "videos" / "e.mp4").unlink()
    assert table()["files"] != added["files"]
    with pytest.raises(CoConError, match="1 of 5 videos are missing"):
        identities()


def test_a_table_is_known_whatever_the_order_of_its_rows() -> None:
    """Records of finished projects hold this fingerprint."""
    a, b, c = (
        Video(n, "", "x", "g", {"1": role}) for n, role in zip("abc", (TRAIN, TEST, TRAIN), strict=True)
    )
    text = "".join(f"{video.id}\tg\t{list(video.splits.items())}\tx\n" for video in (a, b, c))
    expected = {"number": 3, "rows": hashlib.sha256(text.encode()).hexdigest()[:16]}
    for videos in ([a, b, c], [c, a, b], [a, b, b, c]):
        assert table_of(videos, None, labels=True) == expected


@pytest.mark.parametrize(
    ("video", "best_by", "again"),
    [("a", "validation_loss", False), ("a", "probe", True), ("c", "probe", False)],
)
def test_labels_of_training_videos_count_where_they_choose_the_encoders(
    folder: Path, video: str, best_by: str, again: bool
) -> None:
    settings = config_with({"pretraining": {"result": "best", "best_by": best_by}})
    before = extraction.index_for_pretraining(Project(settings), "mine").depends
    relabel(video)
    assert (extraction.index_for_pretraining(Project(settings), "mine").depends != before) == again


def test_labels_that_choose_are_those_of_each_pretraining(folder: Path) -> None:
    """One for each split reads labels of its own training videos, one for all of what is tested nowhere."""
    rows = ["a,x,train,test", "b,x,test,train", "c,x,train,train", "d,x,train,train"]
    write_table(folder, rows, "label,split_1,split_2")

    def labels(pretrain_split: str) -> list[str]:
        chosen = config_with(mine={"pretrain_split": pretrain_split})
        splits = ("1", "2") if pretrain_split == "each" else (pretrain_split,)
        return [OwnLists(chosen).training_labels("mine", split) for split in splits]

    before = {name: labels(name) for name in ("each", "all", "common", "1")}
    relabel("a")
    changed = {
        name: [one != other for one, other in zip(before[name], labels(name), strict=True)] for name in before
    }
    assert changed == {"each": [True, False], "all": [False], "common": [False], "1": [False]}
    assert len({*before["all"], *before["common"], *before["1"]}) == 1, "c and d"


def test_labels_to_choose_by_are_looked_for_before_anything_runs(folder: Path) -> None:
    keys = {"result": "best", "best_by": "probe", "validation_fraction": 0}
    keys |= {"stage1": {"batch_size": 2}, "stage2": {"batch_size": 2}}
    settings = config_with({"pretraining": keys})
    with pytest.raises(CoConError, match="dataset 'mine': best_by: probe needs labelled training videos"):
        check_pretraining(Project(settings), "mine", "", "stage1")
    write_table(folder, ["a,x,train,a", "b,y,train,b", "c,x,train,c", "d,y,train,d"], "label,split,group")
    check_pretraining(Project(settings), "mine", "", "stage1")


def test_a_job_that_is_given_in_part_keeps_the_rest_of_its_defaults() -> None:
    jobs = config_with(jobs={"pretrain_stage2": {"gpus": 2}}).jobs
    assert (jobs.pretrain_stage2.threads_with(0), jobs.pretrain_stage2.memory_with(0)) == (4, 8000)


@pytest.mark.parametrize("view", ["rgb", ""])
def test_a_shard_in_a_bucket_leaves_no_hidden_copy(folder: Path, view: str) -> None:
    local, remote = (
        extraction.extract(Project(config_with(shard_storage=storage)), "mine", "00000", view)
        for storage in ("", "s3://shards/project")
    )
    assert set(local.options) - set(remote.options) == {"--remember"}
    assert local.depends == remote.depends


def test_the_parameters_of_a_filter_count_where_it_is_used(folder: Path) -> None:
    def document(**pose: Any) -> Any:
        settings = config_with({"extraction": {"pose": pose}})
        found = extraction.extract(Project(settings), "mine", "00000").depends["extraction"]
        return chosen({"extraction": found}).get("extraction", {}).get("pose", {})

    assert document(one_euro={"beta": 5}) == {}
    assert document(smoothing="one_euro") == {"smoothing": "one_euro"}
    assert document(smoothing="one_euro", one_euro={"beta": 5})["one_euro"] == {"beta": 5.0}


def test_a_split_or_a_seed_has_a_folder_of_its_own() -> None:
    paths = Paths(config_with(mine={"splits": ["2", "1", "3"]}))
    runs = [paths.run_for("mine", "cocon", split) for split in ("2", "1", "3")]
    assert runs == ["", "split1/", "split3/"], "the first one lies where encoders always do"
    assert [paths.pretrained_on("mine", run) for run in [*runs, "seed7/"]] == ["2", "1", "3", "2"]
    assert [paths.seed_of(run) for run in [*runs, "seed7/"]] == [0, 0, 0, 7]
    assert paths.run_for("mine", "random", "3") == ""
    assert paths.start("mine", "split3/", "cocon") == paths.encoders("mine", "split3/", "stage1", VIEWS)
    assert paths.start("mine", "split3/", "cmc") == paths.encoders("mine", "", "random", VIEWS)
    assert paths.start("mine", "seed7/", "cmc") == paths.encoders("mine", "seed7/", "random", VIEWS)
    both = paths.run_for("mine", "cocon", "3", seed=7)
    assert (both, paths.run_for("mine", "random", "3", seed=7)) == ("seed7/split3/", "seed7/")
    assert (paths.seed_of(both), paths.pretrained_on("mine", both)) == (7, "3")
    assert paths.start("mine", both, "cocon") == paths.encoders("mine", both, "stage1", VIEWS)
    assert paths.start("mine", both, "cmc") == paths.encoders("mine", "seed7/", "random", VIEWS)
    assert [paths.run_for("mine", "cocon", split, seed=0) for split in "23"] == ["", "split3/"]
    together = Paths(config_with(mine={"pretrain_split": "common"}))
    assert {together.run_for("mine", "cocon", split) for split in "123"} == {""}
    assert together.pretrained_on("mine", "seed7/") == "common"


def test_the_encoders_of_another_data_set_may_have_seen_the_same_videos(folder: Path) -> None:
    write_table(folder, ["a,x,train,test", "b,x,test,train"], "label,split_1,split_2")
    datasets = {
        "mine": MINE,
        "whole": MINE | {"pretrain_split": "all"},
        "same": MINE | {"shards_of": "mine", "pretrain_on": "mine"},
        "other": MINE | {"pretrain_on": "mine"},
        "elsewhere": MINE | {"pretrain_on": "mine", "videos": str(folder)},
    }
    lists = OwnLists(config_with(datasets=datasets))
    assert lists.seen("mine") == {}
    assert lists.seen("whole") == {"1": (1, 1), "2": (1, 1)}
    assert lists.seen("same") == {"2": (1, 1)}, "it has the encoders of split 1"
    assert lists.seen("other") == {"2": (1, 1)}
    lists.look = False
    assert lists.seen("elsewhere") == {}, "files of the same names"


def mine(recipe: Any = None, **keys: Any) -> Config:
    return config_with(recipe, views=["rgb", "flow"], datasets={"mine": MINE | keys, "demo": DEMO})


@pytest.mark.parametrize(
    ("keys", "pretraining", "has_summary"),
    [
        ({}, "cocon", False),
        ({"card_accuracies": True}, "cocon", True),
        ({"card_accuracies": True}, "cmc", False),
        ({"card_accuracies": True, "pretrain_on": "demo"}, "cocon", False),
    ],
)
def test_a_model_card_waits_for_accuracies_that_there_are(
    keys: Any, pretraining: str, has_summary: bool
) -> None:
    found = export.export(Project(mine(**keys)), "mine", pretraining).inputs["summary"]
    assert found == ["results/mine/summary.json"] * has_summary


def test_a_report_compares_a_demo_with_the_truth() -> None:
    config = mine()
    assert Paths(config).truth_figures("mine") == []
    assert Paths(config).truth_figures("demo") == ["results/demo/scores.json"]
    alone = config.model_copy(update={"views": ("rgb",)})
    assert Paths(alone).truth_figures("demo") == []
    compared = Paths(config_with(datasets={"demo": DEMO | {"compare_backends": True}}))
    assert compared.truth_figures("demo") == ["results/demo/scores.json", "results/demo/backends.json"]


@pytest.mark.parametrize("rgb", [{}, {"codec": "dct"}, {"codec": "jpeg", "short_side": 200}])
def test_an_extraction_gets_the_section_of_the_recipe(rgb: Any) -> None:
    """Whatever documents leave out for the sake of older results."""
    config = mine({"extraction": {"rgb": rgb}})
    settings = extraction.settings_of_extraction(config, "mine", "rgb")
    assert RgbExtraction.model_validate(json.loads(settings)) == config.recipes["r"].extraction.rgb


@pytest.mark.parametrize(
    "keys",
    [
        {},
        {"amp": "off"},
        {"channels_last_3d": False},
        {"amp": "bf16", "channels_last_3d": True},
        {"tf32": False},
    ],
)
def test_a_training_computes_as_the_recipe_says(folder: Path, keys: Any) -> None:
    """Also where a value is left out of documents, because it was the default once."""
    config = mine({"pretraining": keys, "evaluation": {"finetune": keys, "protocols": ["finetune"]}})
    project = Project(config)
    trained = encoders.pretrain_stage1(project, "demo", "", "rgb").options
    tuned = evaluation.finetune(project, "mine", "", "random", "rgb", "finetune", "1").options
    for found in (
        PretrainSettings.model_validate_json(trained[trained.index("--settings") + 1]).pretraining,
        FinetuneSettings.model_validate_json(tuned[tuned.index("--settings") + 1]).finetune,
    ):
        assert {key: getattr(found, key) for key in keys} == keys


@pytest.mark.parametrize(
    ("protocol", "flip", "mirror"),
    [("finetune_probe", 0, False), ("finetune_probe", 0.5, True), ("finetune", 0, True)],
)
def test_only_fine_tuning_from_the_probe_mirrors_as_the_recipe_does(
    folder: Path, protocol: str, flip: float, mirror: bool
) -> None:
    config = mine({"clip": {"pooling": "temporal"}, "pretraining": {"augmentation": {"pose_flip": flip}}})
    job = evaluation.finetune(Project(config), "mine", "", "random", "rgb", protocol, "1")
    settings = job.options[job.options.index("--settings") + 1]
    assert FinetuneSettings.model_validate_json(settings).mirror == mirror
    assert job.depends.get("mirror", True) == mirror


@pytest.mark.parametrize("protocol", ["finetune", "finetune_dpc", "finetune_probe", "linear_sgd"])
@pytest.mark.parametrize(
    ("flips", "mirrored"),
    [
        ({}, ["rgb", "flow"]),
        ({"rgb_flip": 0}, []),
        ({"flow_flip": 0}, ["rgb"]),
        ({"rgb_flip": 0, "flow_flip": 0.5}, ["flow"]),
    ],
)
def test_flips_that_are_turned_off_are_off_in_every_protocol(
    folder: Path, protocol: str, flips: dict[str, float], mirrored: list[str]
) -> None:
    project = Project(mine({"pretraining": {"augmentation": flips}}))
    for view in ("rgb", "flow"):
        job = evaluation.finetune(project, "mine", "", "random", view, protocol, "1")
        settings = job.options[job.options.index("--settings") + 1]
        assert FinetuneSettings.model_validate_json(settings).mirror == (view in mirrored)
        assert job.depends["flips"] == (view in mirrored)
