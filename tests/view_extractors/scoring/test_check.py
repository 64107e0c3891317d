"""The check of a backend against MoveNet."""

import json
from collections.abc import Iterable
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import AssetError, CoConError
from cocon.files import assets, write_csv
from view_extractors.cli import main
from view_extractors.scoring.agreement import Reference
from view_extractors.scoring.check import require_agreement

#: an upright person in the middle, where exchanging x and y changes least
POSE_PJ3 = np.stack([np.full(17, 0.5), np.linspace(0.25, 0.75, 17), np.ones(17)], axis=1)[None]
REFERENCES = [Reference(np.zeros((60, 80, 3), np.uint8), POSE_PJ3, np.array([[0.3, 0.2, 0.7, 0.8]]))] * 8
MASK_HW = 1.0 - REFERENCES[0].background(30, 40)
NOISE = np.random.default_rng(0)


def check(view: str, videos: Iterable[Path], folder: Path, *options: str) -> int:
    rows = [{"id": number, "path": path.resolve()} for number, path in enumerate(videos)]
    write_csv(folder / "videos.csv", rows, ["id", "path"])
    return main(
        [
            "check",
            view,
            "--manifest",
            str(folder / "videos.csv"),
            "--settings",
            "{backend: blazepose}",
            *options,
        ]
    )


def test_a_backend_may_be_a_little_off_and_miss_some_persons() -> None:
    assert require_agreement("pose", "b", REFERENCES, [POSE_PJ3 + 0.03, POSE_PJ3[:0]] * 4) == 4
    assert require_agreement("mask", "b", REFERENCES, [0.8 * MASK_HW, 0 * MASK_HW] * 4) == 4


@pytest.mark.parametrize(
    ("view", "result", "ending"),
    [
        ("pose", NOISE.random((10, 17, 3)), "a person"),
        ("pose", POSE_PJ3[:0], "a person"),
        ("pose", POSE_PJ3 * np.nan, "a person"),
        ("pose", POSE_PJ3[..., [1, 0, 2]], "swapped"),
        ("mask", NOISE.random((30, 40)), "a person"),
        ("mask", np.zeros((30, 40)), "a person"),
        ("mask", np.ones((30, 40)), "a person"),
        ("mask", MASK_HW.T, "swapped"),
    ],
)
def test_wrong_results_are_refused(view: str, result: np.ndarray, ending: str) -> None:
    with pytest.raises(CoConError, match=f"the {view}s of b agree with MoveNet on only 0 of 8") as error:
        require_agreement(view, "b", REFERENCES, [result] * 8)
    assert error.value.message.endswith(ending)


@pytest.mark.usefixtures("movenet_weights", "blazepose_weights")
@pytest.mark.parametrize("view", ["mask", "pose"])
@pytest.mark.thorough
def test_blazepose_passes_on_real_clips(view: str, shared_data: Path, tmp_path: Path, capsys) -> None:
    assert check(view, sorted(shared_data.glob("sets/jhmdb/videos/*/*.avi")), tmp_path) == 0
    assert f"the {view}s of blazepose agree with MoveNet on " in capsys.readouterr().out


@pytest.mark.usefixtures("movenet_weights")
def test_without_persons_nothing_is_checked(tmp_path: Path, moving, write_video, capsys) -> None:
    write_video(tmp_path / "texture.mp4", moving(3, 16, 128))
    assert check("pose", [tmp_path / "texture.mp4", tmp_path / "missing.mp4"], tmp_path) == 0
    assert "not checked, because too few frames" in capsys.readouterr().out
    assert check("pose", [tmp_path / "texture.mp4"], tmp_path, "--required") == 2


def test_without_movenet_the_check_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys) -> None:
    def fetch(name: str) -> None:
        raise AssetError("no network")

    monkeypatch.setattr(assets, "fetch", fetch)
    assert check("pose", [tmp_path / "a.mp4"], tmp_path) == 2
    assert "not checked, because MoveNet is not available: no network" in capsys.readouterr().err


def test_a_detector_is_checked_at_the_size_of_the_extraction(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("view_extractors.scoring.check._choose_references", lambda _: REFERENCES)
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/arguments\nexit 1\n')
    python.chmod(0o755)
    settings = json.dumps({"backend": "detectron2", "detectron2": {"frame_short_side": 192}})
    assert check("mask", [tmp_path / "a.mp4"], tmp_path, "--settings", settings, "--python", str(python)) == 2
    assert settings in (tmp_path / "arguments").read_text()
