"""The settings of a new project while they are chosen, and their file, which gives the reason for each."""

import copy
import json
import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat, merged
from cocon.config.schema import FolderDataset
from cocon.text.terminal import printable

_WIDTH = 100


class NewSettings:
    """The document of ``NAME.yaml``, which goes on top of ``config.yaml``.

    Args:
        name: of its data set.
        section: the keys of that data set that need no reason; ``recipe`` is one.
        folder: of its videos.
        table: of them, if they have one.
        workdir: where the workflow runs, which the paths in the file start from.
    """

    def __init__(
        self, name: str, section: Mapping[str, Any], folder: Path, table: Path | None, workdir: Path
    ) -> None:
        self.name, self.folder, self._table = name, folder, table
        if workdir != Path():
            folder = folder.absolute()
            table = table and (Path(table.name) if table.parent == workdir else table.absolute())
        paths = {"videos": str(folder)} | ({"table": str(table)} if table else {})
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

    def choose(self, reason: str, document: Mapping[str, Any]) -> None:
        """Set any keys of the configuration, for a reason in whole sentences; the last choice counts."""
        self._document = merged(self._document, document)
        self._reasons.append((reason, flat(document)))

    def choose_for_dataset(self, reason: str, **keys: Any) -> None:
        """The same for keys of the data set."""
        self.choose(reason, {"datasets": {self.name: keys}})

    def choose_for_recipe(self, reason: str, **sections: Mapping[str, Any]) -> None:
        """The same for keys of its recipe, once that is chosen: ``clip={"stride": 2}``."""
        self.choose(reason, {"recipes": {self.recipe: sections}})

    def text(self, *, is_kept: bool) -> str:
        """The file: reasons, keys and an example. If it ``is_kept``, later runs do not write it anew."""
        head = (
            f"Settings for `cocon run {self.folder}`, yours to change. They override config.yaml, and "
            "--configfile and --config override them. The last line, without its #, is an example."
            if is_kept
            else "Settings of `fit`, which writes them anew each time; its `settings` change them."
        )
        lines, values = [*_wrapped(head), "", "What was chosen, and why:"], flat(self._document)
        for reason, chosen in self._reasons:
            in_force = {key: value for key, value in chosen.items() if values.get(key) == value}
            if in_force or not chosen:
                lines += _wrapped(reason, "- ")
                lines += [f"    {self._shown(key, value)}" for key, value in in_force.items()]
        return "".join(f"# {printable(line)}".rstrip() + "\n" for line in lines) + self._with_example()

    def _shown(self, key: str, value: Any) -> str:
        key = key.removeprefix(f"datasets.{self.name}.").removeprefix(f"recipes.{self.recipe}.")
        return f"{key} = {json.dumps(value, ensure_ascii=False, default=str)}"

    def _with_example(self) -> str:
        """The keys. They end with an example that fits there: a section may stand only once."""
        section = document = copy.deepcopy(self._document)
        keys, depth, example = ["recipes", self.recipe, "pretraining", "stage2"], 0, "{learning_rate: 0.003}"
        while depth < len(keys) and keys[depth] in section:
            section[keys[depth]] = section.pop(keys[depth])  # to the end
            section, depth = section[keys[depth]], depth + 1
        for key in reversed(keys[depth:]):
            example = f"{{{key}: {example}}}"
        text = yaml.safe_dump(document, sort_keys=False, allow_unicode=True)
        return f"{text}{'  ' * depth}# {example[1:-1]}\n"


def _wrapped(text: str, mark: str = "") -> list[str]:
    return textwrap.wrap(mark + text, _WIDTH, subsequent_indent=" " * len(mark), break_on_hyphens=False)
