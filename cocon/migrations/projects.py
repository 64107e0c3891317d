"""Upgrades the records of a data set, and marks the results that a mended fault has touched.

All of it is noted in memory. A run saves the records under the data set's lock, and then its file of
defaults, which says that the upgrade is complete. No job runs before that, so after a kill at any point the
next run comes to the same records.
"""

from collections.abc import Iterator
from pathlib import Path

from cocon.config import flat, merged, nested
from cocon.config.keys_read import Document
from cocon.config.schema import Config
from cocon.migrations import former_defaults
from cocon.migrations.correction import StoredResult, number
from cocon.migrations.defaults import corrected_up_to
from cocon.migrations.first_records import first_records
from cocon.migrations.readers_records import upgraded_record
from cocon.versions import __version__
from cocon.workflow.records.store import FOLDER, Records, read

_FIRST_WITH_RECORDS = (0, 3, 0)
#: A record without one of these keys is older than the key, whatever defaults its project has taken since.
_BEFORE_THEIR_KEYS = {"evaluation.finetune.as_authors": False, **former_defaults.WITHOUT_GLOBAL_BATCH}
#: where the records of trainings name the views that these have read
_VIEWS_READ = ("extraction", "frames", "training signals")


def upgrade(config: Config, records: Records, dataset: str) -> None:
    """Bring the records of a data set up to today's release, in memory."""
    folder = config.results / dataset
    release = corrected_up_to(folder) if dataset in config.datasets else None
    if release is None or number(release) >= number(__version__):
        return
    from cocon.migrations.corrections import CORRECTIONS  # few runs need what it imports

    stored = {_result_of(path, folder): read(path) for path in sorted((folder / FOLDER).rglob("*.json"))}
    stored = {name: record for name, record in stored.items() if record}  # a damaged one stays as it is
    upgraded = dict(stored)
    if number(release) < _FIRST_WITH_RECORDS:
        upgraded = first_records(folder) | upgraded
    upgraded |= dict(_records_of_classifiers(folder, upgraded))
    corrections = [correction for correction in CORRECTIONS if number(release) < number(correction.release)]
    for name, record in upgraded.items():
        result = StoredResult(config, dataset, name, flat(record.get("with", {})), release)
        upgraded[name] = _in_todays_form(record, result)
        if reasons := [correction.reason for correction in corrections if correction.touches(result)]:
            upgraded[name]["fault"] = "; ".join(dict.fromkeys(reasons))
    _mark_trainings_on_faulty_views(upgraded)
    for name, record in upgraded.items():
        if record != stored.get(name):
            records.adopt(f"{dataset}/{name}", record)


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
