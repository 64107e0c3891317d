"""Reads and writes the records of the settings that results were made with.

``<results>/<data set>/made/`` has a small JSON file for each result, its record, with these entries:

* ``with``: the settings that the result depends on. If the user changes one, the job runs again.
* ``files`` and ``at``: the outputs, and when they were made; see :mod:`cocon.workflow.records.times`.
* ``contents``: the hashes of the outputs, which a run adds; see :mod:`cocon.workflow.records.outputs`.
* ``gone``: the videos of a shard whose files were gone when it was written.
* ``code``: the version of the source code, for shards and the results of neural networks.
* ``run``: the name of the run that has made it; see :mod:`cocon.workflow.records.runs`.
* ``fault``: why the result is out of date, if a mended fault has touched it; see :mod:`cocon.corrections`.
* ``touched``: true if ``--touch`` has recorded other settings or code than the result was made with.
* ``pending``: true if a rerun of the job has been asked for, and has not finished.
"""

import json
import os
import shlex
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from cocon.config import flat, merged
from cocon.config.keys_read import Document, defaults_of, differences
from cocon.files import full_disk_named
from cocon.training.source_code import CodeVersion, edited_folders, is_of_loss, upgraded
from cocon.workflow.jobs import GIVEN_ENCODERS, LABELLED_VIDEOS, PLUGIN_LOSS, Job

FOLDER = "made"
#: Hands the name of the run to its jobs. Their commands stay the same, also if a cluster plans them anew.
RUN_VARIABLE = "COCON_MADE_BY"
#: the entries that identify the data of a job
_IDENTITIES = ("videos", LABELLED_VIDEOS)
_BEFORE_FEATURES = ("received", "downloads/", "manifest", "shards/", "pretrain")


