"""Gives the next page the clips of a project with their last answers, and says what is new about them."""

import logging
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.own.answers.clips import ClipAnswers, with_answers
from cocon.own.answers.order import Answer
from cocon.own.tables.label_table import name_of
from cocon.own.tables.table_owner import read_settings
from cocon.text.terminal import printable
from cocon.text.words import counted, listed

log = logging.getLogger(__name__)


def read_with_saved_labels(results: Path, output: Path | None) -> tuple[list[Video], dict[str, float]]:
    """Return the clips of a project with their last answers, and the times of these by id.

    Args:
        results: ``results/<name>``.
        output: the page that is going to be written; tables may have been saved beside it.

    Raises:
        CoConError: the manifest is damaged, or the project's table has been given a fault since the last run.
    """
    project = ClipAnswers(results, read_settings(results))
    clips = dict(project.of_last_run)
    answers = project.for_page(output)
    if project.table_changed() > project.last_run():
        for item, now in project.clips.items():
            if item in clips or now.label:
                clips[item] = replace(
                    clips.get(item, now), label=now.label, group=now.group, splits=now.splits
                )
    clips = with_answers(clips, answers)
    _tell_changes(project, clips, answers)
    return list(clips.values()), {clips[one.item].id: one.time for one in answers if one.item in clips}


def _tell_changes(project: ClipAnswers, clips: Mapping[str, Video], answers: Sequence[Answer]) -> None:
    """Say how many labels each table adds to the last run's, and whose labels it corrects and removes."""
    tables = {answer.item: answer.table for answer in answers}
    changes = defaultdict(list)
    for item, video in clips.items():
        former = project.of_last_run[item].label if item in project.of_last_run else ""
        if video.label != former:
            verb = "adds" if not former else "corrects" if video.label else "removes"
            changes[printable(tables.get(item) or str(project.table)), verb].append(name_of(video))
    for (table, verb), names in changes.items():
        if verb == "adds":
            log.info("%s adds %s to those of the last run", table, counted(len(names), "label"))
        else:
            log.info("%s %s the label of %s", table, verb, printable(listed(names, quoted=False)))
