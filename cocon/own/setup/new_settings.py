"""The settings of a new project while they are chosen, and their file, which gives the reason for each."""

import json
import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat, merged
from cocon.config.editing import set_value
from cocon.config.schema import FolderDataset
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.text.terminal import printable

_WIDTH = 100
#: the keys of a data set that all later choices depend on
_OF_LISTING = ("videos", "table", "columns", "observed", "precomputed", "untrimmed", "multi_label")


class NewSettings:
    """The document of ``NAME.yaml``, which goes on top of ``config.yaml``.

    Args:
        name: the name of the data set.
        section: the keys of that data set that need no reason; ``recipe`` must be among them.
        folder: the folder of its videos.
        table: the table of its videos, if they have one.
        workdir: where the workflow runs, which the paths in the file start from.
    """

    def __init__(
        self, name: str, section: Mapping[str, Any], folder: Path, table: Path | None, workdir: Path
    ) -> None:
        self.name = name
        self.folder = folder
        self._workdir = workdir
        self._table = table
        paths = {"videos": str(folder if workdir == Path() else folder.absolute())}
        if table:
            paths["table"] = self._as_written(table)
        self._document: dict[str, Any] = {"datasets": {name: {**section, **paths}}}
        self._reasons: list[tuple[str, dict[str, Any]]] = []

    @property
    def section(self) -> FolderDataset:
        """The data set as chosen so far, with the paths as they were given."""
        paths = {"videos": self.folder, "table": self._table}
        return FolderDataset.model_validate(self._document["datasets"][self.name] | paths)

    @property
    def recipe(self) -> str:
        """The name of the data set's recipe."""
        return str(self._document["datasets"][self.name]["recipe"])

    def in_recipe(self, key: str) -> Any:
        """Return what was chosen for a key of the recipe, such as ``clip.framing``; None if nothing was."""
        return flat(self._document).get(f"recipes.{self.recipe}.{key}")

    def choose(self, reason: str, document: Mapping[str, Any]) -> None:
        """Set any keys of the configuration, for a reason in whole sentences; the last choice counts."""
        self._document = merged(self._document, document)
        self._reasons.append((reason, flat(document)))

    def choose_for_dataset(self, reason: str, **keys: Any) -> None:
        """Set keys of the data set, and note the reason."""
        self.choose(reason, {"datasets": {self.name: keys}})

    def choose_table(self, reason: str, table: Path) -> None:
        """Give a table to a data set that had none, and note the reason."""
        self._table = table
        self.choose_for_dataset(reason, table=self._as_written(table))

    def _as_written(self, table: Path) -> str:
        """Return the path of a table as the workflow finds it from its folder."""
        if self._workdir == Path():
            return str(table)
        return table.name if table.parent == self._workdir else str(table.absolute())

    def choose_for_recipe(self, reason: str, **sections: Mapping[str, Any]) -> None:
        """Set keys of the chosen recipe, such as ``clip={"stride": 2}``, and note the reason."""
        self.choose(reason, {"recipes": {self.recipe: sections}})

    def keep_choices_of(self, settings: Path) -> bool:
        """Take over the content of a file if it lists the videos as these settings do; return whether so."""
        stored = as_snakemake_reads(settings)
        ours = self._document["datasets"][self.name]
        theirs = stored["datasets"][self.name]
        if any(ours.get(key) != theirs.get(key) for key in _OF_LISTING):
            return False
        self._document = stored
        if ours.get("follow_folders") and not theirs.get("follow_folders"):
            set_value(settings, ("datasets", self.name, "follow_folders"), True)
        return True

    def text(self, *, is_kept: bool) -> str:
        """Return the text of the file. ``is_kept`` means that later runs do not write it anew."""
        head = (
            f"Settings for `cocon run {self.folder}`, yours to change. They override config.yaml, and "
            "--configfile and --config override them."
            if is_kept
            else "Settings of `fit`, which other arguments replace; its `settings` change them."
        )
        lines = [*_wrapped(head), "", "What was chosen, and why:"]
        values = flat(self._document)
        for reason, chosen in self._reasons:
            in_force = {key: value for key, value in chosen.items() if values.get(key) == value}
            if in_force or not chosen:
                lines += _wrapped(reason, "- ")
                lines += [f"    {self._shown(key, value)}" for key, value in in_force.items()]
        comments = "".join(f"# {printable(line)}".rstrip() + "\n" for line in lines)
        return comments + yaml.safe_dump(self._document, sort_keys=False, allow_unicode=True)

    def _shown(self, key: str, value: Any) -> str:
        """Return a key, without the prefix of its data set or recipe, and its value."""
        key = key.removeprefix(f"datasets.{self.name}.").removeprefix(f"recipes.{self.recipe}.")
        return f"{key} = {json.dumps(value, ensure_ascii=False, default=str)}"


def _wrapped(text: str, mark: str = "") -> list[str]:
    return textwrap.wrap(mark + text, _WIDTH, subsequent_indent=" " * len(mark), break_on_hyphens=False)
