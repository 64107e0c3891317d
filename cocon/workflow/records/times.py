"""Gives each result the time at which its content was made, whatever time a copy has given its file.

Snakemake repeats a job whose inputs are newer than its outputs, and compares these times in the place of
those on the disk. ``<results>/<data set>/result_times.json`` has a note on each output that a record names. A
file is only read if it has another size or time than its note. No file is ever given another time.
"""

import json
import os
import time
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from cocon.errors import CoConError
from cocon.files import write_text
from cocon.files.sampled_hash import whole_hash
from cocon.shards.format import shard_hash
from cocon.workflow.records.store import FOLDER, read
from cocon.workflow.records.undated import was_written_after_its_job

_FILE = "result_times.json"
#: The rule ``encoder`` copies the files of this folder beside it, and keeps no record.
_ENCODERS = "together"


class _Output(NamedTuple):
    """A file or folder that a job has made.

    Attributes:
        name: its path from the folder of its notes.
        record: the record of its job.
        ended: when that job ended, in whole seconds.
        is_copy: whether it is the copy of an encoder, which is made after the job.
    """

    name: str
    record: Path
    ended: float
    is_copy: bool = False


class _Note(NamedTuple):
    """An output as a run has seen it.

    Attributes:
        size: its size in bytes.
        modified: its time on the disk, ns since 1970.
        digest: a hash of its content; empty for a folder.
        time: the one that it counts with, seconds since 1970.
        ended: that of its :class:`_Output`. It shows whether the job has run again since.
    """

    size: int
    modified: int
    digest: str
    time: float
    ended: float


