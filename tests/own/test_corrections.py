"""A pretraining whose clips an upgrade groups anew says why it runs again."""

from dataclasses import replace
from pathlib import Path

import pytest

from cocon.config.load import load_settings
from cocon.corrections.correction import StoredResult
from cocon.datasets.manifest import write_manifest
from cocon.datasets.registry import list_videos
from cocon.own.corrections import CORRECTIONS
from tests.datasets.cases import put


@pytest.mark.parametrize(
    ("keeps_encoders", "was_grouped", "was_divided", "is_touched"),
    [
        (False, True, False, False),
        (False, False, False, False),
        (False, False, True, True),
        (True, False, False, False),
        (True, False, True, True),
    ],
)
def test_only_a_pretraining_that_runs_again_is_touched(
    tmp_path: Path, keeps_encoders: bool, was_grouped: bool, was_divided: bool, is_touched: bool
) -> None:
    for number in range(16):
        put(tmp_path / f"videos/{'ab'[number % 2]}/rec{number // 4}_{number}.mp4")
    section = {"kind": "folder", "recipe": "small", "shards": 1, "videos": str(tmp_path / "videos")}
    datasets = {"mine": section | {"use_unlabelled": keeps_encoders}}
    config = load_settings(tmp_path, changes={"results": str(tmp_path / "results"), "datasets": datasets})
    former = list_videos(config.datasets["mine"])
    if not was_grouped:
        former = [replace(video, group=video.id) for video in former]
    if was_divided:
        next(video for video in former if video.splits["1"] == "test").splits = {"1": "train"}
    write_manifest(tmp_path / "results/mine/manifest.csv", former)
    result = StoredResult(config, "mine", "pretrain/cocon/log.jsonl", {}, "0.20.0")
    assert [correction.name for correction in CORRECTIONS if correction.touches(result)] == (
        ["divided_persons"] if is_touched else []
    )
