"""Creates records for the results of 0.1.0 and 0.2.0 from Snakemake's metadata."""

import base64
import contextlib
import json
import os
import shlex
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from cocon.config import merged
from cocon.config.compat.releases import FILE, keep_release, release_of
from cocon.config.schema import Evaluation
from cocon.errors import OutputError
from cocon.registry.views import VIEWS
from cocon.workflow.records.store import FOLDER, Records

#: what the notes leave out of the settings of a view, since it was the first default
_FIRST_DEFAULTS = {
    "rgb": {"codec": "dct"},
    "mask": {"backend": "blazepose"},
    "pose": {"backend": "blazepose"},
}


def take_over(records: Records, dataset: str, metadata: Path) -> bool:
    """Give a data set's results records, in memory, if it has none. Return whether that was so.

    Before they are saved, :func:`keep_former_release` must be called.

    Args:
        records: the records of the project.
        dataset: the name of the data set.
        metadata: Snakemake's folder of that name; without it the results are taken as they are.
    """
    folder = records.root / dataset
    if not folder.is_dir() or (folder / FOLDER).exists() or (folder / FILE).exists():
        return False
    for output, (settings, end) in _noted(metadata, folder).items():
        records.note([os.path.relpath(output, records.root)], {"at": end, "with": settings})
    return True


def keep_former_release(folder: Path) -> None:
    """Note the release whose defaults count. A folder with records and without it counts as one of today."""
    with contextlib.suppress(OSError, OutputError):  # somebody else's results
        keep_release(folder, release_of(folder))


def _noted(metadata: Path, folder: Path) -> dict[str, tuple[dict[str, Any], int]]:
    """Return, for each output in a folder, its job's settings and its end."""
    jobs = {}
    for output, note in _notes(metadata):
        if Path(output).is_relative_to(folder):
            settings = _settings(output, note.get("params") or ())
            jobs[output] = settings, int(note["endtime"])
    for output, (settings, end) in list(jobs.items()):
        # 0.1.0 extracted mask and pose one by one.
        other = output.replace("/shards/mask/", "/shards/pose/")
        if other != output and other in jobs:
            both = merged(settings, jobs[other][0])
            jobs[output] = (both, end)
            jobs[other] = (both, jobs[other][1])
    return jobs


def _notes(metadata: Path) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for path in metadata.rglob("*"):
        with contextlib.suppress(ValueError, KeyError, TypeError, IsADirectoryError):
            name = "".join(part.removeprefix("@") for part in path.relative_to(metadata).parts)
            output = base64.b64decode(name, validate=True).decode()
            note = json.loads(path.read_text(encoding="utf-8"))
            yield output, {**note, "endtime": float(note["endtime"])}


def _settings(output: str, params: Iterable[str]) -> dict[str, Any]:
    """Find the settings among a job's parameters, and name them as the configuration does."""
    for text in params:
        with contextlib.suppress(ValueError, IndexError):
            document = json.loads(shlex.split(text)[0])
            if not isinstance(document, dict):
                continue
            if "/shards/" in output:
                by_view = {view: document[view]["settings"] for view in VIEWS if view in document}
                by_view = by_view or {Path(output).parent.name: document}
                return {"extraction": {v: _FIRST_DEFAULTS.get(v, {}) | keys for v, keys in by_view.items()}}
            return _by_section(document.get("settings", document), document)
    return {}


def _by_section(settings: Mapping[str, Any], document: Mapping[str, Any]) -> dict[str, Any]:
    known = {key: settings[key] for key in ("clip", "network", "pretraining") if key in settings}
    if evaluation := {key: value for key, value in settings.items() if key in Evaluation.model_fields}:
        known["evaluation"] = evaluation
    more = {key: document[key] for key in ("seed", "split", "processes", "kind") if known and key in document}
    return {**known, **more}
