import re
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
import torch
from torch.utils.flop_counter import FlopCounterMode

from cocon.config.schema import Config
from cocon.datasets.public.get import room_needed
from cocon.errors import OutputError
from cocon.files.weights import WEIGHTS
from cocon.models.network import build_network
from cocon.planning.notice import Notice
from cocon.planning.typical import forward_flops
from tests.workflow.conftest import MINE, shipped_with_few_shards, with_keys


@pytest.fixture
def config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Config:
    """That of a fresh clone, on a machine that has downloaded no model."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    shards = {f"datasets.{name}.shards": 50 for name in ("hmdb51", "hmdb51_small", "ucf101")}
    return Config.model_validate(with_keys(shipped_with_few_shards(), shards))


def said(config: Config, target: str, cores: int | None = 8, gpus: int = 0) -> str:
    verb, _, dataset = target.partition("_")
    return "\n".join(Notice(config, verb, dataset, cores, gpus).lines())


def test_the_paper_takes_days_and_its_twin_hours(config: Config) -> None:
    paper, twin = said(config, "eval_hmdb51", gpus=1), said(config, "eval_hmdb51_small", cores=2)
    assert "device:   8 CPU cores, 1 GPU" in paper
    assert " days at typical speeds" in paper
    assert "The target eval_hmdb51_small takes roughly" in paper
    assert "download: 3.0 GB (HMDB51 2.1 GB, X-CLIP B/32 0.8 GB, DINOv2 S/14 88 MB)" in twin
    assert " hours at typical speeds" in twin
    assert "The target" not in said(config, "ablation_hmdb51", gpus=1)


def test_differences_from_the_paper_and_seen_test_videos_are_named(config: Config) -> None:
    hmdb51 = said(config, "eval_hmdb51")
    assert "masks from selfie and poses from movenet, because there is no GPU" in hmdb51
    assert "eval_hmdb51 --sdm conda --configfile " in hmdb51
    assert "extraction.pose.backend: movenet (paper: detectron2)" in hmdb51
    assert "deliberate differences from the authors' code: " in hmdb51
    explanation = Path(re.search(r"authors' code: (.*)", hmdb51)[1])
    assert "The learning rate of fine-tuning falls at each milestone." in explanation.read_text()
    assert "test videos" not in hmdb51
    assert "pretraining includes test videos of splits 2, 3" in said(config, "eval_ucf101")
    small = said(config, "eval_hmdb51_small")
    assert "not comparable, because the paper fine-tunes" in small
    assert "backends:" not in small


def test_observed_views_differ_from_the_paper(config: Config) -> None:
    observed = {"imu": {"files": "imu", "content": "signals"}}
    keys = {f"datasets.{name}.observed": observed for name in ("hmdb51", "ucf101")}
    notice = said(Config.model_validate(with_keys(shipped_with_few_shards(), keys)), "eval_hmdb51")
    assert "views: [flow, imu.signal, mask, pose, rgb] (paper: [flow, mask, pose, rgb])" in notice


def test_an_extraction_needs_no_other_data_set(config: Config) -> None:
    assert "UCF101" not in said(config, "extract_hmdb51")


def test_a_cluster_needs_the_gpu_hours_of_a_workstation_in_less_time(config: Config) -> None:
    cluster = said(config, "eval_hmdb51", cores=None)
    hours, gpu_hours = re.search(r"roughly (\d+) hours if no job waits .* (\d+) GPU hours", cluster).groups()
    days = re.search(r"roughly (\d+) days", said(config, "eval_hmdb51", cores=64, gpus=1))[1]
    assert int(hours) < int(gpu_hours) == pytest.approx(24 * int(days), abs=15)


def test_own_videos_may_be_pretrained_on_a_public_data_set(config: Config) -> None:
    mine = MINE | {"recipe": "r18_128", "pretrain_on": "ucf101"}
    config = Config.model_validate(with_keys(shipped_with_few_shards(), {"datasets.mine": mine}))
    assert "download: UCF101 6.9 GB" in said(config, "eval_mine")


def test_weights_and_environments_count_until_they_are_there(config: Config) -> None:
    backends = {"mask": {"backend": "detectron2"}, "pose": {"backend": "mmpose"}}
    document = with_keys(shipped_with_few_shards(), {"recipes.r18_128.extraction": backends})
    notice = Notice(Config.model_validate(document), "extract", "hmdb51", 8, 1, Path("envs"))
    _, download, disk, *_ = notice.lines()
    assert "8.6 GB (HMDB51 2.1 GB, weights 0.5 GB, conda environments 6.0 GB)" in download
    for there in (Path("envs/a_/lib/python3.11/site-packages/mmpose"), WEIGHTS["rtmdet-m"].path):
        there.mkdir(parents=True)
    _, download, less, *_ = notice.lines()
    assert "weights 0.3 GB, conda environments 3.0 GB" in download
    assert float(disk.split()[2]) - float(less.split()[2]) == pytest.approx(6.2, abs=1)


def test_too_little_disk_stops_a_run(config: Config, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda folder: SimpleNamespace(free=20e9))
    Notice(config, "eval", "hmdb51_small", 8, 0).check_room()
    with pytest.raises(OutputError, match=r"hmdb51 needs about \d\d GB .*, where 20 GB are free"):
        Notice(config, "eval", "hmdb51", 8, 0).check_room()


@pytest.mark.parametrize(("free", "warns"), [(50e9, True), (500e9, False)])
def test_a_disk_that_may_be_too_small_gets_a_warning(
    config: Config, monkeypatch: pytest.MonkeyPatch, free: float, warns: bool
) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda folder: SimpleNamespace(free=free))
    notice = Notice(config, "eval", "hmdb51", 8, 0)
    notice.check_room()
    assert ("warning: that may not fit; make room" in "\n".join(notice.lines())) == warns


def test_own_archives_need_room_for_their_content_only(config: Config) -> None:
    with Path("mine.rar").open("wb") as file:
        file.truncate(200_000_000)
    keys = {"datasets.hmdb51_small.from_archives": ["mine.rar"], "datasets.hmdb51_small.shards": 50}
    own = Config.model_validate(with_keys(shipped_with_few_shards(), keys))
    downloaded, given = (
        float(said(c, "extract_hmdb51_small").split("about ")[1].split()[0]) for c in (config, own)
    )
    assert downloaded - given == pytest.approx(2 * 2.1 - 0.2, abs=0.6)
    assert room_needed(own.datasets["hmdb51_small"]) == 200_000_000


@pytest.mark.parametrize("name", ["small", "r18_128", "r34_224"])
def test_the_operations_are_about_those_that_torch_counts(config: Config, name: str) -> None:
    recipe = config.recipes[name]
    clip, side = recipe.clip, recipe.clip.crop["rgb"]
    with torch.device("meta"), FlopCounterMode(display=False) as counter:
        x_BNCKHW = torch.empty(1, clip.blocks, 3, clip.frames_per_block, side, side)
        build_network("rgb", recipe.network).eval().encode(x_BNCKHW)
    assert forward_flops(recipe, "rgb") == pytest.approx(counter.get_total_flops(), rel=0.4)


def test_a_job_that_may_not_fit_is_named_before_the_download(config: Config) -> None:
    laptop, server = (
        "\n".join(Notice(config, "eval", "hmdb51", 8, 0, memory_mb=mb).lines()) for mb in (8000, 64_000)
    )
    assert re.search(
        r"memory: +up to \d\d GB for one job \(pretrain_stage2\), of 8.0 GB\n +warning: ", laptop
    )
    assert "of 64 GB" in server
    assert "runs alone" not in server


def test_the_stages_are_those_of_the_target(config: Config) -> None:
    stages = ["download", "smoke test of", "extract views", "pretrain each view", "pretrain all views"]
    stages += ["evaluate features", "fine-tune", "summary and report"]
    for target, count in (("extract_hmdb51", 3), ("pretrain_ucf101", 5), ("eval_hmdb51", 8)):
        assert re.findall("|".join(stages), said(config, target).partition("stages:")[2]) == stages[:count]
    fine_tuning = r"fine-tune +rgb, flow, mask, pose of random, cocon +24 jobs +\d+ days"
    assert re.search(fine_tuning, said(config, "eval_hmdb51"))


def test_an_ablation_is_named_as_one_and_gets_its_time_later(config: Config) -> None:
    notice = said(config, "ablation_ucf101")
    assert notice.startswith("Ablation on ucf101: UCF101")
    assert "time:     estimated for all its trainings" in notice


def test_chosen_classes_shorten_everything_but_the_download(config: Config) -> None:
    keys = {"datasets.hmdb51.classes": ["run", "walk"], "datasets.ucf101.classes": ["Lunges", "PullUps"]}
    with pytest.raises(ValueError, match=r"by_kinetics\.shards_of: .* keeps only some classes"):
        Config.model_validate(with_keys(shipped_with_few_shards(), keys))
    keys["datasets.hmdb51_by_kinetics.classes"] = ["run"]
    keys["datasets.ucf101_by_kinetics.classes"] = ["Lunges", "PullUps"]
    part = said(Config.model_validate(with_keys(shipped_with_few_shards(), keys)), "eval_hmdb51", cores=2)
    whole = said(config, "eval_hmdb51", cores=2)
    assert "download: 9.0 GB" in part
    assert "(paper:" not in part
    days_of_part, days = (int(re.search(r"roughly (\d+) days", text)[1]) for text in (part, whole))
    assert days * 2 / 101 < days_of_part < days * 2 / 51
