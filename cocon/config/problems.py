"""Converts pydantic's errors into sentences: the key, the line, and the key that was probably meant."""

import difflib
import re
from collections.abc import Mapping
from typing import Any, get_args, get_origin

from pydantic import BaseModel, RootModel, ValidationError

from cocon.config.reading import Location
from cocon.config.typed import Unclear

#: pydantic's words in messages, and plainer ones
_WORDS = {
    "a valid tuple": "a list",
    "^(input|list|tuple|string) should": "must",
    " after validation": "",
    ", unable to (parse|interpret).*": "",
    "a valid integer": "a whole number",
    "a valid number": "a number",
    "a valid boolean": "true or false",
    r"greater than or equal to (\S+)": r"\1 or more",
    r"less than or equal to (\S+)": r"\1 or less",
    "greater than": "more than",
}


def _models_in(annotation: Any) -> list[type[BaseModel]]:
    """All model classes that an annotation can hold."""
    if isinstance(annotation, type) and issubclass(annotation, RootModel):
        return _models_in(annotation.model_fields["root"].annotation)
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return [annotation]
    return [model for argument in get_args(annotation) for model in _models_in(argument)]


def _models_at(section: type[BaseModel], path: Location) -> list[type[BaseModel]]:
    """What can stand at ``path`` below ``section``."""
    models = _models_in(section)
    for step in path:
        found = []
        for model in models:
            for name, field in model.model_fields.items():
                if step in (name, field.alias):
                    found += _models_in(field.annotation)
        if found:  # otherwise the step is a free name (of a data set, a recipe) or a union's tag
            models = found
    return models


def _keys_of(models: list[type[BaseModel]]) -> set[str]:
    return {field.alias or name for model in models for name, field in model.model_fields.items()}


def known_keys(section: type[BaseModel], path: Location) -> list[str]:
    """The keys that are allowed at ``path`` below ``section``; one entry per alternative's field."""
    return sorted(_keys_of(_models_at(section, path)))


def _is_name(section: type[BaseModel], path: Location) -> bool:
    """Whether the last step is a name that the user chose: of a data set, a recipe."""
    fields = (
        [model.model_fields.get(str(path[-2])) for model in _models_at(section, path[:-2])]
        if path[1:]
        else []
    )
    return any(field is not None and get_origin(field.annotation) is dict for field in fields)


def _owner(section: type[BaseModel], path: Location, value: Any) -> str:
    """The section beside an unknown key that it belongs into; empty if there is none."""
    for model in _models_at(section, path[:-1]):
        for name, field in model.model_fields.items():
            keys = _keys_of(_models_in(field.annotation))
            if get_origin(field.annotation) is dict:  # its keys are names: of data sets, of recipes
                if isinstance(value, Mapping) and value and set(value) <= keys:
                    return name
            elif path[-1] in keys:
                return name
    return ""


def _in_document(path: Location, document: Any) -> Location:
    """Drop the steps that pydantic adds (tags of a union, [key]) and that do not stand in the document."""
    steps: list[int | str] = []
    path = path[:-1] if path[-1:] == ("[key]",) else path
    for position, step in enumerate(path):
        is_last = position == len(path) - 1
        if isinstance(document, Mapping) and (step in document or is_last):
            steps.append(step)
            document = document.get(step)
        elif isinstance(document, list | tuple) and isinstance(step, int) and step < len(document):
            steps.append(step)
            document = document[step]
    return tuple(steps)


def _where(path: Location, places: Mapping[Location, str]) -> str:
    """The place of a key, or of the section or list that contains it."""
    known = next((places[path[:n]] for n in range(len(path), 0, -1) if path[:n] in places), "")
    return f"{known}: " if known else ""


def _of_lists(errors: list[Any]) -> list[Any]:
    """One finding for a list with too few or too many values; pydantic has one for each that is missing."""
    found: dict[Location, Any] = {}
    for error in errors:
        path = tuple(error["loc"])
        if error["type"] == "too_short" and any(e["loc"][:-1] == path for e in errors):
            continue  # what is wrong in the list was not counted
        value = error["input"]
        if (
            error["type"] == "missing"
            and path
            and isinstance(path[-1], int)
            and isinstance(value, list | tuple)
        ):
            length = max(path[-1] + 1, found.get(path[:-1], {}).get("length", 0))
            found[path[:-1]] = {"type": "wrong_length", "loc": path[:-1], "input": value, "length": length}
        elif error["type"] == "too_long" and error["ctx"].get("field_type") == "Tuple":
            found[path] = {**error, "type": "wrong_length", "length": error["ctx"]["max_length"]}
        else:
            found[(*path, error["type"])] = error
    return [{"msg": "", **error} for error in found.values()]


