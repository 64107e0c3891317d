"""The setup of the run: data, hardware, settings and versions."""

import datetime
import json
import os
import platform
from collections import Counter
from contextlib import suppress
from importlib import metadata
from pathlib import Path
from typing import Any

from safetensors import safe_open

from cocon.config import flat
from cocon.config.schema import Clip, Network, Recipe
from cocon.files.checked import parse_object
from cocon.machine.host import available_cores, processor
from cocon.registry.pretrainings import PRESETS, STAGE1, start_of
from cocon.report.inputs import Inputs, Missing, Training, Values
from cocon.report.sections.resources import read_stages
from cocon.shards import ShardSet
from cocon.text.terminal import duration
from cocon.training.provenance import revision
from cocon.versions import __version__

_PACKAGES = ("torch", "numpy", "opencv-contrib-python-headless", "av", "h5py", "numba",
             "scikit-learn", "ai-edge-litert", "snakemake")  # fmt: skip

Facts = dict[str, str]
"""Values by their names; empty ones are not shown."""
Headers = dict[Path, dict[str, Any]]
"""The metadata of checkpoints."""


def section(inputs: Inputs, missing: Missing) -> Values:
    """Collect the facts from the manifest, the shards, the checkpoints and this machine."""
    missing += inputs.missing["manifest"] + (inputs.missing["shards"] if inputs.has_videos else [])
    headers = _read_headers(inputs.encoders, missing)
    teachers = inputs.settings.training_views
    # The report does not wait for the encoders of training views, so these may be of an earlier run.
    headers = {
        path: header for path, header in headers.items() if path.name.partition(".")[0] not in teachers
    }
    if not headers:
        missing.append(f"There are no checkpoints in {inputs.encoders}: settings are not known.")
    shown = {path: header for path, header in headers.items() if path.parent.name == inputs.pretraining}
    extracted = inputs.shards | inputs.published
    stored = {f"extraction of {view}": shards.shards[0].parameters for view, shards in extracted.items()}
    stored |= {f"checkpoint {inputs.pretraining}/{path.stem}": header for path, header in shown.items()}
    trainings = _trainings_behind(inputs, inputs.pretraining)
    stored |= {f"training {name}": training.settings for name, training in trainings.items()}
    return {
        "facts": {
            "Data": _data(inputs),
            "Training": _learning(inputs, headers) | _encoders(inputs, shown) | _origin(inputs),
            "Hardware": _machine(inputs),
            "Software": _software(),
        },
        "splits": {
            name: Counter(video.splits.get(name) or "unused" for video in inputs.videos.values())
            for name in inputs.split_names()
            if inputs.has_videos
        },
        "sizes": {view: _sizes(shards) for view, shards in inputs.shards.items()},
        "changes": _changes(inputs.settings.recipe),
        "stored": {name: json.dumps(value, indent=2) for name, value in stored.items()},
    }


def _read_headers(folder: Path, missing: Missing) -> Headers:
    """Return the metadata of the undamaged checkpoints, without torch and without loading tensors."""
    headers = {}
    for path in sorted(folder.glob("*/[!.]*.safetensors")):
        with missing.on_failure(f"{path} cannot be read"), safe_open(path, framework="numpy") as file:
            header = parse_object(file.metadata()["cocon"])
            Clip.model_validate(header["clip"])
            Network.model_validate(header["network"])
            headers[path] = header
    return headers


def _changes(recipe: Recipe) -> list[tuple[str, str, str]]:
    """Return (dotted key, value, default) for each key that differs from its default."""
    ours = flat(recipe.model_dump(mode="json", by_alias=True))
    default = flat(Recipe().model_dump(mode="json", by_alias=True))
    changed = [key for key in ours | default if ours.get(key) != default.get(key)]
    return [(key, _shown(ours.get(key)), _shown(default.get(key))) for key in changed]


def _shown(value: object) -> str:
    """Format a setting as in config.yaml; an absent one is a dash."""
    return "\N{EN DASH}" if value is None else json.dumps(value, ensure_ascii=False).strip('"')


def _sizes(shards: ShardSet) -> Counter[str]:
    """Count the videos by the size of their frames."""
    return Counter(f"{row.width} × {row.height}" for row in shards.videos.values() if row.usable)


def _data(inputs: Inputs) -> Facts:
    videos = inputs.videos.values()
    facts = {"Dataset": inputs.title}
    if videos:
        labels = {video.label for video in videos} - {""}
        groups = {video.group for video in videos}
        counts = (
            inputs.lead.counts
            if inputs.lead
            else {f"{inputs.noun.title()}s": len(videos), "Classes": len(labels)}
        )
        facts |= {name: f"{number:,}" for name, number in counts.items()}
        facts["Groups"] = f"{len(groups):,}" if all(groups) else ""
    frames = [sum(row.frames for row in shards.videos.values()) for shards in inputs.shards.values()]
    return facts | {"Frames per view": f"{max(frames):,}" if any(frames) else ""}


