"""A project (its configuration, videos and paths), and what the workflow has to know of one of its jobs."""

import json
import os
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from pydantic import BaseModel

from cocon.config.keys_read import Document
from cocon.config.schema import Config
from cocon.datasets.splits import ANY
from cocon.workflow.lists import VideoLists
from cocon.workflow.paths import Paths

Inputs = Mapping[str, str | list[str]]


@dataclass(frozen=True)
class Job:
    """What a job reads, what its result depends on, and the options of its command but for files.

    Attributes:
        results: its main outputs, named from the folder of all results; those in a storage are named like the
            others.
        inputs: the files that it reads, by their names in its rule; a newer one repeats the job.
        depends: the settings that count, named as in the configuration; see :mod:`cocon.workflow.records`.
        options: of its command.
        title: the result in messages.
        said: what a result without a record says of itself, in place of parts of ``depends``.
        file: that is there if the result is, where it is none of ``results``.
    """

    results: tuple[str, ...]
    inputs: Inputs
    depends: Document
    options: Sequence[str] = ()
    title: str = ""
    said: Callable[[], Document] = field(default=dict, compare=False)
    file: str = ""

    @property
    def dataset(self) -> str:
        """The data set that the result belongs to; empty: to several."""
        return self.results[0].rpartition("/")[0].partition("/")[0]


class Project:
    """A configuration with the videos of its data sets and the paths of its results.

    Args:
        config: the configuration.
        look: whether to check that the videos exist, see :class:`~cocon.workflow.lists.VideoLists`.
    """

    def __init__(self, config: Config, look: bool = True) -> None:
        self.config = config
        self.lists = VideoLists(config, look)
        self.paths = Paths(config)

    def job(
        self,
        paths: str | Sequence[str],
        title: str,
        inputs: Inputs,
        depends: Document,
        said: Callable[[], Document] = dict,
        /,
        **options: Any,
    ) -> Job:
        """The job that makes some files, with the options of its command as :func:`given` takes them."""
        paths = [paths] if isinstance(paths, str) else paths
        results = tuple(os.path.relpath(path, self.config.results) for path in paths)
        return Job(results, inputs, depends, given(**options), title, said)

    def manifest(self, dataset: str, split: str = ANY) -> str:
        """The table that an evaluation reads: of its split, or, for features, of the videos of any split."""
        return self.paths.manifest(dataset, self.lists.table_suffix(dataset, split))


def given(**options: Any) -> list[str]:
    """Options of a command: ``--batch-size 4`` of ``batch_size=4``; documents as JSON, none for what is
    empty."""
    words: list[str] = []
    for name, value in options.items():
        if value is None or value is False or value in ("", []):
            continue
        words.append(f"--{name.replace('_', '-')}")
        if isinstance(value, dict):
            words.append(as_json(value))
        elif isinstance(value, list):
            words += map(str, value)
        elif value is not True:
            words.append(str(value))
    return words


def as_json(document: Any) -> str:
    """A document in one line, the same for equal ones."""
    return json.dumps(document, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def changed_keys(section: BaseModel, without: Collection[str] = ()) -> Document:
    """The keys of a section that differ from their defaults: short enough for a command line."""
    return section.model_dump(mode="json", by_alias=True, exclude_defaults=True, exclude=set(without))


def chosen_keys(section: BaseModel, keys: Collection[str]) -> Document:
    """Some keys of a section, as far as it has them."""
    return section.model_dump(mode="json", by_alias=True, include=set(keys))
