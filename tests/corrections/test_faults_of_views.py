"""Each correction of the extraction finds the shards that its fault has touched, and no others."""

import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from cocon.corrections.correction import StoredResult
from cocon.corrections.faults_of_views import CORRECTIONS
from cocon.inference.in_memory import write_losslessly
from cocon.migrations.answers import corrected_answers
from cocon.shards import ShardWriter
from cocon.shards.format import Codec
from tests.tiny_published import tiny_video_model

OWN_PROCESSOR = {"own_processor": True, "processor": "0"}
VIDEO = {"video": {"frames": 8, "size": 32, "layer": 1}}


@pytest.fixture(autouse=True)
def in_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def store(view: str, parameters: dict[str, Any], *videos: dict[str, Any], codec: Codec = "jpeg") -> None:
    """Write a shard of videos 0, 1, ... The ``content`` of each has a number per frame, at 5 a second."""
    path = Path(f"results/clips/shards/{view}/00000.h5")
    rows = dict(zip(map(str, range(9)), videos or [{}], strict=False))
    with ShardWriter(path, view=view, video_ids=list(rows), parameters=parameters, codec=codec) as writer:
        for name, row in rows.items():
            columns = {"height": 1, "width": 1, "source_height": 99, "source_width": 999, "fps": 5.0, **row}
            with writer.video(name) as spool:
                for number in columns.pop("content", [0]):
                    spool.append(np.full(2, number) if codec == "embedding" else bytes([0xFF, number]))
                spool.commit(**columns)
        writer.finish()


def reasons(view: str, release: str, **made_with: Any) -> str:
    config: Any = SimpleNamespace(results=Path("results"))
    recorded = {f"extraction.{key}": value for key, value in made_with.items()}
    if view in ("dinov2", "mobilenet"):
        recorded["model"] = view
    result = StoredResult(config, "clips", f"shards/{view}/00000.h5", recorded, release)
    return "; ".join(correction.reason for correction in CORRECTIONS if correction.touches(result))


@pytest.mark.parametrize(
    ("rule", "borders", "is_touched"),
    [
        ({}, (0, 8), True),
        ({}, (0, 0), False),
        ({"legacy_borders": False}, (0, 8), False),
        ({"empty_borders": True}, (0, 8), False),
    ],
)
def test_borders(rule: dict[str, bool], borders: tuple[int, int], is_touched: bool) -> None:
    store("rgb", {"cut_borders": True, **rule}, {}, {"borders": borders})
    assert ("12 frames" in reasons("rgb", "0.17.0")) == is_touched


def test_a_shard_that_is_elsewhere_is_judged_by_its_record() -> None:
    assert "12 frames" in reasons("rgb", "0.17.0", cut_borders=True)
    assert not reasons("rgb", "0.17.0", cut_borders=True, legacy_borders=False)
    assert "int8" in reasons("dinov2", "0.13.0", **{"published.precision": "auto"})
    assert not reasons("dinov2", "0.13.0", **{"published.precision": "float32"})
    assert not reasons("dinov2", "0.14.0", **{"published.legacy_networks": False})
    assert not reasons("mobilenet", "0.13.0")
    assert not reasons("tracks", "0.13.0")


def test_only_sampled_borders_change_the_answers_of_a_model() -> None:
    assert "borders" in corrected_answers({"extraction": {"rgb": {"cut_borders": True}}})
    unchanged = {"rgb": {"cut_borders": True, "legacy_borders": False}, "dinov2": {"precision": "int8"}}
    assert not corrected_answers({"extraction": unchanged, "made_with": {"cocon": "0.19.0"}})


