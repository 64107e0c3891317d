"""Remembers the options of a first dry run, so that further ones count as if they had been given with them.

The settings that a dry run writes are a draft until they are edited, or until a run begins. The hidden
``.NAME.yaml.json`` has their checksum and the options that they were chosen by.
"""

from contextlib import suppress
from dataclasses import dataclass, fields, replace
from pathlib import Path

from pydantic import TypeAdapter

from cocon.errors import CoConError
from cocon.files import sha256_of, write_text
from cocon.own.commands.run_guide import Choices
from cocon.own.partners.given_views import GivenViews

#: The options, besides columns and views, on which the choices for a new project depend.
_DECIDING = ("recipe", "published_models", "subjects", "table", "motifs")


@dataclass(frozen=True)
class _Draft:
    checksum: str
    choices: Choices


def note_draft(settings: Path, choices: Choices) -> None:
    """Note the options with which a dry run has just written some settings."""
    with suppress(ValueError):  # a path that is not Unicode
        draft = TypeAdapter(_Draft).dump_json(_Draft(sha256_of(settings), choices))
        write_text(_file(settings), draft.decode())


def forget_draft(settings: Path) -> None:
    """Let some settings stay as they are."""
    if _file(settings).exists():  # the folder may be read-only
        _file(settings).unlink()


def amended_choices(settings: Path, choices: Choices) -> Choices | None:
    """Return the options of a draft with these on top; None if there is no draft, or they add nothing."""
    try:
        draft = TypeAdapter(_Draft).validate_json(_file(settings).read_bytes())
        if draft.checksum != sha256_of(settings):
            return None
        former = draft.choices
        views = {
            field.name: {**getattr(former.views, field.name), **getattr(choices.views, field.name)}
            for field in fields(GivenViews)
        }
        amended = replace(former, views=GivenViews(**views), columns={**former.columns, **choices.columns})
    except (OSError, ValueError, CoConError):
        return None
    given = {name: getattr(choices, name) for name in _DECIDING if getattr(choices, name) is not None}
    amended = replace(amended, **given)
    as_json = TypeAdapter(Choices).dump_json  # in which a list equals a tuple
    if as_json(amended) == as_json(former):
        return None
    return replace(
        amended,
        dry_run=choices.dry_run,
        model_views=choices.model_views,
        group_by=amended.group_by if choices.group_by is None else choices.group_by,
    )


def _file(settings: Path) -> Path:
    return settings.with_name(f".{settings.name}.json")
