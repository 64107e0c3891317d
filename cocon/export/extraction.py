"""Extracts views of videos with the settings of an encoder's training shards.

The extractors are a separate program: it runs in another process, if needed with another Python.
"""

import contextlib
import logging
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from cocon.config.load import dump_settings
from cocon.config.schema import Extraction, ViewExtraction
from cocon.errors import CheckpointError, ShardError
from cocon.files import write_csv
from cocon.files.checked import in_short
from cocon.machine.host import environment_for_others
from cocon.shards import ShardSet
from cocon.shards.compare import differences
from cocon.shards.writer import VERSIONS
from cocon.text import messages
from cocon.versions import extraction_version

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Machine:
    """The resources of the extraction.

    Attributes:
        device: where networks run: ``auto``, ``cpu`` or ``cuda``.
        threads: of the CPU; None: all.
        interpreters: Python interpreter by name of the backend, if not this one.
        quiet: print nothing unless something fails.
    """

    device: str = "auto"
    threads: int | None = None
    interpreters: Mapping[str, Path] = field(default_factory=dict)
    quiet: bool = False


def settings_of(view: str, parameters: Mapping[str, Any]) -> str:
    """The extraction settings, as JSON, that reproduce shards with these ``parameters``.

    Raises:
        CheckpointError: the parameters have a setting or a later backend version that this program lacks.
    """
    section = Extraction.model_fields[view].annotation
    assert isinstance(section, type)
    assert issubclass(section, ViewExtraction)
    names = {entry.alias or name for name, entry in section.model_fields.items()}
    try:
        settings = section.model_validate({key: parameters[key] for key in names & parameters.keys()})
    except ValidationError as error:
        raise CheckpointError(
            f"the extraction of {view} has unknown settings: {in_short(error)}",
            "use the version of cocon that it was extracted with, or extract it again",
        ) from error
    if "short_side" not in parameters:  # which every view has; other keys may be newer than the shards
        raise CheckpointError(
            f"the extraction settings of {view} are incomplete: short_side is missing",
            "extract it again with this version",
        )
    backend = getattr(settings, "backend", "")
    version = extraction_version(view, backend)
    trained_with = parameters.get("version", 1)
    if trained_with > version:
        raise CheckpointError(
            f"{view} was extracted with version {trained_with} of {backend or view}, "
            f"this is version {version}",
            "use the version of cocon that it was extracted with, or a later one",
        )
    if trained_with < version:
        log.warning(
            "the encoder was trained on %s of version %d of %s; new videos are extracted with version %d, "
            "which corrects it. Train and export the encoder again for the same in both",
            *(view, trained_with, backend or view, version),
        )
    return dump_settings(settings)


@contextlib.contextmanager
def extracted(
    videos: Mapping[str, Path], parameters: Mapping[str, Mapping[str, Any]], machine: Machine
) -> Iterator[dict[str, ShardSet]]:
    """Extract views into a temporary folder, which lives as long as the context.

    Args:
        videos: path of every video by its id.
        parameters: those of the shards that the encoder was trained on, by view.
        machine: device, threads and interpreters.

    Yields:
        The shards by view, with a row for every video; one that cannot be decoded is skipped.

    Raises:
        ShardError: the extraction failed as a whole.
        CheckpointError: its result is not what the encoder was trained on (settings, weights).
    """
    passes: dict[str, dict[str, Mapping[str, Any]]] = {}  # the views of one Python decode the videos once
    for view, known in parameters.items():
        python = str(machine.interpreters.get(str(known.get("backend")), sys.executable))
        passes.setdefault(python, {})[view] = known
    with tempfile.TemporaryDirectory(prefix="cocon-embed-") as temporary:
        folder = Path(temporary)
        manifest = folder / "manifest.csv"
        write_csv(manifest, [{"id": key, "path": path} for key, path in videos.items()], ["id", "path"])
        for python, of_views in passes.items():
            _run(python, manifest, of_views, machine)
        shards = {view: ShardSet([folder / f"{view}.h5"]) for view in parameters}
        for view, shard_set in shards.items():
            _compare(view, parameters[view], shard_set.shards[0].parameters)
        yield shards


def _run(python: str, manifest: Path, parameters: Mapping[str, Mapping[str, Any]], machine: Machine) -> None:
    settings = {view: settings_of(view, known) for view, known in parameters.items()}
    first, *others = settings
    command = [python, "-m", "view_extractors", *messages.as_options(), first, "--manifest", str(manifest)]
    command += ["--output", str(manifest.with_name(f"{first}.h5")), "--settings", settings[first]]
    for view in others:
        command += ["--also", view, str(manifest.with_name(f"{view}.h5"))]
        command += ["--also-settings", view, settings[view]]
    command += ["--max-failed-fraction", "1", "--device", machine.device]
    if fps := parameters[first].get("fps"):
        command += ["--fps", str(fps)]
    if parameters[first].get("brighten"):
        command += ["--brighten"]
    if machine.threads is not None:
        command += ["--threads", str(machine.threads)]
    log.debug("running %s", shlex.join(command))
    quietly = subprocess.PIPE if machine.quiet else None
    try:
        result = subprocess.run(
            command,
            env=environment_for_others(manifest.parent),
            stderr=quietly,
            text=True,
            errors="replace",
            check=False,
        )
    except OSError as error:
        raise ShardError(f"{python} cannot be started: {error.strerror}") from error
    if result.returncode:
        told = (result.stderr or "").strip().splitlines()[-10:] or ["its message stands above"]
        raise ShardError(
            f"the extraction of {', '.join(settings)} ended with exit status {result.returncode}: "
            + "\n    ".join(told)
        )


def _compare(view: str, expected: Mapping[str, Any], found: Mapping[str, Any]) -> None:
    different = differences({k: v for k, v in expected.items() if k not in (*VERSIONS, "version")}, found)
    if different:
        listed = "".join(f"\n    {key}: {change}" for key, change in different.items())
        raise CheckpointError(
            f"this version extracts {view} differently than for the training of the encoder:{listed}",
            "use the version of cocon that the encoder was trained with",
        )
