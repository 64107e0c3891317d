"""Creates records for the results of 0.1.0 and 0.2.0 from Snakemake's metadata."""

import base64
import contextlib
import json
import shlex
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from cocon.config import merged
from cocon.config.keys_read import Document
from cocon.config.schema import Evaluation
from cocon.registry.views import VIEWS

_METADATA = Path(".snakemake/metadata")
#: the results that a correction may touch, and the logs by which encoders count as a project's own
_RESULTS = ("shards/*/*.h5", "**/pretrain/*/*log.jsonl", "**/evaluation/*/*/*.json", "summary.json")
#: what the notes leave out of the settings of a view, since it was the first default
_FIRST_DEFAULTS = {
    "rgb": {"codec": "dct"},
    "mask": {"backend": "blazepose"},
    "pose": {"backend": "blazepose"},
}


def first_records(folder: Path) -> dict[str, Document]:
    """Return the records of a data set's results, by their path in its folder.

    A result of which Snakemake knows nothing gets a record without settings, and so is taken as it is.
    """
    results = [path for pattern in _RESULTS for path in folder.glob(pattern)]
    records: dict[Path, Document] = {path: {} for path in results if folder / "made" not in path.parents}
    for output, (settings, end) in _noted(_METADATA, folder).items():
        records[Path(output)] = {"at": end, "with": settings}
    return {path.relative_to(folder).as_posix(): record for path, record in records.items()}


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
