"""Keeps the encoders of a growing folder until about a quarter of their training clips is new or gone.

The record of a training only tells whether its videos have changed, and not by how much. So the contents of
these videos are kept in ``<results>/<data set>/.pretrained_on/``, in a file that is named after what the
record says about them. Names do not count there: a moved clip is the same clip.
"""

import math
import shutil
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from cocon.config.keys_read import Document
from cocon.errors import CoConError
from cocon.files import fingerprint, write_json
from cocon.workflow.records.store import read

#: With this share of new and gone clips, the encoders are pretrained again. It is a compromise between hours
#: of training and stale encoders; the classifier learns from all clips in any case.
LIMIT = 0.25
_FOLDER = ".pretrained_on"


class Clips(NamedTuple):
    """The contents of the files of one source, such as the videos or a second camera.

    Attributes:
        trained: those of the training clips.
        listed: those of all clips. One that only changes its split is neither new nor gone.
        form: a fingerprint of all else that the encoders must fit, such as the channels of a sensor.
    """

    trained: frozenset[str]
    listed: frozenset[str]
    form: str = ""


class Drift(NamedTuple):
    """How many training clips are new or gone, and how many the encoders have learned from."""

    changed: int
    learned: int

    @property
    def share(self) -> float:
        """The changed clips as a fraction of the learned ones."""
        return self.changed / max(self.learned, 1)

    def decision(self, kept_rule: str) -> str:
        """Say what follows for the encoders. ``kept_rule`` is the first that stays, or "" if none does."""
        clips = "training clip is" if self.changed == 1 else "training clips are"
        percent = math.floor(100 * self.share)  # just below the limit, it must not read as the limit
        share = f"{percent or 'under 1'} % of the {self.learned:,} they learned from"
        amount = f"{self.changed:,} {clips} new or gone, {share}"
        if self.share >= LIMIT:
            return f"The encoders are pretrained again: {amount}."
        if not kept_rule:  # another reason has been given
            return ""
        return (
            f"The encoders are kept: {amount if self.changed else 'no training clip is new or gone'}.\n"
            f"  They are pretrained again at {100 * LIMIT:.0f} %, or with `--forcerun {kept_rule}`."
        )


@dataclass(frozen=True)
class Leeway:
    """How far the data of one pretraining may change before it runs again.

    Attributes:
        folder: the folder of the data set's results.
        depends: the entries of the training's record that identify its files, as they are today.
        today: returns the clips behind one of these entries.
        recover: returns the clips behind the recorded value of an entry where no run has noted them, or None.
        is_waived: whether the user has asked for a pretraining on today's clips.
    """

    folder: Path
    depends: Mapping[str, Any]
    today: Callable[[str], Clips]
    recover: Callable[[str, Any], Clips | None]
    is_waived: bool = False

    def excused(self, recorded: Document) -> Collection[str]:
        """Return the entries that differ from a training's record, but too little to repeat it."""
        return [key for key, drift in self._drifts(recorded).items() if drift.share < LIMIT]

    def drift(self, recorded: Document) -> Drift | None:
        """Return the largest change of any source since a training, or None if none is known."""
        return max(self._drifts(recorded).values(), key=lambda drift: drift.share, default=None)

    def learned(self, recorded: Document) -> Collection[str]:
        """Return the contents of the videos that a finished training has learned from, as far as known."""
        clips = self._then("videos", recorded.get("videos"))
        return clips.trained if clips else ()

    def note(self, recorded: Document, *, will_run: bool) -> None:
        """Store the clips of a training that is about to run, or that an earlier release has finished."""
        for key, value in self.depends.items():
            if not will_run:
                value = recorded.get(key)
            if not self._file(key, value).exists():
                clips = self.today(key) if value == self.depends[key] else self.recover(key, value)
                with suppress(CoConError, OSError):  # results may be read-only
                    if clips:
                        lists = {"trained": sorted(clips.trained), "listed": sorted(clips.listed)}
                        write_json(self._file(key, value), {**lists, "form": clips.form})

    def _drifts(self, recorded: Document) -> dict[str, Drift]:
        drifts = {}
        for key, value in () if self.is_waived else self.depends.items():
            if recorded.get(key) in (None, value) or not (then := self._then(key, recorded[key])):
                continue
            now = self.today(key)
            if now.form == then.form:
                changed = len(now.trained - then.listed) + len(then.trained - now.listed)
                drifts[key] = Drift(changed, len(then.trained))
        return drifts

    def _then(self, key: str, value: Any) -> Clips | None:
        if noted := read(self._file(key, value)):
            return Clips(frozenset(noted["trained"]), frozenset(noted["listed"]), noted["form"])
        return self.recover(key, value)

    def _file(self, key: str, value: Any) -> Path:
        return self.folder / _FOLDER / f"{fingerprint([key, value])}.json"


def forget_pretrained_clips(folder: Path) -> None:
    """Let every change of the training clips count, for the finished trainings in a data set's results."""
    shutil.rmtree(folder / _FOLDER, ignore_errors=True)
