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
    found = {}
    for path in paths:
        with (
            missing.on_failure(f"The figures {path} cannot be read"),
            reading(path, "file of figures", DatasetError, missing="", damaged=""),
        ):
            found[path.name] = read_object(path)
    tables = []
    for view in inputs.views:
        with missing.on_failure(f"The figures of {view} cannot be shown"):
            backends = [one for one in found.get(BACKENDS, {}).get("backends", []) if one["view"] == view]
            tables += list(_tables(view, found.get(SCORES, {}), backends))
    return {"tables": tables} if paths else {}


def _tables(view: str, scores: Mapping[str, Any], backends: list[dict[str, Any]]) -> Iterator[Values]:
    """This run and the backends of a view; then these on videos of several persons, if compared on such."""
    measures, rows = _MEASURES.get(view, {}), []
    if view in scores and measures:
        if view == "flow":
            rows.append(_row("no flow at all", scores[view], [f"{key}, still" for key in measures]))
        rows.append(_row("this run", scores[view], measures))
    ran = [one for one in backends if not one["absent"]]
    rows += [_row(one["backend"], one["figures"], measures, one["ms_per_frame"]) for one in ran]
    absent = [(one["backend"], one["absent"]) for one in backends if one["absent"]]
    yield {"title": view, "columns": measures.values(), "rows": rows, "absent": absent}
    measures = _MEASURES_OF_SEVERAL.get(view, {})
    rows = [_row(one["backend"], one["several"], measures) for one in ran if measures and one.get("several")]
    yield {
        "title": f"{view}, two persons in a frame",
        "columns": measures.values(),
        "rows": rows,
        "absent": [],
    }


def _row(name: str, figures: Mapping[str, Any], keys: Iterable[str], cost: object = None) -> Values:
    """One backend, or this run; ``cost`` is CPU milliseconds per frame, None where it was not measured."""
    numbers = [number(figures[key]) for key in keys]
    return {"name": name, "numbers": numbers, "cost": None if cost is None else number(cost)}
