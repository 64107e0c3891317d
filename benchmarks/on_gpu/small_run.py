"""README's command with the paper's networks, for two epochs on rendered videos."""

import contextlib
import csv
import json
import shutil
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from benchmarks.on_gpu.part import REPOSITORY, outcome_of
from benchmarks.on_gpu.rows import Row, Task
from cocon.config import merged
from cocon.config.load import load_settings
from cocon.files import assets
from cocon.planning.document import table_of
from cocon.planning.trial import summarise

TARGET = "eval_hmdb51"
_TWO_EPOCHS = {"epochs": 2}
_SHORT = {
    "datasets": {name: {"shards": 1, "splits": ["1"]} for name in ("ucf101", "hmdb51")},
    "recipes": {
        "r18_128": {
            "pretraining": {"stage1": _TWO_EPOCHS, "stage2": _TWO_EPOCHS},
            "evaluation": {
                "finetune": _TWO_EPOCHS,
                "finetune_pretrainings": ["cocon"],
                "protocols": ["finetune"],
            },
        }
    },
}
_TINY_STAGE = {"epochs": 1, "batch_size": 2, "global_batch_size": 4}
_TINY = {
    "views": ["rgb", "flow"],
    "recipes": {
        "r18_128": {
            "extraction": {"flow": {"compute_short_side": 32, "tvl1": {"warps": 1, "iterations": 2}}},
            "clip": {
                "blocks": 3,
                "frames_per_block": 2,
                "predicted_blocks": 1,
                "crop": {"rgb": 32, "flow": 32},
            },
            "network": {"layers": [1, 1, 1, 1], "width": 4, "features": 8},
            "pretraining": {"stage1": _TINY_STAGE, "stage2": _TINY_STAGE},
        }
    },
}


def findings(task: Task) -> Iterator[str | tuple[str, Row]]:
    """Render the videos, run the command, and estimate the whole experiment from its smoke test."""
    # 80 training videos fill the paper's batch.
    people = {"train_subjects": 1, "takes": 1, "frames": 6} if task.quick else {"train_subjects": 4}
    demo = {
        "kind": "demo",
        "recipe": "demo",
        "shards": 1,
        "test_subjects": 1,
        "validation_subjects": 0,
        **people,
    }
    render = ["cocon", "render", "-q", "--root", "rendered", "--settings", json.dumps(demo)]
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        yield from outcome_of("rendering", [*render, "--processes", str(task.cores)], task, folder)
        if not (folder / "rendered/videos.csv").exists():
            return
        lay_out(folder / "rendered/videos.csv", folder / "data")
        backends = offline_backends()
        yield f"backends: {json.dumps(backends)}"
        (folder / "short.yaml").write_text(json.dumps(merged(backends, _SHORT, _TINY if task.quick else {})))
        command = ["snakemake", TARGET, "-s", str(REPOSITORY / "Snakefile"), "--cores", str(task.cores)]
        yield from outcome_of("run", [*command, "--configfile", "short.yaml"], task, folder)
        if speeds := sorted(folder.glob("results/*/trial/*/*.json")):
            yield from estimate(backends, speeds, task.cores)


def offline_backends() -> dict[str, Any]:
    """Return the settings of masks and poses that need no download. Without MoveNet, there is no pose."""
    if assets.is_cached("movenet") and assets.is_cached("selfie"):
        extraction = {"mask": {"backend": "selfie"}, "pose": {"backend": "movenet"}}
        return {"device": "cuda", "recipes": {"r18_128": {"extraction": extraction}}}
    extraction = {"mask": {"backend": "motion"}}
    return {
        "device": "cuda",
        "views": ["rgb", "flow", "mask"],
        "recipes": {"r18_128": {"extraction": extraction}},
    }


def lay_out(table: Path, data: Path) -> None:
    """Copy the videos of a table into the folders of UCF101 and HMDB51, with their lists of splits."""
    lists: dict[str, list[str]] = defaultdict(list)
    videos = list(csv.DictReader(table.read_text().splitlines()))
    labels = sorted({video["label"] for video in videos})
    groups = sorted({video["group"] for video in videos})
    for number, video in enumerate(videos):
        is_training = video["split"] == "train"
        label = video["label"].replace("_", "")
        group = groups.index(video["group"]) + 1
        of_ucf101 = f"{label}/v_{label}_g{group:02}_c{number:02}.avi"
        of_hmdb51 = f"film{group}_{label}_f_nm_np1_fr_med_{number}.avi"
        for target in (data / "ucf101/videos" / of_ucf101, data / "hmdb51/videos" / label / of_hmdb51):
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(table.parent / "videos" / video["video"], target)
        for split in "123":
            row = f"{of_ucf101} {labels.index(video['label']) + 1}" if is_training else of_ucf101
            lists[f"ucf101/lists/{'train' if is_training else 'test'}list0{split}.txt"].append(row)
            lists[f"hmdb51/lists/{label}_test_split{split}.txt"].append(
                f"{of_hmdb51} {1 if is_training else 2}"
            )
    for name, rows in lists.items():
        (data / name).parent.mkdir(exist_ok=True)
        (data / name).write_text("\n".join(rows) + "\n")


def estimate(backends: dict[str, Any], speeds: list[Path], cores: int) -> Iterator[str | tuple[str, Row]]:
    """Apply the speeds of a smoke test to the paper's epochs and splits, and to the whole datasets."""
    with (
        tempfile.TemporaryDirectory() as empty,
        contextlib.chdir(empty),
    ):  # without lists, sizes are the published
        Path("backends.yaml").write_text(json.dumps(backends))
        summary = summarise(load_settings(files=[Path("backends.yaml")]), TARGET, speeds, cores, gpus=1)
    yield table_of(summary["stages"])
    yield "the whole experiment", {"rate": round(summary["hours"], 1), "unit": "hours"}
