"""The folders in which runs keep how they were made: ``<results>/<data set>/runs/<time>/``.

* ``settings.yaml``: see :mod:`cocon.config.kept`.
* ``files/``: copies of the plugins, the tables and the ledgers.
* ``changes.patch``: the uncommitted changes of this code, if there were any.

No later run changes such a folder. The record of each result names the run that has made it.

A repetition reads the copies if the originals have changed or are gone. It pretrains on all clips of its
table, even if the kept run had reused encoders of fewer clips. A password has to be given by ``--config``.
"""

from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any

import yaml

from cocon.config.kept import read_made
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.errors import CoConError
from cocon.workflow.records.store import FOLDER, read

RUNS = "runs"
SETTINGS = "settings.yaml"
#: the words for the code of a result whose run is not known, as after an upgrade
UNKNOWN_CODE = "not recorded"


def settings_file(results: Path, run: str) -> Path | None:
    """Return the settings that a run has kept in a data set's folder of results, or None if it has none."""
    file = results / RUNS / run / SETTINGS
    return file if run and file.is_file() else None


def code_of_run(results: Path, run: str) -> str:
    """Return the release and the git revision of a run in words, given a data set's folder of results."""
    with suppress(CoConError, OSError):
        if file := settings_file(results, run):
            return _code_in(file.absolute())
    return UNKNOWN_CODE


@lru_cache(maxsize=64)  # a run trains many encoders
def _code_in(file: Path) -> str:
    return read_made(file).code


@lru_cache(maxsize=64)  # a run extracts many shards
def classes_of_run(results: Path, run: str, dataset: str) -> frozenset[str]:
    """Return the key ``classes`` that a data set had in a run; none if it was whole, or that is unknown."""
    with suppress(CoConError, OSError, yaml.YAMLError, LookupError, TypeError):
        if file := settings_file(results, run):
            return frozenset(as_snakemake_reads(file)["datasets"][dataset]["classes"])
    return frozenset()


def records_of_trainings(encoders: Path) -> dict[str, dict[str, Any]]:
    """Return the records of the trainings in a data set's folder ``pretrain``.

    Their names are those of their pretrainings, and in stage 1 also of their views: ``stage1/rgb``.
    """
    records = {}
    for file in sorted((encoders.parent / FOLDER / encoders.name).glob("*/*log.jsonl.json")):
        view = file.name.removesuffix("log.jsonl.json").removesuffix(".")
        records[f"{file.parent.name}/{view}".removesuffix("/")] = read(file)
    return records
