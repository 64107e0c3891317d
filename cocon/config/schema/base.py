"""The base class of all sections of the configuration, and the types that their keys share."""

import re
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, get_args

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, field_validator, model_validator

from cocon.config.typed import as_meant
from cocon.registry.views import VIEWS

if TYPE_CHECKING:
    ViewName = str
else:
    ViewName = Literal[tuple(VIEWS)]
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


def _mark_deprecated(schema: dict[str, Any], section: type["Section"]) -> None:
    for key in section.deprecated:
        schema["properties"][key]["deprecated"] = True


class Section(BaseModel):
    """Base of all sections: immutable; an unknown key, a name twice in a list, and NaN are errors.

    Attributes:
        deprecated: keys that only existing projects need. The reference leaves them out.
        as_default: further values that count as defaults when settings are compared, so that results which
            were made with them stay valid.
    """

    model_config = ConfigDict(
        extra="forbid", frozen=True, allow_inf_nan=False, json_schema_extra=_mark_deprecated
    )
    deprecated: ClassVar[frozenset[str]] = frozenset()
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
                    raise ValueError(f"'{name}' stands there {count} times; once is enough")
        return value


class ViewExtraction(Section):
    """Base of the sections of the views; each backend has a sub-section of its name, if it has options.

    Other methods, which a key chooses by name, have such sub-sections as well.
    """

    @property
    def idle(self) -> dict[str, str]:
        """The sub-sections of backends and other methods that are not used."""
        reasons = {}
        for key, field in type(self).model_fields.items():
            chosen = getattr(self, key)
            if not isinstance(chosen, str):
                continue
            for name in get_args(field.annotation):
                if name != chosen and isinstance(getattr(self, name, None), Section):
                    reasons[name] = f"{key} is {chosen}"
        return reasons

    def in_use(self) -> dict[str, Any]:
        """Return the settings as a JSON document, without the unused sub-sections."""
        return self.model_dump(mode="json", by_alias=True, exclude=set(self.idle))
