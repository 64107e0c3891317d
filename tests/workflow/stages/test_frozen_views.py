"""The skeleton and pretrained models as views: their jobs, and the ensembles that they join."""

import re
import sys
from pathlib import Path
from typing import Any

import pytest
from pydantic import ValidationError

from cocon.workflow.project import Project
from cocon.workflow.stages import ablations, evaluation, extraction
from cocon.workflow.stages.evaluated import summary_rows
from tests.workflow.conftest import FEW_VIDEOS, MINE, config_with, document_with, jobs_in, runs

TWO = ["rgb", "pose"]
MODELS = ["xclip", "dinov2"]
SKELETON = {"skeleton": True, "pretrainings": ["random", "cmc"], "protocols": ["linear"]}
UNTRAINED = ["ensemble", "ensemble_untrained"]
PARTS = ["ensemble", "ensemble_trained", "ensemble_local", "ensemble_published"]


@pytest.mark.parametrize(
    ("views", "keys", "models", "random", "trained"),
    [
        (TWO, {}, MODELS, [*TWO, *UNTRAINED], [*TWO, "skeleton", *MODELS, *PARTS]),
        (TWO, {}, [], [*TWO, *UNTRAINED], [*TWO, "skeleton", *PARTS[:2]]),
        (TWO, {"skeleton": False}, ["xclip"], [*TWO, *UNTRAINED], [*TWO, "xclip", *PARTS[:2]]),
        (["rgb"], {}, ["xclip"], ["rgb", "ensemble_untrained"], ["rgb", "xclip", "ensemble"]),
        (TWO, {"pretrainings": ["random"]}, [], [*TWO, "skeleton", *PARTS[:2]], [*TWO, "ensemble"]),
    ],
)
def test_rows_of_the_summary(
    views: list[str], keys: Any, models: list[str], random: list[str], trained: list[str]
) -> None:
    config = config_with({"evaluation": SKELETON | keys}, {"published_models": models}, views=views)
    assert summary_rows(config, "mine", "random", "linear") == random
    assert summary_rows(config, "mine", "cmc", "linear") == trained
    assert summary_rows(config, "mine", "cmc", "finetune") == [*views, *["ensemble"][: len(views) - 1]]


def test_from_the_download_to_the_ensembles(two_videos) -> None:
    recipe = FEW_VIDEOS | {"evaluation": SKELETON, "clip": {"framing": "persons"}}
    two_videos.configure(document_with(recipe, {"published_models": MODELS, "shards": 2}, views=TWO))
    output = two_videos.shown("eval_mine")
    jobs = jobs_in(output)
    assert (jobs["download"], jobs["extract"], jobs["features"], jobs["ensemble"]) == (2, 8, 2 + 5, 2 + 4)
    assert runs(output, "cocon download", "downloads/xclip.json", "-- xclip")
    assert runs(output, "-m view_extractors published", '{"model":"dinov2"}', "shards/dinov2/00001.h5")
    assert runs(output, "cocon features", "--view skeleton", "--pretraining cmc", '"mirror":false')
    untrained = [
        "rgb=results/mine/evaluation/random/",
        "xclip=results/mine/evaluation/cmc/",
        "ensemble_untrained",
    ]
    assert runs(output, "cocon ensemble", *untrained)
    joined = {
        name: re.findall(r"(\w+)=results", command)
        for command, name in re.findall(
            r"cocon ensemble (.*) --output results/mine/evaluation/cmc/(\w+)", output
        )
    }
    local = [*TWO, "skeleton"]
    assert joined == dict(zip(PARTS, ([*local, *MODELS], TWO, local, MODELS), strict=True))


def test_random_encoders_and_published_models_need_no_training(two_videos) -> None:
    recipe = {"evaluation": SKELETON | {"pretrainings": ["random"]}}
    two_videos.configure(document_with(recipe, {"published_models": ["xclip"]}, views=TWO))
    planned = two_videos.plan("eval_mine", "model_mine")
    assert planned.keys() >= {"download", "audit", "model"}
    assert not [rule for rule in planned if rule.startswith("pretrain")]


@pytest.mark.parametrize(("framing", "read"), [("persons", ["rgb", "pose"]), ("whole", ["rgb"])])
def test_crops_that_follow_persons_read_the_keypoints(framing: str, read: list[str]) -> None:
    """Such crops are scaled, so they may be larger than the stored frames."""
    recipe = {"clip": {"framing": framing}, "extraction": {"rgb": {"short_side": 64}}}
    paths = Project(config_with(recipe, {"published_models": ["xclip"]})).paths
    assert paths.shards_read("mine", ["rgb"]) == [f"results/mine/shards/{view}/00000.h5" for view in read]
    assert paths.views_read("mine", ["xclip"]) == ["xclip"]


