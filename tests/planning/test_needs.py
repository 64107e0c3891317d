"""The memory and the time that jobs declare."""

from typing import Any

import pytest

from cocon.config.schema import Config, Recipe
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video
from cocon.planning import memory
from cocon.planning.needs import Needs
from cocon.registry.views import MOVEMENT
from cocon.training.memory import footprint_of
from cocon.workflow.project import Project
from cocon.workflow.stages.resources import Gpus
from tests.workflow.conftest import MINE, shipped_with_few_shards, with_keys

DEFAULT_PROJECT = MINE | {"recipe": "small", "published_models": ["xclip", "mobilenet"]}


def needs_of(clips: int, keys: dict[str, Any] | None = None, *, cluster: bool = False) -> Needs:
    """Those of the shipped data sets and of a new project `mine`, each with so many clips, without a GPU."""
    changes = {"datasets.mine": DEFAULT_PROJECT, "device": "cpu", **(keys or {})}
    project = Project(Config.model_validate(with_keys(shipped_with_few_shards(), changes)))
    videos = [Video(str(n), "", str(n % 20), "", dict.fromkeys("123", "train")) for n in range(clips)]
    project.lists.listing = lambda dataset: Listing(videos, videos, videos)
    return Needs(project, Gpus(project.config, 0, lambda: cluster))


@pytest.mark.parametrize(
    "network",
    [{}, {"layers": [3, 4, 6, 3]}, {"layers": [1, 1, 1, 1], "width": 16}]
    + [{"encoder": name} for name in ("r2plus1d_18", "r3d_18", "mc3_18", "s3d", "convnet")],
    ids=str,
)
def test_activations_are_those_that_torch_counts(network: dict[str, Any]) -> None:
    recipe = Recipe.model_validate({"network": network})
    counted = footprint_of("rgb", recipe.clip, recipe.network)
    estimated = memory.footprint(recipe, "rgb")
    assert estimated.per_clip == pytest.approx(counted.per_clip, rel=0.1)
    assert estimated.per_clip_in_half == pytest.approx(counted.per_clip_in_half, rel=0.2)
    assert estimated.weights < counted.weights + 100e6, "a training that fits would be refused"


def test_a_training_on_the_cpu_needs_what_its_batch_takes() -> None:
    """A step of the paper was measured to take 0.5 GB, and 0.4 GB for each clip."""
    usual = needs_of(100).pretraining_mb("ucf101", "stage1", "rgb")
    halved = needs_of(100, {"recipes.r18_128.pretraining.stage1.batch_size": 8})
    assert 7000 < usual < 10_000
    assert usual - halved.pretraining_mb("ucf101", "stage1", "rgb") == pytest.approx(8 * 400, rel=0.2)
    assert needs_of(100, {"device": "cuda"}).pretraining_mb("ucf101", "stage1", "rgb") < 7000


def test_a_laptop_of_8_gb_runs_several_jobs_of_a_small_project_at_once() -> None:
    needs = needs_of(300)
    assert needs.pass_mb("mine", ["rgb", "flow", "mask", "pose", "xclip", "mobilenet"]) < 2000
    assert needs.features_mb("mine", "rgb") < 1000
    assert needs.pretraining_mb("mine", "stage2") < 3000


def test_a_cluster_gets_generous_requests_unless_the_user_sets_them() -> None:
    keys = {"device": "cuda", "jobs.pretrain_stage2.gpus": 4, "jobs.features.memory_mb": 300}
    needs = needs_of(100, keys, cluster=True)
    assert [needs.extraction_mb("ucf101", view) for view in ("rgb", "flow")] == [4000, 8000]
    assert needs.pretraining_mb("ucf101", "stage2") == 64_000
    assert needs.features_mb("ucf101", "rgb") == 300


def test_the_classifier_of_many_clips_gets_more() -> None:
    few = needs_of(1000)
    many = needs_of(100_000)
    assert few.model_mb("mine") < 2000
    assert many.model_mb("mine") > 2 * 17_000**2 * 8 / 1e6, "two Gram matrices"
    assert many.classifier_mb("mine") > 100_000 * 17_000 * 4 / 1e6, "the gallery of a search"
    assert many.classifier_mb("mine", "xclip") < 4000
    assert few.classifier_minutes("mine") == 60
    assert many.classifier_minutes("mine") > 240


def test_no_job_on_100_000_clips_asks_for_more_than_16_gb() -> None:
    needs = needs_of(100_000)
    of_all_views = [needs.model_mb, needs.classifier_mb, needs.report_mb, needs.summary_mb]
    requests = [request("mine") for request in of_all_views]
    for view in ("rgb", "skeleton", "mobilenet", MOVEMENT):
        requests += [needs.features_mb("mine", view), needs.classifier_mb("mine", view)]
    assert max(requests) <= 16_000


def test_requests_lie_above_the_peaks_of_the_benchmark() -> None:
    """The peaks are those of `benchmarks.scaling --stored`, whose views are about as wide as MobileNet."""
    assert 1579 < needs_of(3000).model_mb("mine") < 2 * 1579
    assert needs_of(3000).report_mb("mine") > 1149
    many = needs_of(100_000)
    assert many.report_mb("mine") > 1894
    assert many.model_mb("mine") > 4114
    assert many.classifier_mb("mine") > 6124
    assert many.classifier_mb("mine", "mobilenet") > 2459
    assert many.features_mb("mine", "mobilenet") > 5669


def test_a_long_job_gets_its_time_unless_the_user_limits_it() -> None:
    """The test's data set has a single shard, whose flow takes a core some days."""
    assert needs_of(100, cluster=True).minutes("ucf101", "extract") == 240
    assert needs_of(13_320, cluster=True).minutes("ucf101", "extract") > 3 * 24 * 60
    limited = needs_of(13_320, {"jobs.extract.runtime_minutes": 240}, cluster=True)
    assert limited.minutes("ucf101", "extract") == 240
