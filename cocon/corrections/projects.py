"""Upgrades the records of a data set, and marks the results that a mended fault has touched.

All of it is noted in memory. A run saves the records under the data set's lock, and then its file of
defaults, which names the corrections that it has had. No job runs before that, so after a kill at any point
the next run comes to the same records.
"""

from collections.abc import Iterator
from pathlib import Path

from cocon.config import flat, merged, nested
from cocon.config.defaults import defaults_to_store, history_of
from cocon.config.keys_read import Document
from cocon.config.migrations import former_defaults
from cocon.config.schema import Config
from cocon.corrections.correction import StoredResult
from cocon.corrections.first_records import first_records
from cocon.corrections.readers_records import upgraded_record
from cocon.corrections.table import OF_0_20, all_corrections
from cocon.migrations.networks import WITHOUT_GLOBAL_BATCH
from cocon.migrations.releases import number
from cocon.workflow.records.store import FOLDER, Records, read

_FIRST_WITH_RECORDS = (0, 3, 0)
_FIRST_WITH_CORRECTIONS = (0, 20, 0)
#: A record without one of these keys is older than the key, whatever defaults its project has taken since.
_BEFORE_THEIR_KEYS = {"evaluation.finetune.as_authors": False, **WITHOUT_GLOBAL_BATCH}
#: where the records of trainings name the views that these have read
_VIEWS_READ = ("extraction", "frames", "training signals")


def upgrade(config: Config, records: Records, dataset: str) -> None:
    """Bring the records of a data set up to today's code, in memory."""
    folder = config.results / dataset
    history = history_of(folder) if dataset in config.datasets else None
    if history is None:
        return
    release = history.began_with
    is_of_former_release = history.corrections is None
    had = history.corrections or ()
    if is_of_former_release and number(release) >= _FIRST_WITH_CORRECTIONS:
        had = OF_0_20.split()
    corrections = [correction for correction in all_corrections() if correction.name not in had]
    if not (corrections or is_of_former_release):
        return

    stored = {_result_of(path, folder): read(path) for path in sorted((folder / FOLDER).rglob("*.json"))}
    stored = {name: record for name, record in stored.items() if record}  # a damaged one stays as it is
    upgraded = dict(stored)
    if is_of_former_release:
        if number(release) < _FIRST_WITH_RECORDS:
            upgraded = first_records(folder) | upgraded
        upgraded |= dict(_records_of_classifiers(folder, upgraded))
    for name, record in upgraded.items():
        result = StoredResult(config, dataset, name, flat(record.get("with", {})), release)
        upgraded[name] = _in_todays_form(record, result) if is_of_former_release else dict(record)
        if reasons := [correction.reason for correction in corrections if correction.touches(result)]:
            upgraded[name]["fault"] = "; ".join(dict.fromkeys(reasons))
    _mark_trainings_on_faulty_views(upgraded)
    for name, record in upgraded.items():
        if record != stored.get(name):
            records.adopt(f"{dataset}/{name}", record)


def defaults_after_upgrade(config: Config, dataset: str) -> Document | None:
    """Return what a data set's file of defaults holds once its records are saved, or None if it has that."""
    return defaults_to_store(config, dataset, [correction.name for correction in all_corrections()])


def _result_of(record: Path, folder: Path) -> str:
    return record.relative_to(folder / FOLDER).as_posix().removesuffix(".json")


def _in_todays_form(record: Document, result: StoredResult) -> Document:
    """Return a record that spells out the former defaults which it has left out."""
    record = dict(record)
    if record.get("code", {}).get("release") == "0.12.0":  # it hashed other statements of plugins
        record["code"] = {}
    if record.get("with"):
        former = former_defaults.schema_of(result.release) | _BEFORE_THEIR_KEYS
        former = {key: value for key, value in former.items() if _belongs_to(key, result)}
        record["with"] = merged(nested(former), record["with"])
        _replace_entries(record["with"], upgraded_record(result))
    return record


def _replace_entries(settings: Document, entries: Document, prefix: str = "") -> None:
    """Give other values to some dotted keys, in place. The name of a view may have a dot itself."""
    for key, value in settings.items():
        if isinstance(value, dict):
            settings[key] = dict(value)
            _replace_entries(settings[key], entries, f"{prefix}{key}.")
        else:
            settings[key] = entries.get(prefix + key, value)


def _belongs_to(key: str, result: StoredResult) -> bool:
    """Return whether a result may depend on a setting."""
    section = ".".join(key.split(".")[:2])
    return any(name.startswith(f"{section}.") for name in result.made_with)


def _records_of_classifiers(folder: Path, records: dict[str, Document]) -> Iterator[tuple[str, Document]]:
    """Yield a record for each fine-tuned classifier that shares that of its metrics, as up to 0.18.0."""
    for metrics, record in records.items():
        name = metrics.removesuffix(".json") + ".safetensors"
        if metrics.startswith("pretrain") or name in records or not (folder / name).is_file():
            continue
        contents = {key: content for key, content in record.get("contents", {}).items() if key == name}
        yield name, record | {"files": [str(folder / name)], "contents": contents}


def _mark_trainings_on_faulty_views(records: dict[str, Document]) -> None:
    """Mark what has learned from a faulty shard. Encoders would otherwise outlast it, as a small change."""
    shards = [name for name in records if name.startswith("shards/")]
    faulty = {shard.split("/")[1] for shard in shards if records[shard].get("fault")}
    for name, record in records.items():
        views = {view for key in _VIEWS_READ for view in record.get("with", {}).get(key) or ()}
        if faulty & views and name.endswith((".jsonl", ".safetensors")):
            record.setdefault("fault", "the frames that it has learned from were faulty")
