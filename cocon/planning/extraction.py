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
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video, write_manifest
from cocon.datasets.registry import is_part, source
from cocon.errors import CoConError
from cocon.files.hub import is_cached
from cocon.machine.host import environment_for_others
from cocon.planning.costs import Measured, ViewCost
from cocon.planning.typical import signal_cost
from cocon.registry.backends import backend_named
from cocon.registry.views import PHOTOGRAPH
from cocon.renderer import FRAMES_PER_SECOND
from cocon.video.decoder import share_kept
from cocon.workflow.backend_choice import conda_python, is_installed, uses_conda
from cocon.workflow.stages.extraction import backend_of, passes, settings_of_extraction


def measure_extraction(config: Config, name: str, videos: Sequence[Video]) -> Measured:
    """Measure every pass with the settings, the device and the interpreters of the configuration.

    A plan downloads no pretrained model and creates no conda environment. A view that needs one is not
    measured, and a line among the assumptions says so.

    Args:
        config: the configuration.
        name: the name of the data set.
        videos: its listed videos. Those that exist are measured, or a rendered one if none does.

    Raises:
        CoConError: a backend is not installed, or a video cannot be read; with the tool's message.
    """
    if config.datasets[name].in_place_of_videos:
        return Measured()
    owner = config.owner_of_shards(name)
    recipe = config.recipe_of(owner)
    missing = {video.id for video in without_file(videos)}
    present = [video for video in videos if video.id not in missing]
    costs: dict[str, ViewCost] = {}
    assumed: list[str] = []
    measurements: list[tuple[str, list[str]]] = []  # a Python, and the views with their settings

    for views in passes(recipe, config.views):
        if python := _python_for(config, owner, views[0]):
            arguments = list(views)
            for view in views:
                arguments += ["--settings", view, dump_settings(getattr(recipe.extraction, view))]
            measurements.append((python, arguments))
        else:
            backend = backend_of(recipe, views[0])
            assumed.append(f"NOT MEASURED: {backend} has no environment yet; typical speed")
    for view, model in config.views_of(name).published.items():
        if is_cached(model):
            settings = settings_of_extraction(config, name, view)
            measurements.append((sys.executable, [view, "--settings", view, settings]))
        else:
            assumed.append(f"NOT MEASURED: {model} is not downloaded yet; `cocon download {model}` does that")

    frames = 0
    # If no view can be measured, decoding still counts the frames.
    for python, arguments in measurements or [(sys.executable, ["rgb"])]:
        answer = _estimate(config, name, videos, present, python, arguments)
        frames = round(answer["frames"] * len(videos) / len(present)) if present else answer["frames"]
        assumed += [line for line in answer["assumed"] if "cores" not in line]
        for view, cost in answer["views"].items():
            costs[view] = ViewCost.from_stages(cost)
    if not present and is_part(config.datasets[name]):
        frames = 0  # these are of the whole data set; a plan derives those of the part from its videos
    return Measured(frames, costs, assumed=assumed)


def add_observed_views(measured: Measured, config: Config, name: str, listing: Listing) -> None:
    """Add the costs of a data set's second videos, tracks and sensors, per frame of its videos.

    The arguments and errors are those of :func:`measure_extraction`.
    """
    section = config.datasets[name]
    if section.in_place_of_videos:  # time steps take the place of frames
        files = listing.observed[section.in_place_of_videos].files.values()
        seconds = sum(file.extent.end - file.extent.start for file in files)
        measured.frames = round(seconds * (config.recipe_of(name).extraction.fps or FRAMES_PER_SECOND))
    frames = max(1, measured.frames)
    for view, observed in listing.observed.items():
        samples = sum(file.outline.samples for file in observed.files.values())
        numbers = samples * len(observed.layout.columns) * observed.layout.dimensions
        measured.per_frame[section.stored_view(view)] = signal_cost(numbers / frames)
    for view in listing.second_videos:
        videos = listing.second_videos_of(view, listing.stored)
        arguments = [PHOTOGRAPH, "--settings", PHOTOGRAPH, settings_of_extraction(config, name, PHOTOGRAPH)]
        answer = _estimate(config, name, videos, videos, sys.executable, arguments)
        cost = ViewCost.from_stages(answer["views"][PHOTOGRAPH])
        share = answer["frames"] / frames
        per_frame = replace(cost, seconds=share * cost.seconds, bytes=share * cost.bytes)
        measured.per_frame[section.stored_view(view)] = per_frame


def _python_for(config: Config, dataset: str, view: str) -> str | None:
    """Return the Python that extracts a view, or None if a run has yet to create its conda environment."""
    backend = backend_named(view, backend_of(config.recipe_of(dataset), view))
    if is_installed(config, view, backend.name):
        return str(config.interpreters.get(backend.name, sys.executable))
    if python := conda_python(backend.package):
        return str(python)
    # Without conda, the measurement fails with advice on how to install the backend.
    return None if uses_conda(config, dataset) else sys.executable


def _amount(
    dataset: Dataset, videos: Sequence[Video], present: Sequence[Video], folder: Path, fps: float
) -> list[str]:
    """Return the arguments that tell ``view-extractors estimate`` how much video there is."""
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


def _estimate(
    config: Config,
    name: str,
    videos: Sequence[Video],
    present: Sequence[Video],
    python: str,
    views: list[str],
) -> Any:
    """Measure some ``views``, which are followed by their settings, on the videos that are present."""
    fps = config.recipe_of(config.owner_of_shards(name)).extraction.fps
    device = "cpu" if config.device == "cpu" else "auto"  # the jobs may run on another machine
    command = [python, "-m", "view_extractors", "estimate", *views]
    command += ["--fps", str(fps), "--json", "--device", device]
    with tempfile.TemporaryDirectory() as folder:
        command += _amount(config.datasets[name], videos, present, Path(folder), fps)
        return _ask(command, Path(folder))


def _ask(command: list[str], scratch: Path) -> Any:
    """Run a measurement, and return the JSON that it prints."""
    result = subprocess.run(command, capture_output=True, text=True, env=environment_for_others(scratch))
    if result.returncode:
        said = result.stderr.strip().splitlines() or ["nothing"]
        raise CoConError(
            f"`{' '.join(command[1:5])}` could not measure: {said[0]}",
            said[1].strip().removeprefix("hint: ") if len(said) > 1 else "run it alone to see more",
        )
    return json.loads(result.stdout)
