"""The base class of all sections of the configuration, and the types that their keys share."""

import re
from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self, get_args

from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    TypeAdapter,
    ValidationError,
    WrapValidator,
    field_validator,
    model_validator,
)
from pydantic_core import InitErrorDetails, PydanticKnownError

from cocon.config.typed import as_meant
from cocon.registry.backends import BACKENDS
from cocon.registry.parts import Kind, parts_of
from cocon.registry.views import VIEWS


def name_in(table: Callable[[], Collection[str]]) -> Any:
    """Return the type of a name in a table. It lists our own, and accepts those that plugins add later."""

    def known_name(value: Any, _: Any) -> str:
        if isinstance(value, str) and value in table():
            return value
        *others, last = map(repr, table())
        expected = f"{', '.join(others)} or {last}" if others else last
        raise PydanticKnownError("literal_error", {"expected": expected})

    return Annotated[Literal[tuple(table())], WrapValidator(known_name)]


if TYPE_CHECKING:
    ViewName = str
else:
    ViewName = name_in(VIEWS.keys)
Fraction = Annotated[float, Field(ge=0, le=1)]
PositiveInt = Annotated[int, Field(ge=1)]
PositiveFloat = Annotated[float, Field(gt=0)]
Range = tuple[PositiveFloat, PositiveFloat]

_NAME = r"^[A-Za-z0-9][A-Za-z0-9_.-]*$"
_NAME_LENGTH = 40


def _check_name(value: Any) -> Any:
    if isinstance(value, str) and not (re.fullmatch(_NAME, value) and len(value) <= _NAME_LENGTH):
        raise ValueError(
            f"a name has at most {_NAME_LENGTH} characters, A-Z, a-z, 0-9, '_', '-' and '.', and begins with "
            "a letter or a digit: it becomes a part of file names and targets"
        )
    return value


def _check_folder_path(value: Any) -> Any:
    if isinstance(value, str | Path) and not re.fullmatch(r"[^-{}<>\x00-\x1f][^{}<>\x00-\x1f]*", str(value)):
        raise ValueError(
            "a folder that Snakemake and its commands write to must not be empty, begin with '-', or have "
            "'{', '}', '<', '>' or control characters in its path"
        )
    return value


def by_kind(key: str) -> BeforeValidator:
    """Return a validator that ignores case and surrounding spaces in the discriminator of a union."""

    def lower(value: Any) -> Any:
        kind = value.get(key) if isinstance(value, Mapping) else None
        return {**value, key: kind.strip().lower()} if isinstance(kind, str) else value

    return BeforeValidator(lower)


#: A folder that is part of the paths of rules.
Place = Annotated[Path, BeforeValidator(_check_folder_path)]
#: The name of a data set, a recipe, an ablation, a protocol or a split.
Name = Annotated[str, Field(pattern=_NAME, max_length=_NAME_LENGTH), BeforeValidator(_check_name)]


def completed_by(usual: Mapping[str, Any]) -> BeforeValidator:
    """Return a validator that fills the missing views of a dictionary with their usual values."""

    def completed(value: Any) -> Any:
        return {**usual, **value} if isinstance(value, Mapping) else value

    return BeforeValidator(completed)


def _complete_schema(schema: dict[str, Any], section: type["Section"]) -> None:
    schema["additionalProperties"] = False  # the published schema knows no plugins
    for key in section.of_jobs:
        del schema["properties"][key]


