"""A job of the workflow, and the options of its command."""

import json
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Self

from pydantic import BaseModel

from cocon.config.keys_read import Document
from cocon.training.source_code import CodeVersion

#: among the settings of a job: the checksums of the encoders that it reads, if they were trained elsewhere
GIVEN_ENCODERS = "given encoders"
#: among the settings of a fine-tuning: a fingerprint of its training videos and their labels
LABELLED_VIDEOS = "labelled videos"
#: among the settings of a pretraining that a plugin has added: a fingerprint of the code of its terms
PLUGIN_LOSS = "code of the loss"

Inputs = Mapping[str, str | list[str]]
IsForced = Callable[[Collection[str], Collection[str]], bool]
"""Takes names of rules and files that they make, and tells whether the command line repeats any of these."""


def _no_inputs(is_forced: IsForced) -> Collection[str]:
    return ()


@dataclass(frozen=True)
class Job:
    """One job of the workflow: the files that it reads, the settings that matter, and its options.

    Attributes:
        results: the main outputs, relative to the folder of all results, even if they lie in a storage.
        inputs: the files that the job reads, by kind. One with newer content repeats the job.
        depends: the settings that the results depend on, named as in the configuration.
        options: the options of the job's command, except for those that its rule adds.
        title: what messages call the result.
        read_provenance: recovers parts of ``depends`` from a result that has no record.
        file: a file that exists once the job has finished, if ``results`` are no real files.
        ignored_inputs: returns the kinds of inputs to leave out, since newer ones must not repeat the job.
        ancient_inputs: returns the kinds that likewise must not repeat it, but that it needs if it does run.
        code: the version of the source code whose edits would change the results.
        outdated: returns why finished results do not follow a setting that ``depends`` cannot show, or "".
        is_training: whether finished results are so costly that they are kept until new ones are complete.
        continues: returns whether a finished training would only get more epochs, and so lose none.
        caches: files from which the job takes over its former work, unless it is forced.
        rows: what messages call the rows of its table of videos.
        names_videos: whether a run says that its videos have changed. Otherwise only the manifest's job does.
        gone: the ids of the videos that it would extract, and whose files are gone.
        side_outputs: files that its record describes, but that its rule does not declare. So a finished job
            does not run again for the lack of one.
    """

    results: tuple[str, ...]
    inputs: Inputs
    depends: Document
    options: Sequence[str] = ()
    title: str = ""
    read_provenance: Callable[[], Document] = field(default=dict, compare=False)
    file: str = ""
    ignored_inputs: Callable[[IsForced], Collection[str]] = field(default=_no_inputs, compare=False)
    ancient_inputs: Callable[[IsForced], Collection[str]] = field(default=_no_inputs, compare=False)
    code: CodeVersion = field(default_factory=dict)
    outdated: Callable[[], str] = field(default=str, compare=False)
    is_training: bool = False
    continues: Callable[[], bool] = field(default=bool, compare=False)
    caches: Sequence[Path] = ()
    rows: str = "videos"
    names_videos: bool = True
    gone: Sequence[str] = ()
    side_outputs: Sequence[str] = ()

    @property
    def dataset(self) -> str:
        """The data set that the results belong to, or "" if they combine several."""
        return self.results[0].rpartition("/")[0].partition("/")[0]

    @property
    def is_costly(self) -> bool:
        """Whether it is an extraction or a training."""
        return self.is_training or self.results[0].startswith(f"{self.dataset}/shards/")

    def extended(self, inputs: Inputs, depends: Document | None = None, /, **options: Any) -> Self:
        """Return the job with further inputs, settings that its results depend on, and options."""
        return replace(
            self,
            inputs={**self.inputs, **inputs},
            depends={**self.depends, **(depends or {})},
            options=[*self.options, *cli_options(**options)],
        )


def cli_options(**options: Any) -> list[str]:
    """Turn keywords into command-line options: ``batch_size=4`` becomes ``--batch-size 4``.

    A dictionary becomes JSON, and True a flag. None, False, "" and [] are left out.
    """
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
    """Return a document as one line of JSON, which is the same for equal documents."""
    return json.dumps(document, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def changed_keys(section: BaseModel, without: Collection[str] = ()) -> Document:
    """Return the settings of a section that differ from their defaults, which keeps command lines short."""
    return section.model_dump(mode="json", by_alias=True, exclude_defaults=True, exclude=set(without))


def chosen_keys(section: BaseModel, keys: Collection[str]) -> Document:
    """Return the named settings of a section, as far as it has them."""
    return section.model_dump(mode="json", by_alias=True, include=set(keys))