def sentence(error: Any, section: type[BaseModel], document: Any, places: Mapping[Location, str]) -> str:
    """One line for one finding of pydantic."""
    path = _in_document(error["loc"], document)
    key = ".".join(map(str, path)) or "(the whole file)"
    message = error["msg"].removeprefix("Value error, ")
    if not path and error["type"] == "value_error":  # a check of several sections: it begins with the key
        named = tuple(message.partition(" ")[0].rstrip(":").split("."))
        return f"{_where(named, places)}{message}"
    where = _where(path, places)
    if error["type"] == "extra_forbidden":
        if owner := _owner(section, path, error["input"]):
            return f"{where}unknown key '{key}'; indent it below '{owner}:'"
        allowed = known_keys(section, path[:-1])
        near = difflib.get_close_matches(str(path[-1]), allowed, n=1, cutoff=0.5)
        meant = f"did you mean '{near[0]}'?" if near else f"known keys: {', '.join(allowed)}"
        return f"{where}unknown key '{key}'; {meant}"
    if error["type"] == "missing":
        return f"{where}'{key}' is missing"
    if error["type"] in ("union_tag_not_found", "union_tag_invalid"):
        path = (*path, error["ctx"]["discriminator"].strip("'"))
        fields = [model.model_fields[str(path[-1])] for model in _models_at(section, path[:-1])]
        kinds = ", ".join(str(kind) for field in fields for kind in get_args(field.annotation))
        kind = error["input"].get(path[-1])
        state = f"is {kind!r}" if kind else "is empty" if path[-1] in error["input"] else "is missing"
        return f"{_where(path, places)}'{'.'.join(map(str, path))}' {state}; it can be: {kinds}"
    if error["type"] in ("dict_type", "model_type", "model_attributes_type"):
        if _is_name(section, path) and path[-1] in known_keys(section, path[:-1]):
            return f"{where}'{key}': indent '{path[-1]}' below a name, for instance 'mine:'"
        return f"{where}'{key}' needs keys of its own; indent them below it"
    if error["input"] is None:
        return f"{where}'{key}' is empty; write a value, or leave the key out"
    if error["type"] == "string_pattern_mismatch":
        known = [model.model_fields.get(str(path[-1])) for model in _models_at(section, path[:-1])]
        meaning = next((field.description for field in known if field and field.description), "")
        return f"{where}'{key}' cannot be {error['input']!r}; it is: {meaning}"
    if error["type"] == "wrong_length":
        return f"{where}'{key}' must have {error['length']} values (it has {len(error['input'])})"
    message = message[:1].lower() + message[1:]
    for pydantics, ours in _WORDS.items():
        message = re.sub(pydantics, ours, message)
    value: Any = error["input"]
    if isinstance(value, Unclear):
        value, message = value.value, value.reason
    shown = f" (it is {repr(value)[:200]})" if isinstance(value, str | int | float) else ""
    mark = "" if message.startswith("must ") else ":"
    return f"{where}'{key}'{mark} {message}{shown}"


def sentences(
    error: ValidationError, section: type[BaseModel], document: Any, places: Mapping[Location, str]
) -> list[str]:
    """All findings of pydantic.

    Args:
        error: what it found.
        section: that the document was to be.
        document: that was read.
        places: where each key stands, for instance "line 3".
    """
    errors = _of_lists(error.errors(include_url=False))
    found: dict[str, str] = {}
    for item in errors:
        line = sentence(item, section, document, places)
        key, must_be, kind = line.partition(" must be ")
        if must_be and key in found:  # one of several types: a number, or a word
            found[key] = f"{found[key].partition(' (it is ')[0]} or {kind}"
        else:
            found[key if must_be else line] = line
    return list(found.values())
