"""The cost of the extraction, measured on this machine by ``view-extractors estimate``."""

import json
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from cocon.config.load import dump_settings
from cocon.config.schema import Config, Dataset, DemoDataset
from cocon.datasets.findings import without_file
from cocon.datasets.manifest import Video, write_manifest
from cocon.datasets.registry import source
from cocon.errors import CoConError
from cocon.files.hub import is_cached
from cocon.machine.host import environment_for_others
from cocon.planning.costs import ExtractionCosts, ViewCost
from cocon.renderer import FRAMES_PER_SECOND
from cocon.video.decoder import share_kept
from cocon.workflow.extraction import backend_of, passes, settings_of_extraction


def measure_extraction(config: Config, name: str, videos: Sequence[Video]) -> ExtractionCosts:
    """Measure every pass with the settings, the device and the interpreters of the configuration.

    The videos that are there are measured; a rendered one if there are none. A plan downloads no published
    model: one that is not in the cache has no costs, and a line says so.

    Raises:
        CoConError: a backend is not installed, or a video cannot be read; with the tool's message.
    """
    dataset, recipe = config.datasets[name], config.recipe_of(config.owner_of_shards(name))
    extraction = recipe.extraction
    views: dict[str, ViewCost] = {}
    frames, assumed = 0, dict[str, None]()
    missing = {video.id for video in without_file(videos)}
    present = [video for video in videos if video.id not in missing]
    # This machine need not be the one that the jobs will run on.
    device = "cpu" if config.device == "cpu" else "auto"
    with tempfile.TemporaryDirectory() as folder:
        amount = _amount(dataset, videos, present, Path(folder), extraction.fps)
        models = config.published_views_of(name)
        for model in (model for model in models.values() if not is_cached(model)):
            assumed[f"NOT MEASURED: {model} is not downloaded yet; `cocon download {model}` does that"] = None
        cached = [(view,) for view, model in models.items() if is_cached(model)]
        for together in [*passes(recipe, config.views), *cached]:
            python, settings = sys.executable, []
            if together[0] in models:
                settings += ["--settings", together[0], settings_of_extraction(config, name, together[0])]
            else:
                python = str(config.interpreters.get(backend_of(recipe, together[0]), python))
                for view in together:
                    settings += ["--settings", view, dump_settings(getattr(extraction, view))]
            command = [python, "-m", "view_extractors", "estimate", *together, *settings, *amount]
            found = _ask([*command, "--fps", str(extraction.fps), "--json", "--device", device], Path(folder))
            frames = round(found["frames"] * len(videos) / len(present)) if present else found["frames"]
            assumed |= dict.fromkeys(line for line in found["assumed"] if "cores" not in line)
            for view, cost in found["views"].items():
                stages = (cost["decode"], cost["inference"], cost["write"])
                seconds = max(stages) if cost["on_gpu"] else sum(stages)
                views[view] = ViewCost(seconds, cost["bytes"], cost["on_gpu"])
    return ExtractionCosts(views, frames, tuple(assumed))


def _amount(
    dataset: Dataset, videos: Sequence[Video], present: Sequence[Video], folder: Path, fps: float
) -> list[str]:
    """Arguments of the tool: the amount of data, and the sample to measure with."""
    if present:
        table = folder / "present.csv"
        write_manifest(table, [replace(video, location=video.path.absolute()) for video in present])
        return ["--manifest", str(table)]
    if isinstance(dataset, DemoDataset):
        size = f"{dataset.size}x{dataset.size}"
        frames = round(dataset.frames * len(videos) * share_kept(FRAMES_PER_SECOND, fps))
        return ["--videos", str(len(videos)), "--frames", str(frames), "--size", size]
    if source(dataset.kind).official.extent is None:
        raise CoConError(
            f"none of the {len(videos)} videos exists, so their length is unknown",
            f"put them below {dataset.videos}; a few are enough for a plan",
        )
    return ["--dataset", dataset.kind]


def _ask(command: list[str], scratch: Path) -> Any:
    result = subprocess.run(command, capture_output=True, text=True, env=environment_for_others(scratch))
    if result.returncode:
        said = result.stderr.strip().splitlines() or ["nothing"]
        raise CoConError(
            f"`{' '.join(command[1:5])}` could not measure: {said[0]}",
            said[1].strip().removeprefix("hint: ") if len(said) > 1 else "run it alone to see more",
        )
    return json.loads(result.stdout)
