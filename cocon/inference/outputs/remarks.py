"""Logs why the answers of a prediction may be wrong. What many videos share is said once."""

import logging
from collections.abc import Iterable, Sequence

from cocon.grouping import lists_by_key
from cocon.inference.outputs.result import UNFAMILIAR, Result, are_per_person
from cocon.text.terminal import printable
from cocon.text.words import clauses_of, joined_clauses, listed

log = logging.getLogger(__name__)

#: A remark gets a line for each video that has it, up to so many.
_MAX_LINES = 5
#: Fewer unfamiliar videos than this share occur in the place of the training too.
_SHARE_ELSEWHERE = 0.2
_WHERE_ALL_ARE = "which the output has as their reason, or a summary as their warnings"


class Remarks:
    """Collects the warnings of the videos that have an answer, one result at a time."""

    def __init__(self) -> None:
        self._warnings: list[tuple[str, list[str]]] = []
        self._answered = 0
        self._are_per_person = False
        self._are_multi_label = False

    def add(self, result: Result) -> None:
        """Note the warnings of a result."""
        if result.usable:
            self._answered += 1
            self._are_per_person |= are_per_person([result])
            self._are_multi_label |= result.is_multi_label
            for warning in result.warnings:
                self.add_warning(_subject(result), warning)

    def add_warning(self, subject: str, warning: str) -> None:
        """Note a warning about a video or a person."""
        self._warnings.append((subject, clauses_of(warning)))

    def log(self, most_lines: int | None = None) -> None:
        """Log the warnings. Beyond ``most_lines``, those of single videos are only counted."""
        subjects_by_remark = lists_by_key(
            (remark, subject) for subject, remarks in self._warnings for remark in remarks
        )
        unfamiliar = subjects_by_remark.pop(UNFAMILIAR, [])
        frequent = {
            remark: subjects for remark, subjects in subjects_by_remark.items() if len(subjects) > _MAX_LINES
        }

        said_once = {UNFAMILIAR, *frequent}
        lines = []
        for subject, remarks in self._warnings:
            if rare_remarks := [remark for remark in remarks if remark not in said_once]:
                lines.append(f"{subject}: {joined_clauses(*rare_remarks)}")
        if most_lines is not None and len(lines) > most_lines:
            lines[most_lines:] = [f"and {len(lines) - most_lines:,} more of single videos, {_WHERE_ALL_ARE}"]
        for remark, subjects in frequent.items():
            lines.append(f"{subjects[0]} and {len(subjects) - 1:,} more: {remark}")
        if unfamiliar:
            lines.append(self._about_unfamiliar(unfamiliar))
        for line in lines:
            log.warning("%s", printable(line))

    def _about_unfamiliar(self, unfamiliar: Sequence[str]) -> str:
        subject = f"{unfamiliar[0]} is"
        if len(unfamiliar) > 1:
            noun = "persons" if self._are_per_person else "videos"
            names = listed(unfamiliar, _MAX_LINES, quoted=False)
            subject = f"{len(unfamiliar):,} of {self._answered:,} {noun} ({names}) are"
        sentence = f"{subject} unlike the training clips, so even a high score may be wrong"
        # Adapting reads whole frames, which would not help crops of persons, and needs one class per clip.
        is_adaptable = not (self._are_per_person or self._are_multi_label)
        if not is_adaptable or len(unfamiliar) < _SHARE_ELSEWHERE * self._answered:
            return sentence
        command = "cocon adapt VIDEOS --model MODEL --output NEW_MODEL"
        return f"{sentence}; for another camera or place, run `{command}`"


def log_warnings(results: Iterable[Result]) -> None:
    """Log the warnings of the videos that have an answer."""
    remarks = Remarks()
    for result in results:
        remarks.add(result)
    remarks.log()


def _subject(result: Result) -> str:
    return f"person {result.person.number} of {result.video}" if result.person else result.video