class Records:
    """The records of all results below a ``root`` folder.

    What the planning adds to a record is only noted in memory. A run calls :meth:`save`; a dry run does not.

    Attributes:
        upgrade: is called with the name of a data set before any of its records is read.
        repeats_edited_code: whether an edit of the source code is a reason to repeat a job.
        excused_changes: returns the entries that differ from a job's record, but too little to repeat it.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.upgrade: Callable[[str], None] = lambda dataset: None
        self._opened: set[str] = set()
        self._adopted: set[str] = set()
        self._defaults = defaults_of()
        self.repeats_edited_code = False
        self.excused_changes: Callable[[Job], Collection[str]] = lambda job: ()
        self.path = cache(self._path)  # a plan asks for each record many times
        self._notes: dict[Path, Document] = {}
        self._stored_when_noted: dict[Path, Document] = {}
        self._before_touch: dict[tuple[str, ...], Document] = {}

    def _path(self, result: str) -> Path:
        """Return the file of a result's record."""
        dataset, separator, name = result.partition("/")
        if not separator:
            return self.root / FOLDER / f"{result}.json"
        return self.root.joinpath(dataset, FOLDER, f"{name}.json")

    def settings(self, job: Job) -> Document:
        """Return the settings that a job's results were made with; they are empty without a record."""
        return merged(*(self._record(result).get("with", {}) for result in job.results))

    def reasons(self, job: Job, touch: bool = False) -> list[str]:
        """Describe each change that makes a job's results out of date; none if they were never made.

        With ``touch``, existing results are declared to be up to date first.
        """
        if os.path.exists(job.file) or any((self.root / result).exists() for result in job.results):
            self._complete(job, touch)
        recorded = self.settings(job)
        if not recorded:
            return []
        if fault := self.fault(job):
            return [fault]
        changes = differences(recorded, job.depends, self._defaults)
        if recorded.get(GIVEN_ENCODERS) != job.depends.get(GIVEN_ENCODERS):  # also if only one has the key
            return ["other encoders"]
        excused = self.excused_changes(job)
        changes = {key: pair for key, pair in changes.items() if key.partition(".")[0] not in excused}
        reasons = [in_words(key, *changes[key], job.rows) for key in _keys_to_name(changes, recorded)]
        if self.repeats_edited_code:
            reasons += [f"{folder} was edited" for folder in self.edited_code(job)]
        return list(dict.fromkeys(reasons))

    def changes(self, job: Job) -> dict[str, tuple[Any, Any]]:
        """Return the recorded and today's value of each dotted key that differs, whatever is touched."""
        recorded = self._before_touch.get(job.results, self.settings(job))
        return differences(recorded, job.depends, self._defaults) if recorded else {}

    def fault(self, job: Job) -> str:
        """Return the mended fault that has touched a job's results, or why they are outdated; else ""."""
        faults = [self._record(result).get("fault") for result in job.results]
        if (outdated := job.outdated()) != self._record(job.results[0]).get("accepted"):
            faults.append(outdated)
        return next(filter(None, faults), "")

    def run(self, job: Job) -> str:
        """Return the name of the last run that has made any of a job's results; "" if no record names one.

        A job may renew only some of its results, such as the poses beside unchanged masks.
        """
        # The name of a run begins with its time.
        return max(str(self._record(result).get("run", "")) for result in job.results)

    def has_made(self, job: Job) -> bool:
        """Return whether this project has made a job's results, which may otherwise be a user's copies."""
        result = job.results[0]
        self._open(result)
        return result in self._adopted or self.path(result).exists()

    def has_other_videos(self, job: Job) -> bool:
        """Return whether a job has other videos than its record."""
        return self.settings(job).get("videos") != job.depends.get("videos")

    def has_only_other_videos(self, job: Job) -> bool:
        """Return whether a job has finished before, and has nothing but other videos to run again for."""
        recorded = self.settings(job)
        changes = differences(recorded, job.depends, self._defaults)
        are_of_videos = all(key.startswith("videos.") for key in changes)
        return bool(recorded and changes) and are_of_videos and not self.fault(job)

    def has_other_settings(self, job: Job) -> bool:
        """Return whether a job has never finished, or has more than other videos to run again for."""
        recorded = self.settings(job)
        changes = differences(recorded, job.depends, self._defaults)
        has_other = not all(key.startswith(("videos.", "version")) for key in changes)
        return has_other or not recorded or bool(self.fault(job))

    def returned_videos(self, job: Job) -> set[str]:
        """Return the ids of the videos that were missing when a job ran, and are back."""
        return set(self._record(job.results[0]).get("gone", ())).difference(job.gone)

    def edited_code(self, job: Job) -> list[str]:
        """Return the folders of source code that were edited since a job's results were made."""
        if not job.code:
            return []
        edited = edited_folders(self.code(job), job.code)
        if edited and PLUGIN_LOSS in self.settings(job):  # it knows better, and ignores a title
            return [name for name in edited if not is_of_loss(name)]
        return edited

    def code(self, job: Job) -> CodeVersion:
        """Return the version of the source code that a job's results were made with."""
        return dict(self._record(job.results[0]).get("code", {}))

    def was_touched(self, job: Job) -> bool:
        """Return whether a job's results were made with other settings or code than their record has."""
        return bool(self._record(job.results[0]).get("touched"))

    def is_pending(self, job: Job) -> bool:
        """Return whether a rerun of a job has been asked for, and has not finished."""
        return any(self._record(result).get("pending") for result in job.results)

    def is_damaged(self, job: Job) -> bool:
        """Return whether a job has a record that cannot be read."""
        path = self.path(job.results[0])
        return path.exists() and not read(path)

    def mark_pending(self, job: Job) -> None:
        """Note that a job has to run again, if it has ever run. Its next record lacks the mark."""
        self.note([result for result in job.results if self._record(result)], {"pending": True})

    def command(self, job: Job, files: Iterable[str]) -> str:
        """Return the shell command that writes a job's record, once it has made these files."""
        entries: Document = {"files": [*files, *job.side_outputs], "with": job.depends}
        if job.code:
            entries["code"] = job.code
        if job.gone:
            entries["gone"] = list(job.gone)
        text = json.dumps(entries, sort_keys=True, ensure_ascii=False)
        by_shell = f"""'{{"at": '$(date +%s)', "run": "'"${{{RUN_VARIABLE}:-}}"'", '"""
        record = by_shell + shlex.quote(text[1:])
        paths = [str(self.path(result)) for result in job.results]
        folders = shlex.join(dict.fromkeys(map(os.path.dirname, paths)))
        return f"mkdir -p {folders} && printf '%s\\n' {record} | tee {shlex.join(paths)} > /dev/null"

    def note(self, results: Iterable[str], entries: Mapping[str, Any]) -> None:
        """Change entries of the records of some results, in memory."""
        for result in results:
            path = self.path(result)
            file = self.root / result
            made_at = int(file.stat().st_mtime if file.exists() else time.time())
            self._stored_when_noted.setdefault(path, read(path))
            self._notes[path] = {"at": made_at, "files": [str(file)], **self._record(result), **entries}

    def adopt(self, result: str, record: Mapping[str, Any]) -> None:
        """Give a result its record in today's form, in memory."""
        self._opened.add(result.partition("/")[0])
        self._adopted.add(result)
        self.note([result], record)

    @property
    def upgraded(self) -> set[str]:
        """The data sets whose records were changed by ``upgrade``."""
        return {result.partition("/")[0] for result in self._adopted}

    def has_notes_on(self, job: Job) -> bool:
        """Return whether :meth:`save` would write the record of a job."""
        return self.path(job.results[0]) in self._notes

    @property
    def has_unsaved_notes(self) -> bool:
        """Whether :meth:`save` has anything to write."""
        return bool(self._notes)

    def save(self) -> set[str]:
        """Write the noted records, except those that a job has replaced meanwhile.

        Returns:
            The data sets of the records that are read-only.
        """
        unwritable = set()
        for path, record in self._notes.items():
            if read(path) == self._stored_when_noted[path]:
                try:
                    write_record(path, record)
                except OSError:
                    unwritable.add(path.relative_to(self.root).parts[0])
        self._notes.clear()
        self._stored_when_noted.clear()
        return unwritable

    def _open(self, result: str) -> None:
        """Upgrade the records of a result's data set, once."""
        dataset = result.partition("/")[0]
        if dataset not in self._opened:
            self.upgrade(dataset)
            self._opened.add(dataset)

    def _record(self, result: str) -> Document:
        self._open(result)
        path = self.path(result)
        return self._notes.get(path) or read(path)

    def _complete(self, job: Job, touch: bool) -> None:
        """Note what the record of existing results lacks, from the results themselves."""
        if touch:
            self._before_touch.setdefault(job.results, self.settings(job))
            accepted = {"with": job.depends, "code": job.code, "pending": False, "gone": [], "fault": ""}
            if outdated := job.outdated():
                accepted["accepted"] = outdated
            if self.changes(job) or self.edited_code(job):
                accepted["touched"] = True
            self.note(job.results, accepted)
            return
        recorded = self.settings(job)
        if not recorded or any(key in job.depends.keys() - recorded.keys() for key in _IDENTITIES):
            is_cut_short = not self._record(job.results[0]) and self.is_damaged(job)
            if is_cut_short and not job.is_training and not is_costly(job.results[0]):
                self.note(job.results, {"pending": True})  # nothing tells which run has made its results
            self.note(job.results, {"with": merged(job.read_provenance(), recorded) or job.depends})
        code = self.code(job)
        if job.code and code.get("release") != job.code["release"]:
            self.note(job.results, {"code": upgraded(code, job.code)})


