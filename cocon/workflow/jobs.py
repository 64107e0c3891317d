"""A job: what it reads, the options of its command, and the record of what its result was made with.

``<results>/<data set>/made/`` has a small file for each result. Its settings are compared key by key with
those of the configuration: a difference repeats the job, and a message names it. Newer input files are left
to Snakemake, which looks at their times; a copy of a project may have other times, so the records have them
as well.
"""

import json
import os
import shlex
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from cocon.config import merged
from cocon.config.compat.defaults import unrecorded
from cocon.config.compat.releases import release_of
from cocon.config.keys_read import Document, differences
from cocon.files import full_disk_named

FOLDER = "made"
#: seconds: a record may be younger than its job's end by so much, on slow file systems and other clocks
_LATE = 60

Inputs = Mapping[str, str | list[str]]


@dataclass(frozen=True)
class Job:
    """What a job reads, what its result depends on, and the options of its command but for files.

    Attributes:
        results: its main outputs, named from the folder of all results; those in a storage are named like the
            others.
        inputs: the files that it reads, by their names in its rule; a newer one repeats the job.
        depends: the settings that count, named as in the configuration; see :class:`Records`.
        options: of its command.
        title: the result in messages.
        read_provenance: reads parts of ``depends`` from a result that has no record.
        file: that is there if the result is, where it is none of ``results``.
        spare_inputs: names the inputs that must not repeat the job, which is up to date without them.
    """

    results: tuple[str, ...]
    inputs: Inputs
    depends: Document
    options: Sequence[str] = ()
    title: str = ""
    read_provenance: Callable[[], Document] = field(default=dict, compare=False)
    file: str = ""
    spare_inputs: Callable[[], Collection[str]] = field(default=tuple, compare=False)

    @property
    def dataset(self) -> str:
        """The data set that the result belongs to; empty: to several."""
        return self.results[0].rpartition("/")[0].partition("/")[0]


def cli_options(**options: Any) -> list[str]:
    """Options of a command: ``--batch-size 4`` of ``batch_size=4``; documents as JSON, none for what is
    empty."""
    words: list[str] = []
    for name, value in options.items():
        if value is None or value is False or value in ("", []):
            continue
        words.append(f"--{name.replace('_', '-')}")
        if isinstance(value, dict):
            words.append(as_json(value))
        elif isinstance(value, list):
            words += map(str, value)
        elif value is not True:
            words.append(str(value))
    return words


def as_json(document: Any) -> str:
    """A document in one line, the same for equal ones."""
    return json.dumps(document, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def changed_keys(section: BaseModel, without: Collection[str] = ()) -> Document:
    """The keys of a section that differ from their defaults: short enough for a command line."""
    return section.model_dump(mode="json", by_alias=True, exclude_defaults=True, exclude=set(without))


def chosen_keys(section: BaseModel, keys: Collection[str]) -> Document:
    """Some keys of a section, as far as it has them."""
    return section.model_dump(mode="json", by_alias=True, include=set(keys))


class Records:
    """The records of all results.

    Args:
        root: the folder of all results.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self._usual = cache(self._defaults)

    def settings(self, job: Job) -> Document:
        """What the results of a job were made with; empty without a record."""
        return merged(*(read(self.path(result)).get("with", {}) for result in job.results))

    def reasons(self, job: Job, touch: bool = False) -> list[str]:
        """The settings that changed since a result was made, in words; none if it was never made."""
        then = self.settings(job)
        there = os.path.exists(job.file) or any((self.root / result).exists() for result in job.results)
        unknown = there and (not then or ("videos" in job.depends and "videos" not in then))
        if unknown or (touch and there):
            then = job.depends if touch else merged(job.read_provenance(), then) or job.depends
            self.write(job.results, then)
        found = differences(then, job.depends, self._usual(job.dataset)) if then else {}
        videos = [key for key in found if key.startswith("videos.")]
        settings = [key for key in found if not key.startswith(("videos.", "version"))]
        return [in_words(key, *found[key]) for key in videos[:1] + settings]

    def command(self, job: Job, files: Iterable[str]) -> str:
        """The shell command that writes the record of a result once its files are there."""
        text = json.dumps({"files": list(files), "with": job.depends}, sort_keys=True, ensure_ascii=False)
        paths = [str(self.path(result)) for result in job.results]
        folders = shlex.join(dict.fromkeys(map(os.path.dirname, paths)))
        record = f"'{{\"at\": '$(date +%s)', '{shlex.quote(text[1:])}"
        return f"mkdir -p {folders} && printf '%s\\n' {record} | tee {shlex.join(paths)} > /dev/null"

    def restore_times(self, dataset: str) -> bool:
        """Give results the times at which they were made, if copying has changed them (``cp -r``, ``scp``).

        Returns:
            Whether it has.
        """
        records = {path: read(path) for path in (self.root / dataset / FOLDER).rglob("*.json")}
        made = {path: record["at"] for path, record in records.items() if "at" in record}
        if all(path.stat().st_mtime - at <= _LATE for path, at in made.items()):
            return False
        try:
            for path, at in made.items():
                for file in map(Path, (*records[path]["files"], path)):
                    stamp = file / ".snakemake_timestamp" if file.is_dir() else file
                    # The rule `encoder` copies the files of this folder beside it, and keeps no record.
                    copies = file.parent.glob("*.safetensors") if file.name == "together" else ()
                    for each in filter(Path.exists, (stamp, *copies)):
                        os.utime(each, (at, at))
        except OSError:  # somebody else's results
            return False
        return True

    def path(self, result: str) -> Path:
        """The record of a result that is named from the folder of all results."""
        dataset, _, name = result.partition("/") if "/" in result else ("", "", result)
        return self.root.joinpath(dataset, FOLDER, f"{name}.json")

    def write(self, results: Iterable[str], settings: Mapping[str, Any]) -> None:
        """Note the settings of results that exist; read-only records are skipped."""
        for result in results:
            path, file = self.path(result), self.root / result
            record = read(path)
            at = record.get("at") or int(file.stat().st_mtime if file.exists() else time.time())
            files = record.get("files") or [str(file)]
            with suppress(OSError):
                write_record(path, {"at": at, "files": files, "with": settings}, at)

    def _defaults(self, dataset: str) -> Mapping[str, Any]:
        """All defaults that count for a data set."""
        return unrecorded(release_of(self.root / dataset))


def read(path: Path) -> dict[str, Any]:
    """A record; empty if there is none that can be read."""
    try:
        record = json.loads(path.read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    return record if isinstance(record, dict) else {}


def write_record(path: Path, record: Mapping[str, Any], time: float) -> None:
    """Write a record with the time of what it is about."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with full_disk_named(path):
        path.write_text(json.dumps(record, sort_keys=True, ensure_ascii=False) + "\n", encoding="utf-8")
    os.utime(path, (time, time))


def in_words(key: str, then: Any, now: Any) -> str:
    """A difference as a person reads it."""
    if key == "videos.number":
        return f"{then:,} videos → {now:,}"
    if key == "videos.rows":
        return "other videos, groups, labels or splits"
    if key == "events":
        return "other rows, or another meaning of unmarked time"
    if key.startswith(("signals", "training signals")):
        return f"other {key.partition('.')[0]}: a file or its rate was changed"
    if key == "videos.files":
        return "a file of its videos was changed"
    if isinstance(then, list) and isinstance(now, list) and max(len(then), len(now)) > 4:
        more, fewer = len(set(now) - set(then)), len(set(then) - set(now))
        return f"{key}: {more} more, {fewer} fewer"
    return f"{key} {then} → {now}"