def _learning(inputs: Inputs, headers: Headers) -> Facts:
    seeds = {row.task.seed for row in inputs.summary.results} | {inputs.settings.seed}
    seeds |= {header.get("seed") for header in headers.values()}
    return {
        "Shown in detail": inputs.pretraining if inputs.pretrainings else "",
        "Pretrainings": ", ".join(inputs.pretrainings),
        "Seeds": ", ".join(sorted(map(str, seeds - {None}))),
        "Device": inputs.settings.device,
    }


def _encoders(inputs: Inputs, shown: Headers) -> Facts:
    if not shown:
        return {}
    header = next(iter(shown.values()))
    clip = Clip.model_validate(header["clip"])
    crops = header["clip"].get("crop", {})
    unit = "frames" if inputs.has_videos else "time steps"
    chosen = f" of {header['epochs']}, chosen by {header['chosen_by']}" if "chosen_by" in header else ""
    return {
        "Clip": f"{clip.blocks} blocks of {clip.frames_per_block} {unit}, stride {clip.stride}",
        "Crop": ", ".join(f"{view} {crops[view]} px" for view in inputs.views if view in crops),
        "Framing": clip.framing if inputs.has_videos else "",
        "Network": _networks(shown),
        "Epochs": f"{header.get('epoch', '')}{chosen}",
        "Trained on": header.get("hardware", ""),
    }


def _trainings_behind(inputs: Inputs, pretraining: str) -> dict[str, Training]:
    """Return the training of a pretraining's encoders, after those of stage 1 if it starts from these."""
    stages = {pretraining}
    if pretraining in PRESETS:
        stages.add(start_of(pretraining))
    names = [name for name in inputs.trainings if name.partition("/")[0] in stages]
    names.sort(key=lambda name: not name.startswith(STAGE1))
    return {name: inputs.trainings[name] for name in names}


def _origin(inputs: Inputs) -> Facts:
    """Name the code that has trained the encoders of the report, and the file of the run's settings."""
    names_by_code: dict[str, dict[str, None]] = {}
    for pretraining in (*inputs.pretrainings, inputs.pretraining):
        for name, training in _trainings_behind(inputs, pretraining).items():
            names_by_code.setdefault(training.code, {})[name] = None
    trained_by = "; ".join(f"{', '.join(names)}: {code}" for code, names in names_by_code.items())
    file = inputs.kept_settings
    return {
        "Trained by": trained_by if len(names_by_code) > 1 else "".join(names_by_code),
        "Settings of this run": str(file.relative_to(inputs.results)) if file else "",
    }


def _networks(shown: Headers) -> str:
    """Describe the shown networks, naming the views if these have different ones."""
    views_by_network: dict[str, list[str]] = {}
    for path, header in shown.items():
        network = Network.model_validate(header["network"])
        text = f"{network.title}, {network.size}, D {network.features}"
        views_by_network.setdefault(text, []).append(path.stem)
    if len(views_by_network) < 2:
        return "".join(views_by_network)
    return "; ".join(f"{', '.join(views)}: {text}" for text, views in views_by_network.items())


def _machine(inputs: Inputs) -> Facts:
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    seconds = sum(stage["seconds"] for stage in read_stages(inputs.results))
    return {
        "Processor": f"{processor()}, {available_cores()} cores available",
        "Memory": f"{memory / 2**30:.0f} GiB",
        "GPU": ", ".join(_gpus()) or "none",
        "Time of all jobs": duration(seconds) if seconds else "",
        "Report written": datetime.datetime.now().astimezone().strftime("%d %B %Y, %H:%M %Z"),
    }


def _gpus() -> list[str]:
    paths = sorted(Path("/proc/driver/nvidia/gpus").glob("*/information"))
    lines = [line for path in paths for line in path.read_text(errors="replace").splitlines()]
    return [line.split(":", 1)[1].strip() for line in lines if line.startswith("Model")]


def _software() -> Facts:
    commit, dirty, _ = revision().partition("-dirty")
    facts = {"Git revision of this report": commit[:12] + (", with changes" if dirty else "")}
    facts |= {"Python": platform.python_version(), "cocon": __version__}
    for package in _PACKAGES:
        with suppress(metadata.PackageNotFoundError):
            facts[package.removesuffix("-contrib-python-headless")] = metadata.version(package)
    return facts | {"System": f"{platform.system()} {platform.release().split('-')[0]}"}
