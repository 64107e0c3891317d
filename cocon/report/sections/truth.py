"""Errors of the extracted views against ground truth, if it is known (the embedded demo)."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from cocon.errors import DatasetError
from cocon.files.checked import number, read_object, reading
from cocon.report.inputs import Inputs, Missing, Values

#: what ``view-extractors score`` measured on the shards of this run
SCORES = "scores.json"
#: what ``view-extractors compare`` measured of every installed backend
BACKENDS = "backends.json"
_MEASURES = {
    "flow": {
        "end-point error": "end-point error, px",
        "end-point error on the person": "on the person, px",
    },
    "mask": {"IoU": "IoU"},
    "pose": {"detection rate": "detection rate", "PCK@0.2": "PCK@0.2"},
}
_MEASURES_OF_SEVERAL = {
    "mask": {
        "IoU": "IoU",
        "persons covered": "persons covered",
        "persons covered, the smaller": "the smaller",
    },
    "pose": {
        "persons found": "persons found",
        "persons found, the smaller": "the smaller",
        "false persons per frame": "false per frame",
        "PCK@0.2": "PCK@0.2",
    },
}


def section(inputs: Inputs, missing: Missing) -> Values:
    """Read the two files of figures; nothing where neither exists, as for every data set but the demo."""
    paths = [path for path in (inputs.results / SCORES, inputs.results / BACKENDS) if path.exists()]
    documents = {}
    for path in paths:
        with (
            missing.on_failure(f"The figures {path} cannot be read"),
            reading(path, "file of figures", DatasetError, missing="", damaged=""),
        ):
            documents[path.name] = read_object(path)
    tables = []
    for view in inputs.views:
        with missing.on_failure(f"The figures of {view} cannot be shown"):
            backends = [
                entry for entry in documents.get(BACKENDS, {}).get("backends", []) if entry["view"] == view
            ]
            tables += list(_tables(view, documents.get(SCORES, {}), backends))
    return {"tables": tables} if paths else {}


def _tables(view: str, scores: Mapping[str, Any], backends: list[dict[str, Any]]) -> Iterator[Values]:
    """Yield the table of this run and of a view's backends, and then that on videos of two persons."""
    measures = _MEASURES.get(view, {})
    rows = []
    if view in scores and measures:
        if view == "flow":
            rows.append(_row("no flow at all", scores[view], [f"{key}, still" for key in measures]))
        rows.append(_row("this run", scores[view], measures))
    ran = [entry for entry in backends if not entry["absent"]]
    rows += [_row(entry["backend"], entry["figures"], measures, entry["ms_per_frame"]) for entry in ran]
    absent = [(entry["backend"], entry["absent"]) for entry in backends if entry["absent"]]
    yield {"title": view, "columns": measures.values(), "rows": rows, "absent": absent}
    measures = _MEASURES_OF_SEVERAL.get(view, {})
    rows = [
        _row(entry["backend"], entry["several"], measures)
        for entry in ran
        if measures and entry.get("several")
    ]
    yield {
        "title": f"{view}, two persons in a frame",
        "columns": measures.values(),
        "rows": rows,
        "absent": [],
    }


def _row(name: str, figures: Mapping[str, Any], keys: Iterable[str], cost: object = None) -> Values:
    """Return the row of a backend or of this run; ``cost`` is CPU milliseconds per frame, if measured."""
    numbers = [number(figures[key]) for key in keys]
    return {"name": name, "numbers": numbers, "cost": None if cost is None else number(cost)}
