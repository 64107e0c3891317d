"""Keeps the encoders of a growing folder until about a quarter of their training clips is new or gone.

The record of a training only tells whether its videos have changed, and not by how much. So the contents of
these videos are kept in ``<results>/<data set>/pretrained_on/``, in a file that is named after what the
record says about them. Names do not count there: a moved clip is the same clip. The clips of
recordings are their stretches of a few seconds.
"""

import math
import shutil
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from cocon.config.keys_read import Document
from cocon.errors import CoConError
from cocon.files import fingerprint, write_json
from cocon.text.words import listed
from cocon.workflow.records.migrations import opened_clips
from cocon.workflow.records.store import read

#: With this share of new and gone clips, the encoders are pretrained again. It is a compromise between hours
#: of training and stale encoders; the classifier learns from all clips in any case.
LIMIT = 0.25
_FOLDER = "pretrained_on"
_STORED_SETS = ("trained", "listed", "trained_ids")


class Clips(NamedTuple):
    """The contents of the files of one source, such as the videos or a second camera.

    Attributes:
        trained: those of the training clips.
        listed: those of all clips. One that only leaves the training is not gone.
        form: a fingerprint of all else that the encoders must fit, such as the channels of a sensor.
        trained_ids: the ids of the files that the training clips are from.
        held_out: the id and the content of each clip that must not have been seen. It is not stored.
        copies: the contents of the other clips that are copies of training clips, if only re-encoded ones.
        digests: by the content of each training clip, what recognises its later copies.
    """

    trained: frozenset[str]
    listed: frozenset[str]
    form: str = ""
    trained_ids: frozenset[str] = frozenset()
    held_out: frozenset[tuple[str, str]] = frozenset()
    copies: frozenset[str] = frozenset()
    digests: Mapping[str, str] = {}

    def has_trained_on(self, name: str, content: str) -> bool:
        """Return whether a later clip was trained on: in any copy, or before its file was replaced."""
        is_replaced = name in self.trained_ids and content not in self.listed
        return content in self.trained or content in self.copies or is_replaced


class Drift(NamedTuple):
    """How the training clips differ from those that the encoders have seen.

    Attributes:
        changed: the number of those that are new to the encoders, or gone.
        learned: the number that the encoders have learned from.
        leaked: the ids of the files that they have seen, and must not have by today's split.
        noun: what a clip is called.
    """

    changed: int
    learned: int
    leaked: tuple[str, ...] = ()
    noun: str = "clip"

    @property
    def share(self) -> float:
        """The changed clips as a fraction of the learned ones. A leak counts as a change of all."""
        return 1.0 if self.leaked else self.changed / max(self.learned, 1)

    def decision(self, kept_rule: str) -> str:
        """Say what follows for the encoders. ``kept_rule`` is their first rule, or "" if any runs again."""
        if self.leaked:
            names = listed(self.leaked, 3)
            return f"The encoders are pretrained again: they have seen {names}, now held out."
        clips = f"training {self.noun} is" if self.changed == 1 else f"training {self.noun}s are"
        percent = math.floor(100 * self.share)  # just below the limit, it must not read as the limit
        share = f"{percent or 'under 1'} % of the {self.learned:,} they learned from"
        amount = f"{self.changed:,} {clips} new or gone, {share}"
        if self.share >= LIMIT:
            return f"The encoders are pretrained again: {amount}."
        if not kept_rule:  # another reason has been given
            return ""
        if not self.changed:
            amount = f"no training {self.noun} is new or gone"
        return (
            f"The encoders are kept: {amount}.\n"
            f"  They are pretrained again at {100 * LIMIT:.0f} %, or with `--forcerun {kept_rule}`."
        )


