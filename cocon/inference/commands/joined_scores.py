"""The part of ``cocon predict`` that reads files of scores in the place of videos, and joins them."""

import argparse
import logging
import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from cocon.commands.arguments import warn_if_given
from cocon.errors import ConfigError, DatasetError
from cocon.inference.commands.delivery import Layout
from cocon.inference.outputs.result import Result, are_per_person
from cocon.inference.outputs.results import KEPT, check_format
from cocon.inference.outputs.scores_file import read_scores
from cocon.text.terminal import printable
from cocon.text.words import listed

log = logging.getLogger(__name__)

_UNREAD = (
    "--classifiers --fast --batch-size --device --threads --interpreter --column --view --rate --read-as "
    "--cores --workflow-profile"
)


class _Origin(NamedTuple):
    """What the scores of a file have to share with the others. ``model`` is empty if it was not noted."""

    classes: tuple[Any, ...]
    per_person: bool
    model: str


def joined_scores(args: argparse.Namespace) -> tuple[Iterator[Result], Layout]:
    """Check the files of scores in ``args.videos``, and return their results, which are read as needed.

    Raises:
        CoConError: the files do not fit the options or each other, or one is damaged.
    """
    files = [Path(name) for name in args.videos]
    has_other_inputs = any(file.suffix.lower() != KEPT for file in files)
    if has_other_inputs or args.model or args.labels or args.evaluate:
        raise ConfigError(
            "files of scores are read alone", "leave out --model, --labels, --evaluate and the other inputs"
        )
    warn_if_given(args, _UNREAD, "the scores are read from a file")
    if args.explain:
        raise ConfigError("--explain needs the videos and the model, and not a file of scores")
    outlines = _outlines(files, args.timeline)
    per_person = are_per_person(outlines)
    if args.per_person and not per_person:
        raise ConfigError(f"{files[0]} has no scores per person", "predict the videos with --per-person")
    for path in args.output:
        check_format(path, args.timeline, outlines, per_person)
    user_columns = list(dict.fromkeys(column for outline in outlines for column in outline.cells))
    results = (result for file in files for result in read_scores(file)[0])
    return results, Layout(per_person, user_columns, true={})


def _outlines(files: Sequence[Path], timeline: bool) -> list[Result]:
    """Check that the files belong together, and return their results without the scores over time."""
    outlines = []
    first_files: dict[_Origin, Path] = {}
    first_places: dict[str, tuple[Path, Path]] = {}
    for file in files:
        results, has_timelines = read_scores(file)
        if has_timelines and not timeline:
            raise ConfigError(f"{file} has the scores of timelines", "add --timeline")
        if timeline and not has_timelines:
            raise ConfigError(f"{file} has the scores of whole videos", "leave out --timeline")
        by_name = {os.path.normpath(result.video): result for result in results}
        for name, result in by_name.items():
            if name in first_places:
                raise _given_twice(result, file, *first_places[name])
            first_places[name] = file, result.path
        for result in results:
            if classes := result.over_time.classes if result.over_time else tuple(result.scores):
                origin = _Origin(classes, result.person is not None, result.model_fingerprint)
                first_files.setdefault(origin, file)
            outlines.append(replace(result, over_time=None))
    if len(files) > 1:
        _check_one_model(first_files)
    return outlines


def _given_twice(result: Result, file: Path, first_file: Path, first_path: Path) -> DatasetError:
    """Return the error for a name that an earlier file of scores has given to the video at ``first_path``."""
    if os.path.normpath(result.path) == os.path.normpath(first_path):
        return DatasetError(
            f"the video '{result.video}' is in {first_file} and in {file}", "leave out one of them"
        )
    return DatasetError(
        f"{first_file} and {file} both have a video '{result.video}', of different folders",
        "predict all videos from one working folder, so that their paths tell them apart",
    )


def _check_one_model(first_files: dict[_Origin, Path]) -> None:
    """Raise DatasetError if the scores are of different models, given the first file of each origin."""
    for origin, file in first_files.items():
        for other, other_file in first_files.items():
            has_other_model = origin.model and other.model and origin.model != other.model
            if has_other_model or origin.classes != other.classes or origin.per_person != other.per_person:
                raise DatasetError(
                    f"{file} and {other_file} have the scores of different models, or of other options",
                    "predict all videos with the same --model, --labels, --fast and --per-person",
                )
    if unknown := [str(file) for origin, file in first_files.items() if not origin.model]:
        log.warning(
            "files such as %s do not say which model has scored them, so only their classes are compared",
            printable(listed(unknown, 1)),
        )
