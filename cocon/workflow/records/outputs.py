"""The files and folders that records describe.

A job's record names its outputs. The run then adds their ``contents`` to the same file, so that no copy can
bring the settings of one run together with the hashes of another.
"""

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cocon.errors import CoConError
from cocon.files.file_managers import is_hidden
from cocon.files.ownership import written_names
from cocon.files.sampled_hash import whole_hash
from cocon.registry.pretrainings import STAGE2_FOLDER
from cocon.shards.format import shard_hash
from cocon.workflow.records.store import FOLDER, read, write_record

#: About so many former versions of an output are recognised.
VERSIONS = 16

Sources = dict[str, tuple[float, dict[str, str]]]


class Content(NamedTuple):
    """What an output holds.

    Attributes:
        time: when that was made, in seconds since 1970.
        hashes: that of each file, by what follows the output's path: "" for a file, "/name" in a folder.
            There are none until a run has read the output.
        sources: the time and the hashes of inputs that it was made from, by their paths among the results.
        former: the hashes that its files had after earlier runs, which tell such a file from an edit.
        versions: of a shard or an encoder, the time and the hashes of its earlier contents, the newest first.
    """

    time: float
    hashes: dict[str, str]
    sources: Sources
    former: Sequence[str] = ()
    versions: Sequence[tuple[float, dict[str, str]]] = ()

    @property
    def history(self) -> list[str]:
        """The ``former`` of the content that replaces this one."""
        hashes = list(dict.fromkeys([*self.hashes.values(), *self.former]))
        return hashes[: VERSIONS * max(1, len(self.hashes))]


class Output(NamedTuple):
    """A file or folder that a job has made.

    Attributes:
        dataset: the data set that has its record.
        name: its path from the results of that data set.
        record: the record of its job.
        ended: when that job ended, in whole seconds.
        content: what the record says of it, if anything.
        is_copy: whether it is the copy of an encoder, which is made after the job.
    """

    dataset: str
    name: str
    record: Path
    ended: float
    content: Content | None
    is_copy: bool


def recorded_outputs(root: Path, dataset: str) -> Iterator[tuple[str, Output]]:
    """Yield the outputs that the records of a data set name, each with today's path."""
    records = root / dataset / FOLDER
    folder = os.path.join(prefix_of(root), dataset, "")
    for file in records.rglob("*.json"):
        record = read(file)
        if "at" not in record:
            continue
        contents = {}
        with suppress(AttributeError, TypeError):
            contents = {name: Content(**entry) for name, entry in record.get("contents", {}).items()}
        paths = [os.path.normpath(path) for path in record.get("files", ())]
        result = str(file.relative_to(records)).removesuffix(".json")
        # The folder of all results may have had another path.
        ending = os.path.join(dataset, result)
        former = next((path.removesuffix(result) for path in paths if path.endswith(ending)), folder)
        for path in paths:
            name = path.removeprefix(former)
            today = folder + name if path.startswith(former) else path
            yield today, Output(dataset, name, file, record["at"], contents.get(name), is_copy=False)
            # The rule `encoder` copies the files of this folder beside it, and keeps no record.
            if os.path.basename(today) == STAGE2_FOLDER:
                copies = {str(copy).removeprefix(folder) for copy in Path(today).parent.glob("*.safetensors")}
                copies.update(other for other in contents if other.endswith(".safetensors"))
                for copy in copies:
                    yield (
                        folder + copy,
                        Output(dataset, copy, file, record["at"], contents.get(copy), is_copy=True),
                    )


def prefix_of(root: Path) -> str:
    """Return what the normalised paths of all results begin with."""
    return "" if root == Path() else os.path.join(os.path.normpath(root), "")


def add_contents(file: Path, ended: float, contents: Mapping[str, Content]) -> None:
    """Add contents by name to a record, unless it is read-only, or its job has run since it ``ended``."""
    record = read(file)
    if record.get("at") == ended:
        entries = {name: content._asdict() for name, content in contents.items()}
        with suppress(CoConError, OSError):
            write_record(file, record | {"contents": record.get("contents", {}) | entries})


def members_of(path: str) -> list[str]:
    """Return the keys of :attr:`Content.hashes` for an output as it is now.

    Hidden files do not count, nor do those that a user has added to a folder of ours.
    """
    if not os.path.isdir(path):
        return [""]
    files = [Path(path, name) for name in written_names(Path(path))] or Path(path).rglob("*")
    members = (str(file).removeprefix(path) for file in files if file.is_file())
    return sorted(member for member in members if not any(map(is_hidden, member.split(os.sep))))


def hash_of(file: str) -> str:
    """Return a hash of a file's content."""
    return shard_hash(Path(file)) or whole_hash([Path(file)])