@dataclass(frozen=True)
class RetrainingThreshold:
    """How far the data of one pretraining may change before it runs again.

    Attributes:
        folder: the folder of the data set's results.
        depends: the entries of the training's record that identify its files, as they are today.
        today: returns the clips behind one of these entries.
        recover: returns the clips behind the recorded value of an entry where no run has noted them, or None.
        copies_of: takes some digests and ids, and returns those ids whose clip is a copy of one of them.
        is_waived: whether the user has asked for a pretraining on today's clips.
        is_inherited: whether the training clips are known only from the results, and not from a ledger. Their
            decision stands, for which a clip that had only changed its split was not new.
        noun: what a clip is called.
    """

    folder: Path
    depends: Mapping[str, Any]
    today: Callable[[str], Clips]
    recover: Callable[[str, Any], Clips | None]
    copies_of: Callable[[Sequence[str], Collection[str]], set[str]] = lambda digests, ids: set()
    is_waived: bool = False
    is_inherited: bool = False
    noun: str = "clip"

    def excused(self, recorded: Document) -> Collection[str]:
        """Return the entries that differ from a training's record, but too little to repeat it."""
        return [key for key, drift in self._drifts(recorded).items() if drift.share < LIMIT]

    def drift(self, recorded: Document) -> Drift | None:
        """Return the largest change of any source since a training, or None if none is known."""
        return max(self._drifts(recorded).values(), key=lambda drift: drift.share, default=None)

    def learned(self, recorded: Document) -> Collection[str]:
        """Return the contents that a finished training has learned from."""
        clips = self._then("videos", recorded.get("videos"))
        return clips.trained if clips else ()

    def note(self, recorded: Document, *, will_run: bool) -> None:
        """Store the clips of a training that is about to run, or that has finished without that."""
        for key, value in self.depends.items():
            if not will_run:
                value = recorded.get(key)
            file = self._file(key, value)
            if value == self.depends[key] and "copies" not in read(file):
                _store(file, self.today(key))
            elif not file.exists() and (clips := self._then(key, value)):
                _store(file, clips)

    def _drifts(self, recorded: Document) -> dict[str, Drift]:
        drifts = {}
        for key, value in () if self.is_waived else self.depends.items():
            if recorded.get(key) in (None, value) or not (then := self._then(key, recorded[key])):
                continue
            now = self.today(key)
            if now.form == then.form:
                drifts[key] = self._between(then, now)
        return drifts

    def _between(self, then: Clips, now: Clips) -> Drift:
        new = now.trained - (then.listed if self.is_inherited else then.trained)
        gone = then.trained - now.listed
        leaked = {name for name, content in now.held_out if then.has_trained_on(name, content)}
        later = {name for name, content in now.held_out if content not in then.listed}
        if later and (digests := [then.digests[content] for content in gone if content in then.digests]):
            leaked |= self.copies_of(digests, later)
        return Drift(len(new) + len(gone), len(then.trained), tuple(sorted(leaked)), self.noun)

    def _then(self, key: str, value: Any) -> Clips | None:
        if noted := opened_clips(self._file(key, value)):
            trained, every, ids = (frozenset(noted[name]) for name in _STORED_SETS)
            copies = frozenset(noted.get("copies", ()))
            return Clips(trained, every, noted["form"], ids, copies=copies, digests=noted.get("digests", {}))
        return self.recover(key, value)

    def _file(self, key: str, value: Any) -> Path:
        return self.folder / _FOLDER / f"{fingerprint([key, value])}.json"


def _store(file: Path, clips: Clips) -> None:
    lists = {name: sorted(getattr(clips, name)) for name in (*_STORED_SETS, "copies")}
    with suppress(CoConError, OSError):  # results may be read-only
        write_json(file, {**lists, "form": clips.form, "digests": clips.digests})


def has_pretraining_table(folder: Path) -> bool:
    """Return whether a data set's results have a table of training clips. Its name depends on the splits."""
    return any(folder.glob("pretraining*.csv"))


def forget_pretrained_clips(folder: Path) -> None:
    """Let every change of the training clips count, if a data set's results have no table of them."""
    if not has_pretraining_table(folder):
        for lists in folder.glob(f"*{_FOLDER}"):  # it may be hidden
            shutil.rmtree(lists, ignore_errors=True)
