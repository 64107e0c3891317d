"""Converts pydantic's errors into sentences: the key, the line, and the key that was probably meant."""

import difflib
import re
from collections.abc import Mapping, Sequence
from typing import Any, TypeVar, get_args, get_origin

from pydantic import BaseModel, RootModel, ValidationError
from pydantic.fields import FieldInfo

from cocon.config.schema.base import Extensible
from cocon.config.schema.datasets import FolderDataset, PluginDataset
from cocon.config.typed import Unclear
from cocon.errors import ConfigError
from cocon.registry.parts import missing_part

SectionT = TypeVar("SectionT", bound=BaseModel)
_Path = tuple[int | str, ...]

#: pydantic's words in messages, and plainer ones
_PLAINER_WORDS = {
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


def validated(
    section: type[SectionT], document: Any, name: str, places: Mapping[str, str], *, lenient: bool = False
) -> SectionT:
    """Validate a document, and return it as a section.

    Args:
        section: the class of the section.
        document: the parsed settings.
        name: the names of its files, for messages.
        places: the location of each dotted key, such as "line 3".
        lenient: whether a configuration sets inconsistent parts aside, and keeps their errors for later.

    Raises:
        ConfigError: the document is invalid. The message has a line for each problem.
    """

    def error_for(fault: str) -> ConfigError:
        return _error(name, [_located(fault, places)])

    try:
        return section.model_validate(document, context=error_for if lenient else None)
    except ValidationError as invalid:
        errors = invalid.errors(include_url=False)
    except UnicodeEncodeError as refused:  # pydantic cannot pass on a sentence that quotes such a name
        raise ConfigError(f"{name} has a name that is not in UTF-8: {refused.object!a}") from None
    line_by_subject: dict[str, str] = {}
    for error in errors:
        if _is_redundant(error, errors):
            continue
        line = _sentence(error, section, document, places)
        subject, must_be, kind = line.partition(" must be ")
        # Merge the errors for the alternatives of a union, such as a number or a word.
        if must_be and subject in line_by_subject:
            line = f"{line_by_subject[subject].partition(' (it is ')[0]} or {kind}"
        line_by_subject[subject] = line
    raise _error(name, list(line_by_subject.values()))


def name_missing_part(stored: object, invalid: ValidationError) -> None:
    """Raise a ``CheckpointError`` if the settings in a stored file name an unknown encoder or backend."""
    for error in invalid.errors():
        if error["type"] == "literal_error" and error["loc"][-1:] == ("encoder",):
            raise missing_part(stored, "encoder", error["input"]) from invalid
        if error["type"] == "literal_error" and error["loc"][-1:] == ("backend",):
            raise missing_part(stored, "backend", error["input"]) from invalid


def _error(name: str, lines: Sequence[str]) -> ConfigError:
    listed = "\n".join(f"    {line}" for line in lines)
    return ConfigError(f"{name} has {len(lines)} problem{'s' * (len(lines) > 1)}:\n{listed}")


def _located(fault: str, places: Mapping[str, str]) -> str:
    """Prefix a sentence that begins with a key with that key's location."""
    return _where(fault.partition(" ")[0].rstrip(":"), places) + fault


def _is_redundant(error: Any, errors: Sequence[Any]) -> bool:
    """Return whether an error about the length of a list merely follows from another error."""
    path = error["loc"]
    others = (other["loc"] for other in errors)
    if error["type"] == "missing" and isinstance(path[-1], int):  # there is one for each missing value
        return (*path[:-1], path[-1] + 1) in others
    # pydantic does not count invalid items, and so also reports their list as too short.
    return error["type"] == "too_short" and any(other[:-1] == path for other in others)


def _sentence(error: Any, section: type[BaseModel], document: Any, places: Mapping[str, str]) -> str:
    """Convert one of pydantic's errors to a line for the user."""
    kind = error["type"]
    value = error["input"]
    message: str = error["msg"].removeprefix("Value error, ")
    path = _in_document(error["loc"], document)
    if not path and kind == "value_error":  # a check of several sections: it begins with the key
        return _located(message, places)
    if kind.startswith("union_tag_"):
        path = (*path, error["ctx"]["discriminator"].strip("'"))
    key = ".".join(map(str, path)) or "(the whole file)"
    where = _where(key, places)
    siblings = _fields_at(section, path[:-1])
    known = sorted({name for name, _ in siblings})
    fields = [field for name, field in siblings if (name,) == path[-1:]]
    match kind:
        case "extra_forbidden":
            if owner := next((name for name, field in siblings if _belongs_into(field, path[-1], value)), ""):
                return f"{where}unknown key '{key}'; indent it below '{owner}:'"
            near = difflib.get_close_matches(str(path[-1]), known, n=1, cutoff=0.5)
            advice = f"did you mean '{near[0]}'?" if near else f"known keys: {', '.join(known)}"
            return f"{where}unknown key '{key}'; {advice}"
        case "missing" if isinstance(error["loc"][-1], str):
            return f"{where}'{key}' is missing"
        case "missing" | "too_long":
            length = error["loc"][-1] + 1 if kind == "missing" else error["ctx"]["max_length"]
            return f"{where}'{key}' must have {length} values (it has {len(value)})"
        case "union_tag_not_found" | "union_tag_invalid":
            tags = [str(tag) for field in fields for tag in get_args(field.annotation)]
            if path[-1] == "kind":
                tags += PluginDataset.added_keys()
            tag = value.get(path[-1])
            if tag:
                state = f"is {tag!r}"
            elif path[-1] in value:
                state = "is empty"
            else:
                state = "is missing"
            return f"{where}'{key}' {state}; it can be: {', '.join(tags)}"
        case "dict_type" | "model_type" | "model_attributes_type":
            if fields and _is_name(section, path):
                return f"{where}'{key}': indent '{path[-1]}' below a name, for instance 'mine:'"
            return f"{where}'{key}' needs keys of its own; indent them below it"
        case _ if value is None:
            return f"{where}'{key}' is empty; write a value, or leave the key out"
        case "string_pattern_mismatch":
            meaning = next((field.description for field in fields), "")
            return f"{where}'{key}' cannot be {value!r}; it is: {meaning}"
    message = message[:1].lower() + message[1:]
    for pattern, replacement in _PLAINER_WORDS.items():
        message = re.sub(pattern, replacement, message)
    if isinstance(value, Unclear):
        message = value.reason
        value = value.value
    shown = f" (it is {repr(value)[:200]})" if isinstance(value, str | int | float) else ""
    colon = "" if message.startswith("must ") else ":"
    return f"{where}'{key}'{colon} {message}{shown}"


def _in_document(path: _Path, document: Any) -> _Path:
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


def _where(key: str, places: Mapping[str, str]) -> str:
    """Return the location of a dotted key, or of the nearest section or list around it, as a prefix."""
    while key and key not in places:
        key = key.rpartition(".")[0]
    return f"{places[key]}: " if key else ""


def _fields_in(annotation: Any) -> list[tuple[str, FieldInfo]]:
    """Return the keys and fields of all sections that a type annotation can hold."""
    if isinstance(annotation, type) and issubclass(annotation, RootModel):
        return _fields_in(annotation.model_fields["root"].annotation)
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        fields = [(field.alias or name, field) for name, field in annotation.model_fields.items()]
        return fields + [
            (key, FieldInfo.from_annotation(kind)) for key, kind in _added_to(annotation).items()
        ]
    return [entry for argument in get_args(annotation) for entry in _fields_in(argument)]


def _added_to(section: type[BaseModel]) -> dict[str, Any]:
    """Return the types of the keys that plugins add to a section, or to its alternatives."""
    if section is FolderDataset:  # the union of the kinds lists only ours
        return PluginDataset.added_keys()
    return section.added_keys() if issubclass(section, Extensible) else {}


def _fields_at(section: type[BaseModel], path: _Path) -> list[tuple[str, FieldInfo]]:
    """Return the keys and fields that are allowed at ``path`` below a section, in any alternative."""
    fields = _fields_in(section)
    for step in path:
        below = [entry for name, field in fields if name == step for entry in _fields_in(field.annotation)]
        fields = below or fields  # otherwise the step is a free name (of a data set, a recipe)
    return fields


def _is_name(section: type[BaseModel], path: _Path) -> bool:
    """Return whether a path ends in a name that the user has chosen, such as that of a data set."""
    tables = [name for name, field in _fields_at(section, path[:-2]) if get_origin(field.annotation) is dict]
    return len(path) > 1 and path[-2] in tables


def _belongs_into(field: FieldInfo, key: int | str, value: Any) -> bool:
    """Return whether an unknown key and its value would fit into a sibling section."""
    keys = {name for name, _ in _fields_in(field.annotation)}
    if get_origin(field.annotation) is dict:  # its keys are names: of data sets, of recipes
        return isinstance(value, Mapping) and bool(value) and set(value) <= keys
    return key in keys