def test_ablations_and_ensembles_know_their_views(two_videos, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(two_videos.folder)
    compared = {"a": {"dataset": "mine", "pretrainings": ["random", "cmc"], "protocols": ["linear"]}}
    keys = {"views": TWO, "ablations": compared}
    project = Project(config_with({"evaluation": SKELETON}, {"published_models": MODELS}, **keys))
    rows = {path.split("/")[-2] for path in ablations.compare(project, "mine", "a").inputs["metrics"]}
    assert rows == {*TWO, "ensemble_trained"}
    fewer = Project(config_with({"evaluation": SKELETON}, {"published_models": ["xclip"]}, **keys))
    one, other = (evaluation.ensemble(each, "mine", "", "cmc", "linear", "1") for each in (project, fewer))
    assert one.depends != other.depends, "a model that is left out repeats the ensemble"


@pytest.mark.parametrize(
    ("sweep", "expected"),
    [
        ({"evaluation.heads": ["none", "cmc", "cmc_sync"]}, {"extract": 4, "features": 5, "ensemble": 3 + 3}),
        ({"extraction.published.video.layer": [0, 16]}, {"extract": 5, "features": 6, "ensemble": 1 + 2}),
    ],
)
def test_a_sweep_of_heads_or_layers_compares_all_views(
    two_videos, sweep: Any, expected: dict[str, int]
) -> None:
    ablation = {
        "dataset": "mine",
        "pretrainings": ["cmc"],
        "protocols": ["linear"],
        "seeds": 1,
        "sweep": sweep,
    }
    recipe = FEW_VIDEOS | {"evaluation": SKELETON | {"ensemble_views": "weighted"}}
    models = {"published_models": ["xclip", "vjepa2"]}
    two_videos.configure(document_with(recipe, models, views=TWO, ablations={"a": ablation}))
    jobs = two_videos.plan("ablation_a")
    assert {rule: jobs[rule] for rule in expected} == expected
    assert jobs["pretrain_stage2"] == 1


@pytest.mark.parametrize(
    ("datasets", "fault"),
    [
        ({"mine": MINE | {"published_models": ["a/vit", "b/ViT"]}}, "would both be the view vit"),
        (
            {"mine": MINE, "same": MINE | {"shards_of": "mine", "published_models": ["xclip"]}},
            "lacks the model 'xclip'",
        ),
    ],
)
def test_models_that_cannot_be_views(datasets: Any, fault: str) -> None:
    with pytest.raises(ValidationError, match=fault):
        config_with(datasets=datasets)


def test_size_and_licence_are_said_before_a_download(monkeypatch: pytest.MonkeyPatch) -> None:
    checked: list[str] = []
    monkeypatch.setattr(extraction, "check_available", checked.extend)
    config = config_with(mine={"published_models": MODELS})
    jobs = [("download", "mine", "xclip"), ("extract", "mine", "dinov2"), ("extract", "mine", "rgb")]
    (line,) = extraction.announce_models(config, jobs)
    assert "X-CLIP B/32: 789 MB, licence: MIT" in line
    assert checked == ["dinov2", "xclip"]


def test_with_a_container_a_download_is_announced_without_torch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "torch", None)
    config = config_with(mine={"published_models": MODELS}, container="cocon.sif")
    (line,) = extraction.announce_models(config, [("download", "mine", "xclip")])
    assert "licence: MIT" in line


def test_without_a_network_no_job_starts(two_videos, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in (("HF_HUB_OFFLINE", "1"), ("HF_HOME", "hub"), ("COCON_CACHE", "cache")):
        monkeypatch.setenv(name, value if name == "HF_HUB_OFFLINE" else str(two_videos.folder / value))
    two_videos.configure(document_with(mine={"published_models": ["dinov2"]}, views=["rgb"]))
    assert "--published-models none" in two_videos.fail("extract_mine")
    assert not list(two_videos.folder.glob("results/mine/logs/*"))


def test_other_weights_in_a_folder_are_extracted_again(two_videos, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(two_videos.folder)
    monkeypatch.setenv("COCON_CACHE", str(two_videos.folder / "cache"))
    (two_videos.folder / "own").mkdir()
    (two_videos.folder / "own" / "config.json").write_text("{}")

    def depends(weights: str, frames: int = 2) -> Any:
        (two_videos.folder / "own" / "model.safetensors").write_text(weights)
        config = config_with({"extraction": {"published": {"frames": frames}}}, {"published_models": ["own"]})
        return extraction.extract(Project(config), "mine", "00000", "own").depends

    first = depends("a")
    assert first == depends("a")
    assert first != depends("a", frames=4)
    assert first != depends("other")


def test_without_a_network_a_run_stops_before_its_first_job(
    two_videos, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "empty"))
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", str(tmp_path / "empty"))
    two_videos.configure(document_with(FEW_VIDEOS))
    output = two_videos.fail("extract_mine")
    assert "the weights for mask and pose are not in the cache" in output
    assert "--config 'views=[rgb,flow]'" in output
    assert not (two_videos.folder / "results/mine/logs").exists()