@pytest.mark.parametrize(
    ("parameters", "fault"),
    [
        ({"model": "dinov2", "precision": "int8"}, "int8"),
        ({"model": "dinov2", "precision": "int8", "legacy_networks": False}, ""),
        ({"model": "dinov2", "precision": "float32"}, ""),
        ({"model": "vjepa2", "precision": "auto", **VIDEO}, "int8"),
        ({"model": "vjepa2", "precision": "auto", "legacy_networks": False, **VIDEO}, ""),
        ({"model": "vjepa2", "precision": "float32", **VIDEO}, ""),
        ({"model": "lab/VideoMAE-tuned", "precision": "float32", **VIDEO}, "norm"),
        ({"model": "lab/VideoMAE-tuned", "precision": "float32", "legacy_networks": False, **VIDEO}, ""),
        ({"model": "lab/siglip", "precision": "float32"}, "processor"),
        ({"rate": 10.0}, ""),
        ({"model": "lab/siglip", "precision": "float32", **OWN_PROCESSOR}, ""),
    ],
)
def test_pretrained_networks(parameters: dict[str, Any], fault: str) -> None:
    store("network", parameters, codec="embedding")
    found = reasons("network", "0.5.0")
    assert fault in found if fault else not found


@pytest.mark.parametrize("kind", ["videomae", "vivit"])
def test_videomae_is_told_by_its_files(tmp_path: Path, kind: str) -> None:
    from view_extractors.registry import published_extractor

    folder = tiny_video_model(tmp_path / "network", kind)
    settings = {"model": str(folder), "precision": "float32", "variant": {"pooled_norm": False}}
    store("network", published_extractor(json.dumps(settings)).parameters, codec="embedding")
    assert bool(reasons("network", "0.13.0")) == (kind == "videomae")


@pytest.mark.parametrize(
    ("last_change", "stored_until", "release", "is_touched"),
    [(13, 11, "0.7.0", True), (13, 11, "0.8.0", False), (11, 11, "0.7.0", False), (13, 13, "0.7.0", False)],
)
def test_a_subject_that_was_taken_for_a_clock(
    last_change: int, stored_until: int, release: str, is_touched: bool
) -> None:
    """The subject moves up to one frame, and the shard repeats its pictures from another one on."""
    frames = np.full((14, 48, 64, 3), 60, np.uint8)
    for number, frame in enumerate(frames):
        left = 4 * min(number, last_change)
        frame[20:28, left : left + 8] = 240
    write_losslessly(Path("animal.mov"), frames, 5)
    store("rgb", {"skip_unchanged": True}, {"content": np.arange(14).clip(max=stored_until)})
    store("mask", {"skip_unchanged": True}, {"content": [0] * 14})
    Path("results/clips/manifest.csv").write_text(f"id,path\n0,{Path('animal.mov').absolute()}\n")
    for view in ("rgb", "mask"):
        assert ("clock" in reasons(view, release, skip_unchanged=True)) == is_touched
        assert not reasons(view, release, skip_unchanged=False)


@pytest.mark.parametrize(
    ("heights", "changes", "release", "is_touched"),
    [
        ((24, 240), {}, "0.2.0", True),
        ((24, 240), {}, "0.4.0", False),
        ((240, 24), {}, "0.2.0", False),
        ((120, 240), {}, "0.2.0", False),
        ((24, 240), {"compute_short_side": 120}, "0.2.0", False),
        ((24, 240), {"backend": "tvl1"}, "0.2.0", False),
    ],
)
def test_the_flow_after_a_small_video(
    heights: tuple[int, int], changes: dict[str, Any], release: str, is_touched: bool
) -> None:
    parameters = {"backend": "tvl1_opencv", "tvl1_opencv": {"scales": 5, "scale_step": 0.8}, **changes}
    store("flow", parameters, *({"source_height": height} for height in heights))
    assert ("tvl1_opencv" in reasons("flow", release)) == is_touched


def test_only_an_intact_video_was_wrongly_called_damaged() -> None:
    write_losslessly(Path("intact.mov"), np.zeros((3, 16, 16, 3), np.uint8), 10)
    Path("damaged.mov").write_bytes(b"no video")
    damaged = {"status": "repaired", "reason": "a header"}
    store("rgb", {}, damaged, {})
    store("mask", {}, {}, damaged)
    rows = f"0,{Path('intact.mov').absolute()}\n1,{Path('damaged.mov').absolute()}\n"
    Path("results/clips/manifest.csv").write_text(f"id,path\n{rows}")
    assert "intact" in reasons("rgb", "0.2.0")
    assert not reasons("rgb", "0.4.0")
    assert not reasons("mask", "0.2.0")
