"""Sweeps: which jobs the variants share, and their table."""

from typing import Any

import pytest

from cocon.config.schema import Config
from cocon.config.sweeps import add_variants, variant_name
from cocon.errors import ConfigError
from cocon.text.brace_paths import expanded, packed
from cocon.training.network_file import load_network
from cocon.workflow.project import Project
from cocon.workflow.stages import ablations, encoders, evaluation, extraction
from cocon.workflow.stages.shared_paths import SharedPaths
from tests import tiny
from tests.tables import read_csv
from tests.workflow.conftest import DEMO, Workflow, document_with, jobs_in, with_keys

LAMBDA = "pretraining.loss.cooperation"
ABLATION = {"seeds": 1, "pretrainings": ["cpc", "cocon"], "protocols": ["linear"]}


def project_with(sweep: dict[str, Any], dataset: str = "demo") -> Project:
    document = document_with(
        views=["rgb", "flow"],
        datasets={"demo": DEMO, "other": DEMO | {"pretrain_on": "demo", "shards_of": "demo"}},
        ablations={"a": ABLATION | {"dataset": dataset, "sweep": sweep}},
    )
    project = Project(Config.model_validate(document))
    add_variants(project.config)
    project.paths = SharedPaths(project)
    return project


def results(project: Project, dataset: str) -> dict[str, str]:
    """Return one file of each stage."""
    paths = project.paths
    source = project.config.trained_on(dataset)
    return {
        "rgb": paths.shards(dataset, "rgb")[0],
        "flow": paths.shards(dataset, "flow")[0],
        "stage1/rgb": paths.encoder(source, "", "stage1", "rgb"),
        "stage1/flow": paths.encoder(source, "", "stage1", "flow"),
        "cpc": paths.encoder(source, "", "cpc", "rgb"),
        "cocon": paths.encoder(source, "", "cocon", "rgb"),
        "features": paths.features(dataset, "", "cocon", "rgb"),
        "linear": paths.metrics(dataset, "", "cocon", "ensemble", "linear", "1"),
        "finetune": paths.metrics(dataset, "", "cocon", "rgb", "finetune", "1"),
    }


@pytest.mark.parametrize("dataset", ["demo", "other"])
@pytest.mark.parametrize(
    ("key", "value", "repeated"),
    [
        (LAMBDA, 10, ""),
        (LAMBDA, 1, "cocon features linear finetune"),
        ("pretraining.stage2.steps", 5, "cpc cocon features linear finetune"),
        ("pretraining.augmentation.grey", 0, "stage1/rgb cpc cocon features linear finetune"),
        ("extraction.flow.bound", 5, "flow stage1/flow cpc cocon features linear finetune"),
        ("clip.pooling", "temporal", "features linear"),
        ("evaluation.finetune.dropout", 0.1, "finetune"),
    ],
)
def test_a_variant_repeats_only_what_depends_on_its_key(
    dataset: str, key: str, value: Any, repeated: str
) -> None:
    project = project_with({key: [value]}, dataset)
    original = results(project, dataset)
    variant = results(project, variant_name(dataset, {key: value}))
    assert [stage for stage in original if variant[stage] != original[stage]] == repeated.split()


def test_the_variants_of_a_grid_share_stages_with_each_other() -> None:
    project = project_with({"network.width": [8, 16], LAMBDA: [1, 3]})
    metrics = ablations.compare(project, "demo", "a").inputs["metrics"]
    assert sum("/cpc/rgb/" in path for path in metrics) == 2
    assert sum("/cocon/rgb/" in path for path in metrics) == 4


@pytest.mark.parametrize(
    ("sweep", "message"),
    [
        ({"pretraining.loss.coperation": [1]}, "cooperation"),
        ({LAMBDA: [1, -1]}, "loss.cooperation=-1"),
        ({"clip.crop.rgb": [512]}, "512 px do not fit"),
    ],
)
def test_a_faulty_sweep_stops_only_its_ablation(sweep: dict[str, Any], message: str) -> None:
    config = project_with(sweep).config
    assert list(config.datasets) == ["demo", "other"]
    with pytest.raises(ConfigError, match=message):
        config.check("ablations.a")


