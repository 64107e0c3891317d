"""Stores the checkpoints and the best epoch of a run, so that it can be resumed or given more epochs."""

import contextlib
import logging
import math
import shutil
import time
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple

import torch

from cocon.config.keys_read import differences
from cocon.errors import CheckpointError, CoConError
from cocon.files import atomic_path, file_lock, fingerprint
from cocon.files.checked import as_type, check_zip_sums, reading
from cocon.migrations.networks import UNDESCRIBED, upgraded_description
from cocon.system import copy_file
from cocon.text.terminal import printable
from cocon.training.provenance import IN_BF16, provenance
from cocon.training.source_code import edited_folders

_VERSION = 2
_PREFIX = "step_"
_BEST = "best.pt"
_DAMAGED = ".damaged"
_LOCK = "lock"
#: seconds to wait for a lock: the workers of a killed process hold it until their next check, every 5 s
PATIENCE = 12.0
_POLL_SECONDS = 0.2
_SHOWN = 8
_FINISHED = "finished"  # folder for the last checkpoints of finished runs
_LENGTH_KEYS = ("epochs", "steps", "min_epochs")

log = logging.getLogger(__name__)


class _OtherRun(NamedTuple):
    """A run for the same purpose in another folder, as its newest checkpoint describes it."""

    position: tuple[int, int]  # finished epochs, and finished steps of the next one
    folder: Path
    changes: list[str]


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
        extendable: dotted names of the sections whose length does not affect earlier epochs. A run that
            differs from this one only in these lengths is continued, even if it has finished.
        code: the version of the source code, see :mod:`cocon.training.source_code`. A checkpoint from before
            an edit is not continued; it stays in its own folder, in case the edit is undone.
        in_float32: whether the run has ``amp: off``. The description does not tell that from ``auto``, which
            is the same on a CPU, but this run continues no checkpoint that has seen bfloat16.
    """

    def __init__(
        self,
        root: Path,
        description: Mapping[str, Any],
        keep: int = 2,
        usual: Mapping[str, Any] = MappingProxyType({}),
        *,
        extendable: Sequence[str] = (),
        code: Mapping[str, str] = MappingProxyType({}),
        in_float32: bool = False,
    ) -> None:
        self.root = Path(root)
        self.description = dict(description)
        self.key = fingerprint(self.description)
        self.code = dict(code)
        self.in_float32 = in_float32
        name = fingerprint([self.key, self.code]) if code else self.key
        self.folder = self.root / (fingerprint([name, "float32"]) if in_float32 else name)
        self._finished = self.root / _FINISHED / fingerprint(self.description.get("run"))
        self.keep = keep
        self.usual = {**usual, **UNDESCRIBED}
        self._length_keys = {f"{section}.{key}" for section, key in product(extendable, _LENGTH_KEYS)}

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
        """Return the content that :meth:`save_best` has stored."""
        return self.load(self.folder / _BEST)

    def newest(self) -> Path | None:
        """Return the newest checkpoint that can be read, or None if there is none at all.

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
        """Return the content of one checkpoint of this run, with all tensors on the CPU.

        Raises:
            CheckpointError: when the file is missing, damaged, of another version of the format, or of a run
                with another description (the message names the differences).
        """
        hint = "give a checkpoint of this run, or leave --resume out"
        if Path(path).parent == self.folder:
            hint = f"delete the folder {self.folder} to start this run from the beginning"
        with reading(path, "", CheckpointError, missing=hint, damaged=hint):
            check_zip_sums(path)
            stored = torch.load(path, map_location="cpu", weights_only=True)
            if as_type(dict[str, Any], stored)["version"] != _VERSION:
                raise CheckpointError(f"{path} was written by another version of this program", hint)
            theirs = as_type(dict[str, Any], stored["description"])
            content = as_type(dict[str, Any], stored["content"])
        if changes := self._changes(theirs) + self._edits(stored):
            listed = "".join(f"\n    {line}" for line in changes)
            raise CheckpointError(
                f"{path} belongs to a run with other settings or data (theirs -> ours):{listed}",
                "give the settings and data that it was trained with, or leave --resume out",
            )
        return content

    def relatives(self) -> Iterator[tuple[Path, list[str]]]:
        """Find the unfinished runs that have the same purpose (the entry ``run``) in other folders.

        Yields:
            The folder of each, and the differences that keep this run from continuing it.
        """
        for run in self._other_runs():
            if run.folder != self._finished:
                yield run.folder, run.changes

    def _other_runs(self) -> Iterator[_OtherRun]:
        for folder in [*sorted(self.root.glob("*/")), self._finished]:
            paths = sorted(folder.glob(f"{_PREFIX}*.pt"))
            if folder == self.folder or not paths:
                continue
            try:
                with reading(paths[-1], "checkpoint", CheckpointError, missing="", damaged=""):
                    stored = torch.load(paths[-1], map_location="cpu", weights_only=True, mmap=True)
                    theirs = as_type(dict[str, Any], as_type(dict[str, Any], stored)["description"])
                    content = as_type(dict[str, Any], stored["content"])
            except CheckpointError:
                continue
            if theirs.get("run") == self.description.get("run"):
                position = (content.get("epoch", 0), content.get("step", 0))
                yield _OtherRun(position, folder, self._changes(theirs) + self._edits(stored))

    def adopt(self, epochs: float = math.inf) -> None:
        """Take over the checkpoints of the most advanced run that this one continues, unless it has its own.

        That run has another length, or its description leaves out ``usual`` values.

        Args:
            epochs: the length of this run. A run that is past it is left alone, and so is a finished run of
                just this length: whoever starts that again wants it repeated.
        """
        end = (epochs, 0)
        for run in sorted(self._other_runs(), reverse=True):
            if run.changes or run.position > end or self._checkpoints():
                continue
            if run.folder != self._finished:
                self._move_from(run.folder)
            elif run.position < end:
                self._copy_from(run.folder)

    def _move_from(self, folder: Path) -> None:
        """Take the files of an unfinished run, unless a process is training it."""
        with contextlib.suppress(BlockingIOError), file_lock(folder / _LOCK, blocking=False):
            self.folder.mkdir(exist_ok=True)
            for path in sorted(folder.glob("*.*")):
                path.replace(self.folder / path.name)
        _remove_if_empty(folder)

    def _copy_from(self, folder: Path) -> None:
        """Copy the files of a finished run, which keeps them until this one has finished."""
        paths = sorted(folder.glob("*.pt"))  # the best epoch comes first: the checkpoint refers to it
        try:
            for path in paths:
                self.load(path)
        except CheckpointError as error:
            log.warning("%s; starting at epoch 1", printable(error.message))
            return
        for path in paths:
            with atomic_path(self.folder / path.name) as temporary:
                copy_file(path, temporary)

    def _changes(self, theirs: Mapping[str, Any]) -> list[str]:
        """Return lines ``key: theirs -> ours`` for what differs; none if this run can continue theirs."""
        theirs = upgraded_description(theirs, self.description)
        changed = differences(theirs, self.description, self.usual, complete=True)
        if changed.keys() <= self._length_keys:
            return []
        lines = [f"{key}: {then} -> {now}" for key, (then, now) in changed.items()]
        if len(lines) > _SHOWN:
            return [*lines[:_SHOWN], f"and {len(lines) - _SHOWN} more"]
        return lines

    def _edits(self, checkpoint: Mapping[str, Any]) -> list[str]:
        """Return lines for what has changed since a checkpoint, but is no part of its description."""
        lines = [f"{folder} was edited" for folder in edited_folders(checkpoint.get("code", {}), self.code)]
        content = checkpoint["content"]
        is_bf16 = content.get("switches", {}).get("amp") == "bf16"
        if self.in_float32 and (is_bf16 or any(IN_BF16 in row for row in content.get("rows", ()))):
            lines.append("amp: bf16 -> off")
        return lines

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
                time.sleep(_POLL_SECONDS)
            yield

    def finish(self) -> None:
        """Delete the checkpoints of a finished run, except the last one if more epochs could follow.

        That one replaces what an earlier run for the same purpose has left.
        """
        shutil.rmtree(self._finished, ignore_errors=True)
        if self._length_keys:
            self._finished.mkdir(parents=True, exist_ok=True)
            for path in [*self.folder.glob(_BEST), *self._checkpoints()[:1]]:
                path.replace(self._finished / path.name)
        self.remove()

    def remove(self) -> None:
        """Delete all checkpoints of this run."""
        shutil.rmtree(self.folder, ignore_errors=True)

    def _checkpoints(self) -> list[Path]:
        """Return all checkpoints of this run, newest first."""
        return sorted(self.folder.glob(f"{_PREFIX}*.pt"), reverse=True)

    def _write(self, path: Path, content: Mapping[str, Any]) -> None:
        document = {"version": _VERSION, "description": self.description, "provenance": provenance()}
        with atomic_path(path) as temporary:
            torch.save(document | {"code": self.code, "content": dict(content)}, temporary)


def _remove_if_empty(folder: Path) -> None:
    with contextlib.suppress(OSError):
        folder.rmdir()
