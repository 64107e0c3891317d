"""Rounds of labelling in one project: the encoders stay until a clip that they have seen is tested."""

import json
import re
from pathlib import Path

import pytest
import yaml

from cocon.datasets.manifest import read_manifest, videos_of
from cocon.labelling.suggestions import suggest
from cocon.own.known.set_aside import read_set_aside
from tests.commands.test_run import cocon_run
from tests.inference.project import write_video
from tests.workflow.conftest import jobs_in

RECIPE = {
    "extraction": {"rgb": {"short_side": 28}},
    "clip": {"blocks": 2, "frames_per_block": 3, "stride": 1, "predicted_blocks": 1, "crop": {"rgb": 24}},
    "network": {"layers": [1, 1, 1, 1], "width": 4, "features": 8},
    "pretraining": {
        "stage1": {"steps": 1, "batch_size": 4},
        "stage2": {"batch_size": 4},
        "validation_fraction": 0,
        "warmup_steps": 0,
    },
    "evaluation": {"pretrainings": ["random", "stage1"], "protocols": ["linear"]},
}
RESULTS = Path("results/videos")


def run(*options: str, status: int = 0) -> str:
    return " ".join(cocon_run("videos", "--published-models", "none", *options, status=status).split())


def slow_results() -> dict[Path, int]:
    files = (file for name in ("shards", "pretrain", "features") for file in (RESULTS / name).rglob("*.*"))
    return {file: file.stat().st_mtime_ns for file in files}


def classes() -> list[str]:
    return list(json.loads((RESULTS / "model" / "model.json").read_text())["classes"])


@pytest.mark.thorough
def test_labels_come_in_rounds(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for number in range(12):
        write_video(Path(f"videos/{number}.mp4"), [number % 3] * 10, number)
    document = {"views": ["rgb"], "datasets": {}, "recipes": {"small": RECIPE}}
    Path("config.yaml").write_text(yaml.safe_dump(document))
    assert "cocon suggest results/videos" in run()
    made = slow_results()
    assert {RESULTS / "features" / name / "rgb.h5" for name in ("random", "stage1")} < made.keys()

    tested = min(read_set_aside(RESULTS))
    learned = [str(number) for number in range(12) if str(number) not in read_set_aside(RESULTS)]
    rows = [f"{learned[0]}.mp4,,,a,", f"{learned[1]}.mp4,,,b,", f"{tested}.mp4,,,a,test"]
    Path("first.csv").write_text("\n".join(["video,start,end,label,split", *rows]))
    sentence = "There is no accuracy yet: it needs 20 test videos, not 1, or labels for half of all videos."
    assert sentence in run("--table", "first.csv")
    page = (RESULTS / "report.html").read_text()
    assert sentence in page
    assert not re.search(r'class="missing">[^<]*(cannot be|has no)', page)
    assert classes() == ["a", "b"]

    rows = [f"{name}.mp4,{'abc'[n % 3]},train,g{n // 3}" for n, name in enumerate(learned[:8])]
    rows.append(f"{tested}.mp4,a,test,g9")
    Path("second.csv").write_text("\n".join(["video,label,split,group", *reversed(rows)]))
    run("--table", "second.csv")
    assert classes() == ["a", "b", "c"]
    assert slow_results() == made

    Path("third.csv").write_text("video,label\n0.mp4,a\n1.mp5,b\n")
    assert "third.csv, line 3: there is no file videos/1.mp5" in run("--table", "third.csv", status=2)
    assert "Nothing to be done" in run("-n"), "the settings keep the second table"
    table = Path("second.csv").read_text()
    Path("second.csv").write_text(table.replace("c,train,g0", "c,test,g8"))
    assert f"The encoders are pretrained again: they have seen '{learned[2]}', now held out." in run("-n")
    Path("second.csv").write_text(table)
    (RESULTS / "pretraining.csv").unlink()
    assert "pretrain_stage1" in jobs_in(cocon_run("videos", "-n", "-p"))


@pytest.mark.thorough
def test_a_round_tests_on_clips_that_its_kept_encoders_have_not_seen(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for number in range(12):
        write_video(Path(f"videos/{number}.mp4"), [number % 2] * 10, number)
    document = {"views": ["rgb"], "datasets": {}, "recipes": {"small": RECIPE}}
    Path("config.yaml").write_text(yaml.safe_dump(document))
    run()
    made = slow_results()
    pretrained = {
        video.path.name for video in videos_of(read_manifest(RESULTS / "pretraining.csv"), "1", "train")
    }
    assert len(pretrained) == 9

    found = suggest(RESULTS, 12)
    tested = {one.video for one in found if one.split == "test"}
    assert len(tested) == 3
    assert tested.isdisjoint(pretrained)
    rows = [f"{one.video},{int(Path(one.video).stem) % 2},{one.split}" for one in found]
    Path("labels.csv").write_text("\n".join(["video,label,split", *rows]))
    assert "transductive" not in run("--table", "labels.csv")
    assert slow_results() == made
    assert classes() == ["0", "1"]
