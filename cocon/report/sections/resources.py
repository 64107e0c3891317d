"""Time and memory of every stage from Snakemake's benchmark files, and bytes on disk."""

import csv
import math
import re
from contextlib import suppress
from pathlib import Path

from cocon.registry.pretrainings import PRETRAININGS
from cocon.registry.views import ENSEMBLES, SKELETON, VIEWS
from cocon.report.inputs import Inputs, Missing, Values

_LOGGED_MEMORY = re.compile(r"\bused [\d.]+ CPU s and (\d+) MiB$", re.MULTILINE)


def section(inputs: Inputs, missing: Missing) -> Values:
    """Sum the benchmark files by stage, and the files of the results folder by kind."""
    stages = read_stages(inputs.results)
    storage = _storage(inputs)
    if not stages:
        missing.append(
            f"There are no benchmark files in {inputs.results / 'benchmarks'}, so times are not known."
        )
    if not storage:
        missing.append(f"There are no shards, checkpoints or features in {inputs.results}.")
    return {"stages": stages, "storage": storage}


def read_stages(results: Path) -> list[Values]:
    """Return the stages, longest first, with total ``seconds``, job ``times`` and peak ``memory`` (MiB)."""
    costs: dict[str, list[tuple[float, float]]] = {}
    for folder in (folder / "benchmarks" for folder in _folders(results)):
        for path in sorted(folder.rglob("[!.]*.tsv")):
            if cost := _read_benchmark(path):
                job = path.relative_to(folder)
                memory = max(cost[1], _logged_memory(folder.parent / "logs" / job.with_suffix(".log")))
                costs.setdefault(stage_of(job.with_suffix("").parts), []).append((cost[0], memory))
    stages: list[Values] = []
    for name, jobs in costs.items():
        times, peaks = zip(*jobs, strict=True)
        stages.append({"name": name, "seconds": sum(times), "times": times, "memory": max(peaks)})
    return sorted(stages, key=lambda stage: -stage["seconds"])


def _logged_memory(log: Path) -> float:
    """Return the peak MiB in a job's log, or 0. Old benchmark files have only that of its client."""
    with suppress(OSError):
        peaks = _LOGGED_MEMORY.findall(log.read_text(encoding="utf-8", errors="replace"))
        return max(map(float, peaks), default=0.0)
    return 0.0


def _folders(results: Path) -> list[Path]:
    """Return the folder of a data set, and those of splits that have encoders of their own."""
    return [results, *sorted(results.glob("split*"))]


def _read_benchmark(path: Path) -> tuple[float, float] | None:
    """Return the mean seconds and the peak memory of a job, or None if its file has no row.

    Snakemake writes ``-`` or ``NA`` where a job was too short to be measured; that counts as 0.
    """
    with suppress(OSError, csv.Error), path.open(newline="", encoding="utf-8", errors="replace") as handle:
        if rows := list(csv.DictReader(handle, delimiter="\t")):
            seconds = sum(_number(row.get("s")) for row in rows) / len(rows)
            return seconds, max(_number(row.get("max_rss")) for row in rows)
    return None


def stage_of(parts: tuple[str, ...]) -> str:
    """Return the stage of a benchmark file, from the parts of its path without the suffix.

    ``extract/mask_pose_00003`` is "extract mask + pose", ``evaluation/linear_sgd_cocon_rgb_split1`` is
    "linear_sgd"; elsewhere the folder is the stage, split by pretraining.
    """
    folder, *names = parts
    if not names:
        return folder
    name = "/".join(names)
    if folder == "extract":
        return f"extract {name.rpartition('_')[0].replace('_', ' + ')}"
    if folder == "evaluation":
        # The name has a pretraining, and a known view or none; or else any view.
        for views in ("|".join([*VIEWS, SKELETON, *ENSEMBLES]), r"[\w.]+"):
            if match := re.fullmatch(rf"(.+?)_(?:{'|'.join(PRETRAININGS)})(?:_(?:{views}))?_split\w+", name):
                return match[1]
        return name.partition("_split")[0]
    if folder == "pretrain":
        return f"pretrain {name.replace('stage1_', 'stage1, ')}"
    return folder


def _number(text: str | None) -> float:
    try:
        value = float(text or 0)
    except ValueError:
        return 0.0
    return value if math.isfinite(value) else 0.0


def _storage(inputs: Inputs) -> list[Values]:
    """Return the number and total ``size`` of each kind of file; for shards also the size per video."""
    entries: list[Values] = []
    stored = {view: list(shards.shards) for view, shards in (inputs.shards | inputs.published).items()}
    for view, shards in (stored | {name: [shard] for name, shard in inputs.signals.items()}).items():
        sizes = [shard.path.stat().st_size for shard in shards]
        per_video = sum(sizes) / max(1, sum(row.usable for shard in shards for row in shard.videos.values()))
        entries.append(
            {"name": f"shards, {view}", "files": len(sizes), "size": sum(sizes), "each": per_video}
        )
    for name, pattern in (
        ("checkpoints", "pretrain/*/[!.]*.safetensors"),
        ("features", "features/*/[!.]*.h5"),
        ("scores", "evaluation/**/[!.]*.npz"),
    ):
        sizes = [path.stat().st_size for folder in _folders(inputs.results) for path in folder.glob(pattern)]
        if sizes:
            entries.append({"name": name, "files": len(sizes), "size": sum(sizes), "each": None})
    return entries