def test_a_key_that_nothing_reads_is_refused() -> None:
    project = project_with({LAMBDA: [1, 3], "pretraining.loss.queue": [8, 16]})
    with pytest.raises(ConfigError, match=r"no result of this ablation depends on pretraining\.loss\.queue"):
        ablations.compare(project, "demo", "a")


def four_views(sweep: dict[str, Any], keys: dict[str, Any] | None = None) -> Project:
    """An ablation of `ours`, which is based on one data set and evaluates the encoders of another."""
    datasets = {
        "demo": DEMO,
        "other": DEMO | {"pretrain_on": "demo"},
        "source": {"kind": "demo", "based_on": "demo", "recipe": "framed"},
        "ours": {"kind": "demo", "based_on": "other", "recipe": "framed", "pretrain_on": "source"},
    }
    ablation = ABLATION | {
        "dataset": "ours",
        "pretrainings": ["random", "cpc", "cocon", "cmc"],
        "sweep": sweep,
    }
    document = document_with(datasets=datasets, ablations={"a": ablation})
    document["recipes"]["framed"] = {"clip": {"framing": "persons"}}
    project = Project(Config.model_validate(with_keys(document, keys or {})))
    add_variants(project.config)
    project.paths = SharedPaths(project)
    return project


def test_sets_of_views_repeat_only_the_trainings_that_compare_views() -> None:
    project = four_views({"views": [["pose", "mask", "flow", "rgb"], ["flow", "rgb"]]})
    original = results(project, "ours")
    assert results(project, variant_name("ours", {"views": ("rgb", "flow", "mask", "pose")})) == original
    two = variant_name("ours", {"views": ("rgb", "flow")})
    variant = results(project, two)
    repeated = [stage for stage in original if variant[stage] != original[stage]]
    assert repeated == ["cocon", "features", "linear", "finetune"]
    for pretraining in ("random", "cpc"):
        cell = ("", pretraining, "rgb", "linear", "1")
        assert project.paths.metrics(two, *cell) == project.paths.metrics("ours", *cell)
    training = encoders.pretrain_stage2(project, project.config.trained_on(two), "", "cocon")
    assert training.depends["views"] == ["flow", "rgb"]
    assert training.depends["clip"]["framing"] == "persons"
    assert training.inputs["shards"] == project.paths.shards_read("demo", ["rgb", "flow", "pose"])


def test_a_set_of_one_view_has_the_pretrainings_that_need_no_other() -> None:
    sweep = {"views": [["rgb", "pose"], ["rgb"]]}
    metrics = ablations.compare(four_views(sweep), "ours", "a").inputs["metrics"]
    assert sum("/cmc/rgb/" in path for path in metrics) == 1
    assert sum("/cocon/rgb/" in path for path in metrics) == 2
    with pytest.raises(ConfigError, match="cmc needs other views than rgb"):
        ablations.compare(four_views(sweep, {"ablations.a.pretrainings": ["cmc"]}), "ours", "a")


def test_a_checkpoint_has_rows_in_the_sets_with_its_view() -> None:
    sweep = {"views": [["rgb", "flow"], ["rgb", "pose"], ["flow", "pose"]], "labels": [1]}
    keys = {
        "datasets.ours.checkpoints.theirs.rgb.file": "a.pth",
        "ablations.a.pretrainings": ["theirs", "cpc"],
    }
    job = ablations.compare(four_views(sweep, keys), "ours", "a")
    (metrics,) = [path for path in job.inputs["metrics"] if "/theirs/" in path]
    assert (
        metrics == f"results/{variant_name('ours', {'labels': '1'})}/evaluation/theirs/rgb/linear_split1.json"
    )
    assert "results/ours/imported/theirs/rgb.safetensors" in job.options


def test_references_must_be_in_the_table() -> None:
    sweep = {"labels": [1, "all"]}
    project = four_views(sweep, {"ablations.a.references": ["cmc", "labels=all", "cpc labels=1"]})
    assert "results/ours/ablation_a.linear.svg" in ablations.target(project, "a")
    with pytest.raises(ConfigError, match="references: the table has no 'labels=3'"):
        ablations.target(four_views(sweep, {"ablations.a.references": ["labels=3"]}), "a")