def is_costly(result: str) -> bool:
    """Return whether a result is downloaded, extracted or trained, or is read by a training.

    Args:
        result: its path from the folder of all results.
    """
    name = result.partition("/")[2]
    return name.startswith(_BEFORE_FEATURES) or name.endswith((".safetensors", ".onnx", ".jsonl"))


def read(path: Path) -> dict[str, Any]:
    """Read a record; return an empty one if the file is missing or damaged."""
    try:
        record = json.loads(path.read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    return record if isinstance(record, dict) else {}


def without_contents(record: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entries of a record that tell one run of its job from another."""
    return {key: value for key, value in record.items() if key != "contents"}


def write_record(path: Path, record: Mapping[str, Any]) -> None:
    """Write a record."""
    path.parent.mkdir(parents=True, exist_ok=True)
    # Not atomic_path, which waits for the disk: a run may write thousands of records at its start.
    temporary = path.with_name(f".{path.name}.part")
    with full_disk_named(path, temporary):
        temporary.write_text(json.dumps(record, sort_keys=True, ensure_ascii=False) + "\n", encoding="utf-8")
    temporary.replace(path)


def _keys_to_name(changed: Collection[str], recorded: Document) -> list[str]:
    """Choose which of the changed keys explain a rerun. A new version of a stage repeats nothing."""
    video_keys = [key for key in changed if key.startswith("videos.")]
    setting_keys = [key for key in changed if not key.startswith(("videos.", "version"))]
    # One change, such as other views, can make a job read further keys. The record lacks those, so they
    # were compared with their defaults, though the user has not touched them.
    recorded_keys = flat(recorded) if setting_keys else {}
    certain_keys = [key for key in setting_keys if key in recorded_keys]
    return video_keys[:1] + (certain_keys or setting_keys)


def in_words(key: str, then: Any, now: Any, rows: str) -> str:
    """Describe a changed setting for the user.

    Args:
        key: the dotted key in a record.
        then: the recorded value.
        now: the current value.
        rows: what the rows of a table of videos are.
    """
    if key == "videos.number":
        return f"{then:,} {rows} → {now:,}"
    if key == "videos.rows":
        return "other videos, groups, labels or splits"
    if key == LABELLED_VIDEOS:
        return "other training videos or labels"
    if key == PLUGIN_LOSS:
        return "a term of its loss was edited"
    if key == "metrics":
        return "it has other rows"
    if key == "flips":
        return f"the flips were turned {'on' if now else 'off'}"
    if key.startswith("frames."):
        return "other frames"
    if key == "events":
        return "other rows, or another meaning of unmarked time"
    if key.startswith(("signals", "training signals")):
        return f"other {key.partition('.')[0]}: a file, its name or its rate was changed"
    if key.startswith("pictures of"):
        view = key.partition(".")[0].removeprefix("pictures of ")
        return f"the images of {view} have changed"
    if key == "evaluation.model_views":  # a key of the data set, which records keep in this section
        return f"model_views {', '.join(then or ['all'])} → {', '.join(now or ['all'])}"
    if key == "videos.files":
        return "a file of its videos was changed"
    if isinstance(then, list) and isinstance(now, list) and max(len(then), len(now)) > 4:
        added = set(now) - set(then)
        removed = set(then) - set(now)
        return f"{key}: {len(added)} added, {len(removed)} removed"
    return f"{key} {then} → {now}"
