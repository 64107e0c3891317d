"""Reads ``config.yaml`` and the ``--settings`` of single commands."""

import json
import logging
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel, ValidationError

from cocon.config.config_files import shown, stacked
from cocon.config.defaults import with_kept_defaults
from cocon.config.problems import sentences
from cocon.config.reading import Location, parse, read_file
from cocon.config.schema import AnyDataset, Config, ViewExtraction
from cocon.errors import ConfigError

log = logging.getLogger(__name__)
SectionT = TypeVar("SectionT", bound=BaseModel)


def _validate(
    document: Any, section: type[SectionT], name: str, places: Mapping[Location, str] | None = None
) -> SectionT:
    try:
        return section.model_validate(document)
    except ValidationError as error:
        found = sentences(error, section, document, places or {})
        listed = "\n".join(f"    {line}" for line in found)
        raise ConfigError(f"{name} has {len(found)} problem{'s' * (len(found) > 1)}:\n{listed}") from None


def load_config(*paths: Path, overrides: Mapping[str, Any] | None = None) -> Config:
    """Read and validate ``config.yaml``.

    Args:
        paths: the file; of several, later ones count over earlier ones, key by key.
        overrides: the document as another program merged it (Snakemake, with ``--config``); line numbers are
            still taken from the files.

    Raises:
        ConfigError: with every problem, its line and the nearest known key.
    """
    name = " + ".join(map(shown, paths))
    log.debug("reading %s", name)
    document, places = stacked(paths, overrides)
    config = _validate(document, Config, name, places)
    _check_results(config.results, name)
    return with_kept_defaults(config, paths)


def _check_results(folder: Path, config: str) -> None:
    """Check that the folder of the results exists or can be created."""
    for part in (folder, *folder.parents):
        if os.path.lexists(part):
            if not part.is_dir():
                raise ConfigError(
                    f"{config}: 'results' is {folder}, but {part} is a file", "give the name of a folder"
                )
            return


def parse_settings(text: str, section: type[SectionT]) -> SectionT:
    """Validate one section that is given as JSON or YAML text, or as the path of such a file.

    A configuration with a single data set stands for the section of that data set.

    Raises:
        ConfigError: when it is neither, or does not fit the section.
    """
    name = "--settings"
    if not text.strip() or text.lstrip().startswith("{"):
        document, lines = parse(text, name)
    elif os.path.isfile(text):
        name = text
        document, lines = read_file(Path(text), name)
    else:
        raise ConfigError(
            f"--settings is neither JSON nor a file: {text!r}", "give '{...}' or the path of a file"
        )
    places = {path: f"line {line}" for path, line in lines.items()}
    if issubclass(section, AnyDataset) and isinstance(document, dict) and "datasets" in document:
        names = list(document["datasets"] or ())
        if len(names) != 1:
            raise ConfigError(f"{name} has {len(names)} data sets", "give the section of one of them")
        document = document["datasets"][names[0]]
        places = {path[2:]: place for path, place in places.items() if path[2:]}
    return _validate(document or {}, section, name, places)


def dump_settings(section: BaseModel) -> str:
    """The section as canonical JSON, as :func:`parse_settings` reads it back."""
    if isinstance(section, ViewExtraction):
        document = section.in_use()
    else:
        document = section.model_dump(mode="json", by_alias=True)
    return json.dumps(document, sort_keys=True, separators=(",", ":"))