class Section(BaseModel):
    """Base of all sections: immutable; an unknown key, a name twice in a list, and NaN are errors.

    Attributes:
        of_jobs: keys that only the ``--settings`` of a command have here, and a configuration under ``jobs``.
        as_default: further values that count as defaults when settings are compared, so that results which
            were made with them stay valid.
    """

    model_config = ConfigDict(
        extra="forbid",
        frozen=True,
        allow_inf_nan=False,
        json_schema_extra=_complete_schema,
        protected_namespaces=(),  # before 2.10, pydantic warns of keys that begin with model_
    )
    of_jobs: ClassVar[frozenset[str]] = frozenset()
    as_default: ClassVar[Mapping[str, Any]] = {}

    @property
    def idle(self) -> dict[str, str]:
        """The keys that have no effect because of the values of other keys, each with the reason."""
        return {}

    # This validates the whole model, because pydantic allows no field validator on a discriminator.
    @model_validator(mode="before")
    @classmethod
    def _as_meant(cls, data: Any) -> Any:
        if not isinstance(data, Mapping):
            return data
        wanted = {field.alias or name: field.annotation for name, field in cls.model_fields.items()}
        return {key: as_meant(value, wanted.get(key), key) for key, value in data.items()}

    @field_validator("*")
    @classmethod
    def _no_name_twice(cls, value: Any) -> Any:
        if isinstance(value, tuple):
            for name, count in Counter(item for item in value if isinstance(item, str)).items():
                if count > 1:
                    raise ValueError(f"'{name}' is listed {count} times; once is enough")
        return value


@dataclass(frozen=True)
class _Added:
    """The value of a key that is no field, with its type; that is None unless a plugin has added the key."""

    value: Any
    annotation: Any

    def validated(self) -> Any:
        if self.annotation is None:
            unknown = InitErrorDetails(type="extra_forbidden", input=self.value)
            raise ValidationError.from_exception_data("unknown key", [unknown])
        return TypeAdapter(self.annotation).validate_python(self.value)


class Extensible(Section):
    """A section to which plugins add keys, after its class has been defined.

    Such a key is read like any other, but is dumped only if it was set. So a plugin that is loaded and not
    used leaves no trace in stored files.
    """

    model_config = ConfigDict(extra="allow")
    __pydantic_extra__: dict[str, Annotated[Any, AfterValidator(_Added.validated)]] = Field(init=False)

    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the type of each key that plugins have added. Calling the type gives the key's default."""
        raise NotImplementedError

    def added(self, key: str) -> Any:
        """Return the value of an added key."""
        given = self.model_extra or {}
        return given[key] if key in given else self.added_keys()[key]()

    def with_added_keys(self) -> Self:
        """Return a copy whose dump has all added keys."""
        return self.model_copy(update={key: self.added(key) for key in self.added_keys()})

    @model_validator(mode="before")
    @classmethod
    def _attach_types(cls, data: Any) -> Any:
        """Pair each further value with its type, since pydantic tells their validator no key."""
        if not isinstance(data, Mapping):
            return data
        return {
            key: value if key in cls.model_fields else _Added(value, cls.added_keys().get(key))
            for key, value in data.items()
        }

    if not TYPE_CHECKING:  # a type checker would accept any attribute

        def __getattr__(self, key: str) -> Any:
            return self.added(key) if key in self.added_keys() else super().__getattr__(key)


def sections_of_parts(kind: Kind) -> dict[str, Any]:
    """Return the classes of the settings of the plugins' parts of one kind, by name."""
    return {name: part.section for name, part in parts_of(kind).items()}


class ViewExtraction(Extensible):
    """Base of the sections of the views; each backend has a sub-section of its name, if it has options.

    Other methods, which a key chooses by name, have such sub-sections as well.

    Attributes:
        of_view: the name of the view, if plugins can add backends to it.
    """

    of_view: ClassVar[str] = ""

    @classmethod
    def added_keys(cls) -> dict[str, Any]:
        """Return the sections of the plugins' backends."""
        backends = BACKENDS.get(cls.of_view, {})
        return {name: backend.part.section for name, backend in backends.items() if backend.part}

    @property
    def idle(self) -> dict[str, str]:
        """The sub-sections of backends and other methods that are not used."""
        reasons = {}
        for key, field in type(self).model_fields.items():
            chosen = getattr(self, key)
            if not isinstance(chosen, str):
                continue
            added = self.added_keys() if key == "backend" else {}
            for name in (*get_args(field.annotation), *added):
                if name != chosen and isinstance(getattr(self, name, None), Section):
                    reasons[name] = f"{key} is {chosen}"
        return reasons

    def in_use(self) -> dict[str, Any]:
        """Return the settings as a JSON document, without the unused sub-sections."""
        return self.with_added_keys().model_dump(mode="json", by_alias=True, exclude=set(self.idle))