def test_a_data_set_adds_a_view_to_the_shards_of_its_base() -> None:
    keys = {"datasets.demo.views": ["rgb", "pose"], "datasets.source.views": ["rgb", "mask", "pose"]}
    keys |= {"datasets.other.views": ["rgb", "pose"]}
    project = four_views({}, keys)
    assert project.paths.shards("source", "mask") == ["results/demo/shards/mask/00000.h5"]
    for view in ("mask", "pose"):  # a common job would extract the finished poses again
        assert extraction.extract(project, "demo", "00000", view).results == (f"demo/shards/{view}/00000.h5",)
    with pytest.raises(ValueError, match=r"move these keys to recipes\.r"):
        four_views({}, keys | {"recipes.framed.extraction.mask.short_side": 99})


def test_fewer_labels_repeat_only_the_classifiers() -> None:
    project = four_views({"labels": ["3", "10 %", "all"]})
    original = results(project, "ours")
    assert results(project, variant_name("ours", {"labels": "all"})) == original
    few = variant_name("ours", {"labels": "10%"})
    variant = results(project, few)
    assert [stage for stage in original if variant[stage] != original[stage]] == ["linear", "finetune"]
    for job in (
        evaluation.evaluate_features(project, few, "", "cpc", "rgb", "retrieval", "1"),
        evaluation.ensemble(project, few, "", "cpc", "retrieval", "1"),
        evaluation.finetune(project, few, "", "cpc", "rgb", "finetune", "1"),
    ):
        assert '"labels":"10%"' in job.options[job.options.index("--settings") + 1]


@pytest.mark.parametrize(
    ("sweep", "keys", "message"),
    [
        ({"views": ["rgb", "flow"]}, {}, "each value is a list of views"),
        ({"views": [["rgb", "depth"]]}, {}, "'depth' is not among the top-level views"),
        ({"views": [["rgb", "flow"], ["flow", "rgb"]]}, {}, "a list of different values"),
        ({"labels": [0.1]}, {}, "'0.1' is no amount of labels"),
        ({"labels": ["100%", "all"]}, {}, "a list of different values"),
        (
            {"labels": [1], "pretraining.result": ["best"], "pretraining.best_by": ["probe"]},
            {"ablations.a.dataset": "source"},
            "chooses its best epoch by all labels",
        ),
    ],
)
def test_faulty_views_and_labels_get_a_sentence(sweep: Any, keys: dict[str, Any], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        four_views(sweep, keys).config.check("ablations.a")


def test_the_files_of_a_large_sweep_fit_a_command_line() -> None:
    paths = expanded(["/r/{a,b}/{x,y,z}/{1,2}.json", "/r/a/seed1/x/1.json", "/r/c/x/1.json"])
    assert len(packed(paths)) == 3
    assert sorted(expanded(packed(paths))) == sorted(paths)


@pytest.mark.thorough
def test_from_videos_to_the_table(workflow: Workflow) -> None:
    """The second variant reads the shards and the stage 1 of rgb from the first, and has its own of flow."""
    recipe = tiny.RECIPE | {
        "extraction": {"rgb": {"short_side": 36}, "flow": {"backend": "dis", "short_side": 36}}
    }
    document = {
        "device": "cpu",
        "views": ["rgb", "flow"],
        "datasets": {"mine": tiny.own_videos(workflow.folder) | {"shards": 1}},
        "recipes": {"tiny": recipe},
        "ablations": {"a": ABLATION | {"dataset": "mine", "pretrainings": ["cocon"]}},
    }
    workflow.configure(with_keys(document, {"ablations.a.sweep": {"extraction.flow.bound": [20, 2]}}))
    output = workflow.run("ablation_a")
    jobs = jobs_in(output)
    assert (jobs["extract"], jobs["pretrain_stage1"], jobs["pretrain_stage2"]) == (3, 3, 2)
    assert "difference to CoCon with bound 20, paired on the test videos" in " ".join(output.split())

    variant = workflow.folder / "results" / variant_name("mine", {"extraction.flow.bound": 2})
    assert load_network(variant / "pretrain/cocon/flow.safetensors")[1].extra["extraction"]["bound"] == 2
    rows = read_csv(workflow.folder / "results/mine/ablation_a.csv")
    labels = [row["variant"] for row in rows if (row["measure"], row["view"]) == ("linear", "flow")]
    assert labels == ["flow.bound=20", "flow.bound=2"]
    assert workflow.plan("ablation_a") == {}
