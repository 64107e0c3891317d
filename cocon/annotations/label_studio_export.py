"""The tasks of an export of Label Studio, as JSON or JSON-MIN, and which of their tags hold labels."""

import contextlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from cocon.annotations.annotation import Context, Export, NoAnnotationsError
from cocon.annotations.columns import named, to_type
from cocon.errors import DatasetError
from cocon.text.words import listed

TIMELINE = "timelinelabels"
#: what JSON-MIN adds to the data of a task
_ADDED = ("id", "annotator", "annotation_id", "created_at", "updated_at", "lead_time")

Json = dict[str, Any]


class Task(NamedTuple):
    """``values``: the regions and choices of its annotation by the name of their tag; None: it has none."""

    where: str
    data: Json
    values: list[tuple[str, Json]] | None


def is_full(entry: Json) -> bool:
    """Whether it is a task of the full JSON."""
    return isinstance(entry.get("data"), dict) and ("annotations" in entry or "predictions" in entry)


@contextlib.contextmanager
def malformed(where: str) -> Iterator[None]:
    """Turn what the JSON of a task lacks into a DatasetError."""
    try:
        yield
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        fault = f"it lacks {error}" if isinstance(error, KeyError) else str(error)
        raise DatasetError(
            f"{where} is not as Label Studio writes it: {fault}", "export the project again, as JSON"
        ) from None


def tasks_of(path: Path, entries: Sequence[Json], context: Context, export: Export) -> list[Task]:
    """Each with the one annotation that counts. JSON-MIN has an entry for each, and one for an open task."""
    key = "predictions" if export.predicted else "annotations"
    export.notes += ["no task is annotated, so the predictions are read"] * export.predicted
    found: dict[object, tuple[str, Json, list[Json]]] = {}
    for number, entry in enumerate(entries, start=1):
        with malformed(where := f"{path}, task {number}"):
            if isinstance(entry.get("data"), dict):
                found[where] = (
                    where,
                    entry["data"],
                    [e for e in entry.get(key) or () if not e.get("was_cancelled")],
                )
            else:
                _, _, done = found.setdefault(
                    (entry.get("id", where), str(entry.get("video"))), (where, entry, [])
                )
                if entry.get("annotation_id") not in (None, "") and not entry.get("was_cancelled"):
                    done.append(entry | {"result": _short_results(entry, context.columns.label)})
    tasks = []
    for where, data, done in found.values():
        if len(done) > 1 and "annotation_id" in done[0]:
            export.notes.append(
                "of several annotations of a task the newest is read, since JSON-MIN does not say which is "
                "the ground truth (JSON does)"
            )
        elif len(done) > 1:
            export.notes.append(f"of several {key} of a task, the ground truth or else the newest is read")
        with malformed(where):
            done.sort(key=lambda each: (bool(each.get("ground_truth")), each.get("updated_at") or ""))
            results = [result for each in done[-1:] for result in each["result"] if "value" in result]
            values = [(result.get("from_name", ""), dict(result["value"])) for result in results]
        tasks.append(Task(where, data, values if done else None))
    return tasks


def _short_results(entry: Json, asked: Sequence[str]) -> list[Json]:
    """JSON-MIN writes a single choice as it does a text of the task's data: only its name tells."""
    values = []
    for name, value in entry.items():
        if isinstance(value, list) or (isinstance(value, dict) and "choices" in value):
            values += [
                (name, each)
                for each in (value if isinstance(value, list) else [value])
                if isinstance(each, dict)
            ]
        elif isinstance(value, str) and name not in (*_ADDED, "video"):
            values.append((name, {"choices" if named([name], asked) else "field": [value]}))
    return [{"from_name": name, "value": value} for name, value in values]


def _kind(value: Json) -> str:
    if TIMELINE in value or {"labels", "start"} <= value.keys():
        return "events"
    return "boxes" if "sequence" in value else "choices" if "choices" in value else "other"


def tags_to_read(tasks: Sequence[Task], context: Context, export: Export) -> dict[str, str]:
    """The tags to read, with their kinds: those that are named, else all of events, else one of choices."""
    for task in tasks:
        kinds = {_kind(value) for _, value in task.values or ()}
        if "boxes" in kinds and "events" not in kinds and not context.columns.label:
            raise DatasetError(
                f"{task.where} has boxes, and no events", "mark events with the tag TimelineLabels"
            )
    every = [(name, _kind(value)) for task in tasks for name, value in task.values or ()]
    tags = dict(sorted(every, key=lambda tag: tag[1] == "events"))
    asked = named(
        [name for name, kind in tags.items() if kind in ("events", "choices")], context.columns.label
    )
    export.named |= asked.keys()
    events, choices = ([name for name in tags if tags[name] == kind] for kind in ("events", "choices"))
    read = list(asked.values()) or events or choices * (len(choices) == 1)
    if not read and tags:
        raise NoAnnotationsError(
            f"{export.place} has no events, only {listed(tags)}",
            "mark events with the tag TimelineLabels; or name the choices that label whole videos: "
            + to_type("label", next(iter(choices or tags))),
        )
    export.notes += [f"the labels of {listed(read)}"] * any(read)
    others = [name for name in tags if name not in read and any(n == name and k != "other" for n, k in every)]
    export.notes += [f"not read: {listed(others)}"] * bool(others)
    return {name: tags[name] for name in read}
