"""Compares each result with its record, and gives it the time at which its content was made.

Snakemake repeats a job whose inputs are newer than its outputs, and compares these times in the place of
those on the disk, which a copy changes. ``<results>/<data set>/result_times.json`` has a note on each file. A
file is only read if it has another size or time than its note. No file is ever given another time.
"""

import json
import os
import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager, suppress
from enum import StrEnum
from pathlib import Path
from typing import NamedTuple

from cocon.errors import CoConError
from cocon.files import write_text
from cocon.files.ownership import TIMESTAMP
from cocon.registry.pretrainings import STAGE2_FOLDER
from cocon.workflow.records.damage import is_cut_short, is_editable, is_shard
from cocon.workflow.records.outputs import (
    VERSIONS,
    Content,
    Output,
    Sources,
    add_contents,
    hash_of,
    members_of,
    prefix_of,
    recorded_outputs,
)
from cocon.workflow.records.store import read
from cocon.workflow.records.undated import was_written_after_its_job

_FILE = "result_times.json"


class State(StrEnum):
    """How an output compares with its record, in the words of messages."""

    INTACT = "intact"
    EDITED = "edited"
    MISSING = "missing"
    INCOMPLETE = "incomplete"
    FOREIGN = "damaged or from another run"

    @property
    def is_damaged(self) -> bool:
        """Whether the output exists, but must not be used."""
        return self in (State.INCOMPLETE, State.FOREIGN)


class _Note(NamedTuple):
    """A file as a run has seen it.

    Attributes:
        size: its size in bytes.
        modified: its time on the disk, ns since 1970.
        digest: a hash of its content. The note of a folder may have none.
        time: the one that it counts with, seconds since 1970.
        ended: that of its ``Output``. It shows whether the job has run again since.
    """

    size: int
    modified: int
    digest: str
    time: float
    ended: float


class _Verdict(NamedTuple):
    """The state of an output, and the content that it should have."""

    state: State
    content: Content


