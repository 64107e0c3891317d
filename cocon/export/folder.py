"""The checks that an exported encoder and a model share: each is a folder that a JSON file describes."""

import contextlib
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel, ValidationError

from cocon.config.problems import name_missing_part
from cocon.config.schema.clip import STORED
from cocon.errors import CheckpointError, ConfigError
from cocon.files import ownership, sha256_of
from cocon.files.checked import in_short, read_object, reading
from cocon.files.file_managers import entries_of
from cocon.files.folders import check_foreign_folders
from cocon.registry.plugins import load_plugins
from cocon.text.terminal import size_in_words

SchemaT = TypeVar("SchemaT", bound=BaseModel)
#: In bytes. Ours have a few MB at most, and parsing takes several times a file's size in memory.
_LARGEST_DESCRIPTION = 200_000_000


@dataclass(frozen=True)
class FolderFormat:
    """A kind of folder. Unless they say otherwise, its checks raise CheckpointError.

    Attributes:
        file: the name of the JSON file.
        format: the value of its key ``format``.
        version: the highest value of its key ``version`` that this release reads.
        article: "a" or "an", to go before ``noun``.
        noun: what messages call such a folder.
        origin: the hint that says where to get one.
        again: the hint for a damaged one.
    """

    file: str
    format: str
    version: int
    article: str
    noun: str
    origin: str
    again: str

    def read(self, folder: Path) -> dict[str, Any]:
        """Read the JSON file, and check that it has this format and no later version."""
        path = folder / self.file
        what = f"{self.article} {self.noun}"
        if not path.is_file():
            fault = f"it has no {self.file}" if folder.is_dir() else "there is no such folder"
            raise CheckpointError(f"{folder} is not {what}: {fault}", self.origin)
        if path.stat().st_size > _LARGEST_DESCRIPTION:
            size = size_in_words(path.stat().st_size)
            raise CheckpointError(f"{path} has {size}, which is too large for {what}", self.again)
        with reading(path, f"readable {self.noun}", CheckpointError, missing=self.again, damaged=self.again):
            document = read_object(path)
        version = document.get("version")
        if document.get("format") != self.format or not isinstance(version, int):
            raise CheckpointError(f"{path} is not {what} of cocon", self.origin)
        if version > self.version:
            raise _too_new(folder, f"format {version}, this one reads {self.version}")
        return document

    def validated(self, folder: Path, document: dict[str, Any], schema: type[SchemaT]) -> SchemaT:
        """Validate the ``document`` that was read from ``folder`` against a pydantic ``schema``."""
        load_plugins()
        try:
            return schema.model_validate(document, context=STORED)
        except ValidationError as error:
            name_missing_part(folder, error)
            raise _too_new(folder, in_short(error)) from error

    def verify(self, path: Path, sha256: str | None) -> None:
        """Check that a file of the folder is there, and is the one that was written."""
        if not path.is_file():
            raise CheckpointError(f"{path} is missing", self.again)
        if sha256_of(path) != sha256:
            raise CheckpointError(f"{path} is damaged: its checksum is wrong", self.again)

    def check_replaceable(self, output: Path) -> None:
        """Raise CoConError unless ``output`` is absent, empty, such a folder, or what is left of one."""
        if not output.exists() or (output.is_dir() and not entries_of(output)):
            return
        # The name alone says nothing: other programs have a config.json as well.
        is_such_a_folder = self.file in ownership.written_names(output)
        is_remainder = (output / ownership.LIST).exists() and not describes_itself(output)
        if not (is_such_a_folder or is_remainder):
            # What is in the way may be hidden.
            content = f": it holds {entries_of(output)[0].name}" if output.is_dir() else ""
            raise ConfigError(
                f"{output} exists and is not {self.article} {self.noun}{content}", "give another --output"
            )
        check_foreign_folders(output)


def describes_itself(folder: Path) -> bool:
    """Return whether a folder has the JSON file of any of our formats, so that its command replaces it."""
    for path in folder.glob("*.json"):
        with contextlib.suppress(OSError):
            if b'"format": "cocon-' in path.read_bytes():
                return True
    return False


def _too_new(folder: Path, detail: str) -> CheckpointError:
    return CheckpointError(f"{folder} was written by a later release of cocon ({detail})", "update cocon")
