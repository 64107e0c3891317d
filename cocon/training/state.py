"""Checkpoints and best epoch of an unfinished run, in a folder that is removed when the run is done."""

import contextlib
import logging
import shutil
import time
import zipfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from types import MappingProxyType
from typing import Any

import torch

from cocon.config.keys_read import differences
from cocon.errors import CheckpointError, CoConError
from cocon.files import atomic_path, file_lock, fingerprint
from cocon.files.checked import as_type, reading
from cocon.text.terminal import printable
from cocon.training.provenance import provenance

_VERSION = 2
_PREFIX, _BEST, _DAMAGED, _LOCK = "step_", "best.pt", ".damaged", "lock"
#: seconds: the workers of a killed process hold its lock until their next check, every 5 s
PATIENCE, _LOOK = 12.0, 0.2
_SHOWN = 8

log = logging.getLogger(__name__)


class RunState:
    """Stores and restores what a run needs to resume exactly where it stopped.

    A checkpoint holds the content and the description of its run, versions and git revision. Everything
    random is a function of (seed, epoch, step, process), so no generator state is stored.

    Args:
        root: folder for the states of all runs.
        description: everything that the result depends on, as a JSON-like document; a run with another
            description has another folder, so it cannot resume from this state by accident.
        keep: how many checkpoints are kept.
        usual: values by dotted key that a stored description may leave out.
    """

    def __init__(
        self,
        root: Path,
        description: Mapping[str, Any],
        keep: int = 2,
        usual: Mapping[str, Any] = MappingProxyType({}),
    ) -> None:
        self.root = Path(root)
        self.description = dict(description)
        self.key = fingerprint(self.description)
        self.folder = self.root / self.key
        self.keep = keep
        self.usual = {"version": 1, **usual}

    def save(self, content: Mapping[str, Any], step: int) -> Path:
        """Add the checkpoint of a step (tensors, numbers, strings, lists, dictionaries); drop the oldest."""
        path = self.folder / f"{_PREFIX}{step:09d}.pt"
        self._write(path, content)
        for old in self._checkpoints()[self.keep :]:
            old.unlink()
        return path

    def save_best(self, content: Mapping[str, Any]) -> None:
        """Replace the best checkpoint, in the folder of the newest."""
        self._write(self.folder / _BEST, content)

    def load_best(self) -> dict[str, Any]:
        """The content of :meth:`save_best`."""
        return self.load(self.folder / _BEST)

    def newest(self) -> Path | None:
        """The newest checkpoint that can be read; None when there is none at all.

        A damaged one is renamed, with a warning.

        Raises:
            CheckpointError: when all checkpoints are damaged.
        """
        faults = []
        for path in self._checkpoints():
            try:
                self.load(path)
            except CheckpointError as error:
                if isinstance(error.__cause__, OSError) and error.__cause__.errno:
                    raise  # not damaged: the system cannot read it
                faults.append(error)
                path.rename(path.with_name(path.name + _DAMAGED))
                log.warning("%s; going back to the one before", printable(error.message))
            else:
                return path
        if faults:
            raise faults[0]
        return None

    def load(self, path: Path) -> dict[str, Any]:
        """The content of one checkpoint of this run, with all tensors on the CPU.

        Raises:
            CheckpointError: when the file is missing, damaged, of another version of the format, or of a run
                with another description (the message names the differences).
        """
        hint = "give a checkpoint of this run, or leave --resume out"
        if Path(path).parent == self.folder:
            hint = f"delete the folder {self.folder} to start this run from the beginning"
        with reading(path, "", CheckpointError, missing=hint, damaged=hint):
            _check_sums(path)
            stored = torch.load(path, map_location="cpu", weights_only=True)
            if as_type(dict[str, Any], stored)["version"] != _VERSION:
                raise CheckpointError(f"{path} was written by another version of this program", hint)
            theirs = as_type(dict[str, Any], stored["description"])
            content = as_type(dict[str, Any], stored["content"])
        if changes := self._changes(theirs):
            listed = "".join(f"\n    {line}" for line in changes)
            raise CheckpointError(
                f"{path} belongs to a run with other settings or data (theirs -> ours):{listed}",
                "give the settings and data that it was trained with, or leave --resume out",
            )
        return content

    def relatives(self) -> Iterator[tuple[Path, list[str]]]:
        """Unfinished runs for the same purpose (the entry ``run``) with other settings or data.

        Yields:
            Their folder and the differences to this run in words; none: it is this very run.
        """
        for folder in sorted(self.root.glob("*/")):
            paths = sorted(folder.glob(f"{_PREFIX}*.pt"))
            if folder == self.folder or not paths:
                continue
            try:
                with reading(paths[-1], "checkpoint", CheckpointError, missing="", damaged=""):
                    stored = torch.load(paths[-1], map_location="cpu", weights_only=True, mmap=True)
                    theirs = as_type(dict[str, Any], as_type(dict[str, Any], stored)["description"])
            except CheckpointError:
                continue
            if theirs.get("run") == self.description.get("run"):
                yield folder, self._changes(theirs)

    def adopt(self) -> None:
        """Take over the checkpoints of this run from a folder that describes it in other words."""
        for folder, changes in self.relatives():
            if changes or self._checkpoints():
                continue
            with contextlib.suppress(BlockingIOError), file_lock(folder / _LOCK, blocking=False):
                self.folder.mkdir(exist_ok=True)
                for path in folder.glob("*.*"):
                    path.replace(self.folder / path.name)
            _remove_if_empty(folder)

    def _changes(self, theirs: Mapping[str, Any]) -> list[str]:
        """Lines ``key: theirs -> ours`` for what differs."""
        found = differences(theirs, self.description, self.usual, complete=True)
        lines = [f"{key}: {then} -> {now}" for key, (then, now) in found.items()]
        return lines[:_SHOWN] + [f"and {len(lines) - _SHOWN} more"] * (len(lines) > _SHOWN)

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """Lock this run against other processes; runs with another description are unaffected.

        Raises:
            CoConError: when another process has the lock.
        """
        with contextlib.ExitStack() as stack:
            stack.callback(_remove_if_empty, self.folder)
            deadline = time.monotonic() + PATIENCE
            while True:
                try:
                    stack.enter_context(file_lock(self.folder / _LOCK, blocking=False))
                    break
                except BlockingIOError:
                    if time.monotonic() >= deadline:
                        raise CoConError(
                            f"another process is training this run: it has locked {self.folder}",
                            "wait until it is done, or stop it; this one then resumes from its checkpoint",
                        ) from None
                time.sleep(_LOOK)
            yield

    @property
    def rows(self) -> Path:
        """The log so far, for users; the run itself resumes from its checkpoints."""
        return self.folder / "log.jsonl"

    def remove(self) -> None:
        """Delete all checkpoints of this run."""
        shutil.rmtree(self.folder, ignore_errors=True)

    def _checkpoints(self) -> list[Path]:
        """All checkpoints, newest first."""
        return sorted(self.folder.glob(f"{_PREFIX}*.pt"), reverse=True)

    def _write(self, path: Path, content: Mapping[str, Any]) -> None:
        document = {"version": _VERSION, "description": self.description, "provenance": provenance()}
        with atomic_path(path) as temporary:
            torch.save(document | {"content": dict(content)}, temporary)


def _check_sums(path: Path) -> None:
    """Refuse a corrupted file; torch.load would read a changed byte as a weight."""
    with zipfile.ZipFile(path) as file:
        if damaged := file.testzip():
            raise zipfile.BadZipFile(f"the checksum of {damaged} is wrong")


def _remove_if_empty(folder: Path) -> None:
    with contextlib.suppress(OSError):
        folder.rmdir()
