"""``trial.json``: the machines and speeds of a run's trial, and the estimate that follows from them.

:mod:`cocon.workflow.checks.trial` plans the jobs that measure them.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.files import fingerprint, read_json
from cocon.planning.costs import Measured
from cocon.planning.document import rows_of, table_of
from cocon.planning.stages import stages_of_target, total_hours
from cocon.text.terminal import roughly
from cocon.workflow.jobs import changed_keys


def summarise(config: Config, target: str, files: Sequence[Path], cores: int | None, gpus: int) -> Any:
    """Return the content of ``trial.json``. It names no path, video or user.

    Args:
        config: the configuration.
        target: ``<verb>_<dataset>``, whose time is estimated.
        files: the outputs of the trial's jobs, ``<dataset>/trial/<rule>/<name>.json``.
        cores: those of the machine; None if jobs go to a cluster.
        gpus: those of the machine; on a cluster, any number but 0 if jobs get GPUs.

    Raises:
        ConfigError: there are no files.
    """
    if not files:
        raise ConfigError(f"no smoke test was run for {target}, since it needs no long extraction")
    machines: dict[str, Any] = {}
    speeds: dict[str, Any] = defaultdict(lambda: {"per_frame": {}, "seconds_per_clip": {}, "threads": {}})
    for file in files:
        tried = read_json(file)
        name = file.absolute().parents[2].name
        machine = machines.setdefault(fingerprint(tried["machine"]), tried["machine"] | {"jobs": []})
        machine["jobs"].append(f"{name} {file.parent.name} {file.stem}")
        speeds[name]["per_frame"] |= tried.get("per_frame", {})
        speeds[name]["seconds_per_clip"] |= tried.get("seconds_per_clip", {})
        speeds[name]["threads"] |= dict.fromkeys(tried.get("seconds_per_clip", {}), tried.get("threads", 0))
        speeds[name]["settings"] = _settings_key(config, name, gpus)

    measured = {name: Measured() for name in speeds}
    for name in speeds:
        measured[name].add_trial(speeds[name])
    stages = list(stages_of_target(config, target, gpus, measured, listings={}, cores=cores))
    return {
        "target": target,
        "cores": cores,
        "gpus": gpus if cores else None,
        "hours": total_hours(stages, cores, gpus) if cores else None,
        "stages": rows_of(stages),
        "machines": list(machines.values()),
        "speeds": speeds,
    }


def summary_lines(summary: Mapping[str, Any], file: Path) -> list[str]:
    """Return the estimate of a summary for a terminal; ``file`` is where the summary is stored."""
    time = f"roughly {roughly(3600 * summary['hours'])}" if summary["hours"] else "these hours on the cluster"
    return [
        f"The smoke test has passed. At its speeds, all of {summary['target']} takes {time}:",
        *(f"  {line}" for line in table_of(summary["stages"]).splitlines()),
        f"  {file} has the hardware, the versions and the speeds; attach it if you report a problem.",
    ]


def add_stored_speeds(measured: Measured, config: Config, dataset: str, gpus: int) -> None:
    """Add the speeds of a data set's trials that had the same settings. The last one wins."""
    for file in sorted(config.results.glob("*/trial.json"), key=lambda file: file.stat().st_mtime):
        with suppress(OSError, ValueError, KeyError, TypeError):
            speeds = read_json(file)["speeds"][dataset]
            if speeds["settings"] == _settings_key(config, dataset, gpus):
                measured.add_trial(speeds)


def _settings_key(config: Config, dataset: str, gpus: int) -> str:
    """Return a hash of what the speeds of a data set depend on, apart from the hardware."""
    recipe = changed_keys(config.recipe_of(dataset))
    views = config.views_of(dataset).encoded_in_training
    return fingerprint([recipe, views, changed_keys(config.jobs), gpus > 0])[:16]
