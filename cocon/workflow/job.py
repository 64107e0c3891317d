"""What the workflow has to know of a job."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import Any

from pydantic import BaseModel

from cocon.config.keys_read import Document


@dataclass(frozen=True)
class Job:
    """What the result of a job depends on, and the options of its command but for files.

    Attributes:
        results: its main outputs, named from the folder of all results; those in a storage are named like the
            others.
        depends: what the result depends on, as a JSON-like document.
        options: of its command.
        title: the result in messages.
        said: what a result without a record says of itself, in place of parts of ``depends``.
        file: that is there if the result is, where it is none of ``results``.
    """

    results: tuple[str, ...]
    depends: Document
    options: Sequence[str] = ()
    title: str = ""
    said: Callable[[], Document] = field(default=dict, compare=False)
    file: str = ""

    @property
    def dataset(self) -> str:
        """The data set that the result belongs to; empty: to several."""
        return self.results[0].rpartition("/")[0].partition("/")[0]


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
