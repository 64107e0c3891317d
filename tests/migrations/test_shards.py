"""Stored frames are reused beside new ones, unless a fault has touched them."""

import json
from pathlib import Path
from typing import Any

import pytest

from cocon.inference.in_memory import write_losslessly
from cocon.migrations.extraction import upgraded_parameters
from cocon.shards import Shard, ShardWriter
from cocon.shards.compare import common_parameters
from cocon.video.borders import without_borders
from tests.tiny_published import tiny_model, tiny_video_model
from tests.video.test_borders import PICTURE, barred
from view_extractors.base import Output
from view_extractors.pipeline import stages
from view_extractors.pipeline.run import extract
from view_extractors.registry import extractor_of


@pytest.fixture
def videos(tmp_path: Path) -> dict[str, Path]:
    """Somebody is seen in the bars of one video, in a frame that is none of the twelve."""
    visited = barred(PICTURE.repeat(10, axis=0), rows=(32, 32), columns=(8, 8))
    visited[1, 2:12, 30:40] = 200
    frames = {"plain": PICTURE, "added": PICTURE[::-1], "visited": visited}
    paths = {name: tmp_path / f"{name}.mov" for name in frames}
    for name, path in paths.items():
        write_losslessly(path, frames[name], 10)
    return paths


def decoded(videos: dict[str, Path], names: str, shard: Path, **options: Any) -> list[str]:
    """Extract some of the videos, and return those that had to be decoded."""
    seen = []
    rule = stages.without_empty_borders

    def noted(path: Path) -> Path:
        seen.append(path.stem)
        return rule(path)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(stages, "without_empty_borders", noted)
        output = Output(extractor_of("rgb", "{short_side: 24}"), shard)
        extract({name: videos[name] for name in names.split()}, [output], cut_borders=True, **options)
    return seen


def extract_as(release: str, videos: dict[str, Path], names: str, shard: Path, **options: Any) -> None:
    """Extract with the rule and the parameters of 0.17.0 or 0.19.0."""

    def writer(*arguments: Any, parameters: dict[str, Any], **keys: Any) -> ShardWriter:
        del parameters["empty_borders"]
        if release == "0.19.0":
            parameters["legacy_borders"] = False
        return ShardWriter(*arguments, parameters=parameters, **keys)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("view_extractors.pipeline.run.ShardWriter", writer)
        if release == "0.17.0":
            patch.setattr(
                stages, "without_empty_borders", lambda path: without_borders(path, check_all=False)
            )
        decoded(videos, names, shard, **options)


@pytest.mark.parametrize("is_unfinished", [False, True])
@pytest.mark.parametrize(("release", "names"), [("0.17.0", "plain"), ("0.19.0", "plain visited")])
def test_untouched_frames_are_reused_beside_an_added_video(
    videos: dict[str, Path], tmp_path: Path, release: str, names: str, is_unfinished: bool
) -> None:
    shard = tmp_path / "00000.h5"
    extract_as(release, videos, names, shard, ahead=is_unfinished)
    assert decoded(videos, f"{names} added", shard) == ["added"]


def test_an_untouched_shard_is_up_to_date_and_like_a_new_one(videos: dict[str, Path], tmp_path: Path) -> None:
    extract_as("0.17.0", videos, "plain", tmp_path / "00000.h5")
    assert not decoded(videos, "plain", tmp_path / "00000.h5")
    decoded(videos, "added", tmp_path / "00001.h5")
    stored, new = (Shard(tmp_path / name) for name in ("00000.h5", "00001.h5"))
    assert common_parameters([stored, new]) == new.parameters


@pytest.mark.parametrize("is_unfinished", [False, True])
def test_no_frame_of_a_shard_with_sampled_borders_is_reused(
    videos: dict[str, Path], tmp_path: Path, is_unfinished: bool
) -> None:
    shard = tmp_path / "00000.h5"
    extract_as("0.17.0", videos, "plain visited", shard, ahead=is_unfinished)
    assert is_unfinished or Shard(shard).videos["visited"].borders == (8, 32)
    assert decoded(videos, "plain visited", shard) == ["plain", "visited"]
    assert Shard(shard).videos["visited"].borders == (0, 0)
    assert not Shard(shard).is_outdated


@pytest.mark.parametrize(
    ("kind", "precision", "was_noted"),
    [
        ("dinov2", "int8", True),
        ("dinov2", "float32", False),
        ("vivit", "auto", True),
        ("vivit", "float32", False),
        ("videomae", "float32", True),
    ],
)
def test_embeddings_of_0_19_have_the_parameters_of_new_ones(
    tmp_path: Path, kind: str, precision: str, was_noted: bool
) -> None:
    folder = tiny_model(tmp_path / "m") if kind == "dinov2" else tiny_video_model(tmp_path / "m", kind)
    new = extractor_of("published", json.dumps({"model": str(folder), "precision": precision})).parameters
    before = {key: value for key, value in new.items() if key not in ("exact_first_layers", "pooled_norm")}
    assert upgraded_parameters(before | ({"legacy_networks": False} if was_noted else {})) == new
    assert (upgraded_parameters(before) != new) == was_noted, "those of 0.13.0 differ if their network did"