class ResultTimes:
    """The states and times of all results below a ``root`` folder. A data set is read on first use."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._prefix = prefix_of(root)
        #: the time of what this run makes or finds edited, which is later than that of any other result
        self._now = time.time()
        self._outputs: dict[str, Output] = {}
        self._outputs_by_record: dict[Path, dict[str, Output]] = defaultdict(dict)
        self._notes: dict[str, dict[str, _Note]] = {}
        self._verdicts: dict[str, _Verdict] = {}
        self._hashes: dict[tuple[str, int, int], str] = {}
        self._replaced: set[str] = set()

    def load(self, dataset: str) -> None:
        """Read the records and notes of a data set. Other methods do, except for the videos of a demo."""
        if dataset in self._notes:
            return
        self._notes[dataset] = {}
        with suppress(TypeError):
            stored = read(self._root / dataset / _FILE)
            self._notes[dataset] = {name: _Note(*row) for name, row in stored.items()}
        times = [note.time for note in self._notes[dataset].values()]
        times += [output.content.time if output.content else output.ended for output in self._read(dataset)]
        self._now = max(self._now, max(times, default=0) + 1e-3)  # another machine's clock may be ahead

    def read_new_records(self) -> None:
        """Take in the records that were written after :meth:`load`."""
        self._outputs.clear()
        self._outputs_by_record.clear()
        for dataset in self._notes:
            self._read(dataset)

    def _read(self, dataset: str) -> list[Output]:
        # Mask and pose have a record each, which describes both. The later one counts.
        outputs = sorted(recorded_outputs(self._root, dataset), key=lambda pair: pair[1].ended)
        for path, output in outputs:
            self._outputs[path] = output
            self._outputs_by_record[output.record][path] = output
        return [output for _, output in outputs]

    def outputs_of(self, dataset: str, record: Path | None = None) -> list[str]:
        """Return the recorded outputs of a data set, or those of the job with this record."""
        self.load(dataset)
        if record is None:
            return [path for path, output in self._outputs.items() if output.dataset == dataset]
        return [path for path, output in self._outputs_by_record[record].items() if not output.is_copy]

    def is_copy(self, path: str) -> bool:
        """Return whether one of :meth:`outputs_of` is only the copy of an encoder."""
        return self._outputs[path].is_copy

    def of(self, path: str) -> float | None:
        """Return the time that a file counts with, or None if that is its own or if it is missing."""
        path = os.path.normpath(path)
        verdict = None if path in self._replaced else self._verdict(path)
        if verdict is None or verdict.state is State.MISSING:
            return None
        is_edited_file = verdict.state is State.EDITED and not os.path.isdir(path)
        return self._now if is_edited_file else verdict.content.time

    def state_of(self, path: str) -> State | None:
        """Return the state of an output before this run's jobs, or None if no record names it."""
        verdict = self._verdict(os.path.normpath(path))
        return verdict.state if verdict else None

    def recorded_time(self, path: str) -> float | None:
        """Return when the content was made that an output should have, or None if no record names it."""
        verdict = self._verdict(os.path.normpath(path))
        return verdict.content.time if verdict else None

    def is_as_before(self, path: str) -> bool:
        """Return whether an output that this run has made again has its former content."""
        path = os.path.normpath(path)
        verdict = self._verdict(path)
        return (
            verdict is not None and os.path.exists(path) and verdict.content.hashes == self._hashes_of(path)
        )

    def has_content_of(self, path: str, then: float) -> bool:
        """Return whether a shard or an encoder holds what it held at a time, whatever it has held since."""
        path = os.path.normpath(path)
        hashes = next((hashes for made_at, hashes in self._versions_of(path) if made_at <= then), None)
        if not hashes or not os.path.exists(path):
            return False
        return hashes == (self._hashes_of(path) if path in self._replaced else self._with_hashes(path).hashes)

    def _versions_of(self, path: str) -> list[tuple[float, dict[str, str]]]:
        """Return the known contents of an output. There are none if jobs may have read an unknown one."""
        verdict = self._verdict(path)
        # Another result may be equal, although a file that its readers find beside it is not.
        stands_alone = is_shard(Path(path)) or path.endswith((".safetensors", STAGE2_FOLDER))
        if not stands_alone or verdict is None or verdict.state not in (State.INTACT, State.MISSING):
            return []
        return [(verdict.content.time, verdict.content.hashes), *verdict.content.versions][:VERSIONS]

    def _output(self, path: str) -> Output | None:
        if path.startswith(self._prefix):
            dataset, separator, _ = path.removeprefix(self._prefix).partition(os.sep)
            self.load(dataset if separator else "")
        return self._outputs.get(path)

    def _verdict(self, path: str) -> _Verdict | None:
        if path not in self._verdicts and (output := self._output(path)):
            with suppress(OSError):
                content = self._expected(path, output)
                self._verdicts[path] = _Verdict(self._compare(path, output, content), content)
        return self._verdicts.get(path)

    def _expected(self, path: str, output: Output) -> Content:
        """Return what an output should hold. A record may lack it, as after a killed run."""
        if output.content:
            return output.content
        if note := self._notes[output.dataset].get(output.name):
            # An equal shard or copy is the same result, whichever run has made it.
            may_be_equal = (output.is_copy or output.name.startswith("shards/")) and os.path.exists(path)
            if note.ended == output.ended or (may_be_equal and self._hash(path, note) == note.digest):
                return Content(note.time, {"": note.digest} if note.digest else {}, {})
        marker = os.path.join(path, TIMESTAMP) if os.path.isdir(path) else path
        if os.path.exists(marker) and was_written_after_its_job(marker, output.record, output.ended):
            return Content(os.path.getmtime(marker), {}, {})
        return Content(output.ended, {}, {}, [note.digest] if note else [])

    def _compare(self, path: str, output: Output, content: Content) -> State:
        if not os.path.exists(path):
            return State.MISSING
        if not content.hashes:
            is_cut = any(is_cut_short(Path(path + member)) for member in members_of(path))
            return State.INCOMPLETE if is_cut else State.INTACT
        states = {self._compare_file(path, member, output, content) for member in content.hashes}
        if State.EDITED in states and State.INCOMPLETE not in states and _is_saved_anew(path):
            return State.EDITED
        if states & {State.INCOMPLETE, State.MISSING}:
            return State.INCOMPLETE
        if State.FOREIGN in states or self._is_from_later_inputs(content):
            return State.FOREIGN
        return State.EDITED if State.EDITED in states else State.INTACT

    def _compare_file(self, path: str, member: str, output: Output, content: Content) -> State:
        file = path + member
        note = self._notes[output.dataset].get(output.name + member)
        try:
            digest = self._hash(file, note)
        except FileNotFoundError:
            return State.MISSING
        if digest == content.hashes[member]:
            return State.INTACT
        if is_cut_short(Path(file)):
            return State.INCOMPLETE
        if digest in content.former or (note and digest == note.digest):
            return State.FOREIGN
        return State.EDITED if is_editable(Path(file)) or _is_saved_anew(path) else State.FOREIGN

    def _is_from_later_inputs(self, content: Content) -> bool:
        """Return whether a copy has brought a result, but not yet the inputs that it was made from."""
        for name, (made_at, hashes) in content.sources.items():
            source = self._output(self._prefix + name)
            present = source.content if source else None
            if present and present.time < made_at and present.hashes != hashes:
                return True
        return False

    def _hash(self, file: str, note: _Note | None = None) -> str:
        state = os.stat(file)
        if note and (note.size, note.modified) == (state.st_size, state.st_mtime_ns):
            return note.digest
        version = (file, state.st_size, state.st_mtime_ns)
        if version not in self._hashes:
            self._hashes[version] = hash_of(file)
        return self._hashes[version]

    def _hashes_of(self, path: str) -> dict[str, str]:
        return {member: self._hash(path + member) for member in members_of(path)}

    def will_be_replaced(self, paths: Iterable[str]) -> None:
        """Let the outputs of the planned jobs count with their own times, until they are noted."""
        for path in map(os.path.normpath, paths):
            self._verdict(path)  # it must be that of the former output
            self._replaced.add(path)

    @contextmanager
    def kept(self, file: Path) -> Iterator[None]:
        """Let a file or folder keep the time that it counts with, although a block corrects it."""
        path = os.path.normpath(file)
        verdict = self._verdict(path)
        yield
        if verdict and verdict.state is State.INTACT:
            # Its size and time may be the same, so it must be read again.
            self._hashes.clear()
            content = verdict.content._replace(hashes=self._hashes_of(path), former=verdict.content.history)
            self._verdicts[path] = _Verdict(State.INTACT, content)
            output = self._outputs[path]
            for member in content.hashes:
                self._notes[output.dataset].pop(output.name + member, None)

    def accept_edits(self, paths: Iterable[str]) -> None:
        """Let edited outputs count as results from now on, since a job has used them."""
        for path in map(os.path.normpath, paths):
            if self.state_of(path) is State.EDITED and (edited_at := self.of(path)):
                former = self._verdicts[path].content.former  # without its own hashes: an edit may be undone
                self._verdicts[path] = _Verdict(State.INTACT, Content(edited_at, {}, {}, former))

    def note_job(
        self,
        outputs: Iterable[str],
        inputs: Iterable[str],
        *,
        is_repair: bool = False,
        is_training: bool = False,
    ) -> None:
        """Note a finished job, after those that have made its inputs and after :meth:`read_new_records`.

        Args:
            outputs: what it has made.
            inputs: the files of which no earlier version may go with these outputs.
            is_repair: whether it had the settings and inputs of its last run. An equal output keeps its time.
            is_training: if so, the outputs go with any version of the inputs, which its record identifies.
        """
        sources = self._newest_of_each_folder(inputs)
        earliest = max([self._now, *(made_at for made_at, _ in sources.values())])  # clocks of nodes differ
        if is_training:
            sources = {}
        for path in self._outputs.keys() & map(os.path.normpath, outputs):
            with suppress(OSError):
                if is_repair and self.is_as_before(path):
                    made_at = self._verdicts[path].content.time
                else:
                    made_at = max(os.path.getmtime(path), earliest)
                former = self._verdicts[path].content.history if path in self._verdicts else []
                content = Content(made_at, {}, sources, former, self._versions_of(path))
                self._verdicts[path] = _Verdict(State.INTACT, content)
                self._replaced.discard(path)

    def _newest_of_each_folder(self, inputs: Iterable[str]) -> Sources:
        """Choose the sources of a result. All shards would make its record large."""
        paths = [path for path in map(os.path.normpath, inputs) if self.state_of(path) is State.INTACT]
        paths.sort(key=lambda path: self._verdicts[path].content.time)
        sources = {}
        for path in {os.path.dirname(path): path for path in paths}.values():
            with suppress(OSError):
                content = self._with_hashes(path)
                sources[path.removeprefix(self._prefix)] = (content.time, content.hashes)
        return sources

    def save(self, datasets: Collection[str]) -> None:
        """Store the contents of the intact results of some data sets, unless these are read-only.

        No other run may be using them. An edited file is left until a job has used it.
        """
        for dataset in self._notes.keys() & datasets:
            contents = {}
            notes = dict(self._notes[dataset])
            for path in self.outputs_of(dataset):
                if path not in self._replaced and self.state_of(path) is State.INTACT:
                    with suppress(OSError):
                        contents[path] = self._with_hashes(path)
                        notes |= self._notes_on(path, contents[path])
            self._complete_records(contents)
            if notes != self._notes[dataset]:
                self._notes[dataset] = notes
                with suppress(CoConError, OSError):
                    write_text(self._root / dataset / _FILE, json.dumps(notes) + "\n")

    def _with_hashes(self, path: str) -> Content:
        content = self._verdicts[path].content
        if not content.hashes:
            content = content._replace(hashes=self._hashes_of(path))
            self._verdicts[path] = _Verdict(State.INTACT, content)
        return content

    def _notes_on(self, path: str, content: Content) -> dict[str, _Note]:
        output = self._outputs[path]
        notes = {}
        for member, digest in content.hashes.items():
            note = self._notes[output.dataset].get(output.name + member)
            state = os.stat(path + member)
            if self._hash(path + member, note) == digest:  # it may have changed while the jobs ran
                notes[output.name + member] = _Note(
                    state.st_size, state.st_mtime_ns, digest, content.time, output.ended
                )
        return notes

    def _complete_records(self, contents: dict[str, Content]) -> None:
        for record, outputs in self._outputs_by_record.items():
            lacking = {}
            for path, output in outputs.items():
                is_of_this_job = path in contents and output.ended == self._outputs[path].ended
                if is_of_this_job and output.content != contents[path]:
                    lacking[output.name] = contents[path]
            if lacking:
                add_contents(record, next(iter(outputs.values())).ended, lacking)


def _is_saved_anew(path: str) -> bool:
    """Return whether a user has replaced a whole folder, in which any file may then differ."""
    return os.path.isdir(path) and not os.path.exists(os.path.join(path, TIMESTAMP))
