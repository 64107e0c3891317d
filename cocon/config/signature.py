"""Reads the signature of a plugin's part: its typed settings, and the arguments that it asks for."""

import inspect
from collections.abc import Callable
from typing import Any

from pydantic import ConfigDict, PydanticUserError, create_model

from cocon.config.problems import validated
from cocon.config.schema import Section
from cocon.errors import ConfigError

_HINT = "keyword-only parameters are settings, such as `depth: int = 2`: numbers, strings, paths or tuples"


class _PartSettings(Section):
    """Defaults are validated too, so that they equal what is read back from a stored file."""

    model_config = ConfigDict(validate_default=True, protected_namespaces=())


def section_from_signature(name: str, code: Callable[..., Any], **fields: Any) -> type[Section]:
    """Return a section with a key for each keyword-only parameter of a function or class.

    Args:
        name: the name of the part.
        code: the function or class.
        **fields: further keys, as ``create_model`` takes them.

    Raises:
        ConfigError: a parameter cannot be a setting.
    """
    for key, parameter in inspect.signature(code).parameters.items():
        if parameter.kind is not parameter.KEYWORD_ONLY:
            continue
        if parameter.annotation is parameter.empty or parameter.default is parameter.empty:
            raise ConfigError(f"the parameter '{key}' of {name} needs a type and a default", _HINT)
        if key in fields or hasattr(Section, key):
            raise ConfigError(f"CoCon uses the key '{key}' of {name} itself", "rename the parameter")
        fields[key] = (parameter.annotation, parameter.default)
    try:
        # Annotations that are text are resolved in this module.
        section = create_model(name, __base__=_PartSettings, __module__=code.__module__, **fields)
        section.model_json_schema()  # fails for types that a file cannot hold
    except PydanticUserError as error:
        raise ConfigError(f"a parameter of {name} has a type that no setting can have", _HINT) from error
    validated(section, {}, f"the signature of {name}", {})
    return section


def requested(code: Callable[..., Any], **offered: Any) -> dict[str, Any]:
    """Return those of the offered arguments that a function or class names before its settings."""
    parameters = inspect.signature(code).parameters.values()
    names = {parameter.name for parameter in parameters if parameter.kind is parameter.POSITIONAL_OR_KEYWORD}
    return {name: value for name, value in offered.items() if name in names}
