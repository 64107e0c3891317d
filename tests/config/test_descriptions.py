"""Every key says what it means, numbers say of what they are, and tables by view have all views."""

import importlib
import inspect
import re
from typing import Any, get_args

import pytest
from pydantic.fields import FieldInfo

from cocon.config.schema import Section

#: sections that commands take, and that they write into files
ELSEWHERE = (
    "cocon.commands.ablation",
    "cocon.training.pretrain",
    "cocon.evaluation.settings",
    "cocon.evaluation.paper",
    "cocon.report.settings",
    "cocon.export.config",
    "cocon.inference.saved_model.config",
    "cocon.inference.saved_model.write",
)
UNIT = re.compile(
    r"\bpx\b|Hz|MB\b|minutes|epochs|steps|frames|blocks|clips|videos|batches|crops|persons|people|classes|cores|threads"
    r"|processes|machines|files|levels|warps|iterations|rounds|resamples|repetitions|channels|windows"
    r"|checkpoints|shards|passes over|fraction|part of|probability|score|weight|multiple|factor|number|tau of"
    r"|width /|seed|quality|distance|learning rate|norm|C of|relative to|k of|without unit"
)


def sections(base: type[Section] = Section) -> list[type[Section]]:
    found = [section for section in base.__subclasses__() if section.__module__.startswith("cocon.")]
    return [*found, *(below for section in found for below in sections(section))]


@pytest.fixture(scope="module")
def fields() -> dict[tuple[type[Section], str], FieldInfo]:
    """Each key of each section of the project."""
    for module in ELSEWHERE:
        importlib.import_module(module)
    return {(section, key): field for section in sections() for key, field in section.model_fields.items()}


def holds(annotation: Any, *types: type) -> bool:
    """Whether a value of an annotation can be, or have in it, one of these types."""
    if isinstance(annotation, type) and not get_args(annotation):
        return issubclass(annotation, types) and not issubclass(annotation, bool)
    return any(holds(argument, *types) for argument in get_args(annotation))


def fault(field: FieldInfo) -> str:
    """What is wrong with the description of a key; empty: nothing."""
    annotation, text = field.annotation, field.description or ""
    if isinstance(annotation, type) and issubclass(annotation, Section):
        return "" if text or inspect.getdoc(annotation) else "neither it nor its section has a description"
    if len(text) <= 8:
        return "no description"
    if text.endswith(".") and not text.endswith("..."):
        return "a full stop after a part of a sentence"
    if holds(annotation, int, float) and not UNIT.search(text):
        return f"a number of what? {text}"
    return ""


def test_every_key_says_what_it_means(fields: dict) -> None:
    assert len(fields) > 400
    assert {key: found for key, field in fields.items() if (found := fault(field))} == {}


def test_every_table_by_view_is_completed(fields: dict) -> None:
    tables = [key for key, field in fields.items() if isinstance(field.default, dict) and field.default]
    assert {name for _, name in tables} == {"crop", "ensemble"}
    for section, name in tables:
        given = section.model_validate({name: {"flow": 7}})
        assert getattr(given, name) == fields[section, name].default | {"flow": 7}