class ResultTimes:
    """The times of all results below a ``root`` folder. A data set's notes are read on first use."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._prefix = "" if root == Path() else os.path.join(os.path.normpath(root), "")
        #: the time of what this run makes or finds edited, which is later than that of any other result
        self._now = time.time()
        self._outputs: dict[str, tuple[str, _Output]] = {}
        self._stored: dict[str, dict[str, _Note]] = {}
        self._judged: dict[str, _Note | None] = {}
        self._edited: set[str] = set()
        self._replaced: set[str] = set()

    def of(self, path: str) -> float | None:
        """Return the time that a file counts with, or None if that is its own or if it is missing."""
        path = os.path.normpath(path)
        if path in self._replaced:
            return None
        if path.startswith(self._prefix):
            dataset, separator, _ = path.removeprefix(self._prefix).partition(os.sep)
            self.load(dataset if separator else "")
        note = self._today(path)
        return note.time if note else None

    def load(self, dataset: str) -> None:
        """Read the records and notes of a data set. :meth:`of` does, except for the videos of a demo."""
        if dataset in self._stored:
            return
        self._stored[dataset] = {}
        with suppress(TypeError):
            stored = read(self._root / dataset / _FILE)
            self._stored[dataset] = {name: _Note(*row) for name, row in stored.items()}
        for path, output in self._outputs_of(dataset):
            self._outputs[path] = dataset, output
            self._now = max(self._now, output.ended)
        for note in self._stored[dataset].values():
            self._now = max(self._now, note.time + 1e-3)  # the clock of another machine may have been ahead

    def read_new_records(self) -> None:
        """Take in the records that were written after :meth:`load`."""
        for dataset in self._stored:
            self._outputs |= {path: (dataset, output) for path, output in self._outputs_of(dataset)}

    def _outputs_of(self, dataset: str) -> Iterator[tuple[str, _Output]]:
        """Yield the outputs that the records of a data set name, each with today's path."""
        records = self._root / dataset / FOLDER
        folder = os.path.join(self._prefix, dataset, "")
        for file in records.rglob("*.json"):
            record = read(file)
            if "at" not in record:
                continue
            paths = [os.path.normpath(path) for path in record.get("files", ())]
            result = str(file.relative_to(records)).removesuffix(".json")
            # The folder of all results may have had another path.
            ending = os.path.join(dataset, result)
            former = next((path.removesuffix(result) for path in paths if path.endswith(ending)), folder)
            for path in paths:
                name = path.removeprefix(former)
                today = folder + name if path.startswith(former) else path
                yield today, _Output(name, file, record["at"])
                if os.path.basename(today) == _ENCODERS:
                    for copy in map(str, Path(today).parent.glob("*.safetensors")):
                        yield copy, _Output(copy.removeprefix(folder), file, record["at"], is_copy=True)

    def _today(self, path: str) -> _Note | None:
        if path not in self._judged and path in self._outputs:
            try:
                self._judged[path] = self._judge(path)
            except OSError:
                self._judged[path] = None
        return self._judged.get(path)

    def _judge(self, path: str) -> _Note:
        """Return today's note on an output. One that no run has noted is not read, and gets no hash."""
        dataset, output = self._outputs[path]
        state = os.stat(path)
        seen = _Note(state.st_size, state.st_mtime_ns, "", output.ended, output.ended)
        note = self._stored[dataset].get(output.name)
        if note and (note.ended == output.ended or output.is_copy):
            is_untouched = (note.size, note.modified) == (seen.size, seen.modified)
            digest = note.digest if is_untouched else _digest(path)
            if digest == note.digest:
                return seen._replace(digest=digest, time=note.time)
            if note.ended == output.ended:
                self._edited.add(path)
                return seen._replace(digest=digest, time=self._now)
        marker = os.path.join(path, ".snakemake_timestamp") if os.path.isdir(path) else path
        if os.path.exists(marker) and was_written_after_its_job(marker, output.record, output.ended):
            return seen._replace(time=os.path.getmtime(marker))
        return seen

    def will_be_replaced(self, paths: Iterable[str]) -> None:
        """Let the outputs of the planned jobs count with their own times, until they are noted."""
        self._replaced.update(map(os.path.normpath, paths))

    @contextmanager
    def kept(self, file: Path) -> Iterator[None]:
        """Let an output keep the time that it counts with, although a block corrects it."""
        path = os.path.normpath(file)
        is_known = self.of(path) is not None
        yield
        if is_known and (note := self._judged[path]):
            state = file.stat()
            self._judged[path] = note._replace(size=state.st_size, modified=state.st_mtime_ns, digest="")

    def note_finished_jobs(self, outputs: Collection[str], inputs: Collection[str]) -> None:
        """Store the times of the ``outputs`` that jobs have made, and accept edits of their ``inputs``."""
        for path in self._replaced:
            self._judged.pop(path, None)
        self._replaced.clear()
        self.read_new_records()
        for path in self._outputs.keys() & map(os.path.normpath, outputs):
            with suppress(OSError):
                state = os.stat(path)
                made_at = max(state.st_mtime, self._now)
                ended = self._outputs[path][1].ended
                self._judged[path] = _Note(state.st_size, state.st_mtime_ns, "", made_at, ended)
            self._edited.discard(path)
        self._edited.difference_update(map(os.path.normpath, inputs))
        self.save()

    def save(self) -> None:
        """Store today's notes, unless the results are read-only.

        An edited file keeps its former note until a job has used it: it may be a copy that is not finished.
        """
        today = {dataset: dict(notes) for dataset, notes in self._stored.items()}
        for path, (dataset, output) in self._outputs.items():
            note = self._today(path)
            if note and path not in self._edited:
                note = note._replace(digest=note.digest or _digest(path))
                self._judged[path] = note
                today[dataset][output.name] = note
        for dataset, notes in today.items():
            if notes != self._stored[dataset]:
                self._stored[dataset] = notes
                with suppress(CoConError, OSError):
                    write_text(self._root / dataset / _FILE, json.dumps(notes) + "\n")


def _digest(path: str) -> str:
    """Return a hash of an output's content, or "" for a folder, whose files are not compared."""
    if os.path.isdir(path):
        return ""
    return shard_hash(Path(path)) or whole_hash([Path(path)])
