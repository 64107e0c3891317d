"""The tasks of an export of Label Studio, as JSON or JSON-MIN, and which of their tags hold labels."""

import contextlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from cocon.errors import DatasetError
from cocon.own.tables.columns import named, to_type
from cocon.text.words import listed
from cocon.timelines.annotations.annotation import Context, Export, NoAnnotationsError

TIMELINE = "timelinelabels"
#: The keys that JSON-MIN adds to the data of a task.
_ADDED = ("id", "annotator", "annotation_id", "created_at", "updated_at", "lead_time")

Json = dict[str, Any]


class Task(NamedTuple):
    """One recording in Label Studio.

    Attributes:
        where: the file and the number of the task, for messages.
        data: the task's data, which name its video.
        values: the tag and the value of each region or choice; None if the task is not annotated.
    """

    where: str
    data: Json
    values: list[tuple[str, Json]] | None


def is_full(entry: Json) -> bool:
    """Return whether an entry is a task of the full JSON, and not of JSON-MIN."""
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
    """Return the tasks of an export, each with the one annotation that counts.

    Args:
        path: the file, for messages.
        entries: its content. JSON has an entry per task; JSON-MIN one per annotation, or per open task.
        context: has the tags that the user has named.
        export: gets notes on the choices that were made.
    """
    by_task: dict[object, tuple[str, Json, list[Json]]] = {}
    for number, entry in enumerate(entries, start=1):
        where = f"{path}, task {number}"
        with malformed(where):
            if isinstance(entry.get("data"), dict):
                done = [one for one in entry.get("annotations") or () if not one.get("was_cancelled")]
                by_task[where] = where, entry["data"], done
            else:
                task_id = entry.get("id", where), str(entry.get("video"))
                _, _, done = by_task.setdefault(task_id, (where, entry, []))
                if entry.get("annotation_id") not in (None, "") and not entry.get("was_cancelled"):
                    done.append(entry | {"result": _short_results(entry, context.columns.label)})
    tasks = []
    for where, data, done in by_task.values():
        if len(done) > 1 and "annotation_id" in done[0]:
            export.notes.append(
                "of several annotations of a task the newest is read, since JSON-MIN does not say which is "
                "the ground truth (JSON does)"
            )
        elif len(done) > 1:
            export.notes.append(
                "of several annotations of a task, the ground truth or else the newest is read"
            )
        with malformed(where):
            tasks.append(Task(where, data, _final_values(done) if done else None))
    return tasks


def _final_values(annotations: list[Json]) -> list[tuple[str, Json]]:
    """Return the tags and values of the annotation that is the ground truth, or else of the newest."""

    def rank(annotation: Json) -> tuple[bool, str]:
        return bool(annotation.get("ground_truth")), annotation.get("updated_at") or ""

    results = max(reversed(annotations), key=rank)["result"]
    return [(result.get("from_name", ""), dict(result["value"])) for result in results if "value" in result]


def _short_results(entry: Json, asked: Sequence[str]) -> list[Json]:
    """Return the results of an entry of JSON-MIN in the form of the full JSON."""
    values = []
    for name, value in entry.items():
        if isinstance(value, list):
            values += [(name, region) for region in value if isinstance(region, dict)]
        elif isinstance(value, dict) and "choices" in value:
            values.append((name, value))
        elif isinstance(value, str) and name not in (*_ADDED, "video"):
            # A single choice looks like a text of the task's data, so only the user can tell them apart.
            kind = "choices" if named([name], asked) else "field"
            values.append((name, {kind: [value]}))
    return [{"from_name": name, "value": value} for name, value in values]


def _kind(value: Json) -> str:
    if TIMELINE in value or {"labels", "start"} <= value.keys():
        return "events"
    if "sequence" in value:
        return "boxes"
    return "choices" if "choices" in value else "other"


def tags_to_read(tasks: Sequence[Task], context: Context, export: Export) -> dict[str, str]:
    """Return the kind of each tag to read: the named ones, or else all of events, or the only choice.

    Args:
        tasks: the tasks of an export.
        context: has the tags that the user has named.
        export: gets notes on which tags are read.

    Raises:
        DatasetError: the tasks have boxes or other tags, but no events.
    """
    for task in tasks:
        kinds = {_kind(value) for _, value in task.values or ()}
        if "boxes" in kinds and "events" not in kinds and not context.columns.label:
            raise DatasetError(
                f"{task.where} has boxes, and no events", "mark events with the tag TimelineLabels"
            )
    uses = [(name, _kind(value)) for task in tasks for name, value in task.values or ()]
    tags = dict(sorted(uses, key=lambda tag: tag[1] == "events"))
    asked = named(
        [name for name, kind in tags.items() if kind in ("events", "choices")], context.columns.label
    )
    export.named |= asked.keys()
    events = [name for name, kind in tags.items() if kind == "events"]
    choices = [name for name, kind in tags.items() if kind == "choices"]
    read = list(asked.values()) or events
    if not read and len(choices) == 1:
        read = choices
    if not read and tags:
        raise NoAnnotationsError(
            f"{export.place} has no events, only {listed(tags)}",
            "mark events with the tag TimelineLabels; or name the choices that label whole videos: "
            + to_type("label", next(iter(choices or tags))),
        )
    if any(read):
        export.notes.append(f"the labels of {listed(read)}")
    with_labels = {name for name, kind in uses if kind != "other"}
    if others := [name for name in tags if name in with_labels and name not in read]:
        export.notes.append(f"not read: {listed(others)}")
    return {name: tags[name] for name in read}
