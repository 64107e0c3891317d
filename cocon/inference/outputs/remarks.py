"""Logs why the answers of a prediction may be wrong. What many videos share is said once."""

import logging
from collections import defaultdict
from collections.abc import Iterable, Sequence

from cocon.inference.outputs.result import UNFAMILIAR, Result, are_per_person
from cocon.text.terminal import printable
from cocon.text.words import clauses_of, joined_clauses

log = logging.getLogger(__name__)

#: A remark gets a line for each video that has it, up to so many.
_MAX_LINES = 5
#: Fewer unfamiliar videos than this share occur in the place of the training too.
_SHARE_ELSEWHERE = 0.2


def log_warnings(results: Iterable[Result]) -> None:
    """Log the warnings of the videos that have an answer."""
    answered = [result for result in results if result.usable]
    videos_by_remark = defaultdict(list)
    for result in answered:
        for warning in result.warnings:
            for remark in clauses_of(warning):
                videos_by_remark[remark].append(_subject(result))
    unfamiliar = videos_by_remark.pop(UNFAMILIAR, [])
    frequent = {remark: videos for remark, videos in videos_by_remark.items() if len(videos) > _MAX_LINES}

    said_once = {UNFAMILIAR, *frequent}
    for result in answered:
        for warning in result.warnings:
            if rare_remarks := [remark for remark in clauses_of(warning) if remark not in said_once]:
                log.warning("%s", printable(f"{_subject(result)}: {joined_clauses(*rare_remarks)}"))
    for remark, videos in frequent.items():
        log.warning("%s", printable(f"{videos[0]} and {len(videos) - 1:,} more: {remark}"))
    if unfamiliar:
        log.warning("%s", printable(_about_unfamiliar(unfamiliar, answered)))


def _subject(result: Result) -> str:
    return f"person {result.person.number} of {result.video}" if result.person else result.video


def _about_unfamiliar(unfamiliar: Sequence[str], answered: Sequence[Result]) -> str:
    subject = f"{unfamiliar[0]} is"
    if len(unfamiliar) > 1:
        noun = "persons" if are_per_person(answered) else "videos"
        subject = f"{len(unfamiliar):,} of {len(answered):,} {noun} are"
    sentence = f"{subject} unlike the training clips, so even a high score may be wrong"
    # Adapting reads whole frames, which would not help the crops of persons, and needs one class per clip.
    is_adaptable = not (are_per_person(answered) or answered[0].is_multi_label)
    if not is_adaptable or len(unfamiliar) < _SHARE_ELSEWHERE * len(answered):
        return sentence
    return (
        f"{sentence}; for another camera or place, run `cocon adapt VIDEOS --model MODEL --output NEW_MODEL`"
    )
